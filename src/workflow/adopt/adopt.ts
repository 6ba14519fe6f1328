import { fetchAndMaskSecrets } from '../../adapters/secrets/secrets.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { findSwarmOutage } from '../../procedures/apply/swarm/nodeFindings.ts'
import { getProperty } from '../../os/text.ts'
import { factKey, type Facts } from '../../plan/fact.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import type { Draft } from '../../playbook/draft.ts'
import type { HostSpec, SshDefaults } from '../../playbook/generated/schema.gen.ts'
import { getVendorImageRepository } from '../../playbook/images.ts'
import { resolvePlaybook, EMPTY_RESOLVE_CONTEXT } from '../../playbook/resolve.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listBalancerConfigQueries } from '../../procedures/adopt/balancer.ts'
import { draftClusterPlaybook } from '../../procedures/adopt/draft.ts'
import { listQueriesForSwarmWithoutUcp } from '../../procedures/adopt/plainSwarm.ts'
import {
  type Admin,
  listFirstQueries,
  listNodeDiscoveryQueries,
  listSwarmNodes,
  listProductQueries,
} from '../../procedures/adopt/questions.ts'
import {
  listFolderQueries,
  hasOpenRegistry,
  draftRegistryPlaybook,
  listRegistryQueries,
} from '../../procedures/adopt/registry.ts'
import { products } from '../../procedures/catalog/products.ts'
import { loadSettingsReader } from '../../products/registry/settings.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { openSessions, type Runtime } from '../../run/runtime.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { connectRuntime } from '../observe/connect.ts'
import { type Connection, disconnectAfter, disposable } from '../observe/hostSessions.ts'
import { listComposeFiles } from './composeFiles.ts'

export interface AdoptOptions {
  readonly address: string
  readonly ssh: SshDefaults
  readonly admin: Admin
  /** The playbook's name. Defaults to the name of the last run in the manager's audit log. */
  readonly name?: string
  /** Load balancers outside the swarm, as a map from host name to address. */
  readonly balancers?: { readonly [name: HostName]: string }
  /** The folder of the new playbook; `file:` references are relative to this folder. */
  readonly folder: string
  readonly head: readonly string[]
}

export type RuntimeFactory = (
  topology: Pick<Topology, 'hosts' | 'ssh'>,
  secret: (reference: string) => string,
) => Runtime

export function createReadOnlyRuntimeFactory(folder: string, io: Io): RuntimeFactory {
  return ({ hosts, ssh }, secret) => connectRuntime({ hosts, ssh, folder, products, secret, may: 'look', io })
}

/**
 * Discovers a running cluster from one manager and drafts a playbook for it. Only reads from the hosts.
 * @throws CommandError if the host is unreachable or is not a manager
 */
export async function adoptCluster(
  options: AdoptOptions,
  createRuntime: RuntimeFactory,
  io: Io,
): Promise<Draft> {
  const login = await tryReadAdminPassword(options, io)
  await loadSettingsReader()
  const connect: ConnectToHosts = hosts => {
    const topology = resolveHostsViaMinimalPlaybook(hosts, options.ssh)
    const runtime = createRuntime(topology, login.secret)
    return disposable({ runtime, sessions: openSessions(topology.hosts, runtime.connect) })
  }
  const first = await readFirstHost(options.address, connect)
  const nodes = listSwarmNodes(options.address, first.facts)
  if (nodes === undefined) {
    const hasRegistry = hasOpenRegistry(options.address, first.facts)
    if (hasRegistry === true) return adoptRegistry(options, first, connect)
    if (hasRegistry === undefined)
      throw new CommandError(
        'refused',
        `${options.address} has a registry, but its configuration could not be read`,
        'the SSH user must be able to read /etc/docker/registry/config.yml (try --sudo nopasswd), and the file must be valid YAML',
      )
    throw createNotManagerError(options.address, first.facts)
  }
  const ownNodeId = getProperty(
    first.facts.get(factKey({ fact: 'docker.swarm', host: options.address })),
    'nodeId',
  )
  // For the manager that runbook connected to, keep the address that the user gave. For the other nodes, use the addresses
  // that Docker Swarm reports.
  const nodeHosts = nodes
    .filter(node => node.os.toLowerCase() !== 'windows')
    .map((node): [HostName, HostSpec] => [
      node.hostname,
      { address: node.id === ownNodeId ? options.address : (node.address ?? node.hostname) },
    ])
  const balancers = Object.entries(options.balancers ?? {})
  const balancerHosts = balancers.map(([name, address]): [HostName, HostSpec] => [name, { address }])
  const allHosts = Object.fromEntries([...nodeHosts, ...balancerHosts])
  const names = nodeHosts.map(([name]) => name)
  await using connection = connect(allHosts)
  const { runtime, sessions } = connection
  const read = (...queries: readonly FactRef[]) => readFactsFromHosts(queries, runtime, sessions)
  const balancerQueries = listBalancerConfigQueries(balancers.map(([name]) => name))
  const nodeState = await read(...listNodeDiscoveryQueries(names), ...balancerQueries)
  const reachableNames = names.filter(name => !nodeState.unreachable.has(name))
  const admin = login.why === undefined ? options.admin : undefined
  const productState = await read(
    ...listProductQueries(reachableNames, nodeState.facts, admin),
    ...listQueriesForSwarmWithoutUcp(reachableNames, nodeState.facts),
  )
  return draftClusterPlaybook({
    ...choosePlaybookName(options, first.nameInAuditLog),
    ssh: options.ssh,
    nodes,
    balancers: options.balancers ?? {},
    unreachable: Object.fromEntries(
      [...nodeState.unreachable].map(([host, error]) => [host, sanitizeOutput(error.message)]),
    ),
    admin: options.admin,
    ...(login.why !== undefined && { noLogin: login.why }),
    facts: new Map([...first.facts, ...nodeState.facts, ...productState.facts]),
    composeFiles: listComposeFiles(options.folder),
    publicRepository: getVendorImageRepository,
    head: options.head,
  })
}

type HostSpecs = { readonly [name: HostName]: HostSpec }
type ConnectToHosts = (hosts: HostSpecs) => Connection & AsyncDisposable

interface FirstHost {
  readonly facts: Facts
  readonly nameInAuditLog: string | undefined
}

async function readFirstHost(address: string, connect: ConnectToHosts): Promise<FirstHost> {
  const queries = [...listFirstQueries(address), ...listRegistryQueries(address)]
  await using connection = connect({ [address]: { address } })
  const { runtime, sessions } = connection
  const { facts, unreachable } = await readFactsFromHosts(queries, runtime, sessions)
  const [error] = unreachable.values()
  if (error) throw new CommandError('unreachable', sanitizeOutput(error.message), sanitizeOutput(error.help))
  const session = await sessions.to(address)
  return { facts, nameInAuditLog: findNameInAuditLog(await session.audit?.(AUDIT_LOG_LINES)) }
}

/** Drafts the playbook of a running open-source registry, by querying one of its hosts and its load balancers. */
async function adoptRegistry(
  options: AdoptOptions,
  first: FirstHost,
  connect: ConnectToHosts,
): Promise<Draft> {
  const { address, balancers = {} } = options
  const balancerHosts = Object.entries(balancers).map(([name, ip]) => [name, { address: ip }] as const)
  const allHosts = { [address]: { address }, ...Object.fromEntries(balancerHosts) }
  const queries = [
    ...listFolderQueries(address, first.facts),
    ...listBalancerConfigQueries(Object.keys(balancers)),
  ]
  const asked = await disconnectAfter(connect(allHosts), ({ runtime, sessions }) =>
    readFactsFromHosts(queries, runtime, sessions),
  )
  return draftRegistryPlaybook({
    ...choosePlaybookName(options, first.nameInAuditLog),
    ssh: options.ssh,
    address,
    balancers,
    facts: new Map([...first.facts, ...asked.facts]),
    head: options.head,
  })
}

function choosePlaybookName(
  { name, address }: AdoptOptions,
  nameInAuditLog: string | undefined,
): { readonly name: string; readonly nameFrom: string } {
  if (name !== undefined) return { name, nameFrom: 'the name that you gave' }
  if (nameInAuditLog !== undefined)
    return { name: nameInAuditLog, nameFrom: `the name that runbook last used on ${address}` }
  return {
    name: 'cluster',
    nameFrom: 'a default name, since runbook has not run on this host before; change it as you like',
  }
}

const AUDIT_LOG_LINES = 50

/** Reads the cluster administrator's password. If it is unreadable, returns the reason instead of throwing. */
async function tryReadAdminPassword(
  { admin, folder }: AdoptOptions,
  io: Io,
): Promise<{ readonly secret: (reference: string) => string; readonly why?: string }> {
  try {
    return { secret: await fetchAndMaskSecrets([admin.password.secret], { env: io.env, folder }) }
  } catch (error) {
    if (!(error instanceof CommandError)) throw error
    const loginSkipReason = `the login was skipped, because ${admin.password.secret} could not be read`
    return { secret: await fetchAndMaskSecrets([], { env: io.env, folder }), why: loginSkipReason }
  }
}

function resolveHostsViaMinimalPlaybook(hosts: HostSpecs, ssh: SshDefaults): Pick<Topology, 'hosts' | 'ssh'> {
  return resolvePlaybook(
    { runbook: 1, name: 'found', ssh, hosts, docker: { version: '19.03' } },
    EMPTY_RESOLVE_CONTEXT,
  ).topology
}

function findNameInAuditLog(log = ''): string | undefined {
  const clusterNames = log.split('\n').map(line => /"name":"([A-Za-z0-9][A-Za-z0-9._-]*)"/.exec(line)?.[1])
  return clusterNames.findLast(name => name !== undefined)
}

function createNotManagerError(address: string, facts: Facts): CommandError {
  const swarm = facts.get(factKey({ fact: 'docker.swarm', host: address }))
  if (getProperty(swarm, 'manager') === true)
    return new CommandError(
      'refused',
      `${address} is a manager, and its swarm has no leader: the list of nodes cannot be read`,
      'first bring back enough managers for a quorum',
    )
  const state = getProperty(swarm, 'state')
  const advice = findSwarmOutage(facts, address, 'ucp')?.help
  if (advice !== undefined)
    return new CommandError(
      'refused',
      `the swarm on ${address} is ${state === 'locked' || state === 'pending' ? state : 'in error'}: the list of nodes cannot be read`,
      `${advice}; or name another manager: --from ssh://USER@MANAGER`,
    )
  return new CommandError(
    'usage',
    `${address} is not a swarm manager${typeof state === 'string' ? ` (Docker reports: ${state === 'active' ? 'a worker' : state})` : ''}`,
    'name a manager: --from ssh://USER@MANAGER',
  )
}
