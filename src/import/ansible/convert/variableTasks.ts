import type { CustomStep } from '../../../playbook/generated/schema.gen.ts'
import { translateCondition } from '../cel.ts'
import { allOf, negate, anyOf } from '../celValue.ts'
import { RUN_ONCE_IGNORED } from '../delegation.ts'
import { isFirstFound, includeVariables, type CandidateFiles } from '../includes.ts'
import { type ModuleCall, type InheritedContext, inheritKeywords, withTaskVariables } from '../keywords.ts'
import { findLoopKey } from '../loops.ts'
import type { ImportReport } from '../report.ts'
import { setFactInLoop, setFacts } from '../setFact.ts'
import { createStepRefusingPlanIf } from '../task.ts'
import { UnsupportedError } from '../unsupported.ts'
import type { LocatedTask } from './moduleCall.ts'

export function convertSetFactOrIncludeVars(
  { location, task, title, outerWhen }: LocatedTask,
  call: ModuleCall,
  inherited: InheritedContext,
  report: ImportReport,
): readonly CustomStep[] {
  if (inherited.refusal !== undefined) throw new UnsupportedError(inherited.refusal)
  const hasLoop = findLoopKey(task) !== undefined && !isFirstFound(task)
  const isInLoop = inherited.scope.fields.loopVars.size > 0
  if (call.module === 'set_fact' ? hasLoop && isInLoop : hasLoop || isInLoop)
    throw new UnsupportedError(`'${call.module}' is not supported in a loop`)
  if (inherited.causes !== undefined)
    throw new UnsupportedError(`'${call.module}' is not supported in a handler`)
  const { scope, runsOnce } = inheritKeywords(task, {
    ...inherited,
    scope: withTaskVariables(task, inherited.scope),
  })
  if (runsOnce) scope.warnOutcomeMayDiffer(RUN_ONCE_IGNORED)
  const hostsCondition = allOf([inherited.hostsCondition, outerWhen])
  const when =
    call.module === 'set_fact' ? 'false' : allOf([hostsCondition, translateCondition(task['when'], scope)])
  if (call.module === 'set_fact')
    (hasLoop ? setFactInLoop : setFacts)(task, call.args, hostsCondition, scope.assuming(hostsCondition))
  const candidates =
    when === 'false' ? undefined : includeVariables(task, call.args, when, scope.assuming(when))
  report.addTranslated(location, title, 'vars')
  return candidates === undefined ? [] : buildMissingFileGuardSteps(title, when, candidates, report)
}

const avoidWordReservedForLoops = (title: string): string => title.replaceAll(/\bitem\b/g, 'entry')

/** Builds a step that fails on hosts for which an include such as `setup-{{ os }}.yml` finds no file. Ansible fails there too. */
export function buildMissingFileGuardSteps(
  title: string,
  includeCondition: string,
  { files, isRequired }: CandidateFiles,
  report: ImportReport,
): readonly CustomStep[] {
  const noFileMatches = allOf([includeCondition, negate(anyOf(files.map(file => file.when)))])
  const everyHostHasFile = noFileMatches === 'false'
  if (!isRequired || everyHostHasFile) return []
  const name = report.takeName(`${avoidWordReservedForLoops(title)} (file must exist)`)
  return [{ name, ...createStepRefusingPlanIf(noFileMatches, '"no file was imported for this host"') }]
}
