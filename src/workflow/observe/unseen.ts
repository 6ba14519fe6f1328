import { findUnseenParts } from '../../diagnosis/unseen.ts'
import { createFinding, means } from '../../findings/finding.ts'
import { factKey } from '../../plan/fact.ts'
import { formatHostRanges } from '../../views/hostRanges.ts'
import type { ValidPlaybook } from './load.ts'
import type { Observation } from './observation.ts'

/** If the hosts gave no usable answers about the cluster's state, adds a warning about that to the plan of `runbook apply`. */
export function warnOfUnseenCluster(
  observation: Observation,
  { topology, without }: ValidPlaybook,
): Observation {
  const parts = findUnseenParts(topology, observation, [...without, ...observation.unreachable.keys()])
  const queries = parts.flatMap(part => part.queries)
  const [firstQuery] = queries
  if (firstQuery === undefined) return observation
  const hosts = [...new Set(queries.map(({ host }) => host))]
  const reason =
    observation.firstRound?.failureReasons.get(factKey(firstQuery)) ?? 'its answer was not usable'
  const names = parts.map(({ name }) => name).join(' and ')
  const message = `the state of ${names} is unknown: ${formatHostRanges(hosts)} gave no usable answer. For ${firstQuery.fact} on ${firstQuery.host}, ${reason}`
  const help = `check the load, Docker and the storage there, then try again${hosts.length === 1 ? `; or plan for the other hosts with --without ${firstQuery.host}` : ''}`
  // Show one warning about the unknown cluster state, in place of one for each failed query.
  // If a script runs this plan anyway, the safety checks refuse it once the hosts are locked.
  const others = observation.findings.filter(finding => !means(finding, 'queryFailed'))
  return { ...observation, findings: [createFinding('RB1148', [], message, help), ...others] }
}
