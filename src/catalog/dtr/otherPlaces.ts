import { answerTo, type Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import { findReplicas } from '../recover/sleeping.ts'
import { mayHaveRegistry } from '../ucp/atOdds.ts'
import { nodesSeen } from '../ucp/leavers.ts'
import type { Changes } from './changes.ts'
import { isWell } from './clusterStatus.ts'
import { find } from './find.ts'
import { askCluster, askReplica, askSettings, type Wanted } from './questions.ts'

/**
 * None of the playbook's hosts carries a registry, and the swarm has the network of one, or nobody could tell: it may run on nodes that were not
 * asked, and an empty one would be installed beside it, on the same storage.
 */
export function onOtherNodes(
  { topology, ucp }: Wanted,
  { census }: Changes,
  facts: Facts,
): readonly Finding[] {
  if (census.database !== 'silent' || census.carried.length > 0) return []
  // Its replicas may be on the disks of stopped engines, which RB1101 is about.
  if (findReplicas(topology, facts).length > 0) return []
  const others = nodesSeen(ucp, facts).filter(({ hostname }) => topology.hosts[hostname] === undefined)
  if (others.length === 0 || !mayHaveRegistry(ucp, facts)) return []
  return [
    find(
      'RB0888',
      ['dtr', 'replicas'],
      `a registry may run on ${others.map(({ hostname }) => hostname).join(', ')}, which the playbook does not name: an empty one would be installed`,
      "put one of its hosts and that host's replica back in place of a new one: the others join through it, and a second apply can replace it; if no registry is left: docker network rm dtr-ol on a manager",
    ),
  ]
}

/** Replicas run, and listen at none of the ports that the playbook has for them: they move one after another, through one that is asked. */
export function onOtherPorts({ dtr }: Wanted, { census }: Changes, facts: Facts): readonly Finding[] {
  if (census.database !== 'silent') return []
  const running = dtr.replicas.flatMap(one => {
    const seen = answerTo(askReplica(one), facts)?.[one.id]
    return seen?.running ? [{ ...one, now: seen.httpsPort ?? one.httpsPort }] : []
  })
  // One that is where it should be and does not answer is another story.
  if (running.length === 0 || running.some(one => one.now === one.httpsPort)) return []
  const help =
    dtr.replicas.length === 1
      ? 'write the port that it has; a registry of one replica is moved by hand: `reconfigure --replica-https-port`'
      : 'write the port that it has for one of them, apply, then the new one for that as well'
  return [
    find(
      'RB0817',
      ['dtr', 'replicas'],
      `replicas run (${running.map(({ host, now }) => `${host} at ${now}`).join(', ')}), and none of them listens where the playbook says`,
      help,
    ),
  ]
}

/** A planned replica whose id is that of a member on another host: it would be refused as known, or that member taken for a ghost. */
export function elsewhere(wanted: Wanted, { census }: Changes, facts: Facts): readonly Finding[] {
  const { witness, carried } = census
  if (!witness) return []
  const placed = answerTo(askSettings(wanted, witness), facts)?.replicas
  const members = answerTo(askCluster(wanted, witness), facts)?.members
  return wanted.dtr.replicas.flatMap(({ host, id }, i) => {
    const seen = carried.filter(one => one.id === id && one.containers > 0)
    const now = seen.length > 0 ? seen[0]?.host : isWell(members?.[id]) && placed?.[id]?.node
    if (!now || seen.some(one => one.host === host) || now === host) return []
    return [
      find(
        'RB0874',
        ['dtr', 'replicas', i],
        `replica ${id} is on ${now}, the playbook wants it on ${host}`,
        `delete its id there and name ${id} under 'absent: {replicas: […]}': a new one joins on ${host}, then the old one goes`,
        host,
      ),
    ]
  })
}
