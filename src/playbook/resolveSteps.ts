import { isUtf8 } from 'node:buffer'
import { isObject } from '../plan/check.ts'
import { getOwn, mapValues } from '../plan/collections.ts'
import { tryDecodeText } from '../plan/encoding.ts'
import { MAX_STEPS, STEPS_PER_INCLUDE } from '../plan/limits.ts'
import { findClosestMatch } from '../plan/nearest.ts'
import type { HostName, Json } from '../plan/step.ts'
import type { NamedValues } from '../plan/valuesByFile.ts'
import { helpForAnsibleKey } from './ansibleWords.ts'
import { expandFolderCopy } from './folderSteps.ts'
import type { CustomStep, Playbook } from './generated/schema.gen.ts'
import { passOnChangeToSteps, reportMisplacedConfirmation, reportMisplacedGroupKeys } from './groupKeys.ts'
import { formatInlineYaml } from './inlineYaml.ts'
import { inspectLocalFile, type LocalFile } from './localFile.ts'
import { findExistingFilesByFillingPathTemplate } from './matchingFiles.ts'
import { mergeCustomServices, type CustomServiceSpec, resolveCustomService } from './customServices.ts'
import type { Path } from './placed.ts'
import type { ReportFinding } from './problem.ts'
import { suggestHost } from './references.ts'
import { type Actions, resolveStepActions, type LocalFileAccess } from './resolveActions.ts'
import type { ResolveContext } from './resolveContext.ts'
import { findSchemaAt, playbookSchema } from './schemaAt.ts'
import { formatKeyPath } from './shape.ts'
import { WHOLE_EXPRESSION } from './shortForms.ts'
import type { Sources } from './sources.ts'
import type { StepSpec, WholeAction } from './steps.ts'
import { resolveFilesRelativeTo, stepNameFromFile, loadStepFile } from './usedFile.ts'
import {
  buildFactPrefix,
  declareFactsOfFile,
  declareRegisteredFact,
  type FactContext,
} from './declaredFacts.ts'

interface StepContext extends LocalFileAccess, FactContext {
  readonly sources: Sources
  readonly hostNames: readonly HostName[]
  readonly roles: { readonly [role: string]: readonly HostName[] }
  /** Number of steps resolved so far, to enforce a limit. Nested includes of step files can make this number grow very fast. */
  readonly resolved: { count: number }
  /** The `services:` entries collected so far from included step files. */
  readonly services: CustomServiceSpec[]
}

export function createStepContext(
  playbook: Playbook,
  roles: StepContext['roles'],
  { read, sources, given }: ResolveContext,
  pin: (file: string, path: Path) => LocalFile,
  report: ReportFinding,
): StepContext {
  const text = (file: string, path: Path): { pinned: LocalFile; text: string } => {
    const pinned = pin(file, path)
    const content = read(file)
    if (typeof content === 'string') return { pinned, text: '' }
    const decoded = tryDecodeText(content, `file '${file}'`)
    if (typeof decoded === 'string') return { pinned, text: decoded }
    report('RB0205', path, decoded.message, 'save it as UTF-8')
    return { pinned, text: '' }
  }
  const copy = (file: string, path: Path): LocalFile => {
    const content = read(file)
    const isLargeOrBinary = typeof content === 'string' ? content === 'too big' : !isUtf8(content)
    const sum = isLargeOrBinary ? read.hash?.(file) : undefined
    if (sum !== undefined) return { file, ...sum }
    return isLargeOrBinary ? text(file, path).pinned : pin(file, path)
  }
  const warnAboutCrlf: StepContext['warnAboutCrlf'] = (file, path, isForLinux) => {
    const content = read(file)
    if (typeof content === 'string' || !isUtf8(content)) return
    const source = Buffer.from(content).toString()
    if (!source.includes('\r\n') || !isForLinux(source)) return
    const message = `'${file}' has Windows line endings, and is copied to the hosts unchanged`
    report('RB0219', path, message, 'save it with LF line endings')
  }
  const listMatchingFiles: StepContext['listMatchingFiles'] = name => {
    const setOptionValues = given.map(assignment => assignment.replace(/^.*?=/, ''))
    const values = [playbook, sources.listContents(), setOptionValues]
    // Guess the files that a path such as `files/${{ name }}` can refer to, by trying each string in the playbook as the name.
    // Leave out files that must not be copied, such as private keys.
    const named = findExistingFilesByFillingPathTemplate(name, values, read).filter(
      file => read(file) === 'too big' || inspectLocalFile(file, 'text', read).problem === undefined,
    )
    // Also find files by treating `${{ … }}` as a wildcard.
    // A path that is nothing but `${{ … }}` would match every file, so prefer the guessed files in that case.
    const matching = /^\$\{\{[^/]*\}\}$/.test(name) && named.length > 0 ? [] : sources.listExisting(name)
    return [...new Set([...matching, ...named])]
  }
  const tree: StepContext['tree'] = folder => (folder.includes('${{') ? undefined : read.tree?.(folder))
  return {
    sources,
    hostNames: Object.keys(playbook.hosts).sort(),
    roles,
    report,
    text,
    copy,
    listMatchingFiles,
    warnAboutCrlf,
    tree,
    folder: '',
    resolved: { count: 0 },
    services: [],
    playbookName: playbook.name,
    facts: new Map(Object.entries(playbook.facts ?? {})),
  }
}

/** Resolves the playbook's steps. As a side effect, adds the `services:` of included step files to `context.services`. */
export function resolveSteps(
  { steps = [] }: Playbook,
  context: StepContext,
  vars: NamedValues = {},
): readonly StepSpec[] {
  const { hostNames, report } = context
  return steps.flatMap((step, i) => {
    if (context.resolved.count > MAX_STEPS) return []
    const spec = resolveStep(
      step,
      ['steps', i],
      { hosts: hostNames, within: [], vars, factPrefix: '' },
      context,
    )
    if (context.resolved.count <= MAX_STEPS) return [spec]
    const message = `with the files that '${spec.name}' uses, the playbook exceeds the limit of ${MAX_STEPS} steps`
    report('RB0932', ['steps', i], message, 'include those files fewer times')
    return []
  })
}

/** Resolves the playbook's `services:`, and merges in the services of included step files. Call `resolveSteps` first. */
export function resolveAllServices(
  { services }: Playbook,
  context: StepContext,
): readonly CustomServiceSpec[] {
  return mergeCustomServices(resolveServices(services, [], context.hostNames, context), context.services)
}

/** Resolves a `services:` section. The services can run only on the given `hosts`. */
function resolveServices(
  sections: Playbook['services'] = {},
  parentPath: Path,
  hosts: readonly HostName[],
  context: StepContext,
): readonly CustomServiceSpec[] {
  return Object.entries(sections).map(([name, section]) => {
    const path = [...parentPath, 'services', name]
    const named = section.hosts && expandHostsAndRoles(section.hosts, [...path, 'hosts'], context)
    return resolveCustomService(name, section, path, named?.filter(host => hosts.includes(host)) ?? hosts)
  })
}

type InheritedSettings = Pick<StepSpec, 'hosts' | 'onceAmong' | 'before' | 'after'> & {
  readonly group?: string
  /** The variables that a `${{ vars.NAME }}` expression in a step's `hosts` key can refer to. */
  readonly vars: NamedValues
  readonly isLooped?: boolean
  readonly factPrefix: string
  /** Chain of step files that include this step through `uses`, outermost first. */
  readonly within: readonly string[]
  /** True for the steps under `rescue` or `always`, at any depth. */
  readonly isCleanup?: true
  /**
   * True if steps in this included file may use `after: services`.
   * They may not if the including step schedules the whole file, for example with `before`, `after` or `atOnce`.
   */
  readonly mayFollowServices?: boolean
}

function resolveStep(
  step: CustomStep,
  path: Path,
  inherited: InheritedSettings,
  context: StepContext,
): StepSpec {
  const { when, risk, onChange, atOnce, mayFail, drain, retries, retryDelaySeconds, tags, uses } = step
  // Treat a misspelt `forEach` key as present, so that the loop variable `item` is not also reported as undefined.
  const forEach = step.forEach ?? (Object.keys(step).some(isMisspeltForEach) ? [] : undefined)
  const name = step.name ?? (uses === undefined ? path.join(' ') : stepNameFromFile(uses))
  context.resolved.count += uses === undefined ? 1 : STEPS_PER_INCLUDE
  const isOverLimit = context.resolved.count > MAX_STEPS
  const used =
    uses === undefined || isOverLimit ? undefined : loadStepFile(step, path, inherited.within, context)
  const steps = uses === undefined ? step.steps : (used?.steps ?? [])
  const within = used === undefined ? inherited.within : [...inherited.within, used.file]
  reportMissingStepName(step, path, context)
  const hasOwnPlace =
    inherited.group === undefined ||
    (inherited.mayFollowServices === true && step.after === 'services' && step.before === undefined)
  if (!hasOwnPlace) reportBeforeOrAfterKeyInsideGroup(step, path, inherited, context)
  const { before, after } = hasOwnPlace ? step : inherited
  const { hosts, onceAmong } = selectHosts(step, path, inherited, context)
  reportMisplacedGroupKeys(step, path, context.report)
  reportMisplacedConfirmation(step, path, inherited.isCleanup === true, context.report)
  context.services.push(...resolveServices(used?.services, path, hosts, context))
  const placement = {
    ...(before !== undefined && { before }),
    ...(after !== undefined && { after }),
    hosts,
    ...(onceAmong && { onceAmong }),
  }
  const { literalActions, expressionActions } = splitLiteralAndExpressionActions(step)
  for (const { kind, keys } of expressionActions)
    if (!WHOLE_EXPRESSION.test(keys)) {
      const message = `'${formatKeyPath([...path, kind])}' should be a map, but is a string`
      const example = formatInlineYaml(findSchemaAt(['steps', 0, kind], {})?.examples?.[0])
      context.report('RB0121', [...path, kind], message, `write its keys out, as in ${example}`)
    }
  const files = resolveFilesRelativeTo(inherited.within.at(-1), context)
  const { file } = literalActions
  const folder = file?.source === undefined ? undefined : files.tree(file.source)
  const base: Omit<StepSpec, 'actions'> = {
    name,
    ...placement,
    ...(when !== undefined && { when }),
    ...(forEach !== undefined && { forEach }),
    ...(step.maxItems !== undefined && { maxItems: step.maxItems }),
    ...(step.continueAfterRescue && { continueAfterRescue: true }),
    ...(risk !== undefined && { risk }),
    ...(step.confirm !== undefined && { confirm: step.confirm }),
    ...(onChange !== undefined && { onChange }),
    ...(retries !== undefined && retries > 0 && { retries }),
    ...(retryDelaySeconds !== undefined && { retryDelaySeconds }),
    ...(tags !== undefined && { tags: [tags].flat() }),
  }
  const isPlainFile =
    uses !== undefined && (before ?? after ?? atOnce ?? mayFail ?? drain ?? onChange) === undefined
  const mayFollowServices = isPlainFile && inherited.mayFollowServices !== false
  const passed = mapValues((step.with ?? {}) as NamedValues, value => lookUpVariable(value, inherited.vars))
  const vars = used ? { ...used.vars, ...(step.inherit && inherited.vars), ...passed } : inherited.vars
  const isLooped = inherited.isLooped === true || forEach !== undefined
  const factPrefix = used ? buildFactPrefix(inherited.factPrefix, name) : inherited.factPrefix
  const inner = {
    ...inherited,
    ...placement,
    vars,
    isLooped,
    group: name,
    within,
    mayFollowServices,
    factPrefix,
  }
  const findHost = (written: string, at: Path) => expandHostsAndRoles([written], at, context, vars)[0]
  declareFactsOfFile(used?.facts ?? {}, path, inner, findHost, context)
  const outputs = used?.outputs ?? step.outputs
  const returning = { ...step, name, ...(steps && { steps: [...steps] }), ...(outputs && { outputs }) }
  const register = declareRegisteredFact(
    returning,
    path,
    { ...inner, factPrefix: inherited.factPrefix },
    context,
  )
  const cleanup = resolveCleanupSteps(step, path, inner, context)
  const hasSingleAction = Object.keys(literalActions).filter(isActionKey).length === 1
  if (folder !== undefined && file !== undefined && hasSingleAction)
    return expandFolderCopy({ ...base, actions: [] }, file, folder, path, files, context.report)
  return passOnChangeToSteps({
    ...base,
    ...(step.register && { register: step.register.name }),
    ...(outputs && { outputs }),
    actions: resolveStepActions(literalActions, path, files).map(action =>
      register ? { ...action, register } : action,
    ),
    ...(expressionActions.length > 0 && { whole: expressionActions }),
    ...(steps !== undefined && {
      steps: [
        ...steps.map((child, i) => resolveStep(child, [...path, 'steps', i], inner, context)),
        ...cleanup,
      ],
    }),
    ...(used !== undefined && {
      uses: {
        file: used.file,
        vars: used.vars,
        with: step.with ?? {},
        ...(step.inherit && { inherits: true }),
        factPrefix,
      },
    }),
    ...(atOnce !== undefined && { atOnce }),
    ...(step.last !== undefined && { last: step.last }),
    ...(step.lockstep && { lockstep: step.lockstep }),
    ...(mayFail !== undefined && { mayFail }),
    ...(step.drainSeconds !== undefined && { drainSeconds: step.drainSeconds }),
    ...(drain !== undefined && {
      drain:
        typeof drain === 'boolean'
          ? drain
          : { ...drain, on: expandHostsAndRoles(drain.on, [...path, 'drain', 'on'], context) },
    }),
  })
}

/** Caches each host list as a Set, because many steps filter their hosts against the same list. */
const hostSets = new WeakMap<readonly HostName[], ReadonlySet<HostName>>()
const toSet = (hosts: readonly HostName[]) => hostSets.getOrInsertComputed(hosts, () => new Set(hosts))

/** Returns the hosts on which a step runs. For a `once` step, returns the chosen host and the list of candidates. */
function selectHosts(
  step: CustomStep,
  path: Path,
  inherited: InheritedSettings,
  context: StepContext,
): Pick<StepSpec, 'hosts' | 'onceAmong'> {
  const groupHosts = inherited.onceAmong ?? inherited.hosts
  const possible =
    step.hosts === undefined
      ? groupHosts
      : expandHostsAndRoles(step.hosts, [...path, 'hosts'], context, inherited.vars).filter(host =>
          toSet(groupHosts).has(host),
        )
  if (inherited.onceAmong)
    return { hosts: possible.filter(host => inherited.hosts.includes(host)), onceAmong: possible }
  // A `manual` step with `register` prompts just once. One host stores the operator's answer, and all hosts read it from there.
  const isOnce = step.once === true || (step.manual !== undefined && step.register !== undefined)
  if (isOnce && step.once !== true && step.when !== undefined && possible.length > 1)
    context.report(
      'RB0903',
      [...path, 'when'],
      `a manual step with 'register' asks only once, so its 'when' would be evaluated only on ${possible[0] ?? ''}`,
      "name one host under 'hosts', or add 'once: true' if the first host may decide",
    )
  return isOnce ? { hosts: possible.slice(0, 1), onceAmong: possible } : { hosts: possible }
}

/** If the whole value is `${{ vars.NAME }}`, returns that variable's value. Any other value is returned unchanged. */
function lookUpVariable(written: Json, vars: NamedValues): Json {
  const [, path] = (typeof written === 'string' && /^\$\{\{\s*vars\.([\w.]+)\s*\}\}$/.exec(written)) || []
  const getMember = (value: Json | undefined, key: string) =>
    isObject(value) ? getOwn(value, key) : undefined
  return path?.split('.').reduce(getMember, vars) ?? written
}

function resolveCleanupSteps(
  group: CustomStep,
  path: Path,
  inherited: InheritedSettings,
  context: StepContext,
): readonly StepSpec[] {
  return (['rescue', 'always'] as const).flatMap(part => {
    const reject = (message: string, help: string): readonly StepSpec[] => {
      context.report('RB0903', [...path, part], message, help)
      return []
    }
    if (group[part] === undefined) return []
    if (group.steps === undefined || group.uses !== undefined)
      return reject(`'${part}' is allowed only with 'steps'`, 'put the steps that it applies to into a group')
    if (inherited.isCleanup)
      return reject(
        `a step under 'rescue' or 'always' cannot have '${part}'`,
        'move these steps to the outer group',
      )
    return group[part].map((child, index) => ({
      ...resolveStep(child, [...path, part, index], { ...inherited, isCleanup: true }, context),
      cleanup: { part, index },
    }))
  })
}

function isMisspeltForEach(key: string): boolean {
  return helpForAnsibleKey(key)?.includes("'forEach'") ?? findClosestMatch(key, ['forEach']) !== undefined
}

/** Reports a step without a name, unless `name` is merely misspelt, which gets its own error. */
function reportMissingStepName(step: CustomStep, path: Path, { report }: StepContext): void {
  if (step.name !== undefined || step.uses !== undefined) return
  const isReportedAsTypo = Object.keys(step).some(key => findClosestMatch(key, ['name']) !== undefined)
  if (isReportedAsTypo) return
  const help = "add a 'name' that describes the step; it is shown in plans"
  report('RB0123', path, `'${formatKeyPath(path)}' has no 'name'`, help)
}

function reportBeforeOrAfterKeyInsideGroup(
  step: CustomStep,
  path: Path,
  { group = '' }: InheritedSettings,
  { report }: StepContext,
): void {
  for (const key of ['before', 'after'] as const)
    if (step[key] !== undefined) {
      const message = `'${key}' must be set on the group, not on a step inside it`
      report('RB0224', [...path, key], message, `write it on '${group}'`)
    }
}

function isActionKey(key: string): boolean {
  return playbookSchema.$defs['step']?.properties?.[key]?.$ref !== undefined
}

function splitLiteralAndExpressionActions(step: CustomStep): {
  readonly literalActions: Partial<Actions>
  readonly expressionActions: readonly WholeAction[]
} {
  const isExpression = ([key, value]: readonly [string, unknown]): boolean =>
    typeof value === 'string' && isActionKey(key)
  const entries: readonly (readonly [string, unknown])[] = Object.entries(step)
  return {
    literalActions: Object.fromEntries(entries.filter(entry => !isExpression(entry))),
    expressionActions: entries.filter(isExpression).map(([kind, keys]) => ({ kind, keys }) as WholeAction),
  }
}

function expandHostsAndRoles(
  hostsAndRoles: readonly string[],
  path: Path,
  { hostNames, roles, report }: StepContext,
  vars: NamedValues = {},
): readonly HostName[] {
  const named = hostsAndRoles.flatMap((written, i) =>
    [lookUpVariable(written, vars)].flat().map(value => ({ value, i })),
  )
  const hosts = named.flatMap(({ value, i }) => {
    const name = typeof value === 'string' ? value : JSON.stringify(value)
    if (toSet(hostNames).has(name)) return [name]
    const roleHosts = getOwn(roles, name)
    if (roleHosts !== undefined) return roleHosts
    const validNames = [...hostNames, ...Object.keys(roles)]
    const help = name.includes('${{')
      ? "the only expression allowed in a step's 'hosts' is ${{ vars.NAME }}, with a literal value from 'vars' or --set; otherwise select hosts with 'when'"
      : suggestHost(name, validNames, hostsAndRoles)
    report('RB0201', [...path, i], `there is no host or role named '${name}'`, help)
    return []
  })
  return [...new Set(hosts)]
}
