import type { OwnStep } from '../../playbook/schema.gen.ts'
import type { ModuleArgs } from './args.ts'
import { allOf } from './celValue.ts'
import type { Scope } from './scope.ts'

/** Access to the files next to the Ansible playbook. */
export interface PlaybookFiles {
  /** Searches the folder for this kind of file, in the role first. The path returned is relative to the output playbook. */
  readonly find: (
    name: string,
    kind: 'files' | 'templates' | 'tasks' | 'vars',
    role?: string,
  ) => FoundFile | undefined
  /** Returns the path of a role's file for this part, or undefined if the role has none. */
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
  /** Folders that earlier tasks have made. */
  readonly folders: Set<string>
  /** Returns a CEL condition that holds if the path exists before the task. */
  readonly exists: (path: string) => string
  /** Saves a converted template and returns its path. */
  readonly write: (name: string, text: string) => string
}

export interface ConvertedStep extends Partial<OwnStep> {
  /** For all but the main step of a task: what this step adds, for its name. */
  readonly purpose?: string
  /** True if the step runs only when the step before it has changed something. */
  readonly followsChange?: true
}

/** The steps of a task, or the reason why no step is needed. */
export type ConvertedTask = ConvertedStep | readonly ConvertedStep[] | { readonly unneeded: string }

/** Converts one call of an Ansible module. Throws if the call has no runbook equivalent. */
export type ModuleConverter = (args: ModuleArgs, task: TaskContext) => ConvertedTask

export type ModuleTable = { readonly [name: string]: ModuleConverter }

/** Builds a command that runs unless a check succeeds. A handler runs it whenever it is notified, so it must be harmless to repeat. */
export function runUnless(
  task: TaskContext,
  argv: readonly string[],
  check: readonly string[],
): ConvertedStep {
  return { command: { argv: [...argv], ...(!task.isHandler && { unless: { argv: [...check] } }) } }
}

/** Lets a command run as the user of the task. */
export function withUser(step: ConvertedStep, { user }: TaskContext): ConvertedStep {
  return user === undefined || typeof step.command !== 'object'
    ? step
    : { ...step, command: { ...step.command, user } }
}

/**
 * Builds a step that refuses the plan where the condition holds, and does nothing elsewhere.
 * @param message a CEL expression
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
