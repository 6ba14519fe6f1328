import type { CustomStep } from '../../../playbook/generated/schema.gen.ts'
import { parseKeyValuePairs } from '../args.ts'
import { allOf, stringifyValue, getDefinedCondition } from '../celValue.ts'
import { reportAnsibleVariable, decideVariable } from '../decisions.ts'
import { type InheritedContext, isKeyword, withTaskVariables } from '../keywords.ts'
import type { ImportReport } from '../report.ts'
import { type VariableMap, type Sample, dependsOnHostOs } from '../samples.ts'
import type { Scope } from '../scope.ts'
import { isSecretVariable, redactLiteralSecrets } from '../secretValues.ts'
import { findSectionThatReplacesTask, adviseReplacingTaskWithSection } from '../sections.ts'
import { translateIfSingleExpression } from '../strings.ts'
import { fallBackIfUnsupported } from '../unsupported.ts'
import { asList, asMap } from '../variables.ts'
import {
  type Conversion,
  splitChangeTrigger,
  type LocatedTask,
  translatePlanTimeConditions,
  usesTaskResult,
} from './moduleCall.ts'

/** Creates a stub step for an Ansible task that cannot be converted, and marks the variables that the task sets as unknown. */
export function refuseTask(
  { location, task, title, outerWhen }: LocatedTask,
  why: string,
  inherited: InheritedContext,
  conversion: Conversion,
): readonly CustomStep[] {
  const scope = withTaskVariables(task, inherited.scope)
  const trigger = splitChangeTrigger(task['when'], conversion)
  const orTrueIfLate = (condition: string): string => (usesTaskResult(condition) ? 'true' : condition)
  const when = [
    orTrueIfLate(outerWhen),
    orTrueIfLate(trigger.possible),
    translatePlanTimeConditions(trigger.rest, scope),
    buildNonEmptyLoopCondition(task, scope),
  ].reduce(
    (all, term) => (throwsWithCurrentVars(allOf([all, term]), scope) ? all : allOf([all, term])),
    'true',
  )
  if (when === 'false') {
    conversion.report.addUnneeded(location, title)
    return []
  }
  const causes = trigger.causes ?? inherited.causes ?? []
  const reason =
    causes.length === 0 ? why : `${why}; it follows ${causes.map(cause => `'${cause}'`).join(', ')}`
  const step = conversion.report.refuse(title, reason, location, scope.mayBeFalse(when) ? when : 'true')
  if (scope.evaluatePerHost(when).some(sample => sample.value === true && !dependsOnHostOs(sample)))
    conversion.report.isUnfinished = true
  const name = step.name ?? ''
  const topics = task['notify'] === undefined ? inherited.notify : asList(task['notify'])
  conversion.handlers.pending.push(
    ...topics.map(topic => ({ topic: stringifyValue(topic), step: name, location })),
  )
  const { register } = task
  if (typeof register === 'string') conversion.registered.set(register, { steps: [name], when })
  const facts = Object.entries(task).flatMap(([key, value]) =>
    key.endsWith('set_fact')
      ? Object.keys(typeof value === 'string' ? parseKeyValuePairs(value).pairs : asMap(value))
      : [],
  )
  // Later tasks cannot use the variables that this unconverted task would have set.
  // A conditional `set_fact` is an exception, because the hosts that skip it still have the old values.
  for (const variable of [...asList(register).map(stringifyValue), ...(step.when === undefined ? facts : [])])
    scope.fields.store.setByTasks.set(variable, {
      whyUnusable: `is set by '${name}', which was not converted`,
    })
  return [step]
}

/**
 * True if evaluating the condition throws with the current variables. This happens, for example, when the condition reads a
 * variable that would be set by a task that could not be converted.
 */
function throwsWithCurrentVars(condition: string, scope: Scope): boolean {
  const names = [...condition.matchAll(/\bvars\.(\w+)/g)].map(([, name = '']) => name)
  const readsUnsetVariable = names.some(name => scope.fields.store.unsetVariables.has(name))
  // Ignore errors that may come from our mock operating systems, which lack some of the facts of a real host.
  const mayOnlyLackHostFact = (error: Sample): boolean => !readsUnsetVariable && dependsOnHostOs(error)
  const evaluationErrors = scope.evaluatePerHost(condition).filter(({ value }) => value === undefined)
  return !evaluationErrors.every(mayOnlyLackHostFact)
}

/**
 * Adds two kinds of hints to the import report, even for a task that cannot be converted:
 * - A built-in playbook section, such as `swarm:`, could replace the task.
 * - The task sees Ansible connection variables, such as `ansible_port`, that runbook ignores.
 */
export function noteSurroundings(
  { location, task, title }: LocatedTask,
  scope: Scope,
  report: ImportReport,
): void {
  const { store, defaults, vars, params, situations } = scope.fields
  const section = findSectionThatReplacesTask(task, scope)
  if (section !== undefined) {
    report.addDifference(location, title, adviseReplacingTaskWithSection(section), 'section')
    if (!report.sections.has(section)) report.sections.set(section, situations[0]?.host.view.name)
  }
  const included = store.varsIncludes.flatMap(({ files }) => files.map(({ values }) => values))
  const assigned = Object.fromEntries([...store.setByTasks.keys()].map(name => [name, null]))
  const layers = [defaults, vars, ...included, assigned, params]
  for (const [name, value] of layers.flatMap(layer => Object.entries(layer))) {
    const { text, weight } = reportAnsibleVariable(name, value, false)
    if (decideVariable(name) !== undefined && weight !== undefined)
      report.addDifference(location, name, text, weight)
  }
}

function buildNonEmptyLoopCondition(task: VariableMap, scope: Scope): string {
  const listText = stringifyValue(task['loop'] ?? task['with_items'] ?? task['with_dict'])
  const list = fallBackIfUnsupported(undefined, () =>
    translateIfSingleExpression(listText, scope.with({ isUnconditional: false })),
  )
  const isPlainVariable = list !== undefined && /^vars\.\w+$/.test(list.cel)
  return isPlainVariable ? allOf([getDefinedCondition(list), `truthy(${list.cel})`]) : 'true'
}

export function getTaskTitle(task: VariableMap): string {
  const name = task['name']
  if (typeof name === 'string' && name.trim() !== '')
    return name
      .replaceAll(/\{\{\s*|\s*\}\}/g, '')
      .replaceAll(/\s+/g, ' ')
      .trim()
  const module = Object.keys(task).find(key => !isKeyword(key) && !key.startsWith('with_')) ?? 'Step'
  const args = task[module]
  const [, subject] =
    typeof args === 'string'
      ? ['', args]
      : (Object.entries(asMap(args)).find(
          ([key, value]) => typeof value === 'string' && key !== 'content' && !isSecretVariable(key, value),
        ) ?? [])
  return redactLiteralSecrets(`${module.replace(/^.*\./, '')} ${stringifyValue(subject)}`)
    .replaceAll(/\{\{|\}\}/g, ' ')
    .replaceAll(/\s+/g, ' ')
    .trim()
    .slice(0, 60)
}
