import { describe, expect, it } from 'vitest'
import { collectFindings } from '../../../../src/compile/compile.ts'
import { ensureEngineState } from '../../../../src/simulated/state/docker.ts'
import { getOsState } from '../../../../src/os/bareHost.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { checkReset } from '../../../../src/procedures/reset/findings.ts'
import { resetProducts } from '../../../../src/procedures/reset/index.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { rehearse } from '../../../../src/simulator/rehearse.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { built as buildCluster } from '../recover/onSimulator.ts'

/** The cluster of an example, as its installation leaves it. */
async function built(name: string) {
  const cluster = await buildCluster(name)
  const observe = (simulation: Simulation, of = resetProducts) => cluster.observe(simulation, of)
  return { ...cluster, observe }
}

const remains = (simulation: Simulation): readonly string[] =>
  Object.keys(simulation.hosts).flatMap(host => {
    const { containers, volumes, swarm } = ensureEngineState(simulation, host)
    return [
      ...Object.keys(containers),
      ...Object.keys(volumes),
      ...(swarm === null ? [] : [`swarm ${swarm}`]),
    ].map(one => `${host}: ${one}`)
  })

describe('reset', () => {
  it.each(['minimal', 'dtr-ha', 'dtr-5-s3', 'msr-2.9-mke-3'])(
    'takes all of %s away, in order, irreversibly; a second one is empty; then it can be built again',
    async name => {
      const { setup, observe } = await built(name)
      const { plan, facts, findings } = await observe(setup.simulation)
      expect(findings.filter(one => one.severity === 'error')).toEqual([])
      const kinds = plan.steps.map(step => step.kind)
      expect([...new Set(kinds)]).toEqual(['dtr.sweep', 'ucp.uninstall', 'docker.leave', 'ucp.sweep'])
      expect(plan.steps.every(step => step.risk === 'irreversible' && step.undo === undefined)).toBe(true)
      expect(forecastPlan(plan, facts).some(one => one.will === 'run')).toBe(true)
      const done = await simulateRun(plan, setup, { guardProbes: true })
      expect(done.run.outcome).toBe('done')
      expect(remains(done.simulation)).toEqual([])
      for (const host of Object.values(done.simulation.hosts)) host.jobs = {}
      const again = await observe(done.simulation)
      expect(forecastPlan(again.plan, again.facts).filter(one => one.will !== 'hold')).toEqual([])
      const anew = await observe(done.simulation, products)
      expect(anew.findings.filter(one => one.severity === 'error')).toEqual([])
      const rebuilt = await simulateRun(anew.plan, { ...setup, simulation: done.simulation }, {})
      expect(rebuilt.run.outcome).toBe('done')
    },
  )

  it('stops the members of an open registry, whose images stay; then it can be built again', async () => {
    const { setup, observe } = await built('registry-ha')
    const images = structuredClone(setup.simulation.shared)
    const { plan, findings } = await observe(setup.simulation)
    expect(findings).toEqual([])
    expect([...new Set(plan.steps.map(step => step.kind))]).toEqual([
      'registry.remove',
      'loadBalancer.addressGone',
    ])
    const done = await simulateRun(plan, setup, { guardProbes: true })
    expect(done.run.outcome).toBe('done')
    expect(done.simulation.shared).toEqual(images)
    for (const host of Object.values(done.simulation.hosts)) host.jobs = {}
    expect(getOsState(done.simulation, 'r1').services['docker-registry']).toEqual({
      active: false,
      enabled: false,
    })
    const again = await observe(done.simulation)
    expect(forecastPlan(again.plan, again.facts).filter(one => one.will !== 'hold')).toEqual([])
    const anew = await observe(done.simulation, products)
    const rebuilt = await simulateRun(anew.plan, { ...setup, simulation: done.simulation }, {})
    expect(rebuilt.run.outcome).toBe('done')
  })

  it('leaves a registry alone that another playbook has made, and says so', async () => {
    const { setup, observe } = await built('registry-ha')
    const simulation = structuredClone(setup.simulation)
    const unit = simulation.hosts['r1']?.files['/etc/systemd/system/docker-registry.service']
    if (!unit) throw new Error('r1 has no registry')
    unit.content = unit.content.replace('for registry-ha.', 'for other.')
    const { plan } = await observe(simulation)
    const done = await simulateRun(plan, { ...setup, simulation }, {})
    expect(done.run.outcome).toBe('failed')
    expect(done.simulation.hosts['r1']?.files).toEqual(simulation.hosts['r1']?.files)
  })

  it('survives every single fault of the smallest cluster', async () => {
    const { setup, observe } = await built('minimal')
    const { plan } = await observe(setup.simulation)
    const { stuck, diverged, leaks, cases } = await rehearse(plan, setup)
    expect(cases).toBeGreaterThan(50)
    expect({ stuck, diverged, leaks }).toEqual({ stuck: [], diverged: [], leaks: [] })
  })

  it('clears hosts one by one where no manager can run the uninstaller', async () => {
    const { setup, observe } = await built('dtr-ha')
    const simulation = structuredClone(setup.simulation)
    for (const host of ['m2', 'm3']) ensureEngineState(simulation, host).swarm = null
    const { plan } = await observe(simulation)
    expect(plan.steps.map(step => step.kind)).not.toContain('ucp.uninstall')
    const done = await simulateRun(plan, { ...setup, simulation }, {})
    expect(done.run.outcome).toBe('done')
    expect(remains(done.simulation)).toEqual([])
  })

  it('refuses where nobody can tell whether a manager can run the uninstaller, until a person says that none can', async () => {
    const { topology, setup, observe } = await built('minimal')
    const simulation = structuredClone(setup.simulation)
    for (const host of topology.ucp?.managers ?? [])
      getOsState(simulation, host).services['docker'] = { active: false, enabled: true }
    const { plan, findings } = await observe(simulation)
    const errors = findings.filter(one => one.severity === 'error')
    expect(errors.map(one => one.code)).toEqual((topology.ucp?.managers ?? []).map(() => 'RB0836'))
    expect(plan.steps.map(step => step.kind)).not.toContain('ucp.uninstall')
    const accepted = { ...topology, accepts: [{ code: 'RB0836', reason: 'its disk is gone' }] }
    const facts = (await observe(simulation)).facts
    const waived = collectFindings(accepted, resetProducts, facts).filter(one => one.code === 'RB0836')
    expect(waived.map(one => one.severity)).toEqual(errors.map(() => 'note'))
    // One of three that answers is enough.
    const three = await built('dtr-ha')
    const partly = structuredClone(three.setup.simulation)
    getOsState(partly, 'm1').services['docker'] = { active: false, enabled: true }
    expect((await three.observe(partly)).findings.filter(one => one.code === 'RB0836')).toEqual([])
  })

  it('refuses to take nodes along that the playbook does not name', async () => {
    const { setup, observe } = await built('dtr-ha')
    const simulation = structuredClone(setup.simulation)
    const swarms = simulation.shared['swarms'] as unknown as {
      [id: string]: { nodes: { [id: string]: object } }
    }
    for (const { nodes } of Object.values(swarms))
      nodes['stranger'] = {
        hostname: 'x1',
        role: 'worker',
        addr: '198.51.100.77',
        availability: 'active',
        labels: {},
        joinedMs: 0,
        readyMs: 0,
      }
    const { findings: found } = await observe(simulation)
    expect(found.filter(one => one.severity === 'error').map(one => one.code)).toEqual(['RB0835'])
  })
  it('refuses the cluster that a copied playbook still has one address of: its uninstaller would clear every node there', async () => {
    const { topology, setup, observe } = await built('dtr-ha')
    const seen = new Map((await observe(setup.simulation)).facts)
    for (const host of ['m2', 'm3', 'w1', 'w2', 'd1', 'd2', 'd3'])
      seen.set(factKey({ fact: 'docker.swarm', host }), { state: 'inactive', nodeId: null })
    const errors = checkReset(topology, seen).filter(one => one.severity === 'error')
    expect(errors.map(({ code }) => code)).toEqual(Array.from({ length: 7 }, () => 'RB0828'))
  })
})
