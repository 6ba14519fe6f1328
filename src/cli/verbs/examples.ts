import { existsSync, writeFileSync } from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { exits, Quit } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { copyShippedFiles, listShippedFiles, readShippedFile } from '../../adapters/terminal/package.ts'
import { getOrCompute } from '../../plan/cached.ts'
import { firstSentence } from '../../playbook/shape.ts'

const INDEX = 'playbooks/README.md'

/** Writes the example playbooks, the JSON schemas that they refer to, and the templates for CI. Never overwrites a file. */
export function examples({ folder = '.' }: { readonly folder?: string }, io: Io): number {
  const target = resolve(io.cwd, folder)
  const playbooks = listShippedFiles('playbooks')
  const paths = [...playbooks, ...listShippedFiles('schemas'), ...listShippedFiles('templates')]
  const existing = [...paths, INDEX].find(path => existsSync(join(target, path)))
  if (existing !== undefined)
    throw new Quit(
      'usage',
      `${join(folder, existing)} exists already, so nothing was written`,
      'name a new folder: runbook examples FOLDER',
    )
  copyShippedFiles(paths, target)
  io.out(
    `wrote ${paths.length} files to ${join(folder, 'playbooks')}, ${join(folder, 'templates')} and ${join(folder, 'schemas')}\n`,
  )
  const index = join(folder, INDEX)
  writeFileSync(resolve(io.cwd, index), renderIndex(playbooks))
  io.out(`${index} says what each example shows\n`)
  io.err(`next: ${formatCommand({ verb: 'plan', file: join(folder, 'playbooks/dtr-ha.yml') })} --offline\n`)
  return exits.ok
}

/** Lists the examples by folder, each with the first sentence of the comment at its head. */
function renderIndex(paths: readonly string[]): string {
  const byFolder = new Map<string, string[]>()
  for (const path of paths.filter(name => name.endsWith('.yml')).sort()) {
    const [head = ''] = /^(?:#.*\n)*/.exec(readShippedFile(path).toString()) ?? []
    const about = firstSentence(
      head
        .replace(/^# yaml-language-server.*\n/, '')
        .replaceAll(/^#\s*(.*)\n/gm, '$1 ')
        .trim(),
    )
    const link = `[${basename(path)}](${relative('playbooks', path)})`
    getOrCompute(byFolder, dirname(path), () => []).push(`- ${link}${about === '' ? '' : `: ${about}`}\n`)
  }
  const sections = [...byFolder.keys()]
    .sort()
    .map(folder => `## ${folder}\n\n${byFolder.get(folder)?.join('')}`)
  return ['# Examples\n', ...sections].join('\n')
}
