/** Predicts which data a drill's faults will destroy, and checks beforehand that a backup can restore that data. */
import { readBackupSummary } from '../adapters/stores/backupSets.ts'
import { CommandError } from '../adapters/terminal/exit.ts'
import { formatCommand } from '../adapters/terminal/formatCommand.ts'
import type { Io } from '../adapters/terminal/io.ts'
import { isRefusal } from '../compile/accept.ts'
import { listClusterManagers } from '../compile/clusterSpec.ts'
import type { DataItem } from '../compile/endpoint.ts'
import { listHostsWithData, locateVolume } from '../diagnosis/volumes.ts'
import { type Drill, type FaultSpec, isRepairPhase, type Phase } from '../plan/drill.ts'
import type { Facts } from '../plan/fact.ts'
import { parseFactKey } from '../plan/factChanges.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { listDataItems } from '../procedures/catalog/endpoints.ts'
import { checkPlaybookFitsBackup } from '../procedures/restore/findings.ts'
import { checkRegistryRestore } from '../procedures/restore/openImages.ts'
import type { RestoreSource } from '../procedures/restore/steps.ts'
import { checkRestoreStorage } from '../procedures/restore/storage.ts'
import { nameServiceData } from '../products/customServices/data.ts'
import { listCustomServices } from '../products/customServices/declared.ts'
import { listTrackedVolumes, nameVolumeData, type Volume } from '../products/volumes/declared.ts'
import { isFolder } from '../products/volumes/folders.ts'
import { formatDuration } from '../views/layout.ts'
import { failOnStoreError } from '../workflow/backups/backups.ts'
import { findSnapshotProblems } from '../workflow/backups/restic.ts'
import type { Connection } from '../workflow/observe/hostSessions.ts'
import type { ValidPlaybook } from '../workflow/observe/load.ts'
import type { GuardResult } from './engine/context.ts'
import { openBackupsOfDrill, verifyBackupOfDrill } from './phasePlan.ts'
import { isBackupOf } from '../diagnosis/backupOwner.ts'
import { isOfSwarm } from '../products/backupSets/backupSet.ts'

/** Data that will be gone from all hosts after a drill's fault, so that the recovery has to restore it from a backup. */
export interface Loss {
  readonly items: readonly DataItem[]
  /** The hosts whose data the faults wipe, and the hosts that the recovery removes from the cluster. */
  readonly hosts: readonly HostName[]
  /** The first fault phase that destroys any of `items`. */
  readonly faultPhase: Phase
  readonly recovery: Phase
  /** The phase in which the drill makes its own backup before `faultPhase`, if there is such a phase. */
  readonly backupPhase: Phase | undefined
}

/**
 * Predicts which data the drill will destroy.
 * A fault only moves data aside, so undoing the fault before a recovery loses nothing.
 */
export function forecastLosses(
  { phases }: Drill,
  topology: Topology,
  facts: Facts = new Map(),
): readonly Loss[] {
  const canPersonRestore = phases.some(({ kind }) => kind === 'manual')
  const needsBackup = ({ inBackup }: DataItem): boolean =>
    inBackup !== 'disposable' && !(inBackup === 'elsewhere' && canPersonRestore)
  const losses: Loss[] = []
  let active: (FaultSpec & { readonly phase: Phase })[] = []
  for (const phase of phases) {
    if (phase.kind === 'fault')
      active.push(...phase.faults.filter(destroysData).map(fault => ({ ...fault, phase })))
    const faultPhase = active[0]?.phase
    if (!('recipe' in phase) || !faultPhase) continue
    if (phase.recipe === 'undo') {
      const staysBroken = (host: HostName) => phase.hosts.length > 0 && !phase.hosts.includes(host)
      active = active.map(fault => ({ ...fault, hosts: fault.hosts.filter(staysBroken) }))
      active = active.filter(({ hosts }) => hosts.length > 0)
      continue
    }
    const items = listDestroyedData(active, phase.hosts, topology, facts).filter(needsBackup)
    const hosts = [...active.flatMap(fault => fault.hosts), ...phase.hosts]
    const backupPhase = phases.slice(0, phases.indexOf(faultPhase)).find(({ kind }) => kind === 'backup')
    if (items.length > 0 && !phase.undoFaults)
      losses.push({ items, hosts, faultPhase, recovery: phase, backupPhase })
    active = []
  }
  return losses
}

const destroysData = (fault: FaultSpec): boolean => fault.do.startsWith('lose-')

function listDestroyedData(
  faults: readonly FaultSpec[],
  givenUp: readonly HostName[],
  topology: Topology,
  facts: Facts,
): readonly DataItem[] {
  const emptied = faults.filter(fault => fault.do === 'lose-data').flatMap(({ hosts }) => hosts)
  const leavesTooFew = (holders: readonly HostName[], struck = emptied, needed = 1): boolean =>
    holders.some(host => struck.includes(host)) &&
    holders.filter(host => !struck.includes(host) && !givenUp.includes(host)).length < needed
  const isVolumeLost = (volume: Volume): boolean => {
    const location = locateVolume(topology, facts, volume)
    if (location.is === 'unknown') return emptied.length > 0
    return leavesTooFew('host' in location ? [location.host] : listHostsWithData(topology, facts, volume))
  }
  const volumes = listTrackedVolumes(topology).filter(
    volume => !isFolder(volume.name) && isVolumeLost(volume),
  )
  const services = listCustomServices(topology).filter(({ name, members, needed }) => {
    const struck = faults.filter(({ service }) => service === name).flatMap(({ hosts }) => hosts)
    const holders = members.map(({ host }) => host)
    return leavesTooFew(holders, struck, needed)
  })
  const lost = new Set([...volumes.map(nameVolumeData), ...services.map(nameServiceData)])
  if (leavesTooFew(listClusterManagers(topology))) lost.add('cluster')
  if (leavesTooFew(topology.dtr?.replicas.map(({ host }) => host) ?? [])) lost.add('dtr')
  const areImagesOnLostReplica = lost.has('dtr') && topology.storage.kind === 'local'
  if (areImagesOnLostReplica || faults.some(fault => fault.do === 'lose-images')) lost.add('images')
  return listDataItems(topology).filter(({ name, lostWith = [name] }) =>
    lostWith.some(part => lost.has(part)),
  )
}

interface BackupCheck {
  readonly playbook: ValidPlaybook
  readonly facts: Facts
  readonly connection: Connection
  readonly io: Io
  readonly drillId?: string
  readonly donePhases?: ReadonlySet<string>
  /** True to assume that the backup's archives are intact, instead of reading them to verify that. */
  readonly trustsArchives: boolean
}

/** Describes the data that users will lose, or explains why the data could not be restored. */
export async function judgeLoss(loss: Loss, check: BackupCheck): Promise<GuardResult> {
  const { items, backupPhase } = loss
  const destruction = `the drill destroys ${items.map(({ name }) => name).join(', ')}`
  const goBackTo = (backup: string): GuardResult => [
    true,
    `${destruction}; whatever was written there after ${backup} will be lost`,
  ]
  const uncovered = items.find(item => !isInBackups(item, check.playbook.topology))
  if (uncovered)
    return [
      false,
      `${destruction}, but the playbook backs up no copy of ${uncovered.name}. \`runbook explain backup\` shows how`,
    ]
  if (backupPhase && !check.donePhases?.has(backupPhase.id)) return goBackTo("the drill's own backup")
  try {
    const { set: backupSet, keptAt } = await requireRestorableBackup(loss, check)
    const ageSeconds = (check.connection.runtime.clock.now() - Date.parse(keptAt ?? '')) / 1000
    const made = ageSeconds >= 0 ? `${formatDuration(ageSeconds)} ago` : 'at an unknown time'
    return goBackTo(`backup ${backupSet.set}, made ${made},`)
  } catch (error) {
    if (!(error instanceof CommandError)) throw error
    const create = formatCommand({ verb: 'backup create', file: check.playbook.file })
    const reason = error.message.replaceAll(/\n\s*/g, ': ')
    return [
      false,
      `${destruction}, but ${reason}. Run \`${create}\`, or begin the drill with a 'backup' phase`,
    ]
  }
}

function isInBackups({ name, inBackup }: DataItem, { backup }: Topology): boolean {
  return inBackup === 'copy' || (name === 'images' && backup?.images?.kind === 'snapshot')
}

async function requireRestorableBackup(loss: Loss, check: BackupCheck): Promise<RestoreSource> {
  const { playbook, facts, connection, drillId, trustsArchives, io } = check
  const { topology } = playbook
  const backups = openBackupsOfDrill(playbook, connection)
  const parts = loss.items.filter(({ isDataPart }) => isDataPart).map(({ name }) => name)
  const readFacts = () => Promise.resolve(facts)
  const wanted = isRepairPhase(loss.recovery) ? { parts } : undefined
  const source = await verifyBackupOfDrill(backups, drillId, { trustsArchives, readFacts }, wanted)
  const misfit = explainMisfit(loss, source, topology, facts)
  if (misfit !== undefined) throw new CommandError('refused', misfit)
  if (trustsArchives) return source
  const summary = await failOnStoreError(readBackupSummary(backups.store, source.set.set))
  const [problem] = await findSnapshotProblems(playbook, summary, 0, io)
  if (problem) throw new CommandError('refused', `backup ${summary.name} cannot be used: ${problem.text}`)
  return source
}

/**
 * An intact backup can still be unusable, for example if it lacks the destroyed data or does not match the playbook. Returns the
 * reason, or undefined if the backup is usable.
 */
function explainMisfit({ items, hosts }: Loss, source: RestoreSource, topology: Topology, facts: Facts) {
  const { set: backupSet } = source
  const lacking = items.find(item => !isBackupOf(topology, backupSet, 'name') || !hasCopy(source, item))
  if (lacking) return `backup ${backupSet.set} has no intact copy of ${lacking.name} of ${topology.name}`
  if (items.every(({ isDataPart }) => isDataPart)) return undefined
  const factsOfSurvivors = new Map([...facts].filter(([key]) => !hosts.includes(parseFactKey(key).host)))
  const refusal = [
    ...(isOfSwarm(backupSet) ? checkPlaybookFitsBackup(topology, backupSet, factsOfSurvivors) : []),
    ...checkRestoreStorage(topology, backupSet, factsOfSurvivors),
    ...checkRegistryRestore(topology, new Map(), source),
  ].find(finding => isRefusal(topology, finding))
  return refusal && `the restore would be refused: ${refusal.code} ${refusal.message}`
}

function hasCopy(
  { set: backupSet, data = [] }: RestoreSource,
  { name, isDataPart, lostWith }: DataItem,
): boolean {
  if (isDataPart) return data.some(part => part.name === name && !part.doubt)
  if (name === 'images') return backupSet.images !== undefined && backupSet.images.kind !== 'elsewhere'
  return lostWith?.includes('dtr') ? backupSet.dtr !== undefined : isOfSwarm(backupSet)
}
