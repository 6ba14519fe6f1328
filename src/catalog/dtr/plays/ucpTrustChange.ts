import type { Check, HostName } from '../../../plan/step.ts'
import { buildReplaceCertificateStep } from '../../ucp/plays/recertify.ts'
import { buildReconfigureCommand } from '../commands.ts'
import { queryUcpManagerUsedForDtrLogins } from '../queries.ts'
import type { DtrContext } from './converge.ts'
import { DTR_SECTION } from './preconditions.ts'
import { reconfigureStepDefaults, buildRollingReconfigureOps, type StepFactory } from './reconfigure.ts'

/** Heading in the printed plan for the steps that move UCP to a new certificate authority. */
const section = "Another authority for UCP's certificates"

/** Plans the steps that keep DTR's logins working while its UCP manager is removed or UCP changes its CA. */
export function planUcpTrustChange(context: DtrContext): readonly StepFactory[] {
  const { caRotation, isLoginManagerLeaving } = context.changes
  const { certificates } = context.ucp
  if (!caRotation) {
    if (!isLoginManagerLeaving) return []
    const buildStep = buildSwitchLoginManagerStep(context, context.installer.manager)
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
  const firstSteps = [
    ...(needsDirectAddress ? [buildSwitchLoginManagerStep(context, loginManager)] : []),
    ...renewFirst.map(host => renew(host, loginManager)),
  ]
  if (nextLoginManager === undefined) return firstSteps
  const switchStep = buildSwitchLoginManagerStep(context, nextLoginManager, loginManager)
  return [...firstSteps, switchStep, renew(loginManager, nextLoginManager)]
}

function buildUsesLoginManagerCheck(context: DtrContext, manager: HostName): Check {
  return { ...queryUcpManagerUsedForDtrLogins(context, context.contactReplica), is: { manager } }
}

/** Makes DTR verify logins with the UCP on `manager` and trust its CA. A rollback returns to `previousManager`. */
function buildSwitchLoginManagerStep(
  context: DtrContext,
  manager: HostName,
  previousManager?: HostName,
): StepFactory {
  const { contactReplica, requested, installer } = context
  const contextFor = (host: HostName): DtrContext => ({
    ...context,
    dtr: requested.dtr,
    installer: { ...installer, dtr: requested.dtr, manager: host },
  })
  const buildSwitchOps = (host: HostName) => {
    const command = buildReconfigureCommand(contextFor(host).installer, contactReplica, [])
    return buildRollingReconfigureOps(contextFor(host), command)
  }
  const step = reconfigureStepDefaults(contextFor(manager), [])
  return needs => ({
    ...step,
    section,
    needs,
    id: `dtr.reconfigure@${contactReplica.host}:${previousManager === undefined ? 'one-manager' : 'authority'}`,
    title: `Make the registry check logins with UCP on ${manager}${previousManager === undefined ? '' : ', and trust the authority of its new certificate'}`,
    run: buildSwitchOps(manager),
    // Without `previousManager`, this step only has to make DTR contact a UCP manager directly, not through a load balancer.
    // Any manager passes the check, because a later step may point DTR at a different one.
    goal: [
      previousManager === undefined
        ? { ...queryUcpManagerUsedForDtrLogins(context, contactReplica), is: { direct: true } }
        : buildUsesLoginManagerCheck(context, manager),
    ],
    ...(previousManager !== undefined && {
      undo: {
        goal: [buildUsesLoginManagerCheck(context, previousManager)],
        run: buildSwitchOps(previousManager),
        withinSeconds: step.withinSeconds,
      },
    }),
  })
}
