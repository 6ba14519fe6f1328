import { powerCut } from '../catalog/recover/powerCut.ts'
import { planAndRun, type PlanRequest, type RunArgs } from './planAndRun.ts'
import type { Survey } from './reach/survey.ts'
import { exits } from './terminal/exit.ts'
import type { Io } from './terminal/io.ts'

/** Findings that come from a cluster which is stopped, and may be gone once it runs. */
const OF_STOPPED_CLUSTER = ['RB1101', 'RB1102', 'RB0885', 'RB0888', 'RB0893']

/**
 * Plans and runs a request. A cluster that is stopped cannot be planned for, so it is first started by a plan of its own, which is shown and
 * agreed to like any other. A dry run ends after that plan.
 * @returns the exit code
 */
export async function wakeThenRun(request: PlanRequest, args: RunArgs, io: Io): Promise<number> {
  const { topology, without: lost } = request.playbook
  const found = { isStopped: false }
  const defer = ({ findings, facts }: Survey): boolean => {
    found.isStopped =
      findings.some(({ code }) => OF_STOPPED_CLUSTER.includes(code)) &&
      powerCut.applies({ topology, facts, lost }).length === 0
    return found.isStopped
  }
  const first = await planAndRun({ ...request, defer }, args, io)
  if (!found.isStopped) return first.code
  io.err(`${topology.name} is stopped. This plan only starts it; a second plan follows for the rest.\n`)
  // Engines that were still starting may be up by now, and then the recipe has nothing to do.
  const isAwake = ({ findings }: Survey): boolean => findings.some(({ code }) => code === 'RB0862')
  const woken = await planAndRun({ ...request, of: powerCut.products(lost), defer: isAwake }, args, io)
  if (woken.code !== exits.ok || args.dryRun) return woken.code
  return (await planAndRun(request, args, io)).code
}
