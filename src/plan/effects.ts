import { isObject } from './check.ts'
import { besidesNotes } from './owed.ts'
import { plainPath, plainPaths } from './plainCommand.ts'
import type { Check, Command, HostName, Json, Step, Touches } from './step.ts'

/** True for a step of the playbook's `steps:`, as opposed to a step of a product. */
export function isOwn({ kind }: Pick<Step, 'kind'>): boolean {
  return kind.startsWith('step.')
}

/** The changes that a step makes on a host, worked out once for all later checks. */
export interface Effects {
  readonly step: Step
  /** Undefined if the step may change anything. */
  readonly touches: Touches | undefined
  /** Paths whose state after the step is known: null if removed, else the expected answer. */
  readonly results: readonly { readonly path: string; readonly is: Json }[]
  /** Paths that the step writes directly, to an unknown state. */
  readonly writes: readonly string[]
  /** All of `writes`, plus the paths in `touches`. */
  readonly paths: readonly string[]
  /** The text of commands that are too complex to tell which paths they write. */
  readonly text: string
}

/** A product's step may start programs, but does not change the files of playbook steps unless it writes them directly. */
const PRODUCT_TOUCHES: Touches = { programs: { spare: [] } }

/** Returns the effects of a step for each host that it changes. */
export function effectsOf(step: Step): readonly (readonly [HostName, Effects])[] {
  const touches = step.touches ?? (isOwn(step) ? undefined : PRODUCT_TOUCHES)
  if (touches !== undefined && Object.keys(touches).length === 0) return []
  const changes = step.run.filter(
    op => !('await' in op || 'ask' in op || ('exec' in op && besidesNotes(op.exec) === undefined)),
  )
  const commands = touches?.commands ? commandsOf(step) : []
  const writes = [
    ...commands.flatMap(({ argv }) => plainPaths(argv)?.writes ?? []),
    ...changes.flatMap(op =>
      'write' in op && !touches?.goalPaths ? [plainPath(op.replaces ?? op.write)] : [],
    ),
  ]
  const effects: Effects = {
    step,
    touches,
    results: (touches?.goalPaths ? step.goal : []).flatMap(check => {
      const path = pathOf(check)
      return path === undefined ? [] : [{ path, is: check.is }]
    }),
    writes,
    paths: [...writes, ...(touches?.paths ?? []).map(plainPath)],
    text: commands
      .filter(({ argv }) => plainPaths(argv) === undefined)
      .map(textOf)
      .join('\n'),
  }
  const hosts = new Set(changes.map(op => ('on' in op ? op.on : undefined) ?? step.host))
  return [...hosts].map(host => [host, effects] as const)
}

/** Returns the commands of a step without the bookkeeping of `onChange`. */
export function commandsOf({ run }: Pick<Step, 'run'>): readonly Command[] {
  return run.flatMap(op => ('exec' in op ? (besidesNotes(op.exec) ?? []) : []))
}

/** Returns the arguments, environment values and input of a command, one per line. */
export function textOf({ argv, env, stdin }: Command): string {
  return [...argv, ...Object.values(env ?? {}), stdin].filter(value => typeof value === 'string').join('\n')
}

/** Cached, because each check is compared with every earlier step. */
const checkedPaths = new WeakMap<Check, string | undefined>()

/** Returns the path that a check asks about, if any. */
export function pathOf(check: Check): string | undefined {
  if (!checkedPaths.has(check)) {
    const path = member(check.args, 'path')
    checkedPaths.set(check, typeof path === 'string' ? plainPath(path) : undefined)
  }
  return checkedPaths.get(check)
}

export function member(value: Json | undefined, name: string): Json | undefined {
  return isObject(value) ? value[name] : undefined
}
