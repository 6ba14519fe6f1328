import { spawnSync } from 'node:child_process'
import { CommandError } from '../../adapters/terminal/exit.ts'

export interface KeygenResult {
  readonly ok: boolean
  readonly stdout: string
  readonly stderr: string
}

/** Errors that mean ssh-keygen cannot work at all: a user id without an account, or a version before 8.1. */
const UNUSABLE_PATTERN = /no user exists|you don't exist|(unknown|illegal|invalid) option|^usage:/im

/** Runs `ssh-keygen`. Throws if the program is missing or unusable, so that this is not mistaken for an invalid signature. */
export function runSshKeygen(args: readonly string[], input: string, cwd?: string): KeygenResult {
  const { error, status, stdout, stderr } = spawnSync('ssh-keygen', args, { input, encoding: 'utf8', cwd })
  // EPIPE means that ssh-keygen exited before reading its input; its stderr has the reason.
  const hasRun = error === undefined || (error as NodeJS.ErrnoException).code === 'EPIPE'
  if (hasRun && (status === 0 || !UNUSABLE_PATTERN.test(stderr))) return { ok: status === 0, stdout, stderr }
  const failure = hasRun ? stderr.trim() : error.message
  throw new CommandError(
    'unanswered',
    `ssh-keygen cannot run here, so signatures can be neither made nor checked: ${failure.split('\n')[0] ?? ''}`,
    /no user exists|you don't exist/i.test(failure)
      ? 'run as a user id that has an account (/etc/passwd); nothing was changed'
      : 'install OpenSSH 8.1 or later (openssh-client); nothing was changed',
  )
}
