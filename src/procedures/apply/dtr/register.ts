/**
 * Registers DTR with UCP if the installer has not done so.
 * The registration makes every node trust DTR's CA. We trigger it by running DTR's `reconfigure` command.
 */
import { isAccepted } from '../../../compile/accept.ts'
import { lookUpAnswer } from '../../../plan/fact.ts'
import type { Step, StepId } from '../../../plan/step.ts'
import { buildReconfigureCommand } from '../../../products/dtr/commands.ts'
import { wasInstallOrJoinInterrupted } from '../../../products/dtr/queries.ts'
import { listRegistrationQueries, registrationQuery } from '../../../products/dtr/registration.ts'
import { finishInstallScript } from '../../../products/dtr/scripts.ts'
import { type DtrContext, withTargetVersion } from './context.ts'
import { listInstallerFinishedChecks } from './install.ts'
import { buildRollingReconfigureOps, reconfigureStepDefaults } from './reconfigure.ts'

/** Plans the step that completes an installation if the installer failed after the replica had come up. */
export function planUcpRegistrationAfterInstall(
  context: DtrContext,
  needs: readonly StepId[],
): readonly Step[] {
  if (!shouldRegisterWithUcpAfterInstall(context)) return []
  const { contactReplica, changes, dtr } = context
  const beforeOthersJoin = { ...context, dtr: { ...dtr, replicas: [contactReplica] } }
  const step = buildRegisterWithUcpStep(beforeOthersJoin, needs)
  const hasNoClientsYet = changes.membership.installed.length === 0
  const risk = hasNoClientsYet ? 'none' : step.risk
  return [
    { ...step, id: `dtr.install@${step.host}:register`, goal: listInstallerFinishedChecks(context), risk },
  ]
}

/** Registers a running DTR that UCP does not list, unless another `reconfigure` in the plan registers it anyway. */
export function planRegistration(context: DtrContext, needs: readonly StepId[]): readonly Step[] {
  const { topology, changes, facts } = context
  const isUnknownToUcp = listRegistrationQueries(context)
    .filter(({ fact, host }) => !isAccepted(topology, 'RB1153', { query: fact, host }))
    .some(query => lookUpAnswer(query, facts)?.registered === false)
  const willOtherStepRegister =
    shouldRegisterWithUcpAfterInstall(context) || changes.changesHostName || changes.changesCertificate
  return isUnknownToUcp && !willOtherStepRegister
    ? [buildRegisterWithUcpStep(withTargetVersion(context), needs)]
    : []
}

function shouldRegisterWithUcpAfterInstall({ changes, contactReplica, facts }: DtrContext): boolean {
  const { installed, members } = changes.membership
  const isTooUnhealthyToReconfigure = changes.idsCutOffFromStorage.includes(contactReplica.id)
  if (isTooUnhealthyToReconfigure) return false
  const isFreshInstall = installed.length === 0
  return isFreshInstall || (members.length <= 1 && wasInstallOrJoinInterrupted(contactReplica, facts))
}

function buildRegisterWithUcpStep(context: DtrContext, needs: readonly StepId[]): Step {
  const { contactReplica, installer } = context
  const command = buildReconfigureCommand(installer, contactReplica, [])
  const argv = ['sh', '-c', finishInstallScript, 'runbook-dtr-finish', contactReplica.id, ...command.argv]
  return {
    ...reconfigureStepDefaults(context, needs),
    id: `dtr.reconfigure@${contactReplica.host}:register`,
    title: 'Register DTR with UCP, so that nodes trust its certificate',
    run: buildRollingReconfigureOps(context, { ...command, argv }),
    goal: [{ ...registrationQuery(context, installer.manager), is: { registered: true } }],
    withinSeconds: 60,
  }
}
