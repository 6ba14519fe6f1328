import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { listBlocks } from './manual.ts'
import { shipped } from './shipped.ts'

/**
 * Writes the files of docs/terraform-and-ansible.md into a folder, beside a `runbook` that starts the built program.
 * Returns the page's commands.
 */
export function writePageExample(folder: string): readonly string[] {
  const commands: string[] = []
  for (const { language, text, file } of listBlocks('docs/terraform-and-ansible.md')) {
    if (file !== undefined)
      writeFileSync(join(folder, file), text, { mode: text.startsWith('#!') ? 0o755 : 0o644 })
    else if (language === 'sh') commands.push(...text.trimEnd().split('\n'))
  }
  const program = `#!/bin/sh\nexec '${process.execPath}' '${shipped}' "$@"\n`
  writeFileSync(join(folder, 'runbook'), program, { mode: 0o755 })
  return commands
}
