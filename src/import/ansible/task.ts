import type { OwnStep } from '../../playbook/schema.gen.ts'
import type { ModuleArgs } from './args.ts'
import type { NameResolver } from './celValue.ts'

/** Access to the files next to the Ansible playbook. */
export interface PlaybookFiles {
  /** Searches the folder for this kind of file, in the role first. The path returned is relative to the output playbook. */
  readonly find: (
    name: string,
    kind: 'files' | 'templates' | 'tasks' | 'vars',
    role?: string,
  ) => FoundFile | undefined
  /** Returns the path of a role's file for this part, or undefined if the role has none. */
  readonly part: (role: string, part: RolePart) => string | undefined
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
  readonly names: NameResolver
  readonly beside: PlaybookFiles
  readonly role?: string
  /** The user that runs the task. Undefined means root. */
  readonly user?: string
  readonly env?: { readonly [name: string]: string }
  /** Whether each service is enabled at boot, as far as any task specifies it. */
  readonly atBoot: ReadonlyMap<string, boolean>
  /** True if the task only runs after another task has changed something. */
  readonly isHandler: boolean
  /** Records a difference between Ansible's behaviour and the converted step, for the user to review. */
  readonly assume: (text: string) => void
  /** Saves a converted template and returns its path. */
  readonly write: (name: string, text: string) => string
}

/** The action of the converted step, or the reason why no step is needed. */
export type ConvertedTask = Partial<OwnStep> | { readonly unneeded: string }

/** Converts one call of an Ansible module. Throws if the call has no runbook equivalent. */
export type ModuleConverter = (args: ModuleArgs, site: TaskContext) => ConvertedTask
