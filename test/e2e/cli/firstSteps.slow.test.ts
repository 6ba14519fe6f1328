import { execFile } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'
import { PLAYBOOK_KINDS } from '../../../src/cli/new/firstPlaybook.ts'
import { shipped } from '../../support/shipped.ts'
import { createTempFolder } from '../../support/tempFolder.ts'
import { captureIo } from './captureIo.ts'
import { typed } from './readLine.ts'

const top = createTempFolder()

function runbook(line: string, cwd: string): Promise<{ code: unknown; text: string }> {
  return new Promise(resolve =>
    execFile(process.execPath, [shipped, ...line.split(' ')], { cwd }, (error, out, err) =>
      resolve({ code: error?.code ?? 0, text: (out + err).replaceAll(/\s+/g, ' ') }),
    ),
  )
}

async function succeed(line: string, cwd: string): Promise<string> {
  const { code, text } = await runbook(line, cwd)
  expect(code, text).toBe(exits.ok)
  return text
}

function stopAfterTest(sandbox: string): void {
  onTestFinished(async () => {
    await runbook('sandbox down', sandbox)
  })
}

/** Writes the example of this kind, and returns the folder of its sandbox. */
async function openSandbox(name: string, kind: string, edit = (text: string) => text): Promise<string> {
  const folder = join(top, name)
  const [playbook, sandbox] = [join(folder, 'runbook.yml'), join(folder, 'sandbox')]
  mkdirSync(folder)
  await succeed(`new ${kind} --yes`, folder)
  writeFileSync(playbook, edit(readFileSync(playbook, 'utf8')))
  await succeed('sandbox up --bare', folder)
  stopAfterTest(sandbox)
  return sandbox
}

it.each(Object.keys(PLAYBOOK_KINDS))('applies the example of `new %s` in a sandbox', async kind => {
  const sandbox = await openSandbox(kind, kind)
  const hasPause = kind === 'procedure'
  const { code, text } = await runbook('apply --yes', sandbox)
  expect(code, text).toBe(hasPause ? exits.unanswered : exits.ok)
  if (hasPause) await succeed('resume --answer yes', sandbox)
})

it('names the condition and the value that a sandbox cannot work out', async () => {
  const sandbox = await openSandbox('unknown', 'procedure', text => text.replace(/df .*/, 'measure-space'))
  const { code, text } = await runbook('apply --yes', sandbox)
  expect(code).toBe(exits.failed)
  expect(text).toMatch(/condition 'int\(facts.freeMb\) > 500' on web1: facts.freeMb has no value/)
  expect(text).not.toContain('{"')
})

it('runs a custom step in the demo, whose versions have no end of support in any year', async () => {
  const kept = join(top, 'demo')
  const text = await succeed('demo --keep demo', top)
  stopAfterTest(kept)
  expect(text).toMatch(/steps: - name: Login banner .* runbook plan .* runbook apply .*\d Login banner \[/)
  expect(text).not.toContain('RB0818')
  expect(await succeed('exec -f dtr-ha.yml m1 -- cat /etc/motd', kept)).toContain('m1 is managed by runbook')

  const later = captureIo(top, { clock: { now: () => Date.parse('2099-01-01'), sleep: async () => {} } })
  const code = await typed(['validate', join(findPackageRoot(), 'playbooks/demo/dtr-ha.yml')], later.io)
  expect(code, later.err).toBe(exits.ok)
  expect(later.err).not.toContain('RB0818')
})
