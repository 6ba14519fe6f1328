import { beforeAll, describe, expect, it } from 'vitest'
import { computeDtrChanges } from '../../../../src/procedures/apply/dtr/changes.ts'
import { findForbiddenSteps } from '../../../../src/procedures/apply/dtr/forbiddenSteps.ts'
import { asDtrTopology } from '../../../../src/products/dtr/queries.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { findSwarmOfHost } from '../../../../src/simulated/state/docker.ts'
import { createBareSimulation } from '../../../../src/os/bareHost.ts'
import { findRecipeByName, recipes } from '../../../../src/procedures/recover/recipes.ts'
import type { Recipe } from '../../../../src/procedures/recover/recipe.ts'
import { setSimulatedStore, getSimulatedStore } from '../../../../src/simulated/state/storage.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { findRecipes } from '../../../support/remedies.ts'
import { losses } from './losses.ts'
import { type Built, built, errors, recovered } from './onSimulator.ts'

/** Each loss with the recipe for it, on the simulator. Every single fault of each is in the sweep. */

const EXPORT = 'nfs://198.51.100.40/export/registry'

let cluster: Built
let plain: Built
let open: Built
beforeAll(async () => {
  cluster = await built('dtr-ha')
  plain = await built('swarm-ha')
  open = await built('registry-ha')
  // Somebody has pushed to it: without any image it looks like one that lost them all.
  const store = getSimulatedStore(open.setup.simulation, EXPORT)
  const files = { ...store.files, 'team/app:1': `sha256:${'a'.repeat(64)}` }
  setSimulatedStore(open.setup.simulation, EXPORT, { ...store, files })
})

const named = (name: string): Recipe => {
  const found = findRecipeByName(name)
  if (!found) throw new Error(`no recipe ${name}`)
  return found
}

describe('recipes', () => {
  it.each(losses.filter(({ after }) => after === undefined))(
    '$what: $recipe and nothing else',
    async ({ from, recipe, lost = [], change, does }) => {
      const own = from === 'swarm-ha' ? plain : from === 'registry-ha' ? open : cluster
      const simulation = structuredClone(own.setup.simulation)
      change(simulation, createBareSimulation(own.topology))
      const { observation, run, simulation: after } = await recovered(own, simulation, named(recipe), lost)
      expect(errors(observation)).toEqual([])
      const will = new Set(
        forecastPlan(observation.plan, observation.facts).flatMap(one =>
          one.will === 'hold' ? [] : [one.step],
        ),
      )
      expect(
        observation.plan.steps.filter(step => will.has(step.id)).map(({ kind, host }) => `${kind}@${host}`),
      ).toEqual(does)
      expect(run.outcome).toBe('done')
      // Each of its operations is allowed by the verdict at its place in the plan.
      const wanted = asDtrTopology(own.topology)
      expect(
        wanted
          ? findForbiddenSteps(
              observation.plan.steps,
              computeDtrChanges(wanted, observation.facts),
              observation.facts,
            )
          : [],
      ).toEqual([])
      // Of all recipes it is the only one that the hosts point to.
      const scene = { topology: own.topology, facts: observation.facts, lost }
      expect(findRecipes(scene).map(({ name }) => name)).toEqual([recipe])
      // What it leaves is what apply would have left: nothing is to be done but for hosts that are gone.
      const again = await own.observe(after, products, lost)
      expect(errors(again)).toEqual([])
      expect(forecastPlan(again.plan, again.facts).filter(one => one.will !== 'hold')).toEqual([])
    },
  )

  it.each<[string, string, string, (topology: Topology) => Topology]>([
    [
      'another range of pods in the playbook',
      'dtr-node-loss',
      'd2',
      topology => ({
        ...topology,
        ...(topology.ucp && { ucp: { ...topology.ucp, podCidr: '172.20.0.0/16' } }),
      }),
    ],
    [
      'a registry that the playbook does not name, while the lost manager still looks alive',
      'ucp-manager-loss',
      'm3',
      ({ dtr: _, ...topology }) => topology,
    ],
  ])('are not held up by %s: %s', async (_, recipe, lost, change) => {
    const simulation = structuredClone(cluster.setup.simulation)
    const host = simulation.hosts[lost]
    if (host) host.up = false
    const node = Object.values(findSwarmOfHost(simulation, 'm1')?.swarm.nodes ?? {}).find(
      one => one.hostname === lost,
    )
    if (node) node.silentMs = simulation.clockMs
    const observation = await cluster.observe(
      simulation,
      named(recipe).products([lost]),
      [lost],
      change(cluster.topology),
    )
    expect(errors(observation)).toEqual([])
  })

  it.each<[string, string, (topology: Topology) => Topology]>([
    [
      'RB0813',
      'swarm-manager-loss',
      topology => ({
        ...topology,
        ...(topology.swarm && { swarm: { ...topology.swarm, dataPathPort: 7789 } }),
      }),
    ],
    [
      'RB0844',
      'dtr-majority-loss',
      ({ ucp, ...topology }) => ({
        ...topology,
        ...(ucp && {
          ucp: {
            ...ucp,
            managers: ['m1', 'm2', 'w1'],
            workers: ucp.workers.map(host => (host === 'w1' ? 'm3' : host)),
          },
        }),
      }),
    ],
  ])('are not held up by %s, about a setting that %s does not touch', async (code, recipe, change) => {
    const { from, lost = [], change: lose } = losses.find(loss => loss.recipe === recipe) ?? {}
    const own = from === 'swarm-ha' ? plain : cluster
    const simulation = structuredClone(own.setup.simulation)
    lose?.(simulation, createBareSimulation(own.topology))
    const observe = (of: typeof products) => own.observe(simulation, of, lost, change(own.topology))
    expect(errors(await observe(products)).join()).toContain(code)
    expect(errors(await observe(named(recipe).products(lost)))).toEqual([])
  })

  it('are not held up by another registry that has long been in the same storage', async () => {
    const simulation = structuredClone(cluster.setup.simulation)
    losses.find(({ recipe }) => recipe === 'storage-loss')?.change(simulation, simulation)
    const stores = simulation.shared['storage'] as { [url: string]: { files: { [name: string]: string } } }
    for (const { files } of Object.values(stores)) files['.runbook-prod.x1'] = 'runbook prod x1'
    const { observation, run } = await recovered(cluster, simulation, named('storage-loss'))
    expect(errors(observation)).toEqual([])
    expect(run.outcome).toBe('done')
  })

  it('takes a new machine that cannot mount yet for no loss of the storage', async () => {
    const simulation = structuredClone(cluster.setup.simulation)
    losses
      .find(({ what }) => what === 'a registry host on a new machine')
      ?.change(simulation, createBareSimulation(cluster.topology))
    const { facts } = await cluster.observe(simulation, products)
    expect(findRecipes({ topology: cluster.topology, facts, lost: [] }).map(({ name }) => name)).toEqual([
      'dtr-node-loss',
    ])
  })

  it('points to none where no cluster was ever made', async () => {
    const { facts } = await cluster.observe(createBareSimulation(cluster.topology), products)
    expect(findRecipes({ topology: cluster.topology, facts, lost: [] })).toEqual([])
  })

  it.each<[string, { managers?: readonly string[]; replicas?: readonly string[] }]>([
    ['new managers', { managers: ['m1', 'm2', 'm3', 'n1', 'n2'] }],
    ['new replicas', { replicas: ['d1', 'd2', 'd3', 'n1', 'n2'] }],
    ['replicas on workers that are there', { replicas: ['d1', 'd2', 'd3', 'w1', 'w2'] }],
    ['managers out of workers that are there', { managers: ['m1', 'm2', 'm3', 'w1', 'w2'] }],
  ])('points to none for what the playbook adds: %s', async (_, { managers, replicas }) => {
    const { ucp, dtr, hosts, docker, ...rest } = cluster.topology
    if (!ucp || !dtr || !hosts['w1']) throw new Error('dtr-ha has both')
    const added = { n1: { ...hosts['w1'], name: 'n1' }, n2: { ...hosts['w1'], name: 'n2' } }
    const topology: Topology = {
      ...rest,
      hosts: { ...hosts, ...added },
      docker: { ...docker, hosts: [...docker.hosts, 'n1', 'n2'] },
      ucp: {
        ...ucp,
        managers: managers ?? ucp.managers,
        workers: ucp.workers.filter(host => managers?.includes(host) !== true),
      },
      dtr: {
        ...dtr,
        replicas: (replicas ?? dtr.replicas.map(({ host }) => host)).map((host, i) => ({
          ...(dtr.replicas[i] ?? { httpPort: 80, httpsPort: 443, id: `00000000000${String(i)}` }),
          host,
        })),
      },
    }
    const simulation = structuredClone(cluster.setup.simulation)
    const bare = createBareSimulation(topology)
    for (const host of ['n1', 'n2']) Object.assign(simulation.hosts, { [host]: bare.hosts[host] })
    const { facts } = await cluster.observe(simulation, products, [], topology)
    expect(findRecipes({ topology, facts, lost: [] }).map(({ name }) => name)).toEqual([])
  })

  it('refuses every recipe for a healthy cluster', async () => {
    for (const own of [cluster, open])
      for (const recipe of recipes) {
        const observation = await own.observe(own.setup.simulation, recipe.products([]))
        expect(errors(observation).length, recipe.name).toBeGreaterThan(0)
        expect(errors(observation).join('\n')).toContain('RB0862')
      }
  })
})
