import { type Finding, createFinding, means } from '../../findings/finding.ts'
import { machineQuery } from '../../os/facts.ts'
import { lookUpAnswer, type Fact, type Facts } from '../../plan/fact.ts'
import type { Check, FactRef, HostName, Json, Step } from '../../plan/step.ts'
import type { ActionSpec, StepSpec } from '../../playbook/steps.ts'
import type { Topology } from '../../playbook/topology.ts'
import {
  listGroupEntries,
  listStepEntries,
  type StepEntry,
  groupsInSameFile,
  listActions,
} from '../../steps/entries.ts'
import {
  FailedFactError,
  MissingValueError,
  StepError,
  UndecidedError,
  type KeyPath,
} from '../../steps/errors.ts'
import { copiesOntoItself } from '../../steps/kinds/copy.ts'
import { branchFact } from '../../steps/kinds/git.ts'
import { draftStep } from '../../steps/kinds/kindTable.ts'
import { fileFact } from '../../steps/kinds/paths.ts'
import { extraFilesFact } from '../../steps/kinds/prune.ts'
import type { StepDraft, HostContext } from '../../steps/kinds/stepKind.ts'
import { listUpgradeQueries, readAvailableUpgrades } from '../../steps/kinds/upgrade.ts'
import { buildStandInAction, evaluateWholeAction } from '../../steps/language/actionFromValue.ts'
import {
  type ExpressionLanguage,
  createLanguageWithFacts,
  createLanguage,
} from '../../steps/language/expression.ts'
import { HostScopes } from '../../steps/language/hostScopes.ts'
import {
  type StepInstance,
  expandLoops,
  selectExpressionLanguage,
  mentionsItem,
} from '../../steps/language/loops.ts'
import { omitNullKeys } from '../../steps/language/omittedKeys.ts'
import {
  resolveHostFacts,
  resolveOutputOfItem,
  listPlanTimeFactQueries,
  getFactCelTypes,
} from '../../steps/language/playbookFacts.ts'
import { type ValueReader, createValueReader, readMessage } from '../../steps/language/reader.ts'
import { registerForItem } from '../../steps/language/registered.ts'
import { addRuntimeDecisions } from '../../steps/language/runtimeCondition.ts'
import { readMachineFacts, type Scope } from '../../steps/language/scope.ts'
import { findMentionedSecrets } from '../../steps/language/secretReferences.ts'
import { buildSlugs } from '../../steps/language/slug.ts'
import type { RawVars } from '../../steps/language/variables.ts'
import { assembleStep } from './assembleStep.ts'
import { goesLast } from './batches.ts'
import { attachGroups } from './attachGroups.ts'
import { withErrorsOfDoubtfulResults } from './doubtfulResults.ts'
import { listPathsCreatedOnHost } from './createdPaths.ts'
import { addDrainSteps } from './drain.ts'
import { mergeDuplicateFindings } from './duplicateFindings.ts'
import type { ExpandedEntry, Expansion, UndecidedStep } from './expansion.ts'
import { adviseOnFailedFact } from './failedFacts.ts'
import { createByteCounter, reportThrownErrorAsFinding } from './limits.ts'
import { attachFailedHostLimitsToSteps } from './mayFail.ts'
import { findChangeTriggerOfHandler, addTriggerMarkers, skipStepsOfGroupsThatAreNotDue } from './onChange.ts'
import { isLocationInSelectedSteps, splitIntoSelectedAndOtherSteps, withoutFinishedSteps } from './only.ts'
import { markTemporaryEdits, isStopStep, isUnitStartedAfter } from './procedure.ts'
import {
  isQuestionForAllHosts,
  listHostsOfEachQuestion,
  mergeQuestions,
  withConfirmation,
} from './questions.ts'
import { draftUnresolvedOps } from './unresolvedOps.ts'

/**
 * A check that always fails. A step that could not be built during planning gets it as a precondition, so the run stops there.
 */
export const decidedFact: Fact = {
  name: 'step.decided',
  about:
    'A placeholder for a step whose condition or content depends on host facts that were unknown during planning. Never true.',
  scope: 'host',
  probe: () => ({ argv: ['true'] }),
  parse: ({ code }) => (code === 0 ? false : undefined),
}

const languageCache = new WeakMap<object, ExpressionLanguage>()
const noVars = {}

export function listVarSets({ vars = noVars, hostVars = {} }: Topology): readonly RawVars[] {
  return [vars, ...Object.values(hostVars)]
}

/** Returns the evaluator for the playbook's `${{ }}` expressions. Cached, because a playbook is planned several times. */
export function getCachedExpressionLanguage(topology: Topology): ExpressionLanguage {
  const objectSharedByTopologyCopies = topology.facts ?? topology.hostVars ?? topology.vars ?? noVars
  return languageCache.getOrInsertComputed(objectSharedByTopologyCopies, () => {
    const factTypes = topology.facts && getFactCelTypes(topology)
    const varSets = listVarSets(topology)
    return factTypes ? createLanguageWithFacts(factTypes, ...varSets) : createLanguage(...varSets)
  })
}

/** Caches the last two results of `expandSteps` for each playbook. */
const expansionCache = new WeakMap<Topology, readonly { inputsKey: string; expansion: Expansion }[]>()

/** Expands the playbook's `steps:` into plan steps. An invalid step is left out and reported as an error. Has no side effects. */
export function expandSteps(topology: Topology, facts: Facts): Expansion {
  // Cached, because validation and planning call this function repeatedly.
  const hosts = Object.keys(topology.hosts)
  const machines = hosts.map(host => readMachineFacts(host, facts) ?? null)
  const answers = listPlanTimeFactQueries(topology, hosts).map(ref => lookUpAnswer(ref, facts) ?? null)
  const inputsKey = JSON.stringify([
    machines,
    readAvailableUpgrades(topology, facts),
    answers,
    listAnswersNeededToBuildGitAndPruneSteps(topology, facts),
  ])
  const recent = expansionCache.get(topology) ?? []
  const cached = recent.find(entry => entry.inputsKey === inputsKey)
  if (cached !== undefined) return cached.expansion
  const expansion = withErrorsOfDoubtfulResults(topology, () =>
    reportThrownErrorAsFinding(() => expandStepsUncached(topology, facts)),
  )
  expansionCache.set(topology, [...recent.slice(-1), { inputsKey, expansion }])
  return expansion
}

function expandStepsUncached(topology: Topology, facts: Facts): Expansion {
  const language = getCachedExpressionLanguage(topology)
  const scopes = new HostScopes(topology, facts, host => resolveHostFacts(topology, host, facts))
  const errors: { readonly path: KeyPath; readonly error: StepError }[] = []
  const undecided: UndecidedStep[] = []
  const specs = topology.steps ?? []
  const entries = listStepEntries(specs)
  const reportError = (path: KeyPath, error: StepError): void => void errors.push({ path, error })
  const reportUndecided = (
    path: KeyPath,
    host: HostName,
    { message, missingQuery, help }: UndecidedError,
  ): void => {
    if (isLocationInSelectedSteps(path, host, topology))
      undecided.push({ path, host, asked: missingQuery?.host ?? host, why: message, help })
  }
  const pathOf = (host: HostName, name: string): KeyPath => [
    ...(Object.hasOwn(topology.hostVars?.[host] ?? {}, name) ? ['hosts', host] : []),
    ...['vars', name],
  ]
  const scopeOf = (host: HostName): Scope => scopes.of(host)
  const instances = expandLoops(specs, {
    language,
    scopeOf,
    pathOf,
    reportError,
    reportUndecided,
    readOutputOfItem: (...args) => resolveOutputOfItem(topology, ...args),
  })
  const slugOf = createStepSlugLookup(instances)
  const countBytes = createByteCounter()
  const expand = (instance: StepInstance, otherEntries: readonly ExpandedEntry[] = []): ExpandedEntry => {
    const { entry, name, items, scopes: hostScopes } = instance
    const { spec, path } = entry
    const slug = slugOf(instance)
    // Skip a step that does not have exactly one action. Validation reports that error.
    if (listActions(spec).length !== 1) return { ...entry, name, items, slug, steps: [] }
    const buildOn = (host: HostName, isOptional = false) => {
      const scope = hostScopes.get(host)
      if (scope === undefined) return []
      try {
        const trigger = findChangeTriggerOfHandler(entry, { host, slug }, entries, topology.name)
        const createdPaths = isPruneStep(entry) ? listPathsCreatedOnHost(host, otherEntries) : undefined
        const site = {
          playbookName: topology.name,
          host,
          slug,
          facts,
          ...(trigger && { trigger }),
          createdPaths,
          isProcedure: topology.procedure === true,
          isStartedAgain: (unit: string) => isUnitStartedAfter(entry, host, unit, entries, otherEntries),
        }
        const hostLanguage = selectExpressionLanguage(scope, language)
        const onUndecided = (error: UndecidedError) =>
          isOptional ? undefined : reportUndecided(path, host, error)
        const read = createValueReader(hostLanguage, scope, error =>
          reportError([...path, ...error.path], error),
        )
        return buildHostStep(instance, { ...site, read }, topology, hostLanguage, onUndecided)
      } catch (error) {
        if (!(error instanceof StepError)) throw error
        if (!isOptional) reportError([...path, ...error.path], error)
        return []
      }
    }
    const buildQuestion = (hosts: readonly HostName[]) => {
      // Only the first host must be able to build the prompt. The other hosts may lack a value that the prompt uses.
      const [first, ...others] = hosts.flatMap((host, i) => buildOn(host, i > 0))
      const decided = others.map(({ step }) => step).filter(({ requires }) => requires.length === 0)
      return first ? [{ ...first, step: mergeQuestions(first.step, decided) }] : []
    }
    const built = isQuestionForAllHosts(spec)
      ? countBytes(entry, listHostsOfEachQuestion(entry, topology).flatMap(buildQuestion))
      : spec.hosts.flatMap(host => countBytes(entry, buildOn(host)))
    const disruptions = new Map(
      built.flatMap(({ step, draft }) => (draft.disruptions?.length ? [[step.id, draft.disruptions]] : [])),
    )
    const actions = new Map(
      built.flatMap(({ step, action }) =>
        step.goal[0]?.fact === decidedFact.name ? [] : [[step.id, action]],
      ),
    )
    return { ...entry, name, items, slug, steps: built.map(({ step }) => step), disruptions, actions }
  }
  // Two kinds of steps depend on the other steps, and so are built last. A step that prunes a folder must know which files the
  // other steps create. A step that stops a systemd unit must know whether a later step starts the unit again.
  const expandedFirst = new Map(
    instances
      .filter(({ entry }) => !isPruneStep(entry) && !isStopStep(entry))
      .map(instance => [instance, expand(instance)]),
  )
  const allEntries = instances.map(
    instance => expandedFirst.get(instance) ?? expand(instance, [...expandedFirst.values()]),
  )
  const readerOn = (group: StepSpec, host: HostName): ValueReader => {
    const inside = instances.find(
      ({ entry, scopes: hostScopes }) =>
        groupsInSameFile(entry.groups).includes(group) && hostScopes.has(host),
    )
    const scope = inside?.scopes.get(host) ?? scopeOf(host)
    return createValueReader(selectExpressionLanguage(scope, language), scope, error =>
      reportError(error.path, error),
    )
  }
  const lastHosts = new Map<StepSpec, readonly HostName[]>()
  for (const { spec, path } of listGroupEntries(specs).filter(group => group.spec.last !== undefined)) {
    const isLast = (host: HostName) =>
      catchUndecided(
        () => goesLast(spec, readerOn(spec, host)),
        error => reportUndecided(path, host, error),
      )
    try {
      lastHosts.set(spec, spec.hosts.filter(isLast))
    } catch (error) {
      if (!(error instanceof StepError)) throw error
      reportError([...path, ...error.path], error)
    }
  }
  const gated = skipStepsOfGroupsThatAreNotDue(markTemporaryEdits(allEntries, topology), reportError)
  const withMarkers = addTriggerMarkers(gated, topology.name)
  const { chosen, others: unselectedEntries } = splitIntoSelectedAndOtherSteps(withMarkers, topology)
  const withDrains = addDrainSteps(chosen, topology, readerOn, error => reportError(error.path, error))
  const findings = errors.flatMap(({ path, error }) => {
    if (!(error instanceof FailedFactError)) return [toFinding(path, error, error.help)]
    // A command under `facts:` has failed. Ignore that if `--only` excludes the step that uses the command's result.
    const hosts = topology.only?.hosts ?? Object.keys(topology.hosts)
    if (!hosts.some(host => isLocationInSelectedSteps(path, host, topology))) return []
    return [toFinding(path, error, adviseOnFailedFact(error, path, allEntries))]
  })
  return {
    selectedEntries: withoutFinishedSteps(
      attachFailedHostLimitsToSteps(attachGroups(withDrains), topology),
      topology,
    ),
    unselectedEntries,
    lastHosts,
    findings: mergeDuplicateFindings(findings),
    undecided,
  }
}

function toFinding(stepPath: KeyPath, error: StepError, help: string | undefined): Finding {
  const { code, variablePath: path = stepPath, message } = error
  return createFinding(code, path, message, help)
}

const prunesFolder = (action: object): boolean => 'keep' in action

function isPruneStep({ spec }: StepEntry): boolean {
  return spec.actions.some(prunesFolder)
}

function createStepSlugLookup(instances: readonly StepInstance[]): (instance: StepInstance) => string {
  const slugsByFile = new Map<string, ReadonlyMap<string, string>>()
  for (const [filePrefix, instancesInFile] of Map.groupBy(instances, ({ prefix }) => prefix))
    slugsByFile.set(filePrefix, buildSlugs(instancesInFile.map(({ name }) => name)))
  return ({ prefix, name }) => {
    const slug = slugsByFile.get(prefix)?.get(name) ?? ''
    return slug === '' ? '' : prefix + slug
  }
}

const GIT_AND_PRUNE_FACTS: ReadonlySet<string> = new Set([branchFact.name, extraFilesFact.name])

const getFactNameOfKey = (key: string): string => key.slice(0, key.indexOf('@'))

function listAnswersNeededToBuildGitAndPruneSteps(
  { steps = [] }: Topology,
  hostAnswers: Facts,
): readonly (readonly [string, Json])[] {
  const hasGitOrPruneStep = listStepEntries(steps).some(({ spec }) =>
    listActions(spec).some(action => action.kind === 'git' || prunesFolder(action)),
  )
  if (!hasGitOrPruneStep) return []
  return [...hostAnswers].filter(([key]) => GIT_AND_PRUNE_FACTS.has(getFactNameOfKey(key)))
}

export function listQueriesNeededToBuildSteps(topology: Topology): readonly FactRef[] {
  const hosts = [...new Set((topology.steps ?? []).flatMap(({ hosts }) => hosts))].sort()
  return [
    ...hosts.map(machineQuery),
    ...listUpgradeQueries(topology),
    ...listPlanTimeFactQueries(topology, hosts),
  ]
}

function buildHostStep(
  { entry, title, items }: StepInstance,
  context: HostContext,
  topology: Topology,
  language: ExpressionLanguage,
  onUndecided: (error: UndecidedError) => void,
): readonly { readonly step: Step; readonly draft: StepDraft; readonly action: ActionSpec }[] {
  const { host, slug, read } = context
  const { scope } = read
  const { spec, groups } = entry
  const undecidedConditions = [...(scope.open ?? [])]
  const runtimeConditions = [...(scope.later ?? [])]
  let missingQuery: FactRef | undefined
  if (scope.itemsOf !== undefined) undecidedConditions.push(`${scope.itemsOf} is not empty`)
  for (const { when } of [...groupsInSameFile(groups), spec]) {
    if (when === undefined || (scope.itemsOf !== undefined && mentionsItem(when))) continue
    const applies = catchUndecided(
      () => {
        const deferred = read.deferConditionToRunTime(when, ['when'])
        return deferred === undefined ? read.condition(when, ['when']) : runtimeConditions.push(deferred) > 0
      },
      error => {
        missingQuery ??= error.missingQuery
        onUndecided(error)
      },
    )
    if (applies === false) return []
    if (applies === undefined) undecidedConditions.push(when.trim())
  }
  let decidingQuery: FactRef | undefined
  const rememberMissingQuery = (error: UndecidedError): void => {
    // Remember which host query the step lacks. The planner runs that query, and then builds the step again.
    const query = error.missingQuery
    if (query && (GIT_AND_PRUNE_FACTS.has(query.fact) || spec.whole)) decidingQuery = query
    onUndecided(error)
  }
  const tryIfDecided = <T>(compute: () => T): T | undefined =>
    scope.itemsOf === undefined ? catchUndecided(compute, rememberMissingQuery) : undefined
  const knownAction = spec.actions[0] ?? tryIfDecided(() => evaluateWholeAction(spec, read))
  const action = registerForItem(omitNullKeys(knownAction ?? buildStandInAction(spec), read), items)
  const realDraft =
    knownAction && tryIfDecided(() => draftStepToleratingMissingValue(action, context, undecidedConditions))
  if (realDraft && spec.hosts.length > 1 && copiesOntoItself(realDraft, host)) return []
  const draft = realDraft ?? draftPlaceholderStep(context, action, entry, topology, language, decidingQuery)
  const assembled = assembleStep(entry, title, action, { host, slug }, draft, topology)
  const baseStep = withConfirmation(assembled, spec, text =>
    tryIfDecided(() => readMessage(read, text, ['confirm'])),
  )
  const step = addRuntimeDecisions(baseStep, runtimeConditions, scope)
  if (undecidedConditions.length === 0) return [{ step, draft, action }]
  const given = { condition: undecidedConditions.join(' && '), ask: missingQuery ?? machineQuery(host) }
  const requires = [buildAlwaysFailingCheck(host, slug), ...step.requires]
  return [{ step: { ...step, requires, given }, draft, action }]
}

/**
 * Builds a step whose `when` condition may not be known yet. Such a step might be skipped, so a missing value is no error yet.
 * The same goes for a bad value in a variable that the condition tests. In both cases, the result is undefined.
 */
function draftStepToleratingMissingValue(
  action: ActionSpec,
  context: HostContext,
  undecidedConditions: readonly string[],
): StepDraft | undefined {
  try {
    return draftStep(action, context, [action.kind])
  } catch (error) {
    if (undecidedConditions.length === 0 || !(error instanceof StepError)) throw error
    const listVariables = (text: string): readonly string[] => text.match(/\bvars\.\w+/g) ?? []
    const tested = listVariables(undecidedConditions.join())
    const isGuarded =
      means(error, 'invalidAction') &&
      listVariables(JSON.stringify(action)).some(name => tested.includes(name))
    if (isGuarded || error instanceof MissingValueError) return undefined
    throw error
  }
}

function catchUndecided<T>(compute: () => T, onUndecided: (error: UndecidedError) => void): T | undefined {
  try {
    return compute()
  } catch (error) {
    if (!(error instanceof UndecidedError)) throw error
    onUndecided(error)
    return undefined
  }
}

function buildAlwaysFailingCheck(host: HostName, slug: string, secrets: readonly Json[] = []): Check {
  const args = { step: slug, ...(secrets.length > 0 && { secrets }) }
  return { fact: decidedFact.name, host, args, is: true }
}

/** An expected value that matches any result. Used for a check whose only purpose is to make the planner run its query. */
const ANY_ANSWER = {}

/** Builds a placeholder for a step that cannot be built yet. It lists the step's secrets, so that they are loaded in advance. */
function draftPlaceholderStep(
  context: HostContext,
  action: ActionSpec,
  { spec, groups }: StepEntry,
  topology: Topology,
  language: ExpressionLanguage,
  missingQuery: FactRef | undefined,
): StepDraft {
  const { host, slug } = context
  const loopsAndIncludes = [...groups, spec].map(({ forEach, uses }) => [forEach, uses])
  const parts = [action, loopsAndIncludes, topology.vars, topology.hostVars?.[host]]
  const secrets = findMentionedSecrets(parts).map(secret => ({ secret }))
  const isDecided = buildAlwaysFailingCheck(host, slug, secrets)
  return {
    requires: [isDecided],
    goal: [
      isDecided,
      ...buildPrefetchChecksForTargetFile(host, action),
      ...(missingQuery === undefined ? [] : [{ ...missingQuery, is: ANY_ANSWER }]),
    ],
    run: draftUnresolvedOps(action, context, language),
    withinSeconds: 0,
    takes: { p50Seconds: 1, p90Seconds: 5 },
  }
}

/** Returns a check of the file that a step will write, so that the file is read with the first host queries, saving a round trip. */
function buildPrefetchChecksForTargetFile(host: HostName, action: ActionSpec): readonly Check[] {
  const isFile = action.kind === 'template' || (action.kind === 'file' && action.state === 'file')
  if (!isFile || action.path.includes('${{')) return []
  return [{ fact: fileFact.name, host, args: { path: action.path }, is: ANY_ANSWER }]
}
