import { downgradeAcceptedFindings } from '../../compile/accept.ts'
import { getClusterSectionName, getClusterSpec, listClusterManagers } from '../../compile/clusterSpec.ts'
import type { StepPlanner } from '../../compile/product.ts'
import {
  findManagersWithQuorum,
  wasGivenUp,
  isActiveNode,
  diagnoseHost,
  getHaltReason,
} from '../../diagnosis/hosts.ts'
import { getSwarmHealth } from '../../diagnosis/lostMembers.ts'
import { listLockedManagers, readManagers } from '../../diagnosis/nodeGroups.ts'
import { isWorkerOf } from '../../diagnosis/peers.ts'
import type { RecoveryContext } from '../../diagnosis/recoveryContext.ts'
import { withoutLostHosts } from '../../diagnosis/remainingTopology.ts'
import {
  chooseSurvivingManager,
  findSurvivorOfUnfinishedRecovery,
  findSurvivingManagers,
  listQueriesAboutUnrepairedUcp,
} from '../../diagnosis/survivingManager.ts'
import { diagnoseSwarm } from '../../diagnosis/swarm.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import { chainSteps } from '../../plan/dependencies.ts'
import { lookUpAnswer, type Facts, isBeforeFirstQuery } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { containersQuery } from '../../products/docker/facts.ts'
import { stoppedEngineQuery } from '../../products/docker/stoppedEngine.ts'
import { ucpNodeQuery } from '../../products/ucp/facts.ts'
import {
  type SurvivingManager,
  buildRejoinManagerStep,
  buildRemoveLostNodesStep,
  buildWaitForWorkersStep,
  buildForceNewClusterStep,
} from '../apply/swarm/forceNewCluster.ts'
import { checkFormerManagers } from '../apply/swarm/formerManagers.ts'
import { checkOnlyGivenUpManagersRun } from '../apply/swarm/givenUp.ts'
import { checkSwarmOutages } from '../apply/swarm/nodeFindings.ts'
import {
  buildRepairAuthStoreStep,
  type DatabaseRepairContext,
  buildRebuildEtcdStep,
} from '../apply/ucp/repairDatabases.ts'
import { reuseApplySteps } from './applySteps.ts'
import { type ProductRecovery, defineRecoveryRecipe } from './defineRecipe.ts'
import { buildDtrLoginRecovery } from './loginLoss.ts'
import type { Recipe, ClusterSection } from './recipe.ts'
import { formatHostList, refuseRecovery, onlyForClusterKind } from './refusals.ts'
import { checkStateOfGivenUpManagers } from './secondSwarm.ts'
import { listListed, nextMove } from '../../diagnosis/nextMove.ts'

function pickSurvivorToRebuildFrom(
  topology: Topology,
  facts: Facts,
  lost: readonly HostName[],
): SurvivingManager | undefined {
  const remainingTopology = withoutLostHosts(topology, lost)
  const host = isBeforeFirstQuery(facts)
    ? getClusterSpec(remainingTopology)?.managers[0]
    : chooseSurvivingManager({ topology, facts, lost })
  return host === undefined ? undefined : { topology: remainingTopology, host }
}

function buildUcpDatabaseRepairContext(
  survivor: SurvivingManager,
  facts: Facts,
): DatabaseRepairContext | undefined {
  const { ucp } = survivor.topology
  if (!ucp) return undefined
  const installedUcp = lookUpAnswer(ucpNodeQuery(survivor.host), facts)
  const repository = installedUcp ? installedUcp.image.split('/').slice(0, -1).join('/') : ucp.repository
  return { ...survivor, ucp, version: installedUcp?.version ?? ucp.version, repository }
}

/** Plans a new cluster on the surviving manager, removes the lost managers and rejoins the others one at a time. */
export function planNewManagerCluster(lostHosts: readonly HostName[]): StepPlanner {
  return ({ topology, facts, after }) => {
    const survivor = pickSurvivorToRebuildFrom(topology, facts, lostHosts)
    const spec = survivor && getClusterSpec(survivor.topology)
    if (!survivor || !spec) return []
    const { host } = survivor
    // Move the running managers to the new swarm first, and start the stopped ones afterwards.
    // A stopped manager starts as a member of the old swarm, and could give that swarm a quorum together with the running ones.
    const isInSwarm = (candidate: HostName): boolean =>
      isActiveNode(facts, candidate) ||
      ['waiting', 'joining'].includes(diagnoseHost(facts, candidate).is) ||
      getHaltReason(facts, candidate) === 'pending'
    // Skip the managers that have formed a second swarm. `runbook recover site-rejoin` compares the two swarms and handles them.
    const isInSecondSwarm = (manager: HostName): boolean =>
      wasGivenUp(facts, manager) && !wasGivenUp(facts, host) && diagnoseHost(facts, manager).seesLeader
    // A locked manager's state cannot be inspected, so only the operator may wipe it (RB0840).
    const isLocked = (manager: HostName): boolean => getHaltReason(facts, manager) === 'locked'
    const others = spec.managers
      .filter(manager => manager !== host && !isInSecondSwarm(manager) && !isLocked(manager))
      .sort((a, b) => Number(isInSwarm(b)) - Number(isInSwarm(a)))
    const databases = buildUcpDatabaseRepairContext(survivor, facts)
    const succeeded = (topology.givenUp ?? []).filter(
      ({ name, roles }) => roles.includes('manager') && !topology.hosts[name],
    )
    const gone = [
      ...listClusterManagers(topology).filter(manager => lostHosts.includes(manager)),
      ...succeeded.map(({ name }) => name),
    ]
    // Wait only for the workers that know the surviving manager. No other worker can reconnect after the rebuild.
    const workers = spec.workers.filter(worker => isWorkerOf(facts, worker, host))
    return chainSteps(after, [
      buildForceNewClusterStep(survivor, facts),
      ...(databases ? [buildRebuildEtcdStep(databases), buildRepairAuthStoreStep(databases)] : []),
      ...(gone.length > 0 ? [buildRemoveLostNodesStep(survivor, gone, [])] : []),
      ...(workers.length > 0 ? [buildWaitForWorkersStep(survivor, workers)] : []),
      ...others.map(manager => buildRejoinManagerStep(survivor, manager)),
    ])
  }
}

/** Returns each product's steps for recovering a swarm without quorum. Stopped Docker Engines stay off until their turn to rejoin. */
export function listSwarmQuorumRecoveries(
  lostHosts: readonly HostName[],
  section: ClusterSection = 'ucp',
): readonly ProductRecovery[] {
  const recoveries = reuseApplySteps({ os: [], docker: ['docker.install'], [section]: [] }, lostHosts)
  const noFindings = () => []
  // Look for manager state on the disk of each stopped Docker Engine. Starting an engine without that state would not help.
  const listDataFolderQueries = (topology: Topology) =>
    getClusterSpec(withoutLostHosts(topology, lostHosts))?.managers.map(stoppedEngineQuery) ?? []
  return recoveries.map(recovery => {
    if (recovery.productName === section)
      return {
        ...recovery,
        planner: planNewManagerCluster(lostHosts),
        findings: noFindings,
        listQueries: (topology, facts) => [
          ...(recovery.listQueries?.(topology) ?? []),
          ...listQueriesAboutUnrepairedUcp(topology, facts),
          ...listDataFolderQueries(topology),
        ],
      }
    // Drop the diagnostics about the missing swarm leader, since that is what this recovery repairs.
    return recovery.productName === 'os' && recovery.findings
      ? recovery
      : { ...recovery, findings: noFindings }
  })
}

/** Returns the errors that forbid `docker swarm init --force-new-cluster`, and the warnings about its risks. */
export function checkNewClusterPreconditions(
  context: RecoveryContext,
  recipe: Recipe['name'],
): readonly Finding[] {
  const { topology, lost } = context
  const allManagers = getClusterSpec(topology)?.managers ?? []
  const path = [getClusterSectionName(topology), 'managers']
  const state = getSwarmHealth(context)
  if (allManagers.length === 0) return refuseRecovery(recipe, 'the playbook has no managers', ['ucp'])
  const isResuming = findSurvivorOfUnfinishedRecovery(context) !== undefined
  // If any manager sees a swarm leader, the quorum is intact and forcing a new cluster is refused.
  if (!isResuming && findManagersWithQuorum(allManagers, context.facts).length > 0)
    return refuseRecovery(recipe, 'a manager sees a leader', path)
  if (state === 'absent') return refuseRecovery(recipe, 'no host reports that it is in a swarm', path)
  // This recovery wipes the swarm state of the other managers. A locked or failed manager may have the newest state,
  // so refuse to continue unless the operator has declared that manager lost.
  const outages = checkSwarmOutages(topology, context.facts).filter(
    ({ host }) => host !== undefined && allManagers.includes(host) && !lost.includes(host),
  )
  if (outages.length > 0) return outages
  const managers = readManagers(context)
  const locked = listLockedManagers(context)
  if (locked.length > 0) return refuseRecovery(recipe, `${formatHostList(locked)} can be unlocked`, path)
  const survivingManagers = findSurvivingManagers(context)
  if (survivingManagers.length === 0) {
    const message = 'no reachable host is a swarm manager'
    const help = `start Docker on a manager; if all managers are permanently lost, ${getClusterSectionName(topology)}-total-loss restores a backup`
    return [createFinding('RB0864', path, message, help)]
  }
  const survivor = chooseSurvivingManager(context)
  const containers = survivor && lookUpAnswer(containersQuery(survivor, 'ucp-'), context.facts)
  const missing = containers ? ['ucp-kv', 'ucp-auth-store'].filter(name => !containers[name]) : []
  if (missing.length > 0) {
    const message = `${formatHostList([survivor ?? ''])} would be kept, and has no ${missing.join(' and no ')}, so UCP cannot be recovered from that manager`
    const help =
      'bring another manager back, or use --without so that another manager is kept; otherwise ucp-total-loss restores a backup'
    return [createFinding('RB0864', path, message, help)]
  }
  const { givenUp } = diagnoseSwarm(topology, context.facts)
  const startable = listListed(managers).flatMap(({ host, state }) => (state === 'stopped' ? host : []))
  const gone = managers.members.map(({ host }) => host).filter(host => lost.includes(host))
  const findings = [
    ...checkFormerManagers(topology, context.facts),
    // Still suggest this recovery if the playbook uses `accept:` to allow a rebuild from outdated swarm state.
    ...downgradeAcceptedFindings(topology, checkOnlyGivenUpManagersRun(topology, context.facts)),
  ]
  const withoutLeader = allManagers.filter(
    host => givenUp.includes(host) && !lost.includes(host) && !diagnoseHost(context.facts, host).seesLeader,
  )
  if (survivor !== undefined && !wasGivenUp(context.facts, survivor))
    findings.push(...checkStateOfGivenUpManagers(topology, context.facts, survivor, withoutLeader))
  if (!isResuming && nextMove(managers) === 'start') {
    const message = `starting Docker Engine on ${formatHostList(startable)} would restore the managers' quorum`
    const help = 'run `runbook apply FILE` to start them; pass permanently lost hosts with --give-up'
    findings.push(createFinding('RB0863', path, message, help))
  }
  if (gone.length > 0) {
    const message = `${formatHostList(gone)} must not start again with the old swarm state, which lists the former managers`
    const help =
      'keep Docker stopped on these hosts; `runbook recover site-rejoin` resets and rejoins them one at a time'
    findings.push(createFinding('RB0865', path, message, help))
  }
  return findings
}

export const quorumLoss: Recipe = defineRecoveryRecipe({
  name: 'ucp-quorum-loss',
  title: 'The managers have lost their quorum, and one manager survives',
  when: 'A manager is reachable, but no manager sees a leader. Services keep running, but cannot be changed.',
  outline: [
    'first try to repair the missing managers (Docker Engine, network, disk); if the quorum returns, nothing is lost (`runbook apply`)',
    'keep one host that is still a manager: the first in the playbook, preferring a manager whose UCP databases are running. The other running managers are a minority and can do nothing alone',
    'run `docker swarm init --force-new-cluster` on that manager, then take a snapshot; services, tasks and workers are kept',
    "reset UCP's settings database (etcd) and user database to a single member, restart Docker, and wait until /_ping returns 200",
    'lost managers are removed; the others leave the old swarm and rejoin one at a time',
    'if UCP does not become healthy: ucp-total-loss restores it from a backup. In any case, take new backups of everything',
  ],
  source:
    'docker/docs ee/admin/disaster-recovery.md, engine/swarm/admin_guide.md; the repair in place: dockerpac/dr, 6 and 12 (public drill of UCP 3.2)',
  includes: ['ucp-manager-loss', 'dtr-login-loss'],
  applies: onlyForClusterKind('ucp', 'ucp-quorum-loss', checkNewClusterPreconditions),
  recoveryPerProduct: lostHosts => [
    ...listSwarmQuorumRecoveries(lostHosts),
    buildDtrLoginRecovery(lostHosts),
  ],
})

export const swarmQuorumLoss: Recipe = defineRecoveryRecipe({
  name: 'swarm-quorum-loss',
  title: 'A swarm without UCP has lost its quorum, and one manager survives',
  when: 'A manager is reachable, but no manager sees a leader. Services keep running, but cannot be changed.',
  outline: [
    'first try to repair the missing managers (Docker Engine, network, disk); if the quorum returns, nothing is lost (`runbook apply`)',
    'keep one host that is still a manager: the first in the playbook. The other running managers are a minority and can do nothing alone',
    'run `docker swarm init --force-new-cluster` on that manager, then take a snapshot; services, tasks and workers are kept',
    'lost managers are removed; the others leave the old swarm and rejoin one at a time',
    'if no manager is left: swarm-total-loss restores a backup. In any case, take a new backup',
  ],
  source: 'docker/docs engine/swarm/admin_guide.md',
  includes: ['swarm-manager-loss'],
  applies: onlyForClusterKind('swarm', 'swarm-quorum-loss', checkNewClusterPreconditions),
  recoveryPerProduct: lostHosts => listSwarmQuorumRecoveries(lostHosts, 'swarm'),
})
