import { listCompleteSetsBestFirst, type SetSummary } from '../../adapters/stores/sets.ts'
import { Quit } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { listSwarmIds } from '../../diagnosis/backupFreshness.ts'
import { IMAGES_LOST } from '../../findings/backups.ts'
import type { Finding } from '../../findings/finding.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { wasResetSince } from '../../procedures/backup/resetNote.ts'
import { substituteSetName, type BackupSet } from '../../products/backupSets/set.ts'
import { getSample } from '../../products/inventory/facts.ts'
import { formatCount, listBrokenTags, type ListedTag } from '../../products/inventory/inventory.ts'
import { explainBrokenImages } from '../../products/inventory/status.ts'
import { StoreError } from '../../run/store.ts'
import type { ValidPlaybook } from '../survey/load.ts'
import { type Connection, listSets, type Restorable } from '../survey/restorable.ts'
import { acceptsLostImages, readInventory } from './assessedSets.ts'
import { openBackups } from './backups.ts'

/**
 * Looks for a backup if the users' images cannot be pulled, or if the registry has none. Only a backup tells a registry that
 * was emptied from one that nobody has pushed to.
 */
export async function findLostImages(
  playbook: ValidPlaybook,
  facts: Facts,
  connection: Connection,
  io: Io,
): Promise<Restorable | undefined> {
  const { topology, folder, file } = playbook
  const sample = getSample(topology, facts)
  const symptom = explainBrokenImages(topology, facts)
  const isEmpty = sample?.tags?.length === 0 && sample.isWhole === true && !acceptsLostImages(topology)
  if (!topology.backup || (symptom === undefined && !isEmpty)) return undefined
  const listing = await listSets(topology.backup.store, folder, connection, io)
  if ('unreadable' in listing)
    return isEmpty
      ? { finding: reportUnreadableStore(listing.unreadable, file), data: { is: 'intact' } }
      : undefined
  const sets = listSetsOfRegistry(topology, facts, listing)
  const lastCounted = sets.find(({ assessment }) => assessment?.tags !== undefined)
  const earlierTags = lastCounted?.assessment?.tags ?? 0
  if (isEmpty && earlierTags === 0) return undefined
  const source = sets.find(({ set }) => set?.images?.kind !== 'elsewhere') ?? sets[0]
  const broken = listBrokenTags({ tags: sample?.tags ?? [] })
  if (!source?.set || (!isEmpty && (await lacksAll(playbook, source, broken, io)))) return undefined
  const message =
    symptom ??
    `the registry has no images, but had ${formatCount(earlierTags)} tags when set ${lastCounted?.name ?? ''} was made: its storage was emptied`
  const { help, wayBack } = chooseWayBack(topology, source.set, isEmpty, file)
  return {
    finding: { code: IMAGES_LOST, severity: 'error', path: [], message, help },
    data: { is: 'lost', part: 'images', wayBack },
    source,
  }
}

function reportUnreadableStore(reason: string, file: string): Finding {
  return {
    code: 'RB1124',
    severity: 'note',
    path: ['backup', 'to'],
    message: `the registry has no images, and runbook cannot tell whether it had any, because the backup store cannot be read: ${reason}`,
    help: `make the backup store readable, and test it with \`${formatCommand({ verb: 'backup list', file })}\``,
  }
}

/** Lists the sets without a mark that were made of the registry that runs now, best first. */
function listSetsOfRegistry(
  topology: Topology,
  facts: Facts,
  sets: readonly SetSummary[],
): readonly SetSummary[] {
  const swarmIds = listSwarmIds(topology, facts)
  return listCompleteSetsBestFirst(topology, sets).filter(
    ({ name, set, assessment }) =>
      (topology.dtr ? set?.dtr && swarmIds.includes(set.swarm.clusterId) : set?.registry) &&
      assessment?.marked === undefined &&
      // A reset removes DTR's tags, but leaves the open registry's images in its storage.
      !(topology.dtr && wasResetSince(topology, facts, name)),
  )
}

/** True if the set is known to have none of these images, so that restoring it would be in vain. */
async function lacksAll(
  { path }: ValidPlaybook,
  set: SetSummary,
  images: readonly ListedTag[],
  io: Io,
): Promise<boolean> {
  try {
    const { store, sessions } = await openBackups(path, { ...io, err: () => undefined })
    const inventory = await readInventory(store, set).finally(() => sessions.closeAll())
    const isSame = (kept: ListedTag, { tag, digest }: ListedTag): boolean =>
      kept.fault === undefined && (digest === '' ? kept.tag === tag : kept.digest === digest)
    return inventory?.tags?.every(kept => !images.some(image => isSame(kept, image))) === true
  } catch (error) {
    if (error instanceof StoreError || error instanceof Quit) return false
    throw error
  }
}

function chooseWayBack({ dtr }: Topology, { set, images }: BackupSet, isEmpty: boolean, file: string) {
  const restore = formatCommand({ verb: 'restore', file, flags: { set } })
  const byHand = (help: string) => ({ help, wayBack: { explain: IMAGES_LOST } })
  if (images?.kind === 'elsewhere')
    return byHand(`set ${set} has no copy of the images. It says where they are kept: ${images.where}`)
  // The open registry is restored only into an empty storage, and a snapshot never below a DTR that runs.
  if (dtr ? images?.kind === 'copy' : isEmpty)
    return { help: `set ${set} has the images: run \`${restore}\``, wayBack: { set } }
  if (images?.kind !== 'snapshot')
    return byHand(
      `set ${set} has the images; \`runbook explain RB0536\` shows how to restore it beside the others`,
    )
  const command = substituteSetName(images.restore, set).join(' ')
  return byHand(
    `snapshot ${set} has the images, but not those that were pushed since. To restore it, run on ${images.host}: ${command}`,
  )
}
