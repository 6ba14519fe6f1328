import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { HostName, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { createDtrContext } from '../dtr/plays/converge.ts'
import { buildRestartReplicaStep } from '../dtr/plays/restart.ts'
import { buildVerifyClusterStep } from '../dtr/plays/verify.ts'
import { askPing, askReplica, asDtrTopology } from '../dtr/questions.ts'
import { findReplicasWithoutStorage } from '../dtr/withoutStorage.ts'
import type { Play } from '../product.ts'
import { storageStatus } from '../storage/status.ts'
import { buildRegistryRepairPart } from './majorityLoss.ts'
import { reuseApplySteps } from './applySteps.ts'
import { withoutLostHosts } from './narrow.ts'
import type { Recipe } from './recipe.ts'
import { buildRecoveryProducts } from './products.ts'
import { formatHostList, reportRecipeMismatch } from './verdicts.ts'

/** Returns the replica hosts that cannot access the storage. New hosts are skipped: they have no client yet. */
function findReplicaHostsWithBrokenStorage(topology: Topology, facts: Facts): readonly HostName[] {
  return storageStatus(topology, facts).flatMap(({ state, host }) =>
    state === 'degraded' && host !== undefined && lookUpAnswer(askReplica({ host }), facts) !== null
      ? [host]
      : [],
  )
}

/** Restarts unhealthy replicas one at a time, then verifies the cluster. */
function planRestartsOfUnhealthyReplicas(lostHosts: readonly HostName[]): Play {
  return ({ topology, facts, after }) => {
    const dtrTopology = asDtrTopology(withoutLostHosts(topology, lostHosts))
    if (!dtrTopology) return []
    const context = createDtrContext(dtrTopology, facts)
    const steps: Step[] = []
    const getPreviousStepIds = () => {
      const last = steps.at(-1)
      return last ? [last.id] : after
    }
    for (const replica of dtrTopology.dtr.replicas)
      if (lookUpAnswer(askPing(replica), facts)?.code !== 200)
        steps.push(buildRestartReplicaStep(replica, getPreviousStepIds()))
    return [...steps, buildVerifyClusterStep(context, getPreviousStepIds())]
  }
}

/** Recovers DTR after its storage was unreachable, full or read-only. */
export const storageLoss: Recipe = {
  name: 'storage-loss',
  title: "The registry's storage is lost, unreachable or not writable",
  when: 'Replicas answer that they do not reach their storage, or hosts that look into it are refused. All replicas are unwell at once: no replica is removed for it.',
  ladder: [
    'repair the storage (server, export, mount, firewall, free space, keys); the registry itself needs no change',
    'each host writes its marker and sees those of all others again, which is also the proof that it can be written: until then the recipe stops here and says what each host was told',
    'replicas that do not get well by themselves are restarted, one after another, so that they mount anew',
    'an image is pushed and pulled by digest through every replica (`runbook apply`, section of the check)',
    'the server has another address, even under the same name: by hand, `reconfigure --nfs-storage-url "" --storage-migrated`, which lets go of the old one, then `reconfigure --nfs-storage-url URL --storage-migrated`; both erase every tag before DTR 2.6.4',
    'its content is gone: the images of a backup set (`runbook restore`); metadata without blobs gives pulls that fail',
  ],
  source: 'docker/docs ee/dtr/admin/configure/external-storage/nfs.md, use-a-load-balancer.md',
  beyondApply: true,
  applies: ({ topology, facts, lost }) => {
    const remainingTopology = withoutLostHosts(topology, lost)
    if (!asDtrTopology(remainingTopology))
      return [
        reportRecipeMismatch(
          'storage-loss',
          topology.registry
            ? 'for the open registry that is registry-storage-loss'
            : 'the playbook has no registry',
          ['dtr'],
        ),
      ]
    if (remainingTopology.storage.kind === 'local')
      return [
        reportRecipeMismatch('storage-loss', 'the replicas use local disks, not shared storage', ['storage']),
      ]
    const [cutOffReplicas, deniedHosts] = [
      findReplicasWithoutStorage(remainingTopology, facts),
      findReplicaHostsWithBrokenStorage(remainingTopology, facts),
    ]
    return cutOffReplicas.length > 0 || deniedHosts.length > 0
      ? []
      : [
          reportRecipeMismatch(
            'storage-loss',
            `${formatHostList(remainingTopology.dtr?.replicas.map(({ host }) => host) ?? [])} report no storage failure`,
            ['storage'],
          ),
        ]
  },
  products: lostHosts =>
    buildRecoveryProducts(
      [
        ...reuseApplySteps(
          { os: [], docker: [], ucp: [], storage: ['storage.client', 'storage.mark', 'storage.prove'] },
          lostHosts,
        ),
        { ...buildRegistryRepairPart(lostHosts), play: planRestartsOfUnhealthyReplicas(lostHosts) },
      ],
      storageLoss.applies,
      lostHosts,
    ),
}
