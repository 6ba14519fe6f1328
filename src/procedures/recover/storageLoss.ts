import type { StepPlanner } from '../../compile/product.ts'
import { withoutLostHosts } from '../../diagnosis/remainingTopology.ts'
import { isDtrStorageFailing } from '../../diagnosis/storage.ts'
import { chainSteps } from '../../plan/dependencies.ts'
import { lookUpAnswer } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import { dtrPingQuery, getReplicaRunState, asDtrTopology } from '../../products/dtr/queries.ts'
import { createDtrContext } from '../apply/dtr/context.ts'
import { withCurrentPort } from '../apply/dtr/login.ts'
import { buildRestartReplicaStep } from '../apply/dtr/restart.ts'
import { buildVerifyClusterStep } from '../apply/dtr/verify.ts'
import { reuseApplySteps } from './applySteps.ts'
import { defineRecoveryRecipe } from './defineRecipe.ts'
import { buildDtrRecovery } from './majorityLoss.ts'
import type { Recipe } from './recipe.ts'
import { formatHostList, refuseRecovery, withWarningWhileStorageIsAway } from './refusals.ts'
import { findLostStorage } from '../../diagnosis/lostStorage.ts'
import { isImageCopyConfirmed } from '../apply/dtr/changes.ts'
import { planLeavingLostStorage, createSwitchContext } from '../apply/dtr/leaveLostStorage.ts'

function planRestartsOfUnhealthyReplicas(lostHosts: readonly HostName[]): StepPlanner {
  return ({ topology, facts, after }) => {
    const dtrTopology = asDtrTopology(withoutLostHosts(topology, lostHosts))
    if (!dtrTopology) return []
    if (findLostStorage(topology, facts) && isImageCopyConfirmed(topology))
      return chainSteps(after, planLeavingLostStorage(createSwitchContext(dtrTopology, facts)))
    const context = createDtrContext(dtrTopology, facts)
    const restartable = dtrTopology.dtr.replicas.filter(
      replica => getReplicaRunState(replica, facts) !== 'absent',
    )
    const restarts = restartable
      .map(replica => withCurrentPort(context, replica))
      .filter(replica => lookUpAnswer(dtrPingQuery(replica), facts)?.code !== 200)
      .map(replica => buildRestartReplicaStep(replica))
    // Skip the final health check if a replica is lost or has yet to join, because DTR as a whole cannot be healthy then.
    const { members } = context.changes.membership
    const isComplete =
      members.length === dtrTopology.dtr.replicas.length && restartable.length === members.length
    return chainSteps(after, [
      ...restarts,
      ...(isComplete || members.length === 0 ? [buildVerifyClusterStep(context, [])] : []),
    ])
  }
}

export const storageLoss: Recipe = defineRecoveryRecipe({
  name: 'storage-loss',
  title: "The registry's storage is lost, unreachable or not writable",
  when: 'The replicas report that they cannot reach their storage, or the hosts are denied access to it. All replicas are then unhealthy at once, and none is removed.',
  outline: [
    'repair the storage (server, export, mount, firewall, free space, keys); the registry itself needs no change',
    'each host writes a test file to the storage, and reads the files of the other hosts. If that fails, the recovery stops and shows the error of each host',
    'replicas that do not become healthy by themselves are restarted, one after another, so that they mount the storage again',
    'an image is pushed and pulled by digest through every replica, by the checks of `runbook apply`',
    'if the storage is gone for good, name another storage in the playbook, and `runbook repair` restores the images there. Without a backup, copy the images there and accept RB0858; this recovery then switches DTR',
    'if the NFS server has a new address under the same name, run by hand `reconfigure --nfs-storage-url "" --storage-migrated` to release the old address, then `reconfigure --nfs-storage-url URL --storage-migrated`; both erase every tag before DTR 2.6.4',
    'if the storage is empty, `runbook restore` brings back the images of a backup; until then, DTR lists tags that cannot be pulled',
  ],
  source: 'docker/docs ee/dtr/admin/configure/external-storage/nfs.md, use-a-load-balancer.md',
  applies: ({ topology, facts, lost }) => {
    const remainingTopology = withoutLostHosts(topology, lost)
    if (!asDtrTopology(remainingTopology)) {
      const reason = topology.registry
        ? 'for the open-source registry, use registry-storage-loss'
        : 'the playbook has no registry'
      return refuseRecovery('storage-loss', reason, ['dtr'])
    }
    if (remainingTopology.storage.kind === 'local')
      return refuseRecovery('storage-loss', 'the replicas use local disks, not shared storage', ['storage'])
    if (isDtrStorageFailing({ topology, facts, lost })) return []
    const hosts = remainingTopology.dtr?.replicas.map(({ host }) => host) ?? []
    return refuseRecovery('storage-loss', `${formatHostList(hosts)} report no storage failure`, ['storage'])
  },
  recoveryPerProduct: lostHosts => [
    ...withWarningWhileStorageIsAway(
      reuseApplySteps(
        { os: [], docker: [], ucp: [], storage: ['storage.client', 'storage.mark', 'storage.prove'] },
        lostHosts,
      ),
      lostHosts,
    ),
    // This recovery tests the storage in the playbook. 'repairStorage' adds a check that DTR really uses that storage.
    {
      ...buildDtrRecovery(lostHosts, ['repairStorage']),
      planner: planRestartsOfUnhealthyReplicas(lostHosts),
    },
  ],
})
