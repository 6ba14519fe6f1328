// Sets up wiped workers again during `runbook restore --volume`, so that their volumes can be restored onto them.
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import type { Context } from '../../compile/product.ts'
import { reportsNoSwarm } from '../../diagnosis/hosts.ts'
import { findNodesToRemove } from '../../diagnosis/nodesToRemove.ts'
import { listMissingVolumes } from '../../diagnosis/volumes.ts'
import { type Finding, selectApplyFindingsRelevantTo } from '../../findings/finding.ts'
import type { Facts } from '../../plan/fact.ts'
import type { FactRef, HostName, Step } from '../../plan/step.ts'
import { isAbout } from '../../plan/stepId.ts'
import type { Topology } from '../../playbook/topology.ts'
import { isBackedUp } from '../../products/volumes/declared.ts'
import { listStepEntries } from '../../steps/entries.ts'
import { docker } from '../catalog/docker.ts'
import { images } from '../catalog/images.ts'
import { os } from '../catalog/os.ts'
import { swarm } from '../catalog/swarm.ts'
import { ucp } from '../catalog/ucp.ts'
import type { RestoreSource } from './steps.ts'
import { withoutWaitingChanges } from '../../diagnosis/runningValues.ts'
import { listSuccessorsOf } from '../../diagnosis/machines.ts'

const listNodeInstallers = (topology: Topology) =>
  [os, docker, images, ucp, swarm].filter(product => product.wanted(topology))

/**
 * Lists the wiped workers that may rejoin the swarm, because this restore covers every backed-up volume that they have lost.
 * On any other wiped worker, a service could start without its data.
 */
export function listWipedWorkersSafeToRejoin(
  topology: Topology,
  facts: Facts,
  { only: requested }: RestoreSource,
) {
  // Do not rejoin workers if the playbook has steps with `before:`, because this restore does not run those steps.
  // A worker may depend on them, for example to mount the disk for its volumes.
  const customSteps = listStepEntries(topology.steps ?? [])
  const mayNeedCustomSetupFirst = customSteps.some(({ spec: { before: product } }) => product !== undefined)
  if (!requested || mayNeedCustomSetupFirst) return []
  const missing = listMissingVolumes(topology, facts).filter(({ volume }) => isBackedUp(volume.decision))
  return (getClusterSpec(topology)?.workers ?? []).filter(worker => {
    const lost = missing
      .filter(({ host }) => host === worker || listSuccessorsOf(topology, host).includes(worker))
      .map(({ volume }) => volume.name)
    const willGetAllDataBack = lost.length > 0 && lost.every(name => requested.volumes.includes(name))
    const wasWiped = reportsNoSwarm(facts, worker)
    return wasWiped && willGetAllDataBack
  })
}

export function listWorkerSetupQueries(
  topology: Topology,
  facts: Facts,
  source: RestoreSource,
): readonly FactRef[] {
  const mustSetUpWorker = listWipedWorkersSafeToRejoin(topology, facts, source).length > 0
  if (!mustSetUpWorker) return []
  return listNodeInstallers(topology).flatMap(installer => installer.listPlanningQueries(topology, facts))
}

export function checkWorkersCanBeSetUp(
  topology: Topology,
  facts: Facts,
  workers: readonly HostName[],
): readonly Finding[] {
  if (workers.length === 0) return []
  const findingsOfApply = listNodeInstallers(topology).flatMap(product => product.findings(topology, facts))
  const findingsOfRestore = selectApplyFindingsRelevantTo(['restore'], findingsOfApply)
  return findingsOfRestore.filter(({ host = '' }) => workers.includes(host))
}

/** Builds the same steps as `runbook apply` for setting up these workers, and for removing their dead nodes from the swarm. */
export function buildRejoinSteps(
  { topology, facts }: Context,
  workers: readonly HostName[],
): readonly Step[] {
  if (workers.length === 0) return []
  const context = { topology: withoutWaitingChanges(topology, facts), facts, after: [] }
  const steps = listNodeInstallers(topology).flatMap(({ planners }) => {
    const planWithoutUpgrades = planners['present'] ?? planners.converge
    return planWithoutUpgrades(context)
  })
  const oldNodes = findNodesToRemove(topology, facts).filter(({ name }) => workers.includes(name))
  const removesOldNode = (step: Step): boolean => oldNodes.some(node => isAbout(step, node.id))
  return steps.filter(step => workers.includes(step.host) || removesOldNode(step))
}
