import type { Exit } from '../../plan/fact.ts'
import type { CommandLine } from '../../hosts/session.ts'
import type { Estate, PendingCommand } from '../../twin/estate.ts'
import { ensureEngineState } from '../docker/estate.ts'
import { exit } from '../os/model.ts'
import { readTomlSetting, getSimulatedUcp } from '../ucp/estate.ts'
import { dtrUpgradePath } from './upgradePath.ts'
import { formatUnhealthyReplicasError } from './messages.ts'
import { ucpEndpointFromFlags } from './modelTrust.ts'
import {
  readMountOptions,
  createNfsVolume,
  formatLog,
  fatalExit,
  createReplicaContainers,
  COMMAND_DURATION_MS,
  validateExistingReplica,
  replicaVersionLabel,
} from './modelReplica.ts'
import { isReplicaRunning, twinDtr } from './state.ts'

/** Simulates `remove` and `destroy`. Both clean the node, but only `remove` updates the database. */
export function simulateRemoval(
  verb: 'remove' | 'destroy',
  image: string,
  flag: (name: string) => string,
  estate: Estate,
): Exit | PendingCommand {
  const dtr = twinDtr(estate)
  const id = (flag('--replica-ids') || flag('--replica-id')).split(',')[0] ?? ''
  const known = dtr?.members[id]
  if (verb === 'remove') {
    const entry = flag('--existing-replica-id')
    if (!dtr || !known) return fatalExit(`Replica ${id} was not found`)
    const unfit = validateExistingReplica(estate, dtr, entry, image)
    if (unfit !== undefined) return fatalExit(unfit)
    if (entry === id) return fatalExit('The existing replica and the replica to remove are the same')
    const unhealthy = Object.entries(dtr.members).filter(
      ([memberId, { host }]) => memberId !== id && !isReplicaRunning(estate, memberId, host),
    )
    if (isReplicaRunning(estate, id, known.host) && unhealthy.length > 0)
      return fatalExit(formatUnhealthyReplicasError(unhealthy.map(([memberId]) => memberId)))
  }
  return {
    tookMs: COMMAND_DURATION_MS[verb],
    finish: current => {
      for (const name of Object.keys(current.hosts)) {
        const engine = current.hosts[name]?.up ? ensureEngineState(current, name) : undefined
        for (const part of [
          ...Object.keys(engine?.containers ?? {}),
          ...Object.keys(engine?.volumes ?? {}),
        ]) {
          if (!engine || !part.startsWith('dtr-') || !part.endsWith(`-${id}`)) continue
          Reflect.deleteProperty(engine.containers, part)
          Reflect.deleteProperty(engine.volumes, part)
        }
      }
      const after = twinDtr(current)
      if (verb === 'remove' && after) Reflect.deleteProperty(after.members, id)
      return exit(
        0,
        '',
        formatLog([
          ['info', `Beginning Docker Trusted Registry replica ${verb}`],
          ['info', 'Force removing replica'],
          ['info', 'Replica removed.'],
        ]),
      )
    },
  }
}

/** Time that a small registry needs to relink its blobs. */
const BLOB_RELINK_MS = 900_000

/** Simulates `upgrade`, which moves all replicas to the image's version. */
export function simulateUpgrade(
  image: string,
  flag: (name: string) => string,
  estate: Estate,
): Exit | PendingCommand {
  const dtr = twinDtr(estate)
  const entry = dtr?.members[flag('--existing-replica-id')]
  if (!dtr || !entry) return fatalExit(`Replica ${flag('--existing-replica-id')} was not found`)
  const unhealthy = Object.entries(dtr.members).filter(
    ([id, { host }]) => !isReplicaRunning(estate, id, host),
  )
  if (unhealthy.length > 0) return fatalExit(formatUnhealthyReplicasError(unhealthy.map(([id]) => id)))
  const ucp = getSimulatedUcp(estate)
  if (ucp && readTomlSetting(ucp.toml, 'trust_configuration', 'require_content_trust') === 'true')
    return fatalExit('image or trust data does not exist for the upgrade images: content trust is enforced')
  const targetVersion = image.slice(image.lastIndexOf(':') + 1)
  for (const [id, { host }] of Object.entries(dtr.members)) {
    const path = dtrUpgradePath(replicaVersionLabel(estate, id, host), targetVersion)
    if (path.kind !== 'hops' || path.versions.length > 1)
      return fatalExit(
        `Upgrading from ${replicaVersionLabel(estate, id, host)} to ${targetVersion} is not supported`,
      )
  }
  return {
    tookMs: COMMAND_DURATION_MS.upgrade,
    finish: current => {
      const after = twinDtr(current)
      if (!after) return fatalExit('the registry has gone')
      const members = Object.entries(after.members)
      if (
        targetVersion.startsWith('2.6.') &&
        members.some(([id, { host }]) => replicaVersionLabel(current, id, host).startsWith('2.5.'))
      )
        after.linkedMs = current.clockMs + BLOB_RELINK_MS
      for (const [id, { host }] of members) createReplicaContainers(current, host, id, image, targetVersion)
      after.version = targetVersion
      after.image = image
      return exit(
        0,
        '',
        formatLog([['info', `Beginning Docker Trusted Registry upgrade to ${targetVersion}`]]),
      )
    },
  }
}

/** Simulates `reconfigure`. A storage flag without --storage-migrated erases every tag. */
export function simulateReconfigure(
  image: string,
  flags: ReadonlyMap<string, string>,
  env: CommandLine['env'],
  estate: Estate,
): Exit | PendingCommand {
  const flag = (name: string): string => flags.get(name) ?? ''
  const id = flag('--existing-replica-id')
  const dtr = twinDtr(estate)
  if (!dtr) return fatalExit(`Replica ${id} was not found`)
  const unfit = validateExistingReplica(estate, dtr, id, image)
  if (unfit !== undefined) return fatalExit(unfit)
  if (flag('--dtr-cert') !== '' && env['DTR_KEY'] === undefined && env['MSR_KEY'] === undefined)
    return fatalExit('dtr-key: cannot prompt for a value, the input device is not a TTY')
  return {
    tookMs: COMMAND_DURATION_MS.reconfigure,
    finish: current => {
      const after = twinDtr(current)
      const member = after?.members[id]
      if (!after || !member) return fatalExit(`Replica ${id} was not found`)
      Object.assign(after, ucpEndpointFromFlags(flag))
      if (flags.has('--dtr-external-url'))
        after.externalHost = flag('--dtr-external-url').replace(/^https:\/\//, '')
      if (flag('--dtr-cert') !== '')
        Object.assign(after, { webCertificate: flag('--dtr-cert'), webAuthority: flag('--dtr-ca') })
      if (flags.has('--replica-https-port')) member.httpsPort = Number(flag('--replica-https-port'))
      if (flags.has('--replica-http-port')) member.httpPort = Number(flag('--replica-http-port'))
      const nfs = flag('--nfs-storage-url')
      const volume = flag('--dtr-storage-volume')
      if (flags.has('--nfs-storage-url') || volume !== '') {
        after.storage =
          nfs !== ''
            ? { kind: 'nfs', url: nfs }
            : volume !== ''
              ? { kind: 'path', path: volume }
              : { kind: 'local' }
        if (!flags.has('--storage-migrated')) after.tags = {}
        for (const [memberId, { host }] of Object.entries(after.members)) {
          const { volumes } = ensureEngineState(current, host)
          // New mount options apply only to the replica given by --existing-replica-id.
          const options = memberId === id ? flag('--nfs-options') : readMountOptions(current, after, memberId)
          Reflect.deleteProperty(volumes, `dtr-registry-nfs-${memberId}`)
          if (nfs !== '') volumes[`dtr-registry-nfs-${memberId}`] = createNfsVolume(nfs, options)
        }
      }
      for (const [memberId, { host }] of Object.entries(after.members))
        if (isReplicaRunning(current, memberId, host))
          createReplicaContainers(
            current,
            host,
            memberId,
            image,
            replicaVersionLabel(current, memberId, host),
          )
      return exit(0, '', formatLog([['info', 'Starting phase1 reconfigure']]))
    },
  }
}
