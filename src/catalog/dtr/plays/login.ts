import type { Check, Op, Step, StepId } from '../../../plan/step.ts'
import type { ReplicaSpec } from '../../../playbook/topology.ts'
import { FATAL_LINE } from '../../docker/api.ts'
import { buildReconfigureCommand, buildRemoveCommand, BOOTSTRAPPER_TIMEOUT_SECONDS } from '../commands.ts'
import { curlLoginConfig } from '../facts.ts'
import { askCluster, askPing, getReplicaRunState } from '../questions.ts'
import { ignoreFailureScript, unlessLoginWorksScript } from '../scripts.ts'
import type { DtrContext } from './converge.ts'
import { buildPullInstallerImageOp, listInstallerPreconditions } from './preconditions.ts'
import { reconfigureStepDefaults } from './reconfigure.ts'

/** Builds the step that points DTR at a healthy UCP manager. DTR verifies all logins with a single manager. */
export function buildMoveLoginsStep(context: DtrContext, needs: readonly StepId[]): Step {
  const { donor, installer, ucp } = context
  const present = installer.dtr.replicas.filter(
    replica => getReplicaRunState(replica, context.facts) === 'running',
  )
  const goal: readonly Check[] = [
    { ...askCluster(context, donor), is: { writable: true } },
    ...present.map(replica => ({ ...askPing(replica), is: { database: true } })),
  ]
  const dead = findDeadReplicas(context)
  const removal = dead.length === 0 ? '' : `Remove replica ${dead.join(', ')} for good, then make`
  return {
    ...reconfigureStepDefaults(context, needs),
    id: `dtr.login@${donor.host}`,
    kind: 'dtr.login',
    title: `${removal || 'Make'} the registry check logins with UCP on ${installer.manager}`,
    requires: [...listInstallerPreconditions(context), { ...askPing(donor), is: { database: true } }],
    run: [
      buildPullInstallerImageOp(context),
      ...dead.map(id => buildBestEffortRemoveOp(context, id)),
      buildReconfigureIfLoginFailsOp(context, donor),
    ],
    goal,
    // This timeout also gives a freshly started manager time to respond.
    withinSeconds: 120,
    ...(dead.length > 0 && { risk: 'irreversible' }),
    ...(dead.length === 0 &&
      hasFailingManagers(context) && { mayFollow: { checks: goal, hosts: ucp.managers } }),
  }
}

/** Runs `reconfigure` against the healthy manager, unless the replica accepts the administrator's login. */
export function buildReconfigureIfLoginFailsOp({ installer, ucp }: DtrContext, replica: ReplicaSpec): Op {
  const command = buildReconfigureCommand(installer, replica, [])
  const guard = ['sh', '-c', unlessLoginWorksScript, 'runbook-dtr-login', String(replica.httpsPort)]
  return {
    exec: {
      ...command,
      argv: [...guard, ...command.argv],
      stdin: curlLoginConfig(ucp.adminUsername, ucp.adminPassword),
    },
    timeoutSeconds: BOOTSTRAPPER_TIMEOUT_SECONDS + 600 * installer.dtr.replicas.length,
    failsOn: FATAL_LINE,
  }
}

function hasFailingManagers({ changes }: DtrContext): boolean {
  return changes.membership.failingManagers.length > 0
}

/** Returns the ids of absent replicas that run nowhere. `reconfigure` fails while they are members. */
function findDeadReplicas({ topology, changes }: DtrContext): readonly string[] {
  const isRunning = (id: string): boolean =>
    changes.membership.installed.some(replica => replica.id === id && replica.running)
  return (topology.absent?.replicas ?? []).filter(id => !isRunning(id))
}

/** Removes a replica and ignores errors, because membership cannot be checked while logins fail. */
function buildBestEffortRemoveOp({ installer, donor }: DtrContext, id: string): Op {
  const command = buildRemoveCommand(installer, donor, id)
  return {
    exec: { ...command, argv: ['sh', '-c', ignoreFailureScript, 'runbook-dtr-try', ...command.argv] },
    timeoutSeconds: BOOTSTRAPPER_TIMEOUT_SECONDS,
  }
}
