import type { Facts } from '../../plan/fact.ts'
import type { Check, HostName, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { haltedAs, neverLetIn, swarmSays } from '../docker/preflight.ts'
import { halt } from '../docker/refound.ts'
import { join } from '../dtr/plays/join.ts'
import { makings } from '../dtr/plays/converge.ts'
import { start } from '../dtr/plays/start.ts'
import { whole } from '../dtr/plays/verify.ts'
import { wantedOf } from '../dtr/questions.ts'
import type { Context, Play } from '../product.ts'
import { converge as swarmAsDeclared } from '../swarm/plays/converge.ts'
import { clearOld, comesBack } from '../swarm/plays/refound.ts'
import { sectionOf, swarmIn } from '../swarm/swarmIn.ts'
import { founder } from '../ucp/cluster.ts'
import { nodesSeen } from '../ucp/leavers.ts'
import { converge as managersAsDeclared } from '../ucp/plays/converge.ts'
import { registryPart } from './majorityLoss.ts'
import { asApplyDoes, hostKinds } from './named.ts'
import { asItRuns, remaining, restricted } from './narrow.ts'
import { find } from './pages.ts'
import type { Recipe, Scene } from './recipe.ts'
import { under } from './under.ts'
import { joinsHalfWay, managers, names, notThis, registry } from './verdicts.ts'

/** Returns the playbook's managers that were removed from the swarm, except locked or failed ones (RB0840). */
export function struckManagers({ topology, facts, lost }: Scene): readonly HostName[] {
  const spec = swarmIn(topology)
  const listedNodes = spec ? nodesSeen(spec, facts) : []
  if (!spec || listedNodes.length === 0) return []
  return spec.managers.filter(
    host =>
      !lost.includes(host) &&
      haltedAs(facts, host) === undefined &&
      !neverLetIn(facts, host) &&
      !listedNodes.some(node => node.hostname === host),
  )
}

/** True if the host's swarm configuration lists a manager of this playbook. */
function knowsOurs(topology: Topology, host: HostName, facts: Facts): boolean {
  const managerAddresses = (swarmIn(topology)?.managers ?? []).map(
    manager => `${topology.hosts[manager]?.address ?? manager}:2377`,
  )
  return swarmSays(facts, host, 'managers')?.some(manager => managerAddresses.includes(manager)) === true
}

/** Returns the playbook's workers that were removed from the swarm but still consider themselves members. */
function struckWorkers({ topology, facts, lost }: Scene): readonly HostName[] {
  const spec = swarmIn(topology)
  const listedNodes = spec ? nodesSeen(spec, facts).map(node => node.hostname) : []
  if (!spec || listedNodes.length === 0) return []
  return spec.workers.filter(
    host =>
      !lost.includes(host) &&
      !listedNodes.includes(host) &&
      haltedAs(facts, host) === undefined &&
      // A host that never joined was not removed either; `apply` joins it.
      !neverLetIn(facts, host) &&
      knowsOurs(topology, host, facts),
  )
}

/** Returns the hosts of playbook replicas that are missing from DTR's member list. */
function strangersToRegistry(context: Scene): readonly HostName[] {
  const assessment = registry(context)
  if (assessment?.census.database !== 'told') return []
  return (context.topology.dtr?.replicas ?? [])
    .filter(
      ({ id, host }) =>
        !context.lost.includes(host) && !assessment.census.members.some(member => member.id === id),
    )
    .map(({ host }) => host)
}

/** Rejoins the removed managers one at a time, then all other nodes that are missing from the swarm. */
function nodesRejoin(lost: readonly HostName[]): Play {
  return context => {
    const { facts, after } = context
    const topology = asItRuns(remaining(context.topology, lost), facts)
    const spec = swarmIn(topology)
    if (!spec) return []
    const section = sectionOf(topology)
    const asDeclared = section === 'ucp' ? managersAsDeclared : swarmAsDeclared
    const removed = struckManagers({ topology: context.topology, facts, lost })
    const through = founder(spec, facts)
    const steps: Step[] = []
    removed.forEach((host, i) => {
      const step = comesBack({ topology, host: through }, host, i === 0 ? after : [steps.at(-1)?.id ?? ''])
      // Stop the other removed managers before the first one rejoins, in case they were started automatically.
      const off = i === 0 ? removed.slice(1).map(halt) : []
      steps.push({ ...step, run: [...off, ...step.run] })
    })
    const last = steps.at(-1)
    const others = restricted(
      asDeclared({
        ...context,
        topology: {
          ...topology,
          [section]: { ...spec, managers: spec.managers.filter(host => !removed.includes(host)) },
        },
        after: last ? [last.id] : after,
      }),
      [`${section}.joinManager`, `${section}.joinWorker`],
    )
    // A removed worker must leave its old swarm before it can join again.
    const listed = nodesSeen(spec, facts).map(node => node.hostname)
    const cleared = (step: Step): Step => {
      const wasOurs = knowsOurs(topology, step.host, facts)
      // Never take a worker away from an unrelated swarm.
      const atWork: Check = { fact: 'docker.swarm', host: step.host, is: { worker: false } }
      const others = step.requires.filter(({ fact, host }) => fact !== atWork.fact || host !== step.host)
      return {
        ...step,
        title: `Remove the old swarm from ${step.host}, and join it again`,
        requires: wasOurs ? others : [...others, atWork],
        run: [clearOld(topology), ...step.run],
      }
    }
    return [...steps, ...others.map(step => (listed.includes(step.host) ? step : cleared(step)))]
  }
}

/** Starts stopped members. Replicas that are no longer members are wiped and joined again. */
function replicasRejoin(lost: readonly HostName[]): Play {
  return ({ topology, facts, after }) => {
    const wanted = wantedOf(remaining(topology, lost))
    if (!wanted) return []
    const context = makings(wanted, facts)
    const { census } = context.intent
    const steps: Step[] = []
    const needs = () => {
      const last = steps.at(-1)
      return last ? [last.id] : after
    }
    for (const replica of wanted.dtr.replicas) {
      if (replica === context.donor) continue
      const known = census.members.some(member => member.id === replica.id)
      steps.push(known ? start(context, replica, needs()) : join(context, replica, needs(), false, true))
    }
    return [...steps, whole(context, needs())]
  }
}

/** Rejoins the hosts of a site that was declared lost and is reachable again. */
export const siteRejoin: Recipe = {
  name: 'site-rejoin',
  title: 'A site that was declared lost is reachable again',
  when: 'Hosts that were removed from the swarm or the registry are reachable again, and the cluster runs without them.',
  ladder: [
    'managers first, since their majority protects all that follows: one after another, its engine on, cleared of the old group, joined and healthy before the next is looked at; all others of them are off meanwhile',
    'workers and hosts of the registry: their engines on; they kept their place on the list, or join anew',
    'replicas: delete their old registry data, then join them one at a time',
    'new backups of everything',
  ],
  source:
    'dockerpac/dr, 10 to 12, with managers before replicas (inferred: quorum protects the later steps); docker/docs ee/admin/disaster-recovery.md',
  includes: ['ucp-manager-loss', 'dtr-node-loss', 'dtr-replica-loss'],
  applies: context => {
    const state = managers(context)
    if (state !== 'healthy' && state !== 'degraded')
      return [
        notThis('site-rejoin', 'the swarm has no leader, so no host can rejoin it', ['ucp', 'managers']),
      ]
    const removed = struckManagers(context)
    const strangers = strangersToRegistry(context)
    if (removed.length === 0 && strangers.length === 0 && struckWorkers(context).length === 0)
      return [notThis('site-rejoin', 'no reachable host was removed from the swarm or the registry')]
    // Two running old managers may form a quorum of the old cluster, so warn the operator.
    const up = removed.filter(host => swarmSays(context.facts, host, 'manager') === true)
    return [
      ...joinsHalfWay(context),
      ...(up.length > 1
        ? [
            find(
              'RB0865',
              ['ucp', 'managers'],
              `${names(up)} run at once and believe in the old group of managers: the first step stops all but one`,
              'stop Docker on all but one of these hosts now: systemctl stop docker.socket docker',
            ),
          ]
        : []),
    ]
  },
  products: lost =>
    under(
      [
        ...asApplyDoes({ os: [], docker: hostKinds.docker, ucp: [], swarm: [] }, lost).map(part =>
          part.of === 'docker'
            ? {
                ...part,
                // A removed manager is started only by its own rejoin step.
                play: (context: Context) => {
                  const removed = struckManagers({ ...context, lost })
                  return part
                    .play(context)
                    .filter(({ kind, host }) => kind !== 'docker.start' || !removed.includes(host))
                },
              }
            : part.of === 'ucp' || part.of === 'swarm'
              ? {
                  ...part,
                  play: (context: Context) =>
                    sectionOf(context.topology) === part.of ? nodesRejoin(lost)(context) : [],
                  findings: () => [],
                }
              : part,
        ),
        { ...registryPart(lost), play: replicasRejoin(lost) },
      ],
      siteRejoin.applies,
      lost,
    ),
}
