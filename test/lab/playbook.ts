import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Document } from 'yaml'
import { acceptUnsafeSettings, examplesFolder, fillExample, type OwnValues, valuesOf } from './example.ts'
import type { Lab } from './harness.ts'
import { sharedAddress, storageMount } from './layout.ts'

/** Environment variable that the lab's playbook takes the administrator's password from. */
export const passwordVariable = 'UCP_ADMIN_PASSWORD'
export const adminPassword = '#lab "orca" @%{pass}: $x'
/** Names of the two balanced products; they resolve to the balancer on every host of the lab. */
export const registryName = 'dtr.lab'
export const controllerName = 'ucp.lab'

/** An operator's edits of dtr-ha.yml. */
export interface PlaybookOptions {
  readonly managers?: readonly string[]
  readonly workers?: readonly string[]
  readonly replicas?: readonly string[]
  /** Host of the balancer; absent: no balancer, and the registry is called by its first replica's name. */
  readonly balancer?: string | undefined
  /** Hosts that the playbook knows and gives no part: what leaves the cluster can be asked to leave. */
  readonly spare?: readonly string[]
  readonly ucpVersion?: string
  /** An upgrade of UCP holds the workers back, and lets so many at a time follow. */
  readonly workersAtOnce?: number
  readonly dtrVersion?: string
  /** Findings that an operator has looked at, with the reason. */
  readonly accept?: Readonly<Record<string, string>>
  /** Backups beside the playbook, without the images, which somebody else keeps. */
  readonly backup?: { readonly imagesElsewhere: string }
  /** Folder with the images: nothing is pulled. */
  readonly bundle?: string
  /** In place of the example's section. */
  readonly docker?: object
  /** Default: the directory that all replicas see. */
  readonly storage?: object
  /** Reference to the key of a swarm that locks itself. */
  readonly unlockKey?: string
  /** Go in as `adm`, who becomes root by a password, given in `sudoVariable`; default root by key. */
  readonly sudo?: boolean
}

/** Environment variable that a playbook with `sudo` takes adm's password from. */
export const sudoVariable = 'RUNBOOK_LAB_SUDO_PASSWORD'

export interface PlaceOptions {
  /** The lab's name of a host, where the example has another. */
  readonly hosts?: Readonly<Record<string, string>>
  /** Hosts of the example that the lab lacks. They are taken out of `hosts`; the test takes them out of their roles. */
  readonly without?: readonly string[]
  /** Logs in as `adm`, who becomes root by a password. Default: the example's user. */
  readonly sudoByPassword?: boolean
  /** The address or network that a declared service lets in. Default: this machine's network, which has no host. */
  readonly clients?: string
}

/** The addresses, names and login of a lab, to be put into an example. */
export function valuesFor(lab: Lab, options: PlaceOptions): OwnValues {
  const { hosts = {}, without = [], sudoByPassword, clients = `10.${lab.layout.network}.0.0/24` } = options
  const server = lab.layout.hosts.find(host => host.storage === 'server')?.name ?? ''
  return {
    addressOf: host => (without.includes(host) ? '' : lab.host(hosts[host] ?? host).address),
    sharedAddress: sharedAddress(lab.layout),
    clients,
    storageServer: lab.host(server).address,
    storageFolder: storageMount,
    names: { ucp: controllerName, dtr: registryName },
    login: {
      identityFile: lab.keyPath,
      knownHosts: [lab.knownHostsPath],
      ...(sudoByPassword && { user: 'adm', sudo: 'password', sudoPassword: `env:${sudoVariable}` }),
    },
  }
}

/**
 * Writes dtr-ha.yml, filled in for the lab and edited by `options`, as `lab.yml` into a directory, with the files that it names. Answers its
 * path. The cluster is called `lab`. The administrator's password is `adminPassword`, to be given in `passwordVariable`.
 */
export function writePlaybook(lab: Lab, directory: string, options: PlaybookOptions = {}): string {
  const own = valuesFor(lab, { sudoByPassword: options.sudo === true })
  const playbook = editedExample(own, options)
  cpSync(join(examplesFolder, licenseFile), join(directory, licenseFile))
  const path = join(directory, 'lab.yml')
  writeFileSync(path, String(playbook))
  return path
}

/** As dtr-ha.yml names it. */
export const licenseFile = 'files/docker_subscription.lic'

/** dtr-ha.yml with the lab's values, and with no other edit than `options` ask for. */
export function editedExample(own: OwnValues, options: PlaybookOptions): Document {
  const playbook = fillExample('dtr-ha.yml', { ...own, addressOf: () => '' })
  const { ucp, dtr, hosts } = valuesOf(playbook)
  const { managers = ucp?.managers ?? [], workers = ucp?.workers ?? [], spare = [], backup } = options
  const replicas = options.replicas ?? dtr?.replicas.map(({ host }) => host) ?? []
  const balancer = 'balancer' in options ? options.balancer : 'lb1'
  const named = [
    ...managers,
    ...replicas,
    ...workers,
    ...(balancer === undefined ? [] : [balancer]),
    ...spare,
  ]
  const edits = {
    name: 'lab',
    hosts: Object.fromEntries(named.map(name => [name, { ...hosts[name], address: own.addressOf(name) }])),
    docker: options.docker,
    'ucp.version': options.ucpVersion,
    'ucp.managers': managers,
    'ucp.workers': workers,
    'ucp.unlockKey': options.unlockKey,
    'ucp.upgrade.workersAtOnce': options.workersAtOnce,
    'dtr.version': options.dtrVersion,
    'dtr.replicas': replicas.map(host => ({ host })),
    'dtr.externalUrl': balancer === undefined ? `https://${replicas[0] ?? 'd1'}.lab` : undefined,
    'loadBalancer.hosts': [balancer],
    storage: options.storage,
    bundle: options.bundle,
    backup: backup && { to: { directory: 'backups' }, images: { elsewhere: backup.imagesElsewhere } },
    accept: options.accept && Object.entries(options.accept).map(([code, reason]) => ({ code, reason })),
  }
  for (const [path, value] of Object.entries(edits))
    if (value !== undefined) playbook.setIn(path.split('.'), playbook.createNode(value))
  if (balancer === undefined) playbook.delete('loadBalancer')
  if (Object.keys(options.accept ?? {}).length === 0) playbook.delete('accept')
  return acceptUnsafeSettings(playbook)
}
