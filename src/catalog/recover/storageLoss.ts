import { answerTo, type Facts } from '../../plan/fact.ts'
import type { HostName, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { makings } from '../dtr/plays/converge.ts'
import { restart } from '../dtr/plays/restart.ts'
import { whole } from '../dtr/plays/verify.ts'
import { askPing, askReplica, wantedOf } from '../dtr/questions.ts'
import { withoutStorage } from '../dtr/withoutStorage.ts'
import type { Play } from '../product.ts'
import { status } from '../storage/status.ts'
import { registryPart } from './majorityLoss.ts'
import { asApplyDoes } from './named.ts'
import { remaining } from './narrow.ts'
import type { Recipe } from './recipe.ts'
import { under } from './under.ts'
import { names, notThis } from './verdicts.ts'

/** Returns the replica hosts that cannot access the storage. New hosts are skipped: they have no client yet. */
function refused(topology: Topology, facts: Facts): readonly HostName[] {
  return status(topology, facts).flatMap(({ state, host }) =>
    state === 'degraded' && host !== undefined && answerTo(askReplica({ host }), facts) !== null
      ? [host]
      : [],
  )
}

/** Restarts unhealthy replicas one at a time, then verifies the cluster. */
function restartUnwell(lost: readonly HostName[]): Play {
  return ({ topology, facts, after }) => {
    const wanted = wantedOf(remaining(topology, lost))
    if (!wanted) return []
    const context = makings(wanted, facts)
    const steps: Step[] = []
    const needs = () => {
      const last = steps.at(-1)
      return last ? [last.id] : after
    }
    for (const replica of wanted.dtr.replicas)
      if (answerTo(askPing(replica), facts)?.code !== 200) steps.push(restart(replica, needs()))
    return [...steps, whole(context, needs())]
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
    const remainingTopology = remaining(topology, lost)
    if (!wantedOf(remainingTopology))
      return [
        notThis(
          'storage-loss',
          topology.registry
            ? 'for the open registry that is registry-storage-loss'
            : 'the playbook has no registry',
          ['dtr'],
        ),
      ]
    if (remainingTopology.storage.kind === 'local')
      return [notThis('storage-loss', 'the replicas use local disks, not shared storage', ['storage'])]
    const [cutOffReplicas, deniedHosts] = [
      withoutStorage(remainingTopology, facts),
      refused(remainingTopology, facts),
    ]
    return cutOffReplicas.length > 0 || deniedHosts.length > 0
      ? []
      : [
          notThis(
            'storage-loss',
            `${names(remainingTopology.dtr?.replicas.map(({ host }) => host) ?? [])} report no storage failure`,
            ['storage'],
          ),
        ]
  },
  products: lost =>
    under(
      [
        ...asApplyDoes(
          { os: [], docker: [], ucp: [], storage: ['storage.client', 'storage.mark', 'storage.prove'] },
          lost,
        ),
        { ...registryPart(lost), play: restartUnwell(lost) },
      ],
      storageLoss.applies,
      lost,
    ),
}
