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

/** Marks failed replicas as absent, so that the plan removes them and joins them again. */
function givenUp(topology: Topology, facts: Facts): Topology {
  const assessment = registry({ topology, facts, lost: [] })
  const wanted = wantedOf(topology)
  if (!assessment || !wanted || !['degraded', 'ghost'].includes(assessment.diagnosis.verdict)) return topology
  const failedIds = assessment.census.members
    .filter(
      member => member.state === 'failed' && wanted.dtr.replicas.some(replica => replica.id === member.id),
    )
    .map(({ id }) => id)
  const { nodes, replicas } = topology.absent ?? { nodes: [], replicas: [] }
  return { ...topology, absent: { nodes, replicas: [...new Set([...replicas, ...failedIds])] } }
}

/** Reports replica hosts that are inactive in the swarm. Their replicas could be removed but not rejoined. */
function cannotJoin({ topology, facts }: Scene): readonly Finding[] {
  return haltedNodes(topology, facts).filter(({ host }) =>
    topology.dtr?.replicas.some(replica => replica.host === host),
  )
}

/** Recovers a lost DTR replica whose host is still reachable. */
export const replicaLoss: Recipe = {
  name: 'dtr-replica-loss',
  title: 'A registry replica is lost, its host answers',
  when: 'Some replicas are unhealthy, but more than half are still healthy.',
  ladder: [
    'its containers are there and have stopped, or its engine has: start them; its data is on that host, and nothing changes for the others',
    'it runs and is not well, or nothing of it is left: remove its id through a healthy member, out of the balancer first, one id a run',
    'only then join it anew on its host: joining before removing can split the registry in two halves that both write',
    'the majority is gone meanwhile: dtr-majority-loss',
  ],
  source: SOURCE,
  applies: context => {
    const assessment = registry(context)
    if (!assessment) return [notThis('dtr-replica-loss', 'the playbook has no registry', ['dtr'])]
    const { verdict } = assessment.diagnosis
    const gone = lostNodes(context, context.topology.dtr?.replicas.map(({ host }) => host) ?? [])
    const cutOff = withoutStorage(context.topology, context.facts).map(({ host }) => host)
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
      ...cannotJoin(context),
      ...(cutOff.length > 0
        ? [
            notThis(
              'dtr-replica-loss',
              `the replica on ${names(cutOff)} does not reach its storage: that is storage-loss`,
              ['storage'],
            ),
          ]
        : []),
      ...joinsHalfWay(context),
    ]
  },
  products: lost =>
    under(
      asApplyDoes({ docker: ['docker.start'], dtr: registryKinds }, lost, givenUp),
      replicaLoss.applies,
      lost,
    ),
}

/** Recovers from a lost replica host, either without the host or on a rebuilt machine with the same name. */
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
  applies: context => {
    const { topology } = context
    const assessment = registry(context)
    if (!assessment) return [notThis('dtr-node-loss', 'the playbook has no registry', ['dtr'])]
    const { verdict } = assessment.diagnosis
    const hosts = lostNodes(context, topology.dtr?.replicas.map(({ host }) => host) ?? [])
    return [
      ...(['lost', 'unwell', 'no-login', 'none', 'unknown'].includes(verdict)
        ? [notThis('dtr-node-loss', `the registry is ${describeVerdict(verdict)}`, ['dtr'])]
        : []),
      ...(hosts.length === 0
        ? [notThis('dtr-node-loss', 'every host of a replica is a ready node', ['dtr'])]
        : []),
      ...cannotJoin(context).filter(({ host }) => host === undefined || !context.lost.includes(host)),
      ...joinsHalfWay(context),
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
