import { spawn } from 'node:child_process'
import type { Suite } from './suites.ts'

const stopSignals = ['SIGINT', 'SIGTERM'] as const

export interface SuiteEnd {
  readonly exitCode: number
  /** Whether this process was asked to stop meanwhile. */
  readonly isInterrupted: boolean
}

/** Runs a suite on this terminal. */
export function runSuite(suite: Suite, args: readonly string[]): Promise<SuiteEnd> {
  const script = `${suite.needsBuild ? 'npm run --silent build && ' : ''}exec ${suite.command} "$@"`
  const env = { ...process.env, ...suite.env }
  const child = spawn('sh', ['-c', script, suite.id, ...args], { stdio: 'inherit', env })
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
