import { usedHosts } from '../usedHosts.ts'
import { lookUpAnswer } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { HostName, Step } from '../../plan/step.ts'
import { dtr } from '../dtr/index.ts'
import { listDtrQueries, listDtrFindings } from '../dtr/findings.ts'
import { askLastWrite, askDatabaseWorks } from '../dtr/lossFacts.ts'
import { buildRemoveHelperStep } from '../dtr/plays/clear.ts'
import { createDtrContext } from '../dtr/plays/converge.ts'
import { buildJoinReplicaStep } from '../dtr/plays/join.ts'
import { buildEmergencyRepairStep, buildRepairAndLoginSteps } from '../dtr/plays/repair.ts'
import { buildVerifyClusterStep } from '../dtr/plays/verify.ts'
import {
  askCluster,
  askHelper,
  askPing as askReplicaPing,
  getReplicaRunState,
  asDtrTopology,
} from '../dtr/questions.ts'
import type { Play } from '../product.ts'
import { askUcpPing } from '../ucp/facts.ts'
import { reuseApplySteps } from './applySteps.ts'
import { withoutLostHosts } from './narrow.ts'
import { recoveryFinding } from './pages.ts'
import type { Recipe, RecoveryContext } from './recipe.ts'
import { isNewestSurvivorAmbiguous, rankSurvivorsByLastWrite } from './survivor.ts'
import { type RecipePart, buildRecoveryProducts } from './products.ts'
import {
  isEngineDown,
  managersHealthState,
  formatHostList,
  reportRecipeMismatch,
  assessRegistry,
} from './verdicts.ts'

const path = ['dtr', 'replicas']

/** Plans an emergency repair from the best surviving replica, then rejoins the remaining replicas one at a time. */
export function planRegistryRepair(lostHosts: readonly HostName[]): Play {
  return ({ topology, facts, after }) => {
    const dtrTopology = asDtrTopology(withoutLostHosts(topology, lostHosts))
    if (!dtrTopology) return []
    // The plan is first built without host data, to find out which secrets it needs.
    // That version must contain every step.
    const survivor =
      facts.size === 0
        ? dtrTopology.dtr.replicas[0]
        : rankSurvivorsByLastWrite(dtrTopology, facts)[0]?.replica
    if (!survivor) return []
    const context = createDtrContext(dtrTopology, facts, survivor)
    const steps: Step[] = []
    const needs = () => {
      const last = steps.at(-1)
      return last ? [last.id] : after
    }
    for (const host of usedHosts(dtrTopology.topology).sort())
      if (lookUpAnswer(askHelper({ host }), facts)?.left)
        steps.push(buildRemoveHelperStep(context, { host }, needs()))
    const hasLostManager = (topology.ucp?.managers ?? []).some(host => lostHosts.includes(host))
    steps.push(
      ...(hasLostManager
        ? buildRepairAndLoginSteps(context, needs())
        : [buildEmergencyRepairStep(context, needs())]),
    )
    for (const replica of context.otherReplicas)
      steps.push(buildJoinReplicaStep(context, replica, needs(), false, true))
    return [...steps, buildVerifyClusterStep(context, needs())]
  }
}

/** Returns DTR's role in a recovery: the repair steps and the facts and checks that they need. */
export function buildRegistryRepairPart(lostHosts: readonly HostName[]): RecipePart {
  return {
    of: 'dtr',
    play: planRegistryRepair(lostHosts),
    asks: topology => {
      const dtrTopology = asDtrTopology(withoutLostHosts(topology, lostHosts))
      if (!dtrTopology) return []
      const { replicas } = dtrTopology.dtr
      return [
        ...listDtrQueries(dtrTopology.topology),
        ...replicas.flatMap(replica => [askLastWrite(replica), askDatabaseWorks(dtrTopology, replica)]),
        ...dtrTopology.ucp.managers.map(host => askUcpPing(dtrTopology.ucp, host)),
      ]
    },
    quorums: (topology, facts) => {
      const remainingTopology = withoutLostHosts(topology, lostHosts)
      return asDtrTopology(remainingTopology) ? dtr.quorums(remainingTopology, facts) : []
    },
    findings: (topology, facts) =>
      listDtrFindings(withoutLostHosts(topology, lostHosts), facts).filter(({ code }) =>
        ['RB0817', 'RB0852', 'RB0854', 'RB0892', 'RB0897'].includes(code),
      ),
  }
}

/** Returns the hosts of stopped replicas if starting them would restore the quorum; otherwise an empty list. */
function findStartableHostsRestoringQuorum(context: RecoveryContext): readonly HostName[] {
  const dtrTopology = asDtrTopology(withoutLostHosts(context.topology, context.lost))
  const { topology, facts } = context
  if (!dtrTopology) return []
  const replicaCount = topology.dtr?.replicas.length ?? 0
  const running = dtrTopology.dtr.replicas.filter(replica => getReplicaRunState(replica, facts) === 'running')
  const startable = dtrTopology.dtr.replicas.filter(
    replica =>
      getReplicaRunState(replica, facts) === 'stopped' || isEngineDown(context, replica.host) === true,
  )
  const wouldHaveQuorum = running.length + startable.length > replicaCount / 2
  return wouldHaveQuorum ? startable.map(({ host }) => host) : []
}

/** Returns the errors that forbid an emergency repair, and the warnings about its risks. */
export function checkRepairPreconditions(
  context: RecoveryContext,
  recipe: Recipe['name'],
): readonly Finding[] {
  const { topology, facts, lost } = context
  const dtrTopology = asDtrTopology(withoutLostHosts(topology, lost))
  const assessment = assessRegistry(context)
  if (!dtrTopology || !assessment)
    return topology.dtr
      ? [recoveryFinding('RB0864', path, 'no host of a replica is left', 'dtr-total-loss restores a backup')]
      : [reportRecipeMismatch(recipe, 'the playbook has no registry', ['dtr'])]
  const responses = dtrTopology.dtr.replicas.map(replica =>
    lookUpAnswer(askCluster(dtrTopology, replica), facts),
  )
  const refused = responses.map(response => response?.code).find(code => code === 401 || code === 403)
  const { verdict } = assessment.diagnosis
  const candidates = rankSurvivorsByLastWrite(dtrTopology, facts)
  if (refused !== undefined)
    return [reportRecipeMismatch(recipe, `the registry answers ${refused} to its administrator`, path)]
  if (verdict === 'none' && candidates.length === 0)
    return [reportRecipeMismatch(recipe, 'no host that answers carries a part of a registry', path)]
  if (verdict === 'healthy' || verdict === 'degraded' || verdict === 'ghost')
    return [reportRecipeMismatch(recipe, `the registry has its majority and is ${verdict}`, path)]
  const connected = dtrTopology.dtr.replicas.filter(
    replica => lookUpAnswer(askReplicaPing(replica), facts)?.database === true,
  )
  if (verdict === 'no-login')
    return [
      reportRecipeMismatch(
        recipe,
        `the database has its majority (seen from ${formatHostList(connected.map(({ host }) => host))}), and only logins fail: that is dtr-login-loss`,
        path,
      ),
    ]
  if (connected.length > 0 || responses.some(response => response?.writable))
    return [
      reportRecipeMismatch(
        recipe,
        'the database accepts writes, so it has its majority: look for another cause of the unhealthy replicas',
        path,
      ),
    ]
  if (candidates.length === 0)
    return [
      recoveryFinding(
        'RB0864',
        path,
        'no host that answers holds the database of a replica',
        'bring one back with its disk; else dtr-total-loss restores a backup',
      ),
    ]
  const startable = findStartableHostsRestoringQuorum(context)
  const gone = lost.filter(host => topology.dtr?.replicas.some(replica => replica.host === host))
  return [
    ...(startable.length > 0
      ? [
          recoveryFinding(
            'RB0863',
            path,
            `replicas on ${formatHostList(startable)} could be started, and with them the registry would have its majority`,
            'run `runbook apply FILE` to start them; pass permanently lost hosts with --without',
          ),
        ]
      : []),
    ...(isNewestSurvivorAmbiguous(candidates)
      ? [
          recoveryFinding(
            'RB0867',
            path,
            `${formatHostList(candidates.map(({ replica }) => replica.host))} hold the database, and which of them is newest could not be told: ${candidates[0]?.replica.host ?? ''} is kept`,
            'compare the newest files in /var/lib/docker/volumes/dtr-rethink-ID/_data, ignoring log_file and metadata; exclude a host with --without HOST',
          ),
        ]
      : []),
    ...(gone.length > 0
      ? [
          recoveryFinding(
            'RB0865',
            path,
            `${formatHostList(gone)} must not come back by ${gone.length === 1 ? 'itself' : 'themselves'} with the old registry data`,
            'keep Docker stopped on these hosts; `runbook recover site-rejoin` resets and rejoins them one at a time',
          ),
        ]
      : []),
  ]
}

/** Recovers a registry that has lost its quorum while at least one replica still has the data. */
export const majorityLoss: Recipe = {
  name: 'dtr-majority-loss',
  title: 'DTR has lost its quorum, but one replica and its data have survived',
  when: 'Every replica that answers does so with an error, or none does; a host that answers still holds the database of one.',
  ladder: [
    'bring nodes back: engine, network, disk; with a majority at work nothing is lost (`runbook apply`)',
    'keep the survivor with the newest data: when its database files were last written decides; equal to the minute, one that runs, then the order of the playbook',
    'emergency-repair on it, once it has said again that the registry does not work: all other members are dropped, their volumes stay',
    'the dropped replicas are wiped and joined again one at a time, except on lost hosts (`--without`)',
    'the repair fails: name its host with `--without`, which keeps the next best survivor',
    'no survivor is left: dtr-total-loss restores a backup',
  ],
  source:
    'docker/docs ee/dtr/admin/disaster-recovery/repair-a-cluster.md, reference/dtr/2.7/cli/emergency-repair.md; which data is newest when no member can report: inferred',
  applies: context => {
    const state = managersHealthState(context)
    if (state === 'lost' || state === 'absent')
      return [
        reportRecipeMismatch(
          'dtr-majority-loss',
          `${state === 'lost' ? 'the managers have no leader' : 'there is no swarm'}: the order is swarm, UCP, registry`,
          ['ucp', 'managers'],
        ),
      ]
    return checkRepairPreconditions(context, 'dtr-majority-loss')
  },
  products: lostHosts =>
    buildRecoveryProducts(
      [...reuseApplySteps({ os: [], docker: [], ucp: [] }, lostHosts), buildRegistryRepairPart(lostHosts)],
      majorityLoss.applies,
      lostHosts,
    ),
}
