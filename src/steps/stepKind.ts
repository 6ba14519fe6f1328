import type { Exit, Fact, Facts } from '../plan/fact.ts'
import type { KindPage } from '../plan/kind.ts'
import type { Change, HostName, Precondition, Op, Risk, Step, Touches, Value } from '../plan/step.ts'
import type { CommandLine } from '../hosts/session.ts'
import type { Estate, CommandModel } from '../twin/estate.ts'
import { getProperty } from '../catalog/os/text.ts'
import type { StepError } from './errors.ts'
import type { ChangeTrigger } from './placing/onChange.ts'
import type { CreatedPath } from './kinds/createdPaths.ts'
import type { ValueReader } from './language/reader.ts'

/** The inputs for building a playbook step on one host. */
export interface HostContext {
  readonly host: HostName
  readonly slug: string
  readonly read: ValueReader
  /** Facts collected from the hosts so far. */
  readonly facts?: Facts
  /** Describes what triggers the step. Set for a step with `onChange`, and for a reboot. */
  readonly due?: ChangeTrigger
  /** Paths that other steps create, which a prune step must keep. Undefined if they are not known yet. */
  readonly puts?: readonly CreatedPath[] | undefined
}

/** The part of a step that depends on its kind: goal, operations, duration and risk. */
export interface StepDraft extends Change {
  readonly takes: Step['takes']
  readonly inDoubt?: Step['inDoubt']
  readonly requires?: readonly Precondition[]
  readonly risk?: Risk
  readonly undo?: Change
  /** Set by `draftStep` from `StepKind.touches`. */
  readonly touches?: Touches
  /** True if the step has no goal to check, and therefore runs on every apply. */
  readonly opaque?: true
}

/** Defines one kind of playbook step, such as `file` or `service`, including its help page. */
export interface StepKind<Spec> extends Pick<KindPage, 'title' | 'does' | 'care'> {
  /** Facts that this kind adds to the shared facts about paths and the operating system. */
  readonly facts?: readonly Fact[]
  /** Builds the step for one host. `at` is the key path for error messages. @throws StepError, UndecidedError */
  draft(spec: Spec, context: HostContext, at: StepError['path']): StepDraft
  /** Returns what the step may change on its host, or undefined if it may change anything. */
  touches(draft: StepDraft): Touches | undefined
  /** True if the step deletes data that nothing restores. Such a step is irreversible. */
  deletesData?(spec: Spec): boolean
  /** Simulates the commands of this kind on a simulated host. */
  readonly simulate?: CommandModel
}

/** Returns the distinct `name` or `path` arguments of the checks in a goal. */
export function listGoalArguments(
  { goal }: Pick<StepDraft, 'goal'>,
  name: 'name' | 'path',
): readonly string[] {
  return [
    ...new Set(goal.map(({ args }) => getProperty(args, name)).filter(value => typeof value === 'string')),
  ]
}

/** Simulates a command that finishes immediately. Returns undefined for a command that the simulator does not know. */
export type CommandSimulator = (line: CommandLine, host: HostName, estate: Estate) => Exit | undefined

/** Parses `sh -c SCRIPT NAME ARG…`. Simulators recognize a script by NAME. */
export function parseScriptCall({
  argv,
}: CommandLine): { readonly name: string; readonly words: readonly string[] } | undefined {
  const [program, flag, , name, ...words] = argv
  return program === 'sh' && flag === '-c' && name !== undefined ? { name, words } : undefined
}

/** Returns the operation `sh -c SCRIPT NAME ARG…`. */
export function scriptOp(script: string, name: string, args: readonly Value[], timeoutSeconds: number): Op {
  return { exec: { argv: ['sh', '-c', script, name, ...args] }, timeoutSeconds }
}

/** Parses the output of a script that prints `same`, `other`, or `none` if its subject does not exist. */
export function parseComparison({ code, stdout }: Exit): 'same' | 'other' | null | undefined {
  const output = stdout.trim()
  if (code !== 0) return undefined
  if (output === 'none') return null
  return output === 'same' || output === 'other' ? output : undefined
}
