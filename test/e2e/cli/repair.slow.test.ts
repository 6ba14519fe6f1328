import { appendFileSync, chmodSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { getRecordPath } from '../../../src/diagnosis/record.ts'
import { Unreachable } from '../../../src/hosts/session.ts'
import { changeStores, powerOff, powerOn, stopService } from '../../../src/simulated/faults/damage.ts'
import { getSimulatedDtr } from '../../../src/simulated/state/dtr.ts'
import { editPlaybook, installForTest, type Operated } from './operated.ts'
import { wrapSessions } from './wrapSessions.ts'

function deleteRecord({ simulation, topology }: Operated): void {
  for (const { files } of Object.values(simulation.hosts))
    Reflect.deleteProperty(files, getRecordPath(topology.name))
}

const NO = 'no'

it('advises no resume if a host has died during a repair', async () => {
  let isDying = false
  const site = await installForTest(
    'swarm-ha',
    '',
    wrapSessions(session => ({
      exec(line, options) {
        if (!isDying) return session.exec(line, options)
        powerOff(site.simulation, 'w1')
        return Promise.reject(
          new Unreachable('w1', 'lost', 'the connection to w1 was lost', 'check its power'),
        )
      },
    })),
  )
  site.reinstall(['w1'])
  isDying = true
  expect((await site.type('runbook repair swarm-ha.yml --yes', NO)).code).toBe(17)
  isDying = false
  const { text } = await site.type('runbook status swarm-ha.yml')
  expect(text).toContain('Bring w1 back (power, network), then run `runbook repair swarm-ha.yml`')
  expect(text).not.toMatch(/resume|abandon/i)
})

it('gives up hosts only if they are named, and takes them back later, without the waiting upgrade', async () => {
  const site = await installForTest('dtr-ha')
  editPlaybook(site, '2.7.6', '2.7.8')
  for (const host of ['d2', 'd3']) powerOff(site.simulation, host)
  const countReplicas = () => Object.keys(getSimulatedDtr(site.simulation)?.members ?? {}).length

  const preview = await site.type('runbook repair dtr-ha.yml --dry-run')
  expect(preview.text).toMatch(/Stages, .* 1\. .*\(declares d2, d3 lost\)/)
  expect([preview.code, preview.next]).toEqual([0, ['runbook repair dtr-ha.yml']])

  const refused = await site.type('runbook repair dtr-ha.yml --yes', NO)
  expect(refused.text).toContain('to agree: runbook repair dtr-ha.yml --give-up d2,d3 --yes')
  expect([refused.code, countReplicas()]).toEqual([19, 3])

  const agreed = await site.type('runbook repair dtr-ha.yml --give-up d2,d3 --yes', NO)
  expect(agreed.text).toMatch(
    /\(declares d2, d3 lost\).* deletes: .* keep Docker stopped .*The repair is done\./,
  )
  expect([agreed.code, countReplicas()]).toEqual([0, 1])

  for (const host of ['d2', 'd3']) powerOn(site.simulation, host)
  const rejoined = await site.type('runbook repair dtr-ha.yml --yes', NO)
  expect(rejoined.text).toContain('A playbook edit is waiting: dtr.version')
  expect([rejoined.code, countReplicas()], rejoined.text).toEqual([0, 3])
  expect(getSimulatedDtr(site.simulation)?.version).toBe('2.7.6')
})

it('mends what loses nothing while a host is awaited', async () => {
  const site = await installForTest('swarm-ha')
  powerOff(site.simulation, 'm3')
  stopService(site.simulation, 'w1', 'docker')
  const { code, text } = await site.type('runbook repair swarm-ha.yml --yes', NO)
  expect(text).toMatch(/swarm-ha: done, 1 change.*bring m3 back, and repeat this command/)
  expect(code).toBe(19)
  powerOn(site.simulation, 'm3')
  expect((await site.type('runbook repair swarm-ha.yml --yes --give-up m3')).text).not.toContain('Stage')
})

it('leaves a storage that is away to a person', async () => {
  const site = await installForTest('registry-ha')
  changeStores(site.simulation, { down: true })
  const away = await site.type('runbook repair registry-ha.yml --yes')
  expect(away.text).toMatch(/Repair the storage .* Then run `runbook repair registry-ha.yml` again/)
  expect([away.code, away.next]).toEqual([18, []])
})

it('goes back to a backup only if the set is named', async () => {
  const site = await installForTest(
    'swarm-ha',
    'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }\n',
  )
  await site.type('runbook backup create swarm-ha.yml --yes')
  site.reinstall(['m1', 'm2', 'm3'])
  const refused = await site.type('runbook repair swarm-ha.yml --yes', NO)
  const [, command = ''] = /to agree: (runbook repair \S+ --restore \S+ --yes)/.exec(refused.text) ?? []
  expect(refused.code, refused.text).toBe(19)
  const unapproved = await site.type(`${command} --approvals-from origin/main`, NO)
  expect(unapproved.text).toContain('a restore cannot be approved')
  const restored = await site.type(command, NO)
  expect([restored.code, restored.next], restored.text).toEqual([0, ['runbook backup create swarm-ha.yml']])
})

it('does not repeat a stage that has failed, and ends with its exit code', async () => {
  let starts = 0
  const site = await installForTest(
    'swarm-ha',
    '',
    wrapSessions((session, host) => {
      const failure = { code: 1, stdout: '', stderr: 'Input/output error' }
      return {
        exec: (line, options) =>
          host.name === 'w1' ? (starts++, Promise.resolve(failure)) : session.exec(line, options),
      }
    }),
  )
  stopService(site.simulation, 'w1', 'docker')
  const { code, text, next } = await site.type('runbook repair swarm-ha.yml --yes')
  expect(starts).toBeLessThanOrEqual(2)
  expect(code, text).toBe(15)
  expect(next).not.toContain('runbook repair swarm-ha.yml')
})

it('runs a saved first stage, and prints JSON that ends with the status', async () => {
  const site = await installForTest('swarm-ha')
  stopService(site.simulation, 'w1', 'docker')
  const saved = await site.type('runbook repair swarm-ha.yml --dry-run --out back.json')
  expect(saved.next).toEqual(['runbook repair swarm-ha.yml --plan back.json'])
  const { code, stdout, text } = await site.type(
    'runbook repair swarm-ha.yml --plan back.json --yes --output json',
  )
  const documents = stdout
    .trim()
    .split('\n')
    .map(line => JSON.parse(line) as { kind?: string; format?: string })
  expect(code, text).toBe(0)
  expect(documents.map(({ kind }) => kind)).toContain('run-ended')
  expect(documents.at(-1)?.format).toBe('runbook.status/1')
})

it('keeps a host that --give-up names, if it answers', async () => {
  const site = await installForTest('swarm-ha')
  powerOff(site.simulation, 'm3')
  const { text } = await site.type('runbook repair swarm-ha.yml --give-up m3,w2 --dry-run')
  expect(text).toContain('Remove m3 from')
  expect(text).not.toContain('m3, w2')
})

it('gives no healthy manager a certificate that waits', async () => {
  const site = await installForTest('dtr-ha')
  const certificates =
    'certificates: { ca: files/ca.pem, cert: files/ucp-cert.pem, key: file:files/ucp-key.pem }'
  editPlaybook(site, 'adminUsername: admin', certificates)
  chmodSync(join(site.folder, 'files/ucp-key.pem'), 0o600)
  site.reinstall(['w1'])
  const { text } = await site.type('runbook repair dtr-ha.yml --dry-run')
  expect(text).toContain('Join as a worker')
  expect(text).not.toContain("Switch UCP to the playbook's certificate")
})

it('retires no healthy member that the playbook lists as absent', async () => {
  const site = await installForTest('dtr-ha')
  const ids = site.topology.dtr?.replicas.map(({ id }) => id) ?? []
  editPlaybook(site, '- host: d3', '- host: w2')
  editPlaybook(site, 'workers: [w1, w2]', 'workers: [w1]')
  editPlaybook(site, '  d3: { address: 198.51.100.23, site: c }\n', '')
  editPlaybook(site, 'storage:', `absent: { replicas: ['${ids.at(-1) ?? ''}'] }\nstorage:`)
  site.reinstall(['w1'])
  const { text } = await site.type('runbook repair dtr-ha.yml --yes --commands')
  expect(text).toMatch(/Join as a worker \[w1\].*A playbook edit is waiting: absent/)
  expect(Object.keys(getSimulatedDtr(site.simulation)?.members ?? {})).toEqual(ids)
})

it('takes a recipe if setting up would promote a healthy worker', async () => {
  const site = await installForTest('swarm-ha')
  deleteRecord(site)
  editPlaybook(site, 'm3]\n  workers: [w1, w2]', 'w1]\n  workers: [m3, w2]')
  site.reinstall(['w2'])
  const { text } = await site.type('runbook repair swarm-ha.yml --yes')
  expect(text).toContain('Stage 1: set the worker up again')
  expect(text).not.toContain('The stage has stopped')
})

it('advises no apply that would change a custom step while all is served', async () => {
  const site = await installForTest('dtr-ha')
  deleteRecord(site)
  editPlaybook(site, 'adminUsername: admin', 'sans: [new.example.com]')
  const step = '{ name: motd, hosts: [m1], file: { path: /etc/motd, content: new } }'
  appendFileSync(join(site.folder, 'dtr-ha.yml'), `steps: [${step}]\n`)
  const { next, text } = await site.type('runbook status dtr-ha.yml')
  expect(text).toContain('AT RISK')
  expect(next).toEqual(['runbook plan dtr-ha.yml'])
})
