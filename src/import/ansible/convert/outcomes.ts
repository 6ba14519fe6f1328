import type { Json } from '../../../plan/step.ts'
import { saveResult } from '../../../plan/wrapped.ts'
import type { CustomStep } from '../../../playbook/generated/schema.gen.ts'
import { createFieldOnlyValue, requireLiteralKey } from '../builtins.ts'
import { translateCondition } from '../cel.ts'
import { type CelValue, stringifyValue, createCondition, allOf } from '../celValue.ts'
import type { InheritedContext, ModuleCall } from '../keywords.ts'
import { findLoopKey } from '../loops.ts'
import { MODULES } from '../modules/moduleTable.ts'
import { isReadOnlyCommand } from '../readOnly.ts'
import { defineCommandFacts, type ResultContext, defineSavedResultFacts } from '../results.ts'
import type { VariableMap } from '../samples.ts'
import type { Scope } from '../scope.ts'
import { type ConvertedStep, shellScript, type TaskContext } from '../task.ts'
import { FailsByOutputError, UnsupportedError } from '../unsupported.ts'
import { convertVariants } from '../variants.ts'

/** The highest exit code that a step can treat as success. Higher codes mean a timeout, a missing program or a signal. */
const MAX_EXIT_CODE = 123

/** If a program is missing, Ansible's `command` module reports the exit code 2 (ENOENT), whereas a shell exits with 127. */
const MISSING_PROGRAM_CODE = 2

export const isFalseWord = (value: Json | undefined): boolean => /^(false|no)$/i.test(stringifyValue(value))

export function isCommandModule({ module }: ModuleCall): boolean {
  return /^(command|shell|raw|script)$/.test(module)
}

export function findWhatFollowsFailure(
  task: VariableMap,
  { ignoresErrors, isRescued }: InheritedContext,
): ResultContext['afterFailure'] {
  if (ignoresErrors === true || isFalseWord(task['failed_when'])) return 'next task'
  return isRescued ? 'rescue' : undefined
}

/** Converts a read-only Ansible command with `register` to playbook facts. Returns undefined for any other task. */
export function readCommandOutput(
  task: VariableMap,
  call: ModuleCall,
  context: TaskContext,
  result: ResultContext,
  { ignoresErrors, notify }: InheritedContext,
): CelValue | undefined {
  const isRepeated =
    findLoopKey(task) !== undefined || context.scope.fields.loopVars.size > 0 || task['until'] !== undefined
  if (task['register'] === undefined || !isCommandModule(call) || isRepeated || context.isHandler)
    return undefined
  const convert = MODULES[call.module]
  const [variant, ...others] = convert === undefined ? [] : convertVariants(convert, call.args, context)
  const command = variant?.steps[0]?.command
  if (typeof command !== 'object' || others.length > 0 || notify.length > 0) return undefined
  const { shell = '', argv = ['sh', '-c', shell], user, ...rest } = command
  const lines = context.scope.listValuesOf(argv).map(words => [words].flat(2).map(stringifyValue))
  if (Object.keys(rest).length > 0 || lines.length === 0 || !lines.every(isReadOnlyCommand)) return undefined
  const neverFails = isFalseWord(task['failed_when'])
  const mayFail = ignoresErrors === true || task['failed_when'] !== undefined
  if (ignoresErrors !== true && !neverFails)
    context.scope.warn(
      'this read-only command was converted to a fact, so its failure alone does not stop the run',
    )
  const commandLine = mayFail ? withAnsibleExitCodeIfProgramMissing(call, argv) : argv
  return applyFailedWhen(defineCommandFacts(result, runAs(user, commandLine), mayFail), task, result)
}

function withAnsibleExitCodeIfProgramMissing(
  { module }: ModuleCall,
  argv: readonly string[],
): readonly string[] {
  if (module !== 'command') return argv
  const programIndex = argv[0] === 'env' && argv[1]?.startsWith('--chdir=') ? 2 : 0
  const script = `command -v "$1" >/dev/null || exit ${MISSING_PROGRAM_CODE}; "$@"`
  return [...argv.slice(0, programIndex), ...shellScript(script, ...argv.slice(programIndex))]
}

function runAs(user: string | undefined, argv: readonly string[]): readonly string[] {
  return user === undefined ? argv : ['runuser', '-u', user, '--', ...argv]
}

/**
 * Makes a command's output available to later steps, and returns the `register` value that reads it.
 * If a later step uses that value, `step` is rewritten to save its output on the host.
 * @param converted the step without the effects of `ignore_errors` and `failed_when`
 * @param finish applies `ignore_errors` and `failed_when` to the rewritten step
 */
export function keepCommandOutput(
  task: VariableMap,
  call: ModuleCall,
  converted: ConvertedStep | undefined,
  step: CustomStep,
  result: ResultContext,
  finish: (step: ConvertedStep) => ConvertedStep,
): CelValue | undefined {
  if (typeof converted?.command !== 'object' || (step.forEach ?? step.onChange) !== undefined)
    return undefined
  const { shell = '', argv = shellScript(shell), user, ...rest } = converted.command
  if ((rest.creates ?? rest.unless) !== undefined || result.scope.fields.loopVars.size > 0) return undefined
  const mayFail = result.afterFailure !== undefined || task['failed_when'] !== undefined
  const commandLine = mayFail ? withAnsibleExitCodeIfProgramMissing(call, argv) : argv
  const wrap = (folder: string): void => {
    const { command } = finish({ command: { argv: saveResult(runAs(user, commandLine), folder), ...rest } })
    Object.assign(step, { command })
  }
  return applyFailedWhen(defineSavedResultFacts(result, step.name ?? '', wrap), task, result)
}

export function applyFailedWhen(taskResult: CelValue, task: VariableMap, context: ResultContext): CelValue {
  if (task['failed_when'] === undefined) return taskResult
  const { name: registerName, when: taskRuns, scope } = context
  return createFieldOnlyValue(field => {
    if (field.constant !== 'failed') return taskResult.readField?.(field) ?? taskResult
    const failedWhenHolds = translateCondition(task['failed_when'], scope.withLocal(registerName, taskResult))
    return createCondition(allOf([taskRuns, failedWhenHolds]))
  })
}

/** Applies `ignore_errors`, `failed_when` and `changed_when` to a step. */
export function applyFailureRules(
  step: ConvertedStep,
  task: VariableMap,
  call: ModuleCall,
  { ignoresErrors, scope }: InheritedContext,
  notifies: boolean,
): ConvertedStep {
  const { failed_when: failedWhen, changed_when: changedWhen } = task
  const neverFails = ignoresErrors === true || isFalseWord(failedWhen)
  const { command } = step
  const canDropChangedWhen = isCommandModule(call)
    ? stringifyValue(changedWhen) === 'true'
    : isFalseWord(changedWhen)
  if (changedWhen !== undefined && !canDropChangedWhen) {
    if (notifies && !isFalseWord(changedWhen))
      throw new UnsupportedError(
        "'changed_when' cannot trigger handlers: give the command a 'goal' that checks the wanted state",
      )
    scope.warn("'changed_when' is left out: a command without a 'goal' check counts as changed in every run")
  }
  if (!neverFails && failedWhen === undefined) return step
  if (!isCommandModule(call) || typeof command !== 'object') {
    if (!neverFails) throw new UnsupportedError("'failed_when' is supported only on tasks that run a command")
    scope.warnOutcomeMayDiffer('a failure of this step stops the run, whereas Ansible ignores it')
    return step
  }
  if (!neverFails) {
    const exits = listSuccessExitCodes(task, scope)
    if (call.module === 'command' && exits.includes(MISSING_PROGRAM_CODE))
      scope.warn("a missing program fails the step; Ansible reports rc 2, which 'failed_when' accepts")
    return { ...step, command: { ...command, exits } }
  }
  const { argv, shell = '', ...rest } = command
  return { ...step, command: { argv: shellScript('"$@" || :', ...(argv ?? ['sh', '-c', shell])), ...rest } }
}

/** Returns the exit codes that Ansible's `failed_when` accepts. Throws if the condition tests more than the exit code. */
function listSuccessExitCodes({ failed_when: condition, register }: VariableMap, scope: Scope): number[] {
  const unsupported = new FailsByOutputError(
    "'failed_when' tests more than the exit code: give the command a 'goal' that checks the wanted state",
  )
  const result = createFieldOnlyValue(key => {
    if (requireLiteralKey(key) !== 'rc') throw unsupported
    return { cel: 'rc', kind: 'number' }
  })
  const cel = translateCondition(condition, scope.withLocal(stringifyValue(register), result))
  if (/\b(vars|item|facts|machine|host)\b/.test(cel)) throw unsupported
  const codes = Array.from({ length: MAX_EXIT_CODE + 1 }, (_, code) => code)
  const singleHostScope = scope.with({ situations: scope.fields.situations.slice(0, 1) })
  const exits = codes.filter(
    code => singleHostScope.bindToValue('rc', String(code)).evaluatePerHost(cel)[0]?.value === false,
  )
  if (exits.length === 0) throw unsupported
  return exits
}
