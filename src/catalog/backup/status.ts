import { answerTo, type Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { swarmSays } from '../docker/preflight.ts'
import type { StatusRow } from '../product.ts'
import { askMember } from '../registry/facts.ts'
import { swarmIn } from '../swarm/swarmIn.ts'
import { newestBackup } from './wanted.ts'

/** Returns a status row for the newest backup set; none if the cluster is not installed yet. */
export function status(topology: Topology, facts: Facts): readonly StatusRow[] {
  const { registry } = topology
  const managers = swarmIn(topology)?.managers
  const isInstalled = managers
    ? managers.some(host => swarmSays(facts, host, 'state') === 'active')
    : registry?.hosts.some(host => answerTo(askMember(registry, host), facts))
  if (!isInstalled) return []
  const { isFresh, is, words } = newestBackup(topology, facts)
  const state = isFresh ? 'ok' : is === 'unknown' ? 'unknown' : 'degraded'
  return [{ item: 'backup', state, detail: words }]
}
