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

/** What own steps need of the rest. */
interface Beside extends FilesBeside {
  readonly sources: Sources
  readonly hosts: Playbook['hosts']
  readonly roles: { readonly [role: string]: readonly HostName[] }
  readonly find: Find
  readonly findings: Finding[]
}

/** The person's own steps with their hosts resolved and their files pinned. */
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
    const words = Buffer.from(content).toString()
    if (!words.includes('\r\n') || !isForLinux(words)) return
    const message = `'${file}' has Windows line ends, and goes to the hosts as it is`
    findings.push(find('RB0219', path, message, 'save it with LF line ends'))
  }
  const like: Beside['like'] = (name, path) => ({
    name,
    files: matchingFiles(name, read).map(file => copy(file, path)),
  })
  const tree: Beside['tree'] = folder => (folder.includes('${{') ? undefined : read.tree?.(folder))
  const beside: Beside = { sources, hosts, roles, find, findings, text, copy, like, lineEnds, tree }
  const names = Object.keys(hosts).sort()
  return steps.map((step, i) => resolveStep(step, ['steps', i], { hosts: names, within: [] }, beside))
}

/** What a step has from the group around it. */
type Around = Pick<StepSpec, 'hosts' | 'before' | 'after'> & {
  readonly group?: string
  /** The files in which it stands besides the playbook, outermost first. */
  readonly within: readonly string[]
}

function resolveStep(step: OwnStep, path: Path, around: Around, beside: Beside): StepSpec {
  const { when, risk, onChange, atOnce, mayFail, drain, retries, uses } = step
  // Who calls it otherwise is told so, and not that there is no item.
  const forEach = step.forEach ?? (Object.keys(step).some(isForEach) ? [] : undefined)
  // One without any is told below.
  const name = step.name ?? (uses === undefined ? path.join(' ') : nameOfFile(uses))
  const used = uses === undefined ? undefined : usedFile(step, path, around.within, beside)
  const steps = uses === undefined ? step.steps : (used?.steps ?? [])
  const within = used === undefined ? around.within : [...around.within, used.file]
  requireName(step, path, beside)
  requireOnGroup(step, path, around, beside)
  const { before, after } = around.group === undefined ? step : around
  const wanted =
    step.hosts === undefined
      ? around.hosts
      : hostsOf(step.hosts, [...path, 'hosts'], Object.keys(beside.hosts).sort(), beside)
  const there = new Set(around.hosts)
  const hosts = wanted.filter(host => there.has(host))
  const here = {
    ...(before !== undefined && { before }),
    ...(after !== undefined && { after }),
    hosts,
  }
  const { written, whole } = splitActions(step)
  for (const { kind, keys } of whole)
    if (!/^\$\{\{[^]*\}\}$/.test(keys)) {
      const message = `'${shownPath([...path, kind])}' should be a map, and is a text`
      beside.findings.push(
        beside.find('RB0121', [...path, kind], message, 'write its keys out, or ${{ }} that gives a map'),
      )
    }
  const files = besideFile(around.within.at(-1), beside)
  const folder = written.file?.source === undefined ? undefined : files.tree(written.file.source)
  const made: Omit<StepSpec, 'actions'> = {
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
    return folderSteps({ ...made, actions: [] }, written.file, folder, path, { ...beside, files })
  return {
    ...made,
    actions: actionsOf(written, path, files),
    ...(whole.length > 0 && { whole }),
    ...(steps !== undefined && {
      steps: steps.map((one, i) =>
        resolveStep(one, [...path, 'steps', i], { ...here, group: name, within }, beside),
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
              on: hostsOf(drain.on, [...path, 'drain', 'on'], Object.keys(beside.hosts).sort(), beside),
            },
    }),
  }
}

function isForEach(key: string): boolean {
  return inOurWords(key)?.includes("'forEach'") ?? nearest(key, ['forEach']) !== undefined
}

/** A misspelt 'name' is told as an unknown key. */
function requireName(step: OwnStep, path: Path, { find, findings }: Beside): void {
  if (step.name !== undefined || step.uses !== undefined) return
  if (Object.keys(step).some(key => nearest(key, ['name']) !== undefined)) return
  const help = "add 'name': What it is for, as shown in plans"
  findings.push(find('RB0123', path, `'${shownPath(path)}' has no 'name'`, help))
}

/** Where a group stands among the steps of products holds for all of it. */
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

/** Actions whose keys are written out, and those that one `${{ … }}` gives. */
function splitActions(step: OwnStep): {
  readonly written: Partial<Actions>
  readonly whole: readonly WholeAction[]
} {
  const isWhole = ([key, value]: readonly [string, unknown]): boolean =>
    typeof value === 'string' && isAction(key)
  const all: readonly (readonly [string, unknown])[] = Object.entries(step)
  return {
    written: Object.fromEntries(all.filter(one => !isWhole(one))),
    whole: all.filter(isWhole).map(([kind, keys]) => ({ kind, keys }) as WholeAction),
  }
}

function hostsOf(
  wanted: readonly string[],
  path: Path,
  names: readonly HostName[],
  { roles, find, findings }: Beside,
): readonly HostName[] {
  const found = wanted.flatMap((word, i) => {
    if (names.includes(word)) return [word]
    const role = Object.hasOwn(roles, word) ? roles[word] : undefined
    if (role !== undefined) return role
    const known = [...names, ...Object.keys(roles)]
    const help = suggestion(word, known, 'hosts and roles')
    findings.push(find('RB0201', [...path, i], `no host and no role is called '${word}'`, help))
    return []
  })
  return [...new Set(found)]
}
