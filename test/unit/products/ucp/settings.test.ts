import { describe, expect, it } from 'vitest'
import { createBareSimulation } from '../../../../src/os/bareHost.ts'
import { getSimulatedUcp } from '../../../../src/simulated/state/ucp.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import type { Topology, UcpSpec } from '../../../../src/playbook/topology.ts'
import { simulateRun, type SimulationSetup } from '../../../../src/simulator/simulateRun.ts'
import { rehearse } from '../../../../src/simulator/rehearse.ts'
import { listDueSteps } from '../dueSteps.ts'
import { observe, planOf, createSetup, standing, listDueOn, planOn, runOn } from './onSimulator.ts'
import { platform } from './topology.ts'
import { rowsOf } from '../../../support/members.ts'

function having(more: Partial<UcpSpec>): Topology {
  const all = platform()
  return platform(all.ucp && { ucp: { ...all.ucp, ...more } })
}

describe('settings of a UCP that runs', () => {
  it('adds names to the certificate of every manager, and keeps names a person added', async () => {
    const simulation = await standing(platform())
    const swarms = simulation.shared['swarms'] as {
      [id: string]: { nodes: { [id: string]: { hostname: string; labels: { [key: string]: string } } } }
    }
    const m2 = Object.values(swarms)
      .flatMap(({ nodes }) => Object.values(nodes))
      .find(({ hostname }) => hostname === 'm2')
    if (m2) m2.labels['com.docker.ucp.SANs'] = 'byhand.example.com'
    const wanted = having({ sans: ['ucp.example.com', 'm1', 'm2', 'm3', 'new.example.com'] })
    const { setup, facts, plan } = await planOn(wanted, simulation)
    expect(listDueSteps(plan, facts)).toEqual(['ucp.sans@m1', 'ucp.sans@m2', 'ucp.sans@m3'])
    expect(rowsOf(wanted, facts).filter(({ item }) => item === 'UCP certificate')[0]).toMatchObject({
      state: 'degraded',
      detail: 'ends 2031-01-01, lacks new.example.com',
    })
    const done = await simulateRun(plan, setup, { guardProbes: true })
    expect(done.run.outcome).toBe('done')
    expect(done.argv.find(line => line.includes('SANs=byhand.example.com,ucp.example.com'))).toBeDefined()
    expect(await listDueOn(wanted, done.simulation)).toEqual([])
    const swept = await rehearse(plan, setup, () => true)
    expect([swept.stuck, swept.diverged, swept.unplanned, swept.unfaithful]).toEqual([[], [], [], []])
  })

  it('gives a manager that is built anew the names that others have by their label', async () => {
    const wanted = having({ sans: ['ucp.example.com', 'm1', 'm2', 'm3', 'new.example.com'] })
    const { simulation } = await runOn(wanted, await standing(platform()))
    const anew = createBareSimulation(wanted).hosts['m3']
    if (anew) simulation.hosts['m3'] = anew
    for (const host of Object.values(simulation.hosts)) host.jobs = {}
    const done = await runOn(wanted, simulation)
    expect(done.run.outcome).toBe('done')
    expect(await listDueOn(wanted, done.simulation)).toEqual([])
  })

  it('gives UCP a licence that was renewed, and never an older one', async () => {
    const licence = (expiration: string): string => {
      const base64 = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64')
      return `{"key_id":"k","private_key":"p","authorization":"${base64({ payload: base64({ expiration }) })}"}`
    }
    const read = (text: string): Topology => {
      const signed = /"authorization":"(.*)"/.exec(text)?.[1] ?? ''
      return having({ license: { file: 'files/new.lic', sha256: 'b'.repeat(64), signed } })
    }
    const [old, renewed] = [licence('2026-01-31T00:00:00Z'), licence('2027-01-31T00:00:00Z')]
    const moves = async (wanted: Topology, setup: SimulationSetup) => {
      const facts = await observe(wanted, setup)
      const plan = planOf(wanted, facts)
      const titles = new Map(plan.steps.map(({ id, title }) => [id, title]))
      const moving = forecastPlan(plan, facts).filter(({ will }) => will !== 'hold')
      return { plan, moving: moving.map(({ step }) => titles.get(step)) }
    }
    const simulation = await standing(platform())
    const [swarm] = Object.values(simulation.shared['swarms'] as { [id: string]: { configs: object } })
    Object.assign(swarm?.configs ?? {}, { 'com.docker.license-0': old })
    const setup = { ...createSetup(read(renewed), simulation), file: () => renewed }
    const { plan, moving } = await moves(read(renewed), setup)
    expect(moving).toEqual(['Give UCP the renewed licence, which expires 2027-01-31'])
    const done = await simulateRun(plan, setup, { guardProbes: true })
    expect(done.run.outcome).toBe('done')
    const after = { ...setup, simulation: done.simulation }
    expect((await moves(read(renewed), after)).moving).toEqual([])
    expect((await moves(read(old), after)).moving).toEqual([])
  })

  it('sets lists and keys with capitals, and keeps no other value of their sections', async () => {
    const simulation = await standing(platform())
    const running = getSimulatedUcp(simulation)
    if (running)
      running.toml = `${running.toml.replace('[cluster_config]', '$&\n  proxy = "hunter2"')}[auth.scim]\n  token = "hunter2"\n`
    const wanted = having({
      config: {
        'auth.scim': { orgName: 'a\n"b"' },
        cluster_config: { dns: ['192.0.2.1', '192.0.2.2'], dns_opt: [] },
      },
    })
    const { setup, plan, facts } = await planOn(wanted, simulation)
    expect(JSON.stringify([...facts])).not.toContain('hunter2')
    // UCP leaves an empty list out of its configuration, so `dns_opt` is as wanted.
    expect(listDueSteps(plan, facts)).toEqual([
      'ucp.config@m1:auth.scim.orgName',
      'ucp.config@m1:cluster_config.dns',
    ])
    const done = await simulateRun(plan, setup, { guardProbes: true })
    expect(getSimulatedUcp(done.simulation)?.toml).toContain('dns = ["192.0.2.1","192.0.2.2"]')
    expect(await listDueOn(wanted, done.simulation)).toEqual([])
  })

  it('edits only the keys the playbook names', async () => {
    const simulation = await standing(platform())
    const before = getSimulatedUcp(simulation)?.toml ?? ''
    const wanted = having({
      config: { 'auth.sessions': { lifetime_minutes: 60 }, auth: { default_new_user_role: 'none' } },
    })
    const { setup, plan } = await planOn(wanted, simulation)
    const done = await simulateRun(plan, setup, { guardProbes: true })
    expect(done.run.outcome).toBe('done')
    expect(getSimulatedUcp(done.simulation)?.toml).toBe(
      `${before.replace('"restrictedcontrol"', '"none"')}[auth.sessions]\n  lifetime_minutes = 60\n`,
    )
    expect(await listDueOn(wanted, done.simulation)).toEqual([])
  })
})
