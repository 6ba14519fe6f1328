import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { registryPaths } from '../../../src/products/registry/paths.ts'
import {
  emptyStores,
  powerOff,
  powerOn,
  replaceDisk,
  stopService,
} from '../../../src/simulated/faults/damage.ts'
import { getSwarms } from '../../../src/simulated/state/docker.ts'
import { type Operated, operate, operateInstalled, operateOnce, succeed } from './operated.ts'

const BACKUP = 'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }\n'
const NO_IMAGES =
  'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { elsewhere: snapshots of the filer } }\n'

async function installAndBackUp(name: string, more: string): Promise<Operated> {
  const site = await operateInstalled(name, more)
  await site.type(`runbook backup create ${name}.yml --yes`)
  return site
}

async function open(key: string, prepare: () => Promise<Operated>): Promise<Operated> {
  const site = await operateOnce(key, prepare)
  onTestFinished(site.close)
  return site
}

function openBackedUp(name: string, more: string): Promise<Operated> {
  return open(`${name}, backed up with ${more}`, () => installAndBackUp(name, more))
}

function edit({ folder, name }: Operated, from: string | RegExp, to: string): void {
  const path = join(folder, `${name}.yml`)
  const text = readFileSync(path, 'utf8')
  expect(text).toMatch(from)
  writeFileSync(path, text.replace(from, to))
}

function getWebImage({ simulation }: Operated): string | undefined {
  const [swarm] = Object.values(getSwarms(simulation))
  const services = Object.values(swarm?.stacks?.['shop']?.services ?? {})
  return services.find(({ spec }) => spec.Name === 'shop_web')?.spec.TaskTemplate.ContainerSpec.Image
}

/** Backs up release 1.27, deploys 1.28, and loses the manager while the checkout has `tag`. */
async function loseManagerAfterRelease(tag: string): Promise<Operated> {
  const site = await open('stack, released after its backup', async () => {
    const backedUp = await installAndBackUp('stack', BACKUP)
    edit(backedUp, 'tag: 1.27-alpine', 'tag: 1.28-alpine')
    await backedUp.type('runbook apply stack.yml --yes')
    return backedUp
  })
  edit(site, 'tag: 1.28-alpine', `tag: ${tag}`)
  site.reinstall(['m1'])
  return site
}

it('brings back a release from after the backup, if the playbook has it', async () => {
  const site = await loseManagerAfterRelease('1.28-alpine')
  const { code, text } = await site.type('runbook repair stack.yml')
  expect([code, getWebImage(site)], text).toEqual([0, 'nginx:1.28-alpine'])
  expect(text).not.toMatch(/release is lost|is waiting/)
})

it.each([
  ['an old checkout', '1.27-alpine', 'A restore rolled back a release: nginx:1.28-alpine'],
  ['a waiting edit', '1.29-alpine', 'A playbook edit is waiting: stacks.shop'],
])('names the release that a restore loses with %s', async (_, tag, notice) => {
  const site = await loseManagerAfterRelease(tag)
  expect((await site.type('runbook repair stack.yml --yes', null)).text).toMatch(
    /A release is lost: the image of shop_web changes from nginx:1.28-alpine to nginx:1.27-alpine\. You have not confirmed that/,
  )
  const { code, text } = await site.type('runbook repair stack.yml')
  expect([code, getWebImage(site)], text).toEqual([0, 'nginx:1.27-alpine'])
  expect((await site.type('runbook status stack.yml')).text).toContain(notice)
  edit(site, `tag: ${tag}`, 'tag: 1.28-alpine')
  await site.type('runbook apply stack.yml --yes')
  expect((await site.type('runbook status stack.yml')).text).not.toContain('is waiting')
})

it.each([[[]], [['r2']]])('gives serving members no waiting user in a restore; wiped: %j', async wiped => {
  const site = await openBackedUp('registry-ha', BACKUP)
  const readUsers = () =>
    ['r1', 'r3'].map(host => site.simulation.hosts[host]?.files[registryPaths.users]?.content)
  const before = readUsers()
  edit(site, 'ci: env:', 'bob: env:')
  emptyStores(site.simulation)
  site.reinstall(wiped)
  const { code, text } = await site.type('runbook repair registry-ha.yml')
  expect(readUsers(), text).toEqual(before)
  expect(text).toMatch(/a repaired host gets registry.users .*A playbook edit is waiting: registry.users/)
  expect(code, text).toBe(0)
})

it('restores UCP while an edit of the storage waits', async () => {
  const site = await openBackedUp('dtr-ha', NO_IMAGES)
  edit(site, '198.51.100.40', '198.51.100.41')
  for (const host of ['m1', 'm2', 'm3']) replaceDisk(site.simulation, host)
  expect((await site.type('runbook status dtr-ha.yml')).text).toContain('A playbook edit is waiting: storage')
  const { code, text } = await site.type('runbook repair dtr-ha.yml')
  expect(text).toMatch(/The repair is done.*A playbook edit is waiting: storage/)
  expect(code, text).toBe(0)
})

it('restores the images without a member that is off', async () => {
  const site = await openBackedUp('registry-ha', BACKUP)
  emptyStores(site.simulation)
  powerOff(site.simulation, 'r2')
  const { text } = await site.type('runbook repair registry-ha.yml')
  expect(text).toContain('tags can be pulled')
})

it.each(['m1', 'm3'])('restores a volume onto %s while the only worker is off', async manager => {
  const site = await operate('shop/production', '')
  onTestFinished(site.close)
  edit(site, 'managers: [m1, m2, m3]', 'managers: [m1]\n  workers: [m2]')
  await succeed(site, 'runbook apply shop/production.yml --yes')
  await succeed(site, 'runbook backup create shop/production.yml --yes')
  site.reinstall(['m1'])
  edit(site, 'managers: [m1]', `managers: [${manager}]`)
  if (manager !== 'm1') edit(site, /^ {2}m1:.*\n/m, '')
  powerOff(site.simulation, 'm2')
  const { text } = await site.type('runbook repair shop/production.yml', 'shop')
  expect(text).toMatch(
    /Stage 1: restore .* shop_orders .* AT RISK\. The swarm reports that the tasks are running/,
  )
  powerOn(site.simulation, 'm2')
  await succeed(site, 'runbook repair shop/production.yml --yes')
  expect((await site.type('runbook status shop/production.yml')).text).not.toContain('m2')
})

it('advises no new installation while a silent manager may still have the cluster', async () => {
  const site = await openBackedUp('dtr-ha', NO_IMAGES)
  site.reinstall(['m2', 'm3', 'd1', 'd2', 'd3', 'w1', 'w2'])
  powerOff(site.simulation, 'm1')
  const { text, next } = await site.type('runbook status dtr-ha.yml')
  expect(text).toContain('Bring m1 back')
  expect(next.join()).not.toContain('apply')
})

it('starts the managers, rebuilds DTR and joins its wiped hosts in one repair', async () => {
  const site = await operateInstalled('dtr-ha', '')
  onTestFinished(site.close)
  for (const host of ['m1', 'm2']) stopService(site.simulation, host, 'docker')
  site.reinstall(['d1', 'd2'])
  const { code, text } = await site.type('runbook repair dtr-ha.yml')
  expect(code, text).toBe(0)
  expect(text).not.toContain('The stage has stopped')
})
