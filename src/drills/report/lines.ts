import type { Event } from '../../run/event.ts'
import { formatGroupCounts } from '../engine/context.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { listFailureDetails, describeFailure, getFailureOutputTail } from '../../views/failure.ts'
import { pluralize, formatDuration } from '../../views/layout.ts'

/** Returns a listener that logs one line per drill event. Test requests are logged only when a service's status changes. */
export function createDrillLogger(write: (text: string) => void): (event: Event) => void {
  const broken = new Set<string>()
  const good = new Set<string>()
  let groups = ''
  let phaseAt = ''
  const line = (event: Event, text: string): void => write(`${event.at.slice(11, 19)} ${text}\n`)
  return event => {
    switch (event.kind) {
      case 'drill-started':
        return line(event, `drill ${event.drill} ${event.resumed ? 'goes on' : 'begins'} (${event.mode})`)
      case 'guard':
        return line(
          event,
          `guard ${event.guard}: ${event.ok === null ? 'not told' : event.ok ? 'ok' : 'NO'} (${event.detail})`,
        )
      case 'phase-started':
        phaseAt = event.at
        return line(event, `== ${event.phase}: ${event.title}`)
      case 'phase-ended':
        return line(
          event,
          `== ${event.phase} ${event.outcome} (${formatDuration((Date.parse(event.at) - Date.parse(phaseAt)) / 1000)})${event.detail === undefined ? '' : `: ${event.detail}`}`,
        )
      case 'checkpoint':
        return line(event, `-- checkpoint: ${event.name}`)
      case 'planned':
        return line(event, `   ${pluralize(event.steps.length, 'step')}`)
      case 'step-done':
        return event.how === 'already' ? undefined : line(event, `   done ${event.step}`)
      case 'step-failed':
        line(event, `   FAILED ${event.step}: ${describeFailure(event.failure)}`)
        for (const detail of [
          ...listFailureDetails(event.failure),
          ...getFailureOutputTail(event.failure).map(output => `| ${sanitizeOutput(output)}`),
        ])
          line(event, `     ${detail}`)
        return
      case 'fault':
        return line(
          event,
          `   fault ${event.fault} on ${event.host}: ${event.state}${event.state === 'undone' ? ` by ${event.by}` : ''}${event.off ? ', and what it took away stays off: a recovery went on without it' : ''}`,
        )
      case 'canary': {
        if (event.ok === null) return
        if (!event.ok && !broken.has(event.service)) {
          broken.add(event.service)
          return line(event, `   ${event.service} fails: ${event.detail ?? ''}`)
        }
        if (event.ok && broken.delete(event.service)) return line(event, `   ${event.service} works again`)
        if (event.ok && !good.has(event.service)) {
          good.add(event.service)
          return line(event, `   ${event.service} works`)
        }
        return
      }
      case 'quorums': {
        const counts = formatGroupCounts(event.groups)
        if (counts === groups) return
        groups = counts
        return line(event, `   ${counts}`)
      }
      case 'detected':
        return line(event, `   noticed by ${event.by}: ${event.detail}`)
      case 'declared':
        return line(event, `   declared by ${event.by}`)
      case 'manual':
        return line(event, `   ${event.phase} by ${event.by}: ${JSON.stringify(event.answer)}`)
      case 'aborted':
        return line(event, `ENDED EARLY: ${event.rule} ${event.detail}`)
      case 'drill-ended':
        return line(
          event,
          `drill ended: ${event.outcome}${event.detail === undefined ? '' : ` (${event.detail})`}`,
        )
      default:
        return
    }
  }
}
