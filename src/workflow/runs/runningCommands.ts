import { CommandError } from '../../adapters/terminal/exit.ts'
import { errorMessage } from '../../hosts/errors.ts'
import { ReadOnlyViolation } from '../../hosts/readonly.ts'
import { resultWithinTimeout } from '../../hosts/timeout.ts'
import type { HostName, StepId } from '../../plan/step.ts'
import type { Sessions } from '../../run/runtime.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { type OpenCommand, replayJournal, listPossiblyStartedCommands } from './openCommands.ts'
import type { RunWithJournal } from './runFolder.ts'

/** Throws if the step's outcome is already known. `--assume` is only for steps that may or may not have completed. */
export function requireUnknownStepOutcome(run: RunWithJournal, step: StepId): void {
  const { state, sent: wasSentToHost } = replayJournal(run).steps.get(step) ?? {}
  if (state === 'in-doubt' || state === 'running' || wasSentToHost === true) return
  const unfinishedStatus = state === 'failed' ? 'failed, and a resume runs it again' : 'never started'
  const status = state === 'done' ? 'is done' : unfinishedStatus
  throw new CommandError(
    'usage',
    `the outcome of step ${step} is already known: it ${status}`,
    `runbook resume ${run.at.id}`,
  )
}

/** Time to wait for a host to report a command's result. Without a result by then, the command counts as still running. */
const JOB_REPLY_MS = 10_000

/** Commands checked concurrently per host. Kept low, because the SSH server may allow only a few sessions. */
const PARALLEL_JOB_QUERIES = 8

/**
 * Throws if one of the run's commands may still be running on a reachable host. Call it while the hosts are locked.
 * @param announceWait if given, a running command is first awaited, up to its own time limit
 */
export async function requireNoRunningCommands(
  run: RunWithJournal,
  sessions: Sessions,
  { step, announceWait }: { readonly step?: StepId; readonly announceWait?: (text: string) => void } = {},
): Promise<void> {
  const { at, plan } = run
  const commands = listPossiblyStartedCommands(run).filter(
    command => step === undefined || command.step.id === step,
  )
  // Connecting fails for a host that is unreachable, or that has left the playbook since the run.
  const connect = async (host: HostName) => await sessions.to(host)
  const isBusy = async ({ host, job, shown, timeoutSeconds }: OpenCommand): Promise<boolean> => {
    const timeoutMs = announceWait ? timeoutSeconds * 1000 : JOB_REPLY_MS
    const waitForEnd = async (): Promise<'ended'> => {
      const session = await connect(host).catch(() => undefined)
      const options = { job, timeoutMs, onLine: () => undefined }
      await session?.exec({ argv: ['true'], env: {} }, { ...options, attachOnly: true })
      return 'ended'
    }
    try {
      const end = waitForEnd()
      if (await resultWithinTimeout(end, JOB_REPLY_MS)) return false
      if (!announceWait) return true
      const wait = `waiting up to ${timeoutSeconds} s for a command of run ${at.id} on ${host}: ${shown}`
      announceWait(`${sanitizeOutput(wait)}\n`)
      return (await resultWithinTimeout(end, timeoutMs)) !== 'ended'
    } catch (error) {
      // A dry run is not allowed to check for running commands. Skipping the check is safe, because a dry run starts nothing.
      if (error instanceof ReadOnlyViolation) return false
      const problem = `cannot tell whether ${host} is still running a command of run ${at.id} (${shown}): ${errorMessage(error)}`
      const help = `repeat this command when ${host} answers; nothing was changed`
      throw new CommandError('unreachable', sanitizeOutput(problem), help)
    }
  }
  const findRunningOn = async (host: HostName): Promise<OpenCommand | undefined> => {
    const hostCommands = commands.filter(command => command.host === host)
    for (let from = 0; from < hostCommands.length; from += PARALLEL_JOB_QUERIES) {
      const group = hostCommands.slice(from, from + PARALLEL_JOB_QUERIES)
      const busy = await Promise.all(group.map(isBusy))
      const running = group.find((_, i) => busy[i])
      if (running !== undefined) return running
    }
    return undefined
  }
  const running = await Promise.all(Object.keys(plan.hosts).map(findRunningOn))
  const first = running.find(command => command !== undefined)
  if (first === undefined) return
  throw new CommandError(
    'locked',
    sanitizeOutput(`${first.host} is still running a command of run ${at.id}: ${first.shown}`),
    `wait until the command ends, or kill it: runbook abort ${at.id} ${first.step.id}; nothing was changed`,
  )
}
