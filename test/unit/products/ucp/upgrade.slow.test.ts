import { describe, expect, it } from 'vitest'
import { collectFindings } from '../../../../src/compile/compile.ts'
import { listContainersOnHost } from '../../../../src/simulated/state/docker.ts'
import { checkPlaybookRules } from '../../../../src/procedures/catalog/rules.ts'
import { readTomlSetting, getSimulatedUcp, withTomlSetting } from '../../../../src/simulated/state/ucp.ts'
import { findQuorumBreakingSteps } from '../../../../src/plan/majority.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import type { Topology, UcpSpec } from '../../../../src/playbook/topology.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { rehearse } from '../../../../src/simulator/rehearse.ts'
import { listDueSteps } from '../dueSteps.ts'
import { setEngineInactive, setHostDown } from '../rawDamage.ts'
import {
  observe,
  PASSWORD,
  planOf,
  products,
  createSetup,
  standing,
  listDueOn,
  listFindingsOn,
  planOn,
  runOn,
} from './onSimulator.ts'
import { platform } from './topology.ts'

function at(version: string, repository = 'docker', more: Partial<UcpSpec> = {}): Topology {
  const all = platform()
  return platform(
    all.ucp && { ucp: { ...all.ucp, version, repository, image: `${repository}/ucp:${version}`, ...more } },
  )
}

const believed = { upgrade: { forceRecentBackup: true } }
const codes = async (topology: Topology, simulation: Simulation): Promise<readonly string[]> =>
  (await listFindingsOn(topology, simulation))
    .filter(({ severity }) => severity === 'error')
    .map(({ code }) => code)
const versionsOn = (simulation: Simulation): { readonly [host: string]: string } =>
  Object.fromEntries(
    Object.keys(simulation.hosts).map(host => [
      host,
      listContainersOnHost(simulation, host)['ucp-proxy']?.image.replace(/.*:/, '') ?? '',
    ]),
  )

describe('an upgrade of UCP', () => {
  it('is not begun while a dead manager that the playbook does not name still counts', async () => {
    const simulation = await standing(at('3.1.7'))
    const m3 = simulation.hosts['m3']
    const { ucp, docker, hosts, ...more } = at('3.2.8')
    const { m3: _, ...others } = hosts
    if (!m3 || !ucp) throw new Error('the platform is not what it was')
    const wanted: Topology = {
      ...more,
      hosts: others,
      docker: { ...docker, hosts: Object.keys(others) },
      ucp: { ...ucp, managers: ['m1', 'm2'] },
    }
    const command = async (topology: Topology): Promise<string> => {
      const { steps } = planOf(topology, await observe(topology, createSetup(topology, simulation)))
      return JSON.stringify(steps.find(({ kind }) => kind === 'ucp.upgrade')?.run)
    }
    // No step fetches the images of a node that is not named.
    expect(await command(at('3.2.8'))).toContain('"--pull","never"')
    expect(await command(wanted)).not.toContain('"--pull"')
    const would = async (): Promise<readonly string[]> => {
      const facts = await observe(wanted, createSetup(wanted, simulation))
      return findQuorumBreakingSteps(planOf(wanted, facts), facts).map(({ step }) => step)
    }
    expect(await would()).toEqual([])
    m3.up = false
    simulation.clockMs += 60_000
    expect(await would()).toEqual(['ucp.upgrade@m1:3.2.8'])
  })

  it('hops from minor to minor with the images of each, and a second apply does nothing', async () => {
    const simulation = await standing(at('3.1.7'))
    const wanted = at('3.3.4', 'mirantis', believed)
    const { setup, facts, plan } = await planOn(wanted, simulation)
    const run = forecastPlan(plan, facts).filter(({ will }) => will !== 'hold')
    const titles = plan.steps
      .filter(({ id, kind }) => kind !== 'images.pull' && run.some(({ step }) => step === id))
      .map(({ title }) => title)
    expect(titles).toEqual([
      'Upgrade UCP from 3.1.7 to 3.2.8 with mirantis/ucp:3.2.8 (hop 1 of 2)',
      'Upgrade UCP from 3.2.8 to 3.3.4 with mirantis/ucp:3.3.4 (hop 2 of 2)',
    ])
    expect(Math.min(...run.flatMap(({ lowest }) => Object.values(lowest).map(({ spare }) => spare)))).toBe(0)
    const done = await simulateRun(plan, setup, { guardProbes: true })
    expect(done.run.outcome).toBe('done')
    expect(getSimulatedUcp(done.simulation)?.version).toBe('3.3.4')
    expect(JSON.stringify([plan, done.events, done.argv])).not.toContain(PASSWORD)
    expect(await listDueOn(wanted, done.simulation)).toEqual([])
    const swept = await rehearse(plan, setup, () => true)
    expect([swept.stuck, swept.diverged, swept.unplanned, swept.unfaithful, swept.leaks]).toEqual([
      [],
      [],
      [],
      [],
      [],
    ])
  })

  it('wants a backup acknowledged, and says so in one finding', async () => {
    const simulation = await standing(at('3.2.5'))
    const readActual = async (topology: Topology) => {
      const facts = await observe(topology, createSetup(topology, simulation))
      return collectFindings(topology, products, facts)
        .filter(({ code }) => /^RB08[34]/.test(code))
        .map(({ code, severity }) => `${code} ${severity}`)
    }
    expect(await readActual(at('3.2.6'))).toEqual(['RB0830 error'])
    expect(
      await readActual({ ...at('3.2.6'), accepts: [{ code: 'RB0830', reason: 'vault/2026-11' }] }),
    ).toEqual(['RB0830 note'])
    expect((await readActual(at('3.2.4'))).every(one => one === 'RB0841 error')).toBe(true)
    expect(await readActual(at('4.1.0', 'mirantis'))).toEqual(['RB0849 error'])
  })

  it('is refused where it would downgrade etcd', async () => {
    const simulation = await standing(at('3.4.12', 'mirantis'))
    expect(await codes(at('3.5.5', 'mirantis'), simulation)).toContain('RB1290')
    for (const version of ['3.4.15', '3.5.6', '3.6.0'])
      expect(await codes(at(version, 'mirantis'), simulation)).not.toContain('RB1290')
  })

  it('can be acknowledged in a playbook', () => {
    const accepting = (code: string) =>
      checkPlaybookRules({ ...at('3.2.6'), accepts: [{ code, reason: 'vault/2026-11' }] })
        .filter(finding => finding.code === 'RB0209')
        .map(({ message }) => message)
    expect(accepting('RB0830')).toEqual([])
    expect(accepting('RB0841')).toHaveLength(1)
    expect(accepting('RB0999')).toHaveLength(1)
  })

  it('does not begin while a manager is not healthy', async () => {
    const simulation = await standing(at('3.2.5'))
    setHostDown(simulation, 'm2')
    const wanted = at('3.2.6')
    const done = await runOn(wanted, simulation)
    expect(done.run.outcome).not.toBe('done')
    expect(getSimulatedUcp(done.simulation)?.version).toBe('3.2.5')
  })

  it('waits for a manager that is started before it, and takes that one along', async () => {
    const simulation = await standing(at('3.2.5'))
    setEngineInactive(simulation, 'm3')
    const wanted = at('3.2.6')
    const setup = createSetup(wanted, simulation)
    const done = await simulateRun(planOf(wanted, await observe(wanted, setup)), setup, { guardProbes: true })
    expect(done.run.outcome).toBe('done')
    const order = done.events.flatMap(event => (event.kind === 'step-done' ? [event.step] : []))
    const awaited = ['docker.engine@m3', 'ucp.nodesBack@m1', 'ucp.upgrade@m1:3.2.6']
    expect(order.filter(step => awaited.includes(step))).toEqual(awaited)
    expect(versionsOn(done.simulation)['m3']).toBe('3.2.6')
  })

  it('holds workers back only from 3.2 on, which brought the flag for it', async () => {
    const wanted = at('3.2.8', 'mirantis', { upgrade: { workersAtOnce: 2 } })
    const setup = createSetup(wanted, await standing(at('3.0.7')))
    const plan = planOf(wanted, await observe(wanted, setup))
    expect(plan.steps.filter(({ section }) => section === 'UCP upgrade').map(({ id }) => id)).toEqual([
      'ucp.upgrade@m1:3.1.15',
      'ucp.upgrade@m1:3.2.8',
      'ucp.upgradeWorker@w2:3.2.8',
      'ucp.upgradeWorker@w1:3.2.8',
    ])
    const done = await simulateRun(plan, setup, { guardProbes: true })
    expect(done.run.outcome).toBe('done')
  })

  it('holds workers back and lets them come in waves, hosts of replicas last', async () => {
    const simulation = await standing(at('3.1.7'))
    const wanted = at('3.2.8', 'mirantis', { upgrade: { workersAtOnce: 1 } })
    const { setup, facts, plan } = await planOn(wanted, simulation)
    expect(listDueSteps(plan, facts).filter(step => !step.startsWith('images.'))).toEqual([
      'ucp.upgrade@m1:3.2.8',
      'ucp.upgradeWorker@w2:3.2.8',
      'ucp.upgradeWorker@w1:3.2.8',
    ])
    const lastWave = plan.steps.find(({ id }) => id === 'ucp.upgradeWorker@w1:3.2.8')
    expect(lastWave?.needs).toContain('ucp.upgradeWorker@w2:3.2.8')
    const first = { ...plan, steps: plan.steps.filter(({ kind }) => kind !== 'ucp.upgradeWorker') }
    const images = first.steps.filter(({ section }) => section === 'Images')
    const managers = await simulateRun(
      {
        ...first,
        steps: [
          ...images.map(one => ({ ...one, needs: [] })),
          ...first.steps
            .filter(({ section }) => section === 'UCP upgrade')
            .map(one => ({ ...one, needs: images.map(({ id }) => id) })),
        ],
      },
      setup,
      {},
    )
    expect(versionsOn(managers.simulation)).toEqual({
      m1: '3.2.8',
      m2: '3.2.8',
      m3: '3.2.8',
      w1: '3.1.7',
      w2: '3.1.7',
    })
    const done = await simulateRun(plan, setup, { guardProbes: true })
    expect(done.run.outcome).toBe('done')
    expect(new Set(Object.values(versionsOn(done.simulation)))).toEqual(new Set(['3.2.8']))
    expect(await listDueOn(wanted, done.simulation)).toEqual([])
    const swept = await rehearse(plan, setup, ({ at: call }) => call % 7 === 0)
    expect([swept.stuck, swept.diverged, swept.unplanned, swept.unfaithful]).toEqual([[], [], [], []])
  })

  it('from 3.3 on finds a backup of its own, is told of another, or refuses', async () => {
    const simulation = await standing(at('3.2.8', 'mirantis'))
    const ends = async (topology: Topology, from: Simulation) => (await runOn(topology, from)).run.outcome
    expect(await ends(at('3.3.4', 'mirantis'), simulation)).toBe('failed')
    expect(await ends(at('3.3.4', 'mirantis', believed), simulation)).toBe('done')
    const backedUp = structuredClone(simulation)
    Object.assign(getSimulatedUcp(backedUp) ?? {}, { backedUpMs: 1 })
    expect(await ends(at('3.3.4', 'mirantis'), backedUp)).toBe('done')
  })

  it('is refused while content trust is enforced, or switches it off first where the playbook says so', async () => {
    const simulation = await standing(at('3.2.5'))
    const ucp = getSimulatedUcp(simulation)
    if (ucp) ucp.toml = withTomlSetting(ucp.toml, 'trust_configuration', 'require_content_trust', 'true')
    expect(await codes(at('3.2.6'), simulation)).toEqual(['RB0832', 'RB0830'])
    const off = at('3.2.6', 'docker', { config: { trust_configuration: { require_content_trust: false } } })
    expect(await codes(off, simulation)).toEqual(['RB0830'])
    const { setup, facts, plan } = await planOn(off, simulation)
    expect(listDueSteps(plan, facts).filter(step => !step.startsWith('images.'))).toEqual([
      'ucp.config@m1:trust_configuration.require_content_trust',
      'ucp.upgrade@m1:3.2.6',
    ])
    const done = await simulateRun(plan, setup, { guardProbes: true })
    expect(done.run.outcome).toBe('done')
    expect(
      readTomlSetting(
        getSimulatedUcp(done.simulation)?.toml ?? '',
        'trust_configuration',
        'require_content_trust',
      ),
    ).toBe('false')
    expect(await listDueOn(off, done.simulation)).toEqual([])
  })

  it('does not begin when content trust is switched on after the plan was made', async () => {
    const simulation = await standing(at('3.2.5'))
    const wanted = at('3.2.6')
    const plan = planOf(wanted, await observe(wanted, createSetup(wanted, simulation)))
    const ucp = getSimulatedUcp(simulation)
    if (ucp) ucp.toml = withTomlSetting(ucp.toml, 'trust_configuration', 'require_content_trust', 'true')
    const done = await simulateRun(plan, createSetup(wanted, simulation), {})
    expect(done.run.outcome).not.toBe('done')
    expect(versionsOn(done.simulation)['m1']).toBe('3.2.5')
  })

  it('lets newcomers join in the new version', async () => {
    const all = platform()
    const small = platform({
      docker: { ...all.docker, hosts: ['m1', 'm2', 'm3', 'w1'] },
      ...(all.ucp && { ucp: { ...all.ucp, version: '3.2.5', image: 'docker/ucp:3.2.5', workers: ['w1'] } }),
    })
    const simulation = await standing(small)
    const done = await runOn(all, simulation)
    const order = done.events.flatMap(event => (event.kind === 'step-started' ? [event.step] : []))
    expect(order.indexOf('ucp.upgrade@m1:3.2.6')).toBeLessThan(order.indexOf('ucp.join@w2'))
    expect(done.run.outcome).toBe('done')
  })
})
