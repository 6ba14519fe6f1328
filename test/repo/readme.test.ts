import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it, onTestFinished } from 'vitest'
import { captureIo } from '../e2e/cli/captureIo.ts'
import { typed } from '../e2e/cli/readLine.ts'

const cwd = mkdtempSync(join(tmpdir(), 'runbook-readme-'))
afterAll(() => rmSync(cwd, { recursive: true }))

function readFirstBlock(page: string, language: string): string {
  const text = readFileSync(new URL(`../../${page}`, import.meta.url), 'utf8')
  const [, block] = new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\``, 'ms').exec(text) ?? []
  if (block === undefined) throw new Error(`${page} has no ${language} block`)
  return block
}

async function runCommand(line: string): Promise<string> {
  // The parser looks for runbook.yml in the folder of the process.
  const before = process.cwd()
  process.chdir(cwd)
  onTestFinished(() => process.chdir(before))
  const screen = captureIo(cwd, { env: {} })
  expect(await typed(line.split(' ').slice(1), screen.io), screen.err).toBe(0)
  return screen.out
}

writeFileSync(join(cwd, 'runbook.yml'), readFirstBlock('README.md', 'yaml'))

it("plans the README's playbook as it is written, without hosts", async () => {
  expect(await runCommand('runbook plan --offline')).toContain('Install DTR')
})

it("plans the drill of docs/writing-drills.md for the README's playbook", async () => {
  writeFileSync(join(cwd, 'drill.yml'), readFirstBlock('docs/writing-drills.md', 'yaml'))
  expect(await runCommand('runbook drill plan drill.yml')).toContain('as runbook repair --give-up d2,d3')
})
