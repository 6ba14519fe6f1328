import type { CustomStep } from '../../playbook/generated/schema.gen.ts'
import type { ModuleArgs } from './args.ts'
import { allOf, fromPlaybookValue } from './celValue.ts'
import type { Scope } from './scope.ts'
import { UnsupportedError } from './unsupported.ts'

export interface PlaybookFiles {
  /** Searches for a file as Ansible does, in the role first. The result is relative to the generated playbook. */
  readonly find: (
    name: string,
    kind: 'files' | 'templates' | 'tasks' | 'vars',
    role?: string,
  ) => FoundFile | undefined
  /** Returns the path of an Ansible role's tasks, handlers, defaults, vars or meta file, if the role has one. */
  readonly part: (role: string, part: RolePart, file?: string) => string | undefined
  /** Returns the absolute path of the given role's folder. Without a role, returns the folder of the Ansible playbook. */
  readonly locate?: (role?: string) => string
  /** Lists the files directly in a folder, sorted by name. Returns undefined for a path that is no folder. */
  readonly list?: (path: string) => readonly string[] | undefined
  /**
   * Returns a file lookup for use inside an imported playbook or task file. That lookup searches the given file's folder first.
   */
  readonly enter?: (path: string, kind: 'playbook' | 'tasks') => PlaybookFiles
  /**
   * If the Ansible Vault file at `path` has been re-encrypted with SOPS, returns a dummy Ansible vars file to parse instead.
   * The dummy file has the same variables, each with a fake `!vault` value.
   */
  readonly readStandIn?: (path: string) => string | undefined
  /** Reads a text file. Returns undefined if the file is binary or unreadable. */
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
  readonly ignoresErrors?: true
  /** True below `rescue` and `always`. */
  readonly cleansUp?: true
  /** Folders that earlier tasks have created. */
  readonly folders: Set<string>
  /** Returns a CEL condition that holds if the path exists before the task. */
  readonly exists: (path: string) => string
  /** Saves a converted template and returns its path. */
  readonly write: (name: string, text: string) => string
}

export interface ConvertedStep extends Partial<CustomStep> {
  /** Suffix for the step's name, such as 'permissions', when one Ansible task becomes several steps. */
  readonly purpose?: string
  /** True if the step runs only when the step before it has changed something. */
  readonly followsChange?: true
}

/** The steps of a task, or the reason why no step is needed. */
export type ConvertedTask = ConvertedStep | readonly ConvertedStep[] | { readonly unneeded: string }

/** Converts one call of an Ansible module. Throws if the call has no runbook equivalent. */
export type ModuleConverter = (args: ModuleArgs, task: TaskContext) => ConvertedTask

export type ModuleTable = { readonly [name: string]: ModuleConverter }

type Argv = readonly string[]
type CommandStep = { readonly command: Exclude<CustomStep['command'], string | undefined> }

/** Builds a command step that is skipped if `check` succeeds. A handler ignores `check`, because it runs only when notified. */
export function checkedCommand(task: TaskContext, argv: Argv, check: Argv): CommandStep {
  return { command: { argv: [...argv], ...(!task.isHandler && { unless: { argv: [...check] } }) } }
}

export function checkedCommandAsUser(task: TaskContext, argv: Argv, check: Argv): CommandStep {
  return { command: { ...checkedCommand(task, argv, check).command, ...omitUndefined({ user: task.user }) } }
}

/** Like `checkedCommand`, but for two shell scripts. Both scripts get `values` as their parameters $1, $2 and so on. */
export function checkedScript(task: TaskContext, change: string, check: string, values: Argv): CommandStep {
  return checkedCommand(task, shellScript(change, ...values), shellScript(check, ...values))
}

/** Builds a step that makes planning fail with `message` (a CEL expression) on hosts where the condition holds. */
export function createStepRefusingPlanIf(
  condition: string,
  message: string,
): Pick<CustomStep, 'when' | 'command'> {
  const throwWhileEvaluatingWhen = `refuse(${message})`
  const placeholderThatNeverRuns = { argv: ['false'], unless: { argv: ['false'] } }
  return { when: allOf([condition, throwWhileEvaluatingWhen]), command: placeholderThatNeverRuns }
}

/** Returns the argv that runs a shell script with `values` as its parameters $1, $2 and so on. */
export function shellScript(script: string, ...values: readonly string[]): string[] {
  return ['sh', '-c', script, ...(values.length > 0 ? ['sh', ...values] : [])]
}

/** Converts an optional module argument to a string for a shell script. A missing or omitted argument becomes the empty string. */
export function defaultToEmptyString(argument = ''): string {
  const mayEvaluateToNull = /^\$\{\{.*\bnull\b/s.test(argument)
  if (!mayEvaluateToNull) return argument
  const withNullAsEmptyText = `text(${fromPlaybookValue(argument).cel})`
  return `\${{ ${withNullAsEmptyText} }}`
}

export function omitUndefined<T extends object>(
  members: T,
): { [Key in keyof T]?: Exclude<T[Key], undefined> } {
  return Object.fromEntries(Object.entries(members).filter(([, value]) => value !== undefined)) as never
}

/** Rejects a task that runs as someone other than root or the SSH login user. */
export function noBecomeUser(convert: ModuleConverter): ModuleConverter {
  return (args, task) => {
    const becomesOtherUser = task.user !== undefined && task.user !== LOGIN_USER
    if (becomesOtherUser) throw new UnsupportedError('this task must run as root to be converted')
    return convert(args, task)
  }
}

export const LOGIN_USER = '${{ host.user }}'

export const STEP_LISTS = ['steps', 'rescue', 'always'] as const

/** Lists the steps and groups in their order, each group before its members. */
export function listAllSteps(steps: readonly CustomStep[]): readonly CustomStep[] {
  return steps.flatMap(step => [step, ...STEP_LISTS.flatMap(key => listAllSteps(step[key] ?? []))])
}
