import type { Exit } from '../../plan/fact.ts'
import type { Line } from '../../hosts/session.ts'
import type { Estate, Pending } from '../../twin/estate.ts'
import { engineState } from '../docker/estate.ts'
import { exit } from '../os/model.ts'
import { settingOf, twinUcp } from '../ucp/estate.ts'
import { upgradePath } from './hops.ts'
import { unhealthyText } from './messages.ts'
import { askingOf } from './modelTrust.ts'
import {
  mountOptions,
  nfsVolume,
  print,
  refuse,
  start,
  takesMs,
  unfitEntry,
  versionOf,
} from './modelReplica.ts'
import { isRunning, twinDtr } from './state.ts'

/** Simulates `remove` and `destroy`. Both clean the node, but only `remove` updates the database. */
export function takeAway(
  verb: 'remove' | 'destroy',
  image: string,
  flag: (name: string) => string,
  estate: Estate,
): Exit | Pending {
  const dtr = twinDtr(estate)
  const id = (flag('--replica-ids') || flag('--replica-id')).split(',')[0] ?? ''
  const known = dtr?.members[id]
  if (verb === 'remove') {
    const entry = flag('--existing-replica-id')
    if (!dtr || !known) return refuse(`Replica ${id} was not found`)
    const unfit = unfitEntry(estate, dtr, entry, image)
    if (unfit !== undefined) return refuse(unfit)
    if (entry === id) return refuse('The existing replica and the replica to remove are the same')
    const unhealthy = Object.entries(dtr.members).filter(
      ([memberId, { host }]) => memberId !== id && !isRunning(estate, memberId, host),
    )
    if (isRunning(estate, id, known.host) && unhealthy.length > 0)
      return refuse(unhealthyText(unhealthy.map(([memberId]) => memberId)))
  }
  return {
    tookMs: takesMs[verb],
    finish: current => {
      for (const name of Object.keys(current.hosts)) {
        const engine = current.hosts[name]?.up ? engineState(current, name) : undefined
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
        print([
          ['info', `Beginning Docker Trusted Registry replica ${verb}`],
          ['info', 'Force removing replica'],
          ['info', 'Replica removed.'],
        ]),
      )
    },
  }
}

/** Time that a small registry needs to relink its blobs. */
const LINKS_MS = 900_000

/** Simulates `upgrade`, which moves all replicas to the image's version. */
export function upgrade(image: string, flag: (name: string) => string, estate: Estate): Exit | Pending {
  const dtr = twinDtr(estate)
  const entry = dtr?.members[flag('--existing-replica-id')]
  if (!dtr || !entry) return refuse(`Replica ${flag('--existing-replica-id')} was not found`)
  const unhealthy = Object.entries(dtr.members).filter(([id, { host }]) => !isRunning(estate, id, host))
  if (unhealthy.length > 0) return refuse(unhealthyText(unhealthy.map(([id]) => id)))
  const ucp = twinUcp(estate)
  if (ucp && settingOf(ucp.toml, 'trust_configuration', 'require_content_trust') === 'true')
    return refuse('image or trust data does not exist for the upgrade images: content trust is enforced')
  const targetVersion = image.slice(image.lastIndexOf(':') + 1)
  for (const [id, { host }] of Object.entries(dtr.members)) {
    const path = upgradePath(versionOf(estate, id, host), targetVersion)
    if (path.kind !== 'hops' || path.versions.length > 1)
      return refuse(`Upgrading from ${versionOf(estate, id, host)} to ${targetVersion} is not supported`)
  }
  return {
    tookMs: takesMs.upgrade,
    finish: current => {
      const after = twinDtr(current)
      if (!after) return refuse('the registry has gone')
      const members = Object.entries(after.members)
      if (
        targetVersion.startsWith('2.6.') &&
        members.some(([id, { host }]) => versionOf(current, id, host).startsWith('2.5.'))
      )
        after.linkedMs = current.clockMs + LINKS_MS
      for (const [id, { host }] of members) start(current, host, id, image, targetVersion)
      after.version = targetVersion
      after.image = image
      return exit(0, '', print([['info', `Beginning Docker Trusted Registry upgrade to ${targetVersion}`]]))
    },
  }
}

/** Simulates `reconfigure`. A storage flag without --storage-migrated erases every tag. */
export function reconfigure(
  image: string,
  flags: ReadonlyMap<string, string>,
  env: Line['env'],
  estate: Estate,
): Exit | Pending {
  const flag = (name: string): string => flags.get(name) ?? ''
  const id = flag('--existing-replica-id')
  const dtr = twinDtr(estate)
  if (!dtr) return refuse(`Replica ${id} was not found`)
  const unfit = unfitEntry(estate, dtr, id, image)
  if (unfit !== undefined) return refuse(unfit)
  if (flag('--dtr-cert') !== '' && env['DTR_KEY'] === undefined && env['MSR_KEY'] === undefined)
    return refuse('dtr-key: cannot prompt for a value, the input device is not a TTY')
  return {
    tookMs: takesMs.reconfigure,
    finish: current => {
      const after = twinDtr(current)
      const member = after?.members[id]
      if (!after || !member) return refuse(`Replica ${id} was not found`)
      Object.assign(after, askingOf(flag))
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
          const { volumes } = engineState(current, host)
          // New mount options apply only to the replica given by --existing-replica-id.
          const options = memberId === id ? flag('--nfs-options') : mountOptions(current, after, memberId)
          Reflect.deleteProperty(volumes, `dtr-registry-nfs-${memberId}`)
          if (nfs !== '') volumes[`dtr-registry-nfs-${memberId}`] = nfsVolume(nfs, options)
        }
      }
      for (const [memberId, { host }] of Object.entries(after.members))
        if (isRunning(current, memberId, host))
          start(current, host, memberId, image, versionOf(current, memberId, host))
      return exit(0, '', print([['info', 'Starting phase1 reconfigure']]))
    },
  }
}
