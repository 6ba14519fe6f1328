import { listClusterManagers } from '../../compile/clusterSpec.ts'
import { execOp } from '../../os/steps.ts'
import type { HostName, Plan, Step, StepId } from '../../plan/step.ts'
import { getWorkOfId } from '../../plan/stepId.ts'
import type { Topology } from '../../playbook/topology.ts'
import { giveUpScript } from './scripts.ts'

const listDtrHosts = ({ dtr }: Topology) => dtr?.replicas.map(replica => replica.host) ?? []

/**
 * A step can run several commands. `argOfRebuildCommand` is an argument that identifies the command that rebuilds the cluster.
 */
type ClusterRebuild = { argOfRebuildCommand: string; listOldMembers: typeof listClusterManagers }

/** The kinds of steps that rebuild a cluster from one surviving member. */
const clusterRebuildsByStepKind: Record<string, ClusterRebuild> = {
  'docker.refound': { argOfRebuildCommand: 'runbook-docker-refound', listOldMembers: listClusterManagers },
  'restore.swarm': { argOfRebuildCommand: 'runbook-restore-swarm', listOldMembers: listClusterManagers },
  'dtr.repair': { argOfRebuildCommand: 'emergency-repair', listOldMembers: listDtrHosts },
  'restore.dtr': { argOfRebuildCommand: 'runbook-dtr-restore', listOldMembers: listDtrHosts },
}

/** True if the step rebuilds a cluster from one member. Once such a step has started, the old members must stay switched off. */
export function startsNewCluster(step: StepId): boolean {
  // Journal events have no step kind, so take the kind from the step's id, which is KIND@HOST.
  return Object.hasOwn(clusterRebuildsByStepKind, getWorkOfId(step))
}

/**
 * Lists the hosts that a recovery plan treats as lost, because it rebuilds the cluster without them.
 * When a failure drill ends, the services on these hosts must stay stopped.
 */
export function listHostsLeftOutOfRebuiltCluster({ steps }: Plan, topology: Topology): readonly HostName[] {
  return [...new Set(steps.flatMap(step => listOtherMembers(step, topology)))]
}

function listOtherMembers({ kind, host }: Step, topology: Topology): readonly HostName[] {
  return clusterRebuildsByStepKind[kind]?.listOldMembers(topology).filter(member => member !== host) ?? []
}

/**
 * Adds commands to a recovery plan that keep the hosts stopped by a failure drill switched off.
 * A drill normally restarts those hosts when it ends. But the recovery rebuilds the cluster without them, so they could come back
 * as a second cluster (split brain).
 */
export function keepFailedOldMembersStopped(
  plan: Plan,
  topology: Topology,
  faults: readonly { readonly fault: string; readonly host: HostName }[],
): Plan {
  const steps = plan.steps.map((step): Step => {
    const others = listOtherMembers(step, topology)
    const abandoned = faults.filter(({ host }) => others.includes(host))
    if (abandoned.length === 0) return step
    const argOfRebuildCommand = clusterRebuildsByStepKind[step.kind]?.argOfRebuildCommand ?? ''
    const rebuildIndex = step.run.findIndex(op => 'exec' in op && op.exec.argv.includes(argOfRebuildCommand))
    const insertAt = Math.max(0, rebuildIndex)
    const ops = abandoned.map(({ fault, host }) =>
      execOp(['sh', '-c', giveUpScript, 'runbook-drill-give-up', fault], 60, host),
    )
    return { ...step, run: step.run.toSpliced(insertAt, 0, ...ops) }
  })
  return { ...plan, steps }
}
