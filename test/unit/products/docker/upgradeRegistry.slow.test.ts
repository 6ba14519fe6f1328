import { beforeAll, describe, expect, it } from 'vitest'
import { simulateReplicaCrash, getSimulatedDtr } from '../../../../src/simulated/state/dtr.ts'
import { getOsState } from '../../../../src/os/bareHost.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import { showOp } from '../../../../src/plan/show.ts'
import type { Plan } from '../../../../src/plan/step.ts'
import type { Simulation, Simulator } from '../../../../src/simulator/simulation.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { built, observe, playbook, createSetup, watched } from '../../../simulation/matrix/pairs.ts'
import { withSimulator } from '../simulatedRuntime.ts'
import { findReplicaId } from '../rawDamage.ts'

const topology = playbook(['d1', 'd2', 'd3'])
let whole: Simulation
beforeAll(async () => {
  whole = await built('three')
})

/** The whole cluster with older engines on some hosts. */
async function behind(hosts: readonly string[], wanted = topology, from = whole) {
  const simulation = structuredClone(from)
  for (const host of hosts) getOsState(simulation, host).packages['docker-ee'] = '5:18.09.9~3-0~ubuntu-bionic'
  const { plan, facts } = await observe(wanted, simulation)
  return { simulation, plan, facts, due: forecastPlan(plan, facts).filter(({ will }) => will !== 'hold') }
}

const words = (plan: Plan, id: string): readonly string[] =>
  plan.steps.find(step => step.id === id)?.run.map(op => showOp(op)) ?? []
const at = (lines: readonly string[], part: RegExp): number => lines.findIndex(line => part.test(line))

describe('an engine upgrade of a host that clients are sent to', () => {
  it('takes a replica’s host out of every pool first, and back in when it is well again', async () => {
    const { plan, simulation, due } = await behind(['d2'])
    expect(due.map(({ step }) => step)).toEqual(['docker.upgrade@d2'])
    const lines = words(plan, 'docker.upgrade@d2')
    const order = [
      /haproxy-set drain dtr_http\S*\/d2/,
      /haproxy-idle/,
      /availability drain/,
      /availability active/,
      /runbook-os-restart docker/,
      /dtr\.ping[\s\S]*dtr\.cluster/,
      /haproxy-set ready dtr_http\S*\/d2/,
      /loadBalancer\.haproxy.*"d2":"up"/,
    ].map(part => at(lines, part))
    expect(order).toEqual([...order].sort((a, b) => a - b))
    // Only the download and the wait for its peers come before.
    expect(order[0]).toBe(at(lines, /--download-only/) + 2)
    const { performance, lowest } = await watched(plan, simulation)
    expect(performance.run.outcome).toBe('done')
    expect(lowest).toBeGreaterThanOrEqual(0)
    const after = await observe(topology, performance.simulation)
    expect(forecastPlan(after.plan, after.facts).filter(({ will }) => will !== 'hold')).toEqual([])
  })

  it('starts what the new engine left behind of the replica [moby/moby#32607]', async () => {
    const { plan, simulation } = await behind(['d2'])
    const leaves: Simulator = (line, host, now) => {
      if (host === 'd2' && line.argv.join(' ') === 'systemctl restart docker')
        simulateReplicaCrash(now, findReplicaId(now, 'd2'))
      return undefined
    }
    const setup = createSetup(simulation)
    const { run } = await simulateRun(plan, withSimulator(setup, leaves), { guardProbes: true })
    expect(run.outcome).toBe('done')
  })

  it('takes a manager out of UCP’s pools', async () => {
    const { plan } = await behind(['m2'])
    const allLines = words(plan, 'docker.upgrade@m2')
    const lines = allLines.slice(at(allLines, /--download-only/) + 1)
    expect(lines[0]).toMatch(/wait .*"m1":"up".*"m3":"up"/)
    expect(lines[1]).toMatch(/haproxy-set drain ucp_https\/m2 ucp_kube\/m2|ucp_kube\/m2 ucp_https\/m2/)
    expect(lines.filter(line => /haproxy-set ready/.test(line))).toHaveLength(1)
  })

  it('touches no balancer for a host that no client is sent to', async () => {
    const { plan } = await behind(['w1'])
    expect(words(plan, 'docker.upgrade@w1').filter(line => line.includes('haproxy'))).toEqual([])
  })

  it('asks every voter beside it once more, and does not begin when one has gone since', async () => {
    const all = ['d1', 'd2', 'd3', 'd4', 'd5']
    const { plan, simulation } = await behind(['d2', 'd3'], playbook(all), await built('five'))
    // Somebody stops d4 while d2 is upgraded. Five could spare it, so only the step of d3 asks, right before it begins.
    const stops: Simulator = (line, host, now) => {
      if (host === 'd2' && line.argv.join(' ') === 'systemctl restart docker')
        simulateReplicaCrash(now, findReplicaId(now, 'd4'))
      return undefined
    }
    const setup = createSetup(simulation)
    const done = await simulateRun(plan, withSimulator(setup, stops), { guardProbes: true })
    expect(done.run.steps.get('docker.upgrade@d3')).toMatchObject({ failure: { why: 'diverged' } })
    expect(getOsState(done.simulation, 'd3').packages['docker-ee']).toContain('18.09')
    expect(done.argv.join('\n')).not.toMatch(/drain \S+\/d3/)
  })

  it('is held back where a group would lose its majority', async () => {
    const { plan, simulation } = await behind(['d2'])
    simulateReplicaCrash(simulation, findReplicaId(simulation, 'd3'))
    const done = await simulateRun(plan, createSetup(simulation), { guardProbes: true })
    expect(done.events.at(-1)).toMatchObject({
      kind: 'run-ended',
      held: [{ step: 'docker.upgrade@d2', quorum: 'DTR database' }],
    })
    expect(getOsState(done.simulation, 'd2').packages['docker-ee']).toContain('18.09')
  })

  it('is refused by name where a member is down already, and not where the group can spare it', async () => {
    const codes = async (hosts: readonly string[], down: string, wanted = topology, from = whole) => {
      const { simulation } = await behind(hosts, wanted, from)
      simulateReplicaCrash(simulation, findReplicaId(simulation, down))
      const { findings } = await observe(wanted, simulation)
      return findings.filter(({ severity }) => severity === 'error').map(({ code }) => code)
    }
    expect(await codes(['d2'], 'd3')).toEqual(['RB0824'])
    expect(await codes(['d3'], 'd3')).toEqual([])
    expect(await codes(['w1'], 'd3')).toEqual([])
    const five = playbook(['d1', 'd2', 'd3', 'd4', 'd5'])
    expect(await codes(['d2'], 'd3', five, await built('five'))).toEqual([])
  })

  it('is refused while a group has no majority and cannot name its members', async () => {
    const { simulation } = await behind(['d1', 'm1'])
    const codes = async (change: (now: Simulation) => void) => {
      const now = structuredClone(simulation)
      change(now)
      const { findings } = await observe(topology, now)
      return findings.filter(({ code }) => code === 'RB0824').map(({ message }) => message.split(',')[0])
    }
    const lost = 'cannot be upgraded safely: runbook could not list the members of the'
    expect(
      await codes(now => {
        for (const host of ['d2', 'd3']) simulateReplicaCrash(now, findReplicaId(now, host))
      }),
    ).toEqual([`Docker Engine on host d1 ${lost} registry`])
    expect(
      await codes(now => {
        for (const host of ['m2', 'm3'])
          Object.assign(getOsState(now, host).services['docker'] ?? {}, { active: false })
      }),
    ).toEqual([`Docker Engine on host m1 ${lost} swarm`])
  })

  it('does not wait for the balancer to find a member up that was down for another reason', async () => {
    const { simulation } = await behind(['d2'])
    const member = getSimulatedDtr(simulation)?.members[findReplicaId(simulation, 'd2')]
    Object.assign(member ?? {}, { httpPort: 8081, httpsPort: 4443 })
    const { plan } = await observe(topology, simulation)
    const { performance } = await watched(plan, simulation)
    expect(performance.run.outcome).toBe('done')
  })

  it('goes through all hosts of a cluster, one at a time, and the margin stays', async () => {
    const hosts = ['m1', 'm2', 'm3', 'w1', 'w2', 'd1', 'd2', 'd3']
    const { plan, simulation, due } = await behind(hosts)
    expect(due.map(({ step }) => step.replace('docker.upgrade@', ''))).toEqual(hosts)
    const { performance, lowest } = await watched(plan, simulation)
    expect(performance.run.outcome).toBe('done')
    expect(lowest).toBeGreaterThanOrEqual(0)
  })
})
