import { type Finding, means } from '../findings/finding.ts'
import type { Facts } from '../plan/fact.ts'
import type { Topology } from '../playbook/topology.ts'
import { isWatched } from './machines.ts'
import { servesAlone } from './nextMove.ts'
import type { ClusterRecord } from './record.ts'
import { readRegistryMembers } from './registry.ts'

/**
 * Lets `runbook apply` run although a registry host that was declared lost has come back. This is normally an error.
 * We make it a warning if no other host serves clients, because `runbook apply` may be the only way to set up a new host.
 * `runbook repair` stops the returned host afterwards.
 */
export function tolerateReturnedMembers(
  findings: readonly Finding[],
  { topology, facts }: { readonly topology: Topology; readonly facts: Facts },
  record: ClusterRecord | undefined,
  nowMs: number,
): readonly Finding[] {
  const refusals = findings.filter(one => one.severity === 'error' && means(one, 'endsWithApply'))
  if (refusals.length === 0) return findings
  const group = readRegistryMembers({ topology, facts, lost: [] })
  const watched = record?.former?.filter(machine => isWatched(machine, nowMs)).map(({ name }) => name) ?? []
  const serving = group.members.filter(({ isWanted, state }) => !isWanted && state === 'up')
  const areNeeded =
    serving.length > 0 && serving.every(({ host }) => watched.includes(host) && servesAlone(group, host))
  return findings.map(finding =>
    areNeeded && refusals.includes(finding) ? { ...finding, severity: 'warning' } : finding,
  )
}
