import type { TreeEntry } from './localFile.ts'
import type { Path } from './placed.ts'
import type { OwnStep } from './schema.gen.ts'
import type { ActionSpec, FileSpec } from './steps.ts'
import type { LocalFile } from './topology.ts'

/** Gives step actions access to local files next to the playbook. */
export interface FilesBeside {
  /** Hashes a local file and returns its text. An unreadable file yields a finding and empty text. */
  readonly text: (file: string, path: Path) => { readonly pinned: LocalFile; readonly text: string }
  /** Hashes a local file of any size, text or binary. */
  readonly copy: (file: string, path: Path) => LocalFile
  /** Hashes all files that a name containing expressions could refer to. */
  readonly like: (name: string, path: Path) => NonNullable<FileSpec['sourceOf']>
  /** Lists a local folder recursively. Returns undefined if the path is not a folder. */
  readonly tree: (folder: string) => readonly TreeEntry[] | undefined
  /** Warns about Windows line endings in a file that Linux will interpret. */
  readonly lineEnds: (file: string, path: Path, isForLinux: (text: string) => boolean) => void
}

/** Step actions written as maps, excluding those given as a single `${{ … }}` expression. */
export type Actions = { readonly [Key in keyof OwnStep]: Exclude<OwnStep[Key], string> }

/** Every action that is written, with its defaults. */
export function actionsOf(
  step: Partial<Actions>,
  path: Path,
  { text, copy, like, lineEnds }: FilesBeside,
): readonly ActionSpec[] {
  const actions: ActionSpec[] = []
  const { command, file, template, line, package: packages, service, user, group, mount, sysctl } = step
  const { reboot, waitFor, pause } = step
  const { download, system, cron, git, packageSource } = step
  if (command !== undefined) actions.push({ timeoutSeconds: 600, ...command, kind: 'command' })
  if (file !== undefined) {
    const { source, prune: _, ...rest } = file
    const at = [...path, 'file', 'source']
    const sourceOf = source?.includes('${{') === true ? like(source, at) : undefined
    const pinned = source === undefined || sourceOf !== undefined ? undefined : copy(source, at)
    // Only check executable files, since other files may be meant for Windows clients.
    const isRun = (words: string): boolean =>
      words.startsWith('#!') || /[1357]/.test(rest.mode?.slice(-3) ?? '')
    if (source !== undefined && pinned !== undefined) lineEnds(source, at, isRun)
    actions.push({
      state: 'file',
      ...rest,
      ...(pinned !== undefined && { source: pinned }),
      ...(sourceOf !== undefined && { sourceOf }),
      kind: 'file',
    })
  }
  if (template !== undefined) {
    const { pinned, text: content } = text(template.source, [...path, 'template', 'source'])
    lineEnds(template.source, [...path, 'template', 'source'], () => true)
    actions.push({ variables: {}, ...template, source: pinned, text: content, kind: 'template' })
  }
  if (line !== undefined) actions.push({ state: 'present', create: false, ...line, kind: 'line' })
  if (download !== undefined) actions.push({ ...download, kind: 'download' })
  if (system !== undefined) actions.push({ ...system, kind: 'system' })
  if (cron !== undefined) actions.push({ state: 'present', user: 'root', ...cron, kind: 'cron' })
  if (git !== undefined) actions.push({ ...git, kind: 'git' })
  if (packageSource !== undefined) {
    const { key, ...rest } = packageSource
    const pinned = key === undefined ? undefined : text(key, [...path, 'packageSource', 'key']).pinned
    actions.push({ state: 'present', ...rest, ...(pinned && { key: pinned }), kind: 'packageSource' })
  }
  if (packages !== undefined) actions.push({ state: 'present', names: [], ...packages, kind: 'package' })
  if (service !== undefined) {
    const { state = 'running', enabled = state !== 'stopped', name } = service
    actions.push({ kind: 'service', name, state, enabled })
  }
  if (user !== undefined) actions.push({ state: 'present', system: false, ...user, kind: 'user' })
  if (group !== undefined) actions.push({ state: 'present', system: false, ...group, kind: 'group' })
  if (mount !== undefined) actions.push({ state: 'mounted', options: 'defaults', ...mount, kind: 'mount' })
  if (sysctl !== undefined) actions.push({ ...sysctl, kind: 'sysctl' })
  if (reboot !== undefined) actions.push({ withinSeconds: 600, ...reboot, kind: 'reboot' })
  if (waitFor !== undefined) {
    const { http, ...rest } = waitFor
    actions.push({
      withinSeconds: 300,
      ...rest,
      ...(http !== undefined && { http: { status: 200, insecure: false, ...http } }),
      kind: 'waitFor',
    })
  }
  if (pause !== undefined) actions.push({ always: false, ...pause, kind: 'pause' })
  return actions
}
