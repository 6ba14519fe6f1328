import { lookUpAnswer, factKey, type Facts } from '../../plan/fact.ts'
import type { Json } from '../../plan/step.ts'
import { compareVersions, coversVersion } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import { askEngine } from '../docker/preflight.ts'
import { findOutdatedEngineHosts } from '../docker/upgrade.ts'
import { dtrUpgradePath } from '../dtr/upgradePath.ts'
import { observeMembership } from '../dtr/members.ts'
import { askReplica, asDtrTopology } from '../dtr/questions.ts'
import { askUcpNode, getUcpVersion } from '../ucp/facts.ts'
import { findUcpUpgradePath } from '../ucp/hops.ts'
import { usedHosts } from '../usedHosts.ts'
import {
  followsPreferredUpgradeOrder,
  type ComponentUpgrade,
  type UpgradeOrder,
  searchUpgradeOrder,
  type RemainingVersions,
} from './order.ts'
import type { VersionCombination } from './rules.ts'

/** An upgrade that alternates between engine, UCP and DTR to keep their versions compatible at every stage. */
export interface InterleavedUpgrade {
  readonly moves: readonly ComponentUpgrade[]
  /** The facts expected after the upgrade. */
  readonly facts: Facts
}

export function planInterleavedUpgrade(topology: Topology, facts: Facts): InterleavedUpgrade | undefined {
  const order = findUpgradeOrder(topology, facts)
  if (order?.kind !== 'moves' || followsPreferredUpgradeOrder(order.moves)) return undefined
  return {
    moves: order.moves,
    facts: order.moves.reduce((predicted, upgrade) => predictFactsAfter(topology, predicted, upgrade), facts),
  }
}

/** Returns the order of upgrades to the playbook's versions; undefined if UCP is not running or no path exists. */
export function findUpgradeOrder(topology: Topology, facts: Facts): UpgradeOrder | undefined {
  const { ucp, docker } = topology
  const nodes = [...(ucp?.managers ?? []), ...(ucp?.workers ?? [])]
  const running = nodes.flatMap(host => getUcpVersion(host, facts) ?? []).sort(compareVersions)
  const [from] = running
  if (!ucp || from === undefined) return undefined
  const dtrTopology = asDtrTopology(topology)
  const registry = dtrTopology && observeMembership(dtrTopology, facts)
  const engines = nodes
    .flatMap(host => lookUpAnswer(askEngine(topology, host), facts)?.version ?? [])
    .map(stripBuildSuffix)
    .sort(compareVersions)
  const [engine] = engines
  const ucpWay = findUcpUpgradePath(from, ucp.version, running.at(-1))
  const dtrWay =
    dtrTopology && registry?.version !== undefined
      ? dtrUpgradePath(registry.version, dtrTopology.dtr.version, registry.newest)
      : ({ kind: 'hops', versions: [] } as const)
  if (engine === undefined || ucpWay.kind !== 'hops' || dtrWay.kind !== 'hops') return undefined
  const current: VersionCombination = {
    engine,
    ucp: from,
    ...(registry?.version !== undefined && { dtr: registry.version }),
  }
  const upgradesEngine = docker.install !== undefined && findOutdatedEngineHosts(topology, facts).length > 0
  const through = (docker.through ?? []).map(stopover => stopover.version)
  const ways: RemainingVersions = {
    engine: upgradesEngine
      ? [...through.filter(version => compareVersions(version, engine) > 0), docker.version]
      : [],
    ucp: ucpWay.versions,
    dtr: dtrWay.versions,
  }
  return searchUpgradeOrder(current, ways)
}

/** Strips the build suffix, such as '+dfsg1' in '20.10.24+dfsg1'. */
function stripBuildSuffix(version: string): string {
  return version.replace(/[+~-].*$/, '')
}

/** Returns the facts with the versions that are expected after one upgrade. */
export function predictFactsAfter(topology: Topology, facts: Facts, { part, to }: ComponentUpgrade): Facts {
  const predicted = new Map<string, Json>(facts)
  const updateFact = (
    question: Parameters<typeof factKey>[0],
    make: (answer: { readonly [key: string]: Json }) => Json,
  ) => {
    const answer = facts.get(factKey(question))
    if (answer !== null && typeof answer === 'object' && !Array.isArray(answer))
      predicted.set(factKey(question), make(answer as { readonly [key: string]: Json }))
  }
  if (part === 'engine')
    for (const host of topology.docker.hosts)
      updateFact(askEngine(topology, host), answer => ({
        ...answer,
        version: to,
        asWanted: coversVersion(topology.docker.version, to),
      }))
  if (part === 'ucp')
    for (const host of [...(topology.ucp?.managers ?? []), ...(topology.ucp?.workers ?? [])])
      updateFact(askUcpNode(host), answer => ({ ...answer, version: to }))
  if (part === 'dtr')
    for (const host of usedHosts(topology))
      updateFact(askReplica({ host }), replicas =>
        Object.fromEntries(
          Object.entries(replicas).map(([id, replica]) => [
            id,
            typeof replica === 'object' &&
            replica !== null &&
            'version' in replica &&
            replica['version'] !== ''
              ? { ...replica, version: to }
              : replica,
          ]),
        ),
      )
  return predicted
}
