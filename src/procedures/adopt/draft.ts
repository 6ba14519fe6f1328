import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import { compareVersions } from '../../plan/version.ts'
import type { Draft } from '../../playbook/draft.ts'
import type { DtrSection, Playbook, SshDefaults, UcpSection } from '../../playbook/generated/schema.gen.ts'
import { engineFact } from '../../products/docker/facts.ts'
import type { MemberNode } from '../../products/docker/swarmFacts.ts'
import { allServicesQuery } from '../../products/stacks/allServices.ts'
import { storedLicenseQuery } from '../../products/ucp/cluster.ts'
import { ucpNodeQuery, certificateNamesFact } from '../../products/ucp/facts.ts'
import { DEFAULT_POD_CIDR } from '../apply/ucp/drift.ts'
import { draftBalancerSection } from './balancer.ts'
import { draftSwarmSection } from './plainSwarm.ts'
import {
  type Admin,
  findControllerPort,
  type FoundReplica,
  queryPodRange,
  listDtrReplicasOnHosts,
  queryDtrSettings,
} from './questions.ts'
import { type AddPlaybookComment, createPlaybookCommentCollector, type PlaybookComments } from './remarks.ts'
import { type ComposeFile, draftStacks } from './stacks.ts'
import { draftStorageSection } from './storage.ts'

/** What runbook has discovered about an existing cluster or registry, and how it reached the hosts. */
export interface Discovery {
  readonly name: string
  /** Explains how the cluster's name was chosen. Written as a comment into the generated playbook. */
  readonly nameFrom: string
  readonly ssh: SshDefaults
  /** Load balancers named by the user, as a map from host name to address. */
  readonly balancers: { readonly [host: HostName]: string }
  readonly facts: Facts
  readonly head: readonly string[]
}

export interface DiscoveredCluster extends Discovery {
  readonly nodes: readonly MemberNode[]
  readonly unreachable: { readonly [host: HostName]: string }
  readonly admin: Admin
  /** Tells the user why runbook did not log in as the UCP administrator. Undefined if it did log in. */
  readonly noLogin?: string
  readonly composeFiles?: readonly ComposeFile[]
  readonly publicRepository: (product: 'ucp' | 'dtr', version: string) => string
}

/** Drafts a playbook for the discovered cluster. Every guessed or missing value gets a YAML comment. */
export function draftClusterPlaybook(cluster: DiscoveredCluster): Draft {
  const { nodes, facts, unreachable, admin } = cluster
  const comments = createPlaybookCommentCollector()
  const { remarks, todo, note } = comments
  note(['name'], cluster.nameFrom)
  const isWindows = (node: MemberNode): boolean => node.os.toLowerCase() === 'windows'
  const linuxNodes = nodes.filter(node => !isWindows(node))
  const keepNodes = nodes.filter(isWindows).map(node => node.hostname)
  const names = linuxNodes.map(node => node.hostname)
  note(['ssh'], 'these SSH settings worked for the first manager, and are assumed for all nodes')
  for (const { hostname, address } of linuxNodes) {
    const failure = unreachable[hostname]
    if (address === null) todo(['hosts', hostname], `the managers do not know the address of ${hostname}`)
    if (failure !== undefined)
      todo(
        ['hosts', hostname],
        `${hostname} could not be reached, so runbook does not know what runs on it: ${failure}`,
      )
  }
  const managers = linuxNodes.filter(node => node.role === 'manager').map(node => node.hostname)
  const replicas = listDtrReplicasOnHosts(names, facts)
  const replicaHosts = new Set(replicas.map(replica => replica.host))
  const workers = names.filter(name => !managers.includes(name) && !replicaHosts.has(name))
  const ucpSection = draftUcpSection(cluster, managers, workers, names, comments)
  const keepNodesSetting = keepNodes.length > 0 && { keepNodes }
  const ucp = ucpSection && { ...ucpSection, ...keepNodesSetting }
  // Conclude that the swarm has no UCP only if a manager was reachable. Unreachable managers could be running UCP unnoticed.
  const isPlainSwarm = !ucp && managers.some(host => unreachable[host] === undefined)
  const swarm = isPlainSwarm
    ? { ...draftSwarmSection(managers, workers, facts), ...keepNodesSetting }
    : undefined
  const clusterSection = ucp ? 'ucp' : 'swarm'
  const keepNodesPath = ucp || swarm ? [clusterSection, 'keepNodes'] : ['hosts']
  if (keepNodes.length > 0) note(keepNodesPath, `runbook leaves Windows nodes alone: ${keepNodes.join(', ')}`)
  const dtr = ucp && draftDtrSection(cluster, replicas, comments)
  const balancers = Object.keys(cluster.balancers)
  const loadBalancer = draftBalancerSection(balancers, facts, todo)
  if (balancers.length === 0 && !swarm)
    todo(
      ['loadBalancer'],
      'loadBalancer: load balancers cannot be discovered from the nodes. If one is in front of the managers or the registry, add it, so that runbook drains nodes before changing them. init --balancer NAME=ADDRESS reads a load balancer that runbook configured.',
    )
  const services = managers.map(host => lookUpAnswer(allServicesQuery(host), facts)).find(Boolean) ?? []
  const stacks = draftStacks(services, cluster.composeFiles ?? [], todo)
  const playbook: Playbook = {
    runbook: 1,
    name: cluster.name,
    ssh: cluster.ssh,
    hosts: Object.fromEntries([
      ...linuxNodes.map(({ hostname, address }) => [hostname, { address: address ?? hostname }] as const),
      ...Object.entries(cluster.balancers).map(([name, address]) => [name, { address }] as const),
    ]),
    docker: { version: chooseEngineVersion(names, facts, todo) },
    ...(ucp && { ucp }),
    ...(swarm && { swarm }),
    ...(dtr && { dtr }),
    ...(dtr && { storage: draftStorageSection(findDtrSettings(cluster, replicas)?.storage, comments) }),
    ...(loadBalancer && { loadBalancer }),
    ...(Object.keys(stacks).length > 0 && { stacks }),
  }
  note(
    ['docker'],
    'docker.install: the package source of Docker Engine cannot be discovered; add it before you add a host without Docker',
  )
  if (!swarm)
    note(
      ['ucp', 'adminUsername'],
      `the password is not stored in this file: runbook reads it from ${admin.password.secret} on every run`,
    )
  return { playbook, remarks, head: cluster.head }
}

function chooseEngineVersion(names: readonly HostName[], facts: Facts, todo: AddPlaybookComment): string {
  const installedVersions = names.flatMap(host => {
    const version = lookUpAnswer(factQuery(engineFact, host), facts)?.version
    return version === undefined ? [] : [version.replace(/[-+~].*$/, '')]
  })
  const versions = [...new Set(installedVersions)].sort(compareVersions)
  const [first] = versions
  if (first === undefined) {
    todo(
      ['docker', 'version'],
      'no host reported its Docker Engine version; this value is only a placeholder',
    )
    return '19.03'
  }
  if (versions.length === 1) return first
  const lines = new Set(versions.map(version => version.split('.').slice(0, 2).join('.')))
  const [line] = lines
  if (lines.size === 1 && line !== undefined) return line
  todo(
    ['docker', 'version'],
    `the hosts run Docker Engine ${versions.join(', ')}: choose the version that all of them should have`,
  )
  return versions.at(-1) ?? first
}

function draftUcpSection(
  cluster: DiscoveredCluster,
  managers: readonly HostName[],
  workers: readonly HostName[],
  names: readonly HostName[],
  { todo, note }: PlaybookComments,
): UcpSection | undefined {
  const { facts, nodes, admin } = cluster
  const ucpNodes = names.flatMap(host => lookUpAnswer(ucpNodeQuery(host), facts) ?? [])
  const versions = [...new Set(ucpNodes.map(node => node.version))].sort(compareVersions)
  const version = versions.at(-1)
  if (version === undefined) {
    const addRemark = Object.keys(cluster.unreachable).length > 0 ? todo : note
    addRemark(
      ['hosts'],
      'UCP was not found on any reachable node, so this playbook describes a swarm without UCP',
    )
    return undefined
  }
  if (versions.length > 1)
    todo(
      ['ucp', 'version'],
      `the nodes run UCP ${versions.join(' and ')}, as after an unfinished upgrade; the newest version is used here`,
    )
  const repository = repositoryPrefixOf(ucpNodes.find(node => node.version === version)?.image ?? '')
  const port = findControllerPort(names, facts)
  if (port === undefined)
    todo(['ucp'], 'controllerPort: no running UCP controller was found, so port 443 is assumed')
  const defaultSans = new Set([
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
  const sansByManager = managers
    .map(host => lookUpAnswer(factQuery(certificateNamesFact, host, { port: port ?? 443 }), facts)?.names)
    .filter(list => list !== undefined)
  // Keep only the certificate names that all managers have; the other names belong to a single host.
  const sans = [...new Set(sansByManager.flat())]
    .filter(name => !defaultSans.has(name) && sansByManager.every(list => list.includes(name)))
    .sort()
  if (sansByManager.length === 0)
    todo(
      ['ucp'],
      "sans: the names in UCP's certificate could not be read (this needs openssl on a manager); add the names of UCP's load balancer",
    )
  const podCidr = names
    .map(host => lookUpAnswer(queryPodRange(host, port ?? 443, admin), facts)?.podCidr)
    .find(range => range !== undefined)
  note(
    ['ucp'],
    `${podCidr === undefined ? 'podCidr, ' : ''}certificates, extraFlags and config were not read from the cluster: add them if runbook should manage them, or needs them to reinstall UCP`,
  )
  const licensed = managers.some(host => lookUpAnswer(storedLicenseQuery(host), facts))
  note(
    ['ucp'],
    licensed
      ? 'license: the cluster has a licence; name its file here if apply should reinstall a missing licence'
      : 'license: the cluster has no licence',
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
    ...(podCidr !== undefined && podCidr !== DEFAULT_POD_CIDR && { podCidr }),
  }
}

function draftDtrSection(
  cluster: DiscoveredCluster,
  replicas: readonly FoundReplica[],
  { todo, note }: PlaybookComments,
): DtrSection | undefined {
  const knownVersions = replicas.map(replica => replica.version).filter(text => text !== '')
  const versions = [...new Set(knownVersions)].sort(compareVersions)
  const version = versions.at(-1)
  if (version === undefined) return undefined
  if (versions.length > 1)
    todo(
      ['dtr', 'version'],
      `the replicas run DTR ${versions.join(' and ')}, as after an unfinished upgrade; the newest version is used here`,
    )
  const dtrSettings = findDtrSettings(cluster, replicas)
  const registered = dtrSettings?.replicas ?? {}
  const why =
    cluster.noLogin ??
    (dtrSettings?.code === undefined ? 'no replica answered' : `the registry answered ${dtrSettings.code}`)
  if (!dtrSettings?.host) todo(['dtr', 'externalUrl'], `DTR's external URL could not be read: ${why}`)
  const unknownIds = Object.keys(registered).filter(id => !replicas.some(replica => replica.id === id))
  for (const id of unknownIds)
    todo(
      ['dtr', 'replicas'],
      `DTR's database lists replica ${id}, which was not found on any reachable host: its host is unreachable, or the replica was destroyed without being removed from DTR`,
    )
  const repository = replicas.find(replica => replica.version === version)?.repository ?? ''
  note(
    ['dtr'],
    'certificates and extraFlags were not read from the cluster: add them if runbook should manage them',
  )
  return {
    version,
    ...(repository !== '' && repository !== cluster.publicRepository('dtr', version) && { repository }),
    externalUrl: `https://${dtrSettings?.host || 'dtr.example.com'}`,
    replicas: replicas.map(replica => {
      const httpPort = replica.httpPort ?? registered[replica.id]?.httpPort ?? 80
      const httpsPort = replica.httpsPort ?? registered[replica.id]?.httpsPort ?? 443
      if (!replica.running)
        todo(['dtr', 'replicas'], `replica ${replica.id} on ${replica.host} is not running`)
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
