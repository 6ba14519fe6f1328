/** The advice that `runbook status` gives on starting a stopped cluster, and on reactivating drained or paused swarm nodes. */
import { isDtrGone } from './conditions.ts'
import type { Diagnosis } from './diagnosis.ts'
import type { Remedy } from './remedy.ts'

const listNodesBlockingReplicas = (d: Diagnosis) =>
  d.closedNodes.filter(({ replica }) => replica === 'blocked')

export function describeStart(d: Diagnosis): string {
  const hosts = listNodesBlockingReplicas(d).map(({ host }) => host)
  return `${hosts.length > 0 ? `make ${hosts.join(', ')} active in the swarm, then ` : ''}start anything that has stopped`
}

/**
 * Tells the user how to reactivate a drained or paused node.
 * The node may still be under maintenance, so runbook reactivates it automatically only if it blocks a DTR replica.
 */
export const activateAfterMaintenance: Remedy = {
  // A half-applied playbook edit, such as a Docker upgrade, may have drained the node. That case gets different advice.
  when: d => d.edit === undefined && d.closedNodes.length > listNodesBlockingReplicas(d).length,
  say(d) {
    const nodes = d.closedNodes.filter(({ replica }) => replica !== 'blocked')
    const commands = nodes.map(({ id }) => `\`docker node update --availability active ${id}\``)
    return `when the maintenance of ${nodes.map(({ host }) => host).join(', ')} is over, run on a manager: ${commands.join(', ')}`
  },
  isHint: true,
}

export const startCluster: Omit<Remedy, 'repair'> = {
  when: d => d.isAsleep && !isDtrGone(d),
  say: describeStart,
}
