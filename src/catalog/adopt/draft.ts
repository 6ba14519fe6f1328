import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import { compareVersions } from '../../plan/version.ts'
import type { Draft, Remark } from '../../playbook/draft.ts'
import type { DtrSection, Playbook, SshDefaults, UcpSection } from '../../playbook/schema.gen.ts'
import { DEFAULT_POD_CIDR } from '../ucp/drift.ts'
import { draftBalancerSection } from './balancer.ts'
import { draftSwarmSection } from './plainSwarm.ts'
import {
  type Admin,
  findControllerPort,
  type FoundReplica,
  queryPodRange,
  listReplicas,
  queryDtrSettings,
} from './questions.ts'
import { draftStorageSection } from './storage.ts'
import { askUcpNode, certificateNamesFact } from '../ucp/facts.ts'
import { askStoredLicense } from '../ucp/cluster.ts'
import type { MemberNode } from '../docker/swarmFacts.ts'
import { engineFact } from '../docker/facts.ts'

/** Everything discovered about a cluster, and how its hosts were reached. */
export interface DiscoveredCluster {
  readonly name: string
  /** Explains to the user where the name came from. */
  readonly nameFrom: string
  readonly ssh: SshDefaults
  readonly nodes: readonly MemberNode[]
  /** Load balancers named by the user, as a map from host name to address. */
  readonly balancers: { readonly [host: HostName]: string }
  /** Unreachable nodes, each with its error message. */
  readonly unreachable: { readonly [host: HostName]: string }
  readonly admin: Admin
  /** The reason why no administrator login was made, if any. */
  readonly noLogin?: string
  readonly facts: Facts
  /** Returns the default image repository for a product version. */
  readonly publicRepository: (product: 'ucp' | 'dtr', version: string) => string
  readonly head: readonly string[]
}

/** Drafts a playbook for the discovered cluster. Every guessed or missing value gets a remark. */
export function draftClusterPlaybook(cluster: DiscoveredCluster): Draft {
  const { nodes, facts, unreachable, admin } = cluster
  const remarks: Remark[] = []
  const todo = (path: Remark['path'], text: string): void => void remarks.push({ path, text, todo: true })
  const note = (path: Remark['path'], text: string): void => void remarks.push({ path, text })
  note(['name'], cluster.nameFrom)
  const isWindows = (node: MemberNode): boolean => node.os.toLowerCase() === 'windows'
  const kept = nodes.filter(node => !isWindows(node))
  const keepNodes = nodes.filter(isWindows).map(node => node.hostname)
  const names = kept.map(node => node.hostname)
  note(['ssh'], 'taken to be the same for all nodes as for the manager that was asked')
  for (const { hostname, address } of kept) {
    const failure = unreachable[hostname]
    if (address === null) todo(['hosts', hostname], `the managers do not know the address of ${hostname}`)
    if (failure !== undefined)
      todo(
        ['hosts', hostname],
        `${hostname} could not be asked, so nothing is known of what it carries: ${failure}`,
      )
  }
  const managers = kept.filter(node => node.role === 'manager').map(node => node.hostname)
  const replicas = listReplicas(names, facts)
  const carriers = new Set(replicas.map(replica => replica.host))
  const workers = names.filter(name => !managers.includes(name) && !carriers.has(name))
  const linux = draftUcpSection(cluster, managers, workers, names, todo, note)
  const keeping = keepNodes.length > 0 && { keepNodes }
  const ucp = linux && { ...linux, ...keeping }
  // Conclude that the swarm has no UCP only if a manager was reachable.
  const isPlain = !ucp && managers.some(host => unreachable[host] === undefined)
  const swarm = isPlain ? { ...draftSwarmSection(managers, workers, facts), ...keeping } : undefined
  if (keepNodes.length > 0)
    note(
      ucp ? ['ucp', 'keepNodes'] : swarm ? ['swarm', 'keepNodes'] : ['hosts'],
      `runbook leaves Windows nodes alone: ${keepNodes.join(', ')}`,
    )
  const dtr = ucp && draftDtrSection(cluster, replicas, todo, note)
  const balancers = Object.keys(cluster.balancers)
  const loadBalancer = draftBalancerSection(balancers, facts, todo)
  if (balancers.length === 0 && !swarm)
    todo(
      ['loadBalancer'],
      'loadBalancer: no node knows of one. When a balancer stands before the managers or the registry, declare it (init --balancer NAME=ADDRESS reads one of runbook), so that nodes are taken out of it before they are changed.',
    )
  const playbook: Playbook = {
    runbook: 1,
    name: cluster.name,
    ssh: cluster.ssh,
    hosts: Object.fromEntries([
      ...kept.map(({ hostname, address }) => [hostname, { address: address ?? hostname }] as const),
      ...Object.entries(cluster.balancers).map(([name, address]) => [name, { address }] as const),
    ]),
    docker: { version: chooseEngineVersion(names, facts, todo) },
    ...(ucp && { ucp }),
    ...(swarm && { swarm }),
    ...(dtr && { dtr }),
    ...(dtr && { storage: draftStorageSection(findDtrSettings(cluster, replicas)?.storage, todo, note) }),
    ...(loadBalancer && { loadBalancer }),
  }
  note(
    ['docker'],
    'docker.install: where the engine came from, no host tells; it is needed when a bare host is to join',
  )
  if (!swarm)
    note(
      ['ucp', 'adminUsername'],
      `secrets are references: ${admin.password.secret} is read when runbook runs, and stands nowhere`,
    )
  return { playbook, remarks, head: cluster.head }
}

type AddRemark = (path: Remark['path'], text: string) => void

function chooseEngineVersion(names: readonly HostName[], facts: Facts, todo: AddRemark): string {
  const seen = names.flatMap(host => {
    const version = lookUpAnswer(factQuery(engineFact, host), facts)?.version
    return version === undefined ? [] : [version.replace(/[-+~].*$/, '')]
  })
  const versions = [...new Set(seen)].sort(compareVersions)
  const [first] = versions
  if (first === undefined) {
    todo(['docker', 'version'], 'no host told its version')
    return '19.03'
  }
  if (versions.length === 1) return first
  const lines = new Set(versions.map(version => version.split('.').slice(0, 2).join('.')))
  const [line] = lines
  if (lines.size === 1 && line !== undefined) return line
  todo(['docker', 'version'], `the hosts run ${versions.join(', ')}: write the one they shall all have`)
  return versions.at(-1) ?? first
}

function draftUcpSection(
  cluster: DiscoveredCluster,
  managers: readonly HostName[],
  workers: readonly HostName[],
  names: readonly HostName[],
  todo: AddRemark,
  note: AddRemark,
): UcpSection | undefined {
  const { facts, nodes, admin } = cluster
  const seen = names.flatMap(host => lookUpAnswer(askUcpNode(host), facts) ?? [])
  const versions = [...new Set(seen.map(node => node.version))].sort(compareVersions)
  const version = versions.at(-1)
  if (version === undefined) {
    const hasUnreachable = Object.keys(cluster.unreachable).length > 0
    ;(hasUnreachable ? todo : note)(
      ['hosts'],
      'no node that was asked carries UCP: this is a swarm without it',
    )
    return undefined
  }
  if (versions.length > 1)
    todo(
      ['ucp', 'version'],
      `nodes run ${versions.join(' and ')}: an upgrade stopped half way; the newer one is written here`,
    )
  const repository = repositoryPrefixOf(seen.find(node => node.version === version)?.image ?? '')
  const port = findControllerPort(names, facts)
  if (port === undefined) todo(['ucp'], 'controllerPort: no controller that was asked runs; 443 is taken')
  const known = new Set([
    ...managers,
    ...nodes.filter(node => node.role === 'manager').flatMap(node => node.address ?? []),
    // UCP adds these names to all of its certificates.
    'localhost',
    '127.0.0.1',
    'kubernetes',
    'kubernetes.default',
    'kubernetes.default.svc',
    'kubernetes.default.svc.cluster.local',
  ])
  const lists = managers
    .map(host => lookUpAnswer(factQuery(certificateNamesFact, host, { port: port ?? 443 }), facts)?.names)
    .filter(names => names !== undefined)
  // Skip certificate names that only some managers have, because such names are specific to one host.
  const sans = [...new Set(lists.flat())]
    .filter(name => !known.has(name) && lists.every(list => list.includes(name)))
    .sort()
  if (lists.length === 0)
    todo(
      ['ucp'],
      'sans: the names in the certificate of UCP could not be read (openssl on a manager tells them); add those of its balancer',
    )
  const pods = names
    .map(host => lookUpAnswer(queryPodRange(host, port ?? 443, admin), facts)?.podCidr)
    .find(range => range !== undefined)
  note(
    ['ucp'],
    `${pods === undefined ? 'podCidr, ' : ''}certificates, extraFlags and config are not read: they matter when UCP is installed or when you declare what they shall be`,
  )
  const licensed = managers.some(host => lookUpAnswer(askStoredLicense(host), facts))
  note(
    ['ucp'],
    licensed
      ? 'license: the cluster has one; name its file here to have it put back should it go missing'
      : 'license: the cluster has none',
  )
  return {
    version,
    ...(repository !== '' && repository !== cluster.publicRepository('ucp', version) && { repository }),
    managers: [...managers],
    ...(workers.length > 0 && { workers: [...workers] }),
    adminUsername: admin.username,
    adminPassword: admin.password.secret,
    ...(sans.length > 0 && { sans }),
    ...(port !== undefined && port !== 443 && { controllerPort: port }),
    ...(pods !== undefined && pods !== DEFAULT_POD_CIDR && { podCidr: pods }),
  }
}

function draftDtrSection(
  cluster: DiscoveredCluster,
  replicas: readonly FoundReplica[],
  todo: AddRemark,
  note: AddRemark,
): DtrSection | undefined {
  const versions = [
    ...new Set(replicas.map(replica => replica.version).filter(replica => replica !== '')),
  ].sort(compareVersions)
  const version = versions.at(-1)
  if (version === undefined) return undefined
  if (versions.length > 1)
    todo(
      ['dtr', 'version'],
      `replicas run ${versions.join(' and ')}: an upgrade stopped half way; the newer one is written here`,
    )
  const dtrSettings = findDtrSettings(cluster, replicas)
  const placed = dtrSettings?.replicas ?? {}
  const why =
    cluster.noLogin ??
    (dtrSettings?.code === undefined ? 'no replica answered' : `the registry answered ${dtrSettings.code}`)
  if (!dtrSettings?.host) todo(['dtr', 'externalUrl'], `the name clients use could not be read: ${why}`)
  const unknownIds = Object.keys(placed).filter(id => !replicas.some(replica => replica.id === id))
  for (const id of unknownIds)
    todo(
      ['dtr', 'replicas'],
      `the database knows a member ${id} of which no host that was asked carries anything: a ghost, or its host could not be asked`,
    )
  const repository = replicas.find(replica => replica.version === version)?.repository ?? ''
  note(['dtr'], 'certificates and extraFlags are not read: declare them when runbook shall see to them')
  return {
    version,
    ...(repository !== '' && repository !== cluster.publicRepository('dtr', version) && { repository }),
    externalUrl: `https://${dtrSettings?.host || 'dtr.example.com'}`,
    replicas: replicas.map(replica => {
      const httpPort = replica.httpPort ?? placed[replica.id]?.httpPort ?? 80
      const httpsPort = replica.httpsPort ?? placed[replica.id]?.httpsPort ?? 443
      if (!replica.running) todo(['dtr', 'replicas'], `replica ${replica.id} on ${replica.host} does not run`)
      return {
        host: replica.host,
        id: replica.id,
        ...(httpPort !== 80 && { httpPort }),
        ...(httpsPort !== 443 && { httpsPort }),
      }
    }),
  }
}

/** Returns DTR's settings from the first replica that accepted the login, or else the first error response. */
function findDtrSettings({ facts, admin }: DiscoveredCluster, replicas: readonly FoundReplica[]) {
  const answers = replicas.flatMap(
    ({ host, httpsPort }) => lookUpAnswer(queryDtrSettings(host, httpsPort ?? 443, admin), facts) ?? [],
  )
  return answers.find(answer => answer.host !== undefined) ?? answers[0]
}

/** Returns an image's repository prefix, such as 'mirantis' for 'mirantis/ucp-agent:3.3.2'. */
function repositoryPrefixOf(image: string): string {
  return image.split('/').slice(0, -1).join('/')
}
