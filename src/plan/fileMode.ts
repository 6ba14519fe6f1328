import type { Op } from './step.ts'

export type FileMode = Pick<Extract<Op, { write: string }>, 'mode' | 'oldMode'>

/** Returns the word from which a host chooses a file's mode when it writes it (`hosts/agent/chooseMode.sh`), such as 'keep:0644'. */
export function formatModeForHost({ mode, oldMode }: FileMode): string {
  return oldMode === undefined ? mode : `${oldMode}:${mode}`
}

/** True if the mode grants nothing to other users than the owner and the group. */
export function isClosedToOthers(mode: string): boolean {
  return mode.endsWith('0')
}

/** Chooses as a host does from a word of `formatModeForHost`. */
export function chooseMode(word: string, existing: string | undefined): string {
  const [rule = '', newMode] = word.split(':')
  if (newMode === undefined) return word
  if (existing === undefined) return newMode
  return rule === 'narrow' && !isClosedToOthers(existing) ? `${existing.slice(0, -2)}00` : existing
}
