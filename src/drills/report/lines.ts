import { escapeToOneLine } from '../../plan/visible.ts'
import type { Event } from '../../run/event.ts'
import { type EventOfKind, secondsBetween } from '../engine/state.ts'
import { formatQuorumMemberCounts, type GroupCounts } from '../engine/watch.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { listFailureDetails, describeFailure, getFailureOutputTail } from '../../views/failure.ts'
import { formatDuration } from '../../views/layout.ts'
import { formatGuardResult, formatTitleWithHost, nameDetector } from './phrases.ts'
import { describeProof } from '../../run/drillEvent.ts'

/** Returns a listener that logs one line per drill event. Test requests are logged only when a service's status changes. */
export function createDrillLogger(write: (text: string) => void): (event: Event) => void {
  const lastResults = new Map<string, boolean>()
  let titlesByStep = new Map<string, string>()
  let firstCounts: GroupCounts | undefined
  let loggedCounts = ''
  let phaseStartedAt = ''
  return event => {
    const log = (text: string): void => write(`${event.at.slice(11, 19)} ${escapeToOneLine(text)}\n`)
    switch (event.kind) {
      case 'drill-started':
        return log(`drill ${event.drill} ${event.resumed ? 'resumes' : 'begins'} (${event.mode})`)
      case 'guard':
        return log(`precondition ${formatGuardResult(event.ok)}: ${event.detail}`)
      case 'phase-started':
        phaseStartedAt = event.at
        return log(`== ${event.phase}: ${event.title}`)
      case 'phase-ended':
        return log(
          `== ${event.phase} ${event.outcome} (${formatDuration(secondsBetween(phaseStartedAt, event.at))})${event.detail === undefined ? '' : `: ${event.detail}`}`,
        )
      case 'proof':
        return log(`   ${describeProof(event)}`)
      case 'caveat':
        return log(`   ${event.detail}`)
      case 'checkpoint':
        return log(`-- checkpoint: ${event.name}`)
      case 'planned':
        titlesByStep = new Map(event.steps.map(planned => [planned.step, formatTitleWithHost(planned)]))
        return
      case 'step-done': {
        // Steps that undo a fault are not in any phase's plan, so they have no title and are not logged here. The 'fault'
        // case below logs the undo.
        const title = titlesByStep.get(event.step)
        return event.how === 'already' || title === undefined ? undefined : log(`   done: ${title}`)
      }
      case 'step-failed':
        log(`   FAILED: ${titlesByStep.get(event.step) ?? event.step}: ${describeFailure(event.failure)}`)
        for (const detail of listFailureDetails(event.failure)) log(`     ${detail}`)
        for (const output of getFailureOutputTail(event.failure)) log(`     | ${sanitizeOutput(output)}`)
        return
      case 'fault':
        return log(`   the fault on ${event.host} ${describeFaultState(event)}`)
      case 'canary': {
        const lastResult = lastResults.get(event.service)
        if (event.ok === null || event.ok === lastResult) return
        lastResults.set(event.service, event.ok)
        if (!event.ok) return log(`   ${event.service} fails: ${event.detail ?? ''}`)
        return log(`   ${event.service} ${lastResult === false ? 'works again' : 'works'}`)
      }
      case 'quorums': {
        const counts = formatQuorumMemberCounts(event.groups, (firstCounts ??= event.groups))
        if (counts === loggedCounts) return
        loggedCounts = counts
        return log(`   ${counts}`)
      }
      case 'detected':
        return log(`   noticed by ${nameDetector(event.by)}: ${event.detail}`)
      case 'declared':
        return log(`   declared by ${event.by}`)
      case 'manual':
        return log(`   ${event.phase} by ${event.by}: ${JSON.stringify(event.answer)}`)
      case 'aborted':
        return log(`ENDED EARLY: ${event.rule} ${event.detail}`)
      case 'drill-ended':
        return log(`drill ended: ${event.outcome}${event.detail === undefined ? '' : ` (${event.detail})`}`)
      default:
        return
    }
  }
}

const UNDOERS = { drill: 'the drill', stop: '`drill stop`', timer: 'its timer' }

function describeFaultState({ state, by, off }: EventOfKind<'fault'>): string {
  if (state === 'on') return 'is active'
  const caveat = off ? ', but the member stays off, because a recovery continued without it' : ''
  return `was undone by ${UNDOERS[by]}${caveat}`
}
