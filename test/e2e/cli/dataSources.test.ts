import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { isOriginalCopyOrRestoredSince } from '../../../src/diagnosis/volumes.ts'
import { addRows, listRows } from '../../../src/workflow/sandbox/dataClient.ts'
import type { SimulationOptions } from '../../support/simulatedCluster.ts'
import { installForTest, operate, succeed } from './operated.ts'
import { interceptCommands } from './wrapSessions.ts'

/** Notes `SCRIPT on HOST` for each script that changes or saves something. */
function noteScripts(notes: string[]): SimulationOptions['spoil'] {
  return interceptCommands((line, host) => {
    notes.push(`${line.argv[3]} on ${host.name}`)
    return undefined
  })
}

it('takes the dump of a service from its leader', async () => {
  const playbook = `runbook: 1
name: site
hosts: { e1: 198.51.100.1, e2: 198.51.100.2, e3: 198.51.100.3 }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }
services:
  kv: { healthy: kv-health, leader: kv-leads, data: { dump: kv-dump, load: kv-load } }
steps: [{ name: kv package, package: kv-server }, { name: kv service, service: kv }]`
  const site = await installForTest('site', playbook)
  site.simulation.shared['leader of kv'] = 'e2'
  const { text } = await succeed(site, 'runbook backup create site.yml --dry-run')
  expect(text).toMatch(/Dump service kv (on )?e2/)
})

it("bars a manager's volumes before its restored swarm can start their tasks", async () => {
  const notes: string[] = []
  const site = await operate('volumes', '', noteScripts(notes))
  onTestFinished(site.close)
  const compose = join(site.folder, 'files/orders/compose.yml')
  writeFileSync(compose, readFileSync(compose, 'utf8').replace('node.hostname == w1', 'node.hostname == m1'))
  await succeed(site, 'runbook apply volumes.yml --yes')
  addRows(site.simulation, 'shop_orders', ['order'])
  await succeed(site, 'runbook backup create volumes.yml --yes')
  site.reinstall(['m1', 'w1', 'w2'])
  await succeed(site, 'runbook restore volumes.yml --yes-name volumes')
  expect(notes.filter(note => /-bar |-restore-plain-swarm /.test(note))).toEqual([
    'runbook-volume-bar on m1',
    'runbook-restore-plain-swarm on m1',
  ])
  expect(listRows(site.simulation, 'shop_orders')).toEqual(['order'])
})

it('takes a restored copy for the recorded one only if it is later', () => {
  const restored = { name: 'db', born: 100, isFilled: true, isRestored: true } as const
  expect([99, 100, 101].map(recorded => isOriginalCopyOrRestoredSince(restored, recorded))).toEqual([
    true,
    true,
    false,
  ])
})
