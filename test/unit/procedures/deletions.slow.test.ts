/** Plays plans step by step on simulated hosts, and compares what the disks lose with what each step says that it deletes. */
import { getEffects } from '../../../src/products/stepEffects.ts'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { RecipeName } from '../../../src/diagnosis/recipeName.ts'
import { ensureEngineState, findSwarmOfHost, readEngineState } from '../../../src/simulated/state/docker.ts'
import { getSimulatedDtr } from '../../../src/simulated/state/dtr.ts'
import { getKeysSetAside, getServiceKeys } from '../../../src/simulated/state/customServices.ts'
import {
  getSimulatedStore,
  listSimulatedImages,
  setSimulatedStore,
} from '../../../src/simulated/state/storage.ts'
import { getSimulatedUcp } from '../../../src/simulated/state/ucp.ts'
import { createBareSimulation, getOsState } from '../../../src/os/bareHost.ts'
import { forecastPlan } from '../../../src/plan/forecast.ts'
import { cannotBeUndone, listDeletions } from '../../../src/plan/reversible.ts'
import type { Plan } from '../../../src/plan/step.ts'
import type { Topology } from '../../../src/playbook/topology.ts'
import { PIN } from '../../../src/products/stacks/compose/spec.ts'
import { listCollectProducts } from '../../../src/procedures/catalog/forCollect.ts'
import { products } from '../../../src/procedures/catalog/products.ts'
import { findRecipeByName, recipes } from '../../../src/procedures/recover/recipes.ts'
import { resetProducts } from '../../../src/procedures/reset/index.ts'
import { simulateRun } from '../../../src/simulator/simulateRun.ts'
import type { Simulation } from '../../../src/simulator/simulation.ts'
import { listPlanImpacts } from '../../../src/views/impact.ts'
import type { Observation } from '../../../src/workflow/observe/observation.ts'
import { operateInstalled } from '../../e2e/cli/operated.ts'
import { backedUp, creating, restoring, wiped } from './backup/onSimulator.ts'
import { type Loss, losses } from './recover/losses.ts'
import { type Built, built, errors } from './recover/onSimulator.ts'

const EXPORT = 'nfs://198.51.100.40/export/registry'
const DIGEST = `sha256:${'a'.repeat(64)}`
/** A file in every volume, which shows a volume that was deleted and made again under its name. */
const WITNESS = 'witness'

const clusters = new Map<string, Promise<Built>>()
const getCluster = (playbook: string): Promise<Built> =>
  clusters.getOrInsertComputed(playbook, async () => {
    const cluster = await built(playbook)
    const { simulation } = cluster.setup
    Object.assign(getSimulatedDtr(simulation)?.tags ?? {}, { 'team/app:1': { digest: DIGEST, stores: [] } })
    const store = getSimulatedStore(simulation, EXPORT)
    setSimulatedStore(simulation, EXPORT, { ...store, files: { ...store.files, 'team/app:1': DIGEST } })
    return cluster
  })

function listData(simulation: Simulation): readonly string[] {
  const onHosts = Object.keys(simulation.hosts).flatMap(host => {
    const { volumes, swarm, node } = readEngineState(simulation, host)
    // A volume of type nfs only names an export.
    const local = Object.entries(volumes).filter(
      ([, { files, options }]) => WITNESS in files && !options['type'],
    )
    return [
      ...local.map(([name]) => `volume ${name} on ${host}`),
      ...(swarm === null ? [] : [`state of swarm node ${node ?? ''} on ${host}`]),
    ]
  })
  const images = Object.keys(simulation.shared['storage'] ?? {}).flatMap(store =>
    listSimulatedImages(getSimulatedStore(simulation, store)).map(([tag]) => `image ${tag} in ${store}`),
  )
  const tags = Object.keys(getSimulatedDtr(simulation)?.tags ?? {}).map(tag => `tag ${tag} in DTR's database`)
  const keys = [...getServiceKeys(simulation, 'kv'), ...getKeysSetAside(simulation, 'kv')].map(
    key => `key ${key}`,
  )
  return [...onHosts, ...images, ...tags, ...keys, ...(getSimulatedUcp(simulation) ? ["UCP's database"] : [])]
}

/** Runs a plan, and expects that only marked steps lose data. Returns the ids of the steps that lost some. */
async function play({ setup }: Built, observation: Observation, from: Simulation) {
  expect(errors(observation)).toEqual([])
  let simulation = structuredClone(from)
  const losing: string[] = []
  const idle = forecastPlan(observation.plan, observation.facts).flatMap(({ step, will }) =>
    will === 'hold' ? step : [],
  )
  for (const step of observation.plan.steps.filter(({ run }) => run.length > 0)) {
    for (const host of Object.keys(simulation.hosts))
      for (const { files } of Object.values(readEngineState(simulation, host).volumes)) files[WITNESS] = ''
    const before = listData(simulation)
    const plan: Plan = { ...observation.plan, quorums: [], steps: [{ ...step, needs: [] }] }
    const done = await simulateRun(plan, { ...setup, simulation }, {})
    expect(done.run.steps.get(step.id)?.failure ?? {}, step.id).toEqual({})
    simulation = done.simulation
    const after = listData(simulation)
    const lost = before.filter(data => !after.includes(data))
    const isMarked = listDeletions(step).length > 0 && cannotBeUndone(step) && !idle.includes(step.id)
    expect(isMarked ? [] : lost, `${step.id} does not say that it deletes`).toEqual([])
    const { removes, clears, restores, joins } = getEffects(step)
    expect((removes ?? clears ?? restores ?? joins) ? [] : lost, `${step.kind} lacks its effect`).toEqual([])
    if (lost.length > 0) losing.push(step.id)
  }
  for (const host of Object.values(simulation.hosts)) host.jobs = {}
  return { simulation, losing, observation }
}

function setPower(simulation: Simulation, hosts: readonly string[], up: boolean): void {
  for (const host of hosts) Object.assign(simulation.hosts[host] ?? {}, { up })
  simulation.clockMs += 300_000
}

const cases: readonly (Omit<Loss, 'does'> & { readonly edit?: (topology: Topology) => Topology })[] = [
  ...losses,
  {
    what: 'the node of a volume without a backup gone',
    from: 'volumes',
    recipe: 'volume-node-loss',
    lost: ['w2'],
    edit: ({ backup: _, stacks = [], ...topology }) => ({
      ...topology,
      stacks: stacks.map(stack => ({
        ...stack,
        files: stack.files.map(file => ({ ...file, text: file.text.replace('node.hostname == w2', '') })),
      })),
    }),
    change: simulation => {
      const web = findSwarmOfHost(simulation, 'm1')?.swarm.stacks?.['shop']?.services['shop_web']
      Object.assign(web?.spec.TaskTemplate ?? {}, { Placement: { Constraints: [`${PIN}w2`] } })
      setPower(simulation, ['w2'], false)
    },
  },
  {
    what: 'two dropped replicas that come back',
    from: 'dtr-ha',
    after: 'two of three registry hosts gone',
    recipe: 'site-rejoin',
    change: simulation => setPower(simulation, ['d1', 'd3'], true),
  },
  {
    what: 'a removed replica host that comes back',
    from: 'dtr-ha',
    after: 'a registry host that is gone',
    recipe: 'site-rejoin',
    change: simulation => setPower(simulation, ['d3'], true),
  },
  {
    what: 'every engine off',
    from: 'dtr-ha',
    recipe: 'power-cut',
    change: simulation => {
      for (const host of Object.keys(simulation.hosts))
        Object.assign(getOsState(simulation, host).services['docker'] ?? {}, { active: false })
    },
  },
  {
    what: 'the manager that checks logins off',
    from: 'dtr-ha',
    recipe: 'dtr-login-loss',
    lost: ['m1'],
    change: simulation => {
      Object.assign(getSimulatedDtr(simulation)?.asks ?? {}, { url: 'https://198.51.100.11' })
      setPower(simulation, ['m1'], false)
    },
  },
  {
    what: 'storage that is back when the run begins',
    from: 'registry-ha',
    recipe: 'registry-storage-loss',
    change: simulation =>
      setSimulatedStore(simulation, EXPORT, { ...getSimulatedStore(simulation, EXPORT), down: true }),
  },
]

const played = new Map<string, ReturnType<typeof play>>()
const playCase = (what: string): ReturnType<typeof play> =>
  played.getOrInsertComputed(what, async () => {
    const {
      from,
      after,
      recipe,
      change,
      lost = [],
      edit,
    } = cases.find(one => one.what === what) ?? expect.fail(what)
    const cluster = await getCluster(from)
    const simulation = structuredClone(
      (after === undefined ? cluster.setup : await playCase(after)).simulation,
    )
    change(simulation, createBareSimulation(cluster.topology))
    const observation = await cluster.observe(
      simulation,
      findRecipeByName(recipe)?.products(lost) ?? [],
      lost,
      edit?.(cluster.topology),
    )
    setSimulatedStore(simulation, EXPORT, { ...getSimulatedStore(simulation, EXPORT), down: false })
    return play(cluster, observation, simulation)
  })

/** The recipes that run `restore`: the playbook, and the hosts that keep their disks. */
const restores: readonly (readonly [RecipeName, string, readonly string[]])[] = [
  ['dtr-total-loss', 'minimal', ['m1']],
  ['ucp-total-loss', 'dtr-ha', ['w1']],
  ['swarm-total-loss', 'swarm-ha', ['w1']],
  ['registry-total-loss', 'registry-ha', []],
  ['volume-loss', 'volumes', ['m1', 'w2']],
]

/** The ways to restore a declared service, by its `data`. Only the first loads into the running service. */
const serviceRestores: readonly (readonly [RecipeName, string, readonly string[]])[] = [
  ['service-loss', '{ dump: kv-dump, load: kv-load }', ['service.load@e1:kv']],
  ['service-loss', '{ dump: kv-dump, load: kv-load, folder: /var/lib/kv }', []],
  ['service-loss', '{ copy: /var/lib/kv }', []],
]

const writeServicePlaybook = (data: string): string => `runbook: 1
name: site
hosts: { e1: 198.51.100.1 }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }
services: { kv: { healthy: kv-health, data: ${data} } }
steps: [{ name: kv package, package: kv-server }, { name: kv service, service: kv }]
`

describe('a step that loses data says so', () => {
  it('has a case for every recipe', () => {
    const covered = new Set([
      ...cases.map(({ recipe }) => recipe),
      ...[...restores, ...serviceRestores].map(([recipe]) => recipe),
    ])
    expect(recipes.map(({ name }) => name).filter(name => !covered.has(name))).toEqual([])
  })

  it.each(cases)('in $recipe: $what', async ({ what }) => {
    expect((await playCase(what)).observation.plan.steps).not.toEqual([])
  })

  it.each(restores)('in %s', async (recipe, playbook, survivors) => {
    const cluster = await getCluster(playbook)
    const topology = backedUp(cluster.topology)
    const backup = await cluster.observe(cluster.setup.simulation, creating(playbook), [], topology)
    const made = (await simulateRun(backup.plan, cluster.setup, {})).simulation
    const rest = wiped(topology, made)
    if (survivors.length > 0) rest.shared = { ...made.shared }
    for (const database of survivors.includes('m1') ? ['dtr'] : ['dtr', 'ucp'])
      Reflect.deleteProperty(rest.shared, database)
    for (const host of survivors) rest.hosts[host] = made.hosts[host] ?? expect.fail(host)
    rest.clockMs += 300_000
    const { observation } = await play(
      cluster,
      await cluster.observe(rest, restoring(made), [], topology),
      rest,
    )
    expect(observation.plan.steps.map(({ kind }) => kind).join(), recipe).toContain(
      recipe === 'volume-loss' ? 'volume.restore' : 'restore.',
    )
  })

  it.each(serviceRestores)('in %s with the data %s', async (_, data, overwriting) => {
    const site = await operateInstalled('site', writeServicePlaybook(data))
    onTestFinished(site.close)
    const { topology, simulation } = site
    const cluster = await getCluster('volumes')
    const backup = await cluster.observe(simulation, creating('volumes'), [], topology)
    const made = (await simulateRun(backup.plan, { ...cluster.setup, simulation }, {})).simulation
    for (const host of Object.values(made.hosts)) host.jobs = {}
    getServiceKeys(made, 'kv').push('written after the backup')
    const observation = await cluster.observe(
      made,
      restoring(made, { volumes: [], service: 'kv' }),
      [],
      topology,
    )
    const { losing, simulation: restored } = await play(cluster, observation, made)
    expect(getServiceKeys(restored, 'kv')).toEqual([])
    expect(losing).toEqual(overwriting)
  })

  it.each(['dtr-ha', 'swarm-ha', 'registry-ha'])('in the reset of %s', async playbook => {
    const cluster = await getCluster(playbook)
    const { simulation } = cluster.setup
    const { losing } = await play(cluster, await cluster.observe(simulation, resetProducts), simulation)
    // The open registry keeps its images.
    expect(losing.length > 0).toBe(playbook !== 'registry-ha')
  })

  it('in an apply that removes a replica and its host', async () => {
    const cluster = await getCluster('dtr-ha')
    const { ucp = expect.fail(), dtr = expect.fail() } = cluster.topology
    const topology = {
      ...cluster.topology,
      prune: true as const,
      ucp: { ...ucp, workers: ucp.workers.filter(host => host !== 'w2') },
      dtr: { ...dtr, replicas: dtr.replicas.slice(0, 1) },
    }
    const { simulation } = cluster.setup
    const { losing } = await play(
      cluster,
      await cluster.observe(simulation, products, [], topology),
      simulation,
    )
    expect(losing.map(id => id.split('@')[0])).toEqual(expect.arrayContaining(['dtr.remove', 'ucp.leave']))
  })
})

describe('the summary of a plan', () => {
  const summarize = ({ plan, facts }: Observation): readonly string[] => {
    const forecasts = forecastPlan(plan, facts)
    return listPlanImpacts({ plan, facts, forecasts, digest: '', level: 'live', findings: [] }).map(
      ({ label, text }) => `${label}: ${text}`,
    )
  }

  it('names the replicas’ data that site-rejoin deletes', async () => {
    const { observation, losing } = await playCase('two dropped replicas that come back')
    expect(losing).toEqual(['dtr.join@d1', 'dtr.join@d3'])
    expect(summarize(observation)).toContainEqual(expect.stringMatching(/^deletes: .*volumes.*\(steps /))
    expect(summarize(observation).join()).not.toMatch(/nothing is irreversible|with an undo/)
  })

  it('still names the interruption of a step that also deletes', async () => {
    const lines = summarize((await playCase('a removed replica host that comes back')).observation)
    expect(lines).toContainEqual(
      expect.stringMatching(
        /^interrupts: Delete the old swarm state and rejoin the swarm \(step \d+ on d3\)/,
      ),
    )
  })

  it('names no deletion where a replica joins on an empty host', async () => {
    const cluster = await getCluster('dtr-ha')
    const simulation = structuredClone((await playCase('two of three registry hosts gone')).simulation)
    setPower(simulation, ['d1', 'd3'], true)
    for (const host of ['d1', 'd3'])
      Object.assign(ensureEngineState(simulation, host), { containers: {}, volumes: {} })
    const observation = await cluster.observe(simulation, findRecipeByName('site-rejoin')?.products([]) ?? [])
    expect(summarize(observation).join()).toContain('nothing is irreversible')
  })

  it('names the layers that collect deletes', async () => {
    const cluster = await getCluster('registry-ha')
    const lines = summarize(await cluster.observe(cluster.setup.simulation, listCollectProducts()))
    expect(lines).toContainEqual(expect.stringMatching(/^deletes: .*layers/))
  })
})
