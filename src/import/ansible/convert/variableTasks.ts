import type { CustomStep } from '../../../playbook/generated/schema.gen.ts'
import { translateCondition } from '../cel.ts'
import { allOf, negate, anyOf } from '../celValue.ts'
import { EACH_HOST_FOR_ITSELF } from '../delegation.ts'
import { isFirstFound, includeVariables, type Candidates } from '../includes.ts'
import { type ModuleCall, type InheritedContext, inheritKeywords, withTaskVariables } from '../keywords.ts'
import { findLoopKey } from '../loops.ts'
import type { ImportReport } from '../report.ts'
import { setFactInLoop, setFacts } from '../setFact.ts'
import { refuseWhere } from '../task.ts'
import { UnsupportedError } from '../unsupported.ts'
import type { LocatedTask } from './moduleCall.ts'

/** Converts `set_fact` and `include_vars`. */
export function convertVariables(
  { location, task, title, outerWhen }: LocatedTask,
  call: ModuleCall,
  inherited: InheritedContext,
  report: ImportReport,
): readonly CustomStep[] {
  if (inherited.refusal !== undefined) throw new UnsupportedError(inherited.refusal)
  const hasLoop = findLoopKey(task) !== undefined && !isFirstFound(task)
  const isInLoop = inherited.scope.fields.loopVars.size > 0
  if (call.module === 'set_fact' ? hasLoop && isInLoop : hasLoop || isInLoop)
    throw new UnsupportedError(`'${call.module}' in a loop`)
  if (inherited.causes !== undefined) throw new UnsupportedError(`'${call.module}' in a handler`)
  const { scope, runsOnce } = inheritKeywords(task, {
    ...inherited,
    scope: withTaskVariables(task, inherited.scope),
  })
  if (runsOnce) scope.warn(EACH_HOST_FOR_ITSELF, 'differs')
  const onHosts = allOf([inherited.onHosts, outerWhen])
  const when =
    call.module === 'set_fact' ? 'false' : allOf([onHosts, translateCondition(task['when'], scope)])
  if (call.module === 'set_fact')
    (hasLoop ? setFactInLoop : setFacts)(task, call.args, onHosts, scope.where(onHosts))
  const candidates = when === 'false' ? undefined : includeVariables(task, call.args, when, scope.where(when))
  report.addTranslated(location, title, 'vars')
  return candidates === undefined ? [] : requireCandidate(title, when, candidates, report)
}

/**
 * An include such as `setup-{{ os }}.yml` may have no file for some hosts. Returns a step that fails there, as Ansible does.
 */
export function requireCandidate(
  title: string,
  when: string,
  { files, isRequired }: Candidates,
  report: ImportReport,
): readonly CustomStep[] {
  const noFile = allOf([when, negate(anyOf(files.map(file => file.when)))])
  if (!isRequired || noFile === 'false') return []
  const name = report.takeName(`${title.replaceAll(/\bitem\b/g, 'entry')} (file must exist)`)
  return [{ name, ...refuseWhere(noFile, '"no file was imported for this host"') }]
}
