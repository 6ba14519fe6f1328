import { expect, it } from 'vitest'
import { ensureEngineState } from '../../../../src/simulated/state/docker.ts'
import { createBareSimulation } from '../../../../src/os/bareHost.ts'
import { managersTotalLoss, dtrTotalLoss } from '../../../../src/procedures/recover/totalLoss.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { findRecipes } from '../../../support/remedies.ts'
import { built, errors } from './onSimulator.ts'

/** What needs a backup says so, and only when nothing less will do. The restore itself is tested with the backups. */

const cluster = await built('dtr-ha')

const wiped = (hosts: readonly string[], volumesToo: boolean): Simulation => {
  const simulation = structuredClone(cluster.setup.simulation)
  for (const host of hosts) {
    const { containers, volumes } = ensureEngineState(simulation, host)
    for (const kind of volumesToo ? [containers, volumes] : [containers])
      for (const name of Object.keys(kind)) if (name.startsWith('dtr-')) Reflect.deleteProperty(kind, name)
  }
  return simulation
}

it('of the registry: when no host holds a database any more; the hosts alone point to nothing', async () => {
  const observation = await cluster.observe(wiped(['d1', 'd2', 'd3'], true), dtrTotalLoss.products([]))
  expect(errors(observation)).toEqual([])
  expect(observation.plan.steps).toEqual([])
  expect(findRecipes({ topology: cluster.topology, facts: observation.facts, lost: [] })).toEqual([])
})

it('of the registry: not while a disk still holds one', async () => {
  const observation = await cluster.observe(wiped(['d1', 'd2', 'd3'], false), dtrTotalLoss.products([]))
  expect(errors(observation)).toContainEqual(expect.stringMatching(/^RB0862 .*d1, d2, d3 have the database/))
})

it('of the managers: when none is left, not while one stands', async () => {
  const simulation = structuredClone(cluster.setup.simulation)
  const bare = createBareSimulation(cluster.topology)
  const machines = (...hosts: readonly string[]): void => {
    for (const host of hosts) Object.assign(simulation.hosts, { [host]: structuredClone(bare.hosts[host]) })
  }
  machines('m1', 'm2')
  expect(errors(await cluster.observe(simulation, managersTotalLoss.products([])))).toContainEqual(
    expect.stringMatching(/^RB0862 .*m3 still is a manager/),
  )
  machines('m3')
  expect(errors(await cluster.observe(simulation, managersTotalLoss.products([])))).toEqual([])
})
