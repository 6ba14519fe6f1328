import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { compilePlan } from '../../compile/compile.ts'
import { serializeWork } from '../../plan/pendingWork.ts'
import type { Plan, Step } from '../../plan/step.ts'
import { planWithoutHosts } from '../../plan/without.ts'
import { products } from '../../procedures/catalog/products.ts'
import { loadValidPlaybook, type ValidPlaybook } from '../observe/load.ts'
import { listLeavingMachinesOfPlan, withLeavingMachines } from '../observe/leavingHosts.ts'
import { applyMayFailFlag } from '../observe/mayFail.ts'
import { getWithoutAndOnlyFlagValues } from '../observe/onlyFlag.ts'
import { compilePlanOffline } from '../observe/observation.ts'
import { isCleanupCutOff, listUnfinishedSteps, replayJournal } from './openCommands.ts'
import { readPlanningFacts, type StoredRun } from './runFolder.ts'
import type { Facts } from '../../plan/fact.ts'
import { withListedItems } from '../../plan/listedItems.ts'

/** Lists the unfinished steps of a `runbook apply` run that have since been changed in the playbook, or removed from it. */
export async function listEditedUnfinishedSteps(run: StoredRun, io: Io): Promise<readonly Step[]> {
  const journal = replayJournal(run)
  const onlySteps = isCleanupCutOff(run.plan, journal) ? journal.cleanup?.steps : undefined
  const unfinished = listUnfinishedSteps(run).filter(
    ({ id, barrier }) => !barrier && (onlySteps?.includes(id) ?? true),
  )
  const current = await compileEditedPlaybook(run, io)
  if (current === undefined) return unfinished
  const currentSteps = new Map(current.steps.map(step => [step.id, step]))
  return unfinished.filter(step => {
    const now = currentSteps.get(step.id)
    return now === undefined || serializeWork(now, current) !== serializeWork(step, run.plan)
  })
}

/**
 * Compiles the edited playbook for comparison with a run's plan, using the same flags and host state.
 * A run that was downloaded from a host has no saved host state, so empty hosts are assumed.
 * Returns undefined if the playbook no longer works with those flags.
 */
export async function compileEditedPlaybook(
  run: StoredRun,
  io: Io,
  continues = run.plan.continues,
): Promise<Plan | undefined> {
  const { at, plan, origin } = run
  const flags = getWithoutAndOnlyFlagValues(plan)
  try {
    const loaded = await loadValidPlaybook(origin.playbook, io, origin.prune, flags.without, flags.only)
    const topology = { ...loaded.topology, ...(continues && { continues }) }
    const playbook = applyMayFailFlag({ ...loaded, topology }, origin.mayFail)
    const facts =
      readPlanningFacts(at) ?? compilePlanOffline(playbook.topology, playbook.digest, products).facts
    return withListedItems(compileWithFacts(playbook, plan, facts), replayJournal(run).lists)
  } catch (error) {
    if (error instanceof CommandError) return undefined
    throw error
  }
}

/**
 * Compiles a playbook as `runbook apply` does, but from the given host state, without querying the hosts.
 * If there is a choice of swarm managers, it picks the same manager as the `earlier` plan.
 */
export function compileWithFacts(playbook: ValidPlaybook, earlier: Plan, facts: Facts): Plan {
  const { digest, without, spareManagers = [] } = playbook
  const topology = withLeavingMachines(
    playbook.topology,
    listLeavingMachinesOfPlan(playbook.topology, earlier),
  )
  const isRunsManager = (host: string) =>
    spareManagers.includes(host) && !earlier.without?.hosts.includes(host)
  const excluded = [...without, ...spareManagers].filter(host => !isRunsManager(host))
  return planWithoutHosts(compilePlan(topology, digest, products, facts), excluded, facts).plan
}
