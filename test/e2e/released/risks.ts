// Earlier versions only warned of some risks. The tests treat their playbooks as the upgrade steps tell a user to.
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseDocument } from 'yaml'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import type { Playbook } from '../../../src/playbook/generated/schema.gen.ts'

/** The risks that stored playbooks have, by the section that has them. */
const RISKS = { backup: ['RB0523', 'RB0526', 'RB1472'] } as const

/** Accepts the risks in an unpacked folder, if the command would be refused for them, or is `status`. Others get the playbooks as stored. */
export function acceptRisksFor(line: string, folder: string): void {
  if (!/^(validate|plan|apply|status|sandbox up .*--bare)\b/.test(line)) return
  for (const path of globSync('**/*.yml', { cwd: folder }).map(name => join(folder, name))) {
    const text = readFileSync(path, 'utf8')
    const codes = Object.entries(RISKS).flatMap(([section, ofSection]) =>
      new RegExp(`^${section}:(?! null)`, 'm').test(text) ? ofSection : [],
    )
    const missing = codes.filter(code => !text.includes(`code: ${code}`))
    if (missing.length === 0) continue
    const document = parseDocument(text)
    const { accept = [] } = document.toJS() as Playbook
    document.set('accept', [...accept, ...missing.map(code => ({ code, reason: 'as before the upgrade' }))])
    writeFileSync(path, String(document))
  }
}

/** Returns 0 for a command that has done its work, and has then reported one of these risks. */
export function withoutKnownRisk(code: number | null, output: string): number | null {
  const isKnown = Object.values(RISKS).some(codes => codes.some(one => output.includes(one)))
  return code === exits.atRisk && isKnown ? exits.ok : code
}
