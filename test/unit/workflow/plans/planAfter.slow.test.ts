import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { findPackageRoot } from '../../../../src/adapters/terminal/package.ts'
import { loadSavedPlan } from '../../../../src/workflow/plans/planFile.ts'
import { captureIo } from '../../../e2e/cli/captureIo.ts'
import { typed } from '../../../e2e/cli/readLine.ts'
import { createTempFolder } from '../../../support/tempFolder.ts'

const folder = createTempFolder()

/** Plans the change from one list of steps to another, and returns the text of the plan. */
async function planChange(before: readonly string[], after: readonly string[]): Promise<string> {
  const head = [
    'runbook: 1',
    'name: web',
    'hosts: { a: { address: 192.0.2.1 }, b: { address: 192.0.2.2 } }',
    'steps:',
  ]
  for (const [file, steps] of [
    ['old.yml', before],
    ['new.yml', after],
  ] as const)
    writeFileSync(join(folder, file), [...head, ...steps.map(step => `  - ${step}`), ''].join('\n'))
  const captured = captureIo(folder)
  const argv = ['plan', 'new.yml', '--offline', '--after', 'old.yml', '--out', 'plan.json']
  expect(await typed(argv, captured.io), captured.err).toBe(0)
  expect(() => loadSavedPlan('plan.json', captured.io)).not.toThrow()
  return captured.out
}

const site = (text: string): readonly string[] => [
  `{ name: Settings, file: { path: /etc/nginx/conf.d/x.conf, content: "# ${text}\\n" } }`,
  '{ name: Test, command: { argv: [nginx, -t] }, onChange: [Settings] }',
  '{ name: Reload, service: { name: openresty, state: reloaded }, onChange: [Settings] }',
  '{ name: Data, file: { path: /srv/db, state: directory, owner: postgres } }',
  '{ name: Tune, sysctl: { name: net.core.somaxconn, value: 1024 } }',
  '{ name: Role, command: { argv: [createuser, app], unless: { shell: "psql -c du | grep -q app" } } }',
  '{ name: Answers, waitFor: { port: 8443 } }',
]

it('takes steps of the earlier playbook as done when simulated hosts cannot run them', async () => {
  expect(await planChange(site('one'), site('one'))).toMatch(/^web: no changes/)
  const text = await planChange(site('one'), site('two'))
  expect(text).toMatch(/-# one\n\s+\+# two/)
  expect(text).toMatch(/\+ Test .* a, b\n/)
  expect(text).not.toContain('Tune')
})

it('shows the difference of a copied file, without secrets and not for a private file', async () => {
  writeFileSync(join(folder, 'old.conf'), 'time = 02:00\n')
  writeFileSync(join(folder, 'new.conf'), 'time = 03:15\npassword = hunter2\n')
  const copy = (source: string, mode: string) => [
    `{ name: Copy, file: { path: /etc/a.conf, source: ${source}, mode: "${mode}" } }`,
  ]
  const text = await planChange(copy('old.conf', '0644'), copy('new.conf', '0644'))
  expect(text).toMatch(/-time = 02:00\n\s+\+time = 03:15\n\s+\+password = \(hidden\)/)
  expect(await planChange(copy('old.conf', '0600'), copy('new.conf', '0600'))).not.toContain('time =')
})

it.each([
  ['RB0882', 'version: 2.7.6', 'version: 2.7.8'],
  ['RB0830', 'version: 3.2.6', 'version: 3.2.8'],
])(
  'announces the backup that an upgrade will need (%s), since no host was asked for one',
  async (code, from, to) => {
    cpSync(join(findPackageRoot(), 'playbooks'), folder, { recursive: true })
    const playbook = `${readFileSync(join(folder, 'minimal.yml'), 'utf8')}backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { copy: true } }\n`
    writeFileSync(join(folder, 'old.yml'), playbook)
    writeFileSync(join(folder, 'new.yml'), playbook.replace(from, to))
    const captured = captureIo(folder)
    expect(
      await typed(['plan', 'new.yml', '--offline', '--after', 'old.yml'], captured.io),
      captured.err,
    ).toBe(0)
    const text = captured.out.replaceAll(/\s+/g, ' ')
    expect(text).toMatch(new RegExp(`warning.${code}.*apply will require a recent backup`))
    expect(text).not.toContain('no record')
  },
)
