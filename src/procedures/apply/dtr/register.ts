/** DTR's installer registers DTR with UCP at its end, after which every node trusts DTR's CA. A `reconfigure` does the same. */
import { lookUpAnswer } from '../../../plan/fact.ts'
import type { Step, StepId } from '../../../plan/step.ts'
import { buildReconfigureCommand } from '../../../products/dtr/commands.ts'
import { interruptedRunQuery } from '../../../products/dtr/queries.ts'
import { listRegistrationQueries, registrationQuery } from '../../../products/dtr/registration.ts'
import { finishInstallScript } from '../../../products/dtr/scripts.ts'
import { type DtrContext, withTargetVersion } from './context.ts'
import { listInstallerFinishedChecks } from './install.ts'
import { buildRollingReconfigureOps, reconfigureStepDefaults } from './reconfigure.ts'

/** Plans the step that finishes an installation whose installer has failed when the replica already worked. */
export function planEndOfInstallation(context: DtrContext, needs: readonly StepId[]): readonly Step[] {
  if (!isInstallationUnfinished(context)) return []
  const { contactReplica, changes, dtr } = context
  const step = buildRegisterStep({ ...context, dtr: { ...dtr, replicas: [contactReplica] } }, needs)
  const risk = changes.membership.installed.length === 0 ? 'none' : step.risk
  return [
    { ...step, id: `dtr.install@${step.host}:register`, goal: listInstallerFinishedChecks(context), risk },
  ]
}

/** Registers a running DTR that UCP does not list, unless another `reconfigure` of the plan does so. */
export function planRegistration(context: DtrContext, needs: readonly StepId[]): readonly Step[] {
  const { changes, facts } = context
  const isUnlisted = listRegistrationQueries(context).some(
    query => lookUpAnswer(query, facts)?.registered === false,
  )
  const isPlanned = isInstallationUnfinished(context) || changes.changesHostName || changes.changesCertificate
  return isUnlisted && !isPlanned ? [buildRegisterStep(withTargetVersion(context), needs)] : []
}

function isInstallationUnfinished({ changes, contactReplica, facts }: DtrContext): boolean {
  const { installed, members } = changes.membership
  // A replica that cannot reach its object store is not healthy enough for a `reconfigure`.
  if (changes.idsWithoutStorage.includes(contactReplica.id)) return false
  const hasMarker = lookUpAnswer(interruptedRunQuery(contactReplica), facts)?.ours === true
  return installed.length === 0 || (hasMarker && members.length <= 1)
}

function buildRegisterStep(context: DtrContext, needs: readonly StepId[]): Step {
  const { contactReplica, installer } = context
  const command = buildReconfigureCommand(installer, contactReplica, [])
  const argv = ['sh', '-c', finishInstallScript, 'runbook-dtr-finish', contactReplica.id, ...command.argv]
  return {
    ...reconfigureStepDefaults(context, needs),
    id: `dtr.reconfigure@${contactReplica.host}:register`,
    title: 'Register the registry with UCP, so that the nodes trust its certificate',
    run: buildRollingReconfigureOps(context, { ...command, argv }),
    goal: [{ ...registrationQuery(context, installer.manager), is: { registered: true } }],
    withinSeconds: 60,
  }
}
