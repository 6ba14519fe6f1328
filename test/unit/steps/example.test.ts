import { beforeAll, describe, expect, it } from 'vitest'
import { compilePlan, listRequiredFacts } from '../../../src/compile/compile.ts'
import { products } from '../../../src/procedures/catalog/products.ts'
import { canonicalJson } from '../../../src/plan/canonical.ts'
import { forecastPlan } from '../../../src/plan/forecast.ts'
import { showValue } from '../../../src/plan/show.ts'
import type { Topology } from '../../../src/playbook/topology.ts'
import { createRedact } from '../../../src/run/redact.ts'
import { openSessions } from '../../../src/run/runtime.ts'
import { createVirtualClock } from '../../../src/simulator/clock.ts'
import { connectSimulator } from '../../../src/simulator/connect.ts'
import { simulateRun } from '../../../src/simulator/simulateRun.ts'
import { checkPlaybook } from '../../../src/workflow/observe/load.ts'
import { observeHosts } from '../../../src/workflow/observe/observation.ts'
import { type Example, example } from '../../simulation/sweep/examples.ts'

describe('playbooks/steps.yml', () => {
  let one: Example
  let topology: Topology
  let digest = ''
  beforeAll(async () => {
    one = await example('steps')
    const checked = await checkPlaybook('playbooks/steps.yml')
    if (checked.topology === undefined || checked.digest === undefined)
      throw new Error('the example is broken')
    topology = checked.topology
    digest = checked.digest
  })

  it('shows each action', () => {
    const kinds = new Set(topology.steps?.flatMap(({ actions }) => actions.map(({ kind }) => kind)))
    expect([...kinds].sort()).toEqual(
      [
        'command',
        'file',
        'mount',
        'package',
        'pause',
        'service',
        'sysctl',
        'template',
        'user',
        'waitFor',
      ].sort(),
    )
  })

  it('puts its steps where it says', () => {
    const at = (id: string): number => one.plan.steps.findIndex(step => step.id.startsWith(id))
    expect(at('step.sysctl@d1')).toBeLessThan(at('docker.engine@m1'))
    expect(at('step.user@m1')).toBeGreaterThan(at('docker.engine@d1'))
    expect(at('step.user@m1')).toBeLessThan(at('ucp.install@m1'))
    expect(at('step.waitFor@m1')).toBeGreaterThan(at('ucp.join@d1'))
    expect(at('step.mount@d1')).toBeLessThan(at('storage.mark@d1'))
    expect(at('step.file@d1:hand-')).toBeGreaterThan(at('dtr.install@d1'))
    expect(at('step.command@m1')).toBeGreaterThan(at('dtr.'))
  })

  it('gives the same bytes every time, with no secret in them', () => {
    const again = compilePlan(topology, digest, products, new Map())
    expect(canonicalJson(compilePlan(topology, digest, products, new Map()))).toBe(canonicalJson(again))
    expect(canonicalJson(one.plan)).not.toContain('cnry')
    expect(canonicalJson(one.plan)).toContain('{"secret":"env:UCP_ADMIN_PASSWORD"}')
  })

  it('is brought about on the simulator, and a second apply is empty', async () => {
    const first = await simulateRun(one.plan, one.setup, { guardProbes: true })
    expect(first.run.outcome).toBe('done')
    expect(first.leaks).toEqual([])
    const clock = createVirtualClock(first.simulation.clockMs)
    const probes: string[] = []
    const connect = connectSimulator(first.simulation, one.setup.simulators, clock, {
      heard: (host, line, how) => void probes.push(`${how} ${host} ${line.argv[0] ?? ''}`),
    })
    const ask = (): Promise<never> => Promise.reject(new Error('nobody should be asked'))
    const runtime = { ...one.setup, hosts: topology.hosts, connect, clock, ask, redact: createRedact() }
    const { plan, facts } = await observeHosts(
      topology,
      digest,
      products,
      runtime,
      openSessions(topology.hosts, connect),
    )
    expect(forecastPlan(plan, facts).filter(({ will }) => will !== 'hold')).toEqual([])
    const second = await simulateRun(
      plan,
      { ...one.setup, simulation: first.simulation, ask },
      { guardProbes: true },
    )
    expect(second.run.outcome).toBe('done')
    expect(second.events.filter(event => event.kind === 'op-started')).toEqual([])
    expect(new Set([...second.run.steps.values()].map(({ how }) => how))).toEqual(new Set(['already']))
  })

  it('can be planned with no host seen: what depends on the machine stands there as it is written', () => {
    const plan = compilePlan(topology, digest, products, new Map())
    const unsure = plan.steps.filter(({ requires }) => requires.some(({ fact }) => fact === 'step.decided'))
    expect(unsure.map(({ kind }) => kind).sort()).toEqual([
      'step.service',
      'step.service',
      'step.sysctl',
      'step.sysctl',
      'step.template',
      'step.template',
    ])
    const will = new Map(forecastPlan(plan, new Map()).map(forecast => [forecast.step, forecast.will]))
    expect(new Set(unsure.map(({ id }) => will.get(id)))).toEqual(new Set(['depend']))
    expect(new Set(unsure.map(({ given }) => given?.condition))).toEqual(
      new Set(['machine.distribution == "ubuntu"', 'machine.memoryMb >= 4096', undefined]),
    )
    const [text] = unsure.flatMap(({ kind, run }) =>
      run.flatMap(op => (kind === 'step.template' && 'write' in op ? [showValue(op.content)] : [])),
    )
    expect(text).toContain('pool 0.pool.ntp.org iburst\n')
    expect(text).toContain('maxupdateskew ${{ machine.cpus > 2 ? 100 : 200 }}\n')
    expect(listRequiredFacts(topology, products, plan).length).toBeGreaterThan(20)
  })
})
