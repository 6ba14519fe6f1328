import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { Play } from '../product.ts'
import { converge as registryAsDeclared } from '../dtr/plays/converge.ts'
import { wantedOf } from '../dtr/questions.ts'
import { registryPart, repairRegistry, unfitForRepair } from './majorityLoss.ts'
import { registryKinds } from './named.ts'
import { remaining, restricted } from './narrow.ts'
import { converge as managersAsDeclared } from '../ucp/plays/converge.ts'
import { areToBeFounded, managersPart, refoundManagers, unfitForRefounding } from './quorumLoss.ts'
import type { Recipe, Scene } from './recipe.ts'
import { under } from './under.ts'
import { notThis, registry } from './verdicts.ts'

/** True if the registry cannot list its members or has too few healthy ones. */
function registryIsLost(context: Scene): boolean {
  const verdict = registry(context)?.diagnosis.verdict
  return verdict === 'lost' || verdict === 'unwell' || verdict === 'unknown'
}

/** Removes the lost hosts, but keeps lost workers in the swarm, because workers reconnect by themselves. */
function withoutManagersOnly(topology: Topology, lost: readonly HostName[]): Topology {
  const remainingTopology = remaining(topology, lost)
  const lostManagerHosts = topology.ucp?.managers.filter(host => lost.includes(host)) ?? []
  const { absent } = remainingTopology
  return absent === undefined
    ? remainingTopology
    : {
        ...remainingTopology,
        absent: { ...absent, nodes: [...(topology.absent?.nodes ?? []), ...lostManagerHosts] },
      }
}

function managersGoOn(lost: readonly HostName[]): Play {
  return context => {
    const recovery = { topology: context.topology, facts: context.facts, lost }
    // A plan without facts must contain every step.
    if (context.facts.size === 0 || areToBeFounded(recovery)) return refoundManagers(lost)(context)
    const topology = withoutManagersOnly(context.topology, lost)
    return restricted(managersAsDeclared({ ...context, topology }), ['ucp.demote', 'ucp.strike'])
  }
}

function registryGoesOn(lost: readonly HostName[]): Play {
  return context => {
    const recovery = { topology: context.topology, facts: context.facts, lost }
    if (context.facts.size === 0 || registryIsLost(recovery)) return repairRegistry(lost)(context)
    const topology = remaining(context.topology, lost)
    return wantedOf(topology) ? restricted(registryAsDeclared({ ...context, topology }), registryKinds) : []
  }
}

/** Recovers from the loss of a whole site (data centre). */
export const siteLoss: Recipe = {
  name: 'dc-loss',
  title: 'A site is lost, another one goes on',
  when: 'The hosts of a site are gone (`--without SITE`), and with them managers and members of the registry, a majority of either or not.',
  ladder: [
    'make sure that the site is gone and stays so: two halves that both act are worse than one that stands still; until here all is undone by bringing it back',
    'the managers lost their majority: as ucp-quorum-loss, on a manager of the other site; else the managers of the site are demoted and struck off',
    'the registry lost its majority: as dtr-majority-loss, from the survivor with the newest data; else its members of the site are removed',
    'workers of the site keep their place on the list; balancers leave out what does not answer',
    'the site comes back: site-rejoin, never two of its managers at once',
  ],
  source: 'dockerpac/dr (14 actions, 5 checkpoints); docker/docs ee/admin/disaster-recovery.md',
  includes: [
    'ucp-quorum-loss',
    'ucp-manager-loss',
    'dtr-login-loss',
    'dtr-majority-loss',
    'dtr-node-loss',
    'dtr-replica-loss',
  ],
  applies: context => {
    const { topology, lost } = context
    const both =
      lost.some(host => topology.ucp?.managers.includes(host)) &&
      lost.some(host => topology.dtr?.replicas.some(replica => replica.host === host))
    if (!both)
      return [
        notThis(
          'dc-loss',
          lost.length === 0
            ? 'no site was named with --without'
            : 'the lost hosts do not include both a manager and a DTR replica',
        ),
      ]
    const lostManagers = areToBeFounded(context)
    const lostRegistry = registryIsLost(context)
    return [
      ...(lostManagers ? unfitForRefounding(context, 'dc-loss') : []),
      ...(lostRegistry ? unfitForRepair(context, 'dc-loss') : []),
    ].filter((candidate, i, all) => all.findIndex(({ message }) => message === candidate.message) === i)
  },
  products: lost =>
    under(
      [
        ...managersPart(lost).map(part => (part.of === 'ucp' ? { ...part, play: managersGoOn(lost) } : part)),
        { ...registryPart(lost), play: registryGoesOn(lost) },
      ],
      siteLoss.applies,
      lost,
    ),
}
