import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { type ClusterRecord, getRecordPath, sealRecord } from '../../../src/diagnosis/record.ts'
import { powerOff, powerOn } from '../../../src/simulated/faults/damage.ts'
import type { StatusReport } from '../../../src/views/status.ts'
import { operateInstalled } from './operated.ts'

const BACKUP =
  '\nbackup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { copy: true } }\n'
const ORDERS = 'files/orders/compose.yml'

async function openSite(name: string, more = '') {
  const site = await operateInstalled(name, more)
  onTestFinished(site.close)
  const run = (command: string, flags = '') => site.type(`runbook ${command} ${name}.yml ${flags}`.trim())
  const git = (date: string, ...args: string[]) =>
    execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args], {
      cwd: site.folder,
      env: { PATH: process.env['PATH'], GIT_COMMITTER_DATE: `${date}T00:00:00Z` },
      stdio: 'ignore',
    })
  return {
    ...site,
    run,
    git,
    async must(command: string, flags = '--yes') {
      const { code, text } = await run(command, flags)
      expect(code, text).toBe(0)
      return text
    },
    readStatus: async () => JSON.parse((await run('status', '--json')).stdout) as StatusReport,
    edit(from: string | RegExp, to: string, file = `${name}.yml`) {
      const text = readFileSync(join(site.folder, file), 'utf8')
      expect(text).toMatch(from)
      writeFileSync(join(site.folder, file), text.replace(from, to))
    },
    /** Changes each host's record, or deletes it. */
    changeRecord(change: (record: ClusterRecord) => ClusterRecord | undefined) {
      for (const { files } of Object.values(site.simulation.hosts)) {
        const file = files[getRecordPath(name)]
        const record = file && change((JSON.parse(file.content) as { record: ClusterRecord }).record)
        if (record) files[getRecordPath(name)] = { ...file, content: JSON.stringify(sealRecord(record)) }
        else Reflect.deleteProperty(files, getRecordPath(name))
      }
    },
    loseMinutesAgo(host: string) {
      site.simulation.clockMs -= 600_000
      powerOff(site.simulation, host)
    },
    commit(date: string) {
      for (const args of [['init'], ['add', '*.yml'], ['commit', '-m', date]]) git(date, ...args)
    },
  }
}

const listChanges = ({ next }: StatusReport) => next.filter(line => !line.startsWith('runbook drill plan '))

it.each([
  ['ucp.version', '3.2.6', '3.3.1', true],
  ['ucp.version', '3.2.6', '3.3.1', false],
  ['storage', 'export/dtr', 'export/new', true],
  ['ucp.sans', 'adminUsername: admin', 'sans: [new.example.com]', true],
  ['loadBalancer.ucp', 'port: 8443', 'port: 9443', true],
  ['ucp.workers', 'workers: [w1, w2]', 'workers: [w1]', true],
])('is ok while an edit of %s waits (%s to %s, with a record: %s)', async (key, from, to, hasRecord) => {
  const site = await openSite('dtr-ha')
  if (!hasRecord) site.changeRecord(() => undefined)
  site.edit(from, to)
  const report = await site.readStatus()
  expect(report).toMatchObject({ verdict: 'ok', edit: { is: 'waiting', keys: [key] }, unapplied: [key] })
  expect(listChanges(report)).toEqual([])
  expect(report).not.toHaveProperty('driftBesideEdit')
})

it('shows the lost file of a running balancer beside a waiting edit', async () => {
  const site = await openSite('registry-ha')
  site.edit('  users:', '  port: 5001\n  users:')
  expect((await site.run('status')).text).not.toContain('Drift')
  Reflect.deleteProperty(site.simulation.hosts['lb1']?.files ?? {}, '/etc/haproxy/haproxy.cfg')
  expect((await site.run('status')).text).toContain(
    'Drift apart from the edit: 1 change (Configure haproxy on lb1)',
  )
  expect(await site.readStatus()).toMatchObject({ driftBesideEdit: [{ step: 'loadBalancer.configure@lb1' }] })
})

it('takes each section of a half-applied edit as the hosts have it', async () => {
  const site = await openSite('registry-ha')
  let before: ClusterRecord | undefined
  site.changeRecord(record => (before = record))
  site.edit('  users:', '  port: 5001\n  users:')
  await site.must('apply')
  site.edit('port: 443', 'port: 5443')
  site.changeRecord(({ applied, revision }) => {
    if (!applied || !before?.applied) throw new Error('no record')
    const loadBalancer = {
      ...applied.sections.loadBalancer,
      registry: { name: 'registry.example.com', port: 5443 },
    }
    return {
      revision,
      applied: before.applied,
      begun: { ...applied, sections: { ...applied.sections, loadBalancer } },
    }
  })
  expect(await site.readStatus()).toMatchObject({
    verdict: 'ok',
    edit: { is: 'half applied', keys: ['loadBalancer.registry'] },
  })
})

it('names an older checkout, and moves no database back', async () => {
  const site = await openSite('volumes')
  site.commit('2026-01-01')
  site.edit('== w1', '== w2', ORDERS)
  site.commit('2026-01-02')
  await site.must('backup create')
  await site.must('restore', '--volume orders --to w2 --yes-name volumes')
  await site.must('apply')
  site.git('2026-01-02', 'checkout', 'HEAD~1')
  const { text } = await site.run('status')
  expect(text).toContain('Your checkout is older than what is running (stacks.shop). Run `git pull`.')
  expect(text).not.toContain('--to w1')
  expect((await site.run('plan')).text).toContain('RB1281')
})

it('does not take a stack that was never applied for an outage', async () => {
  const site = await openSite('volumes')
  writeFileSync(
    join(site.folder, 'blog.yml'),
    "version: '3.8'\nservices: { web: { image: 'nginx:1.27-alpine' } }\n",
  )
  site.edit('stacks:', 'stacks:\n  blog: { files: [blog.yml] }')
  const { services, edit } = await site.readStatus()
  expect(edit).toEqual({ is: 'waiting', keys: ['stacks.blog'] })
  expect(services.filter(({ state }) => state !== 'served')).toEqual([])
})

it('restores the versions that ran, from the record of the only survivor', async () => {
  const site = await openSite('dtr-ha', BACKUP)
  await site.must('backup create')
  site.edit('3.2.6', '3.3.1')
  site.edit('2.7.6', '2.8.1')
  site.reinstall(['m1', 'm2', 'm3', 'd1', 'd2', 'd3', 'w1', 'w2'])
  expect((await site.readStatus()).advice[0]).toMatchObject({ isRepair: true })
  expect(await site.must('restore', '--dry-run')).toContain('ignores your edit of dtr.version, ucp.version')
})

it('gives no healthy member of the registry a new storage for the sake of a wiped one', async () => {
  const site = await openSite('registry-ha')
  site.edit(/url: nfs:\S+/, 'url: nfs://198.51.100.41/new')
  site.reinstall(['r2'])
  const { edit, next } = await site.readStatus()
  expect(edit?.keys).toEqual(['storage'])
  expect(next[0]).toBe('runbook repair registry-ha.yml')
  await site.run('repair', '--yes')
  expect(await site.readStatus()).toMatchObject({ verdict: 'ok', edit: { keys: ['storage'] } })
})

it('names a dead node that has left the playbook, and how to remove it', async () => {
  const site = await openSite('dtr-ha')
  site.loseMinutesAgo('w2')
  site.edit('workers: [w1, w2]', 'workers: [w1]')
  site.edit(/ {2}w2: .*\n/, '')
  const { text, next } = await site.run('status')
  expect(text).toMatch(/w2.*: no longer in the playbook, but still in the swarm/)
  expect(next.at(-1)).toBe('runbook apply dtr-ha.yml --prune')
  site.edit('3.2.6', '3.3.1')
  expect((await site.run('status')).text).toContain('Write `absent: { nodes: ["w2"] }`')
})

it('advises the removal of replicas that a revert has dropped', async () => {
  const site = await openSite('dtr-ha')
  site.loseMinutesAgo('d3')
  site.edit(/ {4}- host: d2.*\n.*- host: d3.*\n/, '')
  expect((await site.readStatus()).next.slice(0, 2).join()).toContain('--prune')
})

it('sets a wiped replica up on the storage that DTR has, while a move waits', async () => {
  const site = await openSite('dtr-ha')
  site.edit('export/dtr', 'export/new')
  site.edit('externalUrl:', 'moveImages: true\n  externalUrl:')
  site.edit('3.2.6', '3.3.1')
  site.reinstall(['d2'])
  expect((await site.run('status')).next).toEqual(['runbook repair dtr-ha.yml'])
  await site.must('repair')
  const { verdict, edit } = await site.readStatus()
  expect([verdict, edit?.keys]).toEqual(['ok', ['dtr.moveImages', 'storage', 'ucp.version']])
})

it('keeps the release of an edited stack while it sets a worker up again', async () => {
  const site = await openSite('stack')
  site.edit('1.27-alpine', '1.28-alpine')
  site.reinstall(['w1'])
  await site.must('repair')
  expect((await site.run('status')).text).toMatch(
    /stack: ok A playbook edit is waiting: stacks.shop.* web 1\.27-alpine/,
  )
})

it('follows a lower version in the playbook after a total loss, for an older backup', async () => {
  const site = await openSite('dtr-ha', BACKUP)
  await site.must('backup create')
  site.edit('2.7.6', '2.7.8')
  await site.must('apply')
  site.reinstall(['m1', 'm2', 'm3', 'd1', 'd2', 'd3', 'w1', 'w2'])
  site.edit('2.7.8', '2.7.6')
  expect((await site.run('status')).next).toEqual(['runbook repair dtr-ha.yml'])
})

it('tells a new secret that waits from a member that has missed it', async () => {
  const site = await openSite('registry-ha')
  site.edit('env:REGISTRY_SECRET', 'env:CI_PASSWORD')
  expect(await site.readStatus()).toMatchObject({ verdict: 'ok', edit: { keys: ['registry.secret'] } })
  powerOff(site.simulation, 'r3')
  await site.must('apply', '--yes --without r3')
  powerOn(site.simulation, 'r3')
  expect((await site.readStatus()).verdict).toBe('at risk')
  await site.must('repair')
})
