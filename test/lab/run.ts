import { spawn } from 'node:child_process'
import { shipped } from '../support/shipped.ts'
import { admPassword } from './access.ts'
import { adminPassword, passwordVariable, sudoVariable } from './playbook.ts'

/** How `runbook` ended; a code of undefined: it was killed. */
export interface RunbookEnd {
  readonly code: number | undefined
  readonly out: string
  readonly err: string
}

/** What it printed. @throws Error with its last words when it ended with another code than 0 */
export function outputOf({ code, out, err }: RunbookEnd): string {
  if (code !== 0) throw new Error(`exit ${String(code)}: ${err.slice(-3000)}\n${out.slice(-3000)}`)
  return out
}

export interface RunOptions {
  /** Another build's `main.cjs`. */
  readonly program?: string
  /** Variables beside those of this process. */
  readonly env?: Readonly<Record<string, string>>
  /** SIGKILL as soon as standard error has a match. */
  readonly killAt?: RegExp | undefined
  /** SIGKILL as soon as this promise resolves. */
  readonly killWhen?: Promise<unknown> | undefined
  /** A run that takes longer is killed, so that its output is seen. */
  readonly limitMs?: number | undefined
}

/** Runs `runbook` with the passwords of the Docker Enterprise lab. */
export function runbook(
  directory: string,
  words: readonly string[],
  killAt?: RegExp,
  sudoPassword = admPassword,
  limitMs?: number,
): Promise<RunbookEnd> {
  const env = { [passwordVariable]: adminPassword, [sudoVariable]: sudoPassword }
  return runIn(directory, words, { env, killAt, limitMs })
}

/** Runs `runbook` as one process without a terminal in `directory`, which gets its run folder. */
export function runIn(directory: string, words: readonly string[], options: RunOptions): Promise<RunbookEnd> {
  const { env, killAt, limitMs = 1_100_000 } = options
  return new Promise((resolve, reject) => {
    const child = spawn(
      process.execPath,
      [options.program ?? shipped, ...words, ...(killAt ? ['--verbose'] : [])],
      {
        cwd: directory,
        env: { ...process.env, ...env, NO_COLOR: '1' },
        stdio: ['ignore', 'pipe', 'pipe'],
      },
    )
    let [out, err] = ['', '']
    child.stdout.on('data', (chunk: Buffer) => {
      out += chunk.toString()
    })
    child.stderr.on('data', (chunk: Buffer) => {
      err += chunk.toString()
      if (killAt?.test(err) === true) child.kill('SIGKILL')
    })
    void options.killWhen?.then(() => child.kill('SIGKILL'))
    const late = setTimeout(() => {
      err += `\nkilled, as it was still at it after ${String(limitMs / 1000)} s\n`
      child.kill('SIGKILL')
    }, limitMs)
    child.on('error', reject)
    child.on('close', code => {
      clearTimeout(late)
      resolve({ code: code ?? undefined, out, err })
    })
  })
}
