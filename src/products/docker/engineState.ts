import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { engineFact } from './facts.ts'
import type { Node } from './nodeState.ts'
import { wasGivenUp } from './peers.ts'
import { swarmNodesQuery, swarmQuery, type Swarm } from './swarmFacts.ts'

export function listDockerPreflightQueries(topology: Topology): readonly FactRef[] {
  return topology.docker.hosts.flatMap(host => [engineQuery(topology, host), swarmQuery(host)])
}

export function engineQuery({ docker }: Pick<Topology, 'docker'>, host: HostName) {
  return factQuery(engineFact, host, { wanted: docker.version })
}

export function getSwarmField<Name extends keyof Swarm>(
  facts: Facts,
  host: HostName,
  name: Name,
): Swarm[Name] | undefined {
  return lookUpAnswer(swarmQuery(host), facts)?.[name]
}

/** Returns why a host's swarm node is out of service: locked, failed or still reconnecting. Otherwise returns undefined. */
export function getSwarmNodeOutageState(
  facts: Facts,
  host: HostName,
): 'locked' | 'error' | 'pending' | undefined {
  const state = getSwarmField(facts, host, 'state')
  if (state === 'locked' || state === 'error') return state
  if (state !== 'pending') return undefined
  const isKnownMember = collectNodeListsFromManagers(facts).some(nodes =>
    isHostInNodeList(nodes, facts, host),
  )
  return isKnownMember ? 'pending' : undefined
}

/** True if the host's attempt to join the swarm timed out and Docker is still retrying. Docker refuses new joins meanwhile. */
export function hasUnfinishedSwarmJoin(facts: Facts, host: HostName): boolean {
  if (getSwarmField(facts, host, 'state') !== 'pending' || getSwarmField(facts, host, 'nodeId') !== null)
    return false
  const nodeLists = collectNodeListsFromManagers(facts)
  return nodeLists.length > 0 && !nodeLists.some(nodes => isHostInNodeList(nodes, facts, host))
}

function isHostInNodeList(nodes: readonly Node[], facts: Facts, host: HostName): boolean {
  const id = getSwarmField(facts, host, 'nodeId')
  return nodes.some(node => (id ? node.id === id : node.hostname === host))
}

function collectNodeListsFromManagers(facts: Facts): readonly (readonly Node[])[] {
  const hosts = [...facts.keys()].flatMap(factKey => /^docker\.swarm@(\S+)$/.exec(factKey)?.[1] ?? [])
  return findManagersWithQuorum(hosts, facts).flatMap(host => {
    const nodes = lookUpAnswer(swarmNodesQuery(host), facts)
    return nodes ? [nodes] : []
  })
}

export function listAdviceForSwarmOutages(
  facts: Facts,
  hosts: readonly HostName[],
  section: 'ucp' | 'swarm' = 'ucp',
): readonly string[] {
  const locked = hosts.filter(host => getSwarmNodeOutageState(facts, host) === 'locked')
  const broken = hosts.filter(host => getSwarmNodeOutageState(facts, host) === 'error')
  const pending = hosts.filter(host => getSwarmNodeOutageState(facts, host) === 'pending')
  const unlockAdvice = `the swarm is locked on ${locked.join(', ')}: \`runbook recover ${section}-locked FILE\`, or type \`docker swarm unlock\` there`
  return [
    ...(locked.length > 0 ? [unlockAdvice] : []),
    ...broken.map(host => `the swarm on ${host} is in an error state: see \`journalctl -u docker\` there`),
    ...pending.map(host => `${host} is reconnecting to the swarm: check again in half a minute`),
  ]
}

/**
 * Returns the swarm managers that see a leader.
 * Leaves out managers that `docker swarm init --force-new-cluster` has dropped from the swarm.
 * They may see a leader too, but only one that they elected among themselves.
 */
export function findManagersWithQuorum(managers: readonly HostName[], facts: Facts): readonly HostName[] {
  const withQuorum = managers.filter(
    host => getSwarmField(facts, host, 'quorum') === true && !wasGivenUp(facts, host),
  )
  const listsAsManager = (observer: HostName, peer: HostName): boolean | undefined => {
    const nodes = lookUpAnswer(swarmNodesQuery(observer), facts)
    const peerId = getSwarmField(facts, peer, 'nodeId')
    return nodes && peerId ? nodes.some(node => node.id === peerId && node.role === 'manager') : undefined
  }
  const wasEvicted = (host: HostName): boolean =>
    withQuorum.some(peer => listsAsManager(peer, host) === false && listsAsManager(host, peer) === true)
  return withQuorum.filter(host => !wasEvicted(host))
}
