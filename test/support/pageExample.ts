import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { shipped } from './shipped.ts'

/**
 * Writes the files of docs/terraform-and-ansible.md into a folder, beside a `runbook` that starts the built program.
 * Returns the page's commands.
 */
export function writePageExample(folder: string): readonly string[] {
  const page = readFileSync(join(import.meta.dirname, '../../docs/terraform-and-ansible.md'), 'utf8')
  const commands: string[] = []
  for (const [, block = ''] of page.matchAll(/^```\w+\n([^]*?)^```$/gm)) {
    const [, name] = /^# (\w+\.\w+)$/m.exec(block) ?? []
    if (name === undefined) commands.push(...block.trimEnd().split('\n'))
    else writeFileSync(join(folder, name), block, { mode: block.startsWith('#!') ? 0o755 : 0o644 })
  }
  const program = `#!/bin/sh\nexec '${process.execPath}' '${shipped}' "$@"\n`
  writeFileSync(join(folder, 'runbook'), program, { mode: 0o755 })
  return commands
}
