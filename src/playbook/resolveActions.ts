import { ACTION_KINDS, type ActionKind } from '../plan/actionKinds.ts'
import type { CustomStep } from './generated/schema.gen.ts'
import type { TreeEntry, LocalFile } from './localFile.ts'
import type { Path } from './placed.ts'
import type { ActionSpec, Template } from './steps.ts'

export interface LocalFileAccess {
  /** Hashes a local file and returns its text. An unreadable file yields a finding and empty text. */
  readonly text: (file: string, path: Path) => { readonly pinned: LocalFile; readonly text: string }
  /** Hashes a local file of any size, text or binary. */
  readonly copy: (file: string, path: Path) => LocalFile
  /** Lists the local files that a path containing `${{ … }}` expressions may refer to. */
  readonly listMatchingFiles: (name: string, path: Path) => readonly string[]
  /** Folder of the included step file, with a trailing slash. Empty for steps written in the playbook itself. */
  readonly folder: string
  /** Lists a local folder recursively. Returns undefined if the path is not a folder. */
  readonly tree: (folder: string) => readonly TreeEntry[] | undefined
  /** Warns about Windows line endings in a file that Linux will interpret. */
  readonly warnAboutCrlf: (file: string, path: Path, isForLinux: (text: string) => boolean) => void
}

/** A step's actions, such as `file` or `command`, in their map form. The `${{ … }}` string form is excluded. */
export type Actions = { readonly [Key in keyof CustomStep]: Exclude<CustomStep[Key], string> }

type ActionResolvers = {
  readonly [Kind in ActionKind]: (
    keys: NonNullable<Actions[Kind]>,
    path: Path,
    files: LocalFileAccess,
  ) => Omit<Extract<ActionSpec, { kind: Kind }>, 'kind'>
}

/** For each kind of step action, a function that fills in its defaults and hashes the local files that it uses. */
const RESOLVERS: ActionResolvers = {
  command: keys => ({ timeoutSeconds: 600, ...keys }),
  file({ source, prune: _, ...rest }, path, { copy, listMatchingFiles, warnAboutCrlf, folder }) {
    const at = [...path, 'source']
    const sourceOf =
      source?.includes('${{') === true
        ? { name: folder + source, files: listMatchingFiles(source, at).map(file => copy(file, at)) }
        : undefined
    const pinned = source === undefined || sourceOf !== undefined ? undefined : copy(source, at)
    // Warn about Windows line endings only in executables. Other files may be meant for Windows clients.
    const isExecutable = (text: string): boolean =>
      text.startsWith('#!') || 'isExecutable' in rest || /[1357]/.test(rest.mode?.slice(-3) ?? '')
    if (source !== undefined && pinned !== undefined) warnAboutCrlf(source, at, isExecutable)
    return { state: 'file', ...rest, ...(pinned && { source: pinned }), ...(sourceOf && { sourceOf }) }
  },
  template(keys, path, files) {
    const at = [...path, 'source']
    const load = (file: string): Template => {
      const { pinned, text } = files.text(file, at)
      files.warnAboutCrlf(file, at, () => true)
      return { source: pinned, text }
    }
    if (!keys.source.includes('${{')) return { variables: {}, ...keys, ...load(keys.source) }
    const source = { file: files.folder + keys.source, sha256: '' }
    return {
      variables: {},
      ...keys,
      source,
      text: '',
      candidates: files.listMatchingFiles(keys.source, at).map(load),
    }
  },
  line: keys => ({ state: 'present', create: false, ...keys }),
  block: keys => ({ state: 'present', create: false, markerBegin: 'BEGIN', markerEnd: 'END', ...keys }),
  replace: keys => ({ with: '', ...keys }),
  permissions: keys => ({ recursive: false, create: false, ...keys }),
  firewall: keys => ({ state: 'open', enable: false, ...keys }),
  download: keys => keys,
  copy: keys => keys,
  fetch: keys => keys,
  system: keys => keys,
  cron: keys => ({ state: 'present', user: 'root', ...keys }),
  git: keys => keys,
  packageSource({ key, ...rest }, path, { copy }) {
    const pinned = key === undefined ? undefined : copy(key, [...path, 'key'])
    return { state: 'present', ...rest, ...(pinned && { key: pinned }) }
  },
  package: keys => ({ state: 'present', names: [], ...keys }),
  service: keys => ({ state: 'running', ...keys }),
  user: keys => ({ state: 'present', system: false, ...keys }),
  group: keys => ({ state: 'present', system: false, ...keys }),
  mount: keys => ({ state: 'mounted', options: 'defaults', ...keys }),
  sysctl: keys => keys,
  reboot: keys => ({ withinSeconds: 600, ...keys }),
  http: keys => ({ method: 'GET', timeoutSeconds: 30, ...keys }),
  waitFor: ({ http, ...rest }) => ({
    withinSeconds: 300,
    ...rest,
    ...(http !== undefined && { http: { status: 200, insecure: false, ...http } }),
  }),
  assert: keys => keys,
  show: keys => keys,
  manual: keys => keys,
  pause: keys => ({ always: false, ...keys }),
}

export function resolveStepActions(
  step: Partial<Actions>,
  path: Path,
  files: LocalFileAccess,
): readonly ActionSpec[] {
  return ACTION_KINDS.flatMap(kind => {
    const settings = step[kind]
    if (settings === undefined) return []
    return { ...RESOLVERS[kind](settings as never, [...path, kind], files), kind } as ActionSpec
  })
}
