import { expect, it } from 'vitest'
import { findRecipeByName } from '../../../../src/procedures/recover/recipes.ts'
import { storageLoss } from '../../../../src/procedures/recover/storageLoss.ts'
import { setSimulatedStore, getSimulatedStore } from '../../../../src/simulated/state/storage.ts'
import { built, errors, recovered } from './onSimulator.ts'

it('has the registry let go of a server before it gets one of another address, as the manual does', () => {
  const [line = ''] = storageLoss.outline.filter(entry => entry.includes('a new address'))
  const [first, second] = [line.indexOf('--nfs-storage-url ""'), line.indexOf('--nfs-storage-url URL')]
  expect(first).toBeGreaterThan(0)
  expect(second).toBeGreaterThan(first)
  expect(line.match(/--storage-migrated/g)).toHaveLength(2)
})

const URL = 'nfs://198.51.100.40/export/dtr'

it('stops at the storage with what hosts were told while it is away, and removes nobody for it', async () => {
  const cluster = await built('dtr-ha')
  const simulation = structuredClone(cluster.setup.simulation)
  setSimulatedStore(simulation, URL, { ...getSimulatedStore(simulation, URL), down: true })
  const { observation, run, argv } = await recovered(cluster, simulation, storageLoss)
  expect(errors(observation)).toEqual([])
  expect(run.outcome).toBe('failed')
  const failed = [...run.steps].filter(([, step]) => step.failure !== undefined)
  expect(failed.map(([id]) => id)).toEqual(['storage.mark@d1', 'storage.mark@d2', 'storage.mark@d3'])
  expect(JSON.stringify(failed)).toContain('Connection refused')
  expect(argv.join('\n')).not.toMatch(/emergency-repair|dtr:2\.7\.6 (remove|destroy|join)/)
  // Neither a member nor the majority is taken for lost.
  for (const name of ['dtr-replica-loss', 'dtr-majority-loss']) {
    const recipe = findRecipeByName(name)
    const refusal = errors(await cluster.observe(simulation, recipe?.products([]) ?? []))
    expect(refusal.join('\n'), name).toContain('RB0862')
  }
})
