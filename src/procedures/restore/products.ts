import { isRefusal } from '../../compile/accept.ts'
import { disableProduct } from '../../compile/idle.ts'
import { type Context, type Product, withPlanner } from '../../compile/product.ts'
import { isActiveNode } from '../../diagnosis/hosts.ts'
import { findOutdatedEngineHosts } from '../../diagnosis/outdatedEngines.ts'
import { findReplicasOlderThanBackup, listReplicaAgeQueries } from '../../diagnosis/outdatedReplicas.ts'
import { createFinding, type Finding, selectApplyFindingsRelevantTo, means } from '../../findings/finding.ts'
import { stepDefaults } from '../../os/steps.ts'
import { checkHolds } from '../../plan/check.ts'
import { afterLast, filterStepsKeepingDependencies } from '../../plan/dependencies.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import { comesFromPlaybook } from '../../plan/only.ts'
import type { Step, HostName } from '../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { asDtrTopology, chooseContactReplica, getReplicaRunState } from '../../products/dtr/queries.ts'
import { listImageSampleQueriesOfAllHosts } from '../../products/inventory/facts.ts'
import { buildSeesTestImageCheck } from '../../products/registry/facts.ts'
import { hasOutdatedFilesOrUsers, listRegistryHostsInRestartOrder } from '../../products/registry/rollout.ts'
import { buildHostSeesMarkerFilesCheck } from '../../products/storage/facts.ts'
import { toDirectlyAccessibleStorage } from '../../products/storage/target.ts'
import { ucpNodeQuery } from '../../products/ucp/facts.ts'
import { buildPushTestImageOp } from '../apply/registry/member.ts'
import { observeStacks } from '../apply/stacks/observation.ts'
import { withResticSetup } from '../backup/restic.ts'
import { acceptance } from '../catalog/acceptance.ts'
import { backup } from '../catalog/backup.ts'
import { loadBalancer } from '../catalog/balancer.ts'
import { dtr as dtrProduct } from '../catalog/dtr.ts'
import { dtrLogins } from '../catalog/dtrLogins.ts'
import { inventory } from '../catalog/inventory.ts'
import { products } from '../catalog/products.ts'
import { registry } from '../catalog/registry.ts'
import { stacks, stackClients } from '../catalog/stacks.ts'
import { swarm as swarmProduct } from '../catalog/swarm.ts'
import { ucp as ucpProduct } from '../catalog/ucp.ts'
import { volumes } from '../catalog/volumes.ts'
import { buildRestoreImageSteps } from './dtrImages.ts'
import { forecastVoteLossOfDemotedManager } from './endOfVote.ts'
import { checkSwarmRestore, listRestoreQueries } from './findings.ts'
import { listNodesThatMustLeaveLostSwarm, isWorkerOfBackedUpManager } from './leaveLostSwarm.ts'
import { planWithoutWaitingForStoppedWorkers } from './managersFirst.ts'
import {
  listImageRestoreQueries,
  checkRegistryRestore,
  withImageRestoreStep,
  withoutGuardOfDeadMembers,
} from './openImages.ts'
import { createPartialRestore } from './partial.ts'
import { withServiceRestore, haveServicesMoved } from './customServices.ts'
import {
  deleteOutdatedReplicasFirst,
  factsWithoutReplicas,
  leaveOutOutdatedManagers,
} from './replaceOutdated.ts'
import {
  describeCommandsAfterRestore,
  hasUcpSurvived,
  hasClusterSurvived,
  mustDtrChangesWaitForUcp,
} from './scope.ts'
import { checkSnapshotCommand, reportSkippedSnapshot } from './snapshotFindings.ts'
import {
  hasSnapshots,
  type RestoreSource,
  buildSnapshotPendingCheck,
  buildSwarmRestoredChecks,
  pickFirstManager,
  pickFirstReplicaHost,
} from './steps.ts'
import { checkRestoreStorage } from './storage.ts'
import {
  adaptVolumesToRestore,
  planStacksOfRestore,
  stopServicesFirst,
  adaptStackClientsToRestore,
} from './volumes.ts'
import {
  mustSkipImageSnapshotRestore,
  putBackedUpManagerAndReplicaFirst,
  replaceClusterInstall,
  replaceDtrInstall,
  replaceSteps,
} from './replaceInstalls.ts'
import { asItRuns, spareHealthyMembers } from '../catalog/healthyMembers.ts'
import { getEffects } from '../../products/stepEffects.ts'
import { restoreIntoNewSwarm, startSurvivingReplicas, withObjectsOfBackup } from './newSwarm.ts'
import { needsNewSwarm } from '../../diagnosis/backupOwner.ts'
import { checkRestoreWithoutRaftLog, listFormerManagerQueries } from './raftLogFindings.ts'
import { withRestoreIntoNewStorage } from './newStorage.ts'
import { withoutJoinsOfSilentWorkers, withoutSilentRegistryHosts } from './silentHosts.ts'
import { createUndeclaredServicesProduct } from './undeclared.ts'
import { isOfSwarm } from '../../products/backupSets/backupSet.ts'

/** The functions that adapt the plugins of `runbook apply` for a restore, by plugin name. Other plugins stay as they are. */
const ADAPTERS = new Map<string, (product: Product, source: RestoreSource) => Product>([
  [ucpProduct.name, adaptClusterToRestore],
  [swarmProduct.name, adaptClusterToRestore],
  [dtrProduct.name, adaptDtrToRestore],
  [registry.name, adaptRegistryToRestore],
  [loadBalancer.name, adaptBalancersToRestore],
  [dtrLogins.name, adaptDtrLoginsToRestore],
  [acceptance.name, adaptRegistrySmokeTestToRestore],
  // Skip the check for broken images. Its errors would block the restore that is meant to repair those images.
  [inventory.name, disableProduct],
  [stacks.name, adaptStacksToRestore],
  [volumes.name, adaptVolumesToRestore],
  [stackClients.name, adaptStackClientsToRestore],
  [backup.name, adaptBackupToRestore],
])

/** Returns the product definitions for `runbook restore`: those of `apply`, with install steps replaced by restore steps. */
export function productsForRestore(source: RestoreSource): readonly Product[] {
  const inScope = adaptProductsToRestoreScope(source)
  const adapted = source.only ? inScope : inScope.map(product => withRestoreIntoNewStorage(product, source))
  return hasSnapshots(source) ? adapted.map(withResticSetup) : adapted
}

function adaptProductsToRestoreScope(source: RestoreSource): readonly Product[] {
  const { only: scope, isStage: isPartOfRepair } = source
  const { path, repository, service } = scope ?? {}
  const listIdleProducts = () => products.map(disableProduct)
  if (path !== undefined) return [...listIdleProducts(), createPartialRestore(source, { path })]
  if (repository !== undefined) return [...listIdleProducts(), createPartialRestore(source, { repository })]
  if (service !== undefined) return withServiceRestore(listIdleProducts(), source)
  const restoresOnlyVolumes = scope !== undefined
  if (restoresOnlyVolumes)
    return products.map(product => {
      if (product === stackClients) return adaptStackClientsToRestore(product, source)
      return product === volumes ? adaptVolumesToRestore(product, source) : disableProduct(product)
    })
  const wholeRestore = withServiceRestore(products, source)
    .map(withoutFindingsIrrelevantToRestore)
    .map(asItRuns)
    .map(product => ADAPTERS.get(product.name)?.(product, source) ?? product)
    .map(product => leaveOutOutdatedManagers(product, source.set))
    .map(withoutSilentRegistryHosts)
    .map(withoutJoinsOfSilentWorkers)
  const adapted = isPartOfRepair ? wholeRestore.map(product => adaptToRepair(product, source)) : wholeRestore
  const position = adapted.findIndex(({ name }) => name === stackClients.name)
  return adapted.toSpliced(position, 0, createUndeclaredServicesProduct(source))
}

function adaptToRepair(product: Product, source: RestoreSource): Product {
  const isSwarmWorking = (topology: Topology, facts: Facts): boolean =>
    hasClusterSurvived(topology, facts, source.set) ||
    (!topology.ucp && buildSwarmRestoredChecks(topology, source).every(check => checkHolds(check, facts)))
  return spareHealthyMembers(product, {
    // Leave an interrupted Docker Engine upgrade for `runbook apply` to finish, unless the swarm itself is being restored.
    keepsEngines: (topology, facts) =>
      findOutdatedEngineHosts(topology, facts).some(host => isActiveNode(facts, host)) &&
      isSwarmWorking(topology, facts),
    canWait(step, { topology, facts }) {
      const { waitsInRestore } = getEffects(step)
      if (waitsInRestore === 'partial') return hasClusterSurvived(topology, facts, source.set)
      return waitsInRestore === 'always' || (comesFromPlaybook(step) && !haveServicesMoved(topology, source))
    },
  })
}

function adaptRegistryToRestore(guarded: Product, source: RestoreSource): Product {
  const product = withoutGuardOfDeadMembers(guarded, source)
  const { converge: planInstall } = product.planners
  const isRegistryInBackup = source.set.registry !== undefined
  const plan = isRegistryInBackup ? withImageRestoreStep(source, planInstall) : planInstall
  return withPlanner(product, context => postponeRestartsOfServingMembers(context, source, plan(context)))
}

function adaptDtrLoginsToRestore(loginsViaBalancer: Product, { set: backupSet }: RestoreSource): Product {
  return withPlanner(loginsViaBalancer, context => {
    if (mustDtrChangesWaitForUcp(context.topology, context.facts, backupSet)) return []
    // Unlike in a first installation, DTR already serves clients by this step, so the step interrupts them.
    const warnThatDtrHasClientsByNow = (step: Step): Step => ({ ...step, risk: 'interrupts' })
    return loginsViaBalancer.planners.converge(context).map(warnThatDtrHasClientsByNow)
  })
}

/** Makes the backup plugin check that the chosen backup is compatible with the playbook and with the state of the hosts. */
function adaptBackupToRestore(product: Product, source: RestoreSource): Product {
  return {
    ...product,
    wanted: () => true,
    listPlanningQueries: (topology, facts = new Map()) => [
      ...listRestoreQueries(topology),
      ...listImageRestoreQueries(topology, source),
      ...(topology.dtr ? listImageSampleQueriesOfAllHosts(topology) : []),
      ...listReplicaAgeQueries(topology.dtr?.replicas ?? []),
      ...(source.set.dtr && topology.dtr
        ? [buildSnapshotPendingCheck(pickFirstReplicaHost(topology, source.set), source)]
        : []),
      ...listFormerManagerQueries(topology, facts, source.set),
    ],
    findings: (topology, facts) => [
      ...(isOfSwarm(source.set) ? checkSwarmRestore(topology, source.set, facts) : []),
      ...checkRestoreWithoutRaftLog(topology, facts, source),
      ...checkRestoreStorage(topology, source.set, facts),
      ...checkRegistryRestore(topology, facts, source),
      ...checkDtrSnapshot(topology, facts, source),
    ],
  }
}

/**
 * True for the plugin of the user's own steps. They run in a restore just as in `runbook apply`, so all their checks still apply.
 */
const isProductOfCustomSteps = ({ place: insertCustomSteps }: Product) => insertCustomSteps !== undefined

function withoutFindingsIrrelevantToRestore(product: Product): Product {
  if (isProductOfCustomSteps(product)) return product
  const findings = (topology: Topology, facts: Facts) =>
    selectApplyFindingsRelevantTo(['restore'], product.findings(topology, facts))
  return { ...product, findings }
}

function adaptClusterToRestore(product: Product, source: RestoreSource): Product {
  const converge = (context: Context) =>
    product.planners.converge({
      ...context,
      topology: withObjectsOfBackup(context.topology, context.facts, source.set),
    })
  return {
    ...withPlanner(product, context => {
      const { topology, facts } = context
      const replace = needsNewSwarm(topology, facts, source.set) ? restoreIntoNewSwarm : replaceClusterInstall
      const restore = replaceSteps(source, converge, replace)
      const steps = hasClusterSurvived(topology, facts, source.set)
        ? converge(context)
        : planWithoutWaitingForStoppedWorkers(context, restore).map(step =>
            forecastVoteLossOfDemotedManager(context, step),
          )
      return stopServicesFirst(context, source, steps)
    }),
    findings(topology, facts) {
      const adapted = hasClusterSurvived(topology, facts, source.set)
        ? topology
        : putBackedUpManagerAndReplicaFirst(topology, source)
      return product
        .findings(adapted, facts)
        .filter(finding => !isClusterFindingResolvedByRestore(finding, topology, source, facts))
    },
  }
}

function adaptDtrToRestore(product: Product, source: RestoreSource): Product {
  const restore = replaceSteps(source, product.planners.converge, replaceDtrInstall)
  return {
    ...withPlanner(product, context => {
      const { topology, facts, after } = context
      const outdated = findReplicasOlderThanBackup(topology, facts, source.set)
      const steps = mustDtrChangesWaitForUcp(topology, facts, source.set)
        ? startSurvivingReplicas(context, source)
        : restore({ topology, facts: factsWithoutReplicas(facts, outdated), after })
      return [
        ...steps.map(step => deleteOutdatedReplicasFirst(step, outdated)),
        ...restoreImagesOfSurvivingDtr(context, source, steps),
      ]
    }),
    findings(topology, facts) {
      if (mustDtrChangesWaitForUcp(topology, facts, source.set)) {
        const message = 'DTR replicas have survived the loss of UCP: this plan keeps them unchanged'
        return [createFinding('RB0551', ['dtr'], message, describeCommandsAfterRestore(topology, facts))]
      }
      const outdated = findReplicasOlderThanBackup(topology, facts, source.set)
      return product
        .findings(topology, factsWithoutReplicas(facts, outdated))
        .filter(
          finding => !isDtrFindingResolvedByRestore(finding, pickFirstManager(topology, source.set), facts),
        )
    },
  }
}

/**
 * Plans the restore of DTR's images when DTR itself is not restored.
 * That happens if the replicas survived but lost their storage.
 */
function restoreImagesOfSurvivingDtr(
  context: Context,
  source: RestoreSource,
  dtrSteps: readonly Step[],
): readonly Step[] {
  const { topology, facts, after } = context
  const dtrTopology = asDtrTopology(topology)
  const areImagesPlanned = dtrSteps.some(({ kind }) => kind === 'restore.images')
  if (!dtrTopology || source.set.images?.kind !== 'copy' || areImagesPlanned) return []
  // While UCP is gone, no test pull can show whether the images are intact.
  // So look for runbook's marker files in the storage: if they are still there, the storage was not wiped.
  const target = toDirectlyAccessibleStorage(topology.storage)
  const hasMarker = ({ host }: ReplicaSpec): boolean =>
    target !== undefined && checkHolds(buildHostSeesMarkerFilesCheck(topology, target, host, [host]), facts)
  if (!hasUcpSurvived(topology, facts, source.set) && dtrTopology.dtr.replicas.some(hasMarker)) return []
  // Only a running DTR replica is sure to have the storage mounted. A folder on the host (kind 'path') needs no replica.
  if (dtrSteps.length === 0 && topology.storage.kind !== 'path') return []
  const replica = chooseContactReplica(dtrTopology, facts)
  return buildRestoreImageSteps(context, source, replica, afterLast(dtrSteps, after))
}

const isAddressConflict = (topology: Topology, finding: Finding): boolean =>
  means(finding, 'addressClaimed') && isRefusal(topology, finding)

/**
 * True if the restore must leave the load balancers alone because another host holds their virtual IP.
 * `runbook apply --prune` would fix that, but it refuses to run until the restore is done.
 */
function mustPostponeBalancers({ topology, facts }: Context): boolean {
  return (
    loadBalancer.wanted(topology) &&
    loadBalancer.findings(topology, facts).some(finding => isAddressConflict(topology, finding))
  )
}

/**
 * Keeps a restore from restarting working registry hosts with new settings.
 * - A new port or scheme waits until the load balancers can be updated, because clients could not reach the hosts.
 * - During `runbook repair`, new config files and users wait too. They are applied only if the storage changes, or if a
 *   repaired host would start with a new secret.
 */
function postponeRestartsOfServingMembers(
  context: Context,
  { isStage: isPartOfRepair }: RestoreSource,
  steps: readonly Step[],
): readonly Step[] {
  const { topology, facts } = context
  const spec = topology.registry
  if (!spec) return steps
  const serving = listRegistryHostsInRestartOrder(topology, spec, facts).filter(
    ({ state }) => state === 'serving',
  )
  const hasOldEndpoint = serving.some(({ oldEndpoint }) => oldEndpoint)
  const isOneOut = serving.length < spec.hosts.length
  const mustChange = serving.some(one => one.oldStorage !== undefined || (one.hasOldSecret && isOneOut))
  const mustKeepSettings = hasOldEndpoint ? mustPostponeBalancers(context) : isPartOfRepair && !mustChange
  if (!mustKeepSettings) return steps
  const kept = serving.filter(
    ({ host }) => hasOldEndpoint || hasOutdatedFilesOrUsers(topology, spec, facts, host),
  )
  const findKept = ({ kind, host }: Step) => kind === 'registry.member' && kept.find(one => one.host === host)
  // Plan no step for a registry host that lacks the test account, because it would refuse the test push.
  const refusesLogin = ({ host }: Step): boolean =>
    !hasOldEndpoint && lookUpAnswer(buildSeesTestImageCheck(topology, spec, host, host), facts) === 'down'
  return filterStepsKeepingDependencies(steps, step => !findKept(step) || !refusesLogin(step)).map(step => {
    const member = findKept(step)
    if (!member) return step
    const { id, kind, section, host, needs, withinSeconds, takes } = step
    // Still push the test image. Without that image, runbook would later conclude that the restored storage was wiped.
    const run = [buildPushTestImageOp(topology, spec, host, member.oldEndpoint)]
    const goal = [buildSeesTestImageCheck(topology, spec, host, host, member.oldEndpoint)]
    const title = `Push a test image through ${host}, without changing its settings`
    return { ...stepDefaults, id, kind, title, section, host, needs, run, goal, withinSeconds, takes }
  })
}

/** True if the restore leaves a DTR replica stopped. The load balancers' steps would wait for it in vain. */
function leavesDtrReplicaStopped({ topology, facts }: Context, { set: backupSet }: RestoreSource): boolean {
  const leavesDtrUntouched = mustDtrChangesWaitForUcp(topology, facts, backupSet)
  const isStopped = (replica: ReplicaSpec) => getReplicaRunState(replica, facts) !== 'running'
  const startsReplicas = needsNewSwarm(topology, facts, backupSet)
  return leavesDtrUntouched && !startsReplicas && (topology.dtr?.replicas ?? []).some(isStopped)
}

function adaptBalancersToRestore(product: Product, source: RestoreSource): Product {
  const postpone = (finding: Finding): Finding => ({
    ...finding,
    severity: 'warning',
    help: `this plan does not change the load balancers. After the restore: ${finding.help ?? ''}`,
  })
  return {
    ...withPlanner(product, context =>
      mustPostponeBalancers(context) || leavesDtrReplicaStopped(context, source)
        ? []
        : product.planners.converge(context),
    ),
    findings: (topology, facts) =>
      product
        .findings(topology, facts)
        .map(finding => (isAddressConflict(topology, finding) ? postpone(finding) : finding)),
  }
}

function isClusterFindingResolvedByRestore(
  finding: Finding,
  topology: Topology,
  { set: backupSet }: RestoreSource,
  facts: Facts,
) {
  const { host } = finding
  // Nodes of the lost swarm are not "nodes of another cluster". Surviving workers reconnect to the restored swarm, which installs
  // the right UCP version on them. The restore wipes the other nodes.
  return (
    means(finding, 'nodeOfOtherCluster') &&
    host !== undefined &&
    ((!needsNewSwarm(topology, facts, backupSet) &&
      isWorkerOfBackedUpManager(topology, host, backupSet, facts)) ||
      listNodesThatMustLeaveLostSwarm(topology, backupSet, facts).includes(host))
  )
}

/** True for DTR errors that the restore will fix. For example, DTR refuses logins for as long as UCP is missing. */
function isDtrFindingResolvedByRestore(finding: Finding, manager: HostName, facts: Facts) {
  const isUcpMissing = lookUpAnswer(ucpNodeQuery(manager), facts) === null
  return isUcpMissing && means(finding, 'followsFromLostUcp')
}

function checkDtrSnapshot(topology: Topology, facts: Facts, source: RestoreSource): readonly Finding[] {
  if (!topology.dtr || !source.set.dtr) return []
  return mustSkipImageSnapshotRestore(topology, facts, source)
    ? [reportSkippedSnapshot(topology, source.set.set, 'dtr')]
    : checkSnapshotCommand(topology, source.set)
}

/** Makes the plan show a step as "only if still needed", because restoring the backup may already do what the step would do. */
function markOnlyIfStillNeeded(step: Step, { topology }: Context, { set: backupSet }: RestoreSource): Step {
  const hosts = [pickFirstManager(topology, backupSet)]
  return { ...step, mayFollow: { ...step.mayFollow, checks: step.goal, hosts } }
}

function adaptRegistrySmokeTestToRestore(smokeTest: Product, source: RestoreSource): Product {
  return withPlanner(smokeTest, context => {
    if (isRegistryLeftForRepair(context, source)) return []
    const pushAndPullSteps = smokeTest.planners.converge(context)
    return pushAndPullSteps.map(step => markOnlyIfStillNeeded(step, context, source))
  })
}

const isRegistryLeftForRepair = (context: Context, { set: backupSet }: RestoreSource): boolean =>
  mustDtrChangesWaitForUcp(context.topology, context.facts, backupSet) || mustPostponeBalancers(context)

/**
 * Adapts the deployment of stacks for a restore. The restored swarm already has their services.
 * The stacks are deployed last, once the registry serves their images again.
 */
function adaptStacksToRestore(product: Product, source: RestoreSource): Product {
  const notes = ["the stack's services are restored with the swarm, then updated to match the playbook"]
  const findings: Product['findings'] = (topology, facts) =>
    product.findings(withObjectsOfBackup(topology, facts, source.set), facts)
  return withPlanner({ ...product, findings }, context => {
    const { topology, facts } = context
    if (isRegistryLeftForRepair(context, source)) return []
    const isSwarmLost = isOfSwarm(source.set) && observeStacks(topology, facts).some(({ live }) => !live)
    return planStacksOfRestore(context, source).deployments.map((step): Step => {
      if (!isSwarmLost || needsNewSwarm(topology, facts, source.set)) return step
      const marked = markOnlyIfStillNeeded({ ...step, notes }, context, source)
      if (step.kind !== 'stack.deploy') return marked
      return { ...marked, risk: 'interrupts', interrupts: ['the services that differ from the backup'] }
    })
  })
}
