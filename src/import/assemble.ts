import type { Remark } from '../playbook/draft.ts'
import type { HostSpec, Playbook, StorageSection } from '../playbook/generated/schema.gen.ts'

export interface LaunchpadImportOptions {
  readonly env: (name: string) => string | undefined
  readonly publicRepository: (product: 'ucp' | 'dtr', version: string) => string
  readonly head: readonly string[]
}

interface ImportedHost {
  /** Generated host name. Hosts without a name are omitted from the playbook. */
  name?: string
  address?: string
  user?: string
  port?: number
  identityFile?: string
  role?: string
  isWindows?: boolean
  bastion?: { address?: string; user?: string; port?: number; keyPath?: string }
}

type Certificates = { ca?: string; cert?: string; key?: string }

/** Settings collected from a Launchpad file, from which the playbook is built at the end. */
export interface LaunchpadState {
  name?: string
  readonly hosts: Map<number, ImportedHost>
  engine?: string
  /** Folder that contains image archives for offline installation. */
  bundle?: string
  readonly ucp: {
    version?: string
    repository?: string
    adminUsername?: string
    license?: string
    controllerPort?: number
    podCidr?: string
    certificates?: Certificates
    config?: {
      readonly [section: string]: {
        readonly [key: string]: boolean | number | string | string[]
      }
    }
    readonly sans: string[]
    readonly flags: string[]
  }
  readonly dtr: {
    version?: string
    repository?: string
    externalUrl?: string | undefined
    httpPort?: number
    httpsPort?: number
    nfsUrl?: string | undefined
    nfsOptions?: string | undefined
    path?: string | undefined
    certificates?: Certificates
    hasSequentialReplicaIds?: boolean
    readonly flags: string[]
  }
  readonly remarks: Remark[]
  readonly around: LaunchpadImportOptions
}

/** Prefixes for generated host names such as m1 and w1. Launchpad files have no host names, so the user must replace these. */
const hostNamePrefixes: { readonly [role: string]: string } = {
  manager: 'm',
  worker: 'w',
  msr: 'd',
  dtr: 'd',
}

/** Builds the playbook and adds TODO remarks for everything that the user has to check. */
export function assemblePlaybook(state: LaunchpadState): Playbook {
  const { ucp, dtr, remarks, around: options } = state
  const todo = (path: Remark['path'], text: string): void => void remarks.push({ path, text, todo: true })
  const { hosts, named } = assignHostNames(state)
  const hostsWithRole = (role: string): string[] =>
    named.filter(entry => entry.role === role).map(entry => entry.name)
  const replicas = [...hostsWithRole('msr'), ...hostsWithRole('dtr')]
  todo(
    ['hosts'],
    'Launchpad detects host names, but runbook does not: rename each host to what `hostname` prints on it.',
  )
  for (const [i, host] of state.hosts)
    if (host.role === undefined && host.isWindows !== true)
      todo(['hosts'], `spec.hosts[${i}] has no role (${host.address ?? 'no address either'}): it is left out`)
  for (const [i, { name, address }] of state.hosts)
    if (name !== undefined && address === undefined)
      todo(
        ['hosts', name],
        `spec.hosts[${i}] has no address: write the address at which the other hosts reach it`,
      )
  const version = ucp.version ?? '3.4.0'
  if (ucp.version === undefined)
    todo(['ucp', 'version'], "no version was given, so this is Launchpad's default")
  const dtrVersion = dtr.version ?? '2.9.0'
  if (replicas.length > 0 && dtr.version === undefined)
    todo(['dtr', 'version'], "no version was given, so this is Launchpad's default")
  if (replicas.length > 0 && dtr.externalUrl === undefined)
    todo(
      ['dtr', 'externalUrl'],
      'no external URL was given; clients will log in to DTR at the address written here',
    )
  if (state.engine === undefined) todo(['docker', 'version'], 'no version was given')
  if (state.bundle !== undefined)
    todo(['bundle'], 'index the files in this folder with `runbook bundle FILE`, which also works offline')
  if (replicas.length > 1 && dtr.nfsUrl === undefined && dtr.path === undefined)
    todo(['storage'], 'several DTR replicas need shared storage, but the Launchpad file sets none')
  const customRepository = (
    product: 'ucp' | 'dtr',
    given: string | undefined,
    productVersion: string,
  ): { repository?: string } =>
    given === undefined || given === options.publicRepository(product, productVersion)
      ? {}
      : { repository: given }
  return {
    runbook: 1,
    name: state.name === undefined || state.name === '' ? 'launchpad' : state.name,
    hosts,
    docker: { version: state.engine ?? '20.10' },
    ucp: {
      version,
      ...customRepository('ucp', ucp.repository, version),
      managers: hostsWithRole('manager'),
      ...(hostsWithRole('worker').length > 0 && { workers: hostsWithRole('worker') }),
      adminUsername: ucp.adminUsername ?? 'admin',
      adminPassword: 'env:UCP_ADMIN_PASSWORD',
      ...(ucp.license !== undefined && { license: ucp.license }),
      ...(ucp.sans.length > 0 && { sans: [...new Set(ucp.sans)] }),
      ...(Number(ucp.controllerPort) > 0 && { controllerPort: Number(ucp.controllerPort) }),
      ...(ucp.podCidr !== undefined && { podCidr: ucp.podCidr }),
      ...filterCompleteCertificates(ucp.certificates),
      ...(ucp.config !== undefined && Object.keys(ucp.config).length > 0 && { config: ucp.config }),
      ...(ucp.flags.length > 0 && { extraFlags: ucp.flags }),
    },
    ...(state.bundle !== undefined && { bundle: state.bundle }),
    ...(replicas.length > 0 && {
      dtr: {
        version: dtrVersion,
        ...customRepository('dtr', dtr.repository, dtrVersion),
        externalUrl: normalizeExternalUrl(dtr.externalUrl),
        replicas: replicas.map((host, i) => ({
          host,
          ...(dtr.hasSequentialReplicaIds === true && { id: String(i + 1).padStart(12, '0') }),
          ...(dtr.httpPort !== undefined && { httpPort: dtr.httpPort }),
          ...(dtr.httpsPort !== undefined && { httpsPort: dtr.httpsPort }),
        })),
        ...filterCompleteCertificates(dtr.certificates),
        ...(dtr.flags.length > 0 && { extraFlags: dtr.flags }),
      },
      storage: convertDtrStorage(dtr),
    }),
  }
}

function convertDtrStorage({ nfsUrl, nfsOptions, path }: LaunchpadState['dtr']): StorageSection {
  if (nfsUrl !== undefined)
    return { kind: 'nfs', url: nfsUrl, ...(nfsOptions !== undefined && { options: nfsOptions }) }
  return path?.startsWith('/') ? { kind: 'path', path } : { kind: 'local' }
}

function filterCompleteCertificates(certificates: Certificates | undefined): {
  certificates?: Required<Certificates>
} {
  const { ca, cert, key } = certificates ?? {}
  return ca === undefined || cert === undefined || key === undefined
    ? {}
    : { certificates: { ca, cert, key } }
}

function normalizeExternalUrl(given: string | undefined): string {
  if (given === undefined || given === '') return 'https://dtr.example.com'
  return given.includes('://') ? given : `https://${given}`
}

/** Names the hosts by role in file order (m1, w1, d1, …) and adds an entry for each bastion. */
function assignHostNames({ hosts }: LaunchpadState): {
  readonly hosts: { readonly [name: string]: HostSpec }
  readonly named: readonly { readonly name: string; readonly role: string }[]
} {
  const specs: { [name: string]: HostSpec } = {}
  const named: { name: string; role: string }[] = []
  const bastions = new Map<string, string>()
  const counts = new Map<string, number>()
  for (const [, host] of [...hosts].sort(([a], [b]) => a - b)) {
    const prefix = hostNamePrefixes[host.role ?? '']
    if (prefix === undefined || host.isWindows === true) continue
    const count = (counts.get(prefix) ?? 0) + 1
    counts.set(prefix, count)
    const name = `${prefix}${count}`
    const { bastion } = host
    let jump: string | undefined
    if (bastion?.address !== undefined) {
      const key = `${bastion.user ?? ''}@${bastion.address}:${bastion.port ?? 22}`
      jump = bastions.get(key)
      if (jump === undefined) {
        jump = `bastion${bastions.size + 1}`
        bastions.set(key, jump)
        specs[jump] = toHostSpec({
          ...bastion,
          ...(bastion.keyPath !== undefined && { identityFile: bastion.keyPath }),
        })
      }
    }
    specs[name] = { ...toHostSpec(host), ...(jump !== undefined && { jump }) }
    host.name = name
    named.push({ name, role: host.role ?? '' })
  }
  return { hosts: specs, named }
}

function toHostSpec({ address, user, port, identityFile }: ImportedHost): HostSpec {
  return {
    // Leave a missing address empty, so that the playbook fails validation until the user fills it in.
    address: address ?? '',
    ...(user !== undefined && user !== 'root' && { user, sudo: 'nopasswd' as const }),
    ...(port !== undefined && port !== 22 && { port }),
    ...(identityFile !== undefined && { identityFile }),
  }
}
