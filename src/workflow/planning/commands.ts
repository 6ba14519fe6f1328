// Defines how each command other than `runbook apply` is planned: recover, restore, backup and so on.
import type { HostName } from '../../plan/step.ts'
import { listCollectProducts } from '../../procedures/catalog/forCollect.ts'
import { productsForConverge } from '../../procedures/catalog/forConverge.ts'
import { productsForCopy } from '../../procedures/copy/restore.ts'
import type { Recipe } from '../../procedures/recover/recipe.ts'
import { withNamedSurvivor } from '../../procedures/recover/survivor.ts'
import { resetProducts } from '../../procedures/reset/index.ts'
import { productsForRestore } from '../../procedures/restore/products.ts'
import { hasSnapshots, type RestoreSource } from '../../procedures/restore/steps.ts'
import { listRestorableData } from '../../procedures/restore/summary.ts'
import { listProductsForBackup } from '../backups/backups.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import type { Command } from './command.ts'

/**
 * The stage of `runbook repair` that starts what is stopped and installs what is missing.
 * It uses the steps of `runbook apply`, except for steps that would change a healthy cluster member.
 */
export const convergeCommand: Command = {
  by: { verb: 'converge' },
  purpose: 'converge',
  products: productsForConverge,
  optionalHosts: ({ topology, without }) => [...(topology.absent?.nodes ?? []), ...without],
  excludedHostsHelp: 'repeat this command when they are back',
  startsCluster: () => true,
  sparesHealthyMembers: true,
}

export const buildRecoverCommand = (
  recipe: Recipe,
  lost: readonly HostName[],
  survivor?: HostName,
): Command => ({
  by: { verb: 'recover', recipe: recipe.name },
  purpose: 'recover',
  products: withNamedSurvivor(recipe.products(lost), survivor),
  optionalHosts: ({ without }) => without,
  excludedHostsHelp: 'when the hosts are back, `runbook repair FILE` rejoins them',
})

/** @param from when restoring another environment's backup, the absolute path of that environment's playbook */
export function buildRestoreCommand(source: RestoreSource, from?: string): Command {
  const { only, isStage } = source
  return {
    by: { verb: 'restore', set: source.set.set, ...(only && { only }), ...(from !== undefined && { from }) },
    purpose: 'restore',
    products: from === undefined ? productsForRestore(source) : productsForCopy(source),
    ...(only && { skipsUnneededHosts: true, excludedHostsHelp: 'this restore does not need them' }),
    // Omit `listRestorable` within `runbook repair`.
    // It would let the restore apply pending playbook edits, which a repair must not do.
    ...(!isStage && { listRestorable: topology => listRestorableData(topology, source) }),
    ...(!only && from === undefined && { registryOfBackup: source.set.registry }),
    alsoNeeded: hasSnapshots(source) && source.restic,
  }
}

export const buildBackupCommand = (
  playbook: ValidPlaybook,
  name: string,
  hasRegistryLogin = true,
  killedBackupName?: string,
): Command => ({
  by: { verb: 'backup', set: name },
  purpose: 'backup',
  products: listProductsForBackup(playbook, name, hasRegistryLogin, killedBackupName),
  // Let the backup continue if a worker that it does not need is unreachable.
  skipsUnneededHosts: true,
  excludedHostsHelp: 'the backup is complete anyway, because it needs no data from the skipped hosts',
  alsoNeeded: playbook.topology.backup?.restic,
})

/**
 * Garbage collection needs every host to be reachable. A skipped host would still accept pushes, whose images could be deleted.
 */
export const buildCollectCommand = (untagged: boolean | undefined): Command => ({
  by: { verb: 'collect', ...(untagged && { untagged }) },
  purpose: 'collect',
  products: listCollectProducts(untagged),
})

/** `runbook reset` deletes the swarm. Every host must be reachable, because a skipped host would still act as a member. */
export const resetCommand: Command = { by: { verb: 'reset' }, purpose: 'reset', products: resetProducts }
