import type { StepPlanner } from '../../../compile/product.ts'
import { checkHolds } from '../../../plan/check.ts'
import type { Check, HostName } from '../../../plan/step.ts'
import { buildReconfigureCommand } from '../../../products/dtr/commands.ts'
import {
  findDangerToLoginAddress,
  loginAddressQuery,
  readLoginAddress,
  willCasDiffer,
} from '../../../products/dtr/loginAddress.ts'
import { asDtrTopology, queryUcpManagerUsedForDtrLogins } from '../../../products/dtr/queries.ts'
import { buildUcpHealthyCheck } from '../../../products/ucp/cluster.ts'
import { buildCertificateServedCheck } from '../../../products/ucp/customCertificate.ts'
import { buildReplaceCertificateStep } from '../ucp/recertify.ts'
import { createDtrContext, type DtrContext, withTargetVersion } from './context.ts'
import { buildMoveLoginsStep } from './login.ts'
import { DTR_SECTION } from './preconditions.ts'
import { reconfigureStepDefaults, buildRollingReconfigureOps, type StepFactory } from './reconfigure.ts'

/** Heading in the printed plan for the steps that move UCP to a new certificate authority. */
const section = "Another authority for UCP's certificates"

/** Returns the context for steps that precede all joins and port changes, and so address the replicas as they are now. */
function withReplicasAsTheyAre({ requested, facts, changes }: DtrContext): DtrContext | undefined {
  const { members, reportingReplica } = changes.membership
  const replicas = requested.dtr.replicas.flatMap(replica => {
    const member = members.find(({ id }) => id === replica.id)
    if (!member || changes.unhealthyToRemove.includes(member)) return []
    return [{ ...replica, httpsPort: member.httpsPort ?? replica.httpsPort }]
  })
  const contactReplica = replicas.find(({ id }) => id === reportingReplica?.id)
  if (!contactReplica) return undefined
  const whole = createDtrContext(requested, facts, contactReplica)
  return { ...whole, dtr: { ...whole.dtr, replicas } }
}

/** Plans pointing a healthy DTR at one manager, before a manager with another CA joins and answers at the balanced address. */
export const planLoginsAheadOfJoins: StepPlanner = ({ topology, facts, after }) => {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology || !willCasDiffer(dtrTopology, facts)) return []
  if (findDangerToLoginAddress(dtrTopology, facts) !== 'closes') return []
  const context = withReplicasAsTheyAre(createDtrContext(dtrTopology, facts))
  if (!context?.changes.membership.members.every(({ state }) => state === 'healthy')) return []
  const step = switchUntilBalanced(context)(after)
  if (!checkHolds(buildUcpHealthyCheck(context.ucp, context.installer.manager), facts)) return []
  return [{ ...step, id: `dtr.reconfigure@${step.host}:before-joins`, section: 'Logins to the registry' }]
}

/** Plans the steps that keep DTR's logins working while the balanced address that it uses goes away. */
export function planLeavingBalancer(whole: DtrContext): readonly StepFactory[] {
  const danger = findDangerToLoginAddress(whole.requested, whole.facts)
  const context = danger && withReplicasAsTheyAre(whole)
  if (!context) return []
  // UCP's steps come earlier, and may already have replaced the certificate or reloaded the balancer.
  const mend: StepFactory = needs => buildMoveLoginsStep(context, needs)
  if (danger === 'renamed') return [mend]
  const buildSwitch = switchUntilBalanced(context)
  const id = `dtr.reconfigure@${context.contactReplica.host}:no-balancer`
  return [mend, needs => ({ ...buildSwitch(needs), id, section: DTR_SECTION })]
}

/** Plans the steps that keep DTR's logins working while its UCP manager is removed or UCP changes its CA. They run after any upgrade. */
export function planUcpTrustChange(currentContext: DtrContext): readonly StepFactory[] {
  const context = withTargetVersion(currentContext)
  const { caRotation, isLoginManagerLeaving } = context.changes
  const { certificates } = context.ucp
  if (!caRotation) {
    if (!isLoginManagerLeaving) return []
    const buildStep = switchUntilBalanced(context)
    return [needs => ({ ...buildStep(needs), section: DTR_SECTION })]
  }
  if ('why' in caRotation || !certificates) return []
  const { topology, ucp, facts } = context
  const { loginManager, needsDirectAddress, renewFirst, nextLoginManager } = caRotation
  const renew =
    (host: HostName, managerInUse: HostName): StepFactory =>
    needs => {
      const step = buildReplaceCertificateStep(topology, ucp, certificates, facts, host, needs)
      const requires = [...step.requires, buildUsesLoginManagerCheck(context, managerInUse)]
      return { ...step, section, requires }
    }
  const renewed = ucp.managers.map(host => buildCertificateServedCheck(ucp, certificates, host))
  const firstSteps = [
    ...(needsDirectAddress
      ? [markAsInterim(context, renewed, buildSwitchLoginManagerStep(context, loginManager))]
      : []),
    ...renewFirst.map(host => renew(host, loginManager)),
  ]
  if (nextLoginManager === undefined) return firstSteps
  const switchStep = markAsInterim(
    context,
    renewed,
    buildSwitchLoginManagerStep(context, nextLoginManager, loginManager),
  )
  return [...firstSteps, switchStep, renew(loginManager, nextLoginManager)]
}

/** Points DTR at one manager for the time until it can use UCP's balanced name. */
function switchUntilBalanced(context: DtrContext): StepFactory {
  const isBalanced = {
    ...loginAddressQuery(context.requested, context.contactReplica),
    is: { elsewhere: false },
  }
  return markAsInterim(context, [isBalanced], buildSwitchLoginManagerStep(context, context.installer.manager))
}

/** Marks a switch of DTR's logins as needed only until these checks pass, because the plan's last `reconfigure` reverses it. */
function markAsInterim({ facts }: DtrContext, until: readonly Check[], buildStep: StepFactory): StepFactory {
  if (until.every(check => checkHolds(check, facts))) return buildStep
  return needs => ({ ...buildStep(needs), onlyFor: until })
}

function buildUsesLoginManagerCheck(context: DtrContext, manager: HostName): Check {
  return { ...queryUcpManagerUsedForDtrLogins(context, context.contactReplica), is: { manager } }
}

/** Makes DTR verify logins with the UCP on `manager` and trust its CA. A rollback returns to `previousManager`, or to the balancer. */
function buildSwitchLoginManagerStep(
  context: DtrContext,
  manager: HostName,
  previousManager?: HostName,
): StepFactory {
  const { contactReplica, installer } = context
  const query = queryUcpManagerUsedForDtrLogins(context, contactReplica)
  const buildSwitchOps = (target: { readonly manager: HostName; readonly ucpAddress?: string }) =>
    buildRollingReconfigureOps(
      context,
      buildReconfigureCommand({ ...installer, ...target }, contactReplica, []),
    )
  const step = reconfigureStepDefaults({ ...context, installer: { ...installer, manager } }, [])
  const current = readLoginAddress(context.requested, context.facts)
  const undo =
    previousManager !== undefined
      ? {
          goal: [buildUsesLoginManagerCheck(context, previousManager)],
          run: buildSwitchOps({ manager: previousManager }),
        }
      : current && current.manager === undefined
        ? {
            goal: [{ ...query, is: { direct: false } }],
            run: buildSwitchOps({ manager, ucpAddress: current.at }),
          }
        : undefined
  return needs => ({
    ...step,
    section,
    needs,
    id: `dtr.reconfigure@${contactReplica.host}:${previousManager === undefined ? 'one-manager' : 'authority'}`,
    title: `Make the registry check logins with UCP on ${manager}${previousManager === undefined ? '' : ', and trust the authority of its new certificate'}`,
    run: buildSwitchOps({ manager }),
    // Without `previousManager`, this step only has to make DTR contact a UCP manager directly, not through a load balancer.
    // Any manager passes the check, because a later step may point DTR at a different one.
    goal: [
      previousManager === undefined
        ? { ...query, is: { direct: true } }
        : buildUsesLoginManagerCheck(context, manager),
    ],
    ...(undo && { undo: { ...undo, withinSeconds: step.withinSeconds } }),
  })
}
