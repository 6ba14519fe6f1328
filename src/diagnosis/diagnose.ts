import { getClusterSectionName, getClusterSpec } from '../compile/clusterSpec.ts'
import { checkHolds } from '../plan/check.ts'
import { buildPingHealthyCheck } from '../products/dtr/queries.ts'
import { rateNewestBackup } from './backupFreshness.ts'
import { diagnoseBalancers, findBalancersToStart } from './balancer.ts'
import type { Diagnosis } from './diagnosis.ts'
import {
  findRemovedManagers,
  findRemovedWorkersStillConnected,
  findReplicaHostsMissingFromDtr,
  getSwarmHealth,
  findLostManagers,
  findLostReplicaHosts,
  withoutUnjoinedMembers,
  assessDtr,
  needsNewManagerCluster,
  findLockedManagers,
} from './lostMembers.ts'
import { findNodesToRemove } from './nodesToRemove.ts'
import { type RecoveryContext, isSiteLost } from './recoveryContext.ts'
import { diagnoseOpenRegistry, withoutUninstalledRegistryHosts } from './registry.ts'
import { findEnginesToStart, isClusterAsleep } from './sleepingCluster.ts'
import { isDtrStorageFailing } from './storage.ts'

/** The states that need more than the hosts' facts: the plan of `apply`, and the backup store. */
type Surroundings = Pick<Diagnosis, 'data' | 'hasDrift'> & { readonly isBackupRequired: boolean }

const QUIET: Surroundings = { data: { is: 'intact' }, hasDrift: false, isBackupRequired: false }

/** Says what the facts of one look at the hosts mean. */
export function diagnose(look: RecoveryContext, { isBackupRequired, ...surroundings } = QUIET): Diagnosis {
  const context = withoutNewcomers(look)
  const { topology, facts, lost } = context
  const swarm = getSwarmHealth(context)
  const hasRebuiltManager = findNodesToRemove(topology, facts).some(
    ({ manager, why }) => manager && why === 'rebuilt',
  )
  return {
    ...surroundings,
    silent: lost,
    section: getClusterSectionName(topology),
    isAsleep: isClusterAsleep(context),
    enginesToStart: findEnginesToStart(topology, context.facts).map(({ host }) => host),
    swarm: !getClusterSpec(topology)
      ? 'unused'
      : needsNewManagerCluster(context) || swarm === 'lost'
        ? 'noQuorum'
        : swarm,
    nodes: {
      areLocked: findLockedManagers(context).length > 0,
      isSiteLost: isSiteLost(context),
      isManagerLost: hasRebuiltManager || findLostManagers(context).length > 0,
      isReplicaHostLost: findLostReplicaHosts(context).length > 0,
      areRemovedBack:
        findRemovedManagers(context).length + findRemovedWorkersStillConnected(context).length > 0,
    },
    dtr: diagnoseDtr(context),
    isRemovedReplicaBack: findReplicaHostsMissingFromDtr(context).length > 0,
    isDtrStorageFailing: isDtrStorageFailing(context),
    registry: diagnoseOpenRegistry(context),
    balancer: diagnoseBalancers(context),
    backup: diagnoseBackup(context, isBackupRequired),
  }
}

/** Leaves out the members that have never joined, so that they do not count as lost. */
export function withoutNewcomers(look: RecoveryContext): RecoveryContext {
  return { ...look, topology: withoutUninstalledRegistryHosts(withoutUnjoinedMembers(look), look.facts) }
}

function diagnoseDtr(context: RecoveryContext): Diagnosis['dtr'] {
  const { topology, facts } = context
  const verdict = assessDtr(context)?.diagnosis.verdict ?? 'unused'
  // A replica that needs a repair is no such case, since its repair cannot be planned without a login.
  const lacksOnlyBalancer =
    findBalancersToStart(topology, facts).length > 0 &&
    topology.dtr?.replicas.every(replica => checkHolds(buildPingHealthyCheck(replica), facts)) === true
  return verdict === 'no-login' && lacksOnlyBalancer ? 'noBalancer' : verdict
}

function diagnoseBackup({ topology, facts }: RecoveryContext, isRequired: boolean): Diagnosis['backup'] {
  if (!topology.backup) return 'unused'
  if (isRequired) return 'required'
  const { is } = rateNewestBackup(topology, facts)
  return is === 'fresh' || is === 'unknown' ? is : 'due'
}
