/**
 * The hosts store the settings that runbook last applied. This file checks whether the healthy hosts really run with those
 * settings, because a person or an older runbook version may have changed the hosts since.
 */
import { getClusterSectionName, getClusterSpec } from '../compile/clusterSpec.ts'
import { listeningFact } from '../os/facts.ts'
import { canonicalJson } from '../plan/canonical.ts'
import { checkHolds, contradictsExpectedJson, isObject } from '../plan/check.ts'
import { factKey, factQuery, type Facts, lookUpAnswer } from '../plan/fact.ts'
import { isSameIp } from '../plan/ip.ts'
import type { Check, FactRef, HostName, Json } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { keepalivedQuery } from '../products/balancer/addressFacts.ts'
import { balancerQuery } from '../products/balancer/facts.ts'
import { isMainPool, listPools } from '../products/balancer/pools.ts'
import { renderBalancerConfig } from '../products/balancer/renderConfig.ts'
import { engineQuery } from '../products/docker/engineState.ts'
import { nodeLabelsQuery, swarmQuery } from '../products/docker/swarmFacts.ts'
import { dtrReplicaQuery } from '../products/dtr/queries.ts'
import { buildRegistryHostChecks } from '../products/registry/desiredState.ts'
import { registryMemberQuery } from '../products/registry/facts.ts'
import { endpointQuery } from '../products/registry/running.ts'
import { buildNodeByNameCheck } from '../products/swarm/checks.ts'
import { ucpNodeQuery } from '../products/ucp/facts.ts'
import { diagnoseHost } from './hosts.ts'
import { listCustomServices } from '../products/customServices/declared.ts'
import { healthQuery } from '../products/customServices/facts.ts'

/**
 * One expected setting of one host, such as its Docker version or DTR's port.
 * Only settings that can be read without a secret qualify.
 */
interface Setting {
  readonly name: string
  /** The playbook key or section from which the expected value comes, such as 'docker.version'. */
  readonly key: string
  readonly valueCheck: Check
  /**
   * Checks that the service is healthy. On a healthy host, a wrong value proves that the configuration is different.
   * Undefined if damage or a running repair could also explain a wrong value.
   */
  readonly healthCheck?: Check
  /** True if a host keeps this setting after it leaves the cluster. The setting then does not prove that the host is a member. */
  readonly staysAfterHostLeaves?: true
}

const lingering = (setting: Setting): Setting => ({ ...setting, staysAfterHostLeaves: true })

const toCheck = (query: FactRef, is: Json): Check => ({ ...query, is })

function defineSetting(key: string, name: string, query: FactRef, value: Json, healthSign?: Json): Setting {
  const healthCheck = healthSign === undefined ? undefined : toCheck(query, healthSign)
  return { key, name, valueCheck: toCheck(query, value), ...(healthCheck && { healthCheck }) }
}

function listNodeSettings(topology: Topology): readonly Setting[] {
  const { docker, ucp, swarm } = topology
  const { managers = [], workers = [] } = getClusterSpec(topology) ?? {}
  const engineQueries = docker.hosts.map(host => engineQuery(topology, host))
  const settings = engineQueries
    .map(query =>
      defineSetting(
        'docker.version',
        'the Docker Engine version',
        query,
        { asWanted: true },
        { running: true },
      ),
    )
    .map(lingering)
  for (const host of [...managers, ...workers]) {
    const role = { state: 'active', manager: managers.includes(host) }
    settings.push(defineSetting(getClusterSectionName(topology), 'the swarm role', swarmQuery(host), role))
    if (!ucp) continue
    const { version } = ucp
    settings.push(
      lingering(defineSetting('ucp.version', "UCP's version", ucpNodeQuery(host), { version }, {})),
    )
  }
  for (const [node, { labels, availability = 'active' }] of Object.entries(swarm?.nodes ?? {}))
    for (const manager of managers) {
      const labelsQuery = { ...nodeLabelsQuery(manager), args: { name: node } }
      const nodeQuery = buildNodeByNameCheck(manager, node, {})
      if (labels)
        settings.push(
          defineSetting('swarm.nodes', `the list of ${node}'s labels`, labelsQuery, { labels }, {}),
        )
      if (availability !== 'active')
        settings.push(
          defineSetting('swarm.nodes', `the availability of ${node}`, nodeQuery, { availability }, {}),
        )
    }
  return settings
}

function listReplicaSettings({ dtr }: Topology): readonly Setting[] {
  if (!dtr) return []
  return dtr.replicas.flatMap(({ host, id, httpsPort }) => {
    const query = dtrReplicaQuery({ host })
    const healthSign = { [id]: { running: true } }
    return [
      defineSetting('dtr.version', "DTR's version", query, { [id]: { version: dtr.version } }, healthSign),
      defineSetting('dtr.replicas', "DTR's port", query, { [id]: { httpsPort } }, healthSign),
    ]
  })
}

function listRegistrySettings(topology: Topology): readonly Setting[] {
  const { registry } = topology
  if (!registry) return []
  return registry.hosts.flatMap(host => {
    const checks = buildRegistryHostChecks(topology, registry, host)
    const digests = checks.filter(({ is }) => isObject(is) && 'sha256' in is)
    const memberQuery = registryMemberQuery(registry, host)
    return [
      defineSetting('registry.port', "the registry's port", endpointQuery(host), { port: registry.port }, {}),
      defineSetting(
        'registry.version',
        "the registry's version",
        memberQuery,
        { asWanted: true },
        { serves: true },
      ),
      ...digests.map(valueCheck =>
        lingering({ key: 'registry', name: "the registry's configuration", valueCheck }),
      ),
    ]
  })
}

function listBalancerSettings(topology: Topology): readonly Setting[] {
  const spec = topology.loadBalancer
  if (!spec || spec.kind === 'external') return []
  const { description } = renderBalancerConfig(topology, spec)
  const pools = listPools(topology).filter(isMainPool)
  return spec.hosts.flatMap(host => {
    const query = balancerQuery(spec.kind, host)
    const ports = pools.map(({ product, port }) => ({
      key: `loadBalancer.${product}`,
      name: `the load balancer's port for ${product}`,
      valueCheck: toCheck(factQuery(listeningFact, host, { port }), { listening: true }),
      healthCheck: toCheck(query, {}),
    }))
    return [
      defineSetting('loadBalancer.kind', 'the load balancer software', query, {}),
      ...ports,
      defineSetting('loadBalancer', "the load balancer's configuration", query, { description }),
    ]
  })
}

const listSettings = (topology: Topology): readonly Setting[] =>
  [listNodeSettings, listReplicaSettings, listRegistrySettings, listBalancerSettings].flatMap(list =>
    list(topology),
  )

function listSettingsOnlyInFirst(topology: Topology, other: Topology): readonly Setting[] {
  const ofOther = new Set(listSettings(other).map(({ valueCheck }) => canonicalJson(valueCheck)))
  return listSettings(topology).filter(({ valueCheck }) => !ofOther.has(canonicalJson(valueCheck)))
}

function findVirtualIp({ loadBalancer }: Topology) {
  if (loadBalancer?.kind === 'external' || !loadBalancer?.address) return undefined
  const { ip, routerId, interface: networkInterface } = loadBalancer.address
  return { ip, routerId, networkInterface, balancers: loadBalancer.hosts }
}

/** Returns the virtual IP that was last applied, if the playbook has changed or removed it. */
function findOldVirtualIp(lastApplied: Topology, playbook: Topology) {
  const [before, after] = [findVirtualIp(lastApplied), findVirtualIp(playbook)]
  const isUnchanged =
    before?.ip === after?.ip &&
    before?.routerId === after?.routerId &&
    before?.networkInterface === after?.networkInterface
  return isUnchanged ? undefined : before
}

/**
 * Lists the load balancers that we can ask whether the old virtual IP is still in use.
 * No query reports the IP's network interface, so the list is empty if the user has edited that interface.
 */
function listWitnessesOfOldVirtualIp(lastApplied: Topology, playbook: Topology): readonly HostName[] {
  const oldVirtualIp = findOldVirtualIp(lastApplied, playbook)
  if (!oldVirtualIp) return []
  const canBalancersSeeEdit = oldVirtualIp.networkInterface === findVirtualIp(playbook)?.networkInterface
  return canBalancersSeeEdit ? oldVirtualIp.balancers : []
}

export function listQueriesToTellWhichTopologyRuns(
  lastApplied: Topology,
  playbook: Topology,
): readonly FactRef[] {
  const settings = [
    ...listSettingsOnlyInFirst(lastApplied, playbook),
    ...listSettingsOnlyInFirst(playbook, lastApplied),
  ]
  const checks = settings.flatMap(({ valueCheck, healthCheck = valueCheck }) => [valueCheck, healthCheck])
  const balancersToAsk = listWitnessesOfOldVirtualIp(lastApplied, playbook)
  return [...checks.map(({ is: _expected, ...query }) => query), ...balancersToAsk.map(keepalivedQuery)]
}

function isWrongOnHealthyMember({ valueCheck, healthCheck }: Setting, facts: Facts): boolean {
  if (!healthCheck || !checkHolds(healthCheck, facts)) return false
  const { is: expectedAnswer } = valueCheck
  return contradictsExpectedJson(expectedAnswer, facts.get(factKey(valueCheck)))
}

/** Lists the playbook keys, such as 'dtr.version', for which a healthy host has a different version or port than expected. */
export function listViolatedKeys(topology: Topology, facts: Facts): readonly string[] {
  const violated = listSettings(topology).filter(setting => isWrongOnHealthyMember(setting, facts))
  // Changed node labels and drained nodes are not listed, because a repair simply reverts such manual changes.
  return [...new Set(violated.map(({ key }) => key))].filter(key => key !== 'swarm.nodes')
}

export interface Contradiction {
  readonly key: string
  readonly why: string
}

/**
 * Lists the evidence that the cluster does not run the configuration `candidate`.
 * The caller uses it to choose between two configurations, such as the last applied playbook and the current playbook.
 * Only the settings in which the two configurations differ are checked.
 */
export function listEvidenceAgainstTopology(
  candidate: Topology,
  alternative: Topology,
  facts: Facts,
): readonly Contradiction[] {
  const candidateSettings = listSettingsOnlyInFirst(candidate, alternative)
  const isInEffectInstead = (alternativeSetting: Setting): boolean => {
    const { name, valueCheck, healthCheck = valueCheck, staysAfterHostLeaves } = alternativeSetting
    const counterparts = candidateSettings.filter(
      one => one.name === name && one.valueCheck.host === valueCheck.host,
    )
    const mayBeMereLeftover = staysAfterHostLeaves && counterparts.length === 0
    if (mayBeMereLeftover || counterparts.some(one => checkHolds(one.valueCheck, facts))) return false
    return checkHolds(healthCheck, facts) && checkHolds(valueCheck, facts)
  }
  return [
    ...candidateSettings.filter(setting => isWrongOnHealthyMember(setting, facts)),
    ...listSettingsOnlyInFirst(alternative, candidate).filter(isInEffectInstead),
  ].map(({ key, name, valueCheck }) => ({ key, why: `${name} is different on ${valueCheck.host}` }))
}

/**
 * Reports that the virtual IP stored on the hosts may be out of date.
 * If the playbook has a different IP, we trust the stored IP only when a load balancer confirms that it still uses that IP.
 */
export function listDoubtsThatOldVirtualIpIsInUse(
  lastApplied: Topology,
  playbook: Topology,
  facts: Facts,
): readonly Contradiction[] {
  const oldVirtualIp = findOldVirtualIp(lastApplied, playbook)
  if (!oldVirtualIp) return []
  const hasOldVirtualIp = (host: HostName): boolean => {
    const { ip = '', routerId } = lookUpAnswer(keepalivedQuery(host), facts) ?? {}
    return isSameIp(ip, oldVirtualIp.ip) && routerId === oldVirtualIp.routerId
  }
  if (listWitnessesOfOldVirtualIp(lastApplied, playbook).some(hasOldVirtualIp)) return []
  return [{ key: 'loadBalancer.address', why: 'its shared IP address was not found on any load balancer' }]
}

/** Lists the queries that check whether the registry and the load balancer are installed on a host. A null result means no. */
export function listInstallationQueries({ registry, loadBalancer }: Topology, host: HostName) {
  const queries: FactRef[] = []
  if (registry?.hosts.includes(host)) queries.push(registryMemberQuery(registry, host))
  if (loadBalancer?.kind !== 'external' && loadBalancer?.hosts.includes(host))
    queries.push(balancerQuery(loadBalancer.kind, host))
  return queries
}

/** True if a host is known to have nothing of the cluster installed, like a new machine. */
export function isWiped(topology: Topology, facts: Facts, host: HostName): boolean {
  const { docker, registry } = topology
  const installationQueries = listInstallationQueries(topology, host)
  const isNothingInstalled = installationQueries.every(query => facts.get(factKey(query)) === null)
  const isSwarmNode = docker.hosts.includes(host) && !registry?.hosts.includes(host)
  if (isSwarmNode) return diagnoseHost(facts, host).is === 'empty' && isNothingInstalled
  if (installationQueries.length > 0) return isNothingInstalled
  const units = listCustomServices(topology).flatMap(service =>
    service.members
      .filter(member => member.host === host)
      .map(member => lookUpAnswer(healthQuery(service, member), facts)),
  )
  return units.length > 0 && units.every(unit => unit === null)
}
