import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import { forecastPlan } from '../../plan/preview.ts'
import type { FactRef, HostName, Plan } from '../../plan/step.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import { getSwarmField } from '../docker/preflight.ts'
import { observeMembership } from '../dtr/members.ts'
import { askReplica, asDtrTopology } from '../dtr/questions.ts'
import { objectOrEmpty } from '../os/text.ts'
import type { RecipeName } from '../recover/recipe.ts'
import { askMember, buildSeesTestImageCheck } from '../registry/facts.ts'
import { askMarkers } from '../storage/facts.ts'
import { findDirectStorage } from '../storage/target.ts'
import { getClusterSectionName, getClusterSpec } from '../swarm/clusterSpec.ts'
import { askUcpNode } from '../ucp/facts.ts'
import { queryStoredImages } from './plays/openImages.ts'
import type { BackupSet } from './set.ts'

/**
 * A part of the cluster that is missing on the hosts.
 * Whether it was lost or never installed can be told only from the backup store.
 */
export interface Loss {
  readonly recipe: RecipeName
  /** The finding code to report. RB1122 is only a warning, because it means that the lost part is in use again. */
  readonly code: 'RB0806' | 'RB1120' | 'RB1122'
  /** Description of the hosts' state, used as the start of the message. */
  readonly symptom: string
  /** The part's name in messages. */
  readonly part: 'cluster' | 'registry'
  readonly isRestorableFrom: (set: BackupSet) => boolean
}

interface PlanWithFacts {
  readonly plan: Plan
  readonly facts: Facts
}

/** Returns the missing parts that the plan would install empty, in restore order. */
export function findLosses(
  topology: Topology,
  planWithFacts: PlanWithFacts,
  excludedHosts: readonly HostName[],
): readonly Loss[] {
  return [
    findSwarmLoss(topology, planWithFacts, excludedHosts),
    findUcpLoss(topology, planWithFacts),
    findDtrLoss(topology, planWithFacts),
    findImageLoss(topology, planWithFacts),
  ].filter(loss => loss !== undefined)
}

/** Returns the extra facts that `findLosses` needs; none for a healthy cluster. */
export function listLossQueries(topology: Topology, planWithFacts: PlanWithFacts): readonly FactRef[] {
  const registry = findRegistryMissingTestImages(topology, planWithFacts)
  return registry?.hosts.flatMap(host => queryStoredImages(topology, '', host) ?? []) ?? []
}

function wouldRunStepOfKind({ plan, facts }: PlanWithFacts, kind: RegExp): boolean {
  return forecastPlan(plan, facts).some(
    ({ will }, i) => will !== 'hold' && kind.test(plan.steps[i]?.kind ?? ''),
  )
}

function findSwarmLoss(
  topology: Topology,
  planWithFacts: PlanWithFacts,
  excludedHosts: readonly HostName[],
): Loss | undefined {
  const managers = (getClusterSpec(topology)?.managers ?? []).filter(host => !excludedHosts.includes(host))
  const isGone = managers.every(host => getSwarmField(planWithFacts.facts, host, 'state') === 'inactive')
  if (managers.length === 0 || !isGone || !wouldRunStepOfKind(planWithFacts, /^(ucp\.install|swarm\.init)$/))
    return undefined
  return {
    recipe: `${getClusterSectionName(topology)}-total-loss`,
    code: 'RB1120',
    symptom: 'no manager belongs to a swarm',
    part: 'cluster',
    isRestorableFrom: set => set.parts.includes('swarm'),
  }
}

function listSwarmIds(topology: Topology, facts: Facts): readonly string[] {
  return (getClusterSpec(topology)?.managers ?? []).flatMap(
    host => getSwarmField(facts, host, 'clusterId') ?? [],
  )
}

/** Detects a restored swarm without UCP, as left by a restore that stopped after its first step. */
function findUcpLoss(topology: Topology, planWithFacts: PlanWithFacts): Loss | undefined {
  const { facts } = planWithFacts
  const swarmIds = listSwarmIds(topology, facts)
  const isGone = topology.ucp?.managers.every(host => lookUpAnswer(askUcpNode(host), facts) === null) === true
  if (swarmIds.length === 0 || !isGone || !wouldRunStepOfKind(planWithFacts, /^ucp\.install$/))
    return undefined
  return {
    recipe: 'ucp-total-loss',
    code: 'RB1120',
    symptom: 'no manager has UCP',
    part: 'cluster',
    isRestorableFrom: set => set.parts.includes('ucp') && swarmIds.includes(set.swarm.clusterId),
  }
}

function findDtrLoss(topology: Topology, planWithFacts: PlanWithFacts): Loss | undefined {
  const { facts } = planWithFacts
  const dtrTopology = asDtrTopology(topology)
  const swarmIds = listSwarmIds(topology, facts)
  if (!dtrTopology || swarmIds.length === 0) return undefined
  const { database, installed } = observeMembership(dtrTopology, facts)
  const allAnswered = dtrTopology.dtr.replicas.every(
    replica => lookUpAnswer(askReplica(replica), facts) !== undefined,
  )
  if (!allAnswered || database !== 'silent' || installed.length > 0) return undefined
  if (!wouldRunStepOfKind(planWithFacts, /^dtr\.install$/)) return undefined
  return {
    recipe: 'dtr-total-loss',
    code: 'RB0806',
    symptom: 'no host has a replica of DTR',
    part: 'registry',
    // A backup of a different swarm cannot be restored into the running swarm.
    isRestorableFrom: set => set.parts.includes('dtr') && swarmIds.includes(set.swarm.clusterId),
  }
}

/**
 * Returns the open-source registry if the plan would start its hosts and none of them finds its test image, which
 * suggests lost storage.
 */
function findRegistryMissingTestImages(
  topology: Topology,
  planWithFacts: PlanWithFacts,
): RegistrySpec | undefined {
  const { registry } = topology
  if (!registry || registry.mirrorOf) return undefined
  if (
    registry.hosts.some(host =>
      checkHolds(buildSeesTestImageCheck(topology, registry, host, host), planWithFacts.facts),
    )
  )
    return undefined
  return wouldRunStepOfKind(planWithFacts, /^registry\./) ? registry : undefined
}

function findImageLoss(topology: Topology, planWithFacts: PlanWithFacts): Loss | undefined {
  const registry = findRegistryMissingTestImages(topology, planWithFacts)
  const storage = registry && classifyStorage(topology, registry, planWithFacts)
  if (storage === undefined) return undefined
  return {
    recipe: 'registry-total-loss',
    code: storage === 'refilled' ? 'RB1122' : 'RB1120',
    symptom: {
      empty: "the registry's storage has no images",
      partial: "the restore of the registry's images broke off",
      refilled: "the registry's storage has images, but has lost the test images of all members",
      unseen: 'no host has the registry or sees its storage yet',
    }[storage],
    part: 'registry',
    // Restoring a snapshot would overwrite surviving images, so a snapshot is usable only if the storage is empty.
    isRestorableFrom: ({ registry: kept, images }) =>
      kept !== undefined && (images?.kind === 'copy' || (images?.kind === 'snapshot' && storage === 'empty')),
  }
}

/** Returns undefined if the storage is intact or unreachable; other recovery procedures handle the latter. */
function classifyStorage(
  topology: Topology,
  registry: RegistrySpec,
  { plan, facts }: PlanWithFacts,
): 'empty' | 'partial' | 'refilled' | 'unseen' | undefined {
  const isMounted = (host: HostName): boolean =>
    plan.steps
      .filter(step => step.kind === 'registry.mount' && step.host === host)
      .every(({ goal }) => goal.every(check => checkHolds(check, facts)))
  const folders = registry.hosts.map(host => {
    const question = queryStoredImages(topology, '', host)
    return { isMounted: isMounted(host), has: question && lookUpAnswer(question, facts) }
  })
  if (folders.some(({ has }) => has === 'begun')) return 'partial'
  if (folders.some(({ has }) => has)) {
    const lacksTestImage = (host: HostName): boolean =>
      checkHolds({ ...buildSeesTestImageCheck(topology, registry, host, host), is: 'absent' }, facts)
    return registry.hosts.every(lacksTestImage) ? 'refilled' : undefined
  }

  const target = findDirectStorage(topology.storage)
  const views = target
    ? registry.hosts.map(host => lookUpAnswer(askMarkers(topology, target, host), facts))
    : []
  const markerCounts = views.flatMap(view =>
    view === null ? [0] : view && 'marks' in view ? [Object.keys(objectOrEmpty(view.marks)).length] : [],
  )
  const isBare = registry.hosts.every(host => lookUpAnswer(askMember(registry, host), facts) === null)
  // If installed members cannot reach the storage, the connection is broken and the images may be intact.
  if (!isBare && markerCounts.length === 0 && views.some(view => view !== undefined)) return undefined
  if (folders.some(folder => folder.isMounted && folder.has === null)) return 'empty'
  // If the storage is not mounted, judge by the marker files that an earlier apply wrote there: no markers means empty.
  if (markerCounts.length > 0) return markerCounts.every(count => count === 0) ? 'empty' : undefined
  return isBare && folders.some(({ has }) => has === null) ? 'unseen' : undefined
}
