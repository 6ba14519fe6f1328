import { MANAGER_QUORUMS } from './names.gen.ts'

/** Returns the display names of quorums. The three quorums on the manager nodes are merged into 'managers' if all are present. */
export function listQuorumNames(stored: readonly string[]): readonly string[] {
  const hasAll = MANAGER_QUORUMS.keys().every(name => stored.includes(name))
  const translate = (name: string): string =>
    hasAll && MANAGER_QUORUMS.has(name) ? 'managers' : (MANAGER_QUORUMS.get(name) ?? name)
  return [...new Set(stored.map(translate))]
}

/** Names quorums for the screen, as in 'managers, DTR database'. */
export const nameQuorums = (stored: readonly string[]): string => listQuorumNames(stored).join(', ')
