import type { Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { Topology } from '../../playbook/topology.ts'
import { wantedOf } from '../dtr/questions.ts'
import { describeVerdict } from '../dtr/verdict.ts'
import { withoutStorage } from '../dtr/withoutStorage.ts'
import { haltedNodes } from '../swarm/nodeFindings.ts'
import { asApplyDoes, hostKinds, registryKinds } from './named.ts'
import type { Recipe, Scene } from './recipe.ts'
import { under } from './under.ts'
import { joinsHalfWay, lostNodes, names, notThis, registry } from './verdicts.ts'

const SOURCE =
  'docker/docs ee/dtr/admin/disaster-recovery/repair-a-single-replica.md; the article "Unhealthy DTR replica" of Docker’s knowledge base'

/**
 * Members that run and are not well are to be taken out and joined anew: that is what somebody says who calls them lost. What has only
 * stopped is started, and of what nothing is left the id is removed: apply does both by itself.
 */
function givenUp(topology: Topology, facts: Facts): Topology {
  const seen = registry({ topology, facts, lost: [] })
  const wanted = wantedOf(topology)
  if (!seen || !wanted || !['degraded', 'ghost'].includes(seen.diagnosis.verdict)) return topology
  const unwell = seen.census.members
    .filter(one => one.state === 'failed' && wanted.dtr.replicas.some(replica => replica.id === one.id))
    .map(({ id }) => id)
  const { nodes, replicas } = topology.absent ?? { nodes: [], replicas: [] }
  return { ...topology, absent: { nodes, replicas: [...new Set([...replicas, ...unwell])] } }
}

/** Hosts of replicas that take no part in the swarm. Their replicas would be taken out, and could not join again. */
function cannotJoin({ topology, facts }: Scene): readonly Finding[] {
  return haltedNodes(topology, facts).filter(({ host }) =>
    topology.dtr?.replicas.some(one => one.host === host),
  )
}

/** A member of the registry is lost on a host that answers. */
export const replicaLoss: Recipe = {
  name: 'dtr-replica-loss',
  title: 'A registry replica is lost, its host answers',
  when: 'Fewer members are healthy than there are, and still more than half of them are.',
  ladder: [
    'its containers are there and have stopped, or its engine has: start them; its data is on that host, and nothing changes for the others',
    'it runs and is not well, or nothing of it is left: remove its id through a healthy member, out of the balancer first, one id a run',
    'only then join it anew on its host: joining before removing can split the registry in two halves that both write',
    'the majority is gone meanwhile: dtr-majority-loss',
  ],
  source: SOURCE,
  applies: scene => {
    const seen = registry(scene)
    if (!seen) return [notThis('dtr-replica-loss', 'the playbook has no registry', ['dtr'])]
    const { verdict } = seen.diagnosis
    const gone = lostNodes(scene, scene.topology.dtr?.replicas.map(({ host }) => host) ?? [])
    const cutOff = withoutStorage(scene.topology, scene.facts).map(({ host }) => host)
    return [
      ...(verdict === 'degraded' || verdict === 'ghost'
        ? []
        : [notThis('dtr-replica-loss', `the registry is ${describeVerdict(verdict)}`, ['dtr'])]),
      ...(gone.length > 0
        ? [
            notThis('dtr-replica-loss', `${names(gone)} is no ready node any more: that is dtr-node-loss`, [
              'dtr',
            ]),
          ]
        : []),
      ...cannotJoin(scene),
      ...(cutOff.length > 0
        ? [
            notThis(
              'dtr-replica-loss',
              `the replica on ${names(cutOff)} does not reach its storage: that is storage-loss`,
              ['storage'],
            ),
          ]
        : []),
      ...joinsHalfWay(scene),
    ]
  },
  products: lost =>
    under(
      asApplyDoes({ docker: ['docker.start'], dtr: registryKinds }, lost, givenUp),
      replicaLoss.applies,
      lost,
    ),
}

/** A host of a replica is lost: without it, or on a machine that was built anew under its name. */
export const nodeLoss: Recipe = {
  name: 'dtr-node-loss',
  title: 'A host of the registry is lost',
  when: 'A host of a replica does not answer any more, or answers as a bare machine, while more than half of the members are healthy.',
  ladder: [
    'bring the host back as it was: then it is dtr-replica-loss, or nothing at all',
    'it is gone (`--without HOST`): strike its node off the swarm, remove its id through a healthy member; what remains is seen whole',
    'a new machine stands under its name: the same, then engine, swarm and join on it',
    'the majority is gone meanwhile: dtr-majority-loss',
  ],
  source: `${SOURCE}; peers.md F6: a machine that comes back bare under its old address is removed before it joins`,
  applies: scene => {
    const { topology } = scene
    const seen = registry(scene)
    if (!seen) return [notThis('dtr-node-loss', 'the playbook has no registry', ['dtr'])]
    const { verdict } = seen.diagnosis
    const hosts = lostNodes(scene, topology.dtr?.replicas.map(({ host }) => host) ?? [])
    return [
      ...(['lost', 'unwell', 'no-login', 'none', 'unknown'].includes(verdict)
        ? [notThis('dtr-node-loss', `the registry is ${describeVerdict(verdict)}`, ['dtr'])]
        : []),
      ...(hosts.length === 0
        ? [notThis('dtr-node-loss', 'every host of a replica is a ready node', ['dtr'])]
        : []),
      ...cannotJoin(scene).filter(({ host }) => host === undefined || !scene.lost.includes(host)),
      ...joinsHalfWay(scene),
    ]
  },
  products: lost =>
    under(
      asApplyDoes(
        {
          ...hostKinds,
          ucp: ['ucp.strike', 'ucp.joinWorker'],
          storage: ['storage.client'],
          dtr: registryKinds,
        },
        lost,
      ),
      nodeLoss.applies,
      lost,
    ),
}
