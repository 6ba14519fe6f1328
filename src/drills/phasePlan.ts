import { means } from '../findings/finding.ts'
import type { Drill, Phase } from '../plan/drill.ts'
import { listPlanQueries } from '../plan/refs.ts'
import type { Plan, Step } from '../plan/step.ts'
import {
  keepFailedOldMembersStopped,
  listHostsLeftOutOfRebuiltCluster,
} from '../procedures/faults/abandonedHosts.ts'
import { buildFaultSteps, buildUndoFaultStep } from '../procedures/faults/faults.ts'
import { findRecipeByName } from '../procedures/recover/recipes.ts'
import type { RestoreSource } from '../procedures/restore/steps.ts'
import { monotonicMs } from '../run/runtime.ts'
import { failOnStoreError, requireBackupSpec } from '../workflow/backups/backups.ts'
import type { Connection } from '../workflow/observe/hostSessions.ts'
import type { ValidPlaybook } from '../workflow/observe/load.ts'
import type { Observation } from '../workflow/observe/observation.ts'
import type { Stage } from '../workflow/repair/stages.ts'
import type { StatusContext } from '../workflow/status/observeCluster.ts'
import type { PhasePlan } from './engine/context.ts'
import type { ActiveFault } from './engine/state.ts'
import { listActiveFaults, readHostFaults } from './engine/watch.ts'
import { verifyBackupForRestore } from '../workflow/backups/restoreSource.ts'
import type { Io } from '../adapters/terminal/io.ts'
import {
  buildBackupCommand,
  buildRecoverCommand,
  buildRestoreCommand,
} from '../workflow/planning/commands.ts'
import { applyCommand, listErrors, planFor } from '../workflow/planning/planFor.ts'
import type { Command } from '../workflow/planning/command.ts'
import { lookOnConnection } from '../workflow/observe/look.ts'
import { buildCommandOfRepair } from '../workflow/status/forecastRepair.ts'
import { CommandError } from '../adapters/terminal/exit.ts'

export function wrapStepsInPlan(
  { topology, digest }: ValidPlaybook,
  name: string,
  steps: readonly Step[],
): Plan {
  return {
    format: 'runbook.plan/1',
    name: `${topology.name}: ${name}`,
    from: { playbook: digest, facts: digest },
    hosts: topology.hosts,
    // A drill takes members down on purpose, so quorum checks must not block its steps.
    quorums: [],
    steps,
  }
}

export function buildUndoFaultsPlan(
  playbook: ValidPlaybook,
  faults: readonly ActiveFault[],
  undoneBy: string,
): Plan {
  const steps = faults.map(({ fault, host }) => buildUndoFaultStep(host, fault, undoneBy))
  return wrapStepsInPlan(playbook, 'undo the faults', steps)
}

/**
 * Builds the plan for one phase of a drill. A recovery phase is planned the same way as by `runbook recover`.
 * @throws Error if a required host is unreachable, or the recovery procedure does not fit the failure
 */
export async function buildPhasePlan(
  playbook: ValidPlaybook,
  drill: Drill,
  drillId: string,
  phase: Phase,
  connection: Connection,
  io: Io,
): Promise<PhasePlan> {
  const { topology } = playbook
  if (phase.kind === 'fault') {
    const steps = buildFaultSteps(phase.faults, topology, drillId, phase.id)
    const plan = wrapStepsInPlan(playbook, `${drill.name}, ${phase.id}`, steps)
    const faults = steps.map(({ id, host, goal }) => ({
      step: id,
      host,
      fault: getFaultIdFromGoal(goal[0]?.is),
    }))
    return { plan, observed: { facts: new Map(), refs: listPlanQueries(plan) }, faults }
  }
  const planWith = (subject: string, command: Command) =>
    planFromHosts(playbook, phase, subject, command, connection, io)
  if (phase.kind === 'backup') return planWith('the backup', buildBackupCommand(playbook, drillId))
  if (phase.kind !== 'recover' && phase.kind !== 'failback')
    throw new Error(`internal error: drill phase ${phase.id} is of a kind that cannot be planned`)
  const { recipe, hosts: lost } = phase
  const planRecovery = async (command: Command): Promise<PhasePlan> =>
    withSplitBrainPrevented(await planWith(`the recipe ${recipe}`, command), playbook, connection)
  const known = findRecipeByName(recipe)
  if (!known?.restores) return planRecovery(known ? buildRecoverCommand(known, lost) : applyCommand)
  // Verifying a backup is slow, so first plan the recovery without a backup. That quick attempt throws if the cluster does
  // not need a restore at all.
  const { facts } = (await planRecovery({ purpose: 'restore', products: known.products(lost) })).observed
  const readFacts = () => Promise.resolve(facts)
  const source = await verifyBackupOfDrill(openBackupsOfDrill(playbook, connection), drillId, { readFacts })
  return withEarlierBackup(await planRecovery(buildRestoreCommand(source)), source, drillId)
}

/**
 * Verifies the backup that this drill made. If the drill made no backup, verifies the backup that a restore would use by default.
 */
export const verifyBackupOfDrill: typeof verifyBackupForRestore = async (backups, drillId, ...options) => {
  const ownBackup = (await failOnStoreError(backups.store.folders())).find(name => name === drillId)
  return verifyBackupForRestore(backups, ownBackup, ...options)
}

export function withEarlierBackup(
  planned: PhasePlan,
  source: RestoreSource | undefined,
  drillId: string,
): PhasePlan {
  if (!source || source.set.set === drillId) return planned
  return { ...planned, restores: { set: source.set.set, ...(source.keptAt && { madeAt: source.keptAt }) } }
}

/**
 * Builds the plan for one stage of `runbook repair`, which fixes a cluster in several stages. If the stage loses data, the user
 * is not asked: the drill file counts as consent.
 * @throws Error if the plan is refused
 */
export async function buildStagePlan(
  { repair, say }: Stage,
  context: StatusContext,
  phase: Phase,
  drillId: string,
) {
  const { playbook, connection, diagnosis, io } = context
  const source =
    repair.verb === 'restore'
      ? await verifyBackupForRestore(openBackupsOfDrill(playbook, connection), repair.set)
      : undefined
  const command = buildCommandOfRepair(repair, playbook, diagnosis.silent, source)
  if (!command) throw new Error(`a drill cannot run the stage '${say}'`)
  const planned = await planFromHosts(playbook, phase, `the stage '${say}'`, command, connection, io)
  return withSplitBrainPrevented(withEarlierBackup(planned, source, drillId), playbook, connection)
}

export function openBackupsOfDrill(playbook: ValidPlaybook, { runtime, sessions }: Connection) {
  const spec = requireBackupSpec(playbook)
  const store = runtime.openStore?.(spec.store, sessions)
  if (store === undefined) throw new Error('no backup store is available')
  return { store, spec, secret: runtime.secret, playbook }
}

async function withSplitBrainPrevented(
  planned: PhasePlan,
  { topology }: ValidPlaybook,
  { runtime, sessions }: Connection,
): Promise<PhasePlan> {
  const oldMembers = listHostsLeftOutOfRebuiltCluster(planned.plan, topology)
  const { facts } = await readHostFaults(oldMembers, runtime, sessions)
  const injectedFaults = listActiveFaults(facts, oldMembers)
  return { ...planned, plan: keepFailedOldMembersStopped(planned.plan, topology, injectedFaults) }
}

const STALE_STATE_TIMEOUT_MS = 120_000
const RETRY_INTERVAL_MS = 5_000

/** Reads the hosts and plans a drill phase. @throws Error if a host is unreachable or a safety rule refuses the plan */
export async function planFromHosts(
  playbook: ValidPlaybook,
  phase: Phase,
  subject: string,
  command: Command,
  connection: Connection,
  io: Io,
): Promise<PhasePlan> {
  const { runtime } = connection
  const lost = phase.kind === 'recover' || phase.kind === 'failback' ? phase.hosts : []
  const look = lookOnConnection({ ...playbook, without: lost }, connection, io)
  const observe = async (): Promise<Observation> => (await planFor(command, look)).hosts.observation
  const isSettled = ({ findings }: Observation): boolean =>
    !findings.some(finding => means(finding, 'mayBeStale'))
  let observed = await observe()
  const untilMs = monotonicMs(runtime.clock) + STALE_STATE_TIMEOUT_MS
  while (!isSettled(observed) && monotonicMs(runtime.clock) < untilMs) {
    await runtime.clock.sleep(RETRY_INTERVAL_MS)
    observed = await observe()
  }
  const unreachable = [...observed.unreachable.keys()].filter(host => !lost.includes(host))
  if (unreachable.length > 0)
    throw new Error(
      `${unreachable.join(', ')} cannot be reached; list lost hosts under 'on' of the phase ${phase.id}`,
    )
  const errors = listErrors(observed)
  if (errors.length > 0)
    throw new CommandError(
      'refused',
      `${subject} is refused: ${errors.map(finding => `${finding.code} ${finding.message}`).join('; ')}`,
      errors[0]?.help,
    )
  return { plan: observed.plan, observed: { facts: observed.facts, refs: observed.refs }, faults: [] }
}

function getFaultIdFromGoal(expected: unknown): string {
  return typeof expected === 'object' && expected !== null ? (Object.keys(expected)[0] ?? '') : ''
}
