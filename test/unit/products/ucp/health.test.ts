import { expect, it } from 'vitest'
import { listContainersOnHost, ensureEngineState } from '../../../../src/simulated/state/docker.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import type { Facts } from '../../../../src/plan/fact.ts'
import { sayRemedies } from '../../../support/remedies.ts'
import { built } from '../../procedures/recover/onSimulator.ts'
import { healthOf, problemsOf, rowsOf } from '../../../support/members.ts'
import { listBrokenHosts } from '../../../../src/procedures/catalog/healthyMembers.ts'

const cluster = await built('dtr-ha')

/** What `status` says of UCP after containers of it have ended on managers whose engines run. */
async function afterStop(hosts: readonly string[], names: readonly string[]) {
  const simulation = structuredClone(cluster.setup.simulation)
  for (const host of hosts)
    for (const name of names) {
      const found = listContainersOnHost(simulation, host)[name]
      if (found)
        ensureEngineState(simulation, host).containers[name] = { ...structuredClone(found), exitCode: 137 }
    }
  const { facts } = await cluster.observe(simulation, products)
  const { topology } = cluster
  return { facts, ...healthOf('UCP', topology, facts), recipe: sayRemedies({ topology, facts, lost: [] }) }
}

it('has containers started that stand still, while the swarm itself has its majority', async () => {
  const { state, recipe } = await afterStop(['m2', 'm3'], ['ucp-kv'])
  expect(state).toBe('lost')
  expect(recipe).toContain('on m2: docker start ucp-kv; on m3: docker start ucp-kv')
  // That one is for managers without a leader, and refuses here.
  expect(recipe).not.toContain('ucp-quorum-loss')
})

it('names what stands still on a manager that is not well, but for what always ends', async () => {
  const { state, recipe } = await afterStop(['m3'], ['ucp-controller', 'ucp-auth-store'])
  expect(state).toBe('degraded')
  expect(recipe).toContain('on m3: docker start ucp-auth-store ucp-controller')
  expect((await afterStop([], [])).recipe).toBe('')
})

it("gives one reason in a manager's row and in its problem, and lets a repair change that manager only", async () => {
  const { facts } = await afterStop(['m3'], ['ucp-kv'])
  const { topology } = cluster
  expect(rowsOf(topology, facts, /^UCP manager/).filter(({ state }) => state !== 'ok')).toEqual([
    { item: 'UCP manager', host: 'm3', state: 'degraded', detail: '3.2.6, stopped: ucp-kv' },
  ])
  expect(problemsOf(topology, facts)).toContainEqual({ host: 'm3', text: 'stopped: ucp-kv' })
  expect(new Set(listBrokenHosts(topology, facts))).toEqual(new Set(['m3']))
})

it('does not say that a worker lacks UCP if its engine could not be asked', async () => {
  const { facts } = await cluster.observe(structuredClone(cluster.setup.simulation), products)
  const rowWith = (changed: Facts) =>
    rowsOf(cluster.topology, changed, /^UCP worker/).find(({ host }) => host === 'w1')
  const unknown = new Map([...facts].filter(([key]) => key !== 'ucp.node@w1'))
  expect(rowWith(unknown)).toMatchObject({ state: 'unknown' })
  expect(rowWith(unknown.set('ucp.node@w1', null))).toMatchObject({ detail: 'ready, without UCP' })
})
