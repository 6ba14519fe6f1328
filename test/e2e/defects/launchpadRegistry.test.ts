import { beforeAll, describe, expect, it } from 'vitest'
import { readDtrMembership } from '../../../src/diagnosis/dtrMembers.ts'
import { replicaFact } from '../../../src/products/dtr/facts.ts'
import {
  dtrClusterQuery,
  dtrPingQuery,
  dtrReplicaQuery,
  asDtrTopology,
} from '../../../src/products/dtr/queries.ts'
import { simulateReplicaCrash } from '../../../src/simulated/state/dtr.ts'
import { readEngineState } from '../../../src/simulated/state/docker.ts'
import { factKey } from '../../../src/plan/fact.ts'
import { forecastPlan } from '../../../src/plan/forecast.ts'
import type { Json } from '../../../src/plan/step.ts'
import type { Topology } from '../../../src/playbook/topology.ts'
import type { Simulation } from '../../../src/simulator/simulation.ts'
import { built, observe, playbook, watched } from '../../simulation/matrix/pairs.ts'

let five: Simulation
let three: Simulation
beforeAll(async () => {
  ;[five, three] = await Promise.all([built('five'), built('three')])
  for (const simulation of [five, three]) for (const host of Object.values(simulation.hosts)) host.jobs = {}
})

/** The five without two of their hosts, which leave the swarm as well. */
function without(...gone: readonly string[]): Topology {
  const base = playbook(
    ['d1', 'd2', 'd3', 'd4', 'd5'].filter(host => !gone.includes(host)),
    { prune: true },
  )
  return {
    ...base,
    docker: { ...base.docker, hosts: base.docker.hosts.filter(host => !gone.includes(host)) },
    ...(base.ucp && { ucp: { ...base.ucp, workers: base.ucp.workers.filter(host => !gone.includes(host)) } }),
  }
}

async function due(topology: Topology, simulation: Simulation) {
  const observation = await observe(topology, simulation)
  const moving = forecastPlan(observation.plan, observation.facts).filter(({ will }) => will !== 'hold')
  return {
    ...observation,
    steps: observation.plan.steps.filter(step => moving.some(one => one.step === step.id)),
  }
}

const partsOf = (simulation: Simulation, host: string): readonly string[] => {
  const { containers, volumes } = readEngineState(simulation, host)
  return [...Object.keys(containers), ...Object.keys(volumes)].filter(name => name.startsWith('dtr-'))
}

describe('defects of another installer, on the side of the registry', () => {
  it('1: a host that carries a replica gives it up before it leaves', async () => {
    const { steps } = await due(without('d4', 'd5'), five)
    const kinds = steps.map(({ kind }) => kind)
    expect(kinds.filter(kind => kind === 'dtr.remove')).toHaveLength(2)
    expect(kinds.lastIndexOf('dtr.remove')).toBeLessThan(kinds.indexOf('ucp.drain'))
    expect(kinds.filter(kind => kind === 'ucp.leave')).toHaveLength(2)
  })

  it('2: ids are hexadecimal and belong to one host, however alike the names of hosts are', () => {
    const text = ['0123456789ab', 'ffffffffffff'].map(id => `container dtr-rethinkdb-${id}`).join('\n')
    expect(replicaFact.parse({ code: 0, stdout: text, stderr: '' }, undefined)).toBeUndefined()
    const wanted = asDtrTopology(playbook(['d1', 'd10'], {}, undefined, 10))
    const [one, ten] = wanted?.dtr.replicas ?? []
    if (!wanted || !one || !ten) throw new Error('two replicas')
    const parts = (id: string): Json => ({
      [id]: { version: '2.7.6', running: true, containers: 9, up: 9, volumes: 6 },
    })
    const member = { ok: true, fresh: true, readonly: false, present: true }
    const census = readDtrMembership(
      wanted,
      new Map<string, Json>([
        [factKey(dtrReplicaQuery({ host: 'd1' })), parts(one.id)],
        [factKey(dtrReplicaQuery({ host: 'd10' })), parts(ten.id)],
        [factKey(dtrPingQuery(one)), { code: 200, healthy: true, error: '' }],
        [factKey(dtrClusterQuery(wanted, one)), { members: { [one.id]: member, [ten.id]: member } }],
      ]),
    )
    expect(census.members.map(({ id, host }) => [id, host])).toEqual(
      [
        [one.id, 'd1'],
        [ten.id, 'd10'],
      ].sort(([a = ''], [b = '']) => (a < b ? -1 : 1)),
    )
    expect(ten.id).toMatch(/^[0-9a-f]{12}$/)
  })

  it('3: nothing of a replica is left on a host that gave it up, and the plan looks', async () => {
    const { plan } = await due(without('d4', 'd5'), five)
    expect(partsOf(five, 'd4').length).toBeGreaterThan(10)
    const { performance } = await watched(plan, five)
    expect([...performance.run.steps].flatMap(([id, { failure }]) => (failure ? [id, failure] : []))).toEqual(
      [],
    )
    expect([...partsOf(performance.simulation, 'd4'), ...partsOf(performance.simulation, 'd5')]).toEqual([])
    const goals = plan.steps.filter(({ kind }) => kind === 'dtr.remove').map(({ goal }) => goal)
    expect(goals.every(goal => goal.some(({ fact, is }) => fact === 'dtr.replica' && is === null))).toBe(true)
  })

  it('5: a replica that is not well is noticed, and nothing joins while it is not', async () => {
    const ill = structuredClone(three)
    simulateReplicaCrash(ill, '22222222222a')
    const { steps } = await due(playbook(['d1', 'd2', 'd3', 'd4', 'd5']), ill)
    expect(steps.find(({ section }) => section === 'Registry')?.id).toBe('dtr.start@d2')
    const join = steps.find(({ kind }) => kind === 'dtr.join')
    const waits =
      join?.run.findIndex(op => JSON.stringify(op).startsWith('{"await":[{"fact":"dtr.cluster"')) ?? -1
    expect(join?.run[waits]).toMatchObject({ await: [{ is: { whole: true } }] })
    expect(waits).toBeLessThan(
      join?.run.findIndex(op => JSON.stringify(op).includes('runbook-dtr-join')) ?? -1,
    )
  })

  it('22: a member is removed, never destroyed, since destroy tells the others nothing', async () => {
    const { plan, steps } = await due(without('d4', 'd5'), five)
    expect(plan.steps.filter(({ kind }) => kind === 'dtr.destroy')).toEqual([])
    const [removal] = steps.filter(({ kind }) => kind === 'dtr.remove')
    const words = JSON.stringify(removal?.run)
    expect(words).toContain('"remove"')
    expect(words).not.toContain('"destroy"')
    // The entry point is another one than the victim.
    expect(words).toMatch(/--existing-replica-id","11111111111a","--replica-ids","44444444444a"/)
  })
})
