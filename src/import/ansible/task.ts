import type { OwnStep } from '../../playbook/schema.gen.ts'
import type { ModuleArgs } from './args.ts'
import { allOf } from './celValue.ts'
import type { Scope } from './scope.ts'

/** Access to the files next to the Ansible playbook. */
export interface PlaybookFiles {
  /**
   * Finds a file in the folder for its kind, trying the role first.
   * The returned path is relative to the output playbook.
   */
  readonly find: (
    name: string,
    kind: 'files' | 'templates' | 'tasks' | 'vars',
    role?: string,
  ) => FoundFile | undefined
  /**
   * Returns the path of a role's file for the given part, such as its tasks or defaults.
   * Undefined if the role has no such file.
   */
  readonly part: (role: string, part: RolePart, file?: string) => string | undefined
  /** Returns undefined if the file is binary or unreadable. */
  readonly read: (path: string) => string | undefined
}

export type RolePart = 'tasks' | 'handlers' | 'defaults' | 'vars' | 'meta'

export interface FoundFile {
  readonly path: string
  readonly isFolder: boolean
  /** Octal permissions, such as '0644'. */
  readonly mode: string
}

export interface TaskContext {
  readonly scope: Scope
  /** The user that runs the task. Undefined means root. */
  readonly user?: string
  readonly env?: { readonly [name: string]: string }
  /** True if the task only runs after another task has changed something. */
  readonly isHandler: boolean
  /** Folders that earlier tasks have created. */
  readonly folders: Set<string>
  /** Returns a CEL condition that holds if the path exists before the task. */
  readonly exists: (path: string) => string
  /** Saves a converted template and returns its path. */
  readonly write: (name: string, text: string) => string
}

export interface ConvertedStep extends Partial<OwnStep> {
  /**
   * Describes an additional step generated for a task, and is used in that step's name.
   * Absent for the task's main step.
   */
  readonly purpose?: string
  /** True if the step runs only when the step before it has changed something. */
  readonly followsChange?: true
}

/** The steps of a task, or the reason why no step is needed. */
export type ConvertedTask = ConvertedStep | readonly ConvertedStep[] | { readonly unneeded: string }

/** Converts one call of an Ansible module. Throws if the call has no runbook equivalent. */
export type ModuleConverter = (args: ModuleArgs, task: TaskContext) => ConvertedTask

export type ModuleTable = { readonly [name: string]: ModuleConverter }

/**
 * Builds a command step that is skipped if a check succeeds.
 * In a handler it runs on every notification, so it must be safe to repeat.
 */
export function runUnless(
  task: TaskContext,
  argv: readonly string[],
  check: readonly string[],
): ConvertedStep {
  return { command: { argv: [...argv], ...(!task.isHandler && { unless: { argv: [...check] } }) } }
}

/** Makes a command step run as the task's user. */
export function withUser(step: ConvertedStep, { user }: TaskContext): ConvertedStep {
  return user === undefined || typeof step.command !== 'object'
    ? step
    : { ...step, command: { ...step.command, user } }
}

/**
 * Builds a step that blocks the plan on hosts where the condition holds, and does nothing on other hosts.
 * @param message a CEL expression for the error message
 */
export function refuseWhere(condition: string, message: string): Pick<OwnStep, 'when' | 'command'> {
  const when = allOf([condition, `refuse(${message})`])
  return { when, command: { argv: ['false'], unless: { argv: ['false'] } } }
}

/** Returns the arguments that run a script, which sees the values as $1, $2 and so on. */
export function shellScript(script: string, ...values: readonly string[]): readonly string[] {
  return ['sh', '-c', script, ...(values.length > 0 ? ['sh', ...values] : [])]
}

/** Leaves out the members that are undefined. */
export function definedMembers<T extends object>(
  members: T,
): { [Key in keyof T]?: Exclude<T[Key], undefined> } {
  return Object.fromEntries(Object.entries(members).filter(([, value]) => value !== undefined)) as never
}
