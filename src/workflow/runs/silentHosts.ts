import type { Io } from '../../adapters/terminal/io.ts'
import { Unreachable } from '../../hosts/session.ts'
import type { HostName, Plan } from '../../plan/step.ts'
import type { Sessions } from '../../run/runtime.ts'
import { mayHaveStepsStillRunning } from './openCommands.ts'
import type { StoredRun } from './runFolder.ts'
import { listHostsToLock } from './runLocked.ts'

/**
 * Lets a rollback continue without the unreachable hosts. They cannot be locked, so their undo steps are made to fail.
 * No host is skipped while the original run may still have commands running, or if all undo steps are on such hosts.
 */
export async function leaveOutSilentHosts(
  run: StoredRun,
  rollback: Plan,
  sessions: Sessions,
  io: Io,
): Promise<{ readonly silent: readonly HostName[]; readonly sessions: Sessions }> {
  const errorsByHost = new Map<HostName, Unreachable>()
  const hosts = mayHaveStepsStillRunning(run) ? [] : listHostsToLock(run.plan)
  await Promise.all(
    hosts.map(host =>
      sessions.to(host).catch((error: unknown) => {
        if (!(error instanceof Unreachable)) throw error
        errorsByHost.set(host, error)
      }),
    ),
  )
  if (errorsByHost.size === 0 || rollback.steps.every(({ host }) => errorsByHost.has(host)))
    return { silent: [], sessions }
  const silent = hosts.filter(host => errorsByHost.has(host))
  io.err(`no answer from ${silent.join(', ')}: the rollback continues on the other hosts\n`)
  const openSession: Sessions['to'] = host => {
    const error = errorsByHost.get(host)
    return error ? Promise.reject(error) : sessions.to(host)
  }
  return { silent, sessions: { ...sessions, to: openSession } }
}
