import type { ClusterSpec } from '../../../compile/clusterSpec.ts'
import { isNodeIdStaleForHost, listSwarmNodes } from '../../../diagnosis/swarmNodes.ts'
import { stepDefaults, execOp } from '../../../os/steps.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { HostName, Step, StepId } from '../../../plan/step.ts'
import type { Node } from '../../../products/docker/nodeState.ts'
import { buildHasQuorumCheck } from '../../../products/docker/swarmChecks.ts'
import { buildSwarmManagerChecks, buildSwarmWorkerChecks } from '../../../products/swarm/checks.ts'
import { buildDemoteNodeStep, buildNodeByIdCheck } from './depart.ts'

const SECTION = 'Swarm managers'

export function indexCurrentSwarmNodesByHostname(
  spec: ClusterSpec,
  facts: Facts,
): ReadonlyMap<HostName, Node> {
  const current = listSwarmNodes(spec, facts).filter(
    ({ hostname, id }) => !isNodeIdStaleForHost(facts, hostname, id),
  )
  return new Map(current.map(node => [node.hostname, node]))
}

export function buildPromoteWorkerStep(
  { hostname: host, id }: Node,
  primaryManager: HostName,
  needs: readonly StepId[],
): Step {
  const roleChangeOp = (verb: string) => execOp(['docker', 'node', verb, id], 60, primaryManager)
  return {
    ...stepDefaults,
    id: `swarm.promote@${host}`,
    kind: 'swarm.promote',
    title: `Promote the worker ${host} to a manager`,
    section: SECTION,
    host,
    needs,
    // Wait up to a minute for the node to become ready, because Docker may have just been started on it.
    requires: [
      buildHasQuorumCheck(primaryManager),
      { ...buildNodeByIdCheck(primaryManager, id, { state: 'ready' }), withinSeconds: 60 },
    ],
    goal: buildSwarmManagerChecks(host, primaryManager),
    run: [roleChangeOp('promote')],
    withinSeconds: 300,
    takes: { p50Seconds: 5, p90Seconds: 60 },
    undo: {
      goal: buildSwarmWorkerChecks(host, primaryManager),
      run: [roleChangeOp('demote')],
      withinSeconds: 120,
    },
  }
}

export function buildDemoteToWorkerStep(
  { hostname: host, id }: Node,
  primaryManager: HostName,
  managers: readonly HostName[],
  needs: readonly StepId[],
): Step {
  const node = { id, name: host, manager: true, alive: true, host, why: 'unwanted' } as const
  const step = buildDemoteNodeStep({ product: 'swarm', primaryManager, managers }, node, SECTION)
  return {
    ...step,
    needs,
    title: `Demote the manager ${host} to a worker`,
    goal: [...step.goal, ...buildSwarmWorkerChecks(host, primaryManager)],
  }
}
