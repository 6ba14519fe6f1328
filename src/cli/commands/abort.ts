import { resolve } from 'node:path'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { withRunOfInventory } from '../../workflow/runs/inventoryOfRun.ts'
import { abortJob } from '../../hosts/protocol/abort.ts'
import { Unreachable } from '../../hosts/session.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { newNonce, identifyLocalUserAndProcess } from '../../workflow/runs/lock.ts'
import {
  listOpenCommands,
  listPossiblyStartedCommands,
  type OpenCommand,
} from '../../workflow/runs/openCommands.ts'
import { connectToRunHosts } from '../../workflow/runs/reconnect.ts'
import { loadRun, formatRunArgument, type StoredRun } from '../../workflow/runs/runFolder.ts'
import { requireConfirmation } from './confirm.ts'

export interface AbortArgs {
  readonly run?: string
  readonly step?: string
  readonly reason?: string
  readonly yes: boolean
  readonly runsDir: string
}

/** Kills the commands that a run is executing on its hosts. Nothing is undone, so their steps may be half done. */
export async function abort(args: AbortArgs, io: Io): Promise<number> {
  const storedRun = loadRun(resolve(io.cwd, args.runsDir), withRunOfInventory(args, io.cwd).run)
  const { at, plan, origin } = storedRun
  if (args.step !== undefined && !plan.steps.some(({ id }) => id === args.step))
    throw new CommandError('usage', `run ${at.id} has no step '${args.step}'`, `runbook abort ${at.id}`)
  const commands = listCommandsToAbort(storedRun, args.step)
  if (commands.length === 0) {
    io.out(`the journal shows no running command of ${args.step ?? at.id}\n`)
    return exits.ok
  }
  for (const { step, host, shown } of commands)
    io.err(`${sanitizeOutput(`${step.id} on ${host}: ${shown}`)}\n`)
  if (!args.yes)
    await requireConfirmation('Kill these commands? Their outcome will be unknown; nothing is undone.', io)
  await using connection = await connectToRunHosts(origin, plan, io)
  const { runtime, sessions } = connection
  let code: number = exits.ok
  for (const command of commands) {
    const { who, from } = identifyLocalUserAndProcess(io.env)
    const now = new Date(runtime.clock.now()).toISOString()
    const why = args.reason === undefined ? '' : `: ${args.reason}`
    const audit = { at: now, who, from, did: 'aborted', run: at.id, step: command.step.id }
    const record = {
      audit: { ...audit, ...(args.reason !== undefined && { reason: args.reason }) },
      words: `ended by hand (runbook abort) by ${who}@${from} at ${now}${why}`,
    }
    try {
      const session = await sessions.to(command.host)
      const result = await abortJob(session, command.job, `${at.id}.abort-${newNonce()}`, record)
      if (result === undefined) code = exits.inDoubt
      io.out(`${command.step.id} on ${command.host}: ${describeAbortedJobState(result)}\n`)
    } catch (error) {
      if (!(error instanceof Unreachable)) throw error
      code = exits.unreachable
      io.err(`could not reach ${command.host} to abort its command: ${sanitizeOutput(error.message)}\n`)
    }
  }
  io.err(`next: runbook resume ${formatRunArgument(at, io.cwd)}\n`)
  return code
}

/**
 * Lists the commands to kill. The run's log can lag behind the hosts, especially if runbook was killed. So for a host with no
 * running command in the log, we list every unfinished command that was sent to it.
 */
function listCommandsToAbort(run: StoredRun, stepId: string | undefined): readonly OpenCommand[] {
  const possible = listPossiblyStartedCommands(run)
  if (stepId !== undefined) return possible.filter(({ step }) => step.id === stepId)
  const open = listOpenCommands(run)
  return [...open, ...possible.filter(({ host }) => !open.some(command => command.host === host))]
}

function describeAbortedJobState(result: Awaited<ReturnType<typeof abortJob>>): string {
  switch (result?.state) {
    case 'aborted':
      return 'killed with its process group; its step may be half done (outcome unknown)'
    case 'ended':
      return `had ended by itself with exit code ${String(result.code)}; nothing was done`
    case 'gone':
      return 'is no longer running and left no exit code; nothing was done'
    case 'unknown':
      return 'the host has no record of this command: it never started, or its record was deleted'
    case undefined:
      return 'could not confirm that the command ended; check on the host'
  }
}
