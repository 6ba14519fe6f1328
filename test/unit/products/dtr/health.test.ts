import { expect, it } from 'vitest'
import { ensureEngineState } from '../../../../src/simulated/state/docker.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import {
  setSimulatedStore,
  getSimulatedHostStorage,
  getSimulatedStore,
} from '../../../../src/simulated/state/storage.ts'
import { sha256Hex } from '../../../../src/plan/canonical.ts'
import { getSimulatedUcp } from '../../../../src/simulated/state/ucp.ts'
import { type Margin, computeQuorumMargins } from '../../../../src/plan/quorum.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { findRecipes, sayRemedies } from '../../../support/remedies.ts'
import { built } from '../../procedures/recover/onSimulator.ts'
import { setEngineInactive } from '../rawDamage.ts'
import { healthOf } from '../../../support/members.ts'

const cluster = await built('dtr-ha')

const URL = 'nfs://198.51.100.40/export/dtr'

/** What `status` says of the registry after something has happened, and what an apply would be told. */
async function after(change: (simulation: Simulation) => void): Promise<{
  readonly state: string
  readonly verdict: readonly string[]
  readonly recipe: string
  readonly fits: readonly string[]
  readonly codes: readonly string[]
  readonly database: Margin | undefined
}> {
  const simulation = structuredClone(cluster.setup.simulation)
  change(simulation)
  const { topology } = cluster
  const { facts, findings, plan } = await cluster.observe(simulation, products)
  const database = computeQuorumMargins(plan.quorums, facts)['DTR database']
  const { state, verdict } = healthOf('DTR', topology, facts)
  const recipe = sayRemedies({ topology, facts, lost: [] })
  const fits = findRecipes({ topology, facts, lost: [] }).map(({ name }) => name)
  return { state, verdict, recipe, fits, codes: findings.map(({ code }) => code), database }
}

const cutOff = (simulation: Simulation, host: string): void => {
  const found = simulation.hosts[host]
  if (found) found.state['storage'] = { ...getSimulatedHostStorage(simulation, host), cutOff: true }
}

it.each<[string, string, (simulation: Simulation) => void]>([
  [
    'every replica',
    'unwell',
    simulation => setSimulatedStore(simulation, URL, { ...getSimulatedStore(simulation, URL), down: true }),
  ],
  [
    'two of three',
    'unwell',
    simulation => {
      cutOff(simulation, 'd2')
      cutOff(simulation, 'd3')
    },
  ],
  [
    'one',
    'degraded',
    simulation => {
      cutOff(simulation, 'd2')
    },
  ],
])('sends nobody to drop members where the storage is away for %s', async (_, word, change) => {
  const output = await after(change)
  expect(output).toMatchObject({ state: 'degraded', verdict: [word], fits: ['storage-loss'] })
  expect(output.recipe).toMatch(/^repair the storage[^]* recover storage-loss/)
  expect(output.codes).not.toContain('RB0891')
  expect(output.database).toEqual({ up: 3, members: 3, spare: 1 })
})

const withoutContainers = (simulation: Simulation, hosts: readonly string[]): void => {
  for (const host of hosts) {
    const { containers } = ensureEngineState(simulation, host)
    for (const name of Object.keys(containers))
      if (name.startsWith('dtr-')) Reflect.deleteProperty(containers, name)
  }
}

it('does not take a registry for one that never was while its volumes are there', async () => {
  const output = await after(simulation => {
    withoutContainers(simulation, ['d1', 'd2', 'd3'])
  })
  expect(output).toMatchObject({ state: 'lost', verdict: ['lost majority'], fits: ['dtr-majority-loss'] })
  // No empty one is installed in its place.
  expect(output.codes).toContain('RB0891')
})

it.each<[string, (simulation: Simulation) => void]>([
  [
    'do not answer',
    simulation => {
      for (const host of ['d1', 'd2', 'd3']) Object.assign(simulation.hosts[host] ?? {}, { up: false })
    },
  ],
  [
    'answer without their engines',
    simulation => {
      for (const host of ['d1', 'd2', 'd3']) setEngineInactive(simulation, host)
    },
  ],
  [
    'do not answer but for one without containers',
    simulation => {
      withoutContainers(simulation, ['d3'])
      for (const host of ['d1', 'd2']) Object.assign(simulation.hosts[host] ?? {}, { up: false })
    },
  ],
])('cannot tell of a registry whose hosts %s', async (_, change) => {
  const output = await after(change)
  expect(output).toMatchObject({ state: 'unknown', verdict: ['could not tell'] })
  expect(output.recipe).not.toContain('install')
})

it('does not call a majority lost that it could not ask for', async () => {
  const output = await after(simulation => {
    const ucp = getSimulatedUcp(simulation)
    if (ucp) ucp.adminPasswordSha256 = sha256Hex('changed in UCP meanwhile')
  })
  expect(output).toMatchObject({ state: 'unknown', verdict: ['could not tell'] })
  expect(output.recipe).not.toContain('dtr-majority-loss')
  expect(output.codes).toContain('RB0854')
})
