import { canonicalJson } from '../plan/canonical.ts'
import { isObject, matchesSubset } from '../plan/check.ts'
import { CAUSE_PREFIX } from '../plan/failureCause.ts'
import { showCheck } from '../plan/show.ts'
import type { Json } from '../plan/step.ts'
import type { Event, Failure } from '../run/event.ts'
import { isStopFailure } from '../run/fold.ts'
import { sanitizeOutput } from './clean.ts'
import { collapseMultilineArguments, collapseVariables, formatDuration } from './layout.ts'

/** The word with which a log reports a step that did not complete. */
export function labelFailure(failure: Failure): string {
  if (isStopFailure(failure)) return 'cancelled'
  return 'unanswered' in failure ? 'unanswered' : 'FAILED'
}

/** Returns a label for how the latest attempt of a run ended, such as 'done', 'failed' or 'waiting'. */
export function labelEnding(events: readonly Event[]) {
  const last = events.at(-1)
  if (last?.kind !== 'run-ended') return 'not ended'
  if (last.shownAs || last.outcome !== 'failed') return last.shownAs ?? last.outcome
  // Run logs written by older runbook versions have no `shownAs` field, so derive the label from the failed steps.
  const attempt = events.slice(events.findLastIndex(({ kind }) => kind === 'run-started') + 1)
  const failures = attempt.flatMap(event =>
    event.kind === 'step-failed' && !event.rescue ? event.failure : [],
  )
  return failures.length > 0 && failures.every(failure => 'unanswered' in failure) ? 'waiting' : 'failed'
}

const isCause = (line: string): boolean => line.startsWith(CAUSE_PREFIX)

export function describeFailure(failure: Failure): string {
  switch (failure.why) {
    case 'unreachable':
      return `${failure.host} cannot be reached: ${failure.detail}`
    case 'unobservable':
      return `${failure.host} could not be queried: ${failure.detail}`
    case 'interrupted':
      if (failure.unanswered !== undefined) return `this question was not answered: ${failure.unanswered}`
      return failure.refused || failure.declined
        ? failure.detail
        : `interrupted on ${failure.host}: ${failure.detail}`
    case 'fenced':
      return `${failure.host} is locked by somebody else: ${failure.detail}`
    case 'diverged':
      return `the state differs from what the plan expects: ${failure.detail}`
    case 'goal-not-met':
      if (failure.awaited !== undefined)
        return `waited ${formatDuration(failure.afterSeconds)} for ${failure.awaited}: ${failure.reason ?? describeMismatch(failure.check.is, failure.seen)}`
      return `every command succeeded, but after ${formatDuration(failure.afterSeconds)} the check ${failure.check.fact}@${failure.check.host} still fails: ${describeMismatch(failure.check.is, failure.seen)}`
    case 'exit':
      return (
        failure.lastLines.find(isCause)?.slice(CAUSE_PREFIX.length) ??
        `exit code ${failure.code} on ${failure.host}`
      )
    case 'fatal-line':
      return `${failure.host} printed an error although the exit code was 0: ${failure.line}`
    case 'timeout':
      return `timed out after ${formatDuration(failure.afterSeconds)} on ${failure.host}`
    case 'in-doubt':
      return `outcome unknown on ${failure.host}: ${failure.detail}`
  }
}

/** Describes a failure and its cause in one line, for reports that show neither its details nor the command's output. */
export function summarizeFailure(failure: Failure): string {
  const summary = describeFailure(failure)
  if (failure.why === 'exit' && failure.lastLines.some(isCause)) return summary
  const output = getFailureOutputTail(failure).filter(line => line.trim() !== '')
  const scriptError = output.findLast(line => line.startsWith('runbook: '))?.slice('runbook: '.length)
  const cause = ('reason' in failure ? failure.reason : undefined) ?? scriptError ?? output.at(-1)
  return cause === undefined || summary.includes(cause) ? summary : `${summary}: ${sanitizeOutput(cause)}`
}

/** Describes an answer that differs from the expected one, as in 'not listening' or 'status 503, expected 200'. */
export function describeMismatch(expected: Json, actual: Json, path: readonly string[] = []): string {
  if (isObject(expected) && isObject(actual))
    return Object.entries(expected)
      .filter(([name, value]) => !matchesSubset(value, actual[name]))
      .map(([name, value]) => describeMismatch(value, actual[name] ?? null, [...path, name]))
      .join('; ')
  const values = `${JSON.stringify(actual)}, expected ${JSON.stringify(expected)}`
  if (path.length === 0) return actual === null ? 'nothing there' : values
  return expected === true ? `not ${path.join('.')}` : `${path.join('.')} ${values}`
}

export function listFailureDetails(failure: Failure): readonly string[] {
  switch (failure.why) {
    case 'unreachable':
    case 'unobservable':
    case 'interrupted':
    case 'fenced':
      return [`help: ${failure.help}`]
    case 'diverged':
    case 'goal-not-met':
      if ('awaited' in failure) return []
      return [
        ...('reason' in failure ? [`because:  ${failure.reason}`] : []),
        `expected: ${showCheck(failure.check)}`,
        `seen:     ${failure.seen === null ? 'nothing there' : canonicalJson(failure.seen)}`,
      ]
    case 'exit':
    case 'timeout':
    case 'fatal-line':
    case 'in-doubt':
      return [`ran: ${collapseMultilineArguments(collapseVariables(failure.shown))}`]
  }
}

export function getFailureOutputTail(failure: Failure): readonly string[] {
  const lines = 'lastLines' in failure ? (failure.lastLines ?? []) : []
  return lines.filter(line => failure.why !== 'exit' || !isCause(line)).slice(-15)
}
