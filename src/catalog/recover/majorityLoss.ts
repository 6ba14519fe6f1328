import { usedHosts } from '../usedHosts.ts'
import { lookUpAnswer } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { HostName, Step } from '../../plan/step.ts'
import { dtr } from '../dtr/index.ts'
import { dtrQueries, dtrFindings } from '../dtr/findings.ts'
import { askLastWrite, askDatabaseWorks } from '../dtr/lossFacts.ts'
import { removeHelperStep } from '../dtr/plays/clear.ts'
import { createDtrContext } from '../dtr/plays/converge.ts'
import { joinReplicaStep } from '../dtr/plays/join.ts'
import { emergencyRepairStep, repairThenMoveLogins } from '../dtr/plays/repair.ts'
import { verifyClusterStep } from '../dtr/plays/verify.ts'
import {
  askCluster,
  askHelper,
  askPing as askReplicaPing,
  replicaRunState,
  asDtrTopology,
} from '../dtr/questions.ts'
import type { Play } from '../product.ts'
import { askUcpPing } from '../ucp/facts.ts'
import { reuseApplySteps } from './applySteps.ts'
import { withoutLostHosts } from './narrow.ts'
import { recoveryFinding } from './pages.ts'
import type { Recipe, RecoveryContext } from './recipe.ts'
import { isTie, rankSurvivors } from './survivor.ts'
import { type RecipePart, buildRecoveryProducts } from './products.ts'
import {
  isEngineDown,
  managersHealthState,
  formatHostList,
  recipeMismatch,
  assessRegistry,
} from './verdicts.ts'

const path = ['dtr', 'replicas']

/** Plans an emergency repair from the best survivor, then rejoins the remaining replicas one at a time. */
export function planRegistryRepair(lost: readonly HostName[]): Play {
  return ({ topology, facts, after }) => {
    const wanted = asDtrTopology(withoutLostHosts(topology, lost))
    if (!wanted) return []
    // A plan without facts is used to discover the required secrets, so it must contain every step.
    const survivor = facts.size === 0 ? wanted.dtr.replicas[0] : rankSurvivors(wanted, facts)[0]?.replica
    if (!survivor) return []
    const context = createDtrContext(wanted, facts, survivor)
    const steps: Step[] = []
    const needs = () => {
      const last = steps.at(-1)
      return last ? [last.id] : after
    }
    for (const host of usedHosts(wanted.topology).sort())
      if (lookUpAnswer(askHelper({ host }), facts)?.left)
        steps.push(removeHelperStep(context, { host }, needs()))
    const hasLostManager = (topology.ucp?.managers ?? []).some(host => lost.includes(host))
    steps.push(
      ...(hasLostManager ? repairThenMoveLogins(context, needs()) : [emergencyRepairStep(context, needs())]),
    )
    for (const replica of context.others) steps.push(joinReplicaStep(context, replica, needs(), false, true))
    return [...steps, verifyClusterStep(context, needs())]
  }
}

/** Returns DTR's role in a recovery: the repair steps and the facts and checks that they need. */
export function registryRepairPart(lost: readonly HostName[]): RecipePart {
  return {
    of: 'dtr',
    play: planRegistryRepair(lost),
    asks: topology => {
      const wanted = asDtrTopology(withoutLostHosts(topology, lost))
      if (!wanted) return []
      const { replicas } = wanted.dtr
      return [
        ...dtrQueries(wanted.topology),
        ...replicas.flatMap(replica => [askLastWrite(replica), askDatabaseWorks(wanted, replica)]),
        ...wanted.ucp.managers.map(host => askUcpPing(wanted.ucp, host)),
      ]
    },
    quorums: (topology, facts) => {
      const remainingTopology = withoutLostHosts(topology, lost)
      return asDtrTopology(remainingTopology) ? dtr.quorums(remainingTopology, facts) : []
    },
    findings: (topology, facts) =>
      dtrFindings(withoutLostHosts(topology, lost), facts).filter(({ code }) =>
        ['RB0817', 'RB0852', 'RB0854', 'RB0892', 'RB0897'].includes(code),
      ),
  }
}

/** Returns the hosts of stopped replicas if starting them would restore the quorum; otherwise an empty list. */
function hostsThatRestoreQuorum(context: RecoveryContext): readonly HostName[] {
  const wanted = asDtrTopology(withoutLostHosts(context.topology, context.lost))
  const { topology, facts } = context
  if (!wanted) return []
  const replicaCount = topology.dtr?.replicas.length ?? 0
  const running = wanted.dtr.replicas.filter(replica => replicaRunState(replica, facts) === 'running')
  const startable = wanted.dtr.replicas.filter(
    replica => replicaRunState(replica, facts) === 'stopped' || isEngineDown(context, replica.host) === true,
  )
  return startable.length > 0 && running.length + startable.length >= Math.floor(replicaCount / 2) + 1
    ? startable.map(({ host }) => host)
    : []
}

/** Returns the errors that forbid an emergency repair, and the warnings about its risks. */
export function checkRepairPreconditions(
  context: RecoveryContext,
  recipe: Recipe['name'],
): readonly Finding[] {
  const { topology, facts, lost } = context
  const wanted = asDtrTopology(withoutLostHosts(topology, lost))
  const assessment = assessRegistry(context)
  if (!wanted || !assessment)
    return topology.dtr
      ? [recoveryFinding('RB0864', path, 'no host of a replica is left', 'dtr-total-loss restores a backup')]
      : [recipeMismatch(recipe, 'the playbook has no registry', ['dtr'])]
  const responses = wanted.dtr.replicas.map(replica => lookUpAnswer(askCluster(wanted, replica), facts))
  const refused = responses.map(response => response?.code).find(code => code === 401 || code === 403)
  const { verdict } = assessment.diagnosis
  const candidates = rankSurvivors(wanted, facts)
  if (refused !== undefined)
    return [recipeMismatch(recipe, `the registry answers ${refused} to its administrator`, path)]
  if (verdict === 'none' && candidates.length === 0)
    return [recipeMismatch(recipe, 'no host that answers carries a part of a registry', path)]
  if (verdict === 'healthy' || verdict === 'degraded' || verdict === 'ghost')
    return [recipeMismatch(recipe, `the registry has its majority and is ${verdict}`, path)]
  const connected = wanted.dtr.replicas.filter(
    replica => lookUpAnswer(askReplicaPing(replica), facts)?.database === true,
  )
  if (verdict === 'no-login')
    return [
      recipeMismatch(
        recipe,
        `the database has its majority (seen from ${formatHostList(connected.map(({ host }) => host))}), and only logins fail: that is dtr-login-loss`,
        path,
      ),
    ]
  if (connected.length > 0 || responses.some(response => response?.writable))
    return [
      recipeMismatch(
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
  const startable = hostsThatRestoreQuorum(context)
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
    ...(isTie(candidates)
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
  title: 'The registry has lost its quorum, but one replica with its data survives',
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
        recipeMismatch(
          'dtr-majority-loss',
          `${state === 'lost' ? 'the managers have no leader' : 'there is no swarm'}: the order is swarm, UCP, registry`,
          ['ucp', 'managers'],
        ),
      ]
    return checkRepairPreconditions(context, 'dtr-majority-loss')
  },
  products: lost =>
    buildRecoveryProducts(
      [...reuseApplySteps({ os: [], docker: [], ucp: [] }, lost), registryRepairPart(lost)],
      majorityLoss.applies,
      lost,
    ),
}
