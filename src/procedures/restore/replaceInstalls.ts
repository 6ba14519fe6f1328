// Replaces the steps that install the swarm, UCP and DTR with steps that restore them.
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import type { Context, StepPlanner } from '../../compile/product.ts'
import { readDtrMembership } from '../../diagnosis/dtrMembers.ts'
import { diagnoseDtrHealth } from '../../diagnosis/dtrVerdict.ts'
import { checkHolds } from '../../plan/check.ts'
import { afterLast } from '../../plan/dependencies.ts'
import type { Facts } from '../../plan/fact.ts'
import type { KindName } from '../../plan/names.gen.ts'
import type { HostName, Step, StepId } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { asDtrTopology } from '../../products/dtr/queries.ts'
import { buildRestoreImageSteps } from './dtrImages.ts'
import {
  buildLeaveLostSwarmStep,
  followsBackedUpManager,
  listNodesThatMustLeaveLostSwarm,
  isWorkerOfBackedUpManager,
  rejoinIfUnknownToBackup,
} from './leaveLostSwarm.ts'
import { findStoppedWorkers } from './managersFirst.ts'
import {
  type RestoreSource,
  buildRestoreDtrStep,
  buildRestoreSwarmStep,
  buildRestoreUcpStep,
  buildSnapshotPendingCheck,
  buildLoginStep,
  withNfsExport,
  pickFirstManager,
  pickFirstReplicaHost,
} from './steps.ts'
import { listHostsWithOutdatedVolume, listRunningImagesLostByRestore } from './volumes.ts'

/** The kinds of steps that configure settings which a restored backup already contains. */
const RESTORED_SETTING_KINDS: readonly KindName[] = [
  'ucp.license',
  'ucp.scheduling',
  'ucp.config',
  'ucp.sans',
  'swarm.node',
  'swarm.nodesBack',
  'swarm.autolock',
  'swarm.network',
  'dtr.storage',
  'dtr.reconfigure',
]

export type StepReplacer = (
  context: Context,
  source: RestoreSource,
  step: Step,
) => readonly Step[] | undefined

/** Wraps a planner so that it plans restore steps in place of installation steps. Dependencies are updated to match. */
export function replaceSteps(
  source: RestoreSource,
  planner: StepPlanner,
  replace: StepReplacer,
): StepPlanner {
  return original => {
    const context = { ...original, topology: putBackedUpManagerAndReplicaFirst(original.topology, source) }
    const replacementIds = new Map<StepId, StepId>()
    const steps = planner(context).flatMap(step => {
      const replacements = replace(context, source, step)
      const last = replacements?.at(-1)
      if (replacements === undefined || last === undefined) return [step]
      if (last.id !== step.id) replacementIds.set(step.id, last.id)
      return replacements
    })
    const restored = [...replacementIds.values()]
    return steps.map(step => ({
      ...step,
      needs: step.needs.map(id => (replacementIds.get(id) === step.id ? id : (replacementIds.get(id) ?? id))),
      // Mark a step that changes a setting as possibly unnecessary, since the restored backup may already contain that setting.
      ...(restored.length > 0 &&
        !restored.includes(step.id) &&
        RESTORED_SETTING_KINDS.includes(step.kind) && {
          mayFollow: {
            checks: step.goal,
            hosts: [pickFirstManager(context.topology, source.set), step.host],
          },
        }),
    }))
  }
}

export const replaceClusterInstall: StepReplacer = ({ topology, facts }, source, step) => {
  const { ucp } = topology
  if (step.kind.endsWith('.joinWorker') && isWorkerOfBackedUpManager(topology, step.host, source.set, facts))
    return [rejoinIfUnknownToBackup(topology, step)]
  if ((step.kind !== 'ucp.install' && step.kind !== 'swarm.init') || !source.set.parts.includes('swarm'))
    return undefined
  const stoppedWorkers = findStoppedWorkers(topology, facts)
  const wouldReconnect = (host: HostName): boolean =>
    isWorkerOfBackedUpManager(topology, host, source.set, facts)
  // A worker that holds a stale copy of a moved volume must leave the swarm too.
  // It rejoins once the volume's services are stopped.
  const leaving = new Set([
    ...listNodesThatMustLeaveLostSwarm(topology, source.set, facts),
    ...listHostsWithOutdatedVolume(topology, facts, source).filter(host =>
      followsBackedUpManager(topology, host, source.set, facts),
    ),
  ])
  const survivingWorkers = (getClusterSpec(topology)?.workers ?? []).filter(
    host => !leaving.has(host) && (stoppedWorkers.includes(host) || wouldReconnect(host)),
  )
  const leaves = [...leaving].map(host => buildLeaveLostSwarmStep(topology, host, step.needs))
  const needs = [...step.needs, ...leaves.map(({ id }) => id)]
  const lostReleases = listRunningImagesLostByRestore(topology, facts, source)
  const swarm = buildRestoreSwarmStep(topology, { ...source, lostReleases }, needs, survivingWorkers)
  if (!ucp) return [...leaves, swarm]
  const restored = buildRestoreUcpStep(topology, ucp, source, swarm, survivingWorkers)
  return [...leaves, swarm, restored, ...(topology.dtr ? [buildLoginStep(ucp, restored)] : [])]
}

export const replaceDtrInstall: StepReplacer = (context, source, step) => {
  if (step.kind !== 'dtr.install' || source.set.dtr === undefined) return undefined
  const restored = buildRestoreDtrStep(context, source, step)
  const replica = context.topology.dtr?.replicas.find(spec => spec.host === step.host)
  const steps = withNfsExport(context, restored)
  const images =
    replica && !mustSkipImageSnapshotRestore(context.topology, context.facts, source)
      ? buildRestoreImageSteps(context, source, replica, afterLast(steps))
      : []
  return [...steps, ...images]
}

/** Moves the backed-up manager and replica to the front of their lists, because the other hosts join the first one. */
export function putBackedUpManagerAndReplicaFirst(topology: Topology, source: RestoreSource): Topology {
  const { set: backupSet } = source
  const { ucp, swarm, dtr, loadBalancer: balancers } = topology
  const serverOrder = [...(ucp?.managers ?? []), ...(dtr?.replicas ?? []).map(({ host }) => host)]
  const isBackupHost = (host: HostName): boolean => host === backupSet.swarm.host
  const replicas = moveToFront(dtr?.replicas ?? [], ({ id }) => id === backupSet.dtr?.replicaId)
  return {
    ...topology,
    ...(ucp && { ucp: { ...ucp, managers: moveToFront(ucp.managers, isBackupHost) } }),
    ...(swarm && { swarm: { ...swarm, managers: moveToFront(swarm.managers, isBackupHost) } }),
    ...(dtr && { dtr: { ...dtr, replicas } }),
    ...(balancers && balancers.kind !== 'external' && { loadBalancer: { serverOrder, ...balancers } }),
  }
}

function moveToFront<Item>(items: readonly Item[], isFirst: (item: Item) => boolean): readonly Item[] {
  return [...items.filter(isFirst), ...items.filter(item => !isFirst(item))]
}

const VERDICTS_OF_RUNNING_DTR = ['healthy', 'degraded', 'unwell', 'ghost']

/**
 * True if restoring the image snapshot would destroy images that were pushed to the running DTR since the backup.
 * An interrupted restore may have started DTR too, but then the snapshot is still needed.
 */
export function mustSkipImageSnapshotRestore(
  topology: Topology,
  facts: Facts,
  source: RestoreSource,
): boolean {
  const dtrTopology = asDtrTopology(topology)
  const { dtr, images } = source.set
  if (!dtrTopology || !dtr || images?.kind !== 'snapshot') return false
  const isOwedByInterruptedRestore = checkHolds(
    buildSnapshotPendingCheck(pickFirstReplicaHost(topology, source.set), source),
    facts,
  )
  const { verdict } = diagnoseDtrHealth(readDtrMembership(dtrTopology, facts))
  return VERDICTS_OF_RUNNING_DTR.includes(verdict) && !isOwedByInterruptedRestore
}
