import type { Json } from '../../plan/step.ts'
import type { OwnStep } from '../../playbook/schema.gen.ts'
import { reportChanged, reportCopied } from '../outcome.ts'
import { translateCondition } from './cel.ts'
import { allOf, anyOf, createLiteral, stringifyValue } from './celValue.ts'
import { applyFailureRules, registerReading } from './outcomes.ts'
import { type Handlers, resolveTopics } from './handlers.ts'
import {
  convertRetries,
  getTaskUser,
  type InheritedContext,
  inheritKeywords,
  type ModuleCall,
  readSwitch,
  withTaskVariables,
} from './keywords.ts'
import { convertLoop, findLoopKey, type Loop } from './loops.ts'
import { MODULES } from './modules/index.ts'
import type { ImportReport } from './report.ts'
import { createResult, readExistence, type ResultContext } from './results.ts'
import type { VariableMap } from './samples.ts'
import type { Scope } from './scope.ts'
import type { SourceLocation } from './source.ts'
import { type ConvertedStep, definedMembers, type TaskContext } from './task.ts'
import { UnsupportedError } from './unsupported.ts'
import { asList } from './variables.ts'
import { convertVariants, type Variant } from './variants.ts'

/** State shared by the conversion of all tasks of a playbook. */
export interface Conversion extends Pick<TaskContext, 'folders' | 'write'> {
  readonly report: ImportReport
  handlers: Handlers
  /** The steps and the condition of each task, by its `register` variable. */
  readonly registered: Map<string, { readonly steps: readonly string[]; readonly when: string }>
  /** The name of the latest step. */
  lastStep?: string
}

export interface TaskAtHand {
  readonly location: SourceLocation
  readonly task: VariableMap
  readonly title: string
  /** The conditions of enclosing blocks and includes, as CEL. */
  readonly around: string
}

const CHANGED =
  /^\s*(\w+)(?:\.changed|\['changed'\]|\s+is\s+changed|\s*\|\s*changed)(?:\s*\|\s*bool|\s*==\s*[Tt]rue)?\s*$/

/**
 * Extracts conditions such as `a.changed or b is changed` from a task's `when`.
 * In the result, `possible` holds if one of those tasks runs.
 */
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

/**
 * Combines the conditions that can be translated and skips the rest.
 * The result is true whenever the full condition is true.
 */
export function translateKnownTerms(terms: readonly Json[], scope: Scope): string {
  return allOf(
    terms.map(term => {
      try {
        const condition = translateCondition(term, scope.with({ isCertain: false }))
        return /\bfacts\.(?!ansible_)|\bitem\b/.test(condition) ? 'true' : condition
      } catch (error) {
        if (error instanceof UnsupportedError) return 'true'
        throw error
      }
    }),
  )
}

/** Converts a task that calls a module. @throws UnsupportedError */
export function convertModuleCall(
  at: TaskAtHand,
  call: ModuleCall,
  outer: InheritedContext,
  conversion: Conversion,
): readonly OwnStep[] {
  const { location, task, title, around } = at
  const { report } = conversion
  const trigger = splitChangeTrigger(task['when'], conversion)
  const taskScope = withTaskVariables(task, outer.scope).where(around)
  const { store } = taskScope.fields
  const hasLoop = findLoopKey(task) !== undefined
  const itemless = trigger.rest.filter(term => !hasLoop || !mentionsLoopVariable(term, task))
  const guard = hasLoop ? translateKnownTerms(itemless, taskScope) : 'true'
  const loop =
    guard === 'false'
      ? undefined
      : convertLoop(task, taskScope.where(guard), () =>
          allOf([/\bfacts\./.test(around) ? 'true' : around, guard]),
        )
  const when =
    guard === 'false' ? guard : allOf([around, translateCondition(trigger.rest, loop?.scope ?? taskScope)])
  const register = typeof task['register'] === 'string' ? task['register'] : undefined
  const skip = (why: string): readonly OwnStep[] => {
    report.add(location, title, reportChanged(`no step is needed: ${why}`))
    if (register !== undefined) conversion.registered.set(register, { steps: [], when: 'false' })
    return []
  }
  if (when === 'false' || trigger.causes?.length === 0) return skip('its condition holds on no Linux host')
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
    remark: text => {
      report.addDifference(location, title, text)
    },
  }
  const context: TaskContext = {
    ...definedMembers({ user: getTaskUser(inherited), env: inherited.env }),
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
    report.add(location, title, reportCopied('facts'))
    report.count(location, true)
    return []
  }
  const convert = Object.hasOwn(MODULES, call.module) ? MODULES[call.module] : undefined
  if (convert === undefined) throw new UnsupportedError(`the module '${call.module}'`)
  const variants = convertVariants(convert, call.args, context)
  if (variants.every(({ steps }) => steps.length === 0)) return skip(variants[0]?.unneeded ?? '')
  const neverChanges = /^(false|no)$/i.test(stringifyValue(task['changed_when']))
  const topics = neverChanges ? [] : resolveTopics(inherited.notify, scope)
  const checked = variants.map(variant => ({
    ...variant,
    steps: variant.steps.map(step =>
      checkStep(applyFailureRules(step, task, call, inherited, topics.length > 0), context, call),
    ),
  }))
  const steps = assembleSteps(
    checked,
    { title, when, loop, causes, keys: readStepKeys(task, inherited) },
    report,
  )
  const names = steps.map(({ name = '' }) => name)
  for (const step of names)
    conversion.handlers.pending.push(...topics.map(topic => ({ topic, step, location })))
  if (register !== undefined) {
    conversion.registered.set(register, {
      steps: neverChanges ? [] : names,
      when: /\bitem\b/.test(when) ? around : when,
    })
    const hasSucceeded =
      inherited.ignoresErrors === undefined && task['failed_when'] === undefined && loop === undefined
    store.assigned.set(
      register,
      createResult(
        result,
        hasSucceeded ? { failed: () => createLiteral(false), rc: () => createLiteral(0) } : {},
      ),
    )
  }
  report.add(location, title, reportCopied(`steps.${title}`))
  report.count(location, true)
  conversion.lastStep = names.at(-1) ?? title
  return steps
}

function mentionsLoopVariable(term: Json, { loop_control: control }: VariableMap): boolean {
  const [, name = 'item'] = /"loop_var":"(\w+)"/.exec(JSON.stringify(control ?? null)) ?? []
  return new RegExp(`\\b${name}\\b`).test(stringifyValue(term))
}

function readStepKeys(task: VariableMap, { first }: InheritedContext): Pick<OwnStep, 'hosts' | 'retries'> {
  const runsOnce = readSwitch(task, 'run_once') === true
  if (runsOnce && first === undefined) throw new UnsupportedError("'run_once' without an inventory")
  return definedMembers({
    hosts: runsOnce && first !== undefined ? [first] : undefined,
    retries: convertRetries(task),
  })
}

/** Validates a converted step. @throws UnsupportedError if runbook would reject the step */
function checkStep(
  step: ConvertedStep,
  { isHandler, env, scope }: TaskContext,
  { module }: ModuleCall,
): ConvertedStep {
  if (isHandler && step.waitFor !== undefined)
    scope.remark('the step waits in every run, and not only after a change')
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
  if (env !== undefined && !/^(command|shell|raw|script)$/.test(module))
    scope.remark("'environment' applies only to commands here")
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
    return variant.steps.map(({ purpose, followsChange, when: own = 'true', ...action }): OwnStep => {
      const labels = [...variant.labels, ...(purpose === undefined ? [] : [purpose])]
      const base = report.takeName(labels.length === 0 ? title : `${title} (${labels.join(', ')})`)
      // If a step's name contains `item`, runbook adds no label of its own to tell loop items apart.
      // Always add one here.
      const label = loop?.label ?? (loop !== undefined && /\bitem\b/.test(base) ? 'label(item)' : undefined)
      const name = label === undefined ? base : `${base} \${{ ${label} }}`
      const condition = allOf([when, variant.when, own])
      const onChange = followsChange
        ? [previous]
        : action.waitFor === undefined
          ? causes && [...causes]
          : undefined
      previous = name
      return {
        name,
        ...keys,
        ...definedMembers({
          when: condition === 'true' ? undefined : condition,
          forEach: loop?.forEach,
          onChange,
        }),
        ...action,
      } as OwnStep
    })
  })
}
