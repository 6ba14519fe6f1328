import { beforeAll, describe, expect, it } from 'vitest'
import {
  isEngineUp,
  hasQuorum,
  findNodeOfHost,
  findSwarmOfHost,
} from '../../../../src/simulated/state/docker.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { getOsState } from '../../../../src/os/bareHost.ts'
import { siteLoss } from '../../../../src/procedures/recover/siteLoss.ts'
import { siteRejoin } from '../../../../src/procedures/recover/siteRejoin.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { findRecipes } from '../../../support/remedies.ts'
import { type Built, built, errors, recovered } from './onSimulator.ts'

/** A site goes, the other one goes on, the site comes back: the public drill of a three-manager cluster, 2 + 1. */

const site = ['m1', 'm2', 'd1', 'd2', 'w1']
let cluster: Built
/** As the recovery leaves it, the site still off. */
let halved: Simulation
beforeAll(async () => {
  cluster = await built('dtr-ha')
  const simulation = structuredClone(cluster.setup.simulation)
  for (const host of site) Object.assign(simulation.hosts[host] ?? {}, { up: false })
  const { run, observation, simulation: after } = await recovered(cluster, simulation, siteLoss, site)
  expect(errors(observation)).toEqual([])
  expect(run.outcome).toBe('done')
  halved = after
})

const engine = (simulation: Simulation, host: string, active: boolean): void => {
  const unit = getOsState(simulation, host).services['docker']
  if (unit) unit.active = active
}
const powered = (engines: boolean): Simulation => {
  const simulation = structuredClone(halved)
  for (const host of site) {
    Object.assign(simulation.hosts[host] ?? {}, { up: true })
    engine(simulation, host, engines)
  }
  return simulation
}

describe('a site that comes back', () => {
  it.each([
    { what: 'with its engines off', engines: false },
    { what: 'with everything running', engines: true },
  ])(
    '$what: managers one at a time, cleared; workers; replicas; then apply has nothing to do',
    async ({ engines }) => {
      const simulation = powered(engines)
      const observation = await cluster.observe(simulation, siteRejoin.products([]))
      expect(errors(observation)).toEqual([])
      expect(
        findRecipes({ topology: cluster.topology, facts: observation.facts, lost: [] }).map(
          ({ name }) => name,
        ),
      ).toEqual(['site-rejoin'])
      const kinds = observation.plan.steps
        .filter(step => ['ucp.rejoin', 'dtr.join'].includes(step.kind))
        .map(({ kind, host }) => `${kind}@${host}`)
      expect(kinds).toEqual(['ucp.rejoin@m1', 'ucp.rejoin@m2', 'dtr.join@d1', 'dtr.join@d2'])
      const { run, simulation: after } = await recovered(cluster, simulation, siteRejoin)
      expect(run.outcome).toBe('done')
      const again = await cluster.observe(after, products)
      expect(errors(again)).toEqual([])
      expect(forecastPlan(again.plan, again.facts).filter(one => one.will !== 'hold')).toEqual([])
    },
  )

  it('has no two old managers at once from its first step on', async () => {
    const simulation = powered(true)
    // The danger is there: two of three old managers have a majority of the group as it was.
    const old = findSwarmOfHost(simulation, 'm1')
    expect(old && hasQuorum(simulation, old.swarm)).toBe(true)
    const observation = await cluster.observe(simulation, siteRejoin.products([]))
    expect(observation.findings.map(({ code, message }) => `${code} ${message}`)).toContainEqual(
      expect.stringMatching(/^RB0865 m1, m2 are running at the same time/),
    )
    const { plan } = observation
    let cleared = 0
    const live = structuredClone(simulation)
    let first = false
    await simulateRun(
      plan,
      { ...cluster.setup, simulation: live },
      {
        heard: (host, line) => {
          if (line.argv.includes('runbook-docker-halt') && host === 'm2') first = true
          // What follows is sent only after the halt has ended.
          if (first && line.argv.includes('runbook-ucp-clear')) cleared += 1
        },
      },
    )
    expect(first).toBe(true)
    expect(cleared).toBeGreaterThan(1)
    const rejoin = plan.steps.find(step => step.id === 'ucp.rejoin@m1')
    expect(rejoin?.run[0]).toMatchObject({ on: 'm2' })
    expect(plan.steps.find(step => step.id === 'ucp.rejoin@m2')?.needs).toEqual(['ucp.rejoin@m1'])
    expect(plan.steps.filter(step => step.kind === 'docker.start').map(({ host }) => host)).not.toContain(
      'm2',
    )
  })

  it('is never taken for the swarm itself, though its old managers have a leader and a healthy UCP', async () => {
    const { findings } = await cluster.observe(powered(true), products)
    expect(findings.filter(({ code }) => code === 'RB0840').map(({ host }) => host)).toEqual([
      'm1',
      'm2',
      'd1',
      'd2',
    ])
    expect(findings.find(({ host }) => host === 'm1')?.help).toContain('site-rejoin')
  })

  it('may be a single worker that was removed, which apply would take back too', async () => {
    const simulation = structuredClone(cluster.setup.simulation)
    const own = findNodeOfHost(simulation, 'w2')
    Reflect.deleteProperty(findSwarmOfHost(simulation, 'w2')?.swarm.nodes ?? {}, own?.id ?? '')
    const { findings } = await cluster.observe(simulation, products)
    expect(findings.filter(({ severity }) => severity === 'error')).toEqual([])
    const { run, observation, simulation: after } = await recovered(cluster, simulation, siteRejoin)
    expect([run.outcome, errors(observation)]).toEqual(['done', []])
    expect(observation.plan.steps.find(({ id }) => id === 'ucp.join@w2')).toMatchObject({
      risk: 'irreversible',
      interrupts: [],
    })
    const again = await cluster.observe(after, products)
    expect(forecastPlan(again.plan, again.facts).filter(({ will }) => will !== 'hold')).toEqual([])
  })

  it('leaves workers their place, so that they come back by themselves', () => {
    expect(findNodeOfHost(halved, 'w1')?.node.role).toBe('worker')
    expect(isEngineUp(halved, 'w1')).toBe(false)
  })
})
