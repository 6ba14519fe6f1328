import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'

/** Finds a data centre whose outage would cost a cluster its quorum. Ignores setups with one data centre or fewer than three members. */
export function findSiteWhoseLossBreaksQuorum(
  topology: Topology,
  members: readonly HostName[],
): { readonly site: string; readonly count: number } | undefined {
  const sites = new Set(Object.values(topology.hosts).map(({ site }) => site))
  sites.delete(undefined)
  if (sites.size < 2 || members.length < 3) return undefined
  for (const site of sites) {
    const count = members.filter(member => topology.hosts[member]?.site === site).length
    if (site !== undefined && members.length - count <= members.length / 2) return { site, count }
  }
  return undefined
}
