import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { forgetSetValues } from '../../../src/adapters/terminal/setValues.ts'
import { getOsState } from '../../../src/os/bareHost.ts'
import { addRows, listRows } from '../../../src/workflow/sandbox/dataClient.ts'
import {
  editFile,
  editPlaybook,
  type Operated,
  operateInstalled,
  operateOnce,
  rewritePlaybook,
  succeed,
} from './operated.ts'
import { interceptCommands } from './wrapSessions.ts'
import { listStore } from '../../support/folders.ts'

const SWARM = `runbook: 1
name: site
hosts: { m1: 198.51.100.11, m2: 198.51.100.12, m3: 198.51.100.13 }
docker: { version: '26.1', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [m1, m2, m3] }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, stopEngine: false }
`
const STACK = `vars: { tag: '1' }
stacks:
  shop:
    files: [shop.yml]
    variables: { TAG: '\${{ vars.tag }}' }
    keep: { variables: [TAG] }
    client: 'true'
    beforeRelease: { web: bin/migrate }
    volumes: { orders: { database: postgresql } }
`
const COMPOSE = `version: '3.8'
services:
  web: { image: 'shop:\${TAG}' }
  worker: { image: 'shop:\${TAG}' }
  db: { image: 'postgres:16', volumes: ['orders:/var/lib/postgresql/data'], deploy: { placement: { constraints: [node.hostname == m3] } } }
volumes: { orders: {} }
`

async function openShop(injectFaults?: Parameters<typeof operateOnce>[2]): Promise<Operated> {
  const shop = await operateOnce(
    'a shop with a client',
    async () => {
      const site = await operateInstalled('site', SWARM)
      writeFileSync(join(site.folder, 'shop.yml'), COMPOSE)
      rewritePlaybook(site, text => text + STACK)
      await succeed(site, 'runbook apply site.yml --yes')
      addRows(site.simulation, 'shop_orders', ['tea'])
      await succeed(site, 'runbook backup create site.yml --yes')
      return site
    },
    injectFaults,
  )
  onTestFinished(shop.close)
  return shop
}

const read = async (site: Operated, line: string) => (await site.type(`runbook ${line}`)).text

it('is down, and fails a release and its rollback, while the client fails', async () => {
  onTestFinished(forgetSetValues)
  const site = await openShop()
  editPlaybook(site, "'true'", "'false'")
  expect(await read(site, 'status site.yml')).toMatch(
    /^site: DOWN.*client check of stack shop fails: exit code 1/,
  )
  expect((await site.type('runbook apply site.yml --only shop --set tag=2 --yes')).code).toBe(15)
  expect((await site.type('runbook rollback site.yml --stack shop --yes')).code).toBe(15)
})

it('is said by a plan to be unserved only if its request has failed', async () => {
  const site = await openShop()
  expect(await read(site, 'plan site.yml')).not.toContain('does not answer its clients')
  editPlaybook(site, "'true'", "'false'")
  expect(await read(site, 'plan site.yml')).toMatch(
    /warning: a service does not answer its clients.* stack shop/,
  )
})

it('warns of a disk, and speaks only of tasks without a client', async () => {
  const site = await openShop()
  editPlaybook(site, "client: 'true'", '')
  getOsState(site.simulation, 'm2').freeDiskMb = 250
  expect(await read(site, 'status site.yml')).toMatch(
    /AT RISK. The swarm reports that the tasks are running.*250 MB.*prune-images/,
  )
  rewritePlaybook(site, text => `${text}minFreeDiskMb: 200\n`)
  expect(await read(site, 'status site.yml --format prometheus')).toMatch(
    /verdict="ok"} 1.*disk_free_bytes\S*m2\S* 262144000/,
  )
})

it('does not say that a silent host has no old image', async () => {
  const site = await openShop()
  Object.assign(site.simulation.hosts['m2'] ?? {}, { up: false })
  const { code, stdout } = await site.type('runbook prune-images site.yml --dry-run')
  expect([code, stdout]).toEqual([11, 'm1: no old image found\nm3: no old image found\n'])
})

it('warns before it prunes images while a release is unfinished', async () => {
  // The release's first command never ends, so the run stays in doubt and keeps the hosts.
  const site = await openShop(interceptCommands(() => ({ code: undefined, stdout: '', stderr: '' })))
  expect(await read(site, 'prune-images site.yml --dry-run')).not.toContain('warning')
  expect((await site.type('runbook apply site.yml --only shop --set tag=2 --yes')).code).toBe(17)
  expect(await read(site, 'prune-images site.yml --dry-run')).toMatch(
    /warning: m1: interrupted by run .* new images/,
  )
})

it('migrates restored data again, once', async () => {
  const site = await openShop()
  await succeed(site, 'runbook apply site.yml --only shop --set tag=2 --yes')
  expect(await read(site, 'restore site.yml --volume orders --yes-name site')).toContain(
    'must run again: `bin/migrate`',
  )
  expect(await read(site, 'repair site.yml --yes')).toMatch(/the command of shop_web: bin\/migrate.*site: ok/)
  await succeed(site, 'runbook plan site.yml --detailed-exitcode')
})

it('refuses to skip a migration, and changes the database before one that runs', async () => {
  const site = await openShop()
  expect(await site.type('runbook apply site.yml --only shop_worker --set tag=2 --yes')).toMatchObject({
    code: 12,
    text: expect.stringContaining('shop:2 is released without `bin/migrate`') as string,
  })
  editFile(site, 'shop.yml', 'postgres:16', 'postgres:16.1')
  expect(await read(site, 'plan site.yml --set tag=2')).toContain('first updates db')
  await succeed(site, 'runbook apply site.yml --set tag=2 --yes')
  await succeed(site, 'runbook rollback --yes')
  expect(await read(site, 'status site.yml')).toMatch(/db 16(?!\.)/)
})

it('stops the follower without the database, or names what stops', async () => {
  const site = await openShop()
  editPlaybook(site, 'stopEngine: false', 'stopEngine: true')
  expect(await read(site, 'backup create site.yml --dry-run')).toMatch(
    /Stop Docker and archive the swarm's state \S+ m2/,
  )
  editPlaybook(site, 'stopEngine: true', 'swarmHost: m3')
  expect(await read(site, 'backup create site.yml --dry-run')).toMatch(
    /interrupts.{0,30}shop_db.{0,30} on m3/,
  )
})

it('restores all hosts from a set without a raft log', async () => {
  const site = await openShop()
  const [set = ''] = listStore(join(site.folder, 'backups'))
  expect(readdirSync(join(site.folder, 'backups', set)).join()).not.toContain('swarm')
  site.reinstall(['m1', 'm2', 'm3'])
  await succeed(site, `runbook repair site.yml --yes --restore ${set}`)
  expect(JSON.stringify(listRows(site.simulation, 'shop_orders'))).toContain('tea')
})
