import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { shipped } from '../../support/shipped.ts'

/** Types a command line in a folder that has these playbooks, a Compose file, a drill and an inventory. */
function typeBeside(playbooks: readonly string[], line: string) {
  const cwd = mkdtempSync(join(tmpdir(), 'runbook-unnamed-'))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  writeFileSync(join(cwd, 'compose.yml'), 'services: {}\n')
  writeFileSync(join(cwd, 'drill.yml'), 'drill: 1\n')
  writeFileSync(join(cwd, 'hosts.yml'), 'inventory: 1\nhosts: { a: 198.51.100.1 }\n')
  for (const file of playbooks) writeFileSync(join(cwd, file), 'runbook: 1\n')
  return spawnSync(process.execPath, [shipped, ...line.split(' ')], { cwd, encoding: 'utf8' })
}

it.each([
  ['repair --yes', 64, 'run: runbook repair dtr-ha.yml --yes'],
  ['apply --set a=1 --yes', 64, 'run: runbook apply dtr-ha.yml --set a=1 --yes'],
  ['backup create', 64, 'run: runbook backup create dtr-ha.yml'],
  ['recover lb-loss', 64, 'run: runbook recover lb-loss dtr-ha.yml'],
  ['exec m1 -- echo a;b', 10, "run: runbook exec m1 -f dtr-ha.yml -- echo 'a;b'"],
  ['exec dtr-ha.yml m1 -- true', 64, 'with -f: runbook exec m1 -f dtr-ha.yml -- docker ps'],
  ['status dtr.yml', 10, 'the folder has dtr-ha.yml'],
  ['logs', 64, 'help: runbook logs --help'],
])('points `%s` to the only playbook of the folder, and exits with %d', (line, code, help) => {
  const { status, stderr } = typeBeside(['dtr-ha.yml'], line)
  expect(stderr).toContain(`${help}\n`)
  expect(stderr).not.toContain('runbook new')
  expect(status).toBe(code)
})

it.each(['status', 'logs docker', 'new drill --force'])(
  'lets `%s` take the only playbook, and says so',
  line => {
    const { stderr } = typeBeside(['dtr-ha.yml'], line)
    expect(stderr).toMatch(
      /^using dtr-ha.yml, the only playbook in this folder\nrunbook: dtr-ha.yml has no hosts/,
    )
  },
)

it('leaves the choice among several playbooks to the user', () => {
  expect(typeBeside(['a.yml', 'b.yml'], 'apply').stderr).toContain(
    'Choose one of a.yml, b.yml, and run: runbook apply FILE',
  )
  expect(typeBeside(['a.yml', 'b.yml'], 'new drill --force').stderr).toContain('run: runbook new drill FILE')
})

it('suggests `runbook new` in a folder without a playbook', () => {
  expect(typeBeside([], 'status').stderr).toContain('`runbook new` writes one')
})
