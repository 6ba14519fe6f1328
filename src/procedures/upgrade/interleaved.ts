import { usedHosts } from '../../compile/usedHosts.ts'
import { readDtrMembership } from '../../diagnosis/dtrMembers.ts'
import { findOutdatedEngineHosts } from '../../diagnosis/outdatedEngines.ts'
import { getUcpVersion } from '../../diagnosis/ucpNodes.ts'
import { isObject } from '../../plan/check.ts'
import { mapValues } from '../../plan/collections.ts'
import { lookUpAnswer, factKey, type Facts } from '../../plan/fact.ts'
import type { Json, FactRef } from '../../plan/step.ts'
import { compareVersions, coversVersion } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { VersionCombination } from '../../products/compatibility.ts'
import { engineQuery } from '../../products/docker/engineState.ts'
import { dtrReplicaQuery, asDtrTopology } from '../../products/dtr/queries.ts'
import { findDtrUpgradePath } from '../../products/dtr/upgradePath.ts'
import { ucpNodeQuery } from '../../products/ucp/facts.ts'
import { findUcpUpgradePath } from '../../products/ucp/upgradePath.ts'
import {
  followsPreferredUpgradeOrder,
  type ComponentUpgrade,
  type UpgradeOrder,
  searchUpgradeOrder,
  type RemainingVersions,
} from './order.ts'

/** An upgrade that alternates between Docker Engine, UCP and DTR to keep their versions compatible throughout. */
export interface InterleavedUpgrade {
  readonly upgrades: readonly ComponentUpgrade[]
  readonly facts: Facts
}

export function planInterleavedUpgrade(topology: Topology, facts: Facts): InterleavedUpgrade | undefined {
  const order = findUpgradeOrder(topology, facts)
  if (order?.kind !== 'found' || followsPreferredUpgradeOrder(order.upgrades)) return undefined
  return {
    upgrades: order.upgrades,
    facts: order.upgrades.reduce(
      (forecast, upgrade) => forecastFactsAfter(topology, forecast, upgrade),
      facts,
    ),
  }
}

/** Returns the order in which to upgrade Docker Engine, UCP and DTR; undefined without UCP or an upgrade path. */
export function findUpgradeOrder(topology: Topology, facts: Facts): UpgradeOrder | undefined {
  const { ucp, docker } = topology
  const nodes = [...(ucp?.managers ?? []), ...(ucp?.workers ?? [])]
  const ucpVersions = nodes.flatMap(host => getUcpVersion(host, facts) ?? []).sort(compareVersions)
  const [from] = ucpVersions
  if (!ucp || from === undefined) return undefined
  const dtrTopology = asDtrTopology(topology)
  const registry = dtrTopology && readDtrMembership(dtrTopology, facts)
  const engines = nodes
    .flatMap(host => lookUpAnswer(engineQuery(topology, host), facts)?.version ?? [])
    .map(stripBuildSuffix)
    .sort(compareVersions)
  const [engine] = engines
  const ucpPath = findUcpUpgradePath(from, ucp.version, ucpVersions.at(-1))
  const dtrPath =
    dtrTopology && registry?.version !== undefined
      ? findDtrUpgradePath(registry.version, dtrTopology.dtr.version, registry.newest)
      : ({ kind: 'hops', versions: [] } as const)
  if (engine === undefined || ucpPath.kind !== 'hops' || dtrPath.kind !== 'hops') return undefined
  const current: VersionCombination = {
    engine,
    ucp: from,
    ...(registry?.version !== undefined && { dtr: registry.version }),
  }
  const upgradesEngine = docker.install !== undefined && findOutdatedEngineHosts(topology, facts).length > 0
  const intermediateEngines = (docker.through ?? []).map(stopover => stopover.version)
  const remaining: RemainingVersions = {
    engine: upgradesEngine
      ? [...intermediateEngines.filter(version => compareVersions(version, engine) > 0), docker.version]
      : [],
    ucp: ucpPath.versions,
    dtr: dtrPath.versions,
  }
  return searchUpgradeOrder(current, remaining)
}

function stripBuildSuffix(version: string): string {
  return version.replace(/[+~-].*$/, '')
}

export function forecastFactsAfter(
  topology: Topology,
  facts: Facts,
  { component, to }: ComponentUpgrade,
): Facts {
  const forecast = new Map<string, Json>(facts)
  const updateFact = (query: FactRef, update: (answer: { readonly [key: string]: Json }) => Json) => {
    const answer = facts.get(factKey(query))
    if (isObject(answer)) forecast.set(factKey(query), update(answer))
  }
  if (component === 'engine')
    for (const host of topology.docker.hosts)
      updateFact(engineQuery(topology, host), answer => ({
        ...answer,
        version: to,
        asWanted: coversVersion(topology.docker.version, to),
      }))
  if (component === 'ucp')
    for (const host of [...(topology.ucp?.managers ?? []), ...(topology.ucp?.workers ?? [])])
      updateFact(ucpNodeQuery(host), answer => ({ ...answer, version: to }))
  if (component === 'dtr')
    for (const host of usedHosts(topology))
      updateFact(dtrReplicaQuery({ host }), replicas =>
        mapValues(replicas, replica =>
          isObject(replica) && 'version' in replica && replica['version'] !== ''
            ? { ...replica, version: to }
            : replica,
        ),
      )
  return forecast
}
