import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import { createBareHost } from '../../../src/os/bareHost.ts'
import { editFile, editPlaybook, type Operated, operate, operateOnce, succeed } from './operated.ts'

const SITE = `runbook: 1
name: site
hosts: { m1: 198.51.100.11 }
docker: { version: '26.1', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [m1] }
backup: { to: { directory: backups } }
`
const STACK = `stacks:
  shop:
    files: [shop.yml]
    volumes: { orders: { copy: true }, cache: { disposable: true } }
`
const COMPOSE = `version: '3.8'
services: { web: { image: 'web:1', volumes: ['orders:/orders', 'files:/files', 'cache:/cache'] } }
volumes: { orders: {}, files: {}, cache: {} }
`
const NEW_DRILL = 'runbook new drill --playbook site.yml --scenario backup --yes'
const DRILL = 'runbook drill run drill.yml --yes'

async function prepare(): Promise<Operated> {
  const site = await operate('site', SITE)
  writeFileSync(join(site.folder, 'shop.yml'), COMPOSE)
  writeFileSync(join(site.folder, 'site.yml'), SITE + STACK)
  await succeed(site, 'runbook apply site.yml --yes')
  await succeed(site, 'runbook backup create site.yml --yes --backup night')
  site.simulation.hosts['spare1'] = createBareHost('spare1', '203.0.113.201', { engine: '26.1.5' })
  return site
}

async function open(): Promise<Operated> {
  const site = await operateOnce('a stack and a spare host', prepare)
  onTestFinished(site.close)
  return site
}

describe("a drill is judged against production's playbook", () => {
  it('passes, and its report names the volumes that no backup covers', async () => {
    const site = await open()
    await succeed(site, NEW_DRILL)
    expect((await succeed(site, DRILL)).text).toContain('every objective met')
    const { stdout } = await succeed(site, 'runbook drill report --format json')
    expect((JSON.parse(stdout) as { findings: string[] }).findings.toSorted()).toEqual([
      'volume shop_cache is not in the backup (disposable)',
      'volume shop_files is not in the backup (the playbook does not list it)',
    ])
  })

  it.each([
    ['says that files and database are from different moments', '', 1],
    ['does not say so of a backup with a stop', ', stop: true', 0],
  ])('%s', async (_, stop, count) => {
    const site = await open()
    editFile(site, 'shop.yml', "'orders:/orders', ", '')
    editFile(site, 'shop.yml', '{ web:', "{ db: { image: 'postgres:17', volumes: ['orders:/orders'] }, web:")
    editPlaybook(
      site,
      'orders: { copy: true }',
      `orders: { database: postgresql }, files: { copy: true${stop} }`,
    )
    for (const command of [
      'runbook apply site.yml --yes',
      'runbook backup create site.yml --yes',
      NEW_DRILL,
      DRILL,
    ])
      await succeed(site, command)
    const { text } = await succeed(site, 'runbook drill report --format json')
    expect(text.match(/shop_files.*?shop_orders.*?different moments/g) ?? []).toHaveLength(count)
  })

  it.each([
    ['has it too', ''],
    ['leaves its stack out', 'stacks: null\n'],
  ])('fails if the set lacks a volume, and the spare playbook %s', async (_, more) => {
    const site = await open()
    editPlaybook(site, 'cache:', 'files: { copy: true }, cache:')
    await succeed(site, NEW_DRILL)
    editFile(site, 'spare.yml', /$/, more)
    const { code, text } = await site.type(DRILL)
    expect([code, text]).toEqual([exits.failed, expect.stringContaining('volume shop_files: FAILED')])
  })
})
