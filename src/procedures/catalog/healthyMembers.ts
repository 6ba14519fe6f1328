/**
 * A repair must not change the version, storage, port, release or placement of a healthy cluster member, and must not break a
 * quorum. The filters in this file remove such steps from a plan, and `checkHealthyMembersStay` refuses the plan if any remain.
 */

import {
  withInput,
  type Context,
  type Product,
  type StepPlanner,
  withPlanner,
} from '../../compile/product.ts'
import { listHealthyMembersToRemove } from '../../diagnosis/absentMembers.ts'
import { isActiveNode } from '../../diagnosis/hosts.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { nameQuorums } from '../../plan/quorumNames.ts'
import { type Facts, isBeforeFirstQuery, lookUpAnswer } from '../../plan/fact.ts'
import { listStepsThatMayRun } from '../../plan/forecast.ts'
import { findQuorumBreakingSteps } from '../../plan/majority.ts'
import type { Plan, Step, HostName } from '../../plan/step.ts'
import { isAbout, stepIdWithoutHost } from '../../plan/stepId.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { Member } from '../../compile/member.ts'
import { type ServiceObservation, observeStacks } from '../apply/stacks/observation.ts'
import { asDtrTopology } from '../../products/dtr/queries.ts'
import { cacheByPair } from '../../plan/cached.ts'
import { checkFails, checkHolds, isGoalMet } from '../../plan/check.ts'
import { comesFromPlaybook } from '../../plan/only.ts'
import { compareLiveServicesWithWanted } from '../apply/stacks/returning.ts'
import { filterStepsKeepingDependencies } from '../../plan/dependencies.ts'
import { admitsHost } from '../customSteps/firewalls.ts'
import { findReachable } from '../customSteps/place.ts'
import { getEffects, listRemovedIds } from '../../products/stepEffects.ts'
import { isPreReleaseCommandDue } from '../apply/stacks/beforeRelease.ts'
import { listHostsWithData, locateVolumes } from '../../diagnosis/volumes.ts'
import {
  listManagersUnsafeToAddToBalancer,
  willJoinWithUntrustedCa,
  willManagersDifferInCa,
  wouldJoinBreakLogins,
} from '../../products/dtr/loginAddress.ts'
import { listMembersToRestartSoUploadsWork } from '../../products/registry/rollout.ts'
import { listStacksNeedingNewRelease, wouldMoveAwayFromItsVolume } from '../apply/stacks/rollout.ts'
import { listWorkersToPromote } from '../apply/ucp/promote.ts'
import { listHostsOfBrokenMembers, readGroups } from '../../diagnosis/groups.ts'
import { listServiceMembers } from '../customServices/members.ts'
import { sortByDependencies } from '../../plan/order.ts'
import { tolerateAnyDockerVersion } from '../apply/docker/anyVersion.ts'
import { willChangeCertificate } from '../apply/dtr/weakPoint.ts'
import { withEnginesAsWanted, withoutWaitingChanges } from '../../diagnosis/runningValues.ts'
import { ucpWebCertificateQuery } from '../../products/ucp/facts.ts'
import { departure } from './departure.ts'
import { renewsEndingCertificate } from '../status/certificates.ts'

/** Lists the members of the services under `services:`. They are read separately, because `readGroups` does not include them. */
const listMembers = cacheByPair(listServiceMembers)

const isLeftAlone = ({ mayFailDueToEdit, awaitsQuorum }: Member) => mayFailDueToEdit || awaitsQuorum

/**
 * Lists the hosts on which a cluster member (such as a manager or a DTR replica) is known to be broken: the member is down, is
 * out of service, rejects pushes, or belongs to no swarm.
 */
export const listBrokenHosts = cacheByPair((topology: Topology, facts: Facts): readonly HostName[] => {
  const ofServices = listMembers(topology, facts)
    .filter(member => !isLeftAlone(member))
    .filter(({ running, up = [] }) => [running, ...up].some(check => checkFails(check, facts)))
  return [
    ...listHostsOfBrokenMembers(readGroups({ topology, facts, lost: [] })),
    ...ofServices.map(({ host }) => host),
  ]
})

function wouldChangeWorkingService({ progress, difference }: ServiceObservation): boolean {
  const hasHealthyTasks = progress?.ready === true && progress.wanted > 0
  return hasHealthyTasks && Boolean(difference?.changes.length)
}

const listStacksThatRepairMustNotDeploy = cacheByPair((topology: Topology, facts: Facts) => {
  const riskyToDeploy = (topology.stacks ?? []).filter(spec => {
    const { services } = compareLiveServicesWithWanted(topology, facts, spec)
    return services.some(service => wouldMoveAwayFromItsVolume(service) || wouldChangeWorkingService(service))
  })
  const editedInPlaybook = listStacksNeedingNewRelease(topology, facts)
  const withPendingHook = observeStacks(topology, facts).filter(isPreReleaseCommandDue)
  const withNewRelease = [...editedInPlaybook, ...withPendingHook].map(({ spec }) => spec)
  return [...riskyToDeploy, ...withNewRelease].map(({ name }) => name)
})

function lacksOnlyNamesOfSuccessors(
  { ucp, givenUp = [] }: Topology,
  facts: Facts,
  manager: HostName,
): boolean {
  const names = givenUp.flatMap(({ successors = [] }) =>
    successors.flatMap(({ name, address }) => [name, address]),
  )
  const certificate = ucp && lookUpAnswer(ucpWebCertificateQuery(ucp, manager), facts)
  return certificate?.missing.every(name => names.includes(name)) === true
}

/**
 * True if a repair must skip this step because it would harm other hosts than its own. False if the repair needs the step.
 * Undefined if the general rules should decide.
 */
function wouldHarmOtherMembers({ kind, host }: Step, { topology, facts }: Context): boolean | undefined {
  const dtr = asDtrTopology(topology)
  const wouldBreakLogins = (manager: HostName) => dtr && wouldJoinBreakLogins(dtr, facts, manager)
  // Logins through the load balancer may fail until UCP has its new certificates. A repair does not install those certificates.
  if (kind === 'dtr.balanceLogins') return dtr && willChangeCertificate(dtr, facts)
  // DTR's logins fail if the load balancer sends them to a manager with a different CA.
  // `runbook apply` makes DTR bypass the load balancer before adding such a manager, but a repair does not.
  if (kind === 'loadBalancer.configure' && !listBrokenHosts(topology, facts).includes(host))
    return (
      dtr &&
      (listManagersUnsafeToAddToBalancer(dtr, facts).length > 0 ||
        dtr.ucp.managers.some(one => willJoinWithUntrustedCa(dtr, facts, one)))
    )
  if ((kind === 'ucp.joinManager' || kind === 'ucp.sans') && wouldBreakLogins(host)) return true
  if (
    kind === 'ucp.sans' &&
    lacksOnlyNamesOfSuccessors(topology, facts, host) &&
    !(dtr && willManagersDifferInCa(dtr, facts))
  )
    return false
  if (kind === 'ucp.joinManager' && topology.ucp)
    return listWorkersToPromote(topology, topology.ucp, facts).some(({ hostname }) => hostname === host)
  const mendsUploads =
    kind === 'registry.member' && listMembersToRestartSoUploadsWork(topology, facts).includes(host)
  return mendsUploads ? false : undefined
}

function reachesHealthyMember(step: Step, { topology, facts }: Context): boolean {
  if (renewsEndingCertificate(step, topology, facts)) return false
  // A replacement host can join only once the healthy members' firewalls admit it.
  if (step.kind === 'step.firewall' && admitsHost(step, listBrokenHosts(topology, facts), topology))
    return false
  const reaches = comesFromPlaybook(step) ? 'its host' : getEffects(step).reaches
  if (reaches === 'all managers') return true
  if (reaches === 'its stack')
    return listStacksThatRepairMustNotDeploy(topology, facts).some(name => isAbout(step, name))
  if (reaches === undefined || listBrokenHosts(topology, facts).includes(step.host)) return false
  const isSpared =
    step.kind === 'service.bootstrap' ? (member: Member) => member.mayFailDueToEdit : isLeftAlone
  const isOfSparedService = (member: Member) => isSpared(member) && isAbout(step, member.group?.name)
  return reaches === 'its host' || listMembers(topology, facts).some(isOfSparedService)
}

/**
 * Lists the user's steps that would apply a pending playbook edit to a stopped host. A repair skips these steps.
 * We recognize an edit by the fact that the same step would also change a file on a healthy host.
 */
function listEditsOfStoppedMembers(steps: readonly Step[], { topology, facts }: Context): readonly Step[] {
  const stopped = listMembers(topology, facts).flatMap(({ host, isOnlyStopped }) =>
    isOnlyStopped ? host : [],
  )
  if (stopped.length === 0) return []
  const changes = steps.filter(
    ({ kind, goal }) =>
      /^step\.(file|template|line|block|replace)$/.test(kind) &&
      goal.some(check => lookUpAnswer(check, facts) && !checkHolds(check, facts)),
  )
  const edits = changes
    .filter(({ host }) => !listBrokenHosts(topology, facts).includes(host))
    .map(stepIdWithoutHost)
  return changes.filter(step => stopped.includes(step.host) && edits.includes(stepIdWithoutHost(step)))
}

/** Lets a restore relax `spareHealthyMembers`, because a restore needs some of the steps that other repairs skip. */
interface RestoreLimits {
  readonly canWait: (step: Step, context: Context) => boolean
  readonly keepsEngines: (topology: Topology, facts: Facts) => boolean
}

/** Wraps a plugin so that it plans no step that would change a healthy cluster member, and does not upgrade Docker Engine. */
export function spareHealthyMembers(product: Product, limits?: RestoreLimits): Product {
  const { canWait = () => true, keepsEngines = () => true } = limits ?? {}
  const { place, planners } = product
  const filter = (context: Context, steps: readonly Step[]): readonly Step[] => {
    if (isBeforeFirstQuery(context.facts)) return steps
    // Removing a node that still accepts tasks is not a repair. Leave it to `runbook apply`.
    const drainsNode = (step: Step) => step.kind.endsWith('.drain') && !isGoalMet(step, context.facts)
    if (product.name === departure.name && steps.some(drainsNode)) return []
    const edits = limits ? [] : listEditsOfStoppedMembers(steps, context)
    // A host cannot push the test image until it trusts the registry's certificate.
    // So if the repair skips the step that installs the certificate, it skips the test push too.
    const lacksTrust = ({ kind, host }: Step): boolean =>
      kind === 'acceptance.push' &&
      steps.some(
        one =>
          one.kind === 'acceptance.trust' &&
          one.host === host &&
          !isGoalMet(one, context.facts) &&
          isSpared(one),
      )
    const isSpared = (step: Step): boolean =>
      edits.includes(step) ||
      lacksTrust(step) ||
      (canWait(step, context) &&
        (wouldHarmOtherMembers(step, context) ?? reachesHealthyMember(step, context)))
    // A user-defined step may read a value that a step on another host produces with `register`, so keep the producing step too.
    const sources = new Map(steps.map(({ id, knownAfter = [] }) => [id, knownAfter]))
    const kept = new Set(steps.filter(step => !isSpared(step)).map(({ id }) => id))
    const needed = findReachable([...kept], id => sources.get(id) ?? [])
    return filterStepsKeepingDependencies(steps, ({ id }) => kept.has(id) || needed.has(id))
  }
  const plan: StepPlanner = context => {
    const { topology, facts } = context
    if (!keepsEngines(topology, facts)) return planners.converge(context)
    return planners
      .converge({ ...context, facts: withEnginesAsWanted(topology, facts) })
      .map(tolerateAnyDockerVersion)
  }
  return {
    ...withPlanner(product, context => filter(context, plan(context))),
    findings: (topology, facts) =>
      product.findings(
        topology,
        keepsEngines(topology, facts) ? withEnginesAsWanted(topology, facts) : facts,
      ),
    ...(place && {
      place: (context, builtIn) => filter(context, sortByDependencies(place(context, builtIn))),
    }),
  }
}

/**
 * Keeps a recovery or restore from applying these pending playbook changes:
 * - a UCP upgrade
 * - a move of the images to another storage
 * - draining or upgrading a node that holds volume data
 */
export function asItRuns(product: Product): Product {
  return spareDataNodes(
    withInput(product, (topology, facts) => [withoutWaitingChanges(topology, facts), facts]),
  )
}

/**
 * Wraps a plugin so that it neither drains a node that holds volume data nor upgrades that node's Docker Engine.
 * The safety checks for these two changes run only in `runbook apply`.
 */
export function spareDataNodes(product: Product): Product {
  return withPlanner(product, context => {
    const hosts = listActiveNodesWithVolumeData(context)
    const steps = product.planners.converge({ ...context, topology: withoutDrains(context.topology, hosts) })
    const isKept = (step: Step) => getEffects(step).changes !== 'engine version' || !hosts.includes(step.host)
    return steps.every(isKept) ? steps : filterStepsKeepingDependencies(steps, isKept)
  })
}

function listActiveNodesWithVolumeData({ topology, facts }: Context): readonly HostName[] {
  const hosts = locateVolumes(topology, facts).flatMap(location => {
    const isAssignedToOneHost = location.is === 'home' || location.is === 'stranded'
    if (isAssignedToOneHost) return location.host
    const isUnknownToSwarm = location.is === 'none'
    return isUnknownToSwarm ? listHostsWithData(topology, facts, location.volume) : []
  })
  return hosts.filter(host => isActiveNode(facts, host))
}

/**
 * Removes `availability: drain` from these hosts' settings.
 * Skipping the drain step is not enough, because the join step also applies that setting.
 */
function withoutDrains(topology: Topology, hosts: readonly HostName[]): Topology {
  const { swarm } = topology
  if (!swarm?.nodes) return topology
  const nodes = Object.entries(swarm.nodes).filter(
    ([host, { availability }]) => availability !== 'drain' || !hosts.includes(host),
  )
  return { ...topology, swarm: { ...swarm, nodes: Object.fromEntries(nodes) } }
}

/** Refuses pending steps that would change a healthy member or break a quorum. The playbook's `accept:` cannot override this. */
export function checkHealthyMembersStay(plan: Plan, facts: Facts, topology: Topology): readonly Finding[] {
  const pending = listStepsThatMayRun(plan, facts)
  const restored = pending.map(step => getEffects(step).restores)
  const isAboutBrokenMember = (step: Step): boolean => {
    const { changes, removes } = getEffects(step)
    if (renewsEndingCertificate(step, topology, facts)) return true
    if (removes === 'replica')
      return !listHealthyMembersToRemove(topology, facts).some(id => listRemovedIds(step).includes(id))
    // A restore of the whole cluster may change surviving nodes too. It still must not upgrade a registry or move its images.
    if (restored.includes('cluster')) return !/^(dtr\.(upgrade|migrate)|registry\.)/.test(step.kind)
    if (changes === 'engine version') return !isActiveNode(facts, step.host)
    return step.kind === 'dtr.reconfigure' && restored.includes('dtr')
  }
  const changes = pending
    .filter(step => getEffects(step).changes && !isAboutBrokenMember(step))
    .map(
      step => `this repair would change the ${getEffects(step).changes} of a healthy member: ${step.title}`,
    )
  const quorumLosses = findQuorumBreakingSteps(plan, facts).map(
    ({ step, groups }) =>
      `${step} would cost ${nameQuorums(groups.map(({ quorum }) => quorum.name))} the quorum`,
  )
  const help = "revert the playbook's change until the repair is done, or apply the change first"
  return [...changes, ...quorumLosses].map(message => createFinding('RB1289', [], message, help))
}
