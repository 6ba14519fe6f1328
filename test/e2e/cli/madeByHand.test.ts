// A new swarm gets back the services, networks and configs that no playbook has.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { createBareHost } from '../../../src/os/bareHost.ts'
import { findPin } from '../../../src/products/stacks/pin.ts'
import { findService } from '../../../src/simulated/serviceRequests.ts'
import { findSwarmOfHost, getSwarms } from '../../../src/simulated/state/docker.ts'
import { addRows, listRows } from '../../../src/workflow/sandbox/dataClient.ts'
import {
  editPlaybook,
  type Operated,
  operateInstalled,
  operateOnce,
  rewritePlaybook,
  succeed,
} from './operated.ts'

const SWARM = `runbook: 1
name: site
hosts: { m1: 198.51.100.11, w1: 198.51.100.21 }
docker: { version: '26.1', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [m1], workers: [w1] }
backup: { to: { directory: backups } }
accept: [{ code: RB0523, reason: test data }, { code: RB0527, volume: tools_pages, reason: test data }]
`
const TOOLS = `version: '3.8'
services:
  proxy: { image: 'traefik:3', configs: [routes], environment: { PASSWORD: hand-Pa55 } }
  mail: { image: mail, secrets: [token] }
  wiki: { image: wiki, volumes: ['pages:/pages'], deploy: { placement: { constraints: [node.role == worker] } } }
configs: { routes: { external: true } }
secrets: { token: { external: true } }
volumes: { pages: {} }
`
let site: Operated
const getNewSwarm = () => findSwarmOfHost(site.simulation, 'n1')?.swarm ?? expect.fail('no swarm')
const findSpec = (name: string) => findService(getNewSwarm(), `tools_${name}`)?.spec
const run = (command: string) => site.type(`runbook ${command}`)

beforeEach(async () => {
  site = await operateOnce('a swarm with tools that were made by hand', async () => {
    const old = await operateInstalled('site', SWARM)
    Object.assign(Object.values(getSwarms(old.simulation))[0] ?? {}, {
      configs: { routes: 'a: b' },
      secrets: ['token'],
    })
    writeFileSync(join(old.folder, 'tools.yml'), TOOLS)
    rewritePlaybook(
      old,
      text =>
        `${text}stacks: { tools: { files: [tools.yml], volumes: { pages: { elsewhere: copied by hand } } } }\n`,
    )
    await succeed(old, 'runbook apply site.yml --yes')
    addRows(old.simulation, 'tools_pages', ['home'])
    rewritePlaybook(old, () => SWARM)
    const { text } = await succeed(old, 'runbook backup create site.yml --yes --backup night')
    expect(text).toMatch(/RB0592.*not bring back secret token, service tools_mail, service tools_wiki \(/)
    return old
  })
})
afterEach(() => site.close())

function replaceManager(): void {
  Object.assign(site.simulation.hosts['m1'] ?? {}, { up: false })
  editPlaybook(site, /\bm1\b/g, 'n1')
  editPlaybook(site, '100.11', '101.11')
  site.simulation.hosts['n1'] = createBareHost('n1', '198.51.101.11', { engine: '26.1.5' })
}

it('keeps the specs out of the files that are not encrypted', () => {
  const read = (file: string) => readFileSync(join(site.folder, 'backups/night', file), 'utf8')
  expect(read('papers.tar')).toContain('hand-Pa55')
  expect(read('set.json')).not.toContain('hand-Pa55')
})

it('brings back what it can, and is at risk until the rest exists', async () => {
  replaceManager()
  const repair = await run('repair site.yml --yes --restore night')
  expect([repair.code, repair.text]).toEqual([
    21,
    expect.stringContaining('will not have secret token, service tools_mail'),
  ])
  expect(repair.text).toMatch(
    /comes back: the swarm, re-created from the playbook, with the manually created objects \(config routes, network tools_default, service tools_proxy and 1 more\)/,
  )
  expect(repair.text).not.toContain('hand-Pa55')
  expect(getNewSwarm()).toMatchObject({ configs: { routes: 'a: b' }, sharedNetworks: { tools_default: {} } })
  expect(findSpec('proxy')?.TaskTemplate.ContainerSpec.Env).toEqual(['PASSWORD=hand-Pa55'])
  expect(findPin(findSpec('wiki') ?? expect.fail('no wiki'))).toBe('w1')
  site.simulation.clockMs += 60_000
  expect([listRows(site.simulation, 'tools_pages'), findSpec('mail')]).toEqual([['home'], undefined])

  await succeed(site, 'runbook apply site.yml --yes')
  await run('backup create site.yml --yes')
  expect((await run('status site.yml')).text).toMatch(
    /AT RISK.*is missing secret token, service tools_mail.*--backup night/,
  )
  getNewSwarm().secrets = ['token']
  const { text } = await succeed(site, 'runbook restore site.yml --backup night --yes-name site')
  expect(text).toContain('comes back: manually created objects')
  expect(findSpec('mail')).toBeDefined()
  await succeed(site, 'runbook backup create site.yml --yes')
  // What has come back may be removed again.
  Reflect.deleteProperty(getNewSwarm().configs, 'routes')
  await succeed(site, 'runbook status site.yml')
})

it('starts no service without its volume, and is ok once that is accepted', async () => {
  replaceManager()
  site.reinstall(['w1'])
  const { code, text } = await run('restore site.yml --yes-name site')
  expect([code, text]).toEqual([21, expect.stringContaining('tools_wiki (no node has volume tools_pages)')])
  expect(findSpec('wiki')).toBeUndefined()
  editPlaybook(site, 'accept: [', 'accept: [{ code: RB0594, reason: not needed }, ')
  await succeed(site, 'runbook backup create site.yml --yes')
  await succeed(site, 'runbook status site.yml')
})

it('starts no such service in a copy', async () => {
  const copy = SWARM.replace('name: site', 'name: copy')
    .replace(/hosts: .*/, 'hosts: { n1: 198.51.101.11 }')
    .replace(/swarm: .*\nbackup: .*\naccept: .*/, 'swarm: { managers: [n1] }')
  writeFileSync(join(site.folder, 'copy.yml'), copy)
  site.simulation.hosts['n1'] = createBareHost('n1', '198.51.101.11', { engine: '26.1.5' })
  const { text } = await succeed(site, 'runbook restore copy.yml --from site.yml --yes-name copy')
  expect(text).toContain("service tools_proxy (a restored copy must not do the original cluster's work)")
  expect([findSpec('proxy'), getNewSwarm().configs]).toEqual([undefined, { routes: 'a: b' }])
})
