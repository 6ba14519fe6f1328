import { exit } from '../../os/exit.ts'
import { parseScriptCall, scriptCommand } from '../../os/scriptCall.ts'
import { requireStringArg } from '../../os/text.ts'
import type { AssertSpec } from '../../playbook/steps.ts'
import { readMessage } from '../language/reader.ts'
import { collectRuntimeFactQueries, conditionFact } from '../language/runtimeCondition.ts'
import { QUICK_STEP_TIMING, type StepKind } from './stepKind.ts'

const FAIL_SCRIPT_NAME = 'runbook-step-assert'

/** The `assert` step. If the condition is true, the step counts as already done. If it is false, the step runs and fails. */
export const assertKind: StepKind<AssertSpec> = {
  title: 'Check a condition',
  does: 'Fails with a message unless a condition is true. The next step starts only after the check has passed on all hosts.',
  care: 'Changes nothing.',
  draft({ that, message }, { host, slug, read }, keyPath) {
    const path = [...keyPath, 'that']
    const condition = read.deferConditionToRunTime(that, path) ?? {
      when: String(read.condition(that, path)),
      seen: {},
    }
    const text = message === undefined ? `not true: ${that}` : readMessage(read, message, keyPath)
    const values = collectRuntimeFactQueries(condition.seen).flatMap(fact => [
      `\nfacts.${requireStringArg(fact.args, 'name')} is `,
      { fact, pick: 'json' },
    ])
    const stdin = typeof text === 'string' && values.length > 0 ? { join: [text, ...values] } : text
    const fail = scriptCommand('cut -c -1000 >&2; exit 1', FAIL_SCRIPT_NAME, [])
    return {
      goal: [{ fact: conditionFact.name, host, args: { all: [condition], step: slug }, is: true }],
      run: [{ exec: { ...fail, stdin }, timeoutSeconds: 30 }],
      ...QUICK_STEP_TIMING,
    }
  },
  touches: () => ({}),
  simulate: line => (parseScriptCall(line)?.name === FAIL_SCRIPT_NAME ? exit(1, '', line.stdin) : undefined),
}
