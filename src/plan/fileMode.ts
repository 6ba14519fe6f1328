import type { Op } from './step.ts'

export type FileMode = Pick<Extract<Op, { write: string }>, 'mode' | 'oldMode'>

/**
 * Formats the mode argument for the script that writes a file on a host (`hosts/agent/chooseMode.sh`). For example, 'keep:0644'
 * means that an existing file keeps its mode, and a new file gets 0644.
 */
export function formatModeForHost({ mode, oldMode }: FileMode): string {
  return oldMode === undefined ? mode : `${oldMode}:${mode}`
}

/** True if a file mode grants no permissions to "others", as in 0640. */
export function isClosedToOthers(mode: string): boolean {
  return mode.endsWith('0')
}

/** Returns the mode that a written file gets, given an argument such as 'keep:0644'. Mirrors `hosts/agent/chooseMode.sh`. */
export function chooseMode(word: string, existing: string | undefined): string {
  const [rule = '', newMode] = word.split(':')
  if (newMode === undefined) return word
  if (existing === undefined) return newMode
  return rule === 'narrow' && !isClosedToOthers(existing) ? `${existing.slice(0, -2)}00` : existing
}
