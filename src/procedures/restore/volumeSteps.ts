// Builds the steps that restore volumes. The services that use a volume are stopped before the cluster is repaired, and stay
// stopped until the volume's data is in place.
import { findCopy, listAnonymousVolumes, locateVolumes, readVolumeUses } from '../../diagnosis/volumes.ts'
import { stepDefaults } from '../../os/steps.ts'
import { digest } from '../../plan/canonical.ts'
import { type Facts, factQuery, lookUpAnswer } from '../../plan/fact.ts'
import type { HostName, Op, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { describeDataPart } from '../../products/backupSets/assessment.ts'
import { ARCHIVE_TIMEOUT_SECONDS } from '../../products/backupSets/limits.ts'
import { findDumpingService, getHostRecordOwner, listDumpSecrets } from '../../products/volumes/declared.ts'
import { countScript } from '../../products/volumes/dumpScripts.ts'
import {
  copiesFact,
  dumpingServiceQuery,
  formatFormerHostsOfVolumeRecord,
  volumeUsageQuery,
  volumeCopiesQuery,
} from '../../products/volumes/facts.ts'
import { toPlainName } from '../../products/volumes/folders.ts'
import {
  buildStopServicesOp,
  buildRetargetServicesOp,
  type ServiceToStop,
  listServicesToStop,
  pauseServices,
  volumeScriptOp,
} from '../../products/volumes/ops.ts'
import {
  clearStagingAndCheckSpaceScript,
  roomScript,
  setAsideScript,
  swapScript,
} from '../../products/volumes/scripts.ts'
import { pickStackManager } from '../apply/stacks/observation.ts'
import { isWithItsService } from '../apply/volumes/placement.ts'
import { splitOffDownload } from './download.ts'
import { buildFillOps, type VolumeRestore, findDumpLoadCommands, listDiskSpaceArgs } from './fillVolume.ts'
import { LEFT_BEHIND, restoreFolderOf, type RestoreSource, SET_ASIDE, pickFirstManager } from './steps.ts'
import { chooseVolumeTargets, isSwarmLost, type VolumeTarget } from './volumeTargets.ts'
import { buildRecordRestoredDataOp } from '../../products/stacks/releases.ts'
import { describeCommandsDueAfterRestore } from './releaseOfBackup.ts'

const LONG_TIMEOUT = { timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS }

/**
 * Returns the manager that runs the swarm commands of a volume restore.
 * If the swarm is being restored too, that is the restored manager, since it is the only manager at first.
 */
export function pickRestoreManager(topology: Topology, facts: Facts, source: RestoreSource): HostName {
  if (!isSwarmLost(topology, facts)) return pickStackManager(topology, facts)
  return pickFirstManager(topology, source.set)
}

/**
 * Builds the steps that stop the services, restore the volumes, start the services and count their data.
 * Their dependencies are not set yet.
 */
export function buildVolumeRestoreSteps(
  topology: Topology,
  facts: Facts,
  source: RestoreSource,
): readonly Step[] {
  const chosen = chooseVolumeTargets(topology, facts, source).targets
  const loaded = chosen.filter(target => !canKeepCopyOnTarget(topology, facts, target))
  // Handle the volumes that keep their existing data first, so that a failure to load another volume's backup does not hold them
  // up.
  const targets = [...chosen.filter(target => !loaded.includes(target)), ...loaded]
  const manager = pickRestoreManager(topology, facts, source)
  // An interrupted restore may have restored a volume but left its services stopped. Start those services too.
  const held = readVolumeUses(topology, facts)?.held ?? []
  const leftStopped = listServicesToStop(
    locateVolumes(topology, facts).flatMap(one => (one.is === 'home' && !source.only ? one : [])),
  ).filter(({ spec }) => held.includes(spec.Name))
  const services = [...listServicesToStopForRestore(targets), ...leftStopped]
  // If the restore fails, restart the services only if all their volumes still have the old data.
  const hasData = targets.every(({ located }) => located.is === 'home')
  // Disk space on a node without an engine is checked later, when its volume is restored.
  const measurable = loaded.filter(
    ({ located, host }) => located.is !== 'none' && lookUpAnswer(volumeCopiesQuery(topology, host), facts),
  )
  const restores = targets.map(target => {
    // With `--volume`, the services may still be working. Download the backup before stopping them, to shorten the downtime.
    // In a full restore, the services have lost their data and are stopped at once.
    const downloadsFirst = source.only !== undefined && measurable.includes(target)
    const step = buildRestoreStep(topology, facts, source, manager, target, downloadsFirst)
    return downloadsFirst
      ? splitOffDownload(step, target.part.name, [buildPrepareStagingOp(source, target)])
      : { load: step }
  })
  const steps = pauseServices(topology, {
    manager,
    section: 'Restore',
    name: 'restore',
    services: [...new Map(services.map(one => [one.spec.Name, one])).values()],
    steps: restores.map(({ load }) => load),
    group: hasData && targets.length > 0 ? 'restore volumes' : undefined,
    findSafeStep({ spec }, stop) {
      const isOwn = ({ volume }: VolumeTarget) => volume.users.some(user => user.spec.Name === spec.Name)
      if (!targets.some(isOwn)) return undefined
      const isIntact = targets.filter(isOwn).every(({ located }) => located.is === 'home')
      return isIntact ? stop : restores[targets.findLastIndex(isOwn) + 1]?.load
    },
  })
  return [
    ...restores.flatMap(({ download }) => download ?? []),
    ...steps.map(step => {
      if (step.kind !== 'volume.stop') return step
      const stop = withAnonymousVolumesSetAside(topology, facts, services, step)
      return { ...stop, run: [...buildDiskSpaceCheckOps(source, measurable), ...stop.run] }
    }),
    ...loaded.flatMap(target => buildCountStep(topology, manager, target)),
  ]
}

/**
 * Extends the step that stops the services so that it first saves their anonymous volumes.
 * Swarm deletes those volumes when a service is stopped, including the volumes of the service's earlier tasks.
 */
function withAnonymousVolumesSetAside(
  topology: Topology,
  facts: Facts,
  services: readonly ServiceToStop[],
  stop: Step,
): Step {
  const names = services.map(({ spec }) => spec.Name)
  const volumes = listAnonymousVolumes(topology, facts).filter(({ service }) => names.includes(service))
  if (volumes.length === 0) return stop
  const hosts = [...new Set(volumes.map(({ host }) => host))]
  return {
    ...stop,
    notes: volumes.map(
      ({ service, path, host }) =>
        `the data of ${service} in ${path} on ${host} ${SET_ASIDE} volume ${service}.ID.before-TIME`,
    ),
    run: [...hosts.map(host => volumeScriptOp(host, setAsideScript, 'aside', names)), ...stop.run],
  }
}

/**
 * True if the target host already has newer data than the backup, so that nothing needs to be loaded. The volume may have moved
 * to this host since the backup. Or it moved away and was lost there, and this host still has the original.
 */
function canKeepCopyOnTarget(topology: Topology, facts: Facts, target: VolumeTarget): boolean {
  const { located, hasMovedHere: hasMovedHereSinceBackup } = target
  if (hasMovedHereSinceBackup) return true
  const wasLostAfterMovingAway = located.is === 'lost'
  return wasLostAfterMovingAway && stillHasOriginalOfBackup(topology, facts, target)
}

function stillHasOriginalOfBackup(topology: Topology, facts: Facts, { volume, part, host }: VolumeTarget) {
  const { host: originalHost, born: originalCreatedAt } = part
  const copy = findCopy(topology, facts, volume, host)
  if (host !== originalHost || !copy?.isFilled) return false
  const { born: copyCreatedAt } = copy
  return copyCreatedAt === originalCreatedAt
}

/**
 * Lists the services to stop for a restore. Each stays pinned to the host with its old data until the volume is replaced.
 * That lets it restart there if the restore fails.
 */
export function listServicesToStopForRestore(targets: readonly VolumeTarget[]): readonly ServiceToStop[] {
  const locations = targets.map(({ located, volume, host: targetHost }) => {
    const hostWithOldData = isWithItsService(located) ? located.host : undefined
    return { volume, host: hostWithOldData ?? targetHost }
  })
  return listServicesToStop(locations)
}

function chooseStagingPaths(source: RestoreSource, { volume, part, host }: VolumeTarget): VolumeRestore {
  const staging = `${toPlainName(volume.name)}.restoring`
  return { volume, part, host, staging, archive: `${restoreFolderOf(source)}/${part.file}` }
}

function identifyRestore({ set: backupSet }: RestoreSource, { located, volume, part, host }: VolumeTarget) {
  // Derive the id from the previous restore's id too, so that restoring the same backup a second time gets a different id.
  const restore = digest([backupSet.set, host, located.record?.restore ?? '']).slice(0, 12)
  // Include the archive's checksum, because the backup's name alone does not identify the data: a full restore may take this
  // volume from a newer backup than the rest of the cluster.
  return { restore, copyId: digest([restore, part.sha256, volume.decision?.load ?? '']).slice(0, 12) }
}

/**
 * Returns the arguments for the script that checks whether a host has enough disk space to restore a volume.
 * @param idOfFinishedCopy if the host already has a restored copy with this id, no more space is needed
 */
function listSpaceCheckArgs(source: RestoreSource, target: VolumeTarget, idOfFinishedCopy = '') {
  return [...listDiskSpaceArgs(chooseStagingPaths(source, target)), idOfFinishedCopy]
}

/** Checks the free disk space up front, while the services still run. */
function buildDiskSpaceCheckOps(source: RestoreSource, targets: readonly VolumeTarget[]) {
  const listArgs = (target: VolumeTarget) =>
    listSpaceCheckArgs(source, target, identifyRestore(source, target).copyId)
  return [...Map.groupBy(targets, ({ host }) => host)].map(([host, targetsOnHost]) =>
    volumeScriptOp(host, roomScript, 'room', targetsOnHost.flatMap(listArgs), LONG_TIMEOUT),
  )
}

function buildPrepareStagingOp(source: RestoreSource, target: VolumeTarget, keepsArchive = false): Op {
  const args = listSpaceCheckArgs(source, target)
  const options = { ...LONG_TIMEOUT, ...(keepsArchive && { env: { KEEPS_ARCHIVE: '1' } }) }
  return volumeScriptOp(target.host, clearStagingAndCheckSpaceScript, 'prepare', args, options)
}

function buildRestoreStep(
  topology: Topology,
  facts: Facts,
  source: RestoreSource,
  manager: HostName,
  target: VolumeTarget,
  isDownloaded: boolean,
): Step {
  const { located, volume, part, host } = target
  const { name, stack } = volume
  const volumeRestore = chooseStagingPaths(source, target)
  const { staging } = volumeRestore
  const hold = buildStopServicesOp(manager, listServicesToStopForRestore([target]))
  const { restore, copyId } = identifyRestore(source, target)
  const born = { fact: factQuery(copiesFact, host, [name]), pick: '0.born' }
  const state = part.unit === 'files' && part.count === 0 ? 'empty' : 'filled'
  const isReplacing = findCopy(topology, facts, volume, host)?.isFilled === true
  const isHomeUnseen = 'host' in located && findCopy(topology, facts, volume, located.host) === undefined
  const formerHosts = [...(located.record?.formerHosts ?? []), ...(isHomeUnseen ? [located.host] : [])]
  const former = formatFormerHostsOfVolumeRecord(formerHosts.filter(other => other !== host))
  const rehome = buildRetargetServicesOp(manager, listServicesToStop([target]), {
    join: [`${name} ${getHostRecordOwner(volume)} ${host} `, born, ` ${state} ${restore}${former}\n`],
  })
  const { services: images } = source.set
  const noteImages =
    images && stack.beforeRelease ? [{ ...buildRecordRestoredDataOp(stack, name, images), on: manager }] : []
  const step: Step = {
    ...stepDefaults,
    id: `volume.restore@${host}:${name}`,
    kind: 'volume.restore',
    title: `Restore ${describeDataPart(part)} on ${host}`,
    notes: [
      ...(part.how === 'dump'
        ? [`loaded ${part.database ? `as ${part.database}` : `by: ${volume.decision?.load ?? ''}`}`]
        : []),
      ...describeCommandsDueAfterRestore(topology, facts, source.set, stack),
      ...(isReplacing ? [`the current data on ${host} ${SET_ASIDE} volume ${name}.before-TIME`] : []),
      ...('copy' in located && located.host !== host
        ? [`${LEFT_BEHIND} the old volume ${name} on ${located.host}, with all data written since the backup`]
        : []),
    ],
    section: 'Restore',
    host,
    needs: [],
    run: [
      hold,
      // Do not clear the staging volume if restic has already downloaded the files into it.
      ...(isDownloaded && part.snapshot?.kind === 'folder'
        ? []
        : [buildPrepareStagingOp(source, target, isDownloaded)]),
      ...buildFillOps(topology, manager, source, volumeRestore),
      // Stop the services a second time, because that also removes the temporary service that has loaded the dump.
      hold,
      volumeScriptOp(host, swapScript, 'swap', [name, staging, stack.name, copyId], LONG_TIMEOUT),
      ...noteImages,
      rehome,
    ],
    goal: [{ ...volumeUsageQuery(topology, manager), is: { volumes: { [name]: { home: { restore } } } } }],
    withinSeconds: 10,
    takes: { p50Seconds: 60, p90Seconds: 1800 },
    ...(part.how === 'dump' && { mayPrint: listDumpSecrets(topology, volume) }),
  }
  if (!canKeepCopyOnTarget(topology, facts, target)) return step
  return {
    ...step,
    title: target.hasMovedHere
      ? `Keep the newer copy of volume ${name} on ${host}`
      : `Reuse volume ${name} on ${host}, from which the backup was made`,
    notes: ['this copy includes data written after the backup; a second restore replaces it with the backup'],
    run: [hold, rehome],
    takes: { p50Seconds: 5, p90Seconds: 60 },
  }
}

function buildCountStep(topology: Topology, manager: HostName, target: VolumeTarget): Step | [] {
  const { volume, part, host } = target
  const user = findDumpingService(volume)
  const loading = findDumpLoadCommands(volume, part)
  if (!loading || !user) return []
  const { expectedAmount, dump, count, unit } = loading
  const timeout = String(user.stack.timeoutSeconds)
  const args = [volume.name, user.spec.Name, expectedAmount, part.name, dump, count, timeout, unit]
  const env = { REPLICAS: { fact: dumpingServiceQuery(topology, manager, volume), pick: 'replicas' } }
  return {
    ...stepDefaults,
    id: `volume.count@${host}:${volume.name}`,
    kind: 'volume.count',
    title: `Check the restored data of ${part.name} in service ${user.spec.Name} on ${host}`,
    section: 'Restore',
    host,
    needs: [],
    run: [volumeScriptOp(host, countScript, 'count', args, { env, ...LONG_TIMEOUT })],
    goal: [],
    withinSeconds: 10,
    takes: { p50Seconds: 2, p90Seconds: 300 },
    mayPrint: listDumpSecrets(topology, volume),
  }
}
