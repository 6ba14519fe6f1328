import type { Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { Topology } from '../../playbook/topology.ts'
import { asDtrTopology } from '../dtr/questions.ts'
import { describeVerdict } from '../dtr/verdict.ts'
import { findReplicasWithoutStorage } from '../dtr/withoutStorage.ts'
import { checkSwarmOutages } from '../swarm/nodeFindings.ts'
import { reuseApplySteps, hostSetupKinds, registryMembershipKinds } from './applySteps.ts'
import type { Recipe, RecoveryContext } from './recipe.ts'
import { buildRecoveryProducts } from './products.ts'
import {
  checkJoinDuringUpgrade,
  findLostNodes,
  formatHostList,
  reportRecipeMismatch,
  assessRegistry,
} from './verdicts.ts'

const SOURCE =
  'docker/docs ee/dtr/admin/disaster-recovery/repair-a-single-replica.md; the article "Unhealthy DTR replica" of Docker’s knowledge base'

/** Marks failed replicas as absent, so that the plan removes them and joins them again. */
function markFailedReplicasAbsent(topology: Topology, facts: Facts): Topology {
  const assessment = assessRegistry({ topology, facts, lost: [] })
  const dtrTopology = asDtrTopology(topology)
  if (!assessment || !dtrTopology || !['degraded', 'ghost'].includes(assessment.diagnosis.verdict))
    return topology
  const failedIds = assessment.census.members
    .filter(
      member =>
        member.state === 'failed' && dtrTopology.dtr.replicas.some(replica => replica.id === member.id),
    )
    .map(({ id }) => id)
  const { nodes, replicas } = topology.absent ?? { nodes: [], replicas: [] }
  return { ...topology, absent: { nodes, replicas: [...new Set([...replicas, ...failedIds])] } }
}

/** Reports replica hosts that are inactive in the swarm. Their replicas could be removed but not rejoined. */
function reportSwarmOutagesOnReplicaHosts({ topology, facts }: RecoveryContext): readonly Finding[] {
  return checkSwarmOutages(topology, facts).filter(({ host }) =>
    topology.dtr?.replicas.some(replica => replica.host === host),
  )
}

/** Recovers a lost DTR replica whose host is still reachable. */
export const replicaLoss: Recipe = {
  name: 'dtr-replica-loss',
  title: 'A DTR replica is lost, but its host is still reachable',
  when: 'Some replicas are unhealthy, but more than half are still healthy.',
  ladder: [
    'its containers are there and have stopped, or its engine has: start them; its data is on that host, and nothing changes for the others',
    'it runs and is not well, or nothing of it is left: remove its id through a healthy member, out of the balancer first, one id a run',
    'only then join it anew on its host: joining before removing can split the registry in two halves that both write',
    'the majority is gone meanwhile: dtr-majority-loss',
  ],
  source: SOURCE,
  applies: context => {
    const assessment = assessRegistry(context)
    if (!assessment)
      return [reportRecipeMismatch('dtr-replica-loss', 'the playbook has no registry', ['dtr'])]
    const { verdict } = assessment.diagnosis
    const gone = findLostNodes(context, context.topology.dtr?.replicas.map(({ host }) => host) ?? [])
    const cutOff = findReplicasWithoutStorage(context.topology, context.facts).map(({ host }) => host)
    return [
      ...(verdict === 'degraded' || verdict === 'ghost'
        ? []
        : [reportRecipeMismatch('dtr-replica-loss', `the registry is ${describeVerdict(verdict)}`, ['dtr'])]),
      ...(gone.length > 0
        ? [
            reportRecipeMismatch(
              'dtr-replica-loss',
              `${formatHostList(gone)} is no ready node any more: that is dtr-node-loss`,
              ['dtr'],
            ),
          ]
        : []),
      ...reportSwarmOutagesOnReplicaHosts(context),
      ...(cutOff.length > 0
        ? [
            reportRecipeMismatch(
              'dtr-replica-loss',
              `the replica on ${formatHostList(cutOff)} does not reach its storage: that is storage-loss`,
              ['storage'],
            ),
          ]
        : []),
      ...checkJoinDuringUpgrade(context),
    ]
  },
  products: lostHosts =>
    buildRecoveryProducts(
      reuseApplySteps(
        { docker: ['docker.start'], dtr: registryMembershipKinds },
        lostHosts,
        markFailedReplicasAbsent,
      ),
      replicaLoss.applies,
      lostHosts,
    ),
}

/** Recovers from a lost replica host, either without the host or on a rebuilt machine with the same name. */
export const nodeLoss: Recipe = {
  name: 'dtr-node-loss',
  title: 'A host that runs a DTR replica is lost',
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
    const assessment = assessRegistry(context)
    if (!assessment) return [reportRecipeMismatch('dtr-node-loss', 'the playbook has no registry', ['dtr'])]
    const { verdict } = assessment.diagnosis
    const hosts = findLostNodes(context, topology.dtr?.replicas.map(({ host }) => host) ?? [])
    return [
      ...(['lost', 'unwell', 'no-login', 'none', 'unknown'].includes(verdict)
        ? [reportRecipeMismatch('dtr-node-loss', `the registry is ${describeVerdict(verdict)}`, ['dtr'])]
        : []),
      ...(hosts.length === 0
        ? [reportRecipeMismatch('dtr-node-loss', 'every host of a replica is a ready node', ['dtr'])]
        : []),
      ...reportSwarmOutagesOnReplicaHosts(context).filter(
        ({ host }) => host === undefined || !context.lost.includes(host),
      ),
      ...checkJoinDuringUpgrade(context),
    ]
  },
  products: lostHosts =>
    buildRecoveryProducts(
      reuseApplySteps(
        {
          ...hostSetupKinds,
          ucp: ['ucp.strike', 'ucp.joinWorker'],
          storage: ['storage.client'],
          dtr: registryMembershipKinds,
        },
        lostHosts,
      ),
      nodeLoss.applies,
      lostHosts,
    ),
}
