import { isUtf8 } from 'node:buffer'
import { toUtf8 } from '../plan/encoding.ts'
import type { finder } from '../plan/finder.ts'
import type { Finding } from '../plan/finding.ts'
import type { HostName } from '../plan/step.ts'
import { nearest, suggestion } from '../plan/nearest.ts'
import { inOurWords } from './ansibleWords.ts'
import { folderSteps } from './folderSteps.ts'
import { matchingFiles } from './matchingFiles.ts'
import type { Path } from './placed.ts'
import type { OwnStep, Playbook } from './schema.gen.ts'
import { type Actions, actionsOf, type FilesBeside } from './resolveActions.ts'
import { playbookSchema } from './schemaAt.ts'
import { shownPath } from './shape.ts'
import type { Beside as FilesOf } from './resolve.ts'
import type { Sources } from './sources.ts'
import type { StepSpec, WholeAction } from './steps.ts'
import type { LocalFile } from './topology.ts'
import { besideFile, type Named, nameOfFile, usedFile } from './usedFile.ts'

type Find = ReturnType<typeof finder>

interface Beside extends FilesBeside {
  readonly sources: Sources
  readonly hosts: Playbook['hosts']
  readonly roles: { readonly [role: string]: readonly HostName[] }
  readonly find: Find
  readonly findings: Finding[]
}

/** Resolves the hosts and local files of the user-defined steps. */
export function resolveSteps(
  { steps = [], hosts }: Pick<Playbook, 'steps' | 'hosts'>,
  roles: Beside['roles'],
  { read, sources }: Pick<FilesOf, 'read' | 'sources'>,
  pin: (file: string, path: Path) => LocalFile,
  find: Find,
  findings: Finding[],
): readonly StepSpec[] {
  const text = (file: string, path: Path): { pinned: LocalFile; text: string } => {
    const pinned = pin(file, path)
    const content = read(file)
    if (typeof content === 'string') return { pinned, text: '' }
    try {
      return { pinned, text: new TextDecoder('utf-8', { fatal: true }).decode(toUtf8(content)) }
    } catch {
      findings.push(
        find(
          'RB0205',
          path,
          `file '${file}' is no text in UTF-8`,
          'only texts can be put on hosts by a step',
        ),
      )
      return { pinned, text: '' }
    }
  }
  const copy = (file: string, path: Path): LocalFile => {
    const content = read(file)
    const isSent = typeof content === 'string' ? content === 'too big' : !isUtf8(content)
    const sum = isSent ? read.sum?.(file) : undefined
    return sum === undefined ? text(file, path).pinned : { file, ...sum }
  }
  const lineEnds: Beside['lineEnds'] = (file, path, isForLinux) => {
    const content = read(file)
    if (typeof content === 'string' || !isUtf8(content)) return
    const source = Buffer.from(content).toString()
    if (!source.includes('\r\n') || !isForLinux(source)) return
    const message = `'${file}' has Windows line ends, and goes to the hosts as it is`
    findings.push(find('RB0219', path, message, 'save it with LF line ends'))
  }
  const like: Beside['like'] = (name, path) => ({
    name,
    files: matchingFiles(name, read).map(file => copy(file, path)),
  })
  const tree: Beside['tree'] = folder => (folder.includes('${{') ? undefined : read.tree?.(folder))
  const context: Beside = { sources, hosts, roles, find, findings, text, copy, like, lineEnds, tree }
  const names = Object.keys(hosts).sort()
  return steps.map((step, i) => resolveStep(step, ['steps', i], { hosts: names, within: [] }, context))
}

/** Settings that a step inherits from its enclosing group. */
type Around = Pick<StepSpec, 'hosts' | 'before' | 'after'> & {
  readonly group?: string
  /** Chain of step files that include this step through `uses`, outermost first. */
  readonly within: readonly string[]
}

function resolveStep(step: OwnStep, path: Path, inherited: Around, context: Beside): StepSpec {
  const { when, risk, onChange, atOnce, mayFail, drain, retries, uses } = step
  // Treat a misspelt `forEach` as present, to avoid a second error about an undefined `item`.
  const forEach = step.forEach ?? (Object.keys(step).some(isForEach) ? [] : undefined)
  // A missing name is reported by the check below.
  const name = step.name ?? (uses === undefined ? path.join(' ') : nameOfFile(uses))
  const used = uses === undefined ? undefined : usedFile(step, path, inherited.within, context)
  const steps = uses === undefined ? step.steps : (used?.steps ?? [])
  const within = used === undefined ? inherited.within : [...inherited.within, used.file]
  requireName(step, path, context)
  requireOnGroup(step, path, inherited, context)
  const { before, after } = inherited.group === undefined ? step : inherited
  const wanted =
    step.hosts === undefined
      ? inherited.hosts
      : hostsOf(step.hosts, [...path, 'hosts'], Object.keys(context.hosts).sort(), context)
  const groupHosts = new Set(inherited.hosts)
  const hosts = wanted.filter(host => groupHosts.has(host))
  const here = {
    ...(before !== undefined && { before }),
    ...(after !== undefined && { after }),
    hosts,
  }
  const { written, whole } = splitActions(step)
  for (const { kind, keys } of whole)
    if (!/^\$\{\{[^]*\}\}$/.test(keys)) {
      const message = `'${shownPath([...path, kind])}' should be a map, and is a text`
      context.findings.push(
        context.find('RB0121', [...path, kind], message, 'write its keys out, or ${{ }} that gives a map'),
      )
    }
  const files = besideFile(inherited.within.at(-1), context)
  const folder = written.file?.source === undefined ? undefined : files.tree(written.file.source)
  const base: Omit<StepSpec, 'actions'> = {
    name,
    ...here,
    ...(when !== undefined && { when }),
    ...(forEach !== undefined && { forEach: forEach }),
    ...(risk !== undefined && { risk }),
    ...(onChange !== undefined && { onChange }),
    ...(retries !== undefined && retries > 0 && { retries }),
  }
  if (
    folder !== undefined &&
    written.file !== undefined &&
    Object.keys(written).filter(isAction).length === 1
  )
    return folderSteps({ ...base, actions: [] }, written.file, folder, path, { ...context, files })
  return {
    ...base,
    actions: actionsOf(written, path, files),
    ...(whole.length > 0 && { whole }),
    ...(steps !== undefined && {
      steps: steps.map((child, i) =>
        resolveStep(child, [...path, 'steps', i], { ...here, group: name, within }, context),
      ),
    }),
    ...(used !== undefined && {
      uses: { file: used.file, vars: used.vars, with: (step.with ?? {}) as Named },
    }),
    ...(atOnce !== undefined && { atOnce }),
    ...(mayFail !== undefined && { mayFail }),
    ...(drain !== undefined && {
      drain:
        typeof drain === 'boolean'
          ? drain
          : {
              ...drain,
              on: hostsOf(drain.on, [...path, 'drain', 'on'], Object.keys(context.hosts).sort(), context),
            },
    }),
  }
}

function isForEach(key: string): boolean {
  return inOurWords(key)?.includes("'forEach'") ?? nearest(key, ['forEach']) !== undefined
}

/** Reports a step without a name. A misspelt `name` key is already reported as an unknown key. */
function requireName(step: OwnStep, path: Path, { find, findings }: Beside): void {
  if (step.name !== undefined || step.uses !== undefined) return
  if (Object.keys(step).some(key => nearest(key, ['name']) !== undefined)) return
  const help = "add 'name': What it is for, as shown in plans"
  findings.push(find('RB0123', path, `'${shownPath(path)}' has no 'name'`, help))
}

/** Reports `before` or `after` on a step inside a group, since only the whole group can be positioned. */
function requireOnGroup(step: OwnStep, path: Path, { group }: Around, { find, findings }: Beside): void {
  if (group === undefined) return
  for (const key of ['before', 'after'] as const)
    if (step[key] !== undefined) {
      const message = `'${key}' stands on the group, not inside it`
      findings.push(find('RB0224', [...path, key], message, `write it on '${group}'`))
    }
}

function isAction(key: string): boolean {
  return playbookSchema.$defs['step']?.properties?.[key]?.$ref !== undefined
}

/** Separates actions written as maps from actions given as a single `${{ … }}` expression. */
function splitActions(step: OwnStep): {
  readonly written: Partial<Actions>
  readonly whole: readonly WholeAction[]
} {
  const isWhole = ([key, value]: readonly [string, unknown]): boolean =>
    typeof value === 'string' && isAction(key)
  const all: readonly (readonly [string, unknown])[] = Object.entries(step)
  return {
    written: Object.fromEntries(all.filter(entry => !isWhole(entry))),
    whole: all.filter(isWhole).map(([kind, keys]) => ({ kind, keys }) as WholeAction),
  }
}

function hostsOf(
  wanted: readonly string[],
  path: Path,
  names: readonly HostName[],
  { roles, find, findings }: Beside,
): readonly HostName[] {
  const found = wanted.flatMap((name, i) => {
    if (names.includes(name)) return [name]
    const role = Object.hasOwn(roles, name) ? roles[name] : undefined
    if (role !== undefined) return role
    const known = [...names, ...Object.keys(roles)]
    const help = suggestion(name, known, 'hosts and roles')
    findings.push(find('RB0201', [...path, i], `no host and no role is called '${name}'`, help))
    return []
  })
  return [...new Set(found)]
}
