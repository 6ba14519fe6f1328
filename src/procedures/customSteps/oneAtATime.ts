/**
 * The user's steps can stop or restart cluster members, such as swarm managers. This file makes that happen on one host at a
 * time: each host's downtime (an "outage") starts only after the members on the previous host have rejoined their cluster.
 * It also sets the steps' `during` and `afterwards` fields, from which the planner works out whether a quorum would be lost.
 */
import type { Member } from '../../compile/member.ts'
import type { Product } from '../../compile/product.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import { buildStartOp } from '../../os/unitScripts.ts'
import { factsAfterChecksPass, updateFactsAsIfChecksPass } from '../../plan/assumeChecks.ts'
import { canonicalJson } from '../../plan/canonical.ts'
import { checkHolds } from '../../plan/check.ts'
import { factKey, type Facts } from '../../plan/fact.ts'
import { listAnsweringHosts } from '../../plan/factChanges.ts'
import { comesFromPlaybook } from '../../plan/only.ts'
import { sortByDependencies } from '../../plan/order.ts'
import { countNeededMembers } from '../../plan/quorum.ts'
import type { Check, Op, Step, StepId } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { isBootSetting } from '../../steps/kinds/service.ts'
import {
  listInterruptedServices,
  type ServiceEvacuation,
  withTasksMovedFirst,
} from '../apply/stacks/serviceCare.ts'
import type { ExpandedEntry } from './expansion.ts'
import { createLookupOfEarlierMembershipSteps } from './openings.ts'
import { findOutages, listStartsOfStoppedPeers, type Outage, type ExpectedCluster } from './outages.ts'
import { listPendingSteps } from './pendingSteps.ts'
import { findReachable, type Placement } from './place.ts'
import {
  buildServicesStep,
  skipWaitForServicesWithVolume,
  placeServicesStep,
  planEvacuationIfEngineGoesDown,
  warnOfUnawaitedServices,
} from './swarmServices.ts'
import { delayTriggersUntilPeerIsBack, type ListAncestors, sortOutages } from './turns.ts'
import { widenDisruptions } from './runtimeLoops.ts'

const PEERS_SECONDS = 300
const RETURN_SECONDS = 900

export function takeMembersDownOneAtATime(
  steps: readonly Step[],
  expanded: readonly ExpandedEntry[],
  topology: Topology,
  facts: Facts,
  products: readonly Product[],
  customServiceMembers: readonly Member[],
): Placement {
  const entries = new Map(
    expanded.flatMap(entry => [...(entry.disruptions?.keys() ?? [])].map(id => [id, entry] as const)),
  )
  if (entries.size === 0) return { steps, findings: [] }
  const byId = new Map(steps.map(step => [step.id, step]))
  const update = (id: StepId, change: (step: Step) => Partial<Step>): void => {
    const step = byId.get(id)
    if (step) byId.set(id, { ...step, ...change(step) })
  }
  const listAncestors = (id: StepId): ReadonlySet<StepId> =>
    findReachable([id], later => byId.get(later)?.needs ?? [])
  const sorted = sortByDependencies(steps)
  const clusterByPlace = new Map<string, ExpectedCluster>()
  let pendingIds: ReadonlySet<StepId> | undefined
  const mayRun = ({ id }: Step): boolean =>
    (pendingIds ??= new Set(listPendingSteps(sorted, topology, facts).map(step => step.id))).has(id)
  const listEarlierMembershipSteps = createLookupOfEarlierMembershipSteps(sorted, customServiceMembers)
  const disrupting = sorted.flatMap(step => {
    const entry = entries.get(step.id)
    if (entry === undefined) return []
    const place = [entry.spec.after, entry.spec.before, ...listEarlierMembershipSteps(step.id)].join()
    const expectedCluster = (): ExpectedCluster =>
      clusterByPlace.getOrInsertComputed(place, () => {
        const ancestors = listAncestors(step.id)
        const earlierSteps = sorted.filter(({ id }) => ancestors.has(id))
        return forecastClusterAfterBuiltInSteps(earlierSteps, topology, facts, products)
      })
    const disruptions = widenDisruptions(step, entry.disruptions?.get(step.id) ?? [])
    return [{ step, disruptions, expectedCluster, mayRun: () => mayRun(step) }]
  })
  const outages = findOutages(disrupting)
  const evacuations = new Map<Outage, ServiceEvacuation>()
  const serviceFindings: Finding[] = []
  for (const outage of outages) {
    const evacuation = planEvacuationIfEngineGoesDown(outage, topology, facts)
    const entry = entries.get(outage.first.id)
    if (typeof evacuation === 'object') evacuations.set(outage, evacuation)
    if (entry) serviceFindings.push(...warnOfUnawaitedServices(evacuation, entry))
  }
  const ofGroups = sortOutages(
    outages.filter(outage => evacuations.has(outage) || [...outage.members].some(({ group }) => group)),
    listAncestors,
  )
  const addNeed = (id: StepId, need: StepId): void => update(id, ({ needs }) => ({ needs: [...needs, need] }))
  const overlaps = chainOutages(ofGroups, listAncestors, addNeed)
  for (const outage of ofGroups) {
    const { first } = outage
    const starts = listStartsOfStoppedPeers(outage, disrupting).filter(
      ({ id }) => outage.mayRun() && !listAncestors(id).has(first.id),
    )
    for (const { id } of starts) addNeed(first.id, id)
    if (starts.length > 0)
      update(first.id, ({ run }) => ({ run: [...buildWaitForPeersNeededForQuorum(outage), ...run] }))
  }
  delayTriggersUntilPeerIsBack(ofGroups, sorted, listAncestors, addNeed)
  // After a node's downtime, we wait for its swarm services to recover. That is impossible while another node is down too, and
  // `rescue` and `always` steps must not be delayed by such a wait.
  const canAwaitServices = (outage: Outage): boolean =>
    overlaps.get(outage)?.length === 0 && outage.last !== undefined && !outage.last.cleanup
  for (const outage of outages) {
    const members = [...outage.members]
    const during = dropDuplicates(members.flatMap(({ down = [] }) => down))
    const isAlone = overlaps.get(outage)?.length === 0 && outage.last !== undefined
    const evacuation = evacuations.get(outage)
    const interrupts = dropDuplicates([
      ...members.map(({ group, livesOn }) => {
        if (!group) return `what runs on ${livesOn.unit}`
        return isAlone ? group.name + describeRestartOrder(group, outage) : group.name
      }),
      ...(evacuation ? listInterruptedServices(evacuation, canAwaitServices(outage)) : []),
    ])
    for (const { id } of outage.causes)
      update(id, ({ risk }) => ({ during, interrupts, risk: risk === 'none' ? 'interrupts' : risk }))
  }
  // We normally wait until the load balancers send traffic to a restarted member again. Skip that wait if the playbook controls
  // the traffic itself, by `drain` or by running commands on a load balancer.
  const commandHosts = new Set(steps.filter(({ kind }) => kind === 'step.command').map(({ host }) => host))
  const repairedByEarlierSteps = new Set<string>()
  const findings = ofGroups.flatMap(outage => {
    const { first, last } = outage
    const entry = entries.get(first.id)
    const isDrained = entry?.groups.some(({ drain = false }) => drain !== false) === true
    const overlapping = overlaps.get(outage) ?? []
    const carriesUnlockKey = canKeepUnlockKeyAcrossRestart(outage, entry)
    const sendsClients = ({ host }: Check): boolean => !isDrained && !commandHosts.has(host)
    const waits = planWaits(outage, overlapping, repairedByEarlierSteps, carriesUnlockKey, sendsClients)
    const refusals =
      entry && outage.mayRun() ? refuseOutageWhileAPeerIsFaulty(outage, repairedByEarlierSteps, entry) : []
    for (const member of outage.members)
      if (member.isDownInLiveGroup && !member.awaitsQuorum && last && outage.mayRun())
        repairedByEarlierSteps.add(identifyMember(member))
    for (const { autolockKey: { wrap } = {} } of carriesUnlockKey ? outage.members : [])
      if (wrap)
        update(first.id, ({ run, undo }) => ({
          run: wrap(run),
          ...(undo && { undo: { ...undo, run: wrap(undo.run) } }),
        }))
    const handOver = dropDuplicates([...outage.members].flatMap(member => member.handOver ?? []))
    update(first.id, ({ run, undo, during }) => ({
      run: withPeersAwaited(run, handOver, waits.before),
      ...(undo && first === last && { undo: { ...undo, run: [...handOver, ...undo.run] } }),
      ...(first !== last && during.length > 0 && { afterwards: during }),
    }))
    if (last) update(last.id, step => addReturn(step, outage, waits.after))
    if (!entry) return []
    const lockedOut = carriesUnlockKey ? [] : reportAutolockWithoutKey(outage, entry).filter(outage.mayRun)
    const ongoing = overlapping.filter(other => ofGroups.indexOf(other) < ofGroups.indexOf(outage))
    return [...warnIfLastServingMemberGoesDown(outage, ongoing, entry), ...lockedOut, ...refusals]
  })
  for (const [outage, evacuation] of evacuations) {
    const { first, last } = outage
    if (!last || !canAwaitServices(outage)) continue
    update(first.id, step => withTasksMovedFirst(step, evacuation, first === last))
    const next = ofGroups.slice(ofGroups.indexOf(outage) + 1).find(other => evacuations.has(other))
    const { follows, precedes, deferred } = placeServicesStep(last, next?.first, [...byId.values()])
    const entry = entries.get(first.id)
    const reduced = deferred && entry && skipWaitForServicesWithVolume(evacuation, entry, deferred)
    serviceFindings.push(...(reduced?.warnings ?? []))
    const servicesStep = buildServicesStep(last, follows, reduced?.evacuation ?? evacuation)
    for (const { id } of precedes) addNeed(id, servicesStep.id)
    byId.set(servicesStep.id, servicesStep)
  }
  return { steps: [...byId.values()], findings: dropDuplicates([...findings, ...serviceFindings]) }
}

function withPeersAwaited(
  run: readonly Op[],
  handOverLeadership: readonly Op[],
  waitForPeers: readonly Op[],
): readonly Op[] {
  const setStartAtBoot = run.slice(0, 1).filter(isBootSetting)
  const takeMemberDown = run.slice(setStartAtBoot.length)
  const preparations = [...handOverLeadership, ...setStartAtBoot]
  const recheckPeersAfterPreparing = preparations.length > 0 ? waitForPeers : []
  return [...waitForPeers, ...preparations, ...recheckPeersAfterPreparing, ...takeMemberDown]
}

const identifyMember = ({ group, host }: Member): string => `${group?.name ?? ''}@${host}`

function describeRestartOrder(group: NonNullable<Member['group']>, outage: Outage): string {
  const isBuiltInProduct = !group.isSetUpByCustomSteps
  if (isBuiltInProduct) return ', one at a time'
  const peers = listPeersByGroup(outage).find(one => one.group.name === group.name)?.all ?? []
  const showsThatGroupServes = (peer: Member): boolean =>
    peer.isDownInLiveGroup === true || checkHolds(peer.running, outage.expectedCluster.facts)
  const doesOrderMatter = peers.some(showsThatGroupServes)
  if (!doesOrderMatter) return ''
  const leader = [...peers, ...outage.members].find(
    member => member.group?.name === group.name && member.isLeader,
  )
  const leaderNote = leader ? `, the leader ${leader.host} last` : ''
  return `, one at a time, each healthy before the next${leaderNote}`
}

/**
 * Reports an error if a step would take a cluster member down while another member is faulty for an unknown reason. The same
 * change may have caused that fault, and would then break this member too.
 */
function refuseOutageWhileAPeerIsFaulty(
  outage: Outage,
  repairedByEarlierSteps: ReadonlySet<string>,
  { path, name }: ExpandedEntry,
): readonly Finding[] {
  return listPeersByGroup(outage).flatMap(({ group, all: peers }) => {
    const membersGoingDown = [...outage.members].filter(member => member.group?.name === group.name)
    const isDownAnyway = membersGoingDown.some(member => member.isDownInLiveGroup)
    if (isDownAnyway) return []
    const unrepairedPeers = peers.filter(peer => !repairedByEarlierSteps.has(identifyMember(peer)))
    const [peerFault] = unrepairedPeers.flatMap(peer => peer.unexplainedFault ?? [])
    if (!peerFault) return []
    const message = `'${name}' takes a member of ${group.name} down, but ${peerFault.text}`
    return createFinding('RB1423', path, message, peerFault.help)
  })
}

/**
 * True if the restart command can hold a manager's autolock key, and unlock the manager afterwards.
 * The key is passed on stdin, and cannot survive a reboot or be handed on to another step.
 */
function canKeepUnlockKeyAcrossRestart(outage: Outage, entry: ExpandedEntry | undefined): boolean {
  const { first: stopStep, last: startStep } = outage
  const isSingleRestartStep = stopStep === startStep
  const disruptions = entry?.disruptions?.get(stopStep.id)
  if (!isSingleRestartStep || !disruptions) return false
  const wouldRebootLoseKey = disruptions.some(({ on }) => on === 'host')
  const isStdinTaken = stopStep.run.some(op => 'exec' in op && op.exec.stdin !== undefined)
  return !isStdinTaken && !wouldRebootLoseKey
}

function reportAutolockWithoutKey({ members }: Outage, { path, name }: ExpandedEntry): readonly Finding[] {
  return [...members].flatMap(({ host, autolockKey, rejoin }) => {
    const canPeerSupplyKey = rejoin !== undefined
    if (!autolockKey || canPeerSupplyKey) return []
    const message = `after '${name}', ${host} would wait for an unlock key that no other host has`
    return createFinding('RB1252', path, message, autolockKey.help, host)
  })
}

/**
 * Predicts the cluster's state after the built-in steps among `earlierSteps`, by assuming that they succeed. Ignores effects that
 * may not happen: all effects if `--only` is given, and effects on hosts that did not respond.
 */
function forecastClusterAfterBuiltInSteps(
  earlierSteps: readonly Step[],
  topology: Topology,
  facts: Facts,
  products: readonly Product[],
): ExpectedCluster {
  const answeringHosts = listAnsweringHosts(facts)
  const mayOnlyFlagSkipSteps = topology.only !== undefined
  const builtInSteps = mayOnlyFlagSkipSteps ? [] : earlierSteps.filter(step => !comesFromPlaybook(step))
  const goals = builtInSteps.flatMap(step => step.goal).filter(({ host }) => answeringHosts.has(host))
  const expected = new Map(facts)
  updateFactsAsIfChecksPass(expected, goals)
  const members = products.flatMap(product => product.listMembers?.(topology, expected) ?? [])
  return { facts: expected, membersByHost: Map.groupBy(members, ({ host }) => host) }
}

/**
 * Adds dependencies so that hosts go down one after another. The playbook can prevent that, by restarting a host late or never.
 * So this returns, for each downtime (outage), the outages that still overlap it.
 */
function chainOutages(
  outages: readonly Outage[],
  listAncestors: ListAncestors,
  addNeed: (id: StepId, need: StepId) => void,
): ReadonlyMap<Outage, readonly Outage[]> {
  const overlaps = new Map(outages.map(outage => [outage, [] as Outage[]]))
  let open: readonly Outage[] = []
  for (const outage of outages) {
    const { id } = outage.first
    const waitFor = (step: Step | undefined): boolean => {
      if (step === undefined || listAncestors(step.id).has(id)) return false
      if (!listAncestors(id).has(step.id)) addNeed(id, step.id)
      return true
    }
    open = open.filter(({ last }) => !waitFor(last))
    for (const other of open) {
      waitFor(other.first)
      overlaps.get(other)?.push(outage)
      overlaps.get(outage)?.push(other)
    }
    open = [...open, outage]
  }
  return overlaps
}

/**
 * Lists the peers of this host in each cluster that its downtime affects.
 * `all` has every peer, and `staying` has the peers that stay up meanwhile.
 */
function listPeersByGroup(outage: Outage, concurrentOutages: readonly Outage[] = []) {
  const affectedGroups = [...outage.members].flatMap(member => member.group ?? [])
  const groupsByName = new Map(affectedGroups.map(group => [group.name, group]))
  const clusterMembers = [...outage.expectedCluster.membersByHost.values()].flat()
  const getHost = ({ first: firstStep }: Outage) => firstStep.host
  return [...groupsByName.values()].map(group => {
    const isInGroup = (member: Member): boolean => member.group?.name === group.name
    const peers = clusterMembers.filter(member => isInGroup(member) && member.host !== getHost(outage))
    const hostsAlsoDown = concurrentOutages.filter(other => [...other.members].some(isInGroup)).map(getHost)
    return { group, all: peers, staying: peers.filter(peer => !hostsAlsoDown.includes(peer.host)) }
  })
}

const countHosts = (members: readonly Member[]): number => new Set(members.map(({ host }) => host)).size

function lacksQuorum({ needs = 0 }: NonNullable<Member['group']>, up: number, hosts: number): boolean {
  const majority = countNeededMembers({}, hosts)
  return up < (needs === 'majority' ? majority : needs)
}

/**
 * Waits for the members that were unreachable during planning, if the quorum depends on them.
 * If the user excludes their hosts with `--without`, the waiting step is skipped too.
 */
function buildWaitForPeersNeededForQuorum(outage: Outage): readonly Op[] {
  const { facts } = outage.expectedCluster
  const hasAnswered = ({ running: runningCheck }: Member): boolean => facts.has(factKey(runningCheck))
  const checks = listPeersByGroup(outage).flatMap(({ group, all: peers }) => {
    const unreachablePeers = peers.filter(peer => !hasAnswered(peer))
    const reachableCount = countHosts(peers) - countHosts(unreachablePeers)
    const sizeWithOwnHost = countHosts(peers) + 1
    const areNeeded = lacksQuorum(group, reachableCount, sizeWithOwnHost)
    return areNeeded ? unreachablePeers.map(peer => peer.running) : []
  })
  return checks.length === 0 ? [] : [{ await: dropDuplicates(checks), withinSeconds: PEERS_SECONDS }]
}

/**
 * Builds the health checks to wait for before and after a host goes down. The first wait catches members that have failed
 * since planning, or that an interrupted run left down. We wait only for members that are healthy now or that the plan
 * repairs. If the cluster loses its quorum anyway, there are no waits.
 */
function planWaits(
  outage: Outage,
  overlappingOutages: readonly Outage[],
  repairedByEarlierSteps: ReadonlySet<string>,
  carriesUnlockKey: boolean,
  sendsClients: (inService: Check) => boolean,
): { readonly before: readonly Op[]; readonly after: readonly Op[] } {
  const peers = listPeersByGroup(outage, overlappingOutages)
  const isQuorumLost = peers.some(({ group, all, staying }) =>
    lacksQuorum(group, countHosts(staying) + 1, countHosts(all) + 1),
  )
  if (isQuorumLost) return { before: [], after: [] }
  const stayingPeers = peers.flatMap(({ staying }) => staying)
  const comingBack = [
    ...[...outage.members].filter(({ isDownInLiveGroup }) => isDownInLiveGroup),
    ...stayingPeers.filter(peer => repairedByEarlierSteps.has(identifyMember(peer))),
  ]
  const expected = factsAfterChecksPass(
    outage.expectedCluster.facts,
    comingBack.flatMap(({ running, up = [] }) => [running, ...up]),
  )
  const downHosts = overlappingOutages
    .map(({ first }) => first.host)
    .filter(host => host !== outage.first.host)
  const waitUntil = (checks: readonly Check[], withinSeconds: number): readonly Op[] => {
    const passing = checks.filter(check => checkHolds(check, expected) && !downHosts.includes(check.host))
    return passing.length === 0 ? [] : [{ await: dropDuplicates(passing), withinSeconds }]
  }
  const listBackChecks = ({ up = [], inService = [] }: Member) => [...up, ...inService.filter(sendsClients)]
  const members = [...outage.members].filter(({ running }) => checkHolds(running, expected))
  const limit = (fallback: number): number =>
    Math.max(...[...outage.members].map(({ returnSeconds = fallback }) => returnSeconds))
  const peerChecks = stayingPeers.flatMap(peer => [peer.running, ...listBackChecks(peer)])
  const runningChecks = members.map(({ running }) => running)
  const rejoinOps = members.flatMap(({ rejoin = [], autolockKey }) =>
    autolockKey && carriesUnlockKey ? [] : rejoin,
  )
  return {
    before: waitUntil(peerChecks, limit(PEERS_SECONDS)),
    after: [
      ...waitUntil(runningChecks, limit(RETURN_SECONDS)),
      ...dropDuplicates(rejoinOps),
      ...waitUntil(members.flatMap(listBackChecks), limit(RETURN_SECONDS)),
    ],
  }
}

/**
 * Appends `waits` to the step that brings a host's cluster members back up, so that the step waits until they are healthy. If
 * rolling the step back restarts the members again, the rollback gets the same waits.
 */
function addReturn(
  step: Step,
  { first, members, expectedCluster }: Outage,
  waits: readonly Op[],
): Partial<Step> {
  const { id, kind, run, undo, takes } = step
  const isFirstStep = id === first.id
  const upChecks = [...members].flatMap(({ up = [], isDownInLiveGroup }) => {
    if (isDownInLiveGroup) return up
    return up.filter(check => !isFirstStep && checkHolds(check, expectedCluster.facts))
  })
  // The rollback of a restart does not start a stopped systemd unit. But the change that is being rolled back may have crashed
  // the unit, so start it explicitly.
  const units = kind === 'step.service' ? dropDuplicates([...members].map(({ livesOn }) => livesOn.unit)) : []
  const starts = units.map(unit => buildStartOp(unit, 300))
  return {
    ...(upChecks.length > 0 && { afterwards: dropDuplicates(upChecks) }),
    ...(waits.length > 0 && {
      run: [...run, ...waits],
      takes: { p50Seconds: takes.p50Seconds + 10, p90Seconds: takes.p90Seconds + 60 },
      ...(undo && isFirstStep && { undo: { ...undo, run: [...undo.run, ...starts, ...waits] } }),
    }),
  }
}

/**
 * Warns if the steps take down all instances of a redundant service at the same time. Skips services that need a quorum, because
 * the quorum check (error RB0868) has already refused such a plan.
 */
function warnIfLastServingMemberGoesDown(
  outage: Outage,
  ongoingOutages: readonly Outage[],
  { path, name }: ExpandedEntry,
): readonly Finding[] {
  return listPeersByGroup(outage, ongoingOutages).flatMap(({ group, all: peers, staying: peersStillUp }) => {
    const isGuardedByQuorumRule = group.needs !== undefined
    const areAllPeersDown = peers.length > 0 && peersStillUp.length === 0
    if (isGuardedByQuorumRule || !areAllPeersDown) return []
    const message = `after '${name}' all of ${group.name} are down at the same time, and no client is served`
    const help = "write 'state: restarted', or start the unit again in a later step with the same hosts"
    return createFinding('RB1251', path, message, help)
  })
}

function dropDuplicates<Item extends Check | Op | Finding | string>(items: readonly Item[]): readonly Item[] {
  return [...new Map(items.map(item => [canonicalJson(item), item])).values()]
}
