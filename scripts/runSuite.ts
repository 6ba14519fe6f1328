import { spawn } from 'node:child_process'
import { isStale } from './stale.mjs'
import type { Suite } from './suites.ts'
import updateValidators from './updateValidators.mjs'

const stopSignals = ['SIGINT', 'SIGTERM'] as const

export interface SuiteEnd {
  readonly exitCode: number
  /** Whether this process was asked to stop meanwhile. */
  readonly isInterrupted: boolean
}

/** @param output a file descriptor; without one, the suite has this terminal */
export function runSuite(suite: Suite, args: readonly string[], output?: number): Promise<SuiteEnd> {
  updateValidators()
  const build = suite.needsBuild && isStale() ? 'npm run --silent build && ' : ''
  const child = spawn('sh', ['-c', `${build}exec ${suite.command} "$@"`, suite.id, ...args], {
    stdio: output === undefined ? 'inherit' : ['ignore', output, output],
    env: { ...process.env, ...suite.env },
  })
  let isInterrupted = false
  // A suite may have a lab to take down, so its end is awaited.
  const forwardSignal = (signal: NodeJS.Signals): void => {
    isInterrupted = true
    child.kill(signal)
  }
  for (const signal of stopSignals) process.on(signal, forwardSignal)
  return new Promise((resolve, reject) => {
    child.once('error', reject).once('exit', code => {
      for (const signal of stopSignals) process.off(signal, forwardSignal)
      resolve({ exitCode: code ?? 1, isInterrupted })
    })
  })
}
