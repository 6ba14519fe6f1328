import { beforeAll, describe, expect, it } from 'vitest'
import { stopService } from '../../../../src/simulated/faults/damage.ts'
import { ensureEngineState, findNodeOfHost, findSwarmOfHost } from '../../../../src/simulated/state/docker.ts'
import { simulateReplicaCrash, getSimulatedDtr } from '../../../../src/simulated/state/dtr.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { createBareSimulation } from '../../../../src/os/bareHost.ts'
import { findRecipeByName } from '../../../../src/procedures/recover/recipes.ts'
import { lockedManagers } from '../../../../src/procedures/recover/lockedManagers.ts'
import { quorumLoss, planNewManagerCluster } from '../../../../src/procedures/recover/quorumLoss.ts'
import { replicaLoss } from '../../../../src/procedures/recover/registryMembers.ts'
import { swarmNodesQuery } from '../../../../src/products/docker/swarmFacts.ts'
import { factKey, lookUpAnswer } from '../../../../src/plan/fact.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { findRecipes } from '../../../support/remedies.ts'
import { setHostDown } from '../../products/rawDamage.ts'
import { LOCKED } from '../../products/ucp/onSimulator.ts'
import { losses } from './losses.ts'
import { type Built, built, errors, recovered } from './onSimulator.ts'

let cluster: Built
let plain: Built
beforeAll(async () => {
  cluster = await built('dtr-ha')
  plain = await built('swarm-ha')
})

/** A recovery that founds the managers anew, broken off behind each of its steps and planned again. */
describe.each(losses.filter(one => one.does.some(step => step.startsWith('docker.refound@'))))(
  '$what',
  ({ from, recipe: name, lost = [], change }) => {
    it('is resumed by a new plan, wherever an earlier run of it ended', async () => {
      const own = from === 'swarm-ha' ? plain : cluster
      const recipe = findRecipeByName(name)
      if (!recipe) throw new Error(`there is no recipe ${name}`)
      const simulation = structuredClone(own.setup.simulation)
      change(simulation, createBareSimulation(own.topology))
      const { plan } = await own.observe(simulation, recipe.products(lost), lost)
      const founded = plan.steps.findIndex(step => step.kind === 'docker.refound')
      // Logins work again without their step once their manager has rejoined.
      const last = plan.steps.findLastIndex(step => step.kind !== 'dtr.login')
      for (let ended = founded + 1; ended <= last; ended += 1) {
        const part = { ...plan, steps: plan.steps.slice(0, ended) }
        const cut = await simulateRun(part, { ...own.setup, simulation }, {})
        expect(cut.run.outcome).toBe('done')
        for (const host of Object.values(cut.simulation.hosts)) host.jobs = {}
        const behind = `behind ${part.steps.at(-1)?.id ?? ''}`
        const { facts } = await own.observe(cut.simulation, products, lost)
        const [fits, ...others] = findRecipes({
          topology: own.topology,
          facts,
          lost,
        }).filter(one => one.name !== 'dtr-login-loss')
        expect(others, behind).toEqual([])
        // Once another manager has joined, or the lost ones are removed, what is missing is a manager like any other.
        const isFounded = part.steps.some(step => /\.(forget|rejoin)$/.test(step.kind))
        expect([name, ...(isFounded ? [name.replace('quorum', 'manager')] : [])], behind).toContain(
          fits?.name,
        )
        if (!fits) continue
        const { observation, run, simulation: after } = await recovered(own, cut.simulation, fits, lost)
        expect(errors(observation), behind).toEqual([])
        expect(run.outcome, behind).toBe('done')
        const again = await own.observe(after, products, lost)
        expect(errors(again), behind).toEqual([])
        expect(
          forecastPlan(again.plan, again.facts).filter(one => one.will !== 'hold'),
          behind,
        ).toEqual([])
      }
    })
  },
)

it('keeps the manager that leads already, also while its databases are off: another one would lead a second swarm', async () => {
  const { facts } = await cluster.observe(cluster.setup.simulation, quorumLoss.products([]))
  const swarm = (host: string, quorum: boolean) =>
    [factKey({ fact: 'docker.swarm', host }), { state: 'active', manager: true, quorum }] as const
  const off = [factKey({ fact: 'docker.containers', host: 'm3', args: { prefix: 'ucp-' } }), {}] as const
  const half = new Map([...facts, swarm('m1', false), swarm('m2', false), swarm('m3', true), off])
  const steps = planNewManagerCluster([])({ topology: cluster.topology, facts: half, after: [] })
  expect(steps[0]).toMatchObject({ kind: 'docker.refound', host: 'm3' })
})

it('is refused, and not taken for a resume, while a leader has yet to notice that it lost its majority', async () => {
  const { topology } = cluster
  const { facts } = await cluster.observe(cluster.setup.simulation, products)
  const lost = ['m2', 'm3']
  // Seen on real hosts, ten seconds after the other two engines were stopped: m1 still leads and lists them.
  const nodes = lookUpAnswer(swarmNodesQuery('m1'), facts)?.map(node =>
    lost.includes(node.hostname) ? { ...node, reachability: 'unreachable' } : node,
  )
  const justAfter = new Map([
    ...[...facts].filter(([key]) => !/@m[23]\b/.test(key)),
    [factKey(swarmNodesQuery('m1')), nodes ?? null],
    [factKey({ fact: 'ucp.ping', host: 'm1', args: { port: 443 } }), { healthy: false }],
    [factKey({ fact: 'ucp.etcd', host: 'm1' }), { healthy: false }],
  ])
  expect(quorumLoss.applies({ topology, facts: justAfter, lost })).toMatchObject([{ code: 'RB0862' }])
})

it('moves a running manager to the new swarm before it starts a stopped one', async () => {
  const simulation: Simulation = structuredClone(cluster.setup.simulation)
  stopService(simulation, 'm1', 'docker')
  const { facts } = await cluster.observe(simulation, quorumLoss.products([]))
  const steps = planNewManagerCluster([])({ topology: cluster.topology, facts, after: [] })
  const rejoined = steps.filter(({ kind }) => kind === 'ucp.rejoin').map(({ host }) => host)
  expect(rejoined).toEqual(['m3', 'm1'])
})

it('does not count the auth store as repaired while the note of its rebuild is on the manager', async () => {
  const simulation: Simulation = structuredClone(cluster.setup.simulation)
  const lost = ['m1', 'm2']
  for (const host of lost) setHostDown(simulation, host)
  const { plan } = await cluster.observe(simulation, quorumLoss.products(lost), lost)
  const steps = plan.steps.slice(0, plan.steps.findIndex(({ kind }) => kind === 'ucp.authStore') + 1)
  const cutShort = steps.map(step =>
    step.kind === 'ucp.authStore' ? { ...step, run: step.run.slice(0, -1) } : step,
  )
  const { run } = await simulateRun({ ...plan, steps: cutShort }, { ...cluster.setup, simulation }, {})
  expect(run.steps.get('ucp.etcd@m3')).toMatchObject({ state: 'done' })
  expect(run.steps.get('ucp.authStore@m3')).toMatchObject({ state: 'failed' })
})

it('waits for a manager that has joined and is not well yet, when it is resumed', async () => {
  const simulation: Simulation = structuredClone(cluster.setup.simulation)
  const bare = createBareSimulation(cluster.topology)
  for (const host of ['m1', 'm2'])
    Object.assign(simulation.hosts, { [host]: structuredClone(bare.hosts[host]) })
  const { run, observation, simulation: after } = await recovered(cluster, simulation, quorumLoss)
  expect(run.outcome).toBe('done')
  const joined = findNodeOfHost(after, 'm1')
  if (joined) joined.node.joinedMs = after.clockMs
  const steps = observation.plan.steps
    .filter(({ id }) => id === 'ucp.rejoin@m1')
    .map(one => ({ ...one, needs: [] }))
  const again = await simulateRun(
    { ...observation.plan, steps },
    { ...cluster.setup, simulation: after },
    { guardProbes: true },
  )
  expect(again.run.steps.get('ucp.rejoin@m1')).toMatchObject({ state: 'done' })
})

it('wipes no manager that is only locked, whatever recipe is named: only who is given up by name', async () => {
  const simulation: Simulation = structuredClone(cluster.setup.simulation)
  for (const host of ['m2', 'm3'])
    ensureEngineState(simulation, host).halted = { state: 'locked', said: LOCKED }
  simulation.clockMs += 60_000
  for (const name of ['ucp-quorum-loss', 'ucp-manager-loss', 'ucp-total-loss']) {
    const recipe = findRecipeByName(name)
    if (!recipe) throw new Error(`there is no recipe ${name}`)
    const observation = await cluster.observe(simulation, recipe.products([]))
    expect(errors(observation).length, name).toBeGreaterThan(0)
    if (name !== 'ucp-manager-loss')
      expect(errors(observation).join(), name).toContain('RB0810 the swarm on m2 is locked')
  }
  const lost = ['m2', 'm3']
  expect(errors(await cluster.observe(simulation, quorumLoss.products(lost), lost))).toEqual([])
})

it('brings a registry replica back while a manager is locked', async () => {
  const simulation: Simulation = structuredClone(cluster.setup.simulation)
  ensureEngineState(simulation, 'm2').halted = { state: 'locked', said: LOCKED }
  const member = Object.entries(getSimulatedDtr(simulation)?.members ?? {}).find(
    ([, one]) => one.host === 'd2',
  )?.[0]
  simulateReplicaCrash(simulation, member ?? '')
  simulation.clockMs += 60_000
  const { facts } = await cluster.observe(simulation, products)
  const fits = findRecipes({ topology: cluster.topology, facts, lost: [] })
  expect(fits.map(({ name }) => name)).toEqual(['ucp-locked', 'dtr-replica-loss'])
  const { observation, run } = await recovered(cluster, simulation, replicaLoss)
  expect(errors(observation)).toEqual([])
  expect(run.outcome).toBe('done')
})

it('leaves a locked manager that the others do not list to a person, who knows whose swarm it holds', async () => {
  const simulation: Simulation = structuredClone(cluster.setup.simulation)
  const [own, swarm] = [findNodeOfHost(simulation, 'm2')?.id ?? '', findSwarmOfHost(simulation, 'm2')?.swarm]
  ensureEngineState(simulation, 'm2').halted = { state: 'locked', said: LOCKED }
  Reflect.deleteProperty(swarm?.nodes ?? {}, own)
  simulation.clockMs += 60_000
  const observation = await cluster.observe(simulation, products)
  expect(errors(observation)).toEqual([
    expect.stringMatching(/^RB0840 host m2 has swarm data that is locked, but it is not a node .*manager m1/),
  ])
  expect(findRecipes({ topology: cluster.topology, facts: observation.facts, lost: [] })).toEqual([])
  const steps = forecastPlan(observation.plan, observation.facts).filter(one => one.will !== 'hold')
  expect(steps.filter(one => one.step.startsWith('ucp.'))).toEqual([])
})

describe('the last of three managers', () => {
  const alone = (change: (simulation: Simulation) => void): Simulation => {
    const simulation: Simulation = structuredClone(cluster.setup.simulation)
    for (const host of ['m2', 'm3']) Object.assign(simulation.hosts[host] ?? {}, { up: false })
    change(simulation)
    simulation.clockMs += 60_000
    return simulation
  }

  it('goes on alone also where its engine was restarted meanwhile, and stays unlocked with autolock on', async () => {
    const unlockKey = `SWMKEY-1-${'k'.repeat(43)}`
    const secret = (name: string) => (name.startsWith('prompt:') ? unlockKey : cluster.setup.secret(name))
    const simulation = alone(one => {
      ensureEngineState(one, 'm1').startedAlone = true
      const swarm = findSwarmOfHost(one, 'm1')?.swarm
      if (swarm) swarm.unlockKey = unlockKey
    })
    const {
      observation,
      run,
      simulation: after,
    } = await recovered({ ...cluster, setup: { ...cluster.setup, secret } }, simulation, quorumLoss, [
      'm2',
      'm3',
    ])
    expect(observation.facts.get(factKey({ fact: 'docker.swarm', host: 'm1' }))).toMatchObject({
      state: 'pending',
    })
    expect(errors(observation)).toEqual([])
    expect(run.outcome).toBe('done')
    expect(ensureEngineState(after, 'm1').halted).toBeUndefined()
  })

  it('is not founded anew where UCP could not go on from it', async () => {
    const simulation = alone(one => {
      const swarm = findSwarmOfHost(one, 'm1')?.swarm
      if (swarm) swarm.agents = swarm.agents.filter(({ name }) => name !== 'ucp-auth-store')
    })
    const observation = await cluster.observe(simulation, quorumLoss.products(['m2', 'm3']), ['m2', 'm3'])
    expect(errors(observation)).toEqual([
      expect.stringMatching(/^RB0864 m1 would be kept, and has no ucp-auth-store/),
    ])
    const { steps } = observation.plan
    expect(steps.find(({ kind }) => kind === 'docker.refound')?.requires).toContainEqual(
      expect.objectContaining({ args: { name: 'ucp-auth-store' } }),
    )
  })
})

it('counts each manager that is unlocked as one that votes again', async () => {
  const simulation: Simulation = structuredClone(cluster.setup.simulation)
  for (const host of ['m1', 'm2', 'm3'])
    ensureEngineState(simulation, host).halted = { state: 'locked', said: LOCKED }
  simulation.clockMs += 60_000
  const { plan, facts } = await cluster.observe(simulation, lockedManagers.products([]))
  const raft = forecastPlan(plan, facts).flatMap(one =>
    one.will === 'hold' ? [] : [one.margins['swarm raft']],
  )
  expect(raft.map(margin => [margin?.up, margin?.members])).toEqual([
    [1, 3],
    [2, 3],
    [3, 3],
  ])
})
