import { MANAGER_QUORUMS } from './names.gen.ts'

/** Translates the stored names of quorums for the screen. All three quorums on the managers together are just 'managers'. */
export function listQuorumNames(stored: readonly string[]): readonly string[] {
  const hasAll = MANAGER_QUORUMS.keys().every(name => stored.includes(name))
  const translate = (name: string): string =>
    hasAll && MANAGER_QUORUMS.has(name) ? 'managers' : (MANAGER_QUORUMS.get(name) ?? name)
  return [...new Set(stored.map(translate))]
}

/** Names quorums for the screen, as in 'managers, DTR database'. */
export const nameQuorums = (stored: readonly string[]): string => listQuorumNames(stored).join(', ')
