import { execFileSync } from 'node:child_process'
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { parse, stringify } from 'yaml'
import { type ClusterRecord, getRecordPath, sealRecord } from '../../../src/diagnosis/record.ts'
import { changeStores, powerOff, powerOn } from '../../../src/simulated/faults/damage.ts'
import type { ClusterSections } from '../../../src/diagnosis/clusterSections.ts'
import type { SimulationOptions } from '../../support/simulatedCluster.ts'
import { operateInstalled } from './operated.ts'

const FILE = 'registry-ha.yml'
const PATH = getRecordPath('registry-ha')
const RECORD_HOSTS = ['lb1', 'lb2', 'r1', 'r2', 'r3']

async function openSite(name = 'registry-ha', watch?: SimulationOptions['spoil']) {
  const site = await operateInstalled(name, '', watch)
  onTestFinished(site.close)
  const filesOf = (host: string) => site.simulation.hosts[host]?.files ?? {}
  const readCopy = (host: string) => filesOf(host)[getRecordPath(name)]?.content ?? ''
  return {
    ...site,
    filesOf,
    readCopy,
    readRecord: (host: string) => (JSON.parse(readCopy(host)) as { record: ClusterRecord }).record,
    putRecord: (host: string, content: string) =>
      void (filesOf(host)[getRecordPath(name)] = { content, mode: '0644' }),
    /** Gives hosts a newer record, in which a section has other values. */
    forge(hosts: readonly string[], section: keyof ClusterSections, keys: object) {
      const { revision, applied } = this.readRecord(hosts[0] ?? '')
      if (!applied) throw new Error('the installation has left no record')
      const sections = { ...applied.sections, [section]: { ...applied.sections[section], ...keys } }
      const forged = sealRecord({ revision: revision + 1, applied: { ...applied, sections } })
      for (const host of hosts) this.putRecord(host, JSON.stringify(forged))
    },
    /** Applies the playbook as version 0.3.0 does, which leaves the record as it is. */
    async applyWithoutRecording() {
      const copies = Object.keys(site.simulation.hosts).map(host => [host, readCopy(host)] as const)
      const { code, text } = await site.type(`runbook apply ${name}.yml --yes`)
      expect(code, text).toBe(0)
      for (const [host, copy] of copies)
        if (copy === '') Reflect.deleteProperty(filesOf(host), getRecordPath(name))
        else this.putRecord(host, copy)
    },
    edit(section: string, keys: object) {
      const playbook = parse(readFileSync(join(site.folder, `${name}.yml`), 'utf8')) as {
        [section: string]: object
      }
      writeFileSync(
        join(site.folder, `${name}.yml`),
        stringify({ ...playbook, [section]: { ...playbook[section], ...keys } }),
      )
    },
  }
}

it('repairs a balancer as it was applied, and leaves the edit waiting', async () => {
  const site = await openSite()
  site.edit('registry', { port: 5001 })
  site.reinstall(['lb2'])
  const status = await site.type(`runbook status ${FILE}`)
  expect(status.text).toContain('A playbook edit is waiting: registry.port.')
  expect(status.next).toEqual([`runbook repair ${FILE}`])

  const { code, text } = await site.type(`runbook recover lb-loss ${FILE} --yes`)
  expect(code, text).toBe(0)
  expect(text).toContain('ignores your edit of registry.port')
  expect(site.filesOf('lb2')['/etc/haproxy/haproxy.cfg']?.content).toMatch(/:5000\b/)
  expect(site.readRecord('lb2')).toEqual(site.readRecord('r1'))

  const after = await site.type(`runbook status ${FILE}`)
  expect(after.text).toContain('registry-ha: ok A playbook edit is waiting: registry.port.')
  expect(after.next.join()).not.toContain('apply')
  await site.type(`runbook apply ${FILE} --yes`)
  expect(site.readRecord('r1').applied?.sections.registry?.['port']).toBe(5001)
  expect((await site.type(`runbook status ${FILE}`)).text).not.toContain('A playbook edit')
})

it('takes a replacement from the playbook, and none of the other edits', async () => {
  const site = await openSite()
  site.edit('registry', { hosts: ['r1', 'r2'], port: 5001 })
  powerOff(site.simulation, 'r3')
  site.reinstall(['lb2'])
  const { code, text } = await site.type(`runbook recover lb-loss ${FILE} --give-up r3 --yes`)
  expect(code, text).toBe(0)
  const configuration = site.filesOf('lb2')['/etc/haproxy/haproxy.cfg']?.content
  expect(configuration).toMatch(/r2 .*:5000\b/)
  expect(configuration).not.toContain('r3')
})

it('recovers through managers that an unapplied edit has dropped', async () => {
  const site = await openSite('swarm-ha')
  site.edit('swarm', { managers: ['m1'], nodes: undefined })
  powerOff(site.simulation, 'm1')
  const { code, text } = await site.type('runbook recover swarm-manager-loss swarm-ha.yml --give-up m1 --yes')
  expect(code, text).toBe(0)
  expect(text).toContain('ignores your edit of swarm.managers')
})

it('remembers a manager that was given up, until it has joined again', async () => {
  const site = await openSite('swarm-ha')
  powerOff(site.simulation, 'm3')
  await site.type('runbook recover swarm-manager-loss swarm-ha.yml --give-up m3 --yes')
  powerOff(site.simulation, 'm2')
  const { text } = await site.type('runbook status swarm-ha.yml')
  expect(text).toContain('Bring m2 back (power, network). It rejoins by itself.')
  for (const host of ['m2', 'm3']) powerOn(site.simulation, host)
  await site.type('runbook recover site-rejoin swarm-ha.yml --yes')
  expect(site.readRecord('m1').givenUp).toEqual([])
})

it('can be read only by root', async () => {
  expect((await openSite()).filesOf('r1')[PATH]?.mode).toBe('0600')
})

it('gives a cluster without a record one at an apply that changes nothing, but not at a plan', async () => {
  const site = await openSite()
  for (const host of RECORD_HOSTS) Reflect.deleteProperty(site.filesOf(host), PATH)
  await site.type(`runbook apply ${FILE} --dry-run`)
  expect(site.filesOf('r1')[PATH]).toBeUndefined()
  expect((await site.type(`runbook apply ${FILE} --yes`)).text).toContain('0 changes')
  expect(site.readRecord('r1').applied?.sections.loadBalancer?.['kind']).toBe('haproxy')
  expect(site.filesOf('r1')[PATH]?.content).not.toContain('shared-by-members')
})

it('does not follow an older copy', async () => {
  const site = await openSite()
  const oldCopy = site.readCopy('r3')
  site.edit('registry', { foreignLayers: ['https://layers.example.com/'] })
  await site.type(`runbook apply ${FILE} --yes`)
  site.putRecord('r3', oldCopy)
  site.edit('registry', { port: 5001 })
  expect((await site.type(`runbook status ${FILE}`)).text).toContain(
    'A playbook edit is waiting: registry.port.',
  )
})

it('names the certificates, and not the port, while an edit that turns TLS off waits', async () => {
  const site = await openSite()
  site.edit('registry', { certificates: undefined })
  const { text } = await site.type(`runbook status ${FILE} --json`)
  expect(/"edit": ?\{[^}]*\}/.exec(text)?.[0]).toMatch(/"keys": ?\[ ?"registry.certificates" ?\]/)
})

it('does not take an edit for applied after an apply with --only', async () => {
  const site = await openSite()
  const { applied } = site.readRecord('r1')
  site.edit('registry', { foreignLayers: ['https://layers.example.com/'] })
  const { code, text } = await site.type(`runbook apply ${FILE} --only r1 --yes`)
  expect(code, text).toBe(0)
  expect(site.readRecord('r1').applied).toEqual(applied)
})

it('does not follow the only copy while the other hosts answer without one', async () => {
  const site = await openSite()
  for (const host of RECORD_HOSTS.filter(host => host !== 'r1'))
    Reflect.deleteProperty(site.filesOf(host), PATH)
  site.edit('registry', { foreignLayers: ['https://layers.example.com/'] })
  expect((await site.type(`runbook status ${FILE}`)).text).not.toContain('A playbook edit')
  site.putRecord('r2', site.readCopy('r1'))
  expect((await site.type(`runbook status ${FILE}`)).text).toContain('A playbook edit')
})

it('stops following a change that was rolled back', async () => {
  const site = await openSite('swarm-ha')
  site.edit('swarm', { managers: ['m1', 'm2', 'm3', 'w1', 'w2'], workers: [] })
  await site.type('runbook apply swarm-ha.yml --yes')
  expect(site.readRecord('m1').begun).toBeUndefined()
  const { code, text } = await site.type('runbook rollback --yes')
  expect(code, text).toBe(0)
  expect(site.readRecord('m1').begun).toMatchObject({ isWhole: false })
})

it('names a copy that is damaged or from a later version, and recovers all the same', async () => {
  const site = await openSite()
  site.putRecord('r1', site.readCopy('r1').replace('haproxy', 'nginx'))
  site.putRecord('r2', '{"format":"runbook.record/3"}')
  site.reinstall(['lb2'])
  const { code, text } = await site.type(`runbook recover lb-loss ${FILE} --yes`)
  expect(code, text).toBe(0)
  expect(text).toMatch(/RB1282.* is damaged/)
  expect(text).toContain('is from a later version')
})

it.each([
  ['that one host alone has', ['r1'], { port: 6000 }],
  ['that names a secret which the playbook does not', RECORD_HOSTS, { port: 6000, secret: 'cmd:touch ran' }],
  ['that the healthy members contradict', RECORD_HOSTS, { port: 6000 }],
])('does not follow a record %s', async (_, hosts, keys) => {
  const site = await openSite()
  site.forge(hosts, 'registry', keys)
  site.reinstall(['lb2'])
  const { code, text } = await site.type(`runbook recover lb-loss ${FILE} --yes`)
  expect(code, text).toBe(0)
  expect(site.filesOf('lb2')['/etc/haproxy/haproxy.cfg']?.content).toMatch(/:5000\b/)
})

it('names the copy that one host alone has, and replaces it by the agreed one', async () => {
  const site = await openSite()
  const agreed = site.readRecord('r1')
  site.forge(['lb1'], 'registry', { port: 6000 })
  site.reinstall(['lb2'])
  const { text } = await site.type(`runbook recover lb-loss ${FILE} --yes`)
  expect(text).toMatch(/RB1283.*lb1/)
  for (const host of RECORD_HOSTS) expect(site.readRecord(host), host).toEqual(agreed)
})

it.each([
  ['is as the playbook says', {}],
  ['has been edited again', { registry: { name: 'registry.example.com', port: 6443 } }],
])(
  'does not follow a record that an earlier version has left behind, if the balancer %s',
  async (_, keys) => {
    const site = await openSite()
    site.edit('loadBalancer', { registry: { name: 'registry.example.com', port: 5443 } })
    await site.applyWithoutRecording()
    site.edit('loadBalancer', keys)
    site.reinstall(['lb2'])
    expect((await site.type(`runbook status ${FILE}`)).text.includes('A playbook edit')).toBe(
      'registry' in keys,
    )
    const { text } = await site.type(`runbook recover lb-loss ${FILE} --yes`)
    expect(text).toMatch(/RB1284.*the load balancer's .* is different on lb1/)
    expect(site.filesOf('lb1')['/etc/haproxy/haproxy.cfg']?.content).not.toMatch(/bind .*:443\b/)
  },
)

it.each([
  ['dtr-ha', 'dtr', { replicas: [{ host: 'd1', httpsPort: 4443 }, 'd2', 'd3'] }, "DTR's port"],
  ['registry-ha', 'registry', { uid: 5123 }, "the registry's configuration is different on r1"],
  ['registry-ha', 'loadBalancer', { address: { ip: '198.51.100.7', routerId: 77 } }, 'shared IP address'],
  ['swarm-ha', 'swarm', { managers: ['m1', 'm2', 'm3', 'w1', 'w2'], workers: [] }, 'role'],
])('sees in %s that an earlier version has applied %s: %j', async (name, section, keys, setting) => {
  const site = await openSite(name)
  site.edit(section, keys)
  await site.applyWithoutRecording()
  const lost = name === 'registry-ha' ? 'r3' : 'm3'
  powerOff(site.simulation, lost)
  expect((await site.type(`runbook status ${name}.yml`)).text).not.toContain('A playbook edit')
  const { text } = await site.type(`runbook recover power-cut ${name}.yml --without ${lost} --dry-run`)
  expect(text).toMatch(new RegExp(`RB1284.*${setting}`))
})

it('writes a format that 0.4.0 does not follow, since it would take the omitted keys for edits', async () => {
  expect(JSON.parse((await openSite()).readCopy('r1'))).toHaveProperty('format', 'runbook.record/2')
})

it('does not pass on the claim of one host that all others were given up', async () => {
  const site = await openSite()
  const { revision, ...rest } = site.readRecord('lb1')
  const givenUp = RECORD_HOSTS.filter(host => host !== 'lb1')
  site.putRecord('lb1', JSON.stringify(sealRecord({ ...rest, revision: revision + 1, givenUp })))
  expect((await site.type(`runbook apply ${FILE} --yes`)).code).toBe(0)
  expect(site.readRecord('r1').givenUp).toBeUndefined()
})

it('gives a rebuilt host a record if the only copy that is left is as the playbook says', async () => {
  const site = await openSite()
  for (const host of ['lb1', 'r2', 'r3']) Reflect.deleteProperty(site.filesOf(host), PATH)
  site.reinstall(['lb2'])
  await site.type(`runbook recover lb-loss ${FILE} --yes`)
  expect(JSON.parse(site.readCopy('lb2') || '{}')).toHaveProperty('record.applied.sections.registry.hosts')
})

it("follows the other sections if the recorded balancer does not fit the playbook's", async () => {
  const site = await openSite()
  const [add, remove, list] = ['add', 'remove', 'list'].map(word => [word, '{host}'])
  const external = { kind: 'external', host: 'lb1', add, remove, list, hosts: undefined, address: undefined }
  site.edit('loadBalancer', external)
  site.edit('registry', { uid: 5123 })
  site.reinstall(['r2'])
  const { text } = await site.type(`runbook recover registry-member-loss ${FILE} --dry-run`)
  expect(text).toContain('ignores your edit of registry.uid')
})

it('says which edit a repair takes from the playbook', async () => {
  const site = await openSite()
  site.edit('registry', { port: 5001, foreignLayers: ['https://layers.example.com/'] })
  site.reinstall(['lb2'])
  const { text } = await site.type(`runbook recover lb-loss ${FILE} --dry-run`)
  expect(text).toContain('ignores your edit of registry.port')
  expect(text).toMatch(/RB1284.*registry.foreignLayers/)
})

it('advises a repair, not the edit, also if only the playbook can give the edited key', async () => {
  const site = await openSite()
  site.edit('registry', { foreignLayers: ['https://layers.example.com/'] })
  site.reinstall(['lb2'])
  expect((await site.type(`runbook status ${FILE}`)).next).toEqual([`runbook repair ${FILE}`])
})

it('does not take an edit for applied that --without has skipped', async () => {
  const site = await openSite('dtr-ha')
  const { applied } = site.readRecord('m1')
  powerOff(site.simulation, 'm3')
  site.edit('loadBalancer', { ucp: { name: 'ucp.example.com', port: 9443 } })
  await site.type('runbook apply dtr-ha.yml --without m3 --yes')
  expect(site.filesOf('lb1')['/etc/haproxy/haproxy.cfg']?.content).not.toContain('9443')
  expect(site.readRecord('m1').applied).toEqual(applied)
})

it('refuses a plan from an older commit than the applied one', async () => {
  const site = await openSite()
  const git = (date: string, ...args: string[]) =>
    execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args], {
      cwd: site.folder,
      env: { PATH: process.env['PATH'], GIT_COMMITTER_DATE: `${date}T00:00:00Z` },
      stdio: 'ignore',
    })
  git('2026-01-01', 'init')
  git('2026-01-01', 'add', FILE)
  git('2026-01-01', 'commit', '-m', 'first')
  site.edit('registry', { port: 5001 })
  git('2026-01-02', 'commit', '-am', 'second')
  expect((await site.type(`runbook apply ${FILE} --yes`)).text).not.toContain('RB1281')
  git('2026-01-02', 'checkout', 'HEAD~1')
  const { code, text } = await site.type(`runbook apply ${FILE} --yes`)
  expect([code, text]).toEqual([
    12,
    expect.stringMatching(/RB1281.* older than commit .* differs in registry\.port/),
  ])
  expect((await site.type(`runbook repair ${FILE} --yes`)).code).toBe(0)
  site.edit('registry', { port: 5001 })
  const append = (text: string) => appendFileSync(join(site.folder, FILE), text)
  append('steps: [{ name: motd, file: { path: /etc/motd, content: old } }]\n')
  expect((await site.type(`runbook plan ${FILE}`)).text).toMatch(/error.RB1281.* differs in steps/)
  append('accept: [{ code: RB1281, reason: going back }]\n')
  expect((await site.type(`runbook plan ${FILE}`)).code).toBe(0)
})

it.each(['plan', 'status'])(
  'is read by %s in the first message to each host, and in no other',
  async command => {
    const asksForRecord: boolean[] = []
    const site = await openSite('registry-ha', connect => async host => {
      const session = await connect(host)
      return {
        ...session,
        probe(lines, options) {
          if (host.name === 'r1')
            asksForRecord.push(lines.length > 1 && lines.some(({ argv }) => argv.includes(PATH)))
          return session.probe(lines, options)
        },
      }
    })
    await site.type(`runbook ${command} ${FILE}`)
    expect(asksForRecord.lastIndexOf(true)).toBe(0)
  },
)

it('locks the hosts of an edit that replaces every member, while it repairs the former ones', async () => {
  const site = await openSite()
  site.edit('registry', { hosts: ['r1', 'r2'] })
  await site.type(`runbook apply ${FILE} --prune --yes`)
  site.edit('registry', { hosts: ['r3'] })
  await site.type(`runbook lock freeze ${FILE} --reason audit`)
  for (const host of ['r1', 'r2']) delete site.simulation.hosts[host]?.custody
  changeStores(site.simulation, { down: true })
  const { code, text } = await site.type(`runbook recover registry-storage-loss ${FILE} --yes`)
  expect(code, text).toBe(14)
})

it('keeps a former stack in the record if the manager fails to list the former stacks', async () => {
  const site = await openSite('stack', connect => async host => {
    const session = await connect(host)
    return {
      ...session,
      async probe(lines, options) {
        const exits = await session.probe(lines, options)
        return exits.map((exit, i) =>
          lines[i]?.argv.includes('runbook-stack-owned') ? { ...exit, code: 1, stdout: '' } : exit,
        )
      },
    }
  })
  const path = join(site.folder, 'stack.yml')
  writeFileSync(path, stringify({ ...(parse(readFileSync(path, 'utf8')) as object), stacks: {} }))
  const { code, text } = await site.type('runbook apply stack.yml --yes')
  expect(code, text).toBe(0)
  expect(site.readRecord('m1').applied?.stacks).toEqual(['shop'])
})
