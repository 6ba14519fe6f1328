import { localUserName } from '../hosts/login/localUser.ts'
import type { DrillEvent, DrillOutcome } from '../run/drillEvent.ts'
import { Unanswered } from './engine/context.ts'
import { getAnswer } from './answers.ts'
import type { DrillSegment } from './runSegment.ts'

/** Runs a drill as a discussion: each phase is a question whose answer is recorded. No host is contacted. */
export async function runTabletopDrill(segment: DrillSegment): Promise<DrillOutcome> {
  const { id, answers, emit, signal, io } = segment
  const { drill, identity } = segment.validDrill
  const record = (event: DrillEvent): void => {
    emit({ at: new Date(io.clock.now()).toISOString(), ...event })
  }
  const { name } = drill
  const by = localUserName()
  record({ kind: 'drill-started', drill: id, name, mode: 'tabletop', ...identity, by, resumed: false })
  for (const phase of drill.phases) {
    record({ kind: 'phase-started', phase: phase.id, title: phase.title })
    try {
      if (signal.aborted) throw new Unanswered('the drill was stopped')
      const { by, answer } = await getAnswer(phase, drill, answers, io)
      record({ kind: 'manual', phase: phase.id, by, answer })
    } catch (error) {
      if (!(error instanceof Unanswered)) throw error
      record({ kind: 'phase-ended', phase: phase.id, outcome: 'stopped', detail: error.message })
      record({ kind: 'drill-ended', outcome: 'stopped', detail: error.message })
      return 'stopped'
    }
    record({ kind: 'phase-ended', phase: phase.id, outcome: 'done' })
    if (phase.checkpoint !== undefined)
      record({ kind: 'checkpoint', phase: phase.id, name: phase.checkpoint })
  }
  record({ kind: 'drill-ended', outcome: 'done' })
  return 'done'
}
