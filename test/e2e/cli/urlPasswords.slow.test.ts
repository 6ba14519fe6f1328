import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { apply } from '../../../src/cli/commands/apply.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { serveSimulatedClusterOverSsh } from '../../support/simulatedCluster.ts'
import { captureIo } from './captureIo.ts'
import { typed } from './readLine.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

const folder = createTempFolder()
const site = join(folder, 'site.yml')
const PLAYBOOK = `runbook: 1
name: site
hosts: { h1: { address: 198.51.100.11 } }
steps:
  - { name: Tool, download: { url: 'https://ann:hunter2@example.com/tool', path: /opt/tool } }
  - { name: Source, packageSource: { name: a, suites: [x], url: 'https://ann:hunter2@example.com/a' } }
  - name: Key
    packageSource: { name: b, suites: [x], url: 'https://example.com:8443/@b', keyUrl: 'https://ann:hunter2@example.com/key' }
  - { name: Public, packageSource: { name: c, suites: [x], url: 'https://example.com:8443/@c' } }
`
writeFileSync(site, `${PLAYBOOK}accept: [{ code: RB0963, reason: the password is public }]\n`)

it('refuses each step with a password in a URL', async () => {
  const captured = captureIo(folder)
  writeFileSync(join(folder, 'unaccepted.yml'), PLAYBOOK)
  expect(await typed(['validate', join(folder, 'unaccepted.yml')], captured.io)).toBe(10)
  expect((captured.out + captured.err).match(/error\[RB0963\]/g)).toHaveLength(3)
})

it('shows an accepted password in no view of the plan', async () => {
  const captured = captureIo(folder)
  for (const format of ['text', 'md', 'html'])
    expect(await typed(['plan', site, '--offline', '--commands', '--format', format], captured.io)).toBe(0)
  expect(await typed(['plan', site, '--offline'], captured.io)).toBe(0)
  expect(captured.out).toContain('https://ann:(hidden)@example.com/tool')
  expect(captured.out + captured.err).not.toContain('hunter2')
})

it('keeps the password out of the log and the journal of a failed download', async () => {
  const captured = captureIo(folder)
  const cluster = await serveSimulatedClusterOverSsh(
    (await loadValidPlaybook(site, captured.io)).topology,
    captured.io,
    {
      speedFactor: 2000,
      spoil: connect => async host => ({
        ...(await connect(host)),
        exec: ({ argv }) =>
          Promise.resolve({ code: 1, stdout: '', stderr: `${argv[4]} could not be fetched\n` }),
      }),
    },
  )
  const args = {
    file: site,
    output: 'plain',
    parallel: 1,
    runsDir: 'runs',
    dryRun: false,
    yes: true,
  } as const
  expect(await apply(args, cluster.io).finally(() => cluster.close())).toBe(15)
  const [run = ''] = readdirSync(join(folder, 'runs'))
  const journal = readFileSync(join(folder, 'runs', run, 'journal.jsonl'), 'utf8')
  expect(journal).toContain('could not be fetched')
  expect(journal + captured.out + captured.err).not.toContain('hunter2')
})
