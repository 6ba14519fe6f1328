import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import { collectFindings } from '../../../../src/compile/compile.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { awaitStableHealthScript } from '../../../../src/products/dtr/scripts.ts'
import { getSimulatedDtr } from '../../../../src/simulated/state/dtr.ts'
import { computeQuorumMargins } from '../../../../src/plan/quorum.ts'
import type { Plan } from '../../../../src/plan/step.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { type SimulatedRun, simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { bench } from '../../procedures/sh.ts'
import { example, observe, planOf, createSetup } from './onSimulator.ts'

const right = example('dtr-5-s3')
const TYPO = 'https://s4.example.com:9000'
const wrong = { ...right, storage: { ...right.storage, endpoint: TYPO } } as Topology
const failures = ({ run }: SimulatedRun) =>
  [...run.steps].flatMap(([id, step]) => (step.failure ? [[id, step.failure] as const] : []))

/** The hosts reach it, and containers do not: a typo, no DNS there, a firewall. */
describe('an object store that the registry cannot reach', () => {
  let plan: Plan
  let broken: SimulatedRun
  beforeAll(async () => {
    const setup = createSetup(wrong)
    setup.simulation.shared['unreachable'] = [TYPO]
    plan = planOf(wrong, await observe(wrong, setup))
    broken = await simulateRun(plan, setup, { guardProbes: true })
  })

  it('fails the step that sets it, with the reason, before anybody joins', () => {
    const [[id, failure] = []] = failures(broken)
    expect(id).toBe('dtr.storage@d1')
    expect(failure).toMatchObject({
      why: 'goal-not-met',
      reason: 'it answers with HTTP 503: storage: registry is not reachable',
    })
    expect(Object.keys(getSimulatedDtr(broken.simulation)?.members ?? {})).toHaveLength(1)
  })

  it('is set anew when the playbook is right, first of all, with no copy of nothing', async () => {
    const simulation = structuredClone(broken.simulation)
    for (const host of Object.values(simulation.hosts)) host.jobs = {}
    const setup = createSetup(right, simulation)
    const facts = await observe(right, setup)
    const codes = collectFindings(right, products, facts)
      .filter(one => one.severity === 'error')
      .map(one => one.code)
    expect(codes).toEqual([])
    const next = planOf(right, facts)
    // Its database is well, and is not told as lost.
    expect(computeQuorumMargins(next.quorums, facts)['DTR database']).toMatchObject({ members: 1, up: 1 })
    const done = await simulateRun(next, setup, { guardProbes: true })
    expect(failures(done)).toEqual([])
    expect(Object.keys(getSimulatedDtr(done.simulation)?.members ?? {})).toHaveLength(5)
    expect(done.events.some(one => one.kind === 'op-started' && one.step === 'dtr.install@d1')).toBe(false)
  })
})

it('is waited for until a registry has had the time to notice', async () => {
  // Well for 15 s with the new store, then not any more; later for good.
  const replica = (ill: string): string =>
    `echo >>$BENCH/asked; n=$(wc -l <$BENCH/asked); ! { [ "$n" -gt 3 ] && [ "$n" -le ${ill} ]; }`
  const asked = async (ill: string): Promise<number> => {
    const one = bench({ curl: replica(ill), sleep: '' })
    expect(await one.run(awaitStableHealthScript, ['443'])).toMatchObject({ code: 0, stderr: '' })
    const lines = readFileSync(join(one.dir, 'asked'), 'utf8').length
    one.done()
    return lines
  }
  expect([await asked('0'), await asked('6'), await asked('99')]).toEqual([7, 13, 15])
})
