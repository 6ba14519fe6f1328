import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { shipped } from '../support/shipped.ts'

const cwd = mkdtempSync(join(tmpdir(), 'runbook-readme-'))
afterAll(() => rmSync(cwd, { recursive: true }))

function readFirstBlock(page: string, language: string): string {
  const text = readFileSync(new URL(`../../${page}`, import.meta.url), 'utf8')
  const [, block] = new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\``, 'ms').exec(text) ?? []
  if (block === undefined) throw new Error(`${page} has no ${language} block`)
  return block
}

function runCommand(line: string): string {
  const words = line.split(' ').slice(1)
  return execFileSync(process.execPath, [shipped, ...words], { cwd, encoding: 'utf8', stdio: 'pipe' })
}

writeFileSync(join(cwd, 'runbook.yml'), readFirstBlock('README.md', 'yaml'))

it("shows the plan that the README's playbook gives", () => {
  const [command = '', ...lines] = readFirstBlock('README.md', 'console').replace(/…\n$/, '').split('\n')
  const shown = lines.join('\n')
  expect(shown).toContain('Install DTR')
  expect(runCommand(command.replace('$ ', '')).slice(0, shown.length)).toBe(shown)
})

it("plans the drill of docs/writing-drills.md for the README's playbook", () => {
  writeFileSync(join(cwd, 'drill.yml'), readFirstBlock('docs/writing-drills.md', 'yaml'))
  expect(runCommand('runbook drill plan drill.yml')).toContain('as runbook recover dtr-majority-loss')
})
