import { type ChildProcess, spawn } from 'node:child_process'
import type { Duplex } from 'node:stream'
import { cleanUpAtExit } from '../signals.ts'
import { resultWithinTimeout } from '../timeout.ts'
import { joinStdio } from './childStream.ts'

/** A running ProxyCommand whose stdin and stdout carry the SSH connection. */
export interface ProxyProcess {
  readonly stream: Duplex
  /** Returns the exit status and stderr of the command, or undefined if the command still runs after one second. */
  failure(): Promise<string | undefined>
}

const MAX_STDERR_CHARS = 1000

/** Starts a ProxyCommand through the user's shell, as OpenSSH does. Closing the stream kills the command. */
export function startProxyCommand(command: string, env: NodeJS.ProcessEnv = process.env): ProxyProcess {
  const shell = env['SHELL']?.startsWith('/') === true ? env['SHELL'] : '/bin/sh'
  // Run the command in its own process group, so that Ctrl-C does not reach it and its children can be killed too.
  const child = spawn(shell, ['-c', `exec ${command}`], { stdio: 'pipe', detached: true, env })
  const cancelCleanUp = cleanUpAtExit(() => killProcessGroup(child))
  child.once('close', cancelCleanUp)
  let stderr = ''
  child.stderr.on('data', (chunk: Buffer) => (stderr = (stderr + chunk.toString()).slice(-MAX_STDERR_CHARS)))
  const ended = new Promise<string>(resolve => {
    child.once('error', error => resolve(error.message))
    child.once('close', (code, signal) => {
      resolve(`it exited with ${signal ?? String(code)}${stderr.trim() === '' ? '' : `: ${stderr.trim()}`}`)
    })
  })
  const stream = joinStdio(child)
  stream.once('close', () => killProcessGroup(child))
  return {
    stream,
    failure: () => resultWithinTimeout(ended, 1000),
  }
}

function killProcessGroup(child: ChildProcess): void {
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return
  try {
    process.kill(-child.pid, 'SIGTERM')
  } catch {
    // The process has already exited.
  }
}
