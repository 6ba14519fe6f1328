import type { Check, Op, Step, StepId } from '../../../plan/step.ts'
import type { ReplicaSpec } from '../../../playbook/topology.ts'
import { FATAL_LINE } from '../../docker/api.ts'
import { reconfigureCommand, removeCommand, RUN_LIMIT_SECONDS } from '../commands.ts'
import { login } from '../facts.ts'
import { askCluster, askPing, stateOf } from '../questions.ts'
import { tryScript, unlessLoginWorksScript } from '../scripts.ts'
import type { Making } from './converge.ts'
import { haveImage, readyForBootstrapper } from './ready.ts'
import { common } from './reconfigure.ts'

/**
 * Points DTR's logins at a healthy manager. DTR checks every login with the one UCP address that it was last given, so all logins fail
 * while that manager is away. The step does nothing if the manager has come back by its turn.
 */
export function moveLogins(making: Making, needs: readonly StepId[]): Step {
  const { donor, run, ucp } = making
  const present = run.dtr.replicas.filter(one => stateOf(one, making.facts) === 'running')
  const goal: readonly Check[] = [
    { ...askCluster(making, donor), is: { writable: true } },
    ...present.map(one => ({ ...askPing(one), is: { database: true } })),
  ]
  const dead = findDeadReplicas(making)
  const removal = dead.length === 0 ? '' : `Remove replica ${dead.join(', ')} for good, then make`
  return {
    ...common(making, needs),
    id: `dtr.login@${donor.host}`,
    kind: 'dtr.login',
    title: `${removal || 'Make'} the registry check logins with UCP on ${run.manager}`,
    requires: [...readyForBootstrapper(making), { ...askPing(donor), is: { database: true } }],
    run: [haveImage(making), ...dead.map(id => tryToRemove(making, id)), moveLoginsIfFailing(making, donor)],
    goal,
    // Also the time that a manager which has just been started gets to answer.
    withinSeconds: 120,
    ...(dead.length > 0 && { risk: 'irreversible' }),
    ...(dead.length === 0 &&
      mayGetManagerBack(making) && { mayFollow: { checks: goal, hosts: ucp.managers } }),
  }
}

/** Runs `reconfigure` against the healthy manager, unless the replica accepts the administrator's login. */
export function moveLoginsIfFailing({ run, ucp }: Making, replica: ReplicaSpec): Op {
  const command = reconfigureCommand(run, replica, [])
  const guard = ['sh', '-c', unlessLoginWorksScript, 'runbook-dtr-login', String(replica.httpsPort)]
  return {
    exec: {
      ...command,
      argv: [...guard, ...command.argv],
      stdin: login(ucp.adminUsername, ucp.adminPassword),
    },
    timeoutSeconds: RUN_LIMIT_SECONDS + 600 * run.dtr.replicas.length,
    failsOn: FATAL_LINE,
  }
}

function mayGetManagerBack({ intent }: Making): boolean {
  return intent.census.failingManagers.length > 0
}

/** Ids that were given up and run nowhere. `reconfigure` recreates every member, so it cannot pass a dead one. */
function findDeadReplicas({ topology, intent }: Making): readonly string[] {
  const isRunning = (id: string): boolean => intent.census.carried.some(one => one.id === id && one.running)
  return (topology.absent?.replicas ?? []).filter(id => !isRunning(id))
}

/** Without a login nobody can ask whether the id is still a member, so a refusal is no failure: `reconfigure` fails if it stayed. */
function tryToRemove({ run, donor }: Making, id: string): Op {
  const command = removeCommand(run, donor, id)
  return {
    exec: { ...command, argv: ['sh', '-c', tryScript, 'runbook-dtr-try', ...command.argv] },
    timeoutSeconds: RUN_LIMIT_SECONDS,
  }
}
