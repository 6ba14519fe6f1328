// The comment that `runbook ci apply` posts on the merged pull request. It never quotes a command's output.
import { randomUUID } from 'node:crypto'
import type { Failure } from '../../run/event.ts'
import {
  type Statement,
  renderReason,
  renderCommit,
  renderStatement,
  publishStatus,
  renderStepTitle,
} from './statusComment.ts'
import { CommandError, type ExitName, exits } from '../../adapters/terminal/exit.ts'
import type { StoredRun } from '../runs/runFolder.ts'
import { labelEnding } from '../../views/failure.ts'
import { formatDuration, pluralize } from '../../views/layout.ts'
import { replayJournal } from '../runs/openCommands.ts'
import { renderInlineCode, escapeMarkdown, renderOmittedCount } from '../../views/markdownText.ts'
import { listHostsToLock } from '../runs/runLocked.ts'
import type { Forge } from '../../adapters/forges/forge.ts'
import { closeMarker, formatMarkerPrefix, postCommentWithoutDuplicate } from './comment.ts'
import { MissingSecret } from '../../adapters/secrets/secrets.ts'

export interface JobEnding {
  /** The exit code of the run, or the error that has ended the job. */
  readonly result: number | CommandError
  /** The run that this CI job has started or resumed. */
  readonly run: StoredRun | undefined
  readonly isContinued: boolean
  readonly seconds: number
  /** The first line of `runbook status`. Undefined if the playbook has no cluster, or if the status could not be read. */
  readonly verdict: string | undefined
}

const MAX_FAILED_STEPS = 10
const RUN_AGAIN = 'run this job again'

const AFTER_REFUSAL: { readonly [exit in ExitName]?: string } = {
  unanswered: 'open another pull request, whose plan will include these changes, or sign the current plan',
  refused: 'correct the playbook in another pull request',
  invalid: 'correct the playbook in another pull request',
  locked: `when the hosts are free, ${RUN_AGAIN}`,
  unreachable: `when all hosts and the Git host are reachable, ${RUN_AGAIN}`,
}

function describeFailure(failure: Failure): string {
  switch (failure.why) {
    case 'exit':
      return `exit code ${failure.code}`
    case 'timeout':
    case 'goal-not-met':
      return `not done after ${formatDuration(failure.afterSeconds)}`
    case 'fatal-line':
      return 'the command reported an error'
    case 'unreachable':
      return 'a host could not be reached'
    case 'unobservable':
      return "a host's state could not be read"
    case 'interrupted':
      return failure.unanswered === undefined ? 'runbook could not continue' : 'its prompt was not answered'
    case 'diverged':
      return 'the hosts differ from what the plan expects'
    case 'fenced':
      return 'another run took the lock'
    case 'in-doubt':
      return 'it is unknown whether the command took effect'
  }
}

function describeRun(
  { result, run, isContinued }: JobEnding,
  file: string,
): Statement & { readonly next?: string } {
  if (run === undefined) {
    const error = typeof result === 'number' ? new CommandError('bug', `exit code ${result}`) : result
    return {
      headline: 'refused, and nothing was changed',
      details: [renderReason(error)],
      next:
        error instanceof MissingSecret
          ? `provide the secret, and ${RUN_AGAIN}`
          : (AFTER_REFUSAL[error.exit] ?? RUN_AGAIN),
    }
  }
  const { steps, outcome } = replayJournal(run)
  const changes = pluralize([...steps.values()].filter(({ how }) => how === 'changed').length, 'change')
  const name = `${isContinued ? 'This job has continued run' : 'The run is'} ${renderInlineCode(run.at.id)}.`
  if (result === exits.atRisk)
    return {
      headline: `applied, with ${changes}, but a risk remains`,
      details: [`${name} The job's log names the risk.`],
    }
  if (result === exits.ok) {
    const hasChanged = [...steps.values()].some(({ how }) => how === 'changed')
    return hasChanged || isContinued
      ? { headline: `applied, with ${changes}`, details: [name] }
      : { headline: 'nothing to apply, since the hosts already match', details: [] }
  }
  const failures = run.plan.steps.flatMap(step => {
    const { failure } = steps.get(step.id) ?? {}
    return failure ? `- ${renderStepTitle(step)}: ${describeFailure(failure)}` : []
  })
  const reasons = [
    ...failures.slice(0, MAX_FAILED_STEPS),
    ...renderOmittedCount(failures.length - MAX_FAILED_STEPS),
  ]
  const details = [
    reasons.join('\n'),
    typeof result === 'number' ? '' : renderReason(result),
    `${name} The job's log has the output.`,
  ]
  const [host = 'HOST'] = listHostsToLock(run.plan)
  const byHand = `runbook resume --from-host ${host} ${file}`
  if (labelEnding(run.past.events) === 'waiting')
    return {
      headline: `waiting for an answer after ${changes}`,
      details: details.filter(text => text !== ''),
      next: `answer in a terminal: \`${byHand}\``,
    }
  return {
    headline: `${outcome === 'stopped' ? 'stopped' : 'failed'} after ${changes}`,
    details: details.filter(text => text !== ''),
    next:
      outcome === 'in-doubt'
        ? `check the host, and tell runbook what you find: \`${byHand}\``
        : `${outcome === 'stopped' ? '' : 'remove the cause, and '}${RUN_AGAIN}. The job then continues the run. If the playbook is wrong, correct it in another pull request`,
  }
}

/** Describes how a CI job has ended, for a pull request comment. `next` is advice to print in the job's log. */
export function describeJobEnding(
  ending: JobEnding,
  file: string,
  commit: string,
): Statement & { readonly next?: string } {
  const { headline, details, next } = describeRun(ending, file)
  const { verdict, seconds } = ending
  return {
    headline,
    details: [
      ...details,
      ...(verdict === undefined ? [] : [`Cluster: ${escapeMarkdown(verdict)}`]),
      ...(next === undefined ? [] : [`**Next:** ${next}.`]),
      `Commit ${renderCommit(commit)}. The job took ${formatDuration(seconds)}.`,
    ],
    ...(next !== undefined && { next }),
  }
}

interface Merge {
  readonly forge: Forge
  readonly pullNumber: string
  readonly file: string
  readonly commit: string
}

const markAsApplied = ({ forge, file, commit }: Merge): string =>
  `${formatMarkerPrefix(forge, 'outcome', file)}applied=${commit}`

/**
 * True if a comment says that this merge was already applied. A rerun of the CI job must then neither repeat commands nor fail.
 */
export async function wasReportedAsApplied(merge: Merge): Promise<boolean> {
  return (await merge.forge.find(markAsApplied(merge), merge.pullNumber)) !== undefined
}

/** Posts the outcome as a new comment, so that subscribers are notified, and makes the status comment point to it. */
export async function publishOutcome(merge: Merge, outcome: Statement, isApplied: boolean): Promise<void> {
  const { forge, pullNumber, file } = merge
  const attempt = `${formatMarkerPrefix(forge, 'outcome', file)}attempt=${randomUUID()}`
  const marker = closeMarker(forge, isApplied ? markAsApplied(merge) : attempt)
  await postCommentWithoutDuplicate(forge, marker, renderStatement(forge, marker, file, outcome), pullNumber)
  const pointer = { headline: outcome.headline, details: ['The last comment below has the details.'] }
  await publishStatus(forge, pullNumber, file, pointer, false)
}
