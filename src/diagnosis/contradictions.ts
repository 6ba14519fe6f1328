/** Holds the record of what was applied against the healthy hosts, which an earlier version or a person may have changed since. */
import { getClusterSpec } from '../compile/clusterSpec.ts'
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

/** A value that a topology gives a member, and that can be read without a secret. */
interface Setting {
  readonly name: string
  readonly isSet: Check
  /** Passes while the member is healthy. Absent if damage or a repair also makes `isSet` fail. */
  readonly isHealthy?: Check
  /** True if a host keeps the setting after it has left, so that it does not show the host to be a member. */
  readonly outlastsMember?: true
}

const outlasting = (setting: Setting): Setting => ({ ...setting, outlastsMember: true })

const expecting = (query: FactRef, is: Json): Check => ({ ...query, is })

function defineSetting(name: string, query: FactRef, value: Json, whileHealthy?: Json): Setting {
  const isHealthy = whileHealthy === undefined ? undefined : expecting(query, whileHealthy)
  return { name, isSet: expecting(query, value), ...(isHealthy && { isHealthy }) }
}

function listNodeSettings(topology: Topology): readonly Setting[] {
  const { docker, ucp, swarm } = topology
  const { managers = [], workers = [] } = getClusterSpec(topology) ?? {}
  const settings = docker.hosts
    .map(host => engineQuery(topology, host))
    .map(query =>
      outlasting(defineSetting("the engine's version", query, { asWanted: true }, { running: true })),
    )
  for (const host of [...managers, ...workers]) {
    const role = { state: 'active', manager: managers.includes(host) }
    settings.push(defineSetting('its role', swarmQuery(host), role))
    if (ucp)
      settings.push(
        outlasting(defineSetting("UCP's version", ucpNodeQuery(host), { version: ucp.version }, {})),
      )
  }
  for (const [node, { labels, availability = 'active' }] of Object.entries(swarm?.nodes ?? {}))
    for (const manager of managers) {
      const labelsQuery = { ...nodeLabelsQuery(manager), args: { name: node } }
      const nodeQuery = buildNodeByNameCheck(manager, node, {})
      if (labels) settings.push(defineSetting(`the labels of ${node}`, labelsQuery, { labels }, {}))
      if (availability !== 'active')
        settings.push(defineSetting(`the availability of ${node}`, nodeQuery, { availability }, {}))
    }
  return settings
}

function listReplicaSettings({ dtr }: Topology): readonly Setting[] {
  if (!dtr) return []
  return dtr.replicas.flatMap(({ host, id, httpsPort }) => {
    const [query, running] = [dtrReplicaQuery({ host }), { [id]: { running: true } }]
    return [
      defineSetting("DTR's version", query, { [id]: { version: dtr.version } }, running),
      defineSetting("DTR's port", query, { [id]: { httpsPort } }, running),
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
      defineSetting("the registry's port", endpointQuery(host), { port: registry.port }, {}),
      defineSetting("the registry's version", memberQuery, { asWanted: true }, { serves: true }),
      ...digests.map(isSet => outlasting({ name: "the registry's files", isSet })),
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
      name: `the balancer's port for ${product}`,
      isSet: expecting(factQuery(listeningFact, host, { port }), { listening: true }),
      isHealthy: expecting(query, {}),
    }))
    return [
      defineSetting("the balancer's program", query, {}),
      ...ports,
      defineSetting("the balancer's configuration", query, { description }),
    ]
  })
}

const listSettings = (topology: Topology): readonly Setting[] =>
  [listNodeSettings, listReplicaSettings, listRegistrySettings, listBalancerSettings].flatMap(list =>
    list(topology),
  )

/** Lists the settings of a topology that another does not have. */
function listDifferingSettings(topology: Topology, other: Topology): readonly Setting[] {
  const ofOther = new Set(listSettings(other).map(({ isSet }) => canonicalJson(isSet)))
  return listSettings(topology).filter(({ isSet }) => !ofOther.has(canonicalJson(isSet)))
}

/** Returns the balancers that must show the record's shared address, if the playbook has another or none. */
function findAddressToConfirm({ loadBalancer: recorded }: Topology, { loadBalancer: written }: Topology) {
  if (recorded?.kind === 'external' || !recorded?.address) return undefined
  const { ip, routerId, interface: device } = recorded.address
  const other = written?.kind === 'external' ? undefined : written?.address
  if (other?.ip === ip && other.routerId === routerId && other.interface === device) return undefined
  // No fact tells the interface, so no balancer can confirm another one than the playbook's.
  return { ip, routerId, hosts: device === other?.interface ? recorded.hosts : [] }
}

export function listContradictionQueries(recorded: Topology, written: Topology): readonly FactRef[] {
  const settings = [...listDifferingSettings(recorded, written), ...listDifferingSettings(written, recorded)]
  const checks = settings.flatMap(({ isSet, isHealthy }) => [isSet, isHealthy ?? isSet])
  const balancers = findAddressToConfirm(recorded, written)?.hosts ?? []
  return [...checks.map(({ is: _, ...query }) => query), ...balancers.map(keepalivedQuery)]
}

/**
 * Explains why the recorded topology is not what runs: a healthy member lacks one of its settings, or has the playbook's
 * in its place. Settings in which the two agree are not looked at, since following the record makes no difference there.
 */
export function explainContradiction(
  recorded: Topology,
  written: Topology,
  facts: Facts,
): string | undefined {
  const ofRecord = listDifferingSettings(recorded, written)
  const isViolated = ({ isSet, isHealthy }: Setting): boolean =>
    !!isHealthy &&
    checkHolds(isHealthy, facts) &&
    contradictsExpectedJson(isSet.is, facts.get(factKey(isSet)))
  const isSetOnlyAsWritten = ({ name, isSet, isHealthy = isSet, outlastsMember }: Setting): boolean => {
    const counterparts = ofRecord.filter(one => one.name === name && one.isSet.host === isSet.host)
    if (outlastsMember && counterparts.length === 0) return false
    const isSetAsRecorded = counterparts.some(one => checkHolds(one.isSet, facts))
    return checkHolds(isHealthy, facts) && checkHolds(isSet, facts) && !isSetAsRecorded
  }
  const setting =
    ofRecord.find(isViolated) ?? listDifferingSettings(written, recorded).find(isSetOnlyAsWritten)
  if (setting) return `${setting.isSet.host} contradicts it in ${setting.name}`
  const address = findAddressToConfirm(recorded, written)
  const hasAddress = (host: HostName): boolean => {
    const { ip = '', routerId } = lookUpAnswer(keepalivedQuery(host), facts) ?? {}
    return isSameIp(ip, address?.ip ?? '') && routerId === address?.routerId
  }
  const isConfirmed = !address || address.hosts.some(hasAddress)
  return isConfirmed ? undefined : 'no balancer is seen to have its shared address'
}
