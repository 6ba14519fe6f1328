import type { StepPlanner } from '../../../compile/product.ts'
import { checkHolds } from '../../../plan/check.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { Check, HostName, Step } from '../../../plan/step.ts'
import { getUcpBalancerAddress } from '../../../products/balancer/ucpRoute.ts'
import { buildReconfigureCommand } from '../../../products/dtr/commands.ts'
import {
  findDangerToLoginAddress,
  buildLoginsUseUcpBalancerCheck,
  willManagersDifferInCa,
  findBalancerAddressUsedForLogins,
} from '../../../products/dtr/loginAddress.ts'
import {
  asDtrTopology,
  queryUcpManagerUsedForDtrLogins,
  dtrReplicaQuery,
} from '../../../products/dtr/queries.ts'
import { buildUcpHealthyCheck } from '../../../products/ucp/cluster.ts'
import { buildCertificateServedCheck } from '../../../products/ucp/customCertificate.ts'
import { buildReplaceCertificateStep } from '../ucp/recertify.ts'
import { createDtrContext, type DtrContext, withTargetVersion, hasId } from './context.ts'
import { buildFixLoginsStep } from './login.ts'
import { DTR_SECTION } from './preconditions.ts'
import { reconfigureStepDefaults, buildRollingReconfigureOps } from './reconfigure.ts'

/** Heading in the printed plan for the steps that move UCP to a new certificate authority. */
const section = "Change of UCP's certificate authority"

/**
 * Returns the planning context for DTR as it runs now, with its current replicas and HTTPS ports.
 * @param haveOthersJoined true to also include the new replicas that this plan adds
 */
function viewDtrAsItRunsNow(context: DtrContext, haveOthersJoined = false): DtrContext | undefined {
  const { requested: playbook, facts, changes } = context
  const { members, reportingReplica } = changes.membership
  const existingReplicas = playbook.dtr.replicas.flatMap(replica => {
    const member = members.find(({ id }) => id === replica.id)
    if (!member || changes.unhealthyToRemove.includes(member)) return haveOthersJoined ? [replica] : []
    return [{ ...replica, httpsPort: member.httpsPort ?? replica.httpsPort }]
  })
  const respondingReplica = existingReplicas.find(({ id }) => id === reportingReplica?.id)
  if (!respondingReplica) return undefined
  const viaRespondingReplica = createDtrContext(playbook, facts, respondingReplica)
  return { ...viaRespondingReplica, dtr: { ...viaRespondingReplica.dtr, replicas: existingReplicas } }
}

/**
 * DTR trusts a single UCP CA. If a manager with a different CA joins, the logins that the load balancer sends to that manager
 * fail. This plans a step before the join that points a healthy DTR directly at one manager.
 */
export const planLoginsAheadOfJoins: StepPlanner = ({ topology, facts, after }) => {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology || !willManagersDifferInCa(dtrTopology, facts)) return []
  if (findDangerToLoginAddress(dtrTopology, facts) !== 'closes') return []
  const context = viewDtrAsItRunsNow(createDtrContext(dtrTopology, facts))
  if (!context?.changes.membership.members.every(({ state }) => state === 'healthy')) return []
  const step = { ...buildBypassBalancerStep(context), needs: after }
  if (!checkHolds(buildUcpHealthyCheck(context.ucp, context.installer.manager), facts)) return []
  return [{ ...step, id: `dtr.reconfigure@${step.host}:before-joins`, section: 'Logins to the registry' }]
}

/**
 * Plans the steps that keep DTR's logins working when the load balancer stops serving the UCP address that DTR uses.
 * @param prefersJoinsFirst true if new replicas should join first, because restarting a replica now would cost DTR's database its
 * quorum
 */
export function planLoginsAwayFromOldBalancerAddress(
  context: DtrContext,
  prefersJoinsFirst: boolean,
): { readonly beforeJoins: readonly Step[]; readonly afterJoins: readonly Step[] } {
  const { requested: playbook, facts } = context
  const danger = findDangerToLoginAddress(playbook, facts)
  // If the UCP address stays the same, DTR's logins are already failing.
  // Fix them first, because a new replica cannot become healthy without logins.
  const doesAddressChange =
    findBalancerAddressUsedForLogins(playbook, facts) !== getUcpBalancerAddress(playbook.topology)
  const joinsFirst = prefersJoinsFirst && doesAddressChange
  const runningDtr = danger && viewDtrAsItRunsNow(context)
  if (!runningDtr) return { beforeJoins: [], afterJoins: [] }
  // The logins may already be broken when DTR's steps begin.
  // UCP's steps run earlier, and may have replaced UCP's certificate or reloaded the load balancer.
  const repairLoginsIfBroken = buildFixLoginsStep(runningDtr, [])
  const willOldAddressStillAnswer = danger === 'stays-open-under-new-name'
  if (willOldAddressStillAnswer) return { beforeJoins: [repairLoginsIfBroken], afterJoins: [] }
  const bypass = {
    ...buildBypassBalancerStep(viewDtrAsItRunsNow(context, joinsFirst) ?? runningDtr),
    id: `dtr.reconfigure@${runningDtr.contactReplica.host}:no-balancer`,
    section: DTR_SECTION,
  }
  return joinsFirst
    ? { beforeJoins: [repairLoginsIfBroken], afterJoins: [bypass] }
    : { beforeJoins: [repairLoginsIfBroken, bypass], afterJoins: [] }
}

/** Plans the steps that keep DTR's logins working while its UCP manager is removed or UCP changes its CA. They run after any upgrade. */
export function planUcpTrustChange(currentContext: DtrContext): readonly Step[] {
  const context = withTargetVersion(currentContext)
  const { caRotation, isLoginManagerLeaving } = context.changes
  const { certificates } = context.ucp
  if (!caRotation && !isLoginManagerLeaving) return []
  if (!caRotation) return [{ ...buildBypassBalancerStep(context), section: DTR_SECTION }]
  if ('why' in caRotation || !certificates) return []
  const { topology, ucp, facts } = context
  const { loginManager, needsDirectAddress, renewFirst, nextLoginManager } = caRotation
  const renew = (host: HostName, managerInUse: HostName): Step => {
    const step = buildReplaceCertificateStep(topology, ucp, certificates, facts, host)
    const requires = [...step.requires, buildUsesLoginManagerCheck(context, managerInUse)]
    return { ...step, section, requires }
  }
  const allRenewed = ucp.managers.map(host => buildCertificateServedCheck(ucp, certificates, host))
  const switchLogins = (to: HostName, from?: HostName): Step =>
    withSkipOnceChecksPass(buildSwitchLoginsStep(context, to, from), allRenewed, facts)
  const firstSteps = [
    ...(needsDirectAddress ? [switchLogins(loginManager)] : []),
    ...renewFirst.map(host => renew(host, loginManager)),
  ]
  if (nextLoginManager === undefined) return firstSteps
  return [...firstSteps, switchLogins(nextLoginManager, loginManager), renew(loginManager, nextLoginManager)]
}

function buildBypassBalancerStep(context: DtrContext): Step {
  const { requested, contactReplica, installer, facts } = context
  const step = buildSwitchLoginsStep(context, installer.manager)
  const backAtBalancerCheck = buildLoginsUseUcpBalancerCheck(requested, contactReplica)
  return withSkipOnceChecksPass(step, [backAtBalancerCheck], facts)
}

/**
 * Makes a step be skipped once `checks` pass. This is for a step that redirects DTR's logins temporarily.
 * A later step reverts the redirection, which would make this step look unfinished.
 */
function withSkipOnceChecksPass(step: Step, checks: readonly Check[], facts: Facts): Step {
  return checks.every(check => checkHolds(check, facts)) ? step : { ...step, onlyFor: checks }
}

function buildUsesLoginManagerCheck(context: DtrContext, manager: HostName): Check {
  return { ...queryUcpManagerUsedForDtrLogins(context, context.contactReplica), is: { manager } }
}

/**
 * Builds the step that makes DTR verify its logins with the UCP on `manager`, and trust that manager's CA. A rollback switches
 * back to `previousManager`, or by default to the load balancer.
 */
function buildSwitchLoginsStep(context: DtrContext, manager: HostName, previousManager?: HostName): Step {
  const { contactReplica, installer } = context
  const query = queryUcpManagerUsedForDtrLogins(context, contactReplica)
  const buildSwitchOps = (target: { readonly manager: HostName; readonly ucpAddress?: string }) =>
    buildRollingReconfigureOps(
      context,
      buildReconfigureCommand({ ...installer, ...target }, contactReplica, []),
    )
  const step = reconfigureStepDefaults({ ...context, installer: { ...installer, manager } }, [])
  const ucpAddress = findBalancerAddressUsedForLogins(context.requested, context.facts)
  const backToManager = previousManager !== undefined && {
    goal: [buildUsesLoginManagerCheck(context, previousManager)],
    run: buildSwitchOps({ manager: previousManager }),
  }
  const backToBalancer = ucpAddress !== undefined && {
    goal: [{ ...query, is: { direct: false } }],
    run: buildSwitchOps({ manager, ucpAddress }),
  }
  const undo = backToManager || backToBalancer
  // A rollback does not check a step's preconditions, so it begins with its own check that the replicas are running.
  // Otherwise it would wait ten minutes for a stopped replica.
  const running = context.changes.membership.installed
    .filter(({ id }) => hasId(context.dtr.replicas, id))
    .map(one => ({ ...dtrReplicaQuery(one), is: { [one.id]: { running: true } } }))
  const requireRunning = { await: running, withinSeconds: 30 }
  return {
    ...step,
    section,
    id: `dtr.reconfigure@${contactReplica.host}:${previousManager === undefined ? 'one-manager' : 'authority'}`,
    title: `Point DTR's logins at UCP on ${manager}${previousManager === undefined ? '' : ", and trust UCP's new CA"}`,
    run: buildSwitchOps({ manager }),
    // If the goal is just to bypass the load balancer, accept any UCP manager. A later step may point DTR at a different manager.
    goal: [
      previousManager === undefined
        ? { ...query, is: { direct: true } }
        : buildUsesLoginManagerCheck(context, manager),
    ],
    ...(undo && { undo: { ...undo, run: [requireRunning, ...undo.run], withinSeconds: step.withinSeconds } }),
  }
}
