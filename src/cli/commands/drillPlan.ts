import { exits } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { needsHumanAnswer, buildSimulatedOperatorAnswers } from '../../drills/answers.ts'
import { loadValidDrill } from '../../drills/load.ts'
import { wrapForTerminal } from '../../drills/report/display.ts'
import { buildDrillPlanReport, renderDrillPlan } from '../../drills/report/planText.ts'
import { rehearseDrill } from '../../drills/runSegment.ts'
import type { Drill } from '../../plan/drill.ts'
import type { Plan } from '../../plan/step.ts'
import type { Event } from '../../run/event.ts'

/** Previews a drill by running it on simulated hosts. A simulated operator answers "yes" to every prompt. */
export async function drillPlan(
  args: { readonly file: string; readonly mode?: string; readonly json: boolean },
  io: Io,
): Promise<number> {
  const loaded = await loadValidDrill(args.file, io, args.mode)
  const simulated: Drill = { ...loaded.drill, mode: 'rehearse' }
  const events: Event[] = []
  const plans = new Map<string, Plan>()
  await rehearseDrill({
    validDrill: { ...loaded, drill: simulated },
    id: 'plan',
    answers: buildSimulatedOperatorAnswers(simulated),
    past: [],
    emit: event => void events.push(event),
    signal: new AbortController().signal,
    io,
    readPhasePlan: phase => plans.get(phase),
    savePhasePlan: (phase, { plan }) => void plans.set(phase, plan),
  })
  const report = buildDrillPlanReport(loaded.drill, events, plans)
  io.out(
    args.json
      ? `${JSON.stringify(report, null, 1)}\n`
      : wrapForTerminal(renderDrillPlan(report, io.outStyle), io),
  )
  if (report.stopped !== undefined) return exits.refused
  const manualPhases = loaded.drill.phases.filter(phase => needsHumanAnswer(phase, loaded.drill.mode))
  const answers = manualPhases.length === 0 || io.interactive ? '' : ' --answers FILE'
  io.err(
    `next: ${formatCommand({ verb: 'drill run', file: args.file })} --mode ${loaded.drill.mode}${answers}\n`,
  )
  if (answers !== '')
    io.err(`these drill phases need answers from a person: ${manualPhases.map(({ id }) => id).join(', ')}\n`)
  return exits.ok
}
