import type { Host } from '../../plan/step.ts'
import { Unreachable } from '../session.ts'
import { type ShellChannel, ShellLost } from '../protocol/shell.ts'

const PROMPT = 'runbook-sudo-password:'
const READY = 'runbook-sudo-ready'

/**
 * Returns the command that starts `sh` on a channel, with sudo if configured. Valid in sh, bash, fish and csh. The
 * custom sudo prompt ensures that the password is sent only on request, and only once.
 */
export function shellStartCommand(sudo: Host['sudo']): string {
  if (sudo === 'no') return 'exec sh'
  if (sudo === 'nopasswd') return 'exec sudo -H -n sh'
  return `exec sudo -H -S -p ${PROMPT} sh -c 'echo ${READY};exec sh'`
}

/** Exported so that the simulated SSH server can imitate sudo. */
export const SUDO_MARKERS = { prompt: PROMPT, ready: READY }

/** Allows for slow DNS or a second-factor confirmation. Some sudo setups would wait forever. */
const SUDO_TIMEOUT_MS = 60_000

/**
 * Sends the password when sudo prompts, and resolves once the shell has started.
 * @throws Unreachable ('sudo'), ShellLost
 */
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
      if (out.includes(`${READY}\n`)) settle(resolve)
    }
    const onErr = (chunk: Buffer): void => {
      err += chunk.toString('utf8')
      while (err.includes(PROMPT)) {
        err = err.replace(PROMPT, '')
        promptCount += 1
        if (promptCount === 1) channel.write(`${password}\n`)
        else
          settle(() => {
            reject(sudoRefusedError(host, 'sudo refused the password'))
          })
      }
    }
    const onClose = (): void => {
      settle(() => {
        reject(
          promptCount > 0 || /sudo/.test(err)
            ? sudoRefusedError(host, err.trim())
            : new ShellLost(false, (out + err).trim()),
        )
      })
    }
    const timer = setTimeout(() => {
      const last = err.trim() === '' ? 'it said nothing' : `its last words: ${err.trim().slice(-200)}`
      const reason = `sudo did not finish within ${String(limitMs / 1000)} s (${last}); it may ask for something else than the password, or wait for a name service`
      settle(() => {
        reject(sudoRefusedError(host, reason))
      })
    }, limitMs)
    const settle = (finish: () => void): void => {
      clearTimeout(timer)
      channel.removeListener('data', onOut)
      channel.stderr.removeListener('data', onErr)
      channel.removeListener('close', onClose)
      finish()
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
