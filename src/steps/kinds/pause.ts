import { showValue } from '../../plan/show.ts'
import type { PauseSpec } from '../../playbook/steps.ts'
import type { KeyPath } from '../errors.ts'
import { isKnownOnlyAtRunTime } from '../language/data.ts'
import { createVisibleSecretError } from '../language/reader.ts'
import { draftWorldReadableFile } from './paths.ts'
import type { StepKind, StepDraft, HostContext } from './stepKind.ts'

/** Confirmations are stored on the host, so that a second run does not ask again. */
const ANSWERS_FOLDER = '/var/lib/runbook/answers'

function draftPauseStep(spec: PauseSpec, { host, slug, read }: HostContext, keyPath: KeyPath): StepDraft {
  const message = read.value(spec.message, [...keyPath, 'message'])
  const isText = typeof message === 'string'
  if (!isText && !isKnownOnlyAtRunTime(message)) throw createVisibleSecretError([...keyPath, 'message'])
  const promptOp = {
    ask: isText ? message : showValue(message),
    answer: { enum: ['yes'] },
    ...(!isText && { shows: message }),
  }
  const duration = { p50Seconds: 60, p90Seconds: 600 }
  const asksInEveryRun = spec.always || !isText
  if (asksInEveryRun) return { goal: [], run: [promptOp], withinSeconds: 0, takes: duration, opaque: true }
  const confirmationNote = draftWorldReadableFile(`${ANSWERS_FOLDER}/${slug}`, `${message}\n`, host)
  const { goal: wasConfirmedEarlier, run: writeNote } = confirmationNote
  return { goal: wasConfirmedEarlier, run: [promptOp, ...writeNote], withinSeconds: 5, takes: duration }
}

export const pauseKind: StepKind<PauseSpec> = {
  title: 'Wait for a person',
  does: 'Asks the operator a question, and continues only if the answer is `yes`; `no` fails the step. The question is not asked again in later runs, unless the step sets `always` or shows a fact with `after`. Without a terminal, the run stops with exit code 19, and `runbook resume --answer yes` continues it.',
  care: 'Changes nothing except the stored answer.',
  draft: draftPauseStep,
  touches: () => ({}),
}
