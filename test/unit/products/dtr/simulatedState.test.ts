import { expect, it } from 'vitest'
import { getBlobStoreId, type SimulatedDtr } from '../../../../src/simulated/state/dtr.ts'
import { createBareSimulation } from '../../../../src/os/bareHost.ts'
import { example } from './onSimulator.ts'

it('tells the container of a new storage from the one that the simulated DTR uses', () => {
  const dtr: SimulatedDtr = {
    ...{ version: '2.7.6', image: '', externalHost: '', ca: '', members: {}, repositories: [], tags: {} },
    storage: { kind: 'swift', container: 'old' },
  }
  const simulation = createBareSimulation(example('dtr-ha'))
  expect(getBlobStoreId(simulation, dtr, '', { kind: 'swift', container: 'new' })).toBe('swift:new')
})
