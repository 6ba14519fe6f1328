import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { means } from '../../findings/finding.ts'
import { Unreachable } from '../../hosts/session.ts'
import { findRecipeByName } from '../../procedures/recover/recipes.ts'
import { machineQuery } from '../../os/facts.ts'
import type { HostName } from '../../plan/step.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { disconnectAfter, openHostSessions } from '../observe/hostSessions.ts'
import { openRestore } from '../backups/openRestore.ts'
import { loadPlaybookToApply, loadValidPlaybook, type ValidPlaybook } from '../observe/load.ts'
import { lookAtHosts } from '../observe/look.ts'
import { applyMayFailFlag } from '../observe/mayFail.ts'
import { getWithoutAndOnlyFlagValues } from '../observe/onlyFlag.ts'
import { getRunAddress, hasPlaybookChanged, type PlanTrial } from '../runs/outdated.ts'
import type { StartedRun } from '../runs/runFolder.ts'
import {
  buildBackupCommand,
  buildCollectCommand,
  buildRecoverCommand,
  buildRestoreCommand,
  convergeCommand,
  resetCommand,
} from './commands.ts'
import { applyCommand, listErrors, listMissingHosts, planFor } from './planFor.ts'
import type { Command } from './command.ts'

/** Returns the plan that a run's command would make now. */
export async function planRunAgain(run: StartedRun, givenIo: Io): Promise<PlanTrial> {
  const io = { ...givenIo, err: () => undefined }
  try {
    const [playbook, command] = (await loadCommandOfRun(run, io)) ?? []
    if (!playbook || !command) return { isAccepted: undefined, newPlan: undefined }
    const planned = await planFor(command, lookAtHosts(playbook, 'look', io))
    const { observation, sessions } = planned.hosts
    await sessions.closeAll()
    if (listMissingHosts(planned).length > 0) return { isAccepted: false, newPlan: undefined }
    const errors = listErrors(observation)
    // Do not report that a fresh backup is needed. The run began with one, and only its own changes have outdated that backup.
    const refusal = errors.find(finding => !means(finding, 'backupRequired'))?.message
    return { isAccepted: errors.length === 0, newPlan: { ...observation, refusal } }
  } catch (error) {
    if (!(error instanceof CommandError || error instanceof Unreachable)) throw error
    const lacksSecret = error instanceof CommandError && error.exit === 'unanswered'
    return { isAccepted: lacksSecret ? undefined : false, newPlan: undefined }
  }
}

/**
 * Rebuilds the playbook and the command that a run was started with.
 * Returns undefined for commands that do not consist of a single plan: fetching backups, a test restore or a migration.
 */
async function loadCommandOfRun(run: StartedRun, io: Io): Promise<[ValidPlaybook, Command] | undefined> {
  const { plan, origin } = run
  const { by } = origin
  const { file } = getRunAddress(run, io.cwd)
  const { without, only } = getWithoutAndOnlyFlagValues(plan)
  if (by === undefined) {
    // If the playbook was edited since the run, check it as `apply` would.
    const load = (await hasPlaybookChanged(run, io)) ? loadPlaybookToApply : loadValidPlaybook
    const loaded = await load(file, io, origin.prune, without, only)
    const { continues } = plan
    const topology = { ...loaded.topology, isResumed: true as const, ...(continues && { continues }) }
    const startsCluster = () => (only ?? continues) === undefined
    return [applyMayFailFlag({ ...loaded, topology }, origin.mayFail), { ...applyCommand, startsCluster }]
  }
  if (by.verb === 'restore') {
    const { playbook, source } = await openRestore({ file, ...by, trustsArchives: true, dryRun: true }, io)
    return [playbook, buildRestoreCommand(source, by.from)]
  }
  const keepsWithout = by.verb === 'recover' || by.verb === 'converge'
  const playbook = await loadValidPlaybook(file, io, false, keepsWithout ? without : undefined)
  if (by.verb === 'converge') return [playbook, convergeCommand]
  if (by.verb === 'reset') return [playbook, resetCommand]
  if (by.verb === 'collect') return [playbook, buildCollectCommand(by.untagged)]
  if (by.verb === 'backup' && !by.trial && playbook.topology.backup)
    return [playbook, buildBackupCommand(playbook, by.set, false)]
  const recipe = by.verb === 'recover' ? findRecipeByName(by.recipe) : undefined
  if (!recipe) return undefined
  // A host that the run declared lost may have come back with its data, so check again which hosts are unreachable.
  const lost = await listSilentHosts(playbook, playbook.without, io)
  return [{ ...playbook, without: lost }, buildRecoverCommand(recipe, lost)]
}

async function listSilentHosts({ topology, folder }: ValidPlaybook, hosts: readonly HostName[], io: Io) {
  const connection = await openHostSessions(topology, folder, io, undefined, 'look')
  const { unreachable } = await disconnectAfter(connection, ({ runtime, sessions }) =>
    readFactsFromHosts(hosts.map(machineQuery), runtime, sessions),
  )
  return hosts.filter(host => unreachable.has(host))
}
