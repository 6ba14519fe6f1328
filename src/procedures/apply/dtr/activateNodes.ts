import { type ClosedNode, listClosedNodes } from '../../../diagnosis/closedNodes.ts'
import { pickPrimaryManager } from '../../../diagnosis/primaryManager.ts'
import { execOp } from '../../../os/steps.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { KindName } from '../../../plan/names.gen.ts'
import type { Step } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'

/** The kinds of steps that start DTR containers or DTR's installer on the hosts where the step's commands run. */
const STARTS_ON_OWN_HOSTS: readonly KindName[] = [
  'dtr.install',
  'dtr.join',
  'dtr.remove',
  'dtr.repair',
  'dtr.restart',
]
const RESTARTS_ALL_REPLICAS: readonly KindName[] = [
  'dtr.upgrade',
  'dtr.reconfigure',
  'dtr.balanceLogins',
  'dtr.login',
  'dtr.migrate',
]

function needsActiveNode({ kind, host: stepHost, run }: Step, { host, replica }: ClosedNode): boolean {
  if (kind === 'dtr.start') return host === stepHost && replica !== 'running'
  if (RESTARTS_ALL_REPLICAS.includes(kind)) return true
  const namesHost = host === stepHost || run.some(op => 'exec' in op && op.on === host)
  return namesHost && STARTS_ON_OWN_HOSTS.includes(kind)
}

/**
 * Makes each step activate a drained or paused node before it starts DTR's containers there.
 * The activation is not a separate step, so a node stays drained if its replica needs no work.
 */
export function withNodesActivated(
  steps: readonly Step[],
  topology: Topology,
  facts: Facts,
): readonly Step[] {
  const { ucp, dtr } = topology
  if (!ucp || !dtr) return steps
  const closed = listClosedNodes(topology, facts).filter(({ host }) =>
    dtr.replicas.some(one => one.host === host),
  )
  if (closed.length === 0) return steps
  const manager = pickPrimaryManager(ucp, facts)
  const describe = ({ host, state }: ClosedNode): string => `makes the ${state} node ${host} active first`
  const activate = ({ id }: ClosedNode) =>
    execOp(['docker', 'node', 'update', '--availability', 'active', id], 60, manager)
  return steps.map(step => {
    const { notes = [], run } = step
    // A recovery may pass in steps that have been through this function before. Do not activate their nodes twice.
    const nodes = closed.filter(node => needsActiveNode(step, node) && !notes.includes(describe(node)))
    if (nodes.length === 0) return step
    return { ...step, notes: [...notes, ...nodes.map(describe)], run: [...nodes.map(activate), ...run] }
  })
}
