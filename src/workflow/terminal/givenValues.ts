import { quote } from '../../plan/quote.ts'

/** Commands that take `--set NAME=VALUE`. */
export const readers = [
  'validate',
  'plan',
  'rehearse',
  'inspect',
  'apply',
  'recover',
  'reset',
  'backup',
  'bundle',
  'collect',
  'migrate',
  'restore',
  'exec',
  'lock',
  'history',
  'status',
  'mcp',
  ...['plan', 'run', 'stop', 'check'].map(word => `drill ${word}`),
]

interface Given {
  /** The playbook's path as typed on the command line. */
  readonly named: string
  readonly set: readonly string[]
}

/** The `--set` values by playbook path. They come from the command line, a saved plan or a stored run. */
const known = new Map<string, Given>()

/** Stores a playbook's `--set` values, for loading the playbook again and for suggested commands. */
export function rememberValues(path: string, named: string, set: readonly string[] = []): void {
  if (set.length > 0) known.set(path, { named, set })
}

/** Returns the `--set` values that were stored for this playbook. */
export function valuesOf(path: string): readonly string[] {
  return known.get(path)?.set ?? []
}

/** Adds the playbook's `--set` flags to each `runbook` command that a text suggests. */
export function withValues(text: string): string {
  let result = text
  for (const { named, set } of known.values()) {
    const flags = set.map(assignment => ` --set ${quote(assignment)}`).join('')
    // JSON output contains commands inside strings, so the flags need JSON escaping there.
    const escapedFlags = /^\s*\{/.test(text) ? JSON.stringify(flags).slice(1, -1) : flags
    const file = quote(named).replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&')
    const command = new RegExp(
      `(runbook (?:${readers.join('|')}) (?:[^\\n\`]*? )?${file})(?=[\\s\`;,)"]|$)`,
      'g',
    )
    result = result.replace(command, suggested => `${suggested}${escapedFlags}`)
  }
  return result
}
