import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { powerOff } from '../../../src/simulated/faults/damage.ts'
import { operate, operateOnce, rewritePlaybook, succeed } from './operated.ts'

const SWARM = `runbook: 1
name: site
hosts: { m1: 198.51.100.11, m2: 198.51.100.12, m3: 198.51.100.13, w1: 198.51.100.31, w2: 198.51.100.32 }
docker: { version: '26.1', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [m1, m2, m3], workers: [w1, w2] }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }
`
const STACK = 'stacks: { shop: { files: [shop.yml], volumes: { orders: { database: postgresql } } } }\n'
const COMPOSE = `version: '3.8'
services:
  web: { image: 'web:1', deploy: { replicas: 2 } }
  db:
    image: 'postgres:17'
    volumes: ['orders:/var/lib/postgresql/data']
    deploy: { placement: { constraints: [node.hostname == w2] } }
volumes: { orders: {} }
`
const REBOOT = `steps:
  - { name: Setting, hosts: worker, file: { path: /etc/x.conf, content: x } }
  - { name: Reboot, hosts: worker, reboot: {}, onChange: [Setting] }
`
const MOVES_TASKS = 'first moves the tasks of shop_web'

async function openSwarm(...offHosts: readonly string[]) {
  const prepare = async () => {
    const first = await operate('site', SWARM)
    writeFileSync(join(first.folder, 'shop.yml'), COMPOSE)
    rewritePlaybook(first, text => text + STACK)
    await succeed(first, 'runbook apply site.yml --yes')
    await succeed(first, 'runbook backup create site.yml --yes')
    rewritePlaybook(first, text => text + REBOOT)
    return first
  }
  const contacted = new Set<string>()
  const site = await operateOnce('unasked hosts', prepare, connect => host => {
    contacted.add(host.name)
    return connect(host)
  })
  onTestFinished(site.close)
  for (const host of offHosts) powerOff(site.simulation, host)
  return { site, contacted, run: async (line: string) => (await succeed(site, `runbook ${line}`)).text }
}

describe('a host that was not asked', () => {
  it.each(['--only w1', '--limit w1', '--without w2'])('has not lost its volume: %s', async flag => {
    const { run } = await openSwarm()
    expect(await run(`apply site.yml --yes ${flag}`)).not.toMatch(/RB1443|not answer|runbook restore/)
  })

  it.each(['--only m1,m2', '--without m3'])('may still have the swarm: %s', async flag => {
    const { site } = await openSwarm()
    site.reinstall(['m1', 'm2'])
    const { code, text } = await site.type(`runbook apply site.yml --yes ${flag}`)
    expect(code, text).toBe(12)
    expect(text).toContain('m3 was not queried')
    expect(text).not.toMatch(/no manager belongs|runbook restore/)
  })

  it('is lost if the operator tells `recover` so', async () => {
    const { run } = await openSwarm('w2')
    expect(await run('recover site.yml --without w2')).toContain('volume shop_orders')
  })
})

describe('the reboot of a selected worker', () => {
  it.each([
    ['m1', '--only w1'],
    ['m1', '--limit w1 --without m1'],
    ['m3', '--only w1'],
  ])('moves the tasks through another manager than %s, which is off: %s', async (host, flags) => {
    const { run } = await openSwarm(host)
    expect(await run(`plan site.yml ${flags} --out plan.json`)).toContain(MOVES_TASKS)
    await run('apply plan.json --yes')
  })

  it('contacts only one manager', async () => {
    const { run, contacted } = await openSwarm()
    await run('apply site.yml --only w1 --yes')
    expect([...contacted].sort()).toEqual(['m1', 'w1'])
  })

  it('passes over a manager that was wiped', async () => {
    const { site, run } = await openSwarm()
    site.reinstall(['m1'])
    expect(await run('plan site.yml --only w1')).toContain(MOVES_TASKS)
  })

  it('keeps the manager of its saved plan', async () => {
    const { run } = await openSwarm()
    await run('plan site.yml --only w1 --without m1 --out plan.json')
    await run('apply plan.json --yes')
  })

  it('only warns if no manager sees a leader', async () => {
    const { run } = await openSwarm('m1', 'm2')
    expect(await run('apply site.yml --only w1 --dry-run')).toContain('warning[RB1253] no manager reported')
  })
})
