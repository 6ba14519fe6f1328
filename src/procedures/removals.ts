import { canonicalJson } from '../plan/canonical.ts'
import { type Facts, lookUpAnswer } from '../plan/fact.ts'
import type { KindName } from '../plan/names.gen.ts'
import type { HostName, Step } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { swarmNodesQuery } from '../products/docker/swarmFacts.ts'
import { buildRemoveDeadNodesOp } from '../products/docker/forceNewCluster.ts'
import { buildNodeByIdCheck } from './apply/swarm/depart.ts'

/** The kinds of built-in steps whose purpose is to remove something, which their goals need not show. */
const REMOVING_KINDS: readonly KindName[] = [
  'swarm.forget',
  'swarm.strike',
  'swarm.strikeLeft',
  'ucp.forget',
  'ucp.strike',
  'ucp.strikeLeft',
  'ucp.sweep',
  'ucp.uninstall',
  'dtr.clear',
  'dtr.remove',
  'dtr.sweep',
  'registry.collect',
  'stack.prune',
  'stack.remove',
  'migrate.clear',
]

export function isRemoval({ kind }: Step): boolean {
  return REMOVING_KINDS.includes(kind)
}

const isRemovalByHostname = ({ kind }: Step): boolean => kind.endsWith('.forget')
const isRemovalByNodeId = ({ kind }: Step): boolean => kind.endsWith('.strike')

const includesEqual = (list: readonly unknown[], wanted: unknown): boolean =>
  list.some(item => canonicalJson(item) === canonicalJson(wanted))

function mayRemoveHostFromSwarm(step: Step, host: HostName, { roles }: Topology, facts: Facts): boolean {
  const { host: manager, goal, run: ops } = step
  if (isRemovalByHostname(step)) return includesEqual(ops, buildRemoveDeadNodesOp(manager, host))
  if (!isRemovalByNodeId(step)) return false
  const managers = [manager, ...(roles['manager'] ?? [])]
  const nodes = managers.map(name => lookUpAnswer(swarmNodesQuery(name), facts)).find(Boolean)
  const cannotMapIdToHost = !nodes
  if (cannotMapIdToHost) return true
  const expectsNodeToBeGone = (id: string) => includesEqual(goal, buildNodeByIdCheck(manager, id, null))
  return nodes.some(({ id, hostname }) => hostname === host && expectsNodeToBeGone(id))
}

/** Lists those of the lost hosts that a recovery's steps remove from the swarm or from DTR. */
export function listLostHostsRemovedBySteps(
  steps: readonly Step[],
  lostHosts: readonly HostName[],
  topology: Topology,
  facts: Facts,
): readonly HostName[] {
  const { manager: managers = [], dtr: dtrHosts = [] } = topology.roles
  const rebuildsSwarmFromOneManager = steps.some(({ kind }) => kind === 'docker.refound')
  const removesDtrReplicas = steps.some(({ kind }) => kind === 'dtr.repair' || kind === 'dtr.remove')
  return lostHosts.filter(
    host =>
      steps.some(step => mayRemoveHostFromSwarm(step, host, topology, facts)) ||
      (rebuildsSwarmFromOneManager && managers.includes(host)) ||
      (removesDtrReplicas && dtrHosts.includes(host)),
  )
}
