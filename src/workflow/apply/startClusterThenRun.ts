import { exits } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { findBalancersToStart } from '../../diagnosis/balancer.ts'
import { loginLoss } from '../../procedures/recover/loginLoss.ts'
import { powerCut } from '../../procedures/recover/powerCut.ts'
import type { Recipe } from '../../procedures/recover/recipe.ts'
import type { Survey } from '../survey/survey.ts'
import { planAndRun, type PlanRequest, type RunArgs } from './planAndRun.ts'

const STOPPED_ENGINE_CODES = ['RB1101', 'RB1102']
/** Codes of the planning errors that can occur merely because the cluster is stopped. */
const STOPPED_CLUSTER_CODES = [...STOPPED_ENGINE_CODES, 'RB0884', 'RB0885', 'RB0888', 'RB0893']

/** Plans and runs a request, and returns the exit code. If the cluster is stopped, first runs a separate plan to start it. */
export function startClusterThenRun(request: PlanRequest, args: RunArgs, io: Io): Promise<number> {
  // Start the cluster first if planning failed because it is stopped, or if a DTR replica is to join. A replica cannot
  // join while another one is dead, and only a running cluster shows which replicas are dead.
  const needsRunningCluster = ({ findings, plan }: Survey): boolean =>
    findings.some(({ code }) => STOPPED_CLUSTER_CODES.includes(code)) ||
    plan.steps.some(({ kind }) => kind === 'dtr.join')
  // Only running managers can tell whether the swarm still counts on a stopped manager that has left the playbook.
  const needsMoreEngines = ({ findings }: Survey): boolean =>
    findings.some(({ code }) => STOPPED_ENGINE_CODES.includes(code))
  return startIfStoppedThenRun([needsRunningCluster, needsMoreEngines], request, args, io)
}

async function startIfStoppedThenRun(
  [needsStart, ...laterReasons]: readonly ((survey: Survey) => boolean)[],
  request: PlanRequest,
  args: RunArgs,
  io: Io,
): Promise<number> {
  const { topology, without: lost } = request.playbook
  const cluster: { starter?: Recipe | undefined } = {}
  const defer = (survey: Survey): boolean => {
    const { facts } = survey
    // DTR lists its replicas only after a login, which needs the balancer.
    const starters = [powerCut, ...(findBalancersToStart(topology, facts).length > 0 ? [loginLoss] : [])]
    cluster.starter = starters.find(
      recipe => needsStart?.(survey) === true && recipe.applies({ topology, facts, lost }).length === 0,
    )
    return cluster.starter !== undefined
  }
  const first = await planAndRun({ ...request, defer }, args, io)
  if (!cluster.starter) return first.code
  io.err(
    `the cluster ${topology.name} is stopped. This plan only starts it; a second plan will then make the remaining changes.\n`,
  )
  // RB0862 means that the Docker Engines finished starting in the meantime, so the start-up plan can be skipped.
  const isAlreadyRunning = ({ findings }: Survey): boolean => findings.some(({ code }) => code === 'RB0862')
  const startup = await planAndRun(
    { ...request, products: cluster.starter.products(lost), defer: isAlreadyRunning },
    args,
    io,
  )
  if (startup.code !== exits.ok || args.dryRun) return startup.code
  return startIfStoppedThenRun(laterReasons, request, args, io)
}
