import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { createBareSimulation } from '../../../src/os/bareHost.ts'
import { loadPlaybook } from '../../../src/playbook/read.ts'
import { operate } from './operated.ts'
import { acceptOpenRegistry } from '../../support/openRegistry.ts'

type Addresses = { readonly [name: string]: string }

/** Installs a cluster whose output `members` can be changed. A host with a new address gets a new machine. */
async function install(members: Addresses, sections: string) {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-hosts-from-'))
  const file = join(folder, 'hosts.json')
  const write = (value: Addresses): void => writeFileSync(file, JSON.stringify({ members: { value } }))
  write(members)
  const site = await operate(
    'shop',
    `runbook: 1\nname: shop\nhostsFrom: { file: ${file}, outputs: [members] }\n${sections}`,
  )
  onTestFinished(async () => {
    await site.close()
    rmSync(folder, { recursive: true })
  })
  expect(await site.type('runbook apply shop.yml --yes')).toMatchObject({ code: 0 })
  const change = (changed: Addresses): void => {
    write(changed)
    const { topology = site.topology } = loadPlaybook(join(site.folder, 'shop.yml'))
    for (const [name, machine] of Object.entries(createBareSimulation(topology).hosts))
      if (changed[name] !== members[name]) Object.assign(site.simulation.hosts, { [name]: machine })
  }
  return { ...site, change }
}

const SWARM = `hosts: { m1: 198.51.100.11 }
docker: { version: '20.10', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [m1], workers: [members] }`
const WORKERS = { w1: '198.51.100.31', w2: '198.51.100.32' }

it('removes no node that has left the file, and refuses a plan that was saved before', async () => {
  const { type, change } = await install(WORKERS, SWARM)
  change({ ...WORKERS, w3: '198.51.100.33' })
  expect((await type('runbook plan shop.yml --out plan.json')).text).toMatch(/join.* w3/i)
  change({ w1: WORKERS.w1 })
  expect((await type('runbook apply plan.json --yes')).code).toBe(13)
  expect((await type('runbook plan shop.yml --detailed-exitcode')).code).toBe(0)
  expect((await type('runbook plan shop.yml --prune')).text).toContain("Remove w2 from the swarm's node list")
})

it.each([
  ['the swarm', SWARM],
  [
    'the load balancer',
    `hosts: { lb1: 198.51.100.8 }
${acceptOpenRegistry()}registry: { hosts: [members], version: '2.8', secret: env:REGISTRY_SECRET }
storage: { kind: nfs, url: 'nfs://198.51.100.40/export/registry' }
loadBalancer: { kind: haproxy, hosts: [lb1], registry: { name: registry.example.com } }`,
  ],
])('says that a machine was replaced if %s knows its old address', async (knownBy, sections) => {
  const { type, change } = await install(WORKERS, sections)
  change({ ...WORKERS, w2: '198.51.100.42' })
  const { code, text } = await type('runbook apply shop.yml --yes')
  expect(text).toContain(
    `w2 is treated as a replaced machine: its address is now 198.51.100.42, but ${knownBy} still has 198.51.100.32`,
  )
  expect(text).not.toContain('w1 is treated as')
  expect(code, text).toBe(0)
  expect((await type('runbook plan shop.yml')).text).not.toContain('RB0247')
})
