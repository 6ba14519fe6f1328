// Only runbook's own pin holds a database on its node, and that node is given up.
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it } from 'vitest'
import { powerOff } from '../../../src/simulated/faults/damage.ts'
import { openVolumeThroughItsService } from '../../../src/simulated/volumeUses.ts'
import { addRows, listRows } from '../../../src/workflow/sandbox/dataClient.ts'
import type { SimulationOptions } from '../../support/simulatedCluster.ts'
import { type Operated, operateInstalled, operateOnce } from './operated.ts'

const PLAYBOOK = `runbook: 1
name: wiki
hosts: { m1: 192.0.2.1, m2: 192.0.2.2, m3: 192.0.2.3, w1: 192.0.2.4, w2: 192.0.2.5 }
docker: { version: '26.1', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [m1, m2, m3], workers: [w1, w2] }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, trial: false }
`
const STACKS = 'stacks: { blog: { files: [blog.yml], volumes: { data: { database: postgresql } } } }\n'
const GIVE_UP = 'recover swarm-manager-loss wiki.yml --give-up m1 --yes'
const RESTORE = 'restore wiki.yml --backup good --volume blog_data'

let site: Operated
afterEach(() => site.close())

const run = (command: string) => site.type(`runbook ${command}`)
const isServed = () => openVolumeThroughItsService(site.simulation, 'blog_data') !== undefined

async function succeed(command: string): Promise<string> {
  const { code, text } = await run(command)
  expect(code, text).toBe(0)
  return text
}

function edit(before: string | RegExp, after: string, file = 'wiki.yml'): void {
  const path = join(site.folder, file)
  writeFileSync(path, readFileSync(path, 'utf8').replace(before, after))
}

async function deployAndBackUp(role: string): Promise<Operated> {
  site = await operateInstalled('wiki', PLAYBOOK)
  // As in a sandbox.
  site.simulation.shared['hasUnknownLabels'] = true
  appendFileSync(join(site.folder, 'wiki.yml'), STACKS)
  writeFileSync(
    join(site.folder, 'blog.yml'),
    `services:
  db: { image: postgres, volumes: ['data:/data'], deploy: { placement: { constraints: [node.role == ${role}] } } }
volumes: { data: {} }
`,
  )
  await succeed('apply wiki.yml --yes')
  addRows(site.simulation, 'blog_data', ['tea'])
  await succeed('backup create wiki.yml --yes --backup good')
  return site
}

async function backUpDatabase(role = 'manager', spoil?: SimulationOptions['spoil']): Promise<void> {
  site = await operateOnce(`blog on a ${role}`, () => deployAndBackUp(role), spoil)
}

async function giveUpManager(): Promise<void> {
  site = await operateOnce('blog without its manager', async () => {
    await backUpDatabase()
    powerOff(site.simulation, 'm1')
    await succeed(GIVE_UP)
    return site
  })
}

it('the database stays down from the loss of its manager until the advised restore, and then the node is retired', async () => {
  await giveUpManager()
  expect(isServed()).toBe(false)
  const { code, text, next } = await run('status wiki.yml')
  expect([code, next]).toEqual([11, ['runbook repair wiki.yml']])
  expect(await site.adviseByHand()).toEqual([`runbook ${RESTORE}`])
  expect(text).not.toMatch(/gone for good|Replace m1/)
  await run('apply wiki.yml --yes --without m1')
  expect(isServed()).toBe(false)
  expect(await succeed(RESTORE)).toMatch(/replace manager m1.* Then make a new backup/)
  expect(listRows(site.simulation, 'blog_data')).toEqual(['tea'])

  expect(await succeed('backup create wiki.yml --dry-run')).toMatch(/RB0524.*help: first bring the swarm to/)
  const retire = 'remove it from `hosts` and the member lists, and add'
  expect((await run('status wiki.yml')).text).toContain(`${retire} \`absent: { nodes: [m1] }\``)
  expect((await run('reset wiki.yml --dry-run')).text).toContain(`${retire} its name to \`absent.nodes\``)
  edit(' m1: 192.0.2.1,', '')
  edit('[m1, m2, m3], workers: [w1, w2] }', '[w2, m2, m3], workers: [w1] }\nabsent: { nodes: [m1] }')
  await succeed('apply wiki.yml --yes')
  await succeed('status wiki.yml')
})

it('the database stays down through worker-loss and `absent`', async () => {
  await backUpDatabase('worker')
  powerOff(site.simulation, 'w1')
  await run('recover worker-loss wiki.yml --give-up w1 --yes')
  expect(isServed()).toBe(false)
  edit('[w1, w2] }', '[w2] }\nabsent: { nodes: [w1] }')
  expect((await run('apply wiki.yml --yes --without w1')).code).toBe(12)
  edit(' w1: 192.0.2.4,', '')
  expect((await run('apply wiki.yml --yes')).code).toBe(12)
  expect(isServed()).toBe(false)
  const [restore = ''] = await site.adviseByHand()
  await succeed(restore.replace('runbook ', ''))
  expect(listRows(site.simulation, 'blog_data')).toEqual(['tea'])
})

it('a trial needs the dead node neither before nor after the restore, unless its service has other mounts there', async () => {
  await giveUpManager()
  const otherMount = ", '/srv/settings:/settings:ro'"
  edit("'data:/data'", `$&${otherMount}`, 'blog.yml')
  expect((await run('backup trial wiki.yml --yes')).code).toBe(11)
  edit(otherMount, '', 'blog.yml')
  expect(await succeed('backup trial wiki.yml --yes')).toContain(': test-restored')
  expect(isServed()).toBe(false)
  await succeed(RESTORE)
  expect(await succeed('backup trial wiki.yml --yes')).toContain(': test-restored')
})

it('a backup whose trial cannot begin says that it is complete', async () => {
  await backUpDatabase('manager', connect => host => {
    if (existsSync(join(site.folder, 'backups/new/swarm.tar'))) powerOff(site.simulation, host.name)
    return connect(host)
  })
  edit('trial: false', 'trial: true')
  const { code, text } = await run('backup create wiki.yml --yes --backup new')
  expect(code, text).toBe(11)
  expect(text).toMatch(/backup new is complete, but(?!.*nothing was changed)/)
  expect(text).toContain('runbook backup trial wiki.yml --backup new')
})

it('no recovery lets the wiped node join without its data, unless that loss is accepted', async () => {
  await backUpDatabase()
  expect(await succeed('status wiki.yml --verbose')).toContain('ok volume blog_data m1')
  site.reinstall(['m1'])
  const recover = 'recover swarm-manager-loss wiki.yml --yes'
  const { code, text } = await run(recover)
  expect([code, isServed()], text).toEqual([12, false])
  expect(text).toMatch(/RB1443.*`runbook restore wiki.yml --backup good` brings it back/)
  await succeed('restore wiki.yml --backup good --dry-run')
  appendFileSync(join(site.folder, 'wiki.yml'), 'accept: [{ code: RB1443, reason: test data }]\n')
  await succeed(recover)
})

it('a swarm without a leader warns of its wiped node, and the advice brings the data back', async () => {
  await backUpDatabase()
  site.reinstall(['m1', 'm2'])
  const recover = 'recover swarm-quorum-loss wiki.yml'
  expect(await succeed(`${recover} --dry-run`)).toMatch(/warning\[RB1443].*blog_data.*--give-up m1,m2/)
  await succeed(`${recover} --give-up m1,m2 --yes`)
  expect(isServed()).toBe(false)
  const [restore = ''] = await site.adviseByHand()
  await succeed(restore.replace('runbook ', ''))
  expect(listRows(site.simulation, 'blog_data')).toEqual(['tea'])
})

it('a swarm without a leader does not warn of a volume that a node still has', async () => {
  await backUpDatabase('worker')
  site.reinstall(['m1', 'm2'])
  expect(await succeed('recover swarm-quorum-loss wiki.yml --dry-run')).not.toContain('RB1443')
})

it('a repair names the host and the backup set at once, and its two stages fit on one screen', async () => {
  await backUpDatabase()
  powerOff(site.simulation, 'm1')
  const refused = await site.type('runbook repair wiki.yml --yes', null)
  const command = 'runbook repair wiki.yml --give-up m1 --restore good --yes'
  expect(refused.text).toContain(`to agree: ${command}`)
  expect([refused.code, isServed()]).toEqual([19, false])
  expect(refused.lines.length, refused.lines.join('\n')).toBeLessThanOrEqual(10)

  const { code, text, lines } = await site.type(command, null)
  expect([code, listRows(site.simulation, 'blog_data')], text).toEqual([0, ['tea']])
  expect(text).toMatch(/declares m1 lost.*RB1442.*Stage 2.*is left behind: .*interrupts: Stop blog_db/)
  expect(lines.length, lines.join('\n')).toBeLessThanOrEqual(35)
})

it('an upgrade leads the database back to a restored copy that the swarm has forgotten', async () => {
  await backUpDatabase('worker')
  const swarmOfStaleManager = structuredClone(site.simulation.shared)
  site.simulation.clockMs += 60_000
  await succeed(`${RESTORE} --to w2`)
  Object.assign(site.simulation.shared, swarmOfStaleManager)
  expect((await run('status wiki.yml')).text).toContain('is on w2, but its service runs on w1')
  edit('node.role == worker', 'node.hostname == w2', 'blog.yml')
  edit("'26.1'", "'27.5'")
  expect(await succeed('apply wiki.yml --dry-run')).toMatch(/Upgrade Docker Engine.*adds node.hostname == w2/)
})
