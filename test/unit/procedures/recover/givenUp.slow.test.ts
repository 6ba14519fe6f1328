import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import type { Product } from '../../../../src/compile/product.ts'
import { powerOff, powerOn, stopService } from '../../../../src/simulated/faults/damage.ts'
import { isEngineUp, readEngineState } from '../../../../src/simulated/state/docker.ts'
import { getSimulatedDtr, simulateReplicaCrash } from '../../../../src/simulated/state/dtr.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { majorityLoss } from '../../../../src/procedures/recover/majorityLoss.ts'
import { managerLoss } from '../../../../src/procedures/recover/managerLoss.ts'
import { powerCut } from '../../../../src/procedures/recover/powerCut.ts'
import { quorumLoss } from '../../../../src/procedures/recover/quorumLoss.ts'
import type { Recipe } from '../../../../src/procedures/recover/recipe.ts'
import { nodeLoss, replicaLoss } from '../../../../src/procedures/recover/registryMembers.ts'
import { siteLoss } from '../../../../src/procedures/recover/siteLoss.ts'
import { siteRejoin } from '../../../../src/procedures/recover/siteRejoin.ts'
import { SET_DATA_ROOT } from '../../../../src/products/docker/dataRoot.ts'
import { READ_DATA_FOLDER_SCRIPT, stoppedEngineFact } from '../../../../src/products/docker/stoppedEngine.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { chooseRecipeToStartStoppedCluster } from '../../../../src/procedures/recover/startStoppedCluster.ts'
import { listDueSteps } from '../../products/dueSteps.ts'
import { built, errors, recovered } from './onSimulator.ts'

const cluster = await built('dtr-ha')

function stopEngines(simulation: Simulation, hosts: readonly string[]): void {
  for (const host of hosts) stopService(simulation, host, 'docker')
  simulation.clockMs += 120_000
}

/** Returns the cluster after a recovery without the hosts, which are back with their engines off. */
async function giveUp(recipe: Recipe, hosts: readonly string[]): Promise<Simulation> {
  const before = structuredClone(cluster.setup.simulation)
  for (const host of hosts) powerOff(before, host)
  before.clockMs += 120_000
  const { simulation, run } = await recovered(cluster, before, recipe, hosts)
  expect(run.outcome).toBe('done')
  for (const host of hosts) powerOn(simulation, host)
  stopEngines(simulation, hosts)
  return simulation
}

async function run(simulation: Simulation, of: readonly Product[], topology?: Topology) {
  const observation = await cluster.observe(simulation, of, [], topology)
  expect(errors(observation)).toEqual([])
  const done = await simulateRun(observation.plan, { ...cluster.setup, simulation }, {})
  expect([...done.run.steps].filter(([, { failure }]) => failure)).toEqual([])
  for (const host of Object.values(done.simulation.hosts)) host.jobs = {}
  return done
}

/** Runs the plans with which `apply` starts a stopped cluster, and returns the simulation and the refusals of its own plan. */
async function startAsApply(simulation: Simulation): Promise<[Simulation, string]> {
  const observation = await cluster.observe(simulation, products)
  const starter = chooseRecipeToStartStoppedCluster({
    topology: cluster.topology,
    facts: observation.facts,
    lost: [],
  })
  if (!starter) return [simulation, errors(observation).join('\n')]
  const started = (await run(simulation, starter.products([]))).simulation
  return [started, errors(await cluster.observe(started, products)).join('\n')]
}

async function listWork(simulation: Simulation): Promise<readonly string[]> {
  const observation = await cluster.observe(simulation, products)
  const work = listDueSteps(observation.plan, observation.facts)
  return [...errors(observation), ...work]
}

const losses: readonly (readonly [Recipe, readonly string[]])[] = [
  [majorityLoss, ['d2', 'd3']],
  [quorumLoss, ['m1', 'm2']],
  [siteLoss, ['m1', 'm2', 'd1', 'd2', 'w1']],
]

describe.each(losses.map(([recipe, lost]) => ({ name: recipe.name, recipe, lost })))(
  'hosts that $name has given up, with their engines off',
  ({ recipe, lost }) => {
    const members = lost.filter(host => !host.startsWith('w'))
    let back: Simulation
    beforeAll(async () => {
      back = await giveUp(recipe, lost)
    })

    const outages: readonly (readonly [string, (simulation: Simulation) => void])[] = [
      ['the rest runs', () => undefined],
      ['all engines are off', all => stopEngines(all, cluster.topology.docker.hosts)],
      ['the managers are off', all => stopEngines(all, ['m1', 'm2', 'm3'])],
      [
        'the replicas are stopped',
        all => Object.keys(getSimulatedDtr(all)?.members ?? {}).forEach(id => simulateReplicaCrash(all, id)),
      ],
    ]
    it.each(outages)('are not started by apply while %s', async (_, strike) => {
      const simulation = structuredClone(back)
      strike(simulation)
      const [started, refusals] = await startAsApply(simulation)
      expect(members.filter(host => isEngineUp(started, host))).toEqual([])
      expect(refusals).toContain(`RB1127 the cluster has continued without ${members.join(', ')}`)
    })

    it('are taken back by site-rejoin', async () => {
      const rejoined = await run(back, siteRejoin.products([]))
      expect(await listWork((await run(rejoined.simulation, products)).simulation)).toEqual([])
    })
  },
)

describe('dropped replicas with their engines off', () => {
  let back: Simulation
  beforeAll(async () => {
    back = await giveUp(majorityLoss, ['d2', 'd3'])
  })

  it.each([
    ['site-rejoin', () => run(back, siteRejoin.products([]))],
    ['apply --prune', () => run(back, products, { ...cluster.topology, prune: true })],
  ])('never run together in %s', async (_, play) => {
    const { events, simulation } = await play()
    const order = events.flatMap(event => {
      const isOfEngine = event.kind === 'op-started' && /^docker\.engine@d[23]/.test(event.step)
      const action = isOfEngine && /runbook-(dtr-wipe|\S*start)/.exec(event.shown)?.[1]
      return action ? `${action === 'dtr-wipe' ? 'wipe' : 'start'} ${event.host}` : []
    })
    expect(order).toEqual(['start d2', 'wipe d2', 'wipe d2', 'start d3', 'wipe d3'])
    expect(Object.keys(getSimulatedDtr(simulation)?.members ?? {})).toHaveLength(3)
  })

  it('stay off in the recovery from another loss', async () => {
    const simulation = structuredClone(back)
    stopEngines(simulation, ['m3'])
    const done = await run(simulation, managerLoss.products([]))
    expect(['m3', 'd2', 'd3'].filter(host => isEngineUp(done.simulation, host))).toEqual(['m3'])
  })
})

it('takes back a host that was removed with its replica, and repairs another replica without it before', async () => {
  const simulation = await giveUp(nodeLoss, ['d3'])
  expect((await startAsApply(simulation))[1]).toContain('RB1127')
  expect(errors(await cluster.observe(simulation, replicaLoss.products([]))).join()).not.toContain('RB1127')
  const rejoined = await run(simulation, siteRejoin.products([]))
  expect(readEngineState(rejoined.simulation, 'd3').swarm).toBe(readEngineState(simulation, 'd1').swarm)
  expect(Object.keys(getSimulatedDtr(rejoined.simulation)?.members ?? {})).toHaveLength(3)
})

it('starts all members that stopped one after another, and that nobody has given up', async () => {
  const simulation = structuredClone(cluster.setup.simulation)
  for (const host of cluster.topology.docker.hosts) stopEngines(simulation, [host])
  expect(await listWork((await run(simulation, powerCut.products([]))).simulation)).toEqual([])
})

it('reads the known managers and the last write to DTR’s tables from a stopped engine’s folder', () => {
  const root = mkdtempSync(join(tmpdir(), 'runbook-root-'))
  const write = (path: string, content: string, seconds: number): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), content)
    utimesSync(join(root, path), seconds, seconds)
  }
  const data = 'volumes/dtr-rethink-0123456789ab/_data/rethink'
  write('containers/x/config.v2.json', '{}', 1)
  write(
    'swarm/state.json',
    '[{"node_id":"b","addr":"192.0.2.2:2377"},{"node_id":"a","addr":"192.0.2.1:2377"}]',
    1,
  )
  for (const name of ['log_file', 'metadata', 'tmp/x']) write(`${data}/${name}`, '', 1_700_009_000)
  write(`${data}/table-1`, '', 1_700_000_000)
  write(`${data}/table-2`, '', 1_700_000_030)
  const { stdout } = spawnSync(
    'sh',
    ['-c', READ_DATA_FOLDER_SCRIPT.replace(SET_DATA_ROOT, 'root=$1'), 'sh', root],
    { encoding: 'utf8' },
  )
  rmSync(root, { recursive: true })
  expect(stoppedEngineFact.parse({ code: 0, stdout, stderr: '' }, undefined)).toMatchObject({
    peers: ['192.0.2.1:2377', '192.0.2.2:2377'],
    writtenSeconds: 1_700_000_030,
  })
})
