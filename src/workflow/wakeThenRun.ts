import { powerCut } from '../catalog/recover/powerCut.ts'
import { planAndRun, type PlanRequest, type RunArgs } from './planAndRun.ts'
import type { Survey } from './reach/survey.ts'
import { exits } from './terminal/exit.ts'
import type { Io } from './terminal/io.ts'

/** Findings that a stopped cluster causes, and that may disappear once the cluster runs. */
const STOPPED_CLUSTER_CODES = ['RB1101', 'RB1102', 'RB0885', 'RB0888', 'RB0893']

/**
 * Plans and runs a request, and returns the exit code. A stopped cluster is first started with a separate plan, which
 * needs its own approval. A dry run ends after showing that plan.
 */
export async function wakeThenRun(request: PlanRequest, args: RunArgs, io: Io): Promise<number> {
  const { topology, without: lost } = request.playbook
  const cluster = { isStopped: false }
  const defer = ({ findings, facts, plan }: Survey): boolean => {
    // Joining a replica requires the current member list, because an unknown dead member would block the join.
    const needsMembers =
      findings.some(({ code }) => STOPPED_CLUSTER_CODES.includes(code)) ||
      plan.steps.some(({ kind }) => kind === 'dtr.join')
    cluster.isStopped = needsMembers && powerCut.applies({ topology, facts, lost }).length === 0
    return cluster.isStopped
  }
  const first = await planAndRun({ ...request, defer }, args, io)
  if (!cluster.isStopped) return first.code
  io.err(
    `the cluster ${topology.name} is stopped. This plan only starts it; a second plan will then make the remaining changes.\n`,
  )
  // The engines may have finished starting in the meantime, which leaves nothing to do (RB0862).
  const isAwake = ({ findings }: Survey): boolean => findings.some(({ code }) => code === 'RB0862')
  const woken = await planAndRun({ ...request, of: powerCut.products(lost), defer: isAwake }, args, io)
  if (woken.code !== exits.ok || args.dryRun) return woken.code
  return (await planAndRun(request, args, io)).code
}
