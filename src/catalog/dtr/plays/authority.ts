import type { Check, HostName, Step, StepId } from '../../../plan/step.ts'
import { recertify } from '../../ucp/plays/recertify.ts'
import { reconfigureCommand } from '../commands.ts'
import { askAsked } from '../questions.ts'
import type { Making } from './converge.ts'
import { section as ownSection } from './ready.ts'
import { common, inTurn } from './reconfigure.ts'

/** A shared heading keeps these steps together and in order in the printed plan. */
const section = "Another authority for UCP's certificates"

type Make = (needs: readonly StepId[]) => Step

/** Plans the steps that keep DTR's logins working while its UCP manager is removed or UCP changes its CA. */
export function authority(context: Making): readonly Make[] {
  const { renewal, losesItsManager } = context.intent
  const { certificates } = context.ucp
  if (!renewal)
    return losesItsManager
      ? [needs => ({ ...tell(context, context.run.manager)(needs), section: ownSection })]
      : []
  if ('why' in renewal || !certificates) return []
  const { topology, ucp, facts } = context
  const { asks, detour, first, then } = renewal
  const renew =
    (host: HostName, asked: HostName): Make =>
    needs => {
      const step = recertify(topology, ucp, certificates, facts, host, needs)
      return { ...step, section, requires: [...step.requires, isAsked(context, asked)] }
    }
  return [
    ...(detour ? [tell(context, asks)] : []),
    ...first.map(host => renew(host, asks)),
    ...(then ? [tell(context, then.ask, asks), renew(then.last, then.ask)] : []),
  ]
}

function isAsked(context: Making, manager: HostName): Check {
  return { ...askAsked(context, context.donor), is: { manager } }
}

/** Points DTR's logins at `manager` and trusts that manager's CA. An undo returns to `before`. */
function tell(context: Making, manager: HostName, previousManager?: HostName): Make {
  const { donor, wanted, run } = context
  const contextFor = (host: HostName): Making => ({
    ...context,
    dtr: wanted.dtr,
    run: { ...run, dtr: wanted.dtr, manager: host },
  })
  const ops = (host: HostName) =>
    inTurn(contextFor(host), reconfigureCommand(contextFor(host).run, donor, []))
  const step = common(contextFor(manager), [])
  return needs => ({
    ...step,
    section,
    needs,
    id: `dtr.reconfigure@${donor.host}:${previousManager === undefined ? 'one-manager' : 'authority'}`,
    title: `Make the registry check logins with UCP on ${manager}${previousManager === undefined ? '' : ', and trust the authority of its new certificate'}`,
    run: ops(manager),
    // A later step may switch managers again, so the first switch only promises a direct manager address.
    goal: [
      previousManager === undefined
        ? { ...askAsked(context, donor), is: { direct: true } }
        : isAsked(context, manager),
    ],
    ...(previousManager === undefined
      ? {}
      : {
          undo: {
            goal: [isAsked(context, previousManager)],
            run: ops(previousManager),
            withinSeconds: step.withinSeconds,
          },
        }),
  })
}
