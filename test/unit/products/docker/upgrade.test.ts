import { describe, expect, it } from 'vitest'
import { RESTART_SCRIPT_NAME } from '../../../../src/os/unitScripts.ts'
import { stopService } from '../../../../src/simulated/faults/damage.ts'
import { findSwarmOfHost } from '../../../../src/simulated/state/docker.ts'
import { checkEngines } from '../../../../src/procedures/apply/docker/findings.ts'
import { checkUpgradeKeepsQuorum } from '../../../../src/procedures/upgrade/engineQuorum.ts'
import { buildRunInstalledEngineOp } from '../../../../src/products/docker/engine.ts'
import { swarmNodeFact } from '../../../../src/products/docker/swarmFacts.ts'
import { classifyVersionChange } from '../../../../src/products/docker/versions.ts'
import { getOsState } from '../../../../src/os/bareHost.ts'
import { showOp } from '../../../../src/plan/show.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { rehearse } from '../../../../src/simulator/rehearse.ts'
import { observe, planOf, createSetup, standing, listDueOn, planOn, runOn } from '../ucp/onSimulator.ts'
import { platform } from '../ucp/topology.ts'
import { testBench } from '../../procedures/testBench.ts'
import { setHostDown } from '../rawDamage.ts'

async function old(hosts: readonly string[]) {
  const simulation = await standing(platform())
  for (const host of hosts) getOsState(simulation, host).packages['docker-ee'] = '5:18.09.9~3-0~ubuntu-bionic'
  const topology = platform()
  const { setup, facts, plan } = await planOn(topology, simulation)
  const run = forecastPlan(plan, facts).filter(({ will }) => will !== 'hold')
  return { simulation, topology, setup, facts, plan, run }
}

describe('an upgrade of engines', () => {
  it('compares as many components as the playbook writes, and goes only forward', () => {
    expect(classifyVersionChange('18.09.9', '19.03')).toBe('upgrade')
    expect(classifyVersionChange('19.03.5', '19.03')).toBe('stay')
    expect(classifyVersionChange('19.03.5', '19.03.15')).toBe('upgrade')
    expect(classifyVersionChange('20.10.7+dfsg1', '19.03')).toBe('downgrade')
    expect(classifyVersionChange('19.03.15-ce', '19.03.15')).toBe('stay')
    expect(classifyVersionChange('25.0.8m1', '25.0.8')).toBe('stay')
    expect(classifyVersionChange('25.0.8', '25.0.8m1')).toBe('upgrade')
    expect(classifyVersionChange('25.0.8m1', '25.0')).toBe('stay')
  })

  it('goes one host at a time, managers first, the registry last, each drained first', async () => {
    const { run, plan, setup, topology } = await old(['m1', 'm2', 'm3', 'w1', 'w2'])
    expect(run.map(({ step }) => step)).toEqual([
      'docker.upgrade@m1',
      'docker.upgrade@m2',
      'docker.upgrade@m3',
      'docker.upgrade@w2',
      'docker.upgrade@w1',
    ])
    const lowest = run.flatMap(one =>
      Object.entries(one.lowest).map(([name, { spare }]) => `${name} ${spare}`),
    )
    expect(new Set(lowest)).toEqual(
      new Set(['swarm raft', 'UCP etcd', 'UCP auth store'].flatMap(name => [`${name} 0`, `${name} 1`])),
    )
    const done = await simulateRun(plan, setup, { guardProbes: true })
    expect([...done.run.steps].flatMap(([id, { failure }]) => (failure ? [[id, failure]] : []))).toEqual([])
    const m1 = plan.steps.find(({ id }) => id === 'docker.upgrade@m1')
    const words = m1?.run.map(op => `${showOp(op)} ${'exec' in op ? (op.on ?? '') : ''}`)
    const order = [
      /--download-only/,
      /--availability drain \S+ m2$/,
      /--no-install-recommends install/,
      /runbook-os-restart docker/,
      /--availability active/,
    ].map(part => words?.findIndex(line => part.test(line)))
    expect(order).not.toContain(-1)
    expect(order).toEqual([...order].sort((a = 0, b = 0) => a - b))
    expect(await listDueOn(topology, done.simulation)).toEqual([])
  })

  it.each([
    ['29.7.2', 'active', ''],
    ['29.7.20', 'active', 'restart docker'],
    ['28.5.2', 'active', 'restart docker'],
    ['29.7.2', 'failed', 'restart docker'],
  ])('with 29.7.2 installed, and %s %s, has systemd do "%s"', async (running, state, expected) => {
    const host = testBench({
      systemctl: `case $1 in is-active) [ ${state} = active ] ;; restart) echo "$*" ;; esac`,
      docker: `echo ${running}`,
      dockerd: 'echo Docker version 29.7.2, build 1234567',
    })
    const op = buildRunInstalledEngineOp()
    const [, , script = '', , ...args] = ('exec' in op ? op.exec.argv : []) as string[]
    expect((await host.run(script, args)).stdout.trim()).toBe(expected)
  })

  it('is refused with one of four managers down, since two are no majority', async () => {
    const { simulation, topology } = await old(['m1'])
    const nodes = Object.values(findSwarmOfHost(simulation, 'm1')?.swarm.nodes ?? {})
    Object.assign(nodes.find(({ hostname }) => hostname === 'w2') ?? {}, { role: 'manager' })
    stopService(simulation, 'm3', 'docker')
    const facts = await observe(topology, createSetup(topology, simulation))
    expect(checkUpgradeKeepsQuorum(topology, facts)).toMatchObject([
      { code: 'RB0824', message: expect.stringContaining('only 3 of 4 members of the swarm') as string },
    ])
  })

  it('names nodes by their ids, since an old node may have the same name', async () => {
    const simulation = await standing(platform())
    const swarm = findSwarmOfHost(simulation, 'm1')?.swarm
    const w1 = Object.values(swarm?.nodes ?? {}).find(({ hostname }) => hostname === 'w1')
    if (swarm && w1) swarm.nodes['0ldw1'] = { ...w1 }
    getOsState(simulation, 'w1').packages['docker-ee'] = '5:18.09.9~3-0~ubuntu-bionic'
    const topology = platform()
    const done = await runOn(topology, simulation)
    expect([...done.run.steps].flatMap(([id, { failure }]) => (failure ? [[id, failure]] : []))).toEqual([])
    expect(getOsState(done.simulation, 'w1').packages['docker-ee']).toContain('19.03')
  })

  it.each([
    [10, 'done', '19.03'],
    [Infinity, 'failed', '18.09'],
  ])(
    "with a manager that the swarm lists under another node's name for %d readings ends %s",
    async (readings, outcome, version) => {
      const { plan, setup } = await old(['m2', 'm3'])
      let wrongReadings = 0
      const parse: typeof swarmNodeFact.parse = (exit, args) => {
        const isWrong = JSON.stringify(args) === '{"name":"m1"}' && wrongReadings-- > 0
        const stdout = isWrong ? exit.stdout.replace('"Hostname":"m1"', '"Hostname":"w1"') : exit.stdout
        return swarmNodeFact.parse({ ...exit, stdout }, args)
      }
      const facts = new Map([...setup.facts, [swarmNodeFact.name, { ...swarmNodeFact, parse }]])
      const done = await simulateRun(
        plan,
        { ...setup, facts },
        {
          heard(host, { argv }) {
            if (host === 'm2' && argv.includes(RESTART_SCRIPT_NAME)) wrongReadings = readings
          },
        },
      )
      expect(done.run.outcome).toBe(outcome)
      expect(done.events.filter(({ kind }) => kind === 'step-failed').length > 0).toBe(outcome === 'failed')
      expect(getOsState(done.simulation, 'm3').packages['docker-ee']).toContain(version)
    },
  )

  it('warns of full networks where engines cross 18.09, and nowhere else', async () => {
    const readActual = async (version: string) => {
      const simulation = await standing(platform())
      getOsState(simulation, 'w1').packages['docker-ee'] = version
      const topology = platform()
      return checkEngines(topology, await observe(topology, createSetup(topology, simulation))).map(
        ({ code }) => code,
      )
    }
    expect(await readActual('2:17.06.2~ee-25~3-0~ubuntu')).toEqual(['RB0825'])
    expect(await readActual('5:18.09.9~3-0~ubuntu-bionic')).toEqual([])
  })

  it('waits for a dead manager before it takes a live one down', async () => {
    const { setup, topology, simulation } = await old(['m1'])
    setHostDown(simulation, 'm3')
    const done = await simulateRun(planOf(topology, await observe(topology, setup)), setup, {})
    expect(done.run.outcome).not.toBe('done')
    expect(getOsState(done.simulation, 'm1').packages['docker-ee']).toContain('18.09')
  })

  it('survives single faults', async () => {
    const { plan, setup } = await old(['m2', 'w1'])
    const swept = await rehearse(plan, setup, ({ at }) => at % 4 === 0)
    expect([swept.stuck, swept.diverged, swept.unplanned, swept.unfaithful]).toEqual([[], [], [], []])
    expect(swept.cases).toBeGreaterThan(20)
  })
})
