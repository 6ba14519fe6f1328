import type { Check, HostName, Step, StepId } from '../../../plan/step.ts'
import { buildReplaceCertificateStep } from '../../ucp/plays/recertify.ts'
import { buildReconfigureCommand } from '../commands.ts'
import { askLoginManager } from '../questions.ts'
import type { DtrContext } from './converge.ts'
import { DTR_SECTION } from './preconditions.ts'
import { reconfigureStepDefaults, buildRollingReconfigureOps } from './reconfigure.ts'

/** Put these steps under one heading, which keeps them together and in order in the printed plan. */
const section = "Another authority for UCP's certificates"

type StepFactory = (needs: readonly StepId[]) => Step

/** Plans the steps that keep DTR's logins working while its UCP manager is removed or UCP changes its CA. */
export function planUcpTrustChange(context: DtrContext): readonly StepFactory[] {
  const { caRotation, losesItsManager } = context.changes
  const { certificates } = context.ucp
  if (!caRotation)
    return losesItsManager
      ? [
          needs => ({
            ...buildSwitchLoginManagerStep(context, context.installer.manager)(needs),
            section: DTR_SECTION,
          }),
        ]
      : []
  if ('why' in caRotation || !certificates) return []
  const { topology, ucp, facts } = context
  const { asks, detour, first, then } = caRotation
  const renew =
    (host: HostName, asked: HostName): StepFactory =>
    needs => {
      const step = buildReplaceCertificateStep(topology, ucp, certificates, facts, host, needs)
      return { ...step, section, requires: [...step.requires, buildUsesLoginManagerCheck(context, asked)] }
    }
  return [
    ...(detour ? [buildSwitchLoginManagerStep(context, asks)] : []),
    ...first.map(host => renew(host, asks)),
    ...(then ? [buildSwitchLoginManagerStep(context, then.ask, asks), renew(then.last, then.ask)] : []),
  ]
}

function buildUsesLoginManagerCheck(context: DtrContext, manager: HostName): Check {
  return { ...askLoginManager(context, context.donor), is: { manager } }
}

/** Points DTR's logins at `manager` and trusts that manager's CA. An undo returns to `before`. */
function buildSwitchLoginManagerStep(
  context: DtrContext,
  manager: HostName,
  previousManager?: HostName,
): StepFactory {
  const { donor, wanted, installer } = context
  const contextFor = (host: HostName): DtrContext => ({
    ...context,
    dtr: wanted.dtr,
    installer: { ...installer, dtr: wanted.dtr, manager: host },
  })
  const ops = (host: HostName) =>
    buildRollingReconfigureOps(
      contextFor(host),
      buildReconfigureCommand(contextFor(host).installer, donor, []),
    )
  const step = reconfigureStepDefaults(contextFor(manager), [])
  return needs => ({
    ...step,
    section,
    needs,
    id: `dtr.reconfigure@${donor.host}:${previousManager === undefined ? 'one-manager' : 'authority'}`,
    title: `Make the registry check logins with UCP on ${manager}${previousManager === undefined ? '' : ', and trust the authority of its new certificate'}`,
    run: ops(manager),
    // A later step may point DTR at yet another manager, so the first switch only checks that DTR uses some
    // manager directly.
    goal: [
      previousManager === undefined
        ? { ...askLoginManager(context, donor), is: { direct: true } }
        : buildUsesLoginManagerCheck(context, manager),
    ],
    ...(previousManager === undefined
      ? {}
      : {
          undo: {
            goal: [buildUsesLoginManagerCheck(context, previousManager)],
            run: ops(previousManager),
            withinSeconds: step.withinSeconds,
          },
        }),
  })
}
