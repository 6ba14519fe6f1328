import { existsSync, realpathSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { listSecretReferences } from '../../adapters/secrets/secrets.ts'
import { joinFirstNames } from '../../plan/collections.ts'
import type { SavedPlan } from '../../plan/saved.ts'
import { escapeForDisplay } from '../../plan/visible.ts'
import { listPlaybookFiles } from '../observe/playbookFiles.ts'
import { requireGitOutput } from './git.ts'

const MAX_NAMED_FILES = 5

/**
 * Names the playbook's files that differ between two commits, such as 'site.yml, files/motd'.
 * Returns undefined if none differs.
 */
export async function nameChangedPlaybookFiles(
  playbookPath: string,
  { plan, set }: SavedPlan,
  oldCommit: string,
  newCommit: string,
): Promise<string | undefined> {
  if (oldCommit === newCommit) return undefined
  const folder = realpathSync(dirname(playbookPath))
  const secretFiles = listSecretReferences(plan).flatMap(
    reference => /^(?:file|bytes|age):(.+)$/s.exec(reference)?.[1] ?? [],
  )
  const paths = [...(await listPlaybookFiles(playbookPath, set, plan.inventory)), ...secretFiles]
    .map(name => resolve(folder, name))
    .flatMap(path => (existsSync(path) ? [path, realpathSync(path)] : path))
  const root = requireGitOutput(folder, ['rev-parse', '--show-toplevel']).trimEnd()
  // Either path may contain the other: the playbook may copy a whole folder, and git may report a change to a submodule or to a
  // symlinked folder that contains a file of the playbook.
  const belongsToPlaybook = (changed: string): boolean =>
    paths.some(path => isWithin(changed, path) || isWithin(path, changed))
  const names = requireGitOutput(root, ['diff-tree', '-r', '-z', '--name-only', oldCommit, newCommit])
    .split('\0')
    .filter(name => name !== '' && belongsToPlaybook(join(root, name)))
  return names.length === 0 ? undefined : escapeForDisplay(joinFirstNames(names, MAX_NAMED_FILES))
}

function isWithin(path: string, folder: string): boolean {
  return `${path}/`.startsWith(`${folder}/`)
}
