import { beforeAll, expect, it } from 'vitest'
import { ensureEngineState } from '../../../src/catalog/docker/estate.ts'
import { dtrHealth } from '../../../src/catalog/dtr/health.ts'
import { products } from '../../../src/catalog/index.ts'
import { getOsState } from '../../../src/catalog/os/bareHost.ts'
import { findMatchingRecipes } from '../../../src/catalog/recover/index.ts'
import { setStore, getStorageHost, getStore } from '../../../src/catalog/storage/state.ts'
import { sha256 } from '../../../src/catalog/ucp/modelBootstrapper.ts'
import { getSimulatedUcp } from '../../../src/catalog/ucp/estate.ts'
import { type Margin, computeMargins } from '../../../src/plan/quorum.ts'
import type { Estate } from '../../../src/twin/estate.ts'
import { type Built, built } from '../recover/onTwin.ts'

let cluster: Built
beforeAll(async () => {
  cluster = await built('dtr-ha')
})

const URL = 'nfs://198.51.100.40/export/dtr'

/** What `status` says of the registry after something has happened, and what an apply would be told. */
async function after(change: (estate: Estate) => void): Promise<{
  readonly state: string
  readonly verdict: readonly string[]
  readonly recipe: string
  readonly fits: readonly string[]
  readonly codes: readonly string[]
  readonly database: Margin | undefined
}> {
  const estate = structuredClone(cluster.stage.estate)
  change(estate)
  const { topology } = cluster
  const { facts, findings, plan } = await cluster.look(estate, products)
  const database = computeMargins(plan.quorums, facts)['DTR database']
  const { state, verdict, recipe = '' } = dtrHealth(topology, facts)
  const fits = findMatchingRecipes({ topology, facts, lost: [] }).map(({ name }) => name)
  return { state, verdict, recipe, fits, codes: findings.map(({ code }) => code), database }
}

const cutOff = (estate: Estate, host: string): void => {
  const found = estate.hosts[host]
  if (found) found.state['storage'] = { ...getStorageHost(estate, host), cutOff: true }
}

it.each<[string, string, (estate: Estate) => void]>([
  ['every replica', 'unwell', estate => setStore(estate, URL, { ...getStore(estate, URL), down: true })],
  [
    'two of three',
    'unwell',
    estate => {
      cutOff(estate, 'd2')
      cutOff(estate, 'd3')
    },
  ],
  [
    'one',
    'degraded',
    estate => {
      cutOff(estate, 'd2')
    },
  ],
])('sends nobody to drop members where the storage is away for %s', async (_, word, change) => {
  const said = await after(change)
  expect(said).toMatchObject({ state: 'degraded', verdict: [word], fits: ['storage-loss'] })
  expect(said.recipe).toContain('runbook recover storage-loss')
  expect(said.recipe).not.toMatch(/emergency-repair|dtr-(majority|replica|node)-loss/)
  expect(said.codes).not.toContain('RB0891')
  expect(said.database).toEqual({ up: 3, members: 3, spare: 1 })
})

const withoutContainers = (estate: Estate, hosts: readonly string[]): void => {
  for (const host of hosts) {
    const { containers } = ensureEngineState(estate, host)
    for (const name of Object.keys(containers))
      if (name.startsWith('dtr-')) Reflect.deleteProperty(containers, name)
  }
}

it('does not take a registry for one that never was while its volumes are there', async () => {
  const said = await after(estate => {
    withoutContainers(estate, ['d1', 'd2', 'd3'])
  })
  expect(said).toMatchObject({ state: 'lost', verdict: ['lost majority'], fits: ['dtr-majority-loss'] })
  // No empty one is installed in its place.
  expect(said.codes).toContain('RB0891')
})

it.each<[string, (estate: Estate) => void]>([
  [
    'do not answer',
    estate => {
      for (const host of ['d1', 'd2', 'd3']) Object.assign(estate.hosts[host] ?? {}, { up: false })
    },
  ],
  [
    'answer without their engines',
    estate => {
      for (const host of ['d1', 'd2', 'd3'])
        Object.assign(getOsState(estate, host).services['docker'] ?? {}, { active: false })
    },
  ],
  [
    'do not answer but for one without containers',
    estate => {
      withoutContainers(estate, ['d3'])
      for (const host of ['d1', 'd2']) Object.assign(estate.hosts[host] ?? {}, { up: false })
    },
  ],
])('cannot tell of a registry whose hosts %s', async (_, change) => {
  const said = await after(change)
  expect(said).toMatchObject({ state: 'unknown', verdict: ['could not tell'] })
  expect(said.recipe).not.toContain('install')
})

it('does not call a majority lost that it could not ask for', async () => {
  const said = await after(estate => {
    const ucp = getSimulatedUcp(estate)
    if (ucp) ucp.adminPasswordSha256 = sha256('changed in UCP meanwhile')
  })
  expect(said).toMatchObject({ state: 'unknown', verdict: ['could not tell'] })
  expect(said.recipe).not.toContain('emergency-repair')
  expect(said.codes).toContain('RB0854')
})
