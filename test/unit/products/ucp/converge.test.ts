import { describe, expect, it } from 'vitest'
import { canonicalJson } from '../../../../src/plan/canonical.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import { getOsState } from '../../../../src/os/bareHost.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import type { Plan, Step } from '../../../../src/plan/step.ts'
import { setHostDown } from '../rawDamage.ts'
import { LICENSE, observe, planOf, createSetup, runOn, planOn } from './onSimulator.ts'
import { platform } from './topology.ts'
import { rowsOf } from '../../../support/members.ts'

async function built() {
  const topology = platform()
  const { setup, plan } = await planOn(topology)
  const { simulation } = await simulateRun(plan, setup, {})
  // Names of jobs belong to that run: the next one is another.
  for (const host of Object.values(simulation.hosts)) host.jobs = {}
  return { topology, plan, simulation }
}

describe('converge', () => {
  it('reads like the table of contents of the manual', () => {
    const { steps } = planOf(platform(), new Map())
    expect([...new Set(steps.map(({ section }) => section))]).toEqual([
      'Docker Engine',
      'UCP managers',
      'UCP workers',
      'UCP settings',
    ])
    expect(
      steps.filter(({ section }) => section !== 'Docker Engine').map(({ id, title }) => `${id}: ${title}`),
    ).toEqual([
      'ucp.install@m1: Install UCP 3.2.6 on m1, creating the swarm',
      'ucp.join@m2: Join m2 as a manager and wait until its UCP is healthy',
      'ucp.join@m3: Join m3 as a manager and wait until its UCP is healthy',
      'ucp.join@w1: Join w1 as a worker',
      'ucp.join@w2: Join w2 as a worker',
      'ucp.license@m1: Check that UCP has its licence',
      'ucp.scheduling@m1: Let administrators run containers on managers and DTR nodes',
    ])
  })

  it('says that UCP goes into a swarm that is there already', () => {
    const seen = new Map([
      [
        factKey({ fact: 'docker.swarm', host: 'm1' }),
        { state: 'active', manager: true, worker: false, managers: [] },
      ],
      [factKey({ fact: 'ucp.node', host: 'm1' }), null],
    ])
    const install = planOf(platform(), seen).steps.find(({ id }) => id === 'ucp.install@m1')
    expect(install?.title).toBe('Install UCP 3.2.6 on m1, into the existing swarm')
  })

  it('joins managers one after another, workers meanwhile, and settles the rest when all are there', () => {
    const { steps } = planOf(platform(), new Map())
    const needs = Object.fromEntries(steps.map(step => [step.id, step.needs]))
    expect(needs['ucp.join@m3']).toEqual(['ucp.join@m2'])
    expect(needs['ucp.join@w1']).toEqual(['ucp.install@m1'])
    expect(needs['ucp.join@w2']).toEqual(['ucp.install@m1'])
    expect(needs['ucp.license@m1']).toEqual(['ucp.join@m3', 'ucp.join@w1', 'ucp.join@w2'])
  })

  it('is the same bytes for the same input', () => {
    expect(canonicalJson(planOf(platform(), new Map()))).toBe(canonicalJson(planOf(platform(), new Map())))
  })

  it('works through another manager when the first has lost its place', async () => {
    const { topology, simulation } = await built()
    const setup = createSetup(topology, simulation)
    const facts = new Map(await observe(topology, setup))
    facts.delete(factKey({ fact: 'docker.swarm', host: 'm1' }))
    expect(planOf(topology, facts).steps.map(({ id }) => id)).toContain('ucp.install@m2')
  })

  it('lays external certificates ready before the install', async () => {
    const topology = platform()
    const { ucp } = topology
    if (!ucp) throw new Error('the platform has UCP')
    const file = {
      file: 'x.pem',
      sha256: (await import('node:crypto')).createHash('sha256').update(LICENSE).digest('hex'),
    }
    const certificates = { ca: file, cert: file, key: { secret: 'file:key.pem' } }
    const given = { ...topology, ucp: { ...ucp, certificates } }
    const { setup, plan } = await planOn(given)
    expect(plan.steps.find(({ id }) => id === 'ucp.install@m1')?.needs).toEqual(['ucp.certificates@m1'])
    expect((await simulateRun(plan, setup, { guardProbes: true })).run.outcome).toBe('done')
  })

  it('starts an engine that stands still, and nothing else', async () => {
    const { topology, simulation } = await built()
    getOsState(simulation, 'w1').services['docker'] = { active: false, enabled: false }
    const again = await runOn(topology, simulation)
    expect(again.events.flatMap(event => (event.kind === 'op-started' ? [event.shown] : []))).toEqual([
      'systemctl enable docker',
      expect.stringMatching(/ runbook-os-start docker$/),
    ])
    expect(again.run.outcome).toBe('done')
  })

  it.each(['m3', 'w1'])('can be undone for %s', async host => {
    const { topology, plan, simulation } = await built()
    const step = plan.steps.find(({ id }) => id === `ucp.join@${host}`)
    if (!step?.undo) throw new Error('nothing undoes the join')
    const back: Step = { ...step, ...step.undo, id: `undo@${host}`, needs: [], requires: [] }
    const undo: Plan = { ...plan, steps: [back] }
    const done = await simulateRun(undo, createSetup(topology, simulation), { guardProbes: true })
    expect(done.run.outcome).toBe('done')
    const facts = await observe(topology, createSetup(topology, done.simulation))
    expect(facts.get(factKey({ fact: 'docker.swarm', host }))).toMatchObject({ state: 'inactive' })
    expect(facts.get(factKey({ fact: 'docker.nodes', host: 'm1' }))).toHaveLength(4)
  })

  it('shows in the status what is there', async () => {
    const { topology, simulation } = await built()
    const rows = async () => {
      const facts = await observe(topology, createSetup(topology, simulation))
      return rowsOf(topology, facts, /^(Docker|UCP)/).filter(({ state }) => state !== 'ok')
    }
    expect(await rows()).toEqual([])
    setHostDown(simulation, 'm3')
    expect((await rows()).map(({ host, item, state }) => `${item} ${host ?? ''}: ${state}`)).toEqual([
      'Docker Engine m3: unknown',
      'UCP manager m3: unknown',
    ])
  })
})
