import type { Facts } from '../../plan/fact.ts'
import type { Check, HostName, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getSwarmOutage, hasStuckJoin, getSwarmField } from '../docker/preflight.ts'
import { buildStopEngineOp } from '../docker/forceNewCluster.ts'
import { buildJoinReplicaStep } from '../dtr/plays/join.ts'
import { createDtrContext } from '../dtr/plays/converge.ts'
import { buildStartReplicaStep } from '../dtr/plays/start.ts'
import { buildVerifyClusterStep } from '../dtr/plays/verify.ts'
import { asDtrTopology } from '../dtr/questions.ts'
import type { Context, Play } from '../product.ts'
import { convergeSwarm } from '../swarm/plays/converge.ts'
import { buildLeaveStaleSwarmOp, buildRejoinManagerStep } from '../swarm/plays/forceNewCluster.ts'
import { getClusterSectionName, getClusterSpec } from '../swarm/clusterSpec.ts'
import { pickPrimaryManager } from '../ucp/cluster.ts'
import { listSwarmNodes } from '../ucp/leavers.ts'
import { convergeUcp } from '../ucp/plays/converge.ts'
import { buildRegistryRepairPart } from './majorityLoss.ts'
import { reuseApplySteps, hostSetupKinds } from './applySteps.ts'
import { withRunningUcpVersion, withoutLostHosts, filterStepsByKind } from './narrow.ts'
import { recoveryFinding } from './pages.ts'
import type { Recipe, RecoveryContext } from './recipe.ts'
import { buildRecoveryProducts } from './products.ts'
import {
  checkJoinDuringUpgrade,
  managersHealthState,
  formatHostList,
  reportRecipeMismatch,
  assessRegistry,
} from './verdicts.ts'

/** Returns the playbook's managers that were removed from the swarm, except locked or failed ones (RB0840). */
export function findRemovedManagers({ topology, facts, lost }: RecoveryContext): readonly HostName[] {
  const spec = getClusterSpec(topology)
  const listedNodes = spec ? listSwarmNodes(spec, facts) : []
  if (!spec || listedNodes.length === 0) return []
  return spec.managers.filter(
    host =>
      !lost.includes(host) &&
      getSwarmOutage(facts, host) === undefined &&
      !hasStuckJoin(facts, host) &&
      !listedNodes.some(node => node.hostname === host),
  )
}

/** True if the host's swarm configuration lists a manager of this playbook. */
function isConnectedToPlaybookManager(topology: Topology, host: HostName, facts: Facts): boolean {
  const managerAddresses = (getClusterSpec(topology)?.managers ?? []).map(
    manager => `${topology.hosts[manager]?.address ?? manager}:2377`,
  )
  return getSwarmField(facts, host, 'managers')?.some(manager => managerAddresses.includes(manager)) === true
}

/** Returns the playbook's workers that were removed from the swarm but still consider themselves members. */
function findRemovedWorkers({ topology, facts, lost }: RecoveryContext): readonly HostName[] {
  const spec = getClusterSpec(topology)
  const listedNodes = spec ? listSwarmNodes(spec, facts).map(node => node.hostname) : []
  if (!spec || listedNodes.length === 0) return []
  return spec.workers.filter(
    host =>
      !lost.includes(host) &&
      !listedNodes.includes(host) &&
      getSwarmOutage(facts, host) === undefined &&
      // A host whose join never completed is not a removed worker. `runbook apply` joins it instead.
      !hasStuckJoin(facts, host) &&
      isConnectedToPlaybookManager(topology, host, facts),
  )
}

/** Returns the hosts of playbook replicas that are missing from DTR's member list. */
function findNonMemberReplicaHosts(context: RecoveryContext): readonly HostName[] {
  const assessment = assessRegistry(context)
  if (assessment?.census.database !== 'listed') return []
  return (context.topology.dtr?.replicas ?? [])
    .filter(
      ({ id, host }) =>
        !context.lost.includes(host) && !assessment.census.members.some(member => member.id === id),
    )
    .map(({ host }) => host)
}

/** Rejoins the removed managers one at a time, then all other nodes that are missing from the swarm. */
function planNodeRejoin(lost: readonly HostName[]): Play {
  return context => {
    const { facts, after } = context
    const topology = withRunningUcpVersion(withoutLostHosts(context.topology, lost), facts)
    const spec = getClusterSpec(topology)
    if (!spec) return []
    const section = getClusterSectionName(topology)
    const asDeclared = section === 'ucp' ? convergeUcp : convergeSwarm
    const removed = findRemovedManagers({ topology: context.topology, facts, lost })
    const through = pickPrimaryManager(spec, facts)
    const steps: Step[] = []
    removed.forEach((host, i) => {
      const step = buildRejoinManagerStep(
        { topology, host: through },
        host,
        i === 0 ? after : [steps.at(-1)?.id ?? ''],
      )
      // Stop the other removed managers before the first one rejoins, in case they were started automatically.
      const off = i === 0 ? removed.slice(1).map(buildStopEngineOp) : []
      steps.push({ ...step, run: [...off, ...step.run] })
    })
    const last = steps.at(-1)
    const others = filterStepsByKind(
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
    const listed = listSwarmNodes(spec, facts).map(node => node.hostname)
    const cleared = (step: Step): Step => {
      const wasOurs = isConnectedToPlaybookManager(topology, step.host, facts)
      // Never take a worker away from an unrelated swarm.
      const atWork: Check = { fact: 'docker.swarm', host: step.host, is: { worker: false } }
      const others = step.requires.filter(({ fact, host }) => fact !== atWork.fact || host !== step.host)
      return {
        ...step,
        title: `Remove the old swarm from ${step.host}, and join it again`,
        requires: wasOurs ? others : [...others, atWork],
        run: [buildLeaveStaleSwarmOp(topology), ...step.run],
      }
    }
    return [...steps, ...others.map(step => (listed.includes(step.host) ? step : cleared(step)))]
  }
}

/** Starts stopped members. Replicas that are no longer members are wiped and joined again. */
function planReplicaRejoin(lostHosts: readonly HostName[]): Play {
  return ({ topology, facts, after }) => {
    const dtrTopology = asDtrTopology(withoutLostHosts(topology, lostHosts))
    if (!dtrTopology) return []
    const context = createDtrContext(dtrTopology, facts)
    const { membership } = context.changes
    const steps: Step[] = []
    const needs = () => {
      const last = steps.at(-1)
      return last ? [last.id] : after
    }
    for (const replica of dtrTopology.dtr.replicas) {
      if (replica === context.donor) continue
      const known = membership.members.some(member => member.id === replica.id)
      steps.push(
        known
          ? buildStartReplicaStep(context, replica, needs())
          : buildJoinReplicaStep(context, replica, needs(), false, true),
      )
    }
    return [...steps, buildVerifyClusterStep(context, needs())]
  }
}

/** Rejoins the hosts of a site that was declared lost and is reachable again. */
export const siteRejoin: Recipe = {
  name: 'site-rejoin',
  title: 'A data centre that was declared lost is reachable again',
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
    const state = managersHealthState(context)
    if (state !== 'healthy' && state !== 'degraded')
      return [
        reportRecipeMismatch('site-rejoin', 'the swarm has no leader, so no host can rejoin it', [
          'ucp',
          'managers',
        ]),
      ]
    const removed = findRemovedManagers(context)
    const strangers = findNonMemberReplicaHosts(context)
    if (removed.length === 0 && strangers.length === 0 && findRemovedWorkers(context).length === 0)
      return [
        reportRecipeMismatch('site-rejoin', 'no reachable host was removed from the swarm or the registry'),
      ]
    // Two running old managers may form a quorum of the old cluster, so warn the operator.
    const up = removed.filter(host => getSwarmField(context.facts, host, 'manager') === true)
    return [
      ...checkJoinDuringUpgrade(context),
      ...(up.length > 1
        ? [
            recoveryFinding(
              'RB0865',
              ['ucp', 'managers'],
              `${formatHostList(up)} run at once and believe in the old group of managers: the first step stops all but one`,
              'stop Docker on all but one of these hosts now: systemctl stop docker.socket docker',
            ),
          ]
        : []),
    ]
  },
  products: lost =>
    buildRecoveryProducts(
      [
        ...reuseApplySteps({ os: [], docker: hostSetupKinds.docker, ucp: [], swarm: [] }, lost).map(part =>
          part.of === 'docker'
            ? {
                ...part,
                // Do not start a removed manager here. Its rejoin step starts it later.
                play: (context: Context) => {
                  const removed = findRemovedManagers({ ...context, lost })
                  return part
                    .play(context)
                    .filter(({ kind, host }) => kind !== 'docker.start' || !removed.includes(host))
                },
              }
            : part.of === 'ucp' || part.of === 'swarm'
              ? {
                  ...part,
                  play: (context: Context) =>
                    getClusterSectionName(context.topology) === part.of ? planNodeRejoin(lost)(context) : [],
                  findings: () => [],
                }
              : part,
        ),
        { ...buildRegistryRepairPart(lost), play: planReplicaRejoin(lost) },
      ],
      siteRejoin.applies,
      lost,
    ),
}
