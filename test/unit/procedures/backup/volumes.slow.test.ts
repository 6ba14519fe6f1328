import { describe, expect, it } from 'vitest'
import { getSwarms, readEngineState } from '../../../../src/simulated/state/docker.ts'
import { findVolume, openVolumeThroughItsService } from '../../../../src/simulated/volumeUses.ts'
import type { Product } from '../../../../src/compile/product.ts'
import { filterStepsByKind } from '../../../../src/plan/dependencies.ts'
import type { VolumeDecision } from '../../../../src/playbook/stacks.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { productsForTrial } from '../../../../src/procedures/restore/trial.ts'
import { parseVerdict } from '../../../../src/products/volumes/trialScripts.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { faultKinds } from '../../../../src/simulator/faults.ts'
import { simulateRun, type SimulationSetup } from '../../../../src/simulator/simulateRun.ts'
import { addRows, listRows } from '../../../../src/workflow/sandbox/dataClient.ts'
import { checkPlaybook } from '../../../../src/workflow/observe/load.ts'
import { example, installExample } from '../../../simulation/sweep/examples.ts'
import { creating, describeStoredBackup, planned, restoring } from './onSimulator.ts'

async function openShop(uploads: VolumeDecision = { copy: true, stop: true }) {
  const { topology: written } = await checkPlaybook(
    `${import.meta.dirname}/../../../../playbooks/volumes.yml`,
  )
  const stacks = (written?.stacks ?? []).map(stack => ({
    ...stack,
    volumes: { ...stack.volumes, uploads },
  }))
  const simulation = await installExample('volumes')
  addRows(simulation, 'shop_orders', ['kept'])
  return {
    topology: { ...written, stacks } as Topology,
    setup: { ...(await example('volumes')).setup, simulation },
  }
}

/** Kills the volumes' steps at each call, and lets each effect fail in each way. Then resumes, and returns what clients then get. */
async function listOutcomes(topology: Topology, setup: SimulationSetup, products: readonly Product[]) {
  const { plan: whole } = await planned(topology, setup, products)
  const steps = filterStepsByKind(whole.steps, [
    'backup.data',
    'volume.record',
    'volume.stop',
    'volume.restore',
    'volume.start',
  ])
  const plan = { ...whole, steps }
  const { calls } = await simulateRun(plan, setup, {})
  const outcomes = new Set<string>()
  for (let at = 0; at < calls.count; at++)
    for (const kind of calls.probes.has(at) ? (['killed-before'] as const) : faultKinds) {
      const { simulation, run } = await simulateRun(plan, setup, {}, { at, kind })
      const services = Object.values(
        Object.values(getSwarms(simulation))[0]?.stacks?.['shop']?.services ?? {},
      )
      const isHeld = services.some(({ spec }) => spec.Labels?.['runbook.held'])
      const isServing = openVolumeThroughItsService(simulation, 'shop_uploads') !== undefined
      const staging = findVolume(simulation, 'w1', 'shop_orders.restoring')
      outcomes.add(
        [run.outcome, isHeld, isServing, !!staging, ...listRows(simulation, 'shop_orders')].join(' '),
      )
    }
  return [...outcomes]
}

/** Returns the most steps that were under way together, and the most while a service was stopped. */
async function countConcurrentSteps(uploads: VolumeDecision) {
  const { topology, setup } = await openShop(uploads)
  const { events } = await simulateRun((await planned(topology, setup, creating('volumes'))).plan, setup, {})
  const most = { running: 0, duringStop: 0 }
  const running = new Set<string>()
  let isStopped = false
  for (const event of events) {
    if (event.kind === 'step-done') running.delete(event.step)
    if (event.kind !== 'step-started') continue
    running.add(event.step)
    isStopped ||= event.step.startsWith('volume.stop')
    most.running = Math.max(most.running, running.size)
    if (isStopped) most.duringStop = Math.max(most.duringStop, running.size)
  }
  return most
}

it('a first backup copies on two nodes while it records on the manager, and does nothing beside a stop', async () => {
  expect(await countConcurrentSteps({ copy: true, stop: false })).toEqual({ running: 3, duringStop: 0 })
  expect(await countConcurrentSteps({ copy: true, stop: true })).toEqual({ running: 1, duringStop: 1 })
})

describe('after a fault at any call and a resume, no service stays stopped and the data is whole', () => {
  it('in a backup that stops a service', async () => {
    const { topology, setup } = await openShop()
    expect(await listOutcomes(topology, setup, creating('volumes'))).toEqual(['done false true false kept'])
  })

  it('in a backup of two nodes at the same time', async () => {
    const { topology, setup } = await openShop({ copy: true, stop: false })
    expect(await listOutcomes(topology, setup, creating('volumes'))).toEqual(['done false true false kept'])
  })

  it('in the restore of a volume that is in use', async () => {
    const { topology, setup } = await openShop()
    const { plan } = await planned(topology, setup, creating('volumes'))
    const { simulation } = await simulateRun(plan, setup, {})
    addRows(simulation, 'shop_orders', ['late'])
    const products = restoring(simulation, { volumes: ['shop_orders'] })
    expect(await listOutcomes(topology, { ...setup, simulation }, products)).toEqual([
      'done false true false kept',
    ])
  })
})

it('a fault at any call of a trial leaves the live volumes untouched, and after a resume nothing but its verdicts', async () => {
  const { topology, setup: installed } = await openShop()
  const backup = await planned(topology, installed, creating('volumes'))
  const { simulation } = await simulateRun(backup.plan, installed, {})
  addRows(simulation, 'shop_orders', ['late'])
  const setup = { ...installed, simulation }
  const source = describeStoredBackup(simulation, { volumes: ['shop_orders', 'shop_uploads'] })
  const { plan } = await planned(topology, setup, productsForTrial(source))
  const describeNodes = (state: Simulation) => ({
    stacks: Object.values(getSwarms(state)).map(({ stacks }) => stacks),
    volumes: ['w1', 'w2'].map(host => readEngineState(state, host).volumes),
    files: ['w1', 'w2'].map(host => Object.keys(state.hosts[host]?.files ?? {})),
  })
  const { calls } = await simulateRun(plan, setup, {})
  expect(calls.count).toBeGreaterThan(15)
  for (let at = 0; at < calls.count; at++)
    for (const kind of calls.probes.has(at) ? (['refused', 'killed-before'] as const) : faultKinds) {
      const { simulation: after, run, events } = await simulateRun(plan, setup, {}, { at, kind })
      const counts = events.flatMap(
        event => (event.kind === 'output' && parseVerdict(event.line)?.count) || [],
      )
      expect([run.outcome, new Set(counts), describeNodes(after)], `${kind} at ${at}`).toEqual([
        'done',
        new Set(['1 rows', '1 files']),
        describeNodes(simulation),
      ])
    }
})
