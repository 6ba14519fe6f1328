/** Commands that take `--set NAME=VALUE`. */
export const COMMANDS_WITH_SET_FLAG = [
  'validate',
  'config',
  'plan',
  'prune-images',
  'rehearse',
  'inspect',
  'graph',
  'apply',
  'rollback',
  'repair',
  'recover',
  'reset',
  'backup',
  'bundle',
  'update',
  'collect',
  'migrate',
  'restore',
  'exec',
  'inventory',
  'logs',
  'lock',
  'history',
  'status',
  'mcp',
  'ci review',
  'ci apply',
  'sandbox up',
  ...['plan', 'run', 'stop', 'check'].map(word => `drill ${word}`),
]

interface SetFlags {
  /** The playbook's path as typed on the command line. */
  readonly typedPath: string
  readonly assignments: readonly string[]
}

/** The `--set` values by playbook path. They come from the command line, a saved plan or a stored run. */
const setFlagsByAbsolutePath = new Map<string, SetFlags>()

/**
 * Remembers a playbook's `--set` values. We need them to reload the playbook, and to add them to the commands that we suggest.
 */
export function rememberSetValues(path: string, typed: string, assignments: readonly string[] = []): void {
  // `runbook resume` reloads the playbook by its absolute path. Keep the path that the user typed, for suggested commands.
  const typedPath = typed === path ? (setFlagsByAbsolutePath.get(path)?.typedPath ?? typed) : typed
  if (assignments.length === 0) return
  // Move the entry to the end of the map. If two playbooks have the same typed path, the lookup uses the last entry.
  setFlagsByAbsolutePath.delete(path)
  setFlagsByAbsolutePath.set(path, { typedPath, assignments })
}

export function getSetFlagAssignments(playbookPath: string): readonly string[] {
  const byAbsolutePath = setFlagsByAbsolutePath.get(playbookPath)
  const byTypedPath = [...setFlagsByAbsolutePath.values()].findLast(flags => flags.typedPath === playbookPath)
  return (byAbsolutePath ?? byTypedPath)?.assignments ?? []
}

/** Clears the remembered `--set` values. Tests need this, because many tests run in the same process. */
export function forgetSetValues(): void {
  setFlagsByAbsolutePath.clear()
}
