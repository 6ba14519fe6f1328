import { buildEvidenceSchema } from '../../plan/questions.ts'
import { registerOutput, RUN_ENV } from '../../plan/wrapped.ts'
import type { ManualSpec } from '../../playbook/steps.ts'
import { invalidValue } from '../errors.ts'
import { readMessage } from '../language/reader.ts'
import { buildQuestion, TIME_FOR_AN_ANSWER } from './pause.ts'
import type { StepKind } from './stepKind.ts'

/** The `manual` step. The operator's answer is piped through `cat` on the host, so that `register` can save it like any output. */
export const manualKind: StepKind<ManualSpec> = {
  title: 'Ask an operator to do a manual task',
  does: 'Shows instructions to an operator in every run. Records who did the task, and the evidence that `expect` asks for. Without a terminal, the run waits with exit code 19, and `runbook resume --answer yes --evidence NAME=VALUE` continues it.',
  care: 'Changes nothing, except that `register` stores the answer on a host. Evidence appears in the report, so it must not be a secret.',
  draft({ prompt, expect = {}, register }, { read, playbookName }, keyPath) {
    if (Object.hasOwn(expect, 'by'))
      throw invalidValue(
        [...keyPath, 'expect', 'by'],
        "'by' is reserved: runbook always asks who did the task",
        'remove it',
      )
    const question = buildQuestion(readMessage(read, prompt, keyPath), buildEvidenceSchema(expect))
    const keep = register && {
      argv: registerOutput(['cat'], `${register.name}@${playbookName}`),
      env: RUN_ENV,
      stdin: { run: 'answer' } as const,
    }
    const run = keep ? [question, { exec: keep, timeoutSeconds: 30 }] : [question]
    return { goal: [], run, withinSeconds: 0, takes: TIME_FOR_AN_ANSWER, opaque: true }
  },
  touches: () => ({}),
}
