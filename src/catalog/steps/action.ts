import type { Exit, Fact, Facts } from '../../plan/fact.ts'
import type { KindPage } from '../../plan/kind.ts'
import type { Change, HostName, Need, Risk, Step, Touches } from '../../plan/step.ts'
import type { Line } from '../../hosts/session.ts'
import type { Estate, Model } from '../../twin/estate.ts'
import { member } from '../os/text.ts'
import type { Mistake } from './mistake.ts'
import type { Due } from './onChange.ts'
import type { Put } from './puts.ts'
import type { Reader } from './words.ts'

/** Where a step is made: its host, a name for it that can stand in a path, and the reader of what it says. */
export interface Site {
  readonly host: HostName
  readonly slug: string
  readonly read: Reader
  /** What hosts have said so far. */
  readonly facts?: Facts
  /** The step has `onChange`. */
  readonly due?: Due
  /** What other steps put there, for one that takes away the rest. Undefined: nobody can tell yet. */
  readonly puts?: readonly Put[] | undefined
}

/** What an action is made into: the part of a step that differs from action to action. */
export interface Deed extends Change {
  readonly takes: Step['takes']
  readonly inDoubt?: Step['inDoubt']
  readonly requires?: readonly Need[]
  readonly risk?: Risk
  readonly undo?: Change
  /** Set by `deedOf`, from `Action.touches`. */
  readonly touches?: Touches
  /** Nothing tells whether it is needed, so it runs every time. */
  readonly opaque?: true
}

/** All there is to know of one kind of own steps, with its page. */
export interface Action<Spec> extends Pick<KindPage, 'title' | 'does' | 'care'> {
  /** Its questions, besides those of the operating system and about paths. */
  readonly facts?: readonly Fact[]
  /** What it is on one host. @throws Mistake, Undecided */
  deed(spec: Spec, site: Site, at: Mistake['path']): Deed
  /** Returns what the step may change on its host. Undefined: anything. */
  touches(deed: Deed): Touches | undefined
  /** True if the step deletes data that nothing restores. Such a step is irreversible. */
  deletesData?(spec: Spec): boolean
  /** How the twin answers its commands. */
  readonly answer?: Model
}

/** Returns one text argument of each check of a goal that has it, without repetitions. */
export function goalArguments({ goal }: Pick<Deed, 'goal'>, name: 'name' | 'path'): readonly string[] {
  return [...new Set(goal.map(({ args }) => member(args, name)).filter(value => typeof value === 'string'))]
}

/** How the twin answers one action's commands, at once. */
export type Answer = (line: Line, host: HostName, estate: Estate) => Exit | undefined

/** `sh -c SCRIPT NAME word…`: the name by which the twin knows the script, and the words after it. */
export function scriptOf({
  argv,
}: Line): { readonly name: string; readonly words: readonly string[] } | undefined {
  const [program, flag, , name, ...words] = argv
  return program === 'sh' && flag === '-c' && name !== undefined ? { name, words } : undefined
}
