import type { CommandLine } from '../hosts/commandLine.ts'
import type { Exit } from '../plan/exit.ts'
import type { Command, HostName, Json, Op, Value } from '../plan/step.ts'
import type { Simulation } from '../simulator/simulation.ts'
import { exit } from './exit.ts'
import { requireStringArg } from './text.ts'

/** Runs a shell script as `sh -c SCRIPT NAME ARG…`. Simulated hosts recognize the script by NAME. */
export function scriptCommand(script: string, name: string, args: readonly Value[]): Command {
  return { argv: ['sh', '-c', script, name, ...args] }
}

export function scriptOp(script: string, name: string, args: readonly Value[], timeoutSeconds: number): Op {
  return { exec: scriptCommand(script, name, args), timeoutSeconds }
}

/** Returns a fact's `probe` function, which passes the named arguments of a host query to a shell script. */
export function createScriptProbe(script: string, name: string, argNames: readonly string[]) {
  return (queryArgs: Json | undefined): Command => {
    const scriptArgs = argNames.map(argName => requireStringArg(queryArgs, argName))
    return scriptCommand(script, name, scriptArgs)
  }
}

/** Parses the output of a script that prints `same`, `other`, or `none` if the compared thing does not exist. */
export function parseComparisonScriptOutput({ code, stdout }: Exit): 'same' | 'other' | null | undefined {
  const output = stdout.trim()
  if (code !== 0) return undefined
  if (output === 'none') return null
  return output === 'same' || output === 'other' ? output : undefined
}

/** Simulates a command that finishes immediately. Returns undefined for a command that it does not recognize. */
export type InstantSimulator = (line: CommandLine, host: HostName, simulation: Simulation) => Exit | undefined

export function parseScriptCall({
  argv,
}: CommandLine): { name: string; args: readonly string[] } | undefined {
  const [program, flag, , name, ...args] = argv
  return program === 'sh' && flag === '-c' && name !== undefined ? { name, args } : undefined
}

export function simulateComparison(actual: string | undefined, wanted: string): Exit {
  if (actual === undefined) return exit(0, 'none\n')
  return exit(0, actual === wanted ? 'same\n' : 'other\n')
}
