import { expect, it } from 'vitest'
import { changeStores, emptyStores, powerOff, powerOn } from '../../../src/simulated/faults/damage.ts'
import { registryPaths } from '../../../src/products/registry/paths.ts'
import { installForTest } from './operated.ts'

it('does not repair a member that cannot start for lack of its marker', async () => {
  const site = await installForTest('registry-ha')
  emptyStores(site.simulation)
  powerOff(site.simulation, 'r2')
  powerOn(site.simulation, 'r2')
  const { code, text } = await site.type('runbook recover registry-member-loss registry-ha.yml --yes')
  expect(code, text).toBe(12)
  expect(text).toContain('cannot start on r2 without its test file')
})

it.each(['unit', 'config', 'unfinished'] as const)(
  'sees a wipe by the last old member, whatever has happened to its file: %s',
  async name => {
    const site = await installForTest('registry-ha')
    changeStores(site.simulation, { files: { 'team/new:1': `sha256:${'c'.repeat(64)}` } })
    site.reinstall(['r1', 'r2'])
    const { files = {} } = site.simulation.hosts['r3'] ?? {}
    if (name === 'unfinished') files[registryPaths.unfinished] = { content: '', mode: '0644' }
    else Reflect.deleteProperty(files, registryPaths[name])
    expect((await site.type('runbook plan registry-ha.yml')).text).toContain('storage was wiped or replaced')
  },
)
