import { canonicalJson } from '../plan/canonical.ts'
import { type Facts, lookUpAnswer } from '../plan/fact.ts'
import type { HostName, Step } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { swarmNodesQuery } from '../products/docker/swarmFacts.ts'
import { buildRemoveDeadNodesOp } from '../products/docker/forceNewCluster.ts'
import { buildNodeByIdCheck } from './apply/swarm/depart.ts'
import { getEffects } from '../products/stepEffects.ts'
import { getProperty } from '../os/text.ts'

const includesEqual = (list: readonly unknown[], wanted: unknown): boolean =>
  list.some(item => canonicalJson(item) === canonicalJson(wanted))

function mayGiveUpHost(step: Step, host: HostName, { roles }: Topology, facts: Facts): boolean {
  const { givesUp, removes } = getEffects(step)
  if (givesUp === undefined) return false
  if (removes !== 'node') return roles[givesUp]?.includes(host) === true
  const { host: manager, goal, run: ops } = step
  if (includesEqual(ops, buildRemoveDeadNodesOp(manager, host))) return true
  const managers = [manager, ...(roles['manager'] ?? [])]
  const nodes = managers.map(name => lookUpAnswer(swarmNodesQuery(name), facts)).find(Boolean)
  const cannotMapIdToHost = !nodes
  if (cannotMapIdToHost) return goal.some(({ args }) => getProperty(args, 'id') !== undefined)
  const expectsNodeToBeGone = (id: string) => includesEqual(goal, buildNodeByIdCheck(manager, id, null))
  return nodes.some(({ id, hostname }) => hostname === host && expectsNodeToBeGone(id))
}

/** Lists the lost hosts that the given recovery steps remove from the swarm or from DTR. */
export function listLostHostsRemovedBySteps(
  steps: readonly Step[],
  lostHosts: readonly HostName[],
  topology: Topology,
  facts: Facts,
): readonly HostName[] {
  return lostHosts.filter(host => steps.some(step => mayGiveUpHost(step, host, topology, facts)))
}
