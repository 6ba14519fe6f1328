/** Decides for each volume and service whether its data is missing, and which copy is the newest sound one. */
import { isAccepted } from '../compile/accept.ts'
import { DATA_LOST } from '../findings/volumes.ts'
import type { Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { listBackedUpServices, nameServiceData } from '../products/customServices/data.ts'
import {
  getVolumePlaybookPath,
  isBackedUp,
  nameVolumeData,
  type Volume,
} from '../products/volumes/declared.ts'
import { listSwarmIds, rateNewestBackup } from './backupFreshness.ts'
import { isBackupOf } from './backupOwner.ts'
import { isActiveNode } from './hosts.ts'
import { describeSurvivors, explainMissingServiceData } from './customServices.ts'
import type { RecoveryContext } from './recoveryContext.ts'
import {
  explainDamage,
  isSoundBackup,
  type ListedBackup,
  mustBeNamed,
  type WantedData,
} from './soundBackups.ts'
import { listMissingVolumes, locateVolumes, readVolumeUses, type MissingVolume } from './volumes.ts'
import { chooseRestore } from './chooseRestore.ts'

/** Data that is missing on the hosts. Only a backup can show whether it was lost or has not been created yet. */
export interface MissingData {
  /** The name of the data in backups and in the output of `runbook status`, such as 'volume shop_orders'. */
  readonly part: string
  readonly path: readonly (string | number)[]
  readonly code: typeof DATA_LOST | 'RB1427'
  /** The sign of the loss, such as 'volume shop_orders is gone from w1'. */
  readonly symptom: string
  /**
   * True if a backup probably contains this data. runbook then refuses to change the hosts while the backup store is unreadable.
   */
  readonly needsStore: boolean
  /** Absent for a service. */
  readonly volume?: Volume
  /** True if this volume can be restored by itself, without a restore of the whole cluster. */
  readonly canComeAlone?: boolean
  /** True if the data is on an unreachable host, so it may still exist. */
  readonly isUnseen?: true
  /** A message that tells the user which hosts may still have data that is newer than any backup. */
  readonly survivors?: string
}

/** Describes one restore: which backup to read, and which data to take from it. */
interface RestoreOption<Backup> {
  readonly source: Backup
  readonly wanted: WantedData
  /** The names of the volumes to restore. Undefined for a restore of the whole cluster. */
  readonly volumes?: readonly string[]
}

/**
 * Lists the volumes, and then the services, whose data is missing. Losses that the playbook lists under `accept:` are skipped.
 * @param silentHosts the hosts that are unreachable or that the user has declared lost. This does not include hosts that were
 *   merely excluded from the plan.
 */
export function listMissingData(
  topology: Topology,
  facts: Facts,
  silentHosts: readonly HostName[],
): readonly MissingData[] {
  const deployed = readVolumeUses(topology, facts)?.services ?? {}
  const describeVolume = ({ volume, host, why }: MissingVolume): MissingData => ({
    part: nameVolumeData(volume),
    path: getVolumePlaybookPath(volume),
    code: DATA_LOST,
    symptom: `${nameVolumeData(volume)} ${why}`,
    needsStore: host !== undefined && isBackedUp(volume.decision),
    volume,
    canComeAlone:
      !!host && isActiveNode(facts, host) && volume.users.every(({ spec }) => deployed[spec.Name]),
    ...(host &&
      !Object.hasOwn(topology.hosts, host) &&
      !topology.givenUp?.some(({ name }) => name === host) && {
        survivors: `if ${host} can still be started, put it back into the playbook first: it has all the data`,
      }),
  })
  const lost = listMissingVolumes(topology, facts).map(describeVolume)
  const unseen = locateVolumes(topology, facts).flatMap((located): MissingData | [] => {
    if (!('copy' in located) || !silentHosts.includes(located.host)) return []
    const why = `is on ${located.host}, which does not answer`
    return { ...describeVolume({ ...located, why }), needsStore: false, isUnseen: true }
  })
  const services = listBackedUpServices(topology).flatMap((service): MissingData | [] => {
    const [why, survivors] = [explainMissingServiceData(service, facts), describeSurvivors(service, facts)]
    if (why === undefined) return []
    const [part, symptom] = [nameServiceData(service), `${service.name} ${why}`]
    const { path } = service
    return { part, path, code: 'RB1427', symptom, needsStore: true, ...(survivors && { survivors }) }
  })
  return [...lost, ...unseen, ...services].filter(({ code }) => !isAccepted(topology, code))
}

/**
 * Makes further restores use the same backup as the last restore, if the user chose that backup on purpose.
 * We infer such a choice when the last restore skipped a newer good backup. The choice holds until the next backup is made.
 */
function withRestoredSetNamed<Backup extends ListedBackup>(
  topology: Topology,
  facts: Facts,
  newestFirst: readonly Backup[],
): readonly Backup[] {
  const freshness = rateNewestBackup(topology, facts)
  const restored = newestFirst.find(({ name }) => freshness.is === 'none' && name === freshness.restored)
  if (!restored || newestFirst.some(({ isNamed }) => isNamed)) return newestFirst
  const index = newestFirst.indexOf(restored)
  const passedOver = newestFirst.slice(0, index).filter(({ set }) => isBackupOf(restored.set, set, 'swarm'))
  const wasChosen = passedOver.some(backup => isSoundBackup(backup) && !mustBeNamed(backup))
  return wasChosen ? newestFirst.with(index, { ...restored, isNamed: true }) : newestFirst
}

/**
 * For each missing volume or service that exists in some backup, works out the restore that would bring it back.
 * The first entry of the result is the restore to run next. That restore may bring back other missing data as well.
 */
export function chooseRestoreOptions<Backup extends ListedBackup>(
  { topology, facts, lost: silentHosts }: RecoveryContext,
  missing: readonly MissingData[],
  listed: readonly Backup[],
): readonly (MissingData & RestoreOption<Backup>)[] {
  const backupSets = withRestoredSetNamed(topology, facts, listed)
  const swarmIds = listSwarmIds(topology, facts)
  const restoreTogether = (
    all: readonly MissingData[],
    isAlone: boolean,
    accepts?: (backup: Backup) => boolean,
  ) => {
    const wanted = { parts: all.map(({ part }) => part), isAlone, swarmIds }
    const source = chooseRestore(topology, backupSets, { wanted, accepts })?.source
    if (!source) return []
    const soundParts = source.data.filter(copy => !copy.doubt).map(copy => copy.name)
    const found = all.filter(({ part }) => soundParts.includes(part))
    const volumes = found.flatMap(({ volume }) => volume?.name ?? [])
    const wayBack = { source, wanted, ...(isAlone && { volumes }) }
    return found.map(data => ({ ...data, ...wayBack }))
  }
  const restoreVolumes = (all: readonly MissingData[]) => {
    const alone = all.flatMap(one => restoreTogether([one], true))
    // A restore reads a single backup, so volumes whose newest data is in different backups are restored one by one.
    const haveSeveralBackups = new Set(alone.map(({ source }) => source)).size > 1
    const single = haveSeveralBackups && alone.find(({ canComeAlone }) => canComeAlone)
    // Restore just the volumes if nothing else is missing.
    // Do the same if a host is unreachable, because a restore of the whole cluster might wait for that host.
    const isAlone = silentHosts.length > 0 || all.every(({ canComeAlone }) => canComeAlone)
    const next = single ? [single] : restoreTogether(all, isAlone)
    return [...next, ...alone.filter(({ part }) => !next.some(one => one.part === part))]
  }
  const services = missing.filter(({ volume }) => !volume)
  const restoreService = ({ part }: MissingData) => {
    const hasData = ({ data }: Backup) => data.some(({ name, count }) => name === part && count > 0)
    return restoreTogether(services, false, hasData).filter(one => one.part === part)
  }
  const lostVolumes = missing.filter(({ volume, isUnseen }) => volume && !isUnseen)
  const unseenVolumes = missing.filter(({ isUnseen }) => isUnseen)
  // A volume on an unreachable host may still come back. Suggest giving up on that host only if a usable backup exists.
  const isUsable = ({ source, wanted }: RestoreOption<Backup>) =>
    explainDamage(source, wanted) === undefined && !mustBeNamed(source)
  return [
    ...restoreVolumes(lostVolumes),
    ...restoreVolumes(unseenVolumes).filter(isUsable),
    ...services.flatMap(restoreService),
  ]
}
