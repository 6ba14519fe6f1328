import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { createBareSimulation, getOsState } from '../../../src/os/bareHost.ts'
import { Unreachable } from '../../../src/hosts/session.ts'
import { findSwarmOfHost } from '../../../src/simulated/state/docker.ts'
import { sha256Hex } from '../../../src/plan/canonical.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { addRows, listRows } from '../../../src/workflow/sandbox/dataClient.ts'
import { captureIo } from './captureIo.ts'
import {
  editFile,
  editPlaybook,
  installForTest,
  type Operated,
  operateInstalled,
  operateOnce,
  rewritePlaybook,
  succeed,
} from './operated.ts'
import { replaceAnswers } from './wrapSessions.ts'
import { exit } from '../../../src/os/exit.ts'
import { simulateDtrCanary } from '../../../src/simulated/faults/dtrCanary.ts'
import { getSimulatedDtr } from '../../../src/simulated/state/dtr.ts'
import { listStore } from '../../support/folders.ts'

const SWARM = `runbook: 1
name: site
hosts: { m1: 198.51.100.11, w1: 198.51.100.21, w2: 198.51.100.22 }
docker: { version: '26.1', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [m1], workers: [w1, w2] }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }
`
const STACK = `stacks:
  shop:
    files: [shop.yml]
    variables: { TAG: '2' }
    keep: { variables: [TAG] }
    volumes: { orders: { database: postgresql } }
`
const COMPOSE = `version: '3.8'
services:
  web: { image: 'web:\${TAG}' }
  db: { image: 'postgres:16', volumes: ['orders:/var/lib/postgresql/data'], deploy: { placement: { constraints: [node.role == worker] } } }
volumes: { orders: {} }
`
const ENTERPRISE = `runbook: 1
name: site
hosts: { m1: 198.51.100.11, d1: 198.51.100.21, lb1: 198.51.100.51 }
docker: { version: '19.03', install: { manager: apt, packages: [docker-ee] } }
ucp: { version: 3.2.6, managers: [m1], adminPassword: env:UCP_ADMIN_PASSWORD, license: files/docker_subscription.lic }
dtr: { version: 2.7.6, replicas: [d1], externalUrl: https://dtr.example.com }
storage: { kind: nfs, url: nfs://198.51.100.40/export/images }
loadBalancer: { kind: haproxy, hosts: [lb1], ucp: ucp.example.com, dtr: dtr.example.com }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { copy: true } }
`

/** A shop at release 2, which only the swarm knows. Its backup has the row 'tea', and 'milk' came later. */
async function openShop(injectFaults?: Parameters<typeof operateOnce>[2]): Promise<Operated> {
  const prepare = async () => {
    const site = await operateInstalled('site', SWARM)
    writeFileSync(join(site.folder, 'shop.yml'), COMPOSE)
    rewritePlaybook(site, text => text + STACK)
    await succeed(site, 'runbook apply site.yml --yes')
    editPlaybook(site, "TAG: '2'", "TAG: '1'")
    addRows(site.simulation, 'shop_orders', ['tea'])
    await succeed(site, 'runbook backup create site.yml --yes')
    addRows(site.simulation, 'shop_orders', ['milk'])
    return site
  }
  const shop = await operateOnce('a shop that moves', prepare, injectFaults)
  onTestFinished(shop.close)
  return shop
}

/** Writes a new machine into the playbook for each host: m1 at 198.51.100.11 becomes m11 at 198.51.101.11. */
async function replaceHosts(site: Operated, hosts: readonly string[], { up } = { up: false }) {
  for (const host of hosts) {
    Object.assign(site.simulation.hosts[host] ?? {}, { up })
    editPlaybook(site, new RegExp(`(?<=${host}: 198.51.)\\d+`), String(99 + host.length))
    editPlaybook(site, new RegExp(`\\b${host}\\b`, 'g'), `${host}1`)
  }
  const { topology } = await loadValidPlaybook('site.yml', captureIo(site.folder).io)
  site.simulation.hosts = { ...createBareSimulation(topology).hosts, ...site.simulation.hosts }
}

function requestImage({ simulation }: Operated, action: 'prepare' | 'push' | 'find', tag: string): void {
  const client = Object.keys(simulation.hosts).find(host => simulation.hosts[host]?.up) ?? ''
  const args = [action, 'dtr.example.com', 'team/app', tag, `sha256:${sha256Hex(`team/app:${tag}`)}`]
  const answer = simulateDtrCanary(simulation, client, args, 'user = "admin:Pa55-phrase"')
  expect('finish' in answer ? answer.finish(simulation) : answer).toMatchObject({ code: 0 })
}

const repair = (site: Operated) => succeed(site, 'runbook repair site.yml')
const rowsOf = ({ simulation }: Operated) => listRows(simulation, 'shop_orders')

it("a lost shop comes back on fewer hosts with other names, with the set's release, and does so again", async () => {
  const site = await openShop()
  await replaceHosts(site, ['m1', 'w1', 'w2'])
  editPlaybook(site, /, w21(: [\d.]+)?/g, '')
  editFile(site, 'shop.yml', 'postgres:16', 'postgres:17')
  const { text } = await repair(site)
  expect(text).toMatch(/RB0590.*Earlier releases.*are not restored.*point DNS.*A playbook edit is waiting/)
  expect(rowsOf(site)).toEqual(['tea'])
  const { stdout } = await site.type('runbook plan site.yml')
  expect(stdout).toMatch(/postgres:16.*postgres:17/)
  expect(stdout).not.toContain('web:1')

  addRows(site.simulation, 'shop_orders', ['rice'])
  await succeed(site, 'runbook backup create site.yml --yes')
  await replaceHosts(site, ['m11', 'w11'])
  await repair(site)
  expect(rowsOf(site)).toEqual(['tea', 'rice'])
})

it("a new swarm's plan names an earlier set whose raft log can still come back", async () => {
  const site = await operateInstalled('site', SWARM.replace('[m1], workers: [w1, w2]', '[m1, w1, w2]'))
  onTestFinished(site.close)
  await succeed(site, 'runbook backup create site.yml --yes --backup first')
  editPlaybook(site, '[m1, w1, w2]', '[m1, w2, w1]')
  await succeed(site, 'runbook apply site.yml --yes')
  await succeed(site, 'runbook backup create site.yml --yes')
  site.reinstall(['m1', 'w2'])
  await replaceHosts(site, ['w1'])
  const advice = 'runbook restore site.yml --backup first'
  expect((await succeed(site, 'runbook restore site.yml --dry-run')).text).toContain(advice)
  expect((await succeed(site, `${advice} --yes-name site`)).text).not.toContain('RB0590')
})

it('a worker that has outlived the managers keeps its newer rows in the new swarm', async () => {
  const site = await openShop()
  await replaceHosts(site, ['m1'])
  await repair(site)
  expect(rowsOf(site)).toEqual(['tea', 'milk'])
})

it('a survivor keeps the release that came after the backup, also at the next apply', async () => {
  const site = await openShop()
  editPlaybook(site, /TAG: '1' }\s*keep/, "TAG: '3' }\n    #keep")
  editFile(site, 'shop.yml', "' }\n", "', deploy: { placement: { constraints: [node.role == worker] } } }\n")
  await succeed(site, 'runbook apply site.yml --yes')
  editPlaybook(site, '#keep', 'keep')
  await replaceHosts(site, ['m1'])
  await repair(site)
  expect((await site.type('runbook plan site.yml')).stdout).not.toContain('web:2')
})

it("a survivor's newer tag changes no other kept variable", async () => {
  const site = await openShop()
  editPlaybook(site, /TAG: '1' }[^]*\[TAG\]/, "TAG: '2', API: '2' }\n    keep: { variables: [TAG, API]")
  editFile(site, 'shop.yml', "' }\n", "', deploy: { placement: { constraints: [node.role == worker] } } }\n")
  editFile(site, 'shop.yml', 'services:\n', "services:\n  api: { image: 'api:${API}' }\n")
  await succeed(site, 'runbook apply site.yml --yes')
  await succeed(site, 'runbook backup create site.yml --yes')
  editPlaybook(site, /TAG: '2'(.*\s*)keep/, "TAG: '3'$1#keep")
  await succeed(site, 'runbook apply site.yml --yes')
  editPlaybook(site, '#keep', 'keep')
  await replaceHosts(site, ['m1'])
  await repair(site)
  expect((await site.type('runbook plan site.yml')).stdout).not.toMatch(/api:3|web:2/)
})

/** Stops a worker whose manager has an address that the playbook lacks. */
function stopWorkerOfUnknownManager({ simulation }: Operated, host: string): void {
  for (const node of Object.values(findSwarmOfHost(simulation, host)?.swarm.nodes ?? {}))
    if (node.role === 'manager') node.addr = '198.51.100.99'
  Object.assign(getOsState(simulation, host).services['docker'] ?? {}, { active: false })
}

const LEAVES = /Leave the lost swarm (on |\([^)]*)w2/

it.each([
  ['leaves, if managers advertise other addresses', ', advertiseAddr: eth1', true],
  ['stays, if the addresses show that it is a stranger', '', false],
])('a stopped worker that is listed as a manager %s', async (_, key, leaves) => {
  const site = await openShop()
  stopWorkerOfUnknownManager(site, 'w2')
  site.reinstall(['m1', 'w1'])
  editPlaybook(site, '[m1], workers: [w1, w2]', `[m1, w1, w2]${key}`)
  editFile(site, 'shop.yml', 'node.role == worker', 'node.role == manager')
  const { text } = await site.type('runbook restore site.yml --dry-run')
  expect(LEAVES.test(text), text).toBe(leaves)
})

it("a stopped worker of somebody else's swarm is not made to leave it", async () => {
  const site = await openShop()
  stopWorkerOfUnknownManager(site, 'w2')
  await replaceHosts(site, ['m1', 'w1'])
  expect((await site.type('runbook restore site.yml --dry-run')).text).not.toMatch(LEAVES)
})

it('a machine of the lost site that returns is named, and stopped', async () => {
  const site = await openShop()
  await replaceHosts(site, ['m1', 'w1', 'w2'])
  await repair(site)
  Object.assign(site.simulation.hosts['w1'] ?? {}, { up: true })
  expect((await site.type('runbook status site.yml')).text).toContain(
    'w1: was declared lost, but is back and runs docker',
  )
  expect((await repair(site)).text).toContain('w1: stopped and disabled docker')
})

it('a machine that still serves during the restore is named, and never stopped', async () => {
  const site = await openShop()
  await replaceHosts(site, ['m1', 'w2'])
  await replaceHosts(site, ['w1'], { up: true })
  const { text } = await repair(site)
  expect(text).toContain('w1 of the backed-up cluster still')
  expect(text).not.toContain('stopped and disabled')
})

it('a machine that refuses the login during the restore is named, and not stopped later', async () => {
  let refusesLogin = true
  const site = await openShop(connect => host => {
    if (host.name !== 'w1' || !refusesLogin) return connect(host)
    return Promise.reject(new Unreachable('w1', 'auth', 'w1 refused the key', 'add the key'))
  })
  await replaceHosts(site, ['m1', 'w2'])
  await replaceHosts(site, ['w1'], { up: true })
  const { text } = await repair(site)
  refusesLogin = false
  expect.soft((await site.type('runbook repair site.yml')).text).not.toContain('stopped and disabled')
  expect(text).toContain('w1 of the backed-up cluster refuses the login')
})

it.each([[['m1']], [['m1', 'w1', 'w2']]])(
  'no new swarm replaces %j while the old manager answers',
  async hosts => {
    const site = await openShop()
    await replaceHosts(site, hosts, { up: true })
    const { code, text } = await site.type('runbook restore site.yml --yes-name site')
    expect([code, text]).toEqual([12, expect.stringContaining('RB0591')])
    expect(rowsOf(site)).toEqual(['tea', 'milk'])
  },
)

it('a restore asks by SSH for an old manager that the new hosts cannot reach', async () => {
  const site = await openShop(
    replaceAnswers(argv => (argv.includes('2377') ? exit(1, '', 'connect: timed out') : undefined)),
  )
  await replaceHosts(site, ['m1', 'w1', 'w2'], { up: true })
  const { text } = await succeed(site, 'runbook restore site.yml --dry-run')
  expect(text).toContain('warning[RB0591] m1 of the backed-up cluster still runs')
})

it('after a start without the data, status names the set that has it, and the empty backup is marked', async () => {
  const site = await openShop()
  const [full = ''] = listStore(join(site.folder, 'backups'))
  await replaceHosts(site, ['m1', 'w1', 'w2'])
  rewritePlaybook(site, text => `${text}accept: [{ code: RB1120, reason: the site is gone }]\n`)
  await succeed(site, 'runbook apply site.yml --yes')
  expect
    .soft((await site.type('runbook status site.yml')).text)
    .toContain(`--backup ${full} --volume shop_orders`)
  expect((await site.type('runbook backup create site.yml --yes')).text).toContain('is marked')
  await succeed(site, 'runbook restore site.yml --volume orders --yes-name site')
  expect(rowsOf(site)).toEqual(['tea'])
})

it.each([
  ['every host', ['m1', 'd1', 'lb1'], ['1']],
  ['the manager', ['m1'], ['1', '2']],
])('Docker Enterprise comes back after %s has got a successor', async (_, hosts, tags) => {
  const site = await installForTest('site', ENTERPRISE)
  requestImage(site, 'prepare', '1')
  requestImage(site, 'push', '1')
  await succeed(site, 'runbook backup create site.yml --yes --backup night')
  requestImage(site, 'push', '2')
  if (hosts.includes('d1')) editPlaybook(site, /3.2.6([^]*)2.7.6([^]*)100.40/, '3.2.7$012.7.8$02101.40')
  await replaceHosts(site, hosts)
  const { text } = await succeed(site, 'runbook repair site.yml --yes --restore night')
  expect(text).not.toContain('The stage has stopped')
  expect(text).toMatch(/new client bundle.*Clients are served/)
  expect(getSimulatedDtr(site.simulation)?.image).toContain('2.7.6')
  for (const tag of tags) requestImage(site, 'find', tag)
})
