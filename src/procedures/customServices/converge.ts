import type { StepPlanner } from '../../compile/product.ts'
import {
  doFollowersServeClients,
  findExpectedClusterId,
  mayHaveUndetectableLeader,
} from '../../diagnosis/customServices.ts'
import { diagnoseMembership } from '../../diagnosis/serviceRoster.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { NO_UNDO, skipStepIf } from '../../os/steps.ts'
import { checkHolds } from '../../plan/check.ts'
import { chainSteps } from '../../plan/dependencies.ts'
import { type Facts, isBeforeFirstQuery, lookUpAnswer } from '../../plan/fact.ts'
import type { Check, Step, StepId } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import {
  hasCommand,
  listCustomServices,
  type CustomService,
  type ServiceMember,
} from '../../products/customServices/declared.ts'
import {
  buildHealthyCheck,
  buildLeaderServesCheck,
  buildServesCheck,
} from '../../products/customServices/facts.ts'
import { buildDataCommand, serviceDataQuery } from '../../products/customServices/data.ts'
import { expandSteps } from '../customSteps/expand.ts'
import { isLeftStopped } from '../customSteps/outages.ts'
import { idsOf } from '../customSteps/place.ts'
import { checkColdStart } from './coldStart.ts'
import { checkAgreement, planRecordingClusterId } from './identity.ts'
import { describeMembers, explainInconclusiveCommand, planMembershipStepsBeforeStart } from './members.ts'
import { planMemberChanges } from './membership.ts'
import { buildServiceStep } from './steps.ts'

/**
 * Plans what a service under `services:` needs after the user's own steps have installed it: bootstrapping it or changing its
 * members, waiting until the members are healthy, and saving its cluster id on each member.
 */
export const convergeServices: StepPlanner = ({ topology, facts, after }) =>
  listCustomServices(topology).flatMap(service => {
    const awaited = listAwaitedMembers(topology, service, facts)
    const memberChanges =
      awaited.length === 0 ? [] : chainSteps(after, planMembershipStepsBeforeStart(topology, service, facts))
    const afterChanges = memberChanges.length === 0 ? after : idsOf(memberChanges.slice(-1))
    const hasId = findExpectedClusterId(service, facts) !== undefined
    const ofMembers = awaited.flatMap(member => {
      const title = `Wait until ${service.name} is healthy on ${member.host}`
      const wait = buildWaitStep(service, buildHealthyCheck(service, member), { kind: 'service.wait', title })
      const recordId = hasId ? planRecordingClusterId(service, member, facts) : []
      return chainSteps(afterChanges, [wait, ...recordId, ...planOpeningOfPorts(service, member, facts)])
    })
    const removals = chainSteps(idsOf(ofMembers), planMemberChanges(topology, service, facts).last)
    return [...memberChanges, ...ofMembers, ...removals]
  })

/**
 * Plans reopening a member's ports, which an abandoned restore has left closed to clients.
 * By this point, the user has accepted the data loss from that restore.
 */
function planOpeningOfPorts(service: CustomService, member: ServiceMember, facts: Facts): readonly Step[] {
  const query = serviceDataQuery(service, member)
  if (!lookUpAnswer(query, facts)?.isClosed) return []
  const step = buildServiceStep(service, member.host, {
    kind: 'service.open',
    title: `Let clients reach ${service.name} on ${member.host} again`,
    run: [{ exec: buildDataCommand('open', service, member), timeoutSeconds: 60 }],
    goal: [{ ...query, is: { isClosed: false } }],
    undo: NO_UNDO,
  })
  return [step]
}

/**
 * Saves the ids of new clusters, and waits until the services answer a client. This runs after the user's steps with
 * `after: services`, because those steps may create the cluster id, or the data that the test client reads.
 */
export const finishServices: StepPlanner = context => [
  ...recordIdsOfNewClusters(context),
  ...awaitServiceClients(context),
]

const recordIdsOfNewClusters: StepPlanner = ({ topology, facts, after }) =>
  listCustomServices(topology)
    .filter(service => findExpectedClusterId(service, facts) === undefined)
    .flatMap(service =>
      listAwaitedMembers(topology, service, facts).flatMap(member =>
        chainSteps(after, planRecordingClusterId(service, member, facts)),
      ),
    )

const awaitServiceClients: StepPlanner = ({ topology, facts, after }) =>
  listCustomServices(topology).flatMap(service => {
    if (!hasCommand(service, 'client.read')) return []
    const mayNeedLeader = !isBeforeFirstQuery(facts) && !doFollowersServeClients(service, facts)
    const awaited = listAwaitedMembers(topology, service, facts)
    if (mayNeedLeader && mayHaveUndetectableLeader(service))
      return planWaitForAnyMember(service, awaited, facts, after)
    const buildCheck =
      mayNeedLeader && hasCommand(service, 'leader') ? buildLeaderServesCheck : buildServesCheck
    return awaited.map(member => {
      const title = `Wait until ${service.name} answers a client on ${member.host}`
      const check = buildCheck(service, member)
      return buildWaitStep(service, check, { kind: 'service.answer', title, needs: after })
    })
  })

/**
 * Plans a step that waits until any member answers a client. Success checks (`goal`) cannot express "any member", so the step has
 * none. It is skipped if the member that answered at planning time still answers.
 */
function planWaitForAnyMember(
  service: CustomService,
  awaited: readonly ServiceMember[],
  facts: Facts,
  needs: readonly StepId[],
): readonly Step[] {
  const checks = awaited.map(member => buildServesCheck(service, member))
  const likeliest = checks.find(check => checkHolds(check, facts)) ?? checks[0]
  // Skip the wait if the playbook stops a member on purpose, because that member may be the only one that would answer.
  if (!likeliest || awaited.length < service.members.length) return []
  const step = buildServiceStep(service, likeliest.host, {
    kind: 'service.answer',
    title: `Wait until one member of ${service.name} answers a client`,
    needs,
    ...skipStepIf(likeliest),
    run: [{ await: checks, anyOne: true, withinSeconds: service.withinSeconds }],
    goal: [],
    undo: NO_UNDO,
  })
  return [step]
}

/** Lists the members to wait for: all members, except those that the playbook's own steps deliberately leave stopped. */
function listAwaitedMembers(
  topology: Topology,
  service: CustomService,
  facts: Facts,
): readonly ServiceMember[] {
  const { selectedEntries } = expandSteps(topology, facts)
  const stopped = describeMembers(service, facts).filter(member => isLeftStopped(selectedEntries, member))
  return service.members.filter(({ host }) => !stopped.some(member => member.host === host))
}

function buildWaitStep(
  service: CustomService,
  check: Check,
  fields: Pick<Step, 'kind' | 'title'> & Partial<Step>,
) {
  const run = [{ await: [check], withinSeconds: service.withinSeconds }]
  return buildServiceStep(service, check.host, { ...fields, goal: [check], run, undo: NO_UNDO })
}

export function checkServicesOnHosts(topology: Topology, facts: Facts): readonly Finding[] {
  return listCustomServices(topology).flatMap(service => [
    ...checkAgreement(topology, service, facts),
    ...checkColdStart(service, facts),
    ...planMemberChanges(topology, service, facts).findings,
    ...checkMemberCommandsAnswer(service, facts),
    ...checkMemberListIsReadable(service, facts),
  ])
}

function checkMemberCommandsAnswer(service: CustomService, facts: Facts): readonly Finding[] {
  return service.members.flatMap(member => {
    const problem = explainInconclusiveCommand(service, member, facts)
    if (problem === undefined) return []
    const help = `try the command on ${member.host}, and correct it`
    return createFinding('RB1422', service.path, `${service.name} ${problem}`, help, member.host)
  })
}

function checkMemberListIsReadable(service: CustomService, facts: Facts): readonly Finding[] {
  const healthy = service.members.find(member => checkHolds(buildHealthyCheck(service, member), facts))
  if (!healthy || !hasCommand(service, 'members.list')) return []
  const isListReadable = diagnoseMembership(service, facts) !== undefined
  if (isListReadable) return []
  const message = `${service.name} could not list its members, so no member is added or removed`
  const help = `on ${healthy.host}, 'members.list' must print only host names or addresses, spelled as in the playbook`
  return [createFinding('RB1422', service.path, message, help, healthy.host)]
}
