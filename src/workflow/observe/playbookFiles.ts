import { basename, dirname, join } from 'node:path'
import type { ReadLocal } from '../../playbook/localFile.ts'
import { createLocalFileReader, readPlaybook, readText } from '../../playbook/read.ts'
import { loadWithAllRules } from './load.ts'

/**
 * Lists a playbook and the files and folders that it reads, except for secrets. Relative paths start at the playbook's folder.
 */
export async function listPlaybookFiles(
  path: string,
  assignments: readonly string[] = [],
  inventory?: string,
): Promise<readonly string[]> {
  const names = new Set([basename(path)])
  const text = readText(path)
  const read = recordReads(createLocalFileReader(dirname(path)), names)
  if (typeof text === 'string')
    await loadWithAllRules(rules => readPlaybook(text, path, read, rules, assignments, false, inventory))
  return [...names]
}

function recordReads(read: ReadLocal, names: Set<string>): ReadLocal {
  const recordName = (name: string): string => {
    names.add(name)
    return name
  }
  return Object.assign((name: string) => read(recordName(name)), read, {
    hash: (name: string) => read.hash?.(recordName(name)),
    tree(folder: string) {
      const entries = read.tree?.(folder)
      if (entries === undefined) return undefined
      names.add(join(folder))
      for (const { name } of entries) names.add(join(folder, name))
      return entries
    },
  })
}
