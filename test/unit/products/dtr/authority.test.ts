import { describe, expect, it } from 'vitest'
import { dtrTrustsUcpCertificate } from '../../../../src/simulated/dtr/trust.ts'
import { loginManagerFact } from '../../../../src/products/dtr/facts.ts'
import { planCaRotation } from '../../../../src/procedures/apply/dtr/caRotation.ts'
import { getSimulatedDtr } from '../../../../src/simulated/state/dtr.ts'
import { queryUcpManagerUsedForDtrLogins, type DtrTopology } from '../../../../src/products/dtr/queries.ts'
import { customCertificateQuery } from '../../../../src/products/ucp/customCertificate.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import type { Json, Step } from '../../../../src/plan/step.ts'
import type { Simulator } from '../../../../src/simulator/simulation.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { example } from '../../../simulation/sweep/examples.ts'
import { platform } from '../ucp/topology.ts'
import { withSimulator } from '../simulatedRuntime.ts'

const renewing = example('change-ucp-authority')
const moves = (steps: readonly Step[]) =>
  steps.filter(({ id }) => /^ucp\.recertify|:authority$|:one-manager$|balanceLogins/.test(id))

describe('a UCP certificate of another authority beside a registry', () => {
  it('comes into force manager by manager, and the registry never asks one that it does not trust', async () => {
    const { plan, setup } = await renewing
    expect(moves(plan.steps).map(({ id }) => id)).toEqual([
      'dtr.reconfigure@d1:one-manager',
      'ucp.recertify@m1',
      'ucp.recertify@m2',
      'dtr.reconfigure@d1:authority',
      'ucp.recertify@m3',
      'dtr.balanceLogins@d1',
    ])
    let calls = 0
    const watch: Simulator = (_line, _host, simulation) => {
      calls++
      expect(dtrTrustsUcpCertificate(simulation)).toBe(true)
      return undefined
    }
    const { run, simulation } = await simulateRun(plan, withSimulator(setup, watch), {})
    expect(run.outcome).toBe('done')
    expect(calls).toBeGreaterThan(50)
    expect(dtrTrustsUcpCertificate(simulation)).toBe(true)
    expect(getSimulatedDtr(simulation)?.asks?.ca).not.toBe(getSimulatedDtr(setup.simulation)?.asks?.ca)
  })

  it('would leave the registry alone if the manager that it asks came first', async () => {
    const { plan, setup } = await renewing
    const [last] = plan.steps.filter(({ id }) => id === 'ucp.recertify@m1')
    const steps = [{ ...(last ?? expect.fail()), needs: [], requires: [] }]
    const { simulation } = await simulateRun({ ...plan, steps }, setup, {})
    expect(dtrTrustsUcpCertificate(simulation)).toBe(false)
  })

  it('goes back the same way, and the registry is never left alone there either', async () => {
    const { plan, setup } = await renewing
    const done = await simulateRun(plan, setup, {})
    for (const host of Object.values(done.simulation.hosts)) host.jobs = {}
    const back = moves(plan.steps)
      .map(({ undo, ...step }) => ({ ...step, requires: [], ...(undo ?? expect.fail(step.id)) }))
      .reverse()
    const steps = back.map((step, i) => ({ ...step, needs: back.slice(i - 1, i).map(({ id }) => id) }))
    const watch: Simulator = (_line, _host, simulation) => {
      expect(dtrTrustsUcpCertificate(simulation)).toBe(true)
      return undefined
    }
    const simulators = [watch, ...setup.simulators]
    const { run, simulation } = await simulateRun(
      { ...plan, steps },
      { ...setup, simulators, simulation: done.simulation },
      {},
    )
    expect(run.outcome).toBe('done')
    expect(getSimulatedDtr(simulation)?.asks).toEqual(getSimulatedDtr(setup.simulation)?.asks)
  })
})

describe('which manager a registry asks', () => {
  const args = { managers: { m1: '10.0.0.1', m2: '10.0.0.2:8443' } }
  const parseAnswer = (stdout: string, code = 0) => loginManagerFact.parse({ code, stdout, stderr: '' }, args)

  it('names the manager, or says that the address is of no manager; other output is unknown', () => {
    expect(parseAnswer('{"ucpHost":"10.0.0.1:443"}\n200\n')).toEqual({ manager: 'm1', direct: true })
    expect(parseAnswer('{"ucpHost":"10.0.0.2:8443"}\n200\n')).toEqual({ manager: 'm2', direct: true })
    expect(parseAnswer('{"ucpHost":"ucp.example.com"}\n200\n')).toEqual({
      ...{ manager: null, direct: false, at: 'ucp.example.com' },
    })
    expect(parseAnswer('{"db_version":10}\n200\n')).toBeUndefined()
    expect(parseAnswer('{"errors":[]}\n401\n')).toBeUndefined()
    expect(parseAnswer('', 7)).toBeNull()
  })
})

describe('how a registry is led over to another authority', () => {
  const wanted = (managers: readonly string[]): DtrTopology => {
    const topology = platform()
    const { ucp, dtr } = topology
    if (!ucp || !dtr) throw new Error('the platform has both')
    const pinned = (file: string) => ({ file, sha256: file })
    const certificates = { ca: pinned('new'), cert: pinned('cert'), key: { secret: 'file:key.pem' } }
    return { topology, dtr, ucp: { ...ucp, managers, certificates } }
  }
  const replica = wanted([]).dtr.replicas[0] ?? expect.fail()
  const way = (authorities: { readonly [manager: string]: string }, asks: Json | undefined) => {
    const one = wanted(Object.keys(authorities))
    const facts = new Map<string, Json>(
      Object.entries(authorities).flatMap(([host, ca]): [string, Json][] => [
        [factKey({ fact: 'ucp.node', host }), { version: '3.2.6' }],
        [factKey(customCertificateQuery(one.ucp, host)), { ca, cert: 'cert', key: true, served: true }],
      ]),
    )
    if (asks !== undefined) facts.set(factKey(queryUcpManagerUsedForDtrLogins(one, replica)), asks)
    return planCaRotation(one, replica, facts)
  }
  const asking = (manager: string | null): Json => ({ manager, direct: manager !== null })

  it('is nothing where no authority changes', () => {
    expect(way({ m1: 'new', m2: 'new' }, asking('m1'))).toBeUndefined()
  })

  it('begins with the managers that it does not ask', () => {
    expect(way({ m1: 'old', m2: 'old', m3: 'old' }, asking('m2'))).toEqual({
      ...{ loginManager: 'm2', needsDirectAddress: false, renewFirst: ['m1', 'm3'], nextLoginManager: 'm1' },
    })
  })

  it('goes on where another plan was broken off, before and after it asks another manager', () => {
    expect(way({ m1: 'old', m2: 'new', m3: 'old' }, asking('m1'))).toEqual({
      ...{ loginManager: 'm1', needsDirectAddress: false, renewFirst: ['m3'], nextLoginManager: 'm2' },
    })
    expect(way({ m1: 'old', m2: 'new' }, asking('m2'))).toEqual({
      loginManager: 'm2',
      needsDirectAddress: false,
      renewFirst: ['m1'],
    })
  })

  it('has one that asks a balancer ask a manager first', () => {
    expect(way({ m1: 'old', m2: 'old' }, asking(null))).toEqual({
      ...{ loginManager: 'm2', needsDirectAddress: true, renewFirst: ['m1'], nextLoginManager: 'm1' },
    })
  })

  it('is refused with a single manager, or when DTR does not report which manager it uses', () => {
    expect(way({ m1: 'old' }, asking('m1'))).toEqual({
      why: expect.stringContaining('no second UCP manager') as string,
    })
    expect(way({ m1: 'old', m2: 'old' }, undefined)).toEqual({
      why: expect.stringContaining('does not report which UCP manager') as string,
    })
  })
})
