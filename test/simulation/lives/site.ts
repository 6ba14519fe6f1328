import {
  chmodSync,
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parse, stringify } from 'yaml'
import { createBareHost } from '../../../src/os/bareHost.ts'
import { mapValues } from '../../../src/plan/collections.ts'
import type { Simulation } from '../../../src/simulator/simulation.ts'
import { getJumpHosts, withAddresses, withLogins } from './awkward.ts'
import type { Kind } from './kinds.ts'
import type { VolumeName } from './volumes.ts'

/** The keys of a playbook that lives read. They are read from the YAML, independently of the program. */
export interface Playbook {
  readonly name: string
  readonly hosts: {
    readonly [name: string]: { readonly address: string; readonly roles?: readonly string[] }
  }
  readonly ucp?: SwarmKeys & {
    readonly version: string
    readonly sans?: readonly string[]
    readonly certificates?: Certificates
    readonly config?: { readonly auth: object }
  }
  readonly swarm?: SwarmKeys & {
    readonly nodes: { readonly [host: string]: { readonly availability?: string; readonly labels?: object } }
    readonly advertiseAddr?: string
    readonly autolock?: boolean
    readonly dataPathPort?: number
  }
  readonly docker?: { readonly version: string }
  readonly dtr?: {
    readonly version: string
    readonly externalUrl: string
    readonly certificates?: Certificates
    readonly replicas: readonly { readonly host: string; readonly httpsPort?: number }[]
  }
  readonly registry?: {
    readonly hosts: readonly string[]
    readonly version: string
    readonly port?: number
    readonly uid?: number
    readonly users: { readonly [name: string]: string }
    readonly certificates?: Certificates
    readonly foreignLayers?: readonly string[]
  }
  readonly loadBalancer?: {
    readonly kind: string
    readonly hosts: readonly string[]
    readonly address?: string
    readonly ucp?: { readonly port: number }
    readonly registry?: { readonly port: number }
  }
  readonly storage?: { readonly url: string; readonly options?: string }
  readonly backup?: { readonly keep: number; readonly maxAgeHours?: number }
  readonly stacks?: {
    readonly shop?: { readonly variables: { readonly TAG: string } }
    readonly store?: { readonly variables: { readonly [name in 'TAG' | 'ORDERS_ON' | 'UPLOADS_ON']: string } }
  }
  readonly absent?: { readonly nodes: readonly string[] }
  readonly steps?: readonly object[]
  /** Each service has a unit of its name on every host, and needs a majority. */
  readonly services?: { readonly [name: string]: object }
  readonly vars?: {
    readonly release: number
    readonly swappiness: number
    readonly users?: readonly string[]
    readonly server?: string
    readonly motd?: string
  }
}

interface SwarmKeys {
  readonly managers: readonly string[]
  readonly workers: readonly string[]
}

export interface Certificates {
  readonly ca: string
  readonly cert: string
}

/** All that a life changes, apart from the files in `folder`. Plain data, so that it can be copied. */
export interface Site {
  readonly kind: Kind
  readonly simulation: Simulation
  playbook: Playbook
  /** The newest playbook for which `apply` had nothing to refuse. */
  acceptedPlaybook: Playbook
  /** The playbook with which the cluster was last well. */
  wellPlaybook: Playbook
  readonly env: { [name: string]: string }
  /** Every secret that was ever in `env`. */
  readonly secrets: string[]
  /** Time of each host's last loss of power. */
  readonly poweredOffMs: { [host: string]: number }
  /** URLs of the storages that an event has damaged. The playbook may name another one by now. */
  readonly damagedStores: Set<string>
  /** Names of the images, or of a swarm's configs, whose upload was acknowledged. */
  acknowledged: string[]
  /** The rows of each volume that are owed to the client; undefined from the loss of all until the cluster is well. */
  rows: { [volume in VolumeName]?: string[] | undefined }
  /** True for a volume whose service lacked rows when it last answered. */
  readonly lacksRows: { [volume in VolumeName]?: boolean }
  /** The volumes that were ordered back to a backup since the cluster was last well. */
  readonly takenBack: Set<VolumeName>
  /** True from an event that destroys the last copy of an upload, until a person accepts the loss. */
  hasFinalLoss: boolean
  /** True if the hosts keep no record of what was applied, as after an earlier version. */
  keepsNoRecord?: true
  /** The uploads in each complete backup set, and whether images were lost when it was made. */
  readonly backups: { [backupName: string]: { uploads: readonly string[]; readonly showsLoss: boolean } }
  /** For each backup set, when a command that was reading it last failed or was killed. */
  readonly failedReadMs: { [backupName: string]: number }
}

export const START_MS = Date.UTC(2027, 0, 1)
export const root = join(import.meta.dirname, '../../..')

/** The operator's folder, in memory if possible. All lives of this process use it in turn. */
export const folder = mkdtempSync(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'runbook-lives-'))
process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
cpSync(join(root, 'playbooks/files'), join(folder, 'files'), { recursive: true })
cpSync(join(root, 'test/simulation/lives/store.yml'), join(folder, 'files/store.yml'))
for (const product of ['registry', 'dtr', 'ucp']) chmodSync(join(folder, `files/${product}-key.pem`), 0o600)

/** What a life changes in `folder`, apart from its playbook. */
export const CHANGING_FOLDERS = ['.runbook', 'backups', 'drills']
export const runsFolder = join(folder, '.runbook/runs')
export const backupsFolder = join(folder, 'backups')

export const listRuns = (): readonly string[] => (existsSync(runsFolder) ? readdirSync(runsFolder) : [])

export const fileOf = ({ kind }: Site): string => `${kind.base}.yml`

/** Creates the playbook of a kind, and bare hosts for it. */
export function createSite(kind: Kind): Site {
  const shipped = parse(readFileSync(join(root, kind.playbook), 'utf8')) as Playbook
  const playbook = withAddresses(
    kind,
    Object.entries(kind.additions).reduce((edited, [key, value]) => withKey(edited, key, value), shipped),
  )
  const addresses = { ...mapValues(playbook.hosts, ({ address }) => address), ...getJumpHosts(kind) }
  const hosts = Object.entries(addresses).map(
    ([name, address]) => [name, createBareHost(name, address)] as const,
  )
  const names =
    'UCP_ADMIN_PASSWORD REGISTRY_SECRET ALICE_PASSWORD BOB_PASSWORD CI_PASSWORD APP_PASSWORD SWARM_KEY SHOP_API_TOKEN'
  const env = Object.fromEntries(names.split(' ').map((name, i) => [name, `Pa55-phrase-${i}-x`]))
  return {
    kind,
    simulation: { clockMs: START_MS, hosts: Object.fromEntries(hosts), shared: {} },
    playbook,
    acceptedPlaybook: playbook,
    wellPlaybook: playbook,
    env,
    secrets: Object.values(env),
    poweredOffMs: {},
    damagedStores: new Set(),
    acknowledged: [],
    rows: { store_orders: [], store_uploads: [] },
    lacksRows: {},
    takenBack: new Set(),
    hasFinalLoss: false,
    backups: {},
    failedReadMs: {},
  }
}

/** Returns a copy with a key set, or removed if the value is null. @param key a path such as `registry.port` */
export function withKey<T extends object>(parent: T, key: string, value: unknown): T {
  const [first = '', ...rest] = key.split('.')
  const copy = structuredClone(parent) as { [key: string]: unknown }
  if (rest.length > 0) copy[first] = withKey(copy[first] ?? {}, rest.join('.'), value)
  else if (value === null) Reflect.deleteProperty(copy, first)
  else copy[first] = value
  return copy as T
}

export function savePlaybook(site: Site, playbook: Playbook): void {
  site.playbook = playbook
  writeFileSync(
    join(folder, fileOf(site)),
    stringify(withLogins(site.kind, withPlainBackups(withPlainHttp(withFormerCache(playbook))))),
  )
}

/** The shop runs on after it has left the playbook, and its volume is still only a cache. */
function withFormerCache(playbook: Playbook & { readonly accept?: readonly object[] }): typeof playbook {
  if (!playbook.stacks || Object.keys(playbook.stacks).length > 0) return playbook
  const entry = { code: 'RB0527', volume: 'shop_cache', reason: 'it is only a cache' }
  return { ...playbook, accept: [...(playbook.accept ?? []), entry] }
}

/** An operator who takes the registry's certificates away has chosen plain HTTP. */
function withPlainHttp(playbook: Playbook & { readonly accept?: readonly object[] }): typeof playbook {
  if (!playbook.registry || playbook.registry.certificates) return playbook
  return {
    ...playbook,
    accept: [...(playbook.accept ?? []), { code: 'RB1004', reason: 'the network is trusted' }],
  }
}

/** The judge reads the archives, so they are not encrypted. */
function withPlainBackups(playbook: Playbook & { readonly accept?: readonly object[] }): typeof playbook {
  if (!playbook.backup) return playbook
  const accept = [...(playbook.accept ?? []), { code: 'RB0523', reason: 'the judge reads the archives' }]
  return { ...withKey(playbook, 'backup.encrypt', null), accept }
}

export function listManagers({ ucp, swarm }: Playbook): readonly string[] {
  return (ucp ?? swarm)?.managers ?? []
}

// An edit of a replica that does not exist leaves an entry without a host.
const listReplicaHosts = ({ dtr }: Playbook): readonly string[] =>
  dtr?.replicas.map(({ host }) => host).filter(Boolean) ?? []

/** Lists the hosts that the playbook wants in the swarm. */
export function listNodes(playbook: Playbook): readonly string[] {
  const workers = (playbook.ucp ?? playbook.swarm)?.workers ?? []
  return [...new Set([...listManagers(playbook), ...workers, ...listReplicaHosts(playbook)])]
}

/** Lists the hosts that mount the storage. */
export function listStorageHosts(playbook: Playbook): readonly string[] {
  return playbook.registry?.hosts ?? listReplicaHosts(playbook)
}

/** Lists the hosts on which the playbook's custom steps run. */
export function listStepHosts(playbook: Playbook): readonly string[] {
  if (!playbook.steps) return []
  const members = [...listManagers(playbook), ...listStorageHosts(playbook)]
  return members.length > 0 ? members : Object.keys(playbook.hosts)
}

/** Lists the hosts that have a part in the playbook, without the spare ones. */
export function listUsedHosts(playbook: Playbook): readonly string[] {
  const { registry, loadBalancer, hosts } = playbook
  const used = [...listNodes(playbook), ...(registry?.hosts ?? []), ...(loadBalancer?.hosts ?? [])]
  return used.length > 0 ? [...new Set(used)] : Object.keys(hosts)
}
