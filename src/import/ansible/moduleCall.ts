import type { Json } from '../../plan/step.ts'
import type { OwnStep } from '../../playbook/schema.gen.ts'
import { translateCondition } from './cel.ts'
import { allOf, anyOf, createLiteral, stringifyValue } from './celValue.ts'
import { applyFailureRules, registerReading, isCommandModule } from './outcomes.ts'
import { type Handlers, resolveHandlerNames } from './handlers.ts'
import {
  convertRetries,
  getTaskUser,
  type InheritedContext,
  inheritKeywords,
  type ModuleCall,
  readBooleanKeyword,
  withTaskVariables,
} from './keywords.ts'
import { convertLoop, findLoopKey, type Loop, appendLoopLabel } from './loops.ts'
import { MODULES } from './modules/index.ts'
import type { ImportReport } from './report.ts'
import { createTaskResult, readExistence, type ResultContext } from './results.ts'
import type { VariableMap } from './samples.ts'
import type { Scope } from './scope.ts'
import type { SourceLocation } from './source.ts'
import { type ConvertedStep, omitUndefined, type TaskContext } from './task.ts'
import { UnsupportedError, fallBackIfUnsupported } from './unsupported.ts'
import { asList } from './variables.ts'
import { convertVariants, type Variant } from './variants.ts'

/** State shared by the conversion of all tasks of a playbook. */
export interface Conversion extends Pick<TaskContext, 'folders' | 'write'> {
  readonly report: ImportReport
  handlers: Handlers
  /** For each Ansible `register` variable: the steps that its task became, and the condition under which they run. */
  readonly registered: Map<string, { readonly steps: readonly string[]; readonly when: string }>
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

/** Splits `result is changed` tests off an Ansible task's `when`, so that they can become `onChange` triggers. */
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

/** Translates the `when` terms that can be evaluated at planning time. All other terms are assumed to be true. */
export function translatePlanTimeConditions(terms: readonly Json[], scope: Scope): string {
  const translateOrAssumeTrue = (term: Json): string => {
    const condition = fallBackIfUnsupported('true', () =>
      translateCondition(term, scope.with({ isCertain: false })),
    )
    const needsTaskResultOrItem = /\bfacts\.(?!ansible_)|\bitem\b/.test(condition)
    return needsTaskResultOrItem ? 'true' : condition
  }
  return allOf(terms.map(translateOrAssumeTrue))
}

export function convertModuleCall(
  locatedTask: LocatedTask,
  call: ModuleCall,
  outer: InheritedContext,
  conversion: Conversion,
): readonly OwnStep[] {
  const { location, task, title, outerWhen } = locatedTask
  const { report } = conversion
  const trigger = splitChangeTrigger(task['when'], conversion)
  const taskScope = withTaskVariables(task, outer.scope).where(outerWhen)
  const { store } = taskScope.fields
  const { loop, when } = convertLoopAndCondition(locatedTask, trigger.rest, taskScope)
  const register = typeof task['register'] === 'string' ? task['register'] : undefined
  const skip = (why?: string): readonly OwnStep[] => {
    report.addUnneeded(location, title, why)
    if (register !== undefined) conversion.registered.set(register, { steps: [], when: 'false' })
    return []
  }
  if (when === 'false' || trigger.causes?.length === 0) return skip()
  if (trigger.causes !== undefined && outer.causes !== undefined)
    throw new UnsupportedError('a handler that also asks whether a task has changed something')
  const scope = (loop?.scope ?? taskScope).where(when)
  const inherited = inheritKeywords(task, { ...outer, scope })
  const causes = trigger.causes ?? outer.causes
  const result: ResultContext = {
    name: register ?? 'path',
    scope,
    when,
    after: conversion.lastStep,
    remark: text => report.addDifference(location, title, text),
  }
  const context: TaskContext = {
    ...omitUndefined({ user: getTaskUser(inherited), env: inherited.env }),
    scope,
    isHandler: causes !== undefined,
    folders: conversion.folders,
    write: conversion.write,
    exists(path) {
      if (/\bitem\b/.test(path)) throw new UnsupportedError('a loop that depends on whether each path exists')
      return readExistence(result, path, true)
    },
  }
  if (registerReading(task, call, context, result, inherited)) {
    report.addTranslated(location, title, 'facts')
    return []
  }
  const convert = Object.hasOwn(MODULES, call.module) ? MODULES[call.module] : undefined
  if (convert === undefined) throw new UnsupportedError(`the module '${call.module}'`)
  const variants = convertVariants(convert, call.args, context)
  if (variants.every(({ steps }) => steps.length === 0)) return skip(variants[0]?.unneeded ?? '')
  const neverChanges = /^(false|no)$/i.test(stringifyValue(task['changed_when']))
  const topics = neverChanges ? [] : resolveHandlerNames(inherited.notify, scope)
  const checked = variants.map(variant => ({
    ...variant,
    steps: variant.steps.map(step =>
      checkStep(applyFailureRules(step, task, call, inherited, topics.length > 0), context, call),
    ),
  }))
  const keys = convertRunOnceAndRetries(task, inherited)
  const steps = assembleSteps(checked, { title, when, loop, causes, keys }, report)
  const names = steps.map(({ name = '' }) => name)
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
    store.assigned.set(register, createTaskResult(result, hasSucceeded ? successFields : {}))
  }
  report.addTranslated(location, title, `steps.${title}`)
  conversion.lastStep = names.at(-1) ?? title
  return steps
}

function convertLoopAndCondition(
  { task, outerWhen }: LocatedTask,
  terms: readonly Json[],
  scope: Scope,
): { readonly loop: Loop | undefined; readonly when: string } {
  const hasLoop = findLoopKey(task) !== undefined
  const termsWithoutItem = hasLoop ? terms.filter(term => !mentionsLoopVariable(term, task)) : []
  const loopGuard = translatePlanTimeConditions(termsWithoutItem, scope)
  if (loopGuard === 'false') return { loop: undefined, when: 'false' }
  const enclosingGuard = /\bfacts\./.test(outerWhen) ? 'true' : outerWhen
  const loop = convertLoop(task, scope.where(loopGuard), () => allOf([enclosingGuard, loopGuard]))
  return { loop, when: allOf([outerWhen, translateCondition(terms, loop?.scope ?? scope)]) }
}

function mentionsLoopVariable(term: Json, { loop_control: control }: VariableMap): boolean {
  const [, name = 'item'] = /"loop_var":"(\w+)"/.exec(JSON.stringify(control ?? null)) ?? []
  return new RegExp(`\\b${name}\\b`).test(stringifyValue(term))
}

function convertRunOnceAndRetries(
  task: VariableMap,
  { first: firstHost }: InheritedContext,
): Pick<OwnStep, 'hosts' | 'retries'> {
  const runsOnce = readBooleanKeyword(task, 'run_once') === true
  if (runsOnce && firstHost === undefined) throw new UnsupportedError("'run_once' without an inventory")
  return omitUndefined({
    hosts: runsOnce && firstHost !== undefined ? [firstHost] : undefined,
    retries: convertRetries(task),
  })
}

/** Throws if runbook would reject the converted step, for example because it would expose a secret. */
function checkStep(
  step: ConvertedStep,
  { isHandler, env, scope }: TaskContext,
  call: ModuleCall,
): ConvertedStep {
  if (isHandler && step.waitFor !== undefined)
    scope.warn('the step waits in every run, and not only after a change')
  else if (isHandler && step.command === undefined && step.reboot === undefined)
    throw new UnsupportedError('only commands, restarts and reboots can follow a change')
  const hideAllowed = (key: string, value: unknown): unknown =>
    ['env', 'stdin', 'password'].includes(key) || (key === 'content' && step.file !== undefined)
      ? undefined
      : value
  if (JSON.stringify(step, hideAllowed).includes('secret(\\"env:'))
    throw new UnsupportedError(
      "a secret would be visible here: only a file's content, a password, and a command's env and stdin can hold one",
    )
  if (env !== undefined && !isCommandModule(call)) scope.warn("'environment' applies only to commands here")
  return step
}

interface CommonParts {
  readonly title: string
  readonly when: string
  readonly loop: Loop | undefined
  readonly causes: readonly string[] | undefined
  readonly keys: Pick<OwnStep, 'hosts' | 'retries'>
}

function assembleSteps(
  variants: readonly Variant[],
  { title, when, loop, causes, keys }: CommonParts,
  report: ImportReport,
): readonly OwnStep[] {
  return variants.flatMap(variant => {
    let previous = ''
    return variant.steps.map(
      ({ purpose, followsChange, when: actionCondition = 'true', ...action }): OwnStep => {
        const labels = [...variant.labels, ...(purpose === undefined ? [] : [purpose])]
        const base = report.takeName(labels.length === 0 ? title : `${title} (${labels.join(', ')})`)
        const name = loop === undefined ? base : appendLoopLabel(base, loop)
        const condition = allOf([when, variant.when, actionCondition])
        const triggers = action.waitFor === undefined ? causes && [...causes] : undefined
        const onChange = followsChange ? [previous] : triggers
        previous = name
        const stepWhen = condition === 'true' ? undefined : condition
        const control = omitUndefined({ when: stepWhen, forEach: loop?.forEach, onChange })
        return { name, ...keys, ...control, ...action } as OwnStep
      },
    )
  })
}
