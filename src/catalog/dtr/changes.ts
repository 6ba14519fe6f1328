import { answerTo, type Facts } from '../../plan/fact.ts'
import { contradicts, matches } from '../../plan/check.ts'
import { type Members, membersOf, type SeenMember, type Stray } from './members.ts'
import { diagnose, type Diagnosis } from './verdict.ts'
import type { UpgradePath } from '../hops.ts'
import { upgradePath } from './hops.ts'
import { askSettings, donorOf, type Wanted } from './questions.ts'
import { losesItsManager, type NoRenewal, type Renewal, renewalOf } from './renewal.ts'
import { mountsAs } from './mount.ts'
import { exactStorage } from './plays/objectStorage.ts'
import { plainName, type Settings, type Storage } from './settings.ts'
import { withoutStorage } from './withoutStorage.ts'
import { shown } from '../os/text.ts'
import type { Json } from '../../plan/step.ts'
import type { StorageSpec } from '../../playbook/topology.ts'
import { atLeast } from '../../plan/version.ts'

/** Changes that an existing registry needs, other than starts, installs and joins. */
export interface Changes {
  readonly census: Members
  readonly diagnosis: Diagnosis
  /** True if the registry exists but its settings cannot be read, for example after a loss of quorum. */
  readonly areSettingsUnreadable: boolean
  /** Unhealthy members to remove before any replica joins, in order of removal. */
  readonly broken: readonly SeenMember[]
  /** Healthy members to remove before the joins, because a new replica needs their host. */
  readonly blockingMembers: readonly SeenMember[]
  /** Healthy members to remove after all new replicas have joined. */
  readonly leavers: readonly SeenMember[]
  /** Leftover replicas that are not database members and may be destroyed. */
  readonly strays: readonly Stray[]
  /** Replicas that the playbook neither lists nor marks for removal. */
  readonly unlistedReplicas: readonly (SeenMember | Stray)[]
  /** Upgrade path to the playbook's version; undefined if no replica is installed. */
  readonly way: UpgradePath | undefined
  /** True if the external host name differs from the playbook or cannot be read. */
  readonly changesHostName: boolean
  /** True if the web certificate differs from the playbook or cannot be read. */
  readonly changesCertificate: boolean
  /** Replicas whose ports differ from the playbook, with their current ports. */
  readonly moved: readonly { readonly id: string; readonly httpPort: number; readonly httpsPort: number }[]
  /** When to switch the storage back end. Local disks go 'first': new replicas could not read their images. */
  readonly migrationOrder: 'first' | 'last' | undefined
  /** Ids of members that cannot reach the object store of an empty registry. Setting the store again fixes them. */
  readonly idsWithoutStorage: readonly string[]
  /** True if a replica's NFS mount options differ from the playbook. */
  readonly changesMountOptions: boolean
  /** Order in which UCP managers get certificates from a new CA, or the reason why that is impossible. */
  readonly renewal: Renewal | NoRenewal | undefined
  /** True if the UCP manager that authenticates DTR's users is about to be removed. */
  readonly losesItsManager: boolean
}

/** Finding code that the operator accepts to confirm that the images were copied to the new storage. */
export const STORAGE_DIFFERS = 'RB0858'

export function changesOf(wanted: Wanted, facts: Facts): Changes {
  const { topology, dtr } = wanted
  const membership = membersOf(wanted, facts)
  const isPlanned = (id: string): boolean => dtr.replicas.some(replica => replica.id === id)
  const isListedAbsent = (id: string): boolean => topology.absent?.replicas.includes(id) === true
  const isToBeRemoved = (id: string): boolean =>
    isListedAbsent(id) || (topology.prune === true && !isPlanned(id))
  const { members, strays } = membership
  const broken = members.filter(
    member =>
      member.state !== 'healthy' &&
      (isToBeRemoved(member.id) || (['ghost', 'half'].includes(member.state) && isPlanned(member.id))),
  )
  const leaving = members.filter(
    member => member.state === 'healthy' && isToBeRemoved(member.id) && !isPlanned(member.id),
  )
  const needsHost = (candidate: SeenMember): boolean =>
    dtr.replicas.some(replica => replica.host === candidate.host && replica.id !== candidate.id)
  const settings = membership.witness && answerTo(askSettings(wanted, membership.witness), facts)
  const areSettingsUnreadable =
    settings === undefined && membership.carried.some(({ containers }) => containers > 0)
  const through = membership.witness ?? donorOf(wanted, facts)
  const accepted = topology.accepts?.some(({ code }) => code === STORAGE_DIFFERS) === true
  const isElsewhere = differs(topology.storage, settings)
  return {
    census: membership,
    areSettingsUnreadable,
    diagnosis: diagnose(membership),
    broken,
    blockingMembers: leaving.filter(needsHost),
    leavers: leaving.filter(member => !needsHost(member)),
    strays: strays.filter(stray => isListedAbsent(stray.id) || topology.prune === true),
    unlistedReplicas: [
      ...members.filter(member => !isPlanned(member.id) && !isToBeRemoved(member.id)),
      ...strays.filter(stray => !isPlanned(stray.id) && !isToBeRemoved(stray.id)),
    ],
    way:
      membership.version === undefined
        ? undefined
        : upgradePath(membership.version, dtr.version, membership.newest),
    changesHostName: areSettingsUnreadable || isOther(settings?.host, clientName(dtr.externalUrl)),
    changesCertificate:
      dtr.certificates !== undefined &&
      (areSettingsUnreadable || isOther(settings?.certificate, dtr.certificates.cert.sha256)),
    moved: dtr.replicas.flatMap(replica => {
      const current = members.find(observed => observed.id === replica.id)
      if (current?.httpsPort === undefined || current.httpPort === undefined) return []
      return current.httpsPort === replica.httpsPort && current.httpPort === replica.httpPort
        ? []
        : [{ id: replica.id, httpPort: current.httpPort, httpsPort: current.httpsPort }]
    }),
    migrationOrder:
      accepted && isElsewhere && mayMigrate(membership.version ?? dtr.version, topology.storage)
        ? settings?.storage?.kind === 'local'
          ? 'first'
          : 'last'
        : undefined,
    idsWithoutStorage:
      isObjectStore(topology.storage) && settings?.empty
        ? withoutStorage(topology, facts).map(({ id }) => id)
        : [],
    changesMountOptions:
      settings?.storage !== undefined &&
      !isElsewhere &&
      dtr.replicas.some(replica => {
        const mounted = mountsAs(topology.storage, replica)
        const observed = mounted && answerTo(mounted, facts)
        return mounted !== undefined && observed !== null && contradicts(mounted.is, observed)
      }),
    renewal: renewalOf(wanted, through, facts),
    losesItsManager: losesItsManager(wanted, through, facts),
  }
}

function isOther(current: string | undefined, wanted: string): boolean {
  return current !== undefined && current !== '' && current !== wanted
}

/** True if the registry uses other storage than `to`. An empty registry may freely change its object store. */
export function differs(
  target: StorageSpec,
  settings: Partial<Pick<Settings, 'storage' | 'empty'>> | null | undefined,
): boolean {
  const current = settings?.storage
  if (!current || isSamePlace(target, current)) return false
  return !(isObjectStore(target) && !['nfs', 'path'].includes(current.kind) && settings.empty)
}

export function isSamePlace(target: StorageSpec, current: Storage): boolean {
  return matches(sameWords(exactStorage(target)), sameWords(current))
}

/** Normalizes storage settings for comparison: removes outer slashes, URL schemes and default ports. */
function sameWords(storage: { readonly [name: string]: Json }): { readonly [name: string]: Json } {
  const trimSlashes = (value: Json): string => shown(value).replace(/^\/+|\/+$/g, '')
  const normalizers: { readonly [name: string]: (value: Json) => string } = {
    rootdirectory: trimSlashes,
    path: trimSlashes,
    // Server names are case-insensitive, but paths are not.
    url: value =>
      trimSlashes(value).replace(/^nfs:\/\/[^/]+/i, server => server.toLowerCase().replace(/[[\]]/g, '')),
    regionendpoint: value => {
      const endpoint = shown(value).toLowerCase()
      const port = endpoint.startsWith('http:') ? /:80$/ : /:443$/
      const server = trimSlashes(endpoint.replace(/^https?:\/\//, '')).replace(port, '')
      return AMAZON.test(server) ? '' : server
    },
  }
  return {
    ...(storage['kind'] === 's3' && { regionendpoint: '' }),
    ...('bucket' in storage && { rootdirectory: '' }),
    ...Object.fromEntries(
      Object.entries(storage).map(([name, value]) => [name, normalizers[name]?.(value) ?? value]),
    ),
  }
}

/** Matches AWS endpoints, which are equivalent to setting no endpoint. */
const AMAZON = /(^|\.)amazonaws\.com(\.cn)?$/

function isObjectStore({ kind }: StorageSpec): boolean {
  return !['local', 'path', 'nfs'].includes(kind)
}

/** Returns the first DTR version that can switch to this storage without erasing all tags. */
export function keepsFrom(target: StorageSpec): string {
  return isObjectStore(target) ? '2.6.6' : '2.6.4'
}

/** True if DTR can switch to this storage and keep its tags. No flag allows that for local storage. */
export function mayMigrate(version: string, target: StorageSpec): boolean {
  return target.kind !== 'local' && atLeast(version, keepsFrom(target))
}

/** Converts `https://dtr.example.com:4443` to `dtr.example.com:4443`, the form that DTR stores. */
export function clientName(url: string): string {
  return plainName(url.replace(/^https:\/\//, ''))
}
