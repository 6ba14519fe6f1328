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

/** True if the step takes the host's node off the swarm's list, by its id or by its name. If no manager tells the ids, it may. */
function removesNode(step: Step, host: HostName, { roles }: Topology, facts: Facts): boolean {
  const { kind, host: manager, goal, run } = step
  const contains = (list: readonly unknown[], wanted: unknown): boolean =>
    list.some(one => canonicalJson(one) === canonicalJson(wanted))
  if (kind.endsWith('.forget')) return contains(run, buildRemoveDeadNodesOp(manager, host))
  if (!kind.endsWith('.strike')) return false
  const lists = [manager, ...(roles['manager'] ?? [])].map(one => lookUpAnswer(swarmNodesQuery(one), facts))
  const nodes = lists.find(Boolean)
  return (
    !nodes ||
    nodes.some(
      ({ id, hostname }) => hostname === host && contains(goal, buildNodeByIdCheck(manager, id, null)),
    )
  )
}

/** Lists those of the lost hosts that a recovery's steps remove from the swarm or from DTR. */
export function listHostsRemovedBy(
  steps: readonly Step[],
  lost: readonly HostName[],
  topology: Topology,
  facts: Facts,
): readonly HostName[] {
  const { roles } = topology
  const hasKind = (pattern: RegExp): boolean => steps.some(({ kind }) => pattern.test(kind))
  const isStruck = (host: HostName): boolean => steps.some(step => removesNode(step, host, topology, facts))
  const isDropped = (host: HostName): boolean =>
    (roles['manager']?.includes(host) === true && hasKind(/^docker\.refound$/)) ||
    (roles['dtr']?.includes(host) === true && hasKind(/^dtr\.(repair|remove)$/))
  return lost.filter(host => isStruck(host) || isDropped(host))
}
