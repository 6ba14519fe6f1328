import { isUtf8 } from 'node:buffer'
import { toUtf8 } from '../plan/encoding.ts'
import type { createFindingFactory } from '../plan/finder.ts'
import type { Finding } from '../plan/finding.ts'
import type { HostName } from '../plan/step.ts'
import { findClosestMatch, suggestName } from '../plan/nearest.ts'
import { helpForAnsibleKey } from './ansibleWords.ts'
import { expandFolderCopy } from './folderSteps.ts'
import { findFilesNamedByValues } from './matchingFiles.ts'
import { pinFile } from './localFile.ts'
import type { Path } from './placed.ts'
import type { OwnStep, Playbook } from './schema.gen.ts'
import { type Actions, resolveStepActions, type LocalFileAccess } from './resolveActions.ts'
import { playbookSchema } from './schemaAt.ts'
import { formatKeyPath } from './shape.ts'
import type { ResolveContext } from './resolve.ts'
import type { Sources } from './sources.ts'
import type { StepSpec, WholeAction } from './steps.ts'
import type { LocalFile } from './topology.ts'
import { resolveFilesRelativeTo, stepNameFromFile, loadStepFile } from './usedFile.ts'
import type { NamedValues } from '../plan/valuesByFile.ts'

type Find = ReturnType<typeof createFindingFactory>

interface StepContext extends LocalFileAccess {
  readonly sources: Sources
  readonly hosts: Playbook['hosts']
  readonly roles: { readonly [role: string]: readonly HostName[] }
  readonly find: Find
  readonly findings: Finding[]
}

/** Resolves the hosts and local files of the user-defined steps. */
export function resolveSteps(
  playbook: Playbook,
  roles: StepContext['roles'],
  { read, sources, given }: ResolveContext,
  pin: (file: string, path: Path) => LocalFile,
  find: Find,
  findings: Finding[],
): readonly StepSpec[] {
  const { steps = [], hosts } = playbook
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
  const lineEnds: StepContext['lineEnds'] = (file, path, isForLinux) => {
    const content = read(file)
    if (typeof content === 'string' || !isUtf8(content)) return
    const source = Buffer.from(content).toString()
    if (!source.includes('\r\n') || !isForLinux(source)) return
    const message = `'${file}' has Windows line ends, and goes to the hosts as it is`
    findings.push(find('RB0219', path, message, 'save it with LF line ends'))
  }
  const like: StepContext['like'] = (name, path) => {
    const values = [
      playbook,
      sources.listContents(),
      given.map(assignment => assignment.replace(/^.*?=/, '')),
    ]
    // Silently skip files that are unusable here.
    // A playbook string may name a file for another purpose, such as a private key.
    const named = findFilesNamedByValues(name, values, read).filter(
      file => read(file) === 'too big' || pinFile(file, 'text', path, read, find).findings.length === 0,
    )
    // If the whole name is one expression, a wildcard would match every file beside the playbook, including saved
    // plans. Prefer the named files.
    const matching = /^\$\{\{[^/]*\}\}$/.test(name) && named.length > 0 ? [] : sources.listExisting(name)
    return [...new Set([...matching, ...named])]
  }
  const tree: StepContext['tree'] = folder => (folder.includes('${{') ? undefined : read.tree?.(folder))
  const context: StepContext = {
    sources,
    hosts,
    roles,
    find,
    findings,
    text,
    copy,
    like,
    lineEnds,
    tree,
    folder: '',
  }
  const names = Object.keys(hosts).sort()
  return steps.map((step, i) => resolveStep(step, ['steps', i], { hosts: names, within: [] }, context))
}

/** Settings that a step inherits from its enclosing group. */
type InheritedSettings = Pick<StepSpec, 'hosts' | 'before' | 'after'> & {
  readonly group?: string
  /** Chain of step files that include this step through `uses`, outermost first. */
  readonly within: readonly string[]
}

function resolveStep(
  step: OwnStep,
  path: Path,
  inherited: InheritedSettings,
  context: StepContext,
): StepSpec {
  const { when, risk, onChange, atOnce, mayFail, drain, retries, uses } = step
  // Treat a misspelt `forEach` as present, to avoid a second error about an undefined `item`.
  const forEach = step.forEach ?? (Object.keys(step).some(isMisspeltForEach) ? [] : undefined)
  // A missing name is reported by the check below.
  const name = step.name ?? (uses === undefined ? path.join(' ') : stepNameFromFile(uses))
  const used = uses === undefined ? undefined : loadStepFile(step, path, inherited.within, context)
  const steps = uses === undefined ? step.steps : (used?.steps ?? [])
  const within = used === undefined ? inherited.within : [...inherited.within, used.file]
  reportMissingStepName(step, path, context)
  rejectOrderingInsideGroup(step, path, inherited, context)
  const { before, after } = inherited.group === undefined ? step : inherited
  const wanted =
    step.hosts === undefined
      ? inherited.hosts
      : expandHostsAndRoles(step.hosts, [...path, 'hosts'], Object.keys(context.hosts).sort(), context)
  const groupHosts = new Set(inherited.hosts)
  const hosts = wanted.filter(host => groupHosts.has(host))
  const here = {
    ...(before !== undefined && { before }),
    ...(after !== undefined && { after }),
    hosts,
  }
  const { written, whole } = splitLiteralAndExpressionActions(step)
  for (const { kind, keys } of whole)
    if (!/^\$\{\{[^]*\}\}$/.test(keys)) {
      const message = `'${formatKeyPath([...path, kind])}' should be a map, but is a text`
      context.findings.push(
        context.find('RB0121', [...path, kind], message, 'write its keys out, or ${{ }} that gives a map'),
      )
    }
  const files = resolveFilesRelativeTo(inherited.within.at(-1), context)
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
    Object.keys(written).filter(isActionKey).length === 1
  )
    return expandFolderCopy({ ...base, actions: [] }, written.file, folder, path, { ...context, files })
  return {
    ...base,
    actions: resolveStepActions(written, path, files),
    ...(whole.length > 0 && { whole }),
    ...(steps !== undefined && {
      steps: steps.map((child, i) =>
        resolveStep(child, [...path, 'steps', i], { ...here, group: name, within }, context),
      ),
    }),
    ...(used !== undefined && {
      uses: { file: used.file, vars: used.vars, with: (step.with ?? {}) as NamedValues },
    }),
    ...(atOnce !== undefined && { atOnce }),
    ...(mayFail !== undefined && { mayFail }),
    ...(drain !== undefined && {
      drain:
        typeof drain === 'boolean'
          ? drain
          : {
              ...drain,
              on: expandHostsAndRoles(
                drain.on,
                [...path, 'drain', 'on'],
                Object.keys(context.hosts).sort(),
                context,
              ),
            },
    }),
  }
}

function isMisspeltForEach(key: string): boolean {
  return helpForAnsibleKey(key)?.includes("'forEach'") ?? findClosestMatch(key, ['forEach']) !== undefined
}

/** Reports a step without a name. A misspelt `name` key is already reported as an unknown key. */
function reportMissingStepName(step: OwnStep, path: Path, { find, findings }: StepContext): void {
  if (step.name !== undefined || step.uses !== undefined) return
  if (Object.keys(step).some(key => findClosestMatch(key, ['name']) !== undefined)) return
  const help = "add a 'name' that describes the step; it is shown in plans"
  findings.push(find('RB0123', path, `'${formatKeyPath(path)}' has no 'name'`, help))
}

/** Reports `before` or `after` on a step inside a group, since only the whole group can be positioned. */
function rejectOrderingInsideGroup(
  step: OwnStep,
  path: Path,
  { group }: InheritedSettings,
  { find, findings }: StepContext,
): void {
  if (group === undefined) return
  for (const key of ['before', 'after'] as const)
    if (step[key] !== undefined) {
      const message = `'${key}' must be set on the group, not on a step inside it`
      findings.push(find('RB0224', [...path, key], message, `write it on '${group}'`))
    }
}

function isActionKey(key: string): boolean {
  return playbookSchema.$defs['step']?.properties?.[key]?.$ref !== undefined
}

/** Separates actions written as maps from actions given as a single `${{ … }}` expression. */
function splitLiteralAndExpressionActions(step: OwnStep): {
  readonly written: Partial<Actions>
  readonly whole: readonly WholeAction[]
} {
  const isExpression = ([key, value]: readonly [string, unknown]): boolean =>
    typeof value === 'string' && isActionKey(key)
  const entries: readonly (readonly [string, unknown])[] = Object.entries(step)
  return {
    written: Object.fromEntries(entries.filter(entry => !isExpression(entry))),
    whole: entries.filter(isExpression).map(([kind, keys]) => ({ kind, keys }) as WholeAction),
  }
}

function expandHostsAndRoles(
  hostsAndRoles: readonly string[],
  path: Path,
  hostNames: readonly HostName[],
  { roles, find, findings }: StepContext,
): readonly HostName[] {
  const hosts = hostsAndRoles.flatMap((name, i) => {
    if (hostNames.includes(name)) return [name]
    const roleHosts = Object.hasOwn(roles, name) ? roles[name] : undefined
    if (roleHosts !== undefined) return roleHosts
    const known = [...hostNames, ...Object.keys(roles)]
    const help = suggestName(name, known, 'hosts and roles')
    findings.push(find('RB0201', [...path, i], `no host and no role is called '${name}'`, help))
    return []
  })
  return [...new Set(hosts)]
}
