import { beforeAll, describe, expect, it } from 'vitest'
import { dtrCanReachUcp } from '../../../../src/simulated/dtr/trust.ts'
import { dtrPingQuery, dtrReplicaQuery } from '../../../../src/products/dtr/queries.ts'
import { getSimulatedDtr } from '../../../../src/simulated/state/dtr.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { loginLoss } from '../../../../src/procedures/recover/loginLoss.ts'
import { majorityLoss } from '../../../../src/procedures/recover/majorityLoss.ts'
import { managerLoss } from '../../../../src/procedures/recover/managerLoss.ts'
import { quorumLoss } from '../../../../src/procedures/recover/quorumLoss.ts'
import { siteLoss } from '../../../../src/procedures/recover/siteLoss.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { findRecipes, sayRemedies } from '../../../support/remedies.ts'
import { setEngineInactive } from '../../products/rawDamage.ts'
import { type Built, built, errors, recovered } from './onSimulator.ts'
import { healthOf, problemsOf } from '../../../support/members.ts'

let cluster: Built
beforeAll(async () => {
  cluster = await built('dtr-ha')
  // A `reconfigure` by hand leaves DTR with one manager.
  Object.assign(getSimulatedDtr(cluster.setup.simulation)?.asks ?? {}, { url: 'https://198.51.100.11' })
})

function powerOff(...hosts: readonly string[]): Simulation {
  const simulation = structuredClone(cluster.setup.simulation)
  for (const host of hosts) Object.assign(simulation.hosts[host] ?? {}, { up: false })
  simulation.clockMs += 300_000
  return simulation
}

const memberHosts = (simulation: Simulation): readonly string[] =>
  Object.values(getSimulatedDtr(simulation)?.members ?? {}).map(({ host }) => host)

describe('the manager that checks the logins of DTR is away', () => {
  it('is named, and the database is not called lost', async () => {
    const { topology } = cluster
    const { facts, findings } = await cluster.observe(powerOff('m1'), products, ['m1'])
    expect(healthOf('DTR', topology, facts)).toMatchObject({
      state: 'degraded',
      verdict: ['logins fail'],
    })
    expect(problemsOf(topology, facts)).toContainEqual({
      text: 'DTR cannot check logins with UCP, which is not healthy on m1',
    })
    expect(findings.map(({ code }) => code)).not.toContain('RB0891')
    expect(findRecipes({ topology, facts, lost: ['m1'] }).map(({ name }) => name)).toEqual([
      'dtr-login-loss',
      'ucp-manager-loss',
    ])
  })

  it('is no reason for an emergency repair, neither when planning nor when running', async () => {
    const simulation = powerOff('m1')
    const refused = await cluster.observe(simulation, majorityLoss.products(['m1']), ['m1'])
    expect(errors(refused).join()).toMatch(/RB0862.*the database has its quorum/)
    const { run, simulation: after } = await simulateRun(refused.plan, { ...cluster.setup, simulation }, {})
    expect(run.steps.get('dtr.repair@d1')?.failure).toMatchObject({ why: 'diverged' })
    expect(memberHosts(after)).toEqual(['d1', 'd2', 'd3'])
  })

  it.each([loginLoss, managerLoss])('$name moves the logins and keeps every replica', async recipe => {
    const { run, simulation, observation } = await recovered(cluster, powerOff('m1'), recipe, ['m1'])
    expect(errors(observation)).toEqual([])
    expect(run.outcome).toBe('done')
    expect(dtrCanReachUcp(simulation)).toBe(true)
    expect(memberHosts(simulation)).toEqual(['d1', 'd2', 'd3'])
  })

  it('ucp-quorum-loss moves the logins without waiting for the manager that it gives up', async () => {
    const { run, events, simulation } = await recovered(cluster, powerOff('m1', 'm2'), quorumLoss, [
      'm1',
      'm2',
    ])
    expect(run.outcome).toBe('done')
    expect(dtrCanReachUcp(simulation)).toBe(true)
    const [beganMs = NaN, actedMs = NaN] = ['step-started', 'op-started'].map(kind =>
      Date.parse(
        events.find(event => event.kind === kind && 'step' in event && event.step === 'dtr.login@d1')?.at ??
          '',
      ),
    )
    expect(actedMs - beganMs).toBeLessThan(20_000)
  })

  it('dc-loss removes only the replica of the lost site', async () => {
    const lost = ['d1', 'm1', 'w1']
    const { run, simulation, observation } = await recovered(cluster, powerOff(...lost), siteLoss, lost)
    expect(errors(observation)).toEqual([])
    expect(observation.plan.steps.map(({ kind }) => kind)).not.toContain('dtr.repair')
    expect(run.outcome).toBe('done')
    expect(dtrCanReachUcp(simulation)).toBe(true)
    expect(memberHosts(simulation)).toEqual(['d2', 'd3'])
  })

  it('apply starts its engine, and then moves the logins to the balancer', async () => {
    const simulation = powerOff()
    setEngineInactive(simulation, 'm1')
    const observation = await cluster.observe(simulation, products)
    expect(errors(observation)).toEqual([])
    const { run, simulation: after } = await simulateRun(
      observation.plan,
      { ...cluster.setup, simulation },
      {},
    )
    expect(run.outcome).toBe('done')
    expect(run.steps.get('dtr.login@d1')?.how).toBe('already')
    expect(getSimulatedDtr(after)?.asks?.url).toBe('https://ucp.example.com:8443')
  })
})

it('takes a registry container that has not started for no loss of the storage', async () => {
  const { topology } = cluster
  const facts = new Map((await cluster.observe(powerOff(), products)).facts)
  const replica = topology.dtr?.replicas[0] ?? expect.fail()
  const fits = (): readonly string[] => findRecipes({ topology, facts, lost: [] }).map(({ name }) => name)
  const error = 'storage: registry is unhealthy'
  facts.set(factKey(dtrPingQuery(replica)), { code: 503, healthy: false, database: true, error })
  expect(fits()).toEqual(['storage-loss'])
  const part = { version: '2.7.6', running: false, containers: 9, up: 8, volumes: 5 }
  facts.set(factKey(dtrReplicaQuery(replica)), { [replica.id]: part })
  expect(fits()).toEqual(['dtr-replica-loss'])
  expect(sayRemedies({ topology, facts, lost: [] })).not.toContain('storage')
})
