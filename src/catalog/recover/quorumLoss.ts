import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { HostName, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getSwarmField } from '../docker/preflight.ts'
import { askContainers } from '../docker/facts.ts'
import type { Play } from '../product.ts'
import {
  type SurvivingManager,
  buildRejoinManagerStep,
  buildRemoveLostManagersStep,
  buildWaitForWorkersStep,
  buildForceNewClusterStep,
} from '../swarm/plays/forceNewCluster.ts'
import { getClusterSectionName, getClusterSpec } from '../swarm/clusterSpec.ts'
import { buildDatabasesRunningCheck } from '../ucp/cluster.ts'
import { askUcpNode } from '../ucp/facts.ts'
import { listSwarmNodes } from '../ucp/leavers.ts'
import { checkSwarmOutages } from '../swarm/nodeFindings.ts'
import {
  buildRepairAuthStoreStep,
  type DatabaseRepairContext,
  buildRebuildEtcdStep,
} from '../ucp/plays/repairDatabases.ts'
import { buildLoginRecoveryPart } from './loginLoss.ts'
import { reuseApplySteps } from './applySteps.ts'
import { withoutLostHosts } from './narrow.ts'
import { recoveryFinding } from './pages.ts'
import type { Recipe, RecoveryContext } from './recipe.ts'
import { type RecipePart, buildRecoveryProducts } from './products.ts'
import {
  isEngineDown,
  managersHealthState,
  formatHostList,
  reportRecipeMismatch,
  checkRecipeMatchesSection,
  findSurvivingManagers,
} from './verdicts.ts'

/** Returns the only reachable manager if old managers are still listed, as after an interrupted quorum recovery. */
export function findSoleActiveManager({ topology, facts, lost }: RecoveryContext): HostName | undefined {
  const spec = getClusterSpec(topology)
  if (!spec) return undefined
  const nodes = listSwarmNodes(spec, facts)
  const [sole, ...others] = nodes.filter(node => node.role === 'manager' && node.reachability === 'reachable')
  if (!sole || others.length > 0 || lost.includes(sole.hostname)) return undefined
  const hasDownManager = nodes.some(
    ({ hostname, state }) =>
      hostname !== sole.hostname && state !== 'ready' && spec.managers.includes(hostname),
  )
  return hasDownManager ? sole.hostname : undefined
}

/**
 * Chooses the manager to rebuild the swarm from: one with a leader, else one with running UCP databases, else the
 * first. Without a leader, no query reveals which manager has the newest Raft log.
 */
function chooseSurvivingManager(context: RecoveryContext): HostName | undefined {
  const survivingManagers = findSurvivingManagers(context)
  return (
    findSoleActiveManager(context) ??
    survivingManagers.find(host => getSwarmField(context.facts, host, 'quorum') === true) ??
    survivingManagers.find(host => checkHolds(buildDatabasesRunningCheck(host), context.facts)) ??
    survivingManagers[0]
  )
}

/** Returns the surviving manager and the topology without lost hosts; undefined if no manager survives. */
function pickSurvivorToRebuildFrom(
  topology: Topology,
  facts: Facts,
  lost: readonly HostName[],
): SurvivingManager | undefined {
  const remainingTopology = withoutLostHosts(topology, lost)
  // The plan is first built without host data, to find out which secrets it needs.
  // That version must contain every step.
  const host =
    facts.size === 0
      ? getClusterSpec(remainingTopology)?.managers[0]
      : chooseSurvivingManager({ topology, facts, lost })
  return host === undefined ? undefined : { topology: remainingTopology, host }
}

/** Describes UCP's databases on the surviving manager; undefined for a swarm without UCP. */
function buildDatabaseRepairContext(
  survivor: SurvivingManager,
  facts: Facts,
): DatabaseRepairContext | undefined {
  const { ucp } = survivor.topology
  if (!ucp) return undefined
  const node = lookUpAnswer(askUcpNode(survivor.host), facts)
  const repository = node ? node.image.split('/').slice(0, -1).join('/') : ucp.repository
  return { ...survivor, ucp, version: node?.version ?? ucp.version, repository }
}

/** Plans a new cluster on the surviving manager, removes the lost managers and rejoins the others one at a time. */
export function planNewManagerCluster(lostHosts: readonly HostName[]): Play {
  return ({ topology, facts, after }) => {
    const survivor = pickSurvivorToRebuildFrom(topology, facts, lostHosts)
    const spec = survivor && getClusterSpec(survivor.topology)
    if (!survivor || !spec) return []
    const { host } = survivor
    const steps: Step[] = []
    const needs = () => {
      const last = steps.at(-1)
      return last ? [last.id] : after
    }
    // Reset running managers before starting stopped ones, so that the old cluster can never regain a quorum.
    const isInSwarm = (candidate: HostName): boolean =>
      ['active', 'pending'].includes(getSwarmField(facts, candidate, 'state') ?? '')
    const others = spec.managers
      .filter(manager => manager !== host)
      .sort((a, b) => Number(isInSwarm(b)) - Number(isInSwarm(a)))
    steps.push(buildForceNewClusterStep(survivor, needs()))
    const databases = buildDatabaseRepairContext(survivor, facts)
    if (databases) {
      steps.push(buildRebuildEtcdStep(databases, needs()))
      steps.push(buildRepairAuthStoreStep(databases, needs()))
    }
    const gone = getClusterSpec(topology)?.managers.filter(manager => lostHosts.includes(manager)) ?? []
    if (gone.length > 0) steps.push(buildRemoveLostManagersStep(survivor, gone, needs()))
    const workers = spec.workers.filter(isInSwarm)
    if (workers.length > 0) steps.push(buildWaitForWorkersStep(survivor, workers, needs()))
    for (const replica of others) steps.push(buildRejoinManagerStep(survivor, replica, needs()))
    return steps
  }
}

/** Returns each product's role in a quorum recovery. Docker is installed on bare hosts but not started early. */
export function buildQuorumRecoveryParts(
  lostHosts: readonly HostName[],
  section: Section = 'ucp',
): readonly RecipePart[] {
  const parts = reuseApplySteps({ os: [], docker: ['docker.install'], [section]: [] }, lostHosts)
  const noFindings = () => []
  return parts.map(part => {
    if (part.of === section) return { ...part, play: planNewManagerCluster(lostHosts), findings: noFindings }
    // Drop findings about the missing leader, which is what this recipe repairs.
    return part.of === 'os' && part.findings ? part : { ...part, findings: noFindings }
  })
}

/** True if the managers have no leader, or an earlier quorum recovery was interrupted. */
export function needsNewManagerCluster(context: RecoveryContext): boolean {
  return managersHealthState(context) === 'lost' || findSoleActiveManager(context) !== undefined
}

/** Returns the errors that forbid forcing a new cluster, and the warnings about its risks. */
export function checkNewClusterPreconditions(
  context: RecoveryContext,
  recipe: Recipe['name'],
): readonly Finding[] {
  const { topology, lost } = context
  const allManagers = getClusterSpec(topology)?.managers ?? []
  const path = [getClusterSectionName(topology), 'managers']
  const state = managersHealthState(context)
  if (allManagers.length === 0) return [reportRecipeMismatch(recipe, 'the playbook has no managers', ['ucp'])]
  const isResuming = findSoleActiveManager(context) !== undefined
  // A visible leader rules out this recovery, even if the node list is unavailable.
  if (!isResuming && allManagers.some(host => getSwarmField(context.facts, host, 'quorum') === true))
    return [reportRecipeMismatch(recipe, 'a manager sees a leader', path)]
  if (state === 'absent') return [reportRecipeMismatch(recipe, 'no host says that it is in a swarm', path)]
  // Refuse to reset locked or failed managers unless they are declared lost: they may have the newest Raft log.
  const halted = checkSwarmOutages(topology, context.facts).filter(
    ({ host }) => host !== undefined && allManagers.includes(host) && !lost.includes(host),
  )
  if (halted.length > 0) return halted
  const survivingManagers = findSurvivingManagers(context)
  if (survivingManagers.length === 0)
    return [
      recoveryFinding(
        'RB0864',
        path,
        'no reachable host is a swarm manager',
        `start Docker on a manager; if all managers are permanently lost, ${getClusterSectionName(topology)}-total-loss restores a backup`,
      ),
    ]
  const kept = chooseSurvivingManager(context)
  const carried = kept && lookUpAnswer(askContainers(kept, 'ucp-'), context.facts)
  const missing = carried ? ['ucp-kv', 'ucp-auth-store'].filter(name => !carried[name]) : []
  if (missing.length > 0)
    return [
      recoveryFinding(
        'RB0864',
        path,
        `${formatHostList([kept ?? ''])} would be kept, and has no ${missing.join(' and no ')}, so UCP cannot be recovered from that manager`,
        'bring another manager back, or keep another one with --without; else ucp-total-loss restores a backup',
      ),
    ]
  const startable = allManagers.filter(host => !lost.includes(host) && isEngineDown(context, host) === true)
  const gone = allManagers.filter(host => lost.includes(host))
  return [
    ...(!isResuming &&
    startable.length > 0 &&
    survivingManagers.length + startable.length >= Math.floor(allManagers.length / 2) + 1
      ? [
          recoveryFinding(
            'RB0863',
            path,
            `the engines of ${formatHostList(startable)} could be started, and with them the managers would have their majority`,
            'run `runbook apply FILE` to start them; pass permanently lost hosts with --without',
          ),
        ]
      : []),
    ...(gone.length > 0
      ? [
          recoveryFinding(
            'RB0865',
            path,
            `${formatHostList(gone)} must not come back by ${gone.length === 1 ? 'itself' : 'themselves'}: ${gone.length === 1 ? 'it still believes' : 'they still believe'} in the old group of managers`,
            'keep Docker stopped on these hosts; `runbook recover site-rejoin` resets and rejoins them one at a time',
          ),
        ]
      : []),
  ]
}

type Section = ReturnType<typeof getClusterSectionName>

/** Recovers a UCP cluster whose managers have lost their quorum. */
export const quorumLoss: Recipe = {
  name: 'ucp-quorum-loss',
  title: 'The managers have lost their quorum, and one manager survives',
  when: 'A manager answers, and none sees a leader. Services go on; nothing can be changed.',
  ladder: [
    'bring the missing managers back: engine, network, disk; with a majority at work nothing is lost (`runbook apply`)',
    'keep one manager: one that says that it is one, before others one whose UCP databases run, then the order of the playbook; the others that still run are a minority of the old group and can do nothing alone',
    'swarm: `docker swarm init --force-new-cluster` there, then a snapshot; services, tasks and workers stay',
    "reset UCP's etcd and auth store to a single member, restart Docker, and wait until /_ping returns 200",
    'lost managers are removed; the others leave the old swarm and rejoin one at a time',
    'UCP does not get well: ucp-total-loss restores it from a backup; take new backups of everything in any case',
  ],
  source:
    'docker/docs ee/admin/disaster-recovery.md, engine/swarm/admin_guide.md; the repair in place: dockerpac/dr, 6 and 12 (public drill of UCP 3.2)',
  includes: ['ucp-manager-loss', 'dtr-login-loss'],
  applies: context => {
    const mismatch = checkRecipeMatchesSection(context, 'ucp', 'ucp-quorum-loss')
    return mismatch.length > 0 ? mismatch : checkNewClusterPreconditions(context, 'ucp-quorum-loss')
  },
  products: lostHosts =>
    buildRecoveryProducts(
      [...buildQuorumRecoveryParts(lostHosts), buildLoginRecoveryPart(lostHosts)],
      quorumLoss.applies,
      lostHosts,
    ),
}

/** Recovers a swarm without UCP whose managers have lost their quorum. */
export const swarmQuorumLoss: Recipe = {
  name: 'swarm-quorum-loss',
  title: 'A swarm without UCP has lost its quorum, and one manager survives',
  when: 'A manager answers, and none sees a leader. Services go on; nothing can be changed.',
  ladder: [
    'bring the missing managers back: engine, network, disk; with a majority at work nothing is lost (`runbook apply`)',
    'keep one manager: one that says that it is one, in the order of the playbook; the others that still run are a minority of the old group and can do nothing alone',
    '`docker swarm init --force-new-cluster` there, then a snapshot; services, tasks and workers stay',
    'lost managers are removed; the others leave the old swarm and rejoin one at a time',
    'no manager is left: swarm-total-loss restores a backup; take a new one in any case',
  ],
  source: 'docker/docs engine/swarm/admin_guide.md',
  includes: ['swarm-manager-loss'],
  applies: context => {
    const mismatch = checkRecipeMatchesSection(context, 'swarm', 'swarm-quorum-loss')
    return mismatch.length > 0 ? mismatch : checkNewClusterPreconditions(context, 'swarm-quorum-loss')
  },
  products: lostHosts =>
    buildRecoveryProducts(buildQuorumRecoveryParts(lostHosts, 'swarm'), swarmQuorumLoss.applies, lostHosts),
}
