import type { CommandLine } from '../../hosts/commandLine.ts'
import { getProperty } from '../../os/text.ts'
import { listStepCommands } from '../../plan/effects.ts'
import type { Exit } from '../../plan/exit.ts'
import { replaceStartTimes } from '../../plan/startTime.ts'
import type { Plan, Step, Value } from '../../plan/step.ts'
import { REGISTER_SCRIPT_NAME } from '../../plan/wrapped.ts'
import type { Simulation, Simulator } from '../../simulator/simulation.ts'
import { simulateAnswersOfRequests, simulateUnknownLists } from './simulatedAnswers.ts'

export interface CustomCommandSimulation {
  /** Ids of the steps whose commands are assumed to succeed. */
  readonly taken: readonly string[]
  /** Simulator for the playbook's own commands. It must take precedence over the simulators for Docker, UCP and DTR. */
  readonly simulator: Simulator
}

const SUCCESS: Exit = { code: 0, stdout: '', stderr: '' }
const GOAL_NOT_MET: Exit = { code: 1, stdout: '', stderr: 'not yet, on simulated hosts' }

/**
 * Simulates the shell commands that the user wrote in the playbook.
 * Unknown commands are assumed to succeed and to have their intended effect.
 */
export function simulateCustomCommands(
  plan: Pick<Plan, 'steps'>,
  simulators: readonly Simulator[],
  simulation: Simulation,
): CustomCommandSimulation {
  const taken: string[] = []
  const runs = new Map<string, { readonly step: Step; readonly isModelled: boolean }>()
  const goalChecks = new Map<string, { step: Step; exit: number; output: string }>()
  const copy = structuredClone(simulation)
  const isKnown = (host: string, argv: readonly string[]): boolean =>
    runFirstMatchingSimulator(simulators, { argv, env: {} }, host, copy) !== undefined
  for (const step of plan.steps) {
    if (step.kind === 'step.http') taken.push(step.id)
    if (step.kind !== 'step.command' && step.kind !== 'step.waitFor') continue
    const isModelled = listCommandLines(step).every(argv => isKnown(step.host, argv))
    const unmodelledGoals = step.goal.flatMap(({ host, args, is }) => {
      const words = getProperty(args, 'argv')
      const [exit, output] = [getProperty(is, 'exit'), getProperty(is, 'output')]
      if (!isStringArray(words) || typeof exit !== 'number' || (isModelled && isKnown(host, words))) return []
      return [{ key: commandKey(host, words), exit, output: typeof output === 'string' ? output : '' }]
    })
    if (isModelled && unmodelledGoals.length === 0) continue
    taken.push(step.id)
    for (const argv of listCommandLines(step)) runs.set(commandKey(step.host, argv), { step, isModelled })
    for (const { key, exit, output } of unmodelledGoals) goalChecks.set(key, { step, exit, output })
  }
  const runsWithRuntimeValues = [...runs].filter(([key]) => key.includes(RUNTIME_VALUE))
  const readAnswer = simulateAnswersOfRequests(plan.steps)
  const readList = simulateUnknownLists(plan.steps, isKnown)
  return {
    taken,
    simulator(line, host, current) {
      const key = commandKey(host, line.argv)
      const run =
        runs.get(key) ?? runsWithRuntimeValues.find(([pattern]) => matchesWithGaps(key, pattern))?.[1]
      if (run?.isModelled) {
        const answer = runFirstMatchingSimulator(simulators, line, host, current)
        const markDone = (exit: Exit, atExit: Simulation): Exit => {
          if (exit.code === 0) atExit.shared[getDoneFlag(run.step)] = true
          return exit
        }
        if (answer === undefined) return undefined
        if (!('finish' in answer)) return markDone(answer, current)
        return { ...answer, finish: atExit => markDone(answer.finish(atExit), atExit) }
      }
      if (run !== undefined) {
        current.shared[getDoneFlag(run.step)] = true
        // The unknown command might have created a Docker network, so a missing network must no longer count as an error.
        current.shared['knowsAllNetworks'] &&= false
        for (const goal of run.step.goal) {
          const path = getProperty(goal.args, 'path')
          const files = current.hosts[goal.host]?.files
          if (typeof path === 'string' && files) files[path] ??= { content: '', mode: '0644' }
        }
        return SUCCESS
      }
      const goalCheck = goalChecks.get(key)
      if (goalCheck === undefined) return readList(line, host, current) ?? readAnswer(line, host, current)
      const { step, exit, output } = goalCheck
      const isGoalMet = step.kind === 'step.waitFor' || current.shared[getDoneFlag(step)] === true
      return isGoalMet ? { ...SUCCESS, code: exit, stdout: output } : GOAL_NOT_MET
    },
  }
}

function runFirstMatchingSimulator(
  simulators: readonly Simulator[],
  line: CommandLine,
  host: string,
  simulation: Simulation,
): ReturnType<Simulator> {
  // A command whose output is saved for later steps (`register`) runs inside a wrapper script.
  // Those steps need the output, so also simulate the wrapped command if a simulator knows it.
  const within = line.argv.includes(REGISTER_SCRIPT_NAME)
    ? (inner: CommandLine) => runFirstMatchingSimulator(simulators, inner, host, simulation)
    : undefined
  for (const simulator of simulators) {
    const answer = simulator(line, host, simulation, within)
    if (answer !== undefined) return answer
  }
  return undefined
}

/** Placeholder for a value that is known only during the run, such as `startTime()`. */
const RUNTIME_VALUE = 'runbook-runtime-value'

function listCommandLines(step: Step): readonly (readonly string[])[] {
  return listStepCommands(step).map(({ argv }) => argv.map(withPlaceholders))
}

function withPlaceholders(word: Value): string {
  if (typeof word === 'string') return replaceStartTimes(word, RUNTIME_VALUE)
  return 'join' in word ? word.join.map(withPlaceholders).join('') : RUNTIME_VALUE
}

function matchesWithGaps(key: string, pattern: string): boolean {
  const literals = pattern.split(RUNTIME_VALUE).map(text => RegExp.escape(text))
  return new RegExp(`^${literals.join('.*')}$`).test(key)
}

function isStringArray(words: unknown): words is readonly string[] {
  return Array.isArray(words) && (words as readonly Value[]).every(word => typeof word === 'string')
}

const DONE_FLAG_PREFIX = 'own '
const getDoneFlag = ({ id }: Step): string => DONE_FLAG_PREFIX + id

function commandKey(host: string, argv: readonly string[]): string {
  return `${host} ${JSON.stringify(argv)}`
}
