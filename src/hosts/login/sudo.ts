import type { Host } from '../../plan/step.ts'
import { Unreachable } from '../session.ts'
import { type ShellChannel, ShellLost } from '../protocol/shell.ts'

const SUDO_PROMPT = 'runbook-sudo-password:'
const READY_MARKER = 'runbook-sudo-ready'

/**
 * Returns the command that starts `sh` on a host, through sudo if configured. Valid in sh, bash, fish and csh.
 * sudo gets a unique prompt text, so that runbook can tell when the password is requested.
 */
export function buildShellCommand(sudo: Host['sudo']): string {
  if (sudo === 'no') return 'exec sh'
  if (sudo === 'nopasswd') return 'exec sudo -H -n sh'
  return `exec sudo -H -S -p ${SUDO_PROMPT} sh -c 'echo ${READY_MARKER};exec sh'`
}

/** The marker strings printed during a sudo login. Exported so that the simulated SSH server can imitate sudo. */
export const SUDO_MARKERS = { prompt: SUDO_PROMPT, ready: READY_MARKER }

/** Timeout for sudo, which can hang forever. Long enough for slow DNS or a two-factor confirmation. */
const SUDO_TIMEOUT_MS = 60_000

/** Sends the password when sudo prompts for it, and resolves once the root shell has started. */
export function answerSudoPrompt(
  host: Host,
  channel: ShellChannel,
  password: string | undefined,
  limitMs = SUDO_TIMEOUT_MS,
): Promise<void> {
  if (password === undefined) return Promise.resolve()
  return new Promise((resolve, reject) => {
    let out = ''
    let err = ''
    let promptCount = 0
    const onOut = (chunk: Buffer): void => {
      out += chunk.toString('latin1')
      if (out.includes(`${READY_MARKER}\n`)) settle()
    }
    const onErr = (chunk: Buffer): void => {
      err += chunk.toString('utf8')
      while (err.includes(SUDO_PROMPT)) {
        err = err.replace(SUDO_PROMPT, '')
        promptCount += 1
        if (promptCount === 1) channel.write(`${password}\n`)
        else settle(sudoRefusedError(host, 'sudo refused the password'))
      }
    }
    const onClose = (): void => {
      const isSudoFailure = promptCount > 0 || /sudo/.test(err)
      settle(isSudoFailure ? sudoRefusedError(host, err.trim()) : new ShellLost(false, (out + err).trim()))
    }
    const timer = setTimeout(() => {
      const last = err.trim() === '' ? 'it printed nothing' : `its last output: ${err.trim().slice(-200)}`
      const reason = `sudo did not finish within ${limitMs / 1000} s (${last}); it may be prompting for something other than the password, or waiting for a name service`
      settle(sudoRefusedError(host, reason))
    }, limitMs)
    const settle = (error?: Error): void => {
      clearTimeout(timer)
      channel.removeListener('data', onOut)
      channel.stderr.removeListener('data', onErr)
      channel.removeListener('close', onClose)
      if (error) reject(error)
      else resolve()
    }
    channel.on('data', onOut)
    channel.stderr.on('data', onErr)
    channel.on('close', onClose)
  })
}

export function sudoRefusedError(host: Host, reason: string): Unreachable {
  return new Unreachable(
    host.name,
    'sudo',
    `${host.name}: ${host.user} cannot become root: ${reason === '' ? 'sudo exited without a message' : reason}`,
    `Check "sudo" of this host in the playbook (none, nopasswd, or password with "sudoPassword") and what "sudo -l -U ${host.user}" says there.`,
  )
}
