// A restore onto other machines, when the stack needs something that neither the playbook nor the registry has.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { createBareHost } from '../../../src/os/bareHost.ts'
import { getSwarms } from '../../../src/simulated/state/docker.ts'
import { addRows, listRows } from '../../../src/workflow/sandbox/dataClient.ts'
import { editPlaybook, type Operated, operateInstalled, rewritePlaybook, succeed } from './operated.ts'

const SWARM = `runbook: 1
name: site
hosts: { m1: 198.51.100.11 }
docker: { version: '26.1', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [m1] }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }
`
const STACK = 'stacks: { shop: { files: [shop.yml], volumes: { orders: { database: postgresql } } } }\n'
const COMPOSE = `version: '3.8'
services: { db: { image: 'postgres:16', networks: [proxy], volumes: ['orders:/var/lib/postgresql/data'] } }
networks: { proxy: { external: true } }
volumes: { orders: {} }
`
const PROXY = {
  Driver: 'overlay',
  Attachable: false,
  Internal: true,
  Options: { encrypted: '' },
  IPAM: { Config: [{ Subnet: '10.9.0.0/24' }] },
}
const [OLD, NEW] = [`sha256:${'a'.repeat(64)}`, `sha256:${'b'.repeat(64)}`]

/** Backs up a shop whose network was made by hand, and replaces its machine by one with another name. */
async function loseShop(): Promise<Operated> {
  const site = await operateInstalled('site', SWARM)
  onTestFinished(site.close)
  const { simulation } = site
  Object.assign(simulation.shared, { knowsAllNetworks: true, images: { 'postgres:16': OLD } })
  Object.assign(Object.values(getSwarms(simulation))[0] ?? {}, { sharedNetworks: { proxy: PROXY } })
  writeFileSync(join(site.folder, 'shop.yml'), COMPOSE)
  rewritePlaybook(site, text => text + STACK)
  await succeed(site, 'runbook apply site.yml --yes')
  addRows(simulation, 'shop_orders', ['tea'])
  await succeed(site, 'runbook backup create site.yml --yes')
  Object.assign(simulation.hosts['m1'] ?? {}, { up: false })
  editPlaybook(site, /\bm1\b/g, 'n1')
  editPlaybook(site, '100.11', '101.11')
  simulation.hosts['n1'] = createBareHost('n1', '198.51.101.11', { engine: '26.1.5' })
  return site
}

it('a new swarm gets the external network that was made by hand, with its settings', async () => {
  const site = await loseShop()
  const { text } = await succeed(site, 'runbook restore site.yml --yes-name site')
  expect(text).not.toMatch(/RB1314|will not have network/)
  expect(Object.values(getSwarms(site.simulation)).map(swarm => swarm.sharedNetworks)).toMatchObject([
    { proxy: PROXY },
    { proxy: PROXY },
  ])
})

it("a repair goes on with the playbook's release if the registry has dropped the set's image", async () => {
  const site = await loseShop()
  site.simulation.shared['images'] = { 'postgres:16': NEW, [`postgres:16@${OLD}`]: 'missing' }
  expect((await succeed(site, 'runbook repair site.yml')).text).toMatch(
    /No such image.*Stage 2.*Deploy stack shop/,
  )
  expect(listRows(site.simulation, 'shop_orders')).toEqual(['tea'])
  expect((await succeed(site, 'runbook plan site.yml')).text).toContain('no changes')
})

it('status says that the stack is down if the restored release keeps crashing', async () => {
  const site = await loseShop()
  site.simulation.shared['images'] = { 'postgres:16': NEW, [`postgres:16@${OLD}`]: 'crashing' }
  const { code, text } = await site.type('runbook repair site.yml')
  expect([code, text]).toEqual([15, expect.stringContaining('site: DOWN')])
})
