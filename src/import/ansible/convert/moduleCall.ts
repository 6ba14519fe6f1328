import { getOwn } from '../../../plan/collections.ts'
import type { Json } from '../../../plan/step.ts'
import type { CustomStep } from '../../../playbook/generated/schema.gen.ts'
import { createFilledMap } from '../builtins.ts'
import { translateCondition } from '../cel.ts'
import { allOf, anyOf, type CelValue, createLiteral, stringifyValue } from '../celValue.ts'
import { RUN_ONCE_IGNORED, applyDelegateToAndRunOnce, type Placement, placeTask } from '../delegation.ts'
import { type Handlers, resolveHandlerNames } from '../handlers.ts'
import {
  type InheritedContext,
  inheritKeywords,
  type ModuleCall,
  withTaskVariables,
  convertUntil,
} from '../keywords.ts'
import { convertLoop, inheritIntoLoop, findLoopKey, type Loop } from '../loops.ts'
import { MODULES } from '../modules/moduleTable.ts'
import { asEvaluatedOnHost } from '../otherHosts.ts'
import { readModuleResult } from '../readings.ts'
import type { ImportReport } from '../report.ts'
import { createTaskResult, definePathExistsFact, type ResultContext, SKIPPED_RESULT } from '../results.ts'
import type { VariableMap } from '../samples.ts'
import type { Scope } from '../scope.ts'
import { type SourceLocation, identifyLocation } from '../source.ts'
import { omitUndefined, type TaskContext, type ConvertedStep } from '../task.ts'
import { UnsupportedError, fallBackIfUnsupported } from '../unsupported.ts'
import { findTaskUser } from '../users.ts'
import { asList } from '../variables.ts'
import { convertVariants } from '../variants.ts'
import { assembleSteps, checkStep } from './assembleSteps.ts'
import {
  applyFailedWhen,
  applyFailureRules,
  findWhatFollowsFailure,
  isCommandModule,
  readCommandOutput,
  keepCommandOutput,
  isFalseWord,
} from './outcomes.ts'

/** State shared by the conversion of all tasks of a playbook. */
export interface Conversion extends Pick<TaskContext, 'folders' | 'write'> {
  readonly report: ImportReport
  handlers: Handlers
  /** Maps each Ansible `register` variable to the steps that were generated for its task, and to their condition. */
  readonly registered: Map<string, { readonly steps: readonly string[]; readonly when: string }>
  /**
   * Tasks that must not be converted, because their steps failed playbook validation in an earlier attempt of this import.
   * Maps each task's source position to the validation error.
   */
  readonly invalid: ReadonlyMap<string, string>
  lastStep?: string
}

export interface LocatedTask {
  readonly location: SourceLocation
  readonly task: VariableMap
  readonly title: string
  /** The conditions of enclosing blocks and includes, as CEL. */
  readonly outerWhen: string
}

const CHANGED =
  /^\s*(\w+)(?:\.changed|\['changed'\]|\s+is\s+changed|\s*\|\s*changed)(?:\s*\|\s*bool|\s*==\s*[Tt]rue)?\s*$/

const PRINTS_SWARM_SECRET = /\bswarm\W+(join-token|unlock-key)\b/
const STARTS_SWARM = /\bswarm\W+init\b/
const SWARM_SECRET =
  "a swarm secret, which must stay out of logs and command lines: join nodes with the 'swarm:' section"

export function usesTaskResult(condition: string): boolean {
  return /\bfacts\.(?!ansible_)/.test(condition)
}

/** Separates tests such as `result is changed` from the rest of an Ansible task's `when`. They become the step's `onChange`. */
export function splitChangeTrigger(
  when: Json | undefined,
  { registered }: Conversion,
): { readonly causes?: readonly string[]; readonly possible: string; readonly rest: readonly Json[] } {
  const terms = asList(when).flatMap(term =>
    typeof term === 'string' && !/ or |[()'"]| if /.test(term) ? term.split(/\s+and\s+/) : [term],
  )
  const findCauses = (term: Json) =>
    stringifyValue(term)
      .split(/\s+or\s+/)
      .map(part => registered.get(CHANGED.exec(part)?.[1] ?? ''))
  const [trigger, second] = terms.filter(term => findCauses(term).every(cause => cause !== undefined))
  if (trigger === undefined || second !== undefined) return { possible: 'true', rest: terms }
  const causes = findCauses(trigger).filter(cause => cause !== undefined)
  return {
    causes: causes.flatMap(({ steps }) => steps),
    possible: anyOf(causes.map(cause => cause.when)),
    rest: terms.filter(term => term !== trigger),
  }
}

export function translatePlanTimeConditions(terms: readonly Json[], scope: Scope): string {
  const translateOrAssumeTrue = (term: Json): string => {
    const condition = fallBackIfUnsupported('true', () =>
      translateCondition(term, scope.with({ isUnconditional: false })),
    )
    return usesTaskResult(condition) || /\bitem\b/.test(condition) ? 'true' : condition
  }
  return allOf(terms.map(translateOrAssumeTrue))
}

export function convertModuleCall(
  locatedTask: LocatedTask,
  call: ModuleCall,
  outer: InheritedContext,
  conversion: Conversion,
): readonly CustomStep[] {
  const { location, task, title, outerWhen } = locatedTask
  const { report } = conversion
  const trigger = splitChangeTrigger(task['when'], conversion)
  const taskScope = withTaskVariables(task, outer.scope).assuming(outerWhen)
  const { store } = taskScope.fields
  const register = typeof task['register'] === 'string' ? task['register'] : undefined
  const skip = (why?: string): readonly CustomStep[] => {
    report.addUnneeded(location, title, why)
    if (register === undefined) return []
    conversion.registered.set(register, { steps: [], when: 'false' })
    store.setByTasks.set(
      register,
      why === undefined ? SKIPPED_RESULT : { whyUnusable: `is set by '${title}', which needs no step` },
    )
    return []
  }
  if (call.module === 'debug') return skip('`runbook plan` shows the values')
  const refusal = outer.refusal ?? conversion.invalid.get(identifyLocation(location))
  if (refusal !== undefined) throw new UnsupportedError(refusal)
  const { loop, when } = convertLoopAndCondition(locatedTask, trigger.rest, taskScope)
  if (when === 'false' || trigger.causes?.length === 0) return skip()
  if (trigger.causes !== undefined && outer.causes !== undefined)
    throw new UnsupportedError("a handler with an 'is changed' condition is not supported")
  const scope = (loop?.scope ?? taskScope).assuming(when)
  const inherited = inheritKeywords(task, {
    ...(loop ? inheritIntoLoop(outer, loop, outerWhen) : outer),
    scope,
  })
  const placement = placeTask(call.module, inherited)
  const { runsOnce, batches } = inherited
  // Ansible 2.14 may run a `run_once` task twice if the hosts reach it at different times.
  // That can happen after a handler that only some of the hosts have run.
  if (runsOnce && conversion.handlers.mayHaveRun && batches?.some(batch => batch.length > 1))
    scope.warn(
      "despite 'run_once', Ansible 2.14 may run the task on several hosts if only some have run an earlier handler: the step runs once",
    )
  if (isCommandModule(call) && PRINTS_SWARM_SECRET.test(JSON.stringify(call.args)))
    throw new UnsupportedError(`the task prints ${SWARM_SECRET}`)
  if (isCommandModule(call) && !/\bchdir["=]/.test(JSON.stringify(call.args)))
    scope.warn('the command runs in /, not in a home folder as with Ansible, which affects relative paths')
  const causes = trigger.causes ?? outer.causes
  const tags = inherited.tags.length === 0 ? {} : { tags: [...inherited.tags] }
  const place = (steps: readonly CustomStep[], notifies = false): readonly CustomStep[] =>
    applyDelegateToAndRunOnce(steps, placement, inherited, { notifies, registers: register !== undefined })
  /** Steps that save the output of a read-only command on the host. They are added last, once we know which outputs are used. */
  const savingSteps: CustomStep[] = []
  const addStep = (argv: readonly string[]): string => {
    const name = report.takeName(title)
    const step = { name, ...tags, ...(when !== 'true' && { when }), command: { argv: [...argv] } }
    savingSteps.push(...place([step]))
    return name
  }
  const result: ResultContext = {
    name: register ?? 'path',
    scope,
    when,
    after: conversion.lastStep,
    remark: text => report.addDifference(location, title, text),
    ...omitUndefined({ host: placement.delegate, afterFailure: findWhatFollowsFailure(task, inherited) }),
  }
  const assignResult = (value: CelValue): void => {
    if (register !== undefined)
      store.setByTasks.set(register, asSeenByLaterTasks(value, inherited, placement))
  }
  const context = createTaskContext(inherited, placement, result, causes !== undefined, conversion)
  const mayAddStep = placement.delegate === undefined && !usesTaskResult(when)
  const reading = readInsteadOfRunning(
    task,
    call,
    context,
    { ...result, scope: taskScope.assuming(loop ? 'true' : when), ...(mayAddStep && !loop && { addStep }) },
    inherited,
    placement,
  )
  if (reading !== undefined) {
    assignResult(reading)
    report.addTranslated(location, title, 'facts')
    return [{ steps: savingSteps }]
  }
  const convert = getOwn(MODULES, call.module)
  if (convert === undefined) throw new UnsupportedError(`the module '${call.module}'`)
  const variants = convertVariants(convert, call.args, context)
  if (variants.every(({ steps }) => steps.length === 0)) return skip(variants[0]?.unneeded ?? '')
  const neverChanges = isFalseWord(task['changed_when'])
  const topics = neverChanges ? [] : resolveHandlerNames(inherited.notify, scope)
  const finish = (step: ConvertedStep): ConvertedStep =>
    checkStep(applyFailureRules(step, task, call, inherited, topics.length > 0), context, call)
  const checked = variants.map(variant => ({ ...variant, steps: variant.steps.map(finish) }))
  const keys = { ...tags, ...convertUntil(task, scope) }
  const common = { title, when: allOf([when, placement.guard]), loop, causes, keys }
  const steps = place(assembleSteps(checked, common, report), topics.length > 0)
  const names = steps.map(({ name = '' }) => name)
  for (const step of names) report.origins.set(step, location)
  for (const step of names)
    conversion.handlers.pending.push(...topics.map(topic => ({ topic, step, location })))
  if (register !== undefined) {
    conversion.registered.set(register, {
      steps: neverChanges ? [] : names,
      when: /\bitem\b/.test(when) ? outerWhen : when,
    })
    const hasSucceeded =
      inherited.ignoresErrors === undefined && task['failed_when'] === undefined && loop === undefined
    const successFields = { failed: () => createLiteral(false), rc: () => createLiteral(0) }
    const plain = createTaskResult(result, hasSucceeded ? successFields : {})
    const [step, another] = steps
    const line = JSON.stringify([step?.command])
    const isSecret = inherited.hidesOutput === true || line.includes('secret(')
    const runsOncePerBatch = runsOnce && batches?.[1] !== undefined
    const mayKeep = isCommandModule(call) && !isSecret && another === undefined && !runsOncePerBatch
    const kept =
      step && mayKeep ? keepCommandOutput(task, call, variants[0]?.steps[0], step, result, finish) : undefined
    const choose = (key: CelValue): CelValue | undefined => {
      const name = stringifyValue(key.constant)
      if (name.startsWith('stdout') && STARTS_SWARM.test(line))
        throw new UnsupportedError(`'${register}' contains ${SWARM_SECRET}`)
      return hasSucceeded && /^(failed|rc)$/.test(name) ? undefined : kept?.readField?.(key)
    }
    assignResult(createFilledMap(key => choose(key) ?? plain.readField?.(key) ?? plain))
  }
  report.addTranslated(location, title, `steps.${title}`)
  conversion.lastStep = names.at(-1) ?? title
  return steps
}

/** Returns a task's `register` value as later tasks see it. For example, with `run_once` all hosts get the first host's result. */
function asSeenByLaterTasks(
  result: CelValue,
  { runsOnce, batches = [], hostsCondition: isHostInPlay, scope }: InheritedContext,
  { delegate }: Placement,
): CelValue {
  const [firstHost] = batches[0] ?? []
  const runsOnFirstHostOnly = runsOnce && firstHost !== undefined && batches.length === 1
  const runsOnOneKnownHost = runsOnFirstHostOnly || delegate !== undefined
  if (runsOnce && !runsOnOneKnownHost) scope.warnOutcomeMayDiffer(RUN_ONCE_IGNORED)
  const registered = runsOnFirstHostOnly ? asEvaluatedOnHost(result, firstHost, scope) : result
  return isHostInPlay === 'true' ? { ...registered } : { ...registered, definedIf: isHostInPlay }
}

function createTaskContext(
  inherited: InheritedContext,
  { delegate }: Placement,
  result: ResultContext,
  isHandler: boolean,
  { folders, write }: Conversion,
): TaskContext {
  const { scope, env, ignoresErrors, cleansUp } = inherited
  return {
    ...omitUndefined({ user: findTaskUser(inherited, delegate), env, ignoresErrors, cleansUp }),
    scope,
    isHandler,
    folders,
    write(name, text) {
      scope.fields.store.facts.rejectEarlyUse(text)
      return write(name, text)
    },
    exists(path) {
      if (/\bitem\b/.test(path))
        throw new UnsupportedError("a loop that tests whether each item's path exists is not supported")
      return definePathExistsFact(result, path, true)
    },
  }
}

/** Converts a read-only Ansible task to playbook facts and returns its `register` value. Returns undefined for other tasks. */
function readInsteadOfRunning(
  task: VariableMap,
  call: ModuleCall,
  context: TaskContext,
  result: ResultContext,
  inherited: InheritedContext,
  { isOnLocalhost, delegate, guard }: Placement,
): CelValue | undefined {
  const ofModule = readModuleResult(task, call, result, { isHandler: context.isHandler, isOnLocalhost })
  const value = ofModule
    ? applyFailedWhen(ofModule, task, result)
    : readCommandOutput(task, call, context, result, inherited)
  if (value === undefined) return undefined
  if (guard !== 'true')
    context.scope.warn(
      `${delegate ?? 'the host itself'} is always queried, even if 'delegate_to' later names another host`,
    )
  if (context.user !== undefined && !isOnLocalhost && !isCommandModule(call))
    context.scope.warn("the step reads as root instead of the task's user, so it may see more")
  return value
}

function convertLoopAndCondition(
  { task, outerWhen }: LocatedTask,
  whenTerms: readonly Json[],
  scope: Scope,
): { readonly loop: Loop | undefined; readonly when: string } {
  const whenForAllItems = translateConditionsOfWholeLoop(task, whenTerms, scope)
  const taskNeverRuns = whenForAllItems === 'false'
  if (taskNeverRuns) return { loop: undefined, when: 'false' }
  const buildLoopGuard = () => allOf([orTrueIfUnknownAtPlanTime(outerWhen), whenForAllItems])
  const loop = convertLoop(task, scope.assuming(whenForAllItems), buildLoopGuard)
  const inheritedWhen = loop?.renameItemToOuterItem(outerWhen) ?? outerWhen
  return { loop, when: allOf([inheritedWhen, translateCondition(whenTerms, loop?.scope ?? scope)]) }
}

function translateConditionsOfWholeLoop(task: VariableMap, whenTerms: readonly Json[], scope: Scope): string {
  if (findLoopKey(task) === undefined) return 'true'
  const termsAlikeForAllItems = whenTerms.filter(term => !mentionsLoopVariable(term, task))
  return translatePlanTimeConditions(termsAlikeForAllItems, scope)
}

function orTrueIfUnknownAtPlanTime(condition: string): string {
  const readsFactOfHost = /\bfacts\./.test(condition)
  return readsFactOfHost ? 'true' : condition
}

function mentionsLoopVariable(term: Json, { loop_control: control }: VariableMap): boolean {
  const [, name = 'item'] = /"loop_var":"(\w+)"/.exec(JSON.stringify(control ?? null)) ?? []
  return new RegExp(`\\b${name}\\b`).test(stringifyValue(term))
}
