import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { exits, Quit } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { copyShippedFiles, listShippedFiles } from '../../adapters/terminal/package.ts'

/** Writes the example playbooks and the JSON schemas that they refer to. Never overwrites a file. */
export function examples({ folder = '.' }: { readonly folder?: string }, io: Io): number {
  const target = resolve(io.cwd, folder)
  const paths = [...listShippedFiles('playbooks'), ...listShippedFiles('schemas')]
  const existing = paths.find(path => existsSync(join(target, path)))
  if (existing !== undefined)
    throw new Quit(
      'usage',
      `${join(folder, existing)} exists already, so nothing was written`,
      'name a new folder: runbook examples FOLDER',
    )
  copyShippedFiles(paths, target)
  io.out(`wrote ${paths.length} files to ${join(folder, 'playbooks')} and ${join(folder, 'schemas')}\n`)
  io.err(`next: ${formatCommand({ verb: 'plan', file: join(folder, 'playbooks/dtr-ha.yml') })} --offline\n`)
  return exits.ok
}
