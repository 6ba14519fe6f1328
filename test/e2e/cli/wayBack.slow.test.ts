import { execSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { createBareSimulation } from '../../../src/os/bareHost.ts'
import { changeStores, emptyStores, powerOff } from '../../../src/simulated/faults/damage.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { captureIo } from './captureIo.ts'
import { editPlaybook, installForTest } from './operated.ts'

const BACKUP =
  'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { elsewhere: snapshots of the filer } }\n'

it('names a storage that is away first, although a move of the images waits', async () => {
  const site = await installForTest('dtr-ha', BACKUP)
  changeStores(site.simulation, { down: true })
  editPlaybook(
    site,
    /^storage:\n( {2}.*\n)+/m,
    'storage: { kind: nfs, url: nfs://198.51.100.41/export/new }\n',
  )
  editPlaybook(site, /^dtr:/m, 'dtr:\n  moveImages: true')
  powerOff(site.simulation, 'd1')
  const { text } = await site.type('runbook status dtr-ha.yml')
  expect(text).toMatch(/Repair the storage .* Also bring d1 back .* Then run `runbook repair dtr-ha.yml`. $/)
})

it('names the storage once a restore has failed at it, and does not begin again', async () => {
  const site = await installForTest('dtr-ha', BACKUP)
  await site.type('runbook backup create dtr-ha.yml --yes')
  site.reinstall(['d1', 'd2', 'd3'])
  changeStores(site.simulation, { down: true })
  expect((await site.type('runbook repair dtr-ha.yml')).text).toMatch(/Repair the storage .* Then run `runb/)
  expect((await site.type('runbook repair dtr-ha.yml')).text).not.toContain('Stage 1')
})

it('asks for a pull, and then for a repair, if an older checkout is in the way', async () => {
  const site = await installForTest('swarm-ha')
  const git = (line: string) =>
    execSync(`git -c user.name=t -c user.email=t@example.com ${line}`, { cwd: site.folder })
  for (const line of ['init -q', 'add swarm-ha.yml', 'commit -qm first']) git(line)
  editPlaybook(site, /workers: \[/, 'workers: [w9, ')
  editPlaybook(site, /^hosts:\n/m, 'hosts:\n  w9: { address: 198.51.100.99 }\n')
  git('commit -qam second')
  const { topology } = await loadValidPlaybook('swarm-ha.yml', captureIo(site.folder).io)
  Object.assign(site.simulation.hosts, { w9: createBareSimulation(topology).hosts['w9'] })
  await site.type('runbook apply swarm-ha.yml --yes')
  git('checkout -q HEAD~1')
  for (const host of ['m2', 'm3']) powerOff(site.simulation, host)
  const { text, next } = await site.type('runbook status swarm-ha.yml')
  expect(text).toMatch(/Run `git pull`, since .* Also bring m2, m3 back .* Then run `runbook repair swarm-ha/)
  expect(next).toEqual([])
})

it('does not say that newer data is lost, if a restore only adds images', async () => {
  const site = await installForTest(
    'registry-ha',
    'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }\n',
  )
  await site.type('runbook backup create registry-ha.yml --yes')
  emptyStores(site.simulation)
  const { text } = await site.type('runbook repair registry-ha.yml --yes', 'no')
  expect(text).toMatch(
    /This adds the images of backup \S+ \(made \d+ min ago\) to the storage; newer tags are kept/,
  )
})
