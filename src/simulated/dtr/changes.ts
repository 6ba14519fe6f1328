import type { CommandLine } from '../../hosts/commandLine.ts'
import type { Exit } from '../../plan/exit.ts'
import { formatUnhealthyReplicasError } from '../../products/dtr/messages.ts'
import { findDtrUpgradePath } from '../../products/dtr/upgradePath.ts'
import type { Simulation, PendingCommand } from '../../simulator/simulation.ts'
import { ensureEngineState } from '../state/docker.ts'
import { isReplicaRunning, getSimulatedDtr, listStoppedReplicaIds } from '../state/dtr.ts'
import { readTomlSetting, getSimulatedUcp, splitImageTag } from '../state/ucp.ts'
import { fatalExit, successExit } from '../ucp/logText.ts'
import { keepReplicaForEmergencyRepair } from './repair.ts'
import {
  readMountOptions,
  createNfsVolume,
  runReplicaContainers,
  COMMAND_DURATION_MS,
  explainWhyReplicaIsUnusable,
  replicaVersionLabel,
  parseStorageFlags,
  removeContainersAndVolumes,
} from './replica.ts'
import { ucpEndpointFromFlags } from './trust.ts'

/**
 * Simulates DTR's `remove` and `destroy` commands. Both delete a replica from its host, but `destroy` does not update DTR's
 * database. According to DTR's manual, `remove` takes a list of replica ids and requires all other replicas to be healthy.
 */
export function simulateRemoval(
  verb: 'remove' | 'destroy',
  image: string,
  flag: (name: string) => string,
  simulation: Simulation,
): Exit | PendingCommand {
  const dtr = getSimulatedDtr(simulation)
  const ids = (flag('--replica-ids') || flag('--replica-id')).split(',')
  if (verb === 'remove') {
    const existingId = flag('--existing-replica-id')
    const unknownId = ids.find(id => !dtr?.members[id])
    if (!dtr || unknownId !== undefined) return fatalExit(`Replica ${unknownId} was not found`)
    const error = explainWhyReplicaIsUnusable(simulation, dtr, existingId, image)
    if (error !== undefined) return fatalExit(error)
    if (ids.includes(existingId))
      return fatalExit('The existing replica and the replica to remove are the same')
    const otherStoppedIds = listStoppedReplicaIds(simulation, dtr).filter(id => !ids.includes(id))
    if (otherStoppedIds.length > 0) return fatalExit(formatUnhealthyReplicasError(otherStoppedIds))
  }
  const belongsToReplica = (name: string): boolean =>
    name.startsWith('dtr-') && ids.some(id => name.endsWith(`-${id}`))
  return {
    tookMs: COMMAND_DURATION_MS[verb],
    finish: current => {
      for (const host of Object.keys(current.hosts).filter(name => current.hosts[name]?.up))
        removeContainersAndVolumes(ensureEngineState(current, host), belongsToReplica)
      for (const id of ids) {
        keepReplicaForEmergencyRepair(current, id)
        if (verb === 'remove') Reflect.deleteProperty(getSimulatedDtr(current)?.members ?? {}, id)
      }
      const heading = `Beginning Docker Trusted Registry replica ${verb}`
      return successExit(heading, 'Force removing replica', 'Replica removed.')
    },
  }
}

/** Time that a small DTR needs to migrate its image metadata after an upgrade to 2.6. */
const BLOB_RELINK_MS = 900_000

export function simulateUpgrade(
  image: string,
  flag: (name: string) => string,
  simulation: Simulation,
): Exit | PendingCommand {
  const dtr = getSimulatedDtr(simulation)
  const existingReplica = dtr?.members[flag('--existing-replica-id')]
  if (!dtr || !existingReplica) return fatalExit(`Replica ${flag('--existing-replica-id')} was not found`)
  const stoppedIds = listStoppedReplicaIds(simulation, dtr)
  if (stoppedIds.length > 0) return fatalExit(formatUnhealthyReplicasError(stoppedIds))
  const ucp = getSimulatedUcp(simulation)
  if (ucp && readTomlSetting(ucp.toml, 'trust_configuration', 'require_content_trust') === 'true')
    return fatalExit('image or trust data does not exist for the upgrade images: content trust is enforced')
  const [, targetVersion] = splitImageTag(image)
  for (const [id, { host }] of Object.entries(dtr.members)) {
    const version = replicaVersionLabel(simulation, id, host)
    const path = findDtrUpgradePath(version, targetVersion)
    if (path.kind !== 'hops' || path.versions.length > 1)
      return fatalExit(`Upgrading from ${version} to ${targetVersion} is not supported`)
  }
  return {
    tookMs: COMMAND_DURATION_MS.upgrade,
    finish: current => {
      const updatedDtr = getSimulatedDtr(current)
      if (!updatedDtr) return fatalExit('the registry has gone')
      const members = Object.entries(updatedDtr.members)
      if (
        targetVersion.startsWith('2.6.') &&
        members.some(([id, { host }]) => replicaVersionLabel(current, id, host).startsWith('2.5.'))
      )
        updatedDtr.linkedMs = current.clockMs + BLOB_RELINK_MS
      for (const [id, { host }] of members) runReplicaContainers(current, host, id, image, targetVersion)
      updatedDtr.version = targetVersion
      updatedDtr.image = image
      return successExit(`Beginning Docker Trusted Registry upgrade to ${targetVersion}`)
    },
  }
}

/** Simulates DTR's `reconfigure` command. A storage flag without --storage-migrated erases every image tag. */
export function simulateReconfigure(
  image: string,
  flags: ReadonlyMap<string, string>,
  env: CommandLine['env'],
  simulation: Simulation,
): Exit | PendingCommand {
  const flag = (name: string): string => flags.get(name) ?? ''
  const id = flag('--existing-replica-id')
  const dtr = getSimulatedDtr(simulation)
  if (!dtr) return fatalExit(`Replica ${id} was not found`)
  const error = explainWhyReplicaIsUnusable(simulation, dtr, id, image)
  if (error !== undefined) return fatalExit(error)
  if (flag('--dtr-cert') !== '' && env['DTR_KEY'] === undefined && env['MSR_KEY'] === undefined)
    return fatalExit('dtr-key: cannot prompt for a value, the input device is not a TTY')
  return {
    tookMs: COMMAND_DURATION_MS.reconfigure,
    finish: current => {
      const updatedDtr = getSimulatedDtr(current)
      const member = updatedDtr?.members[id]
      if (!updatedDtr || !member) return fatalExit(`Replica ${id} was not found`)
      Object.assign(updatedDtr, ucpEndpointFromFlags(flag))
      delete updatedDtr.unregistered
      if (flags.has('--dtr-external-url'))
        updatedDtr.externalHost = flag('--dtr-external-url').replace(/^https:\/\//, '')
      if (flag('--dtr-cert') !== '')
        Object.assign(updatedDtr, { webCertificate: flag('--dtr-cert'), webAuthority: flag('--dtr-ca') })
      if (flags.has('--replica-https-port')) member.httpsPort = Number(flag('--replica-https-port'))
      if (flags.has('--replica-http-port')) member.httpPort = Number(flag('--replica-http-port'))
      const nfsUrl = flag('--nfs-storage-url')
      const volume = flag('--dtr-storage-volume')
      if (flags.has('--nfs-storage-url') || volume !== '') {
        updatedDtr.storage = parseStorageFlags(flag)
        if (!flags.has('--storage-migrated')) updatedDtr.tags = {}
        for (const [memberId, { host }] of Object.entries(updatedDtr.members)) {
          const { volumes } = ensureEngineState(current, host)
          // DTR applies new NFS mount options only to the replica given by --existing-replica-id.
          const options =
            memberId === id ? flag('--nfs-options') : readMountOptions(current, updatedDtr, memberId)
          Reflect.deleteProperty(volumes, `dtr-registry-nfs-${memberId}`)
          if (nfsUrl !== '') volumes[`dtr-registry-nfs-${memberId}`] = createNfsVolume(nfsUrl, options)
        }
      }
      for (const [memberId, { host }] of Object.entries(updatedDtr.members)) {
        if (!isReplicaRunning(current, memberId, host)) continue
        runReplicaContainers(current, host, memberId, image, replicaVersionLabel(current, memberId, host))
      }
      return successExit('Starting phase1 reconfigure')
    },
  }
}
