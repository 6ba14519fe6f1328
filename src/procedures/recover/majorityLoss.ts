import type { StepPlanner } from '../../compile/product.ts'
import { usedHosts } from '../../compile/usedHosts.ts'
import { findUnlistedInstalledReplicas } from '../../diagnosis/dtrMembers.ts'
import { isEngineStopped, reportsNoSwarm } from '../../diagnosis/hosts.ts'
import { getSwarmHealth, assessDtr } from '../../diagnosis/lostMembers.ts'
import type { RecoveryContext } from '../../diagnosis/recoveryContext.ts'
import { withoutLostHosts } from '../../diagnosis/remainingTopology.ts'
import { hasFailedToReadSharedStorage, sharedFilesQuery } from '../../diagnosis/storage.ts'
import { type Finding, createFinding, selectApplyFindingsRelevantTo } from '../../findings/finding.ts'
import type { BlockedCommand } from '../../findings/doc.ts'
import { chainSteps } from '../../plan/dependencies.ts'
import { lookUpAnswer, isBeforeFirstQuery } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import { stoppedEngineQuery } from '../../products/docker/stoppedEngine.ts'
import { lastWriteQuery, databaseWorksQuery } from '../../products/dtr/lossFacts.ts'
import {
  dtrClusterQuery,
  dtrHelperContainerQuery,
  dtrPingQuery,
  asDtrTopology,
} from '../../products/dtr/queries.ts'
import { buildRemoveHelperStep } from '../apply/dtr/clear.ts'
import { createDtrContext } from '../apply/dtr/context.ts'
import { listDtrQueries, listDtrFindings } from '../apply/dtr/findings.ts'
import { buildJoinReplicaStep } from '../apply/dtr/join.ts'
import { withCurrentPort } from '../apply/dtr/login.ts'
import { checkReplicaPorts } from '../apply/dtr/placementFindings.ts'
import {
  buildDatabaseRepairStep,
  buildEmergencyRepairStep,
  buildRepairAndLoginSteps,
} from '../apply/dtr/repair.ts'
import { findMountedNfsExportNotInPlaybook } from '../apply/dtr/storageFindings.ts'
import { buildVerifyClusterStep } from '../apply/dtr/verify.ts'
import { dtr } from '../catalog/dtr.ts'
import { reuseApplySteps } from './applySteps.ts'
import { type ProductRecovery, defineRecoveryRecipe } from './defineRecipe.ts'
import type { Recipe } from './recipe.ts'
import { formatHostList, refuseRecovery } from './refusals.ts'
import { listPossiblyNewest, rankSurvivorsByLastWrite } from './survivor.ts'
import { readReplicas } from '../../diagnosis/replicaGroup.ts'
import { nextMove, listWanted, listListed } from '../../diagnosis/nextMove.ts'

const path = ['dtr', 'replicas']

/** Plans DTR's emergency repair on the replica with the newest data, then rejoins the other replicas one at a time. */
export function planDtrEmergencyRepair(lostHosts: readonly HostName[]): StepPlanner {
  return ({ topology, facts, after }) => {
    const dtrTopology = asDtrTopology(withoutLostHosts(topology, lostHosts))
    if (!dtrTopology) return []
    const candidates = isBeforeFirstQuery(facts)
      ? dtrTopology.dtr.replicas
      : rankSurvivorsByLastWrite(dtrTopology, facts).map(({ replica }) => replica)
    const survivor = candidates.find(({ host }) => host === topology.survivor) ?? candidates[0]
    if (!survivor) return []
    // Skip the replicas on hosts that are stopped or not in the swarm, such as reinstalled hosts: they cannot join DTR yet.
    // The next `apply` adds these hosts to the swarm and then to DTR.
    const replicas = dtrTopology.dtr.replicas.filter(
      replica =>
        replica === survivor ||
        (!reportsNoSwarm(facts, replica.host) && !isEngineStopped(facts, replica.host)),
    )
    // The surviving replica keeps its current port, even if the playbook now names another.
    // The other replicas rejoin on the ports in the playbook.
    const survivorContext = withCurrentPort(createDtrContext(dtrTopology, facts), survivor)
    const dtrSpec = {
      ...dtrTopology.dtr,
      replicas: replicas.map(one => (one === survivor ? survivorContext : one)),
    }
    const context = createDtrContext({ ...dtrTopology, dtr: dtrSpec }, facts, survivorContext)
    const hostsWithHelper = usedHosts(dtrTopology.topology)
      .sort()
      .filter(host => lookUpAnswer(dtrHelperContainerQuery({ host }), facts)?.left)
    const hasLostManager = (topology.ucp?.managers ?? []).some(host => lostHosts.includes(host))
    const clearing = hostsWithHelper.map(host => buildRemoveHelperStep({ host }, []))
    // Without a working image storage, no replica can become healthy.
    // So repair just the database, which the `storage-loss` recovery needs, and let `runbook status` report the rest.
    // A storage that is no longer in the playbook is treated as broken, because its state is unknown.
    if (
      hasFailedToReadSharedStorage(topology, facts, survivor.host) ||
      findMountedNfsExportNotInPlaybook(dtrTopology, facts)
    )
      return chainSteps(after, [...clearing, buildDatabaseRepairStep(context)])
    return chainSteps(after, [
      ...clearing,
      ...(hasLostManager ? buildRepairAndLoginSteps(context) : [buildEmergencyRepairStep(context)]),
      ...context.otherReplicas.map(replica => buildJoinReplicaStep(context, replica, [], false, true)),
      buildVerifyClusterStep(context, []),
    ])
  }
}

export function buildDtrRecovery(
  lostHosts: readonly HostName[],
  moreWork: readonly BlockedCommand[] = [],
): ProductRecovery {
  return {
    productName: 'dtr',
    planner: planDtrEmergencyRepair(lostHosts),
    listQueries: (topology, facts) => {
      const dtrTopology = asDtrTopology(withoutLostHosts(topology, lostHosts))
      if (!dtrTopology) return []
      const { replicas } = dtrTopology.dtr
      return [
        ...listDtrQueries(dtrTopology.topology, facts),
        ...replicas.flatMap(({ host }) => sharedFilesQuery(topology, host) ?? []),
        ...replicas.flatMap(replica => [
          lastWriteQuery(replica),
          databaseWorksQuery(dtrTopology, replica),
          stoppedEngineQuery(replica.host),
        ]),
      ]
    },
    quorums: (topology, facts) => {
      const remainingTopology = withoutLostHosts(topology, lostHosts)
      return asDtrTopology(remainingTopology) ? dtr.quorums(remainingTopology, facts) : []
    },
    findings: (topology, facts) =>
      selectApplyFindingsRelevantTo(
        ['repairDtr', ...moreWork],
        listDtrFindings(withoutLostHosts(topology, lostHosts), facts),
      ),
  }
}

/** Returns the errors that forbid DTR's `emergency-repair` command, and the warnings about its risks. */
export function checkRepairPreconditions(
  context: RecoveryContext,
  recipe: Recipe['name'],
): readonly Finding[] {
  const { topology, facts, lost } = context
  const dtrTopology = asDtrTopology(withoutLostHosts(topology, lost))
  const assessment = assessDtr(context)
  const refuse = (reason: string) => refuseRecovery(recipe, reason, path)
  if (!dtrTopology || !assessment)
    return topology.dtr
      ? [
          createFinding(
            'RB0864',
            path,
            'all hosts of the DTR replicas are lost',
            'dtr-total-loss restores a backup',
          ),
        ]
      : refuseRecovery(recipe, 'the playbook has no registry', ['dtr'])
  const responses = dtrTopology.dtr.replicas.map(replica =>
    lookUpAnswer(dtrClusterQuery(dtrTopology, replica), facts),
  )
  const refused = responses.map(response => response?.code).find(code => code === 401 || code === 403)
  const { verdict } = assessment.diagnosis
  const candidates = rankSurvivorsByLastWrite(dtrTopology, facts)
  if (refused !== undefined)
    return refuse(`the registry answers its administrator's login with HTTP ${refused}`)
  if (verdict === 'none' && candidates.length === 0) return refuse('no reachable host has any part of DTR')
  if (verdict === 'healthy' || verdict === 'degraded' || verdict === 'ghost')
    return refuse(`the registry has its quorum and is ${verdict}`)
  const connected = dtrTopology.dtr.replicas.filter(
    replica => lookUpAnswer(dtrPingQuery(replica), facts)?.database === true,
  )
  if (verdict === 'no-login') {
    const reason = `the database has its quorum (seen from ${formatHostList(connected.map(({ host }) => host))}), and only logins fail: that is dtr-login-loss`
    return refuse(reason)
  }
  if (connected.length > 0 || responses.some(response => response?.writable)) {
    const reason =
      'the database accepts writes, so it has its quorum: look for another cause of the unhealthy replicas'
    return refuse(reason)
  }
  // runbook queries only the replicas and ports that the playbook lists.
  // A replica on another host or port may hold the quorum or newer data, so refuse the repair in both cases.
  const unlisted = findUnlistedInstalledReplicas(dtrTopology, assessment.membership).map(({ host }) => host)
  if (unlisted.length > 0)
    return refuse(
      `${formatHostList(unlisted)} may have newer data: list the replica there in the playbook, or declare it lost with --give-up`,
    )
  if (checkReplicaPorts(dtrTopology, assessment, facts).length > 0)
    return refuse('no replica listens on its port in the playbook')
  if (candidates.length === 0) {
    const message = 'no reachable host has the database of a replica'
    const help = "bring back a replica's host with its disk; otherwise dtr-total-loss restores a backup"
    return [createFinding('RB0864', path, message, help)]
  }
  const newest = listPossiblyNewest(candidates, readReplicas(context))
  if (topology.survivor !== undefined && !newest.includes(topology.survivor))
    return refuse(`--survivor names ${topology.survivor}, but the newest data is on ${newest.join(' or ')}`)
  return listRepairRisks(context, newest)
}

function listRepairRisks(context: RecoveryContext, newest: readonly HostName[]): readonly Finding[] {
  const { topology, lost } = context
  const replicas = readReplicas(context)
  const startable =
    nextMove(replicas) === 'start' ? listWanted({ members: listListed(replicas) }, 'stopped') : []
  const gone = lost.filter(host => topology.dtr?.replicas.some(replica => replica.host === host))
  const findings: Finding[] = []
  if (startable.length > 0) {
    const message = `starting the replicas on ${formatHostList(startable)} would restore DTR's quorum`
    const help = 'run `runbook apply FILE` to start them; pass permanently lost hosts with --give-up'
    findings.push(createFinding('RB0863', path, message, help))
  }
  if (newest.length > 1 && topology.survivor === undefined) {
    const message = `runbook cannot tell which of ${formatHostList(newest)} has DTR's newest data, and the repair keeps only one`
    const help =
      'compare the newest files in /var/lib/docker/volumes/dtr-rethink-ID/_data, ignoring log_file and metadata, and name the host with --survivor'
    findings.push({ ...createFinding('RB0867', path, message, help), candidates: newest })
  }
  if (gone.length > 0) {
    const message = `${formatHostList(gone)} must not start again with the old registry data`
    const help =
      'keep Docker stopped on these hosts; `runbook recover site-rejoin` resets and rejoins them one at a time'
    findings.push(createFinding('RB0865', path, message, help))
  }
  return findings
}

export const majorityLoss: Recipe = defineRecoveryRecipe({
  name: 'dtr-majority-loss',
  title: 'DTR has lost its quorum, but one replica and its data have survived',
  when: 'No replica answers without an error, but a reachable host still has the database of a replica.',
  outline: [
    'first try to repair the nodes (Docker Engine, network, disk); if the quorum returns, nothing is lost (`runbook apply`)',
    'keep the replica whose database files were written last; if it is unclear which replica has all writes, choose one with `--survivor`',
    'check again that DTR is down, then run emergency-repair on that replica: it drops all other replicas, but keeps their volumes',
    'the dropped replicas are wiped and joined again one at a time, except on lost hosts (`--without`); on rebuilt hosts the next `apply` joins them',
    "if the repair fails: name that replica's host with `--without`, and the next best replica is kept",
    'if no replica is left: dtr-total-loss restores a backup',
  ],
  source:
    'docker/docs ee/dtr/admin/disaster-recovery/repair-a-cluster.md, reference/dtr/2.7/cli/emergency-repair.md; which data is newest when no member can report: inferred',
  applies: context => {
    const state = getSwarmHealth(context)
    if (state === 'lost' || state === 'absent') {
      const reason = `${state === 'lost' ? 'the managers have no leader' : 'there is no swarm'}: recover the swarm first, then UCP, then the registry`
      return refuseRecovery('dtr-majority-loss', reason, ['ucp', 'managers'])
    }
    return checkRepairPreconditions(context, 'dtr-majority-loss')
  },
  recoveryPerProduct: lostHosts => [
    ...reuseApplySteps({ os: [], docker: [], ucp: [] }, lostHosts),
    buildDtrRecovery(lostHosts),
  ],
})
