import { describe, expect, it } from 'vitest'
import { findReplicasOlderThanBackup } from '../../../../src/diagnosis/outdatedReplicas.ts'
import { ensureEngineState } from '../../../../src/simulated/state/docker.ts'
import {
  simulateReplicaCrash,
  getSimulatedDtr,
  hostUnixTime,
  type SimulatedDtr,
} from '../../../../src/simulated/state/dtr.ts'
import { clockFact } from '../../../../src/os/facts.ts'
import { factKey, factQuery } from '../../../../src/plan/fact.ts'
import type { BackupSet } from '../../../../src/products/backupSets/backupSet.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { majorityLoss } from '../../../../src/procedures/recover/majorityLoss.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { findRecipes } from '../../../support/remedies.ts'
import { setEngineInactive } from '../../products/rawDamage.ts'
import { built, errors, recovered } from './onSimulator.ts'

const cluster = await built('dtr-ha')

const dtrOf = (simulation: Simulation): SimulatedDtr => {
  const found = getSimulatedDtr(simulation)
  if (!found) throw new Error('no registry')
  return found
}
const idOn = (simulation: Simulation, host: string): string =>
  Object.entries(dtrOf(simulation).members).find(([, one]) => one.host === host)?.[0] ?? ''
/** Containers go, with what they hold or without. */
const destroy = (simulation: Simulation, host: string, volumesToo: boolean): void => {
  const id = idOn(simulation, host)
  const engine = ensureEngineState(simulation, host)
  simulateReplicaCrash(simulation, id)
  for (const kind of volumesToo ? [engine.containers, engine.volumes] : [engine.containers])
    for (const name of Object.keys(kind)) if (name.endsWith(`-${id}`)) Reflect.deleteProperty(kind, name)
}
const damaged = (change: (simulation: Simulation) => void): Simulation => {
  const simulation = structuredClone(cluster.setup.simulation)
  change(simulation)
  return simulation
}
const kindsOf = (steps: readonly { kind: string; host: string }[]): readonly string[] =>
  steps.map(({ kind, host }) => `${kind}@${host}`)

describe('the registry has lost its majority', () => {
  it('keeps the survivor, clears what others left and lets them join anew', async () => {
    const simulation = damaged(e => {
      destroy(e, 'd1', true)
      destroy(e, 'd3', false)
    })
    const kept = idOn(simulation, 'd2')
    const { observation, run, simulation: after, argv } = await recovered(cluster, simulation, majorityLoss)
    expect(errors(observation)).toEqual([])
    expect(kindsOf(observation.plan.steps)).toEqual([
      'dtr.repair@d2',
      'dtr.join@d1',
      'dtr.join@d3',
      'dtr.whole@d2',
    ])
    expect(observation.plan.steps[0]).toMatchObject({ risk: 'irreversible' })
    expect(run.outcome).toBe('done')
    expect(argv.filter(line => line.includes('emergency-repair'))).toHaveLength(1)
    expect(argv.join('\n')).not.toMatch(/--prune|--force-remove|emergency-repair[^\n]*--force/)
    expect(Object.keys(dtrOf(after).members)).toContain(kept)
    expect(
      Object.values(dtrOf(after).members)
        .map(({ host }) => host)
        .sort(),
    ).toEqual(['d1', 'd2', 'd3'])
    const again = await cluster.observe(after, products)
    expect(errors(again)).toEqual([])
    expect(forecastPlan(again.plan, again.facts).filter(one => one.will !== 'hold')).toEqual([])
    const scene = { topology: cluster.topology, facts: observation.facts, lost: [] }
    expect(findRecipes(scene).map(({ name }) => name)).toEqual(['dtr-majority-loss'])
  })

  it('is not repaired where it is well, and asked at ports that it has not got yet', async () => {
    const { topology, setup } = cluster
    const replicas = topology.dtr?.replicas.map(one => ({ ...one, httpsPort: 4443 })) ?? []
    const moved = { ...topology, ...(topology.dtr && { dtr: { ...topology.dtr, replicas } }) }
    const observation = await cluster.observe(setup.simulation, majorityLoss.products([]), [], moved)
    expect(errors(observation)).toEqual([
      expect.stringMatching(/^RB0817 /),
      expect.stringMatching(/^RB0862 .* its port /),
    ])
  })

  it.each([
    { seconds: 20, verdict: 'newer', older: [] },
    { seconds: 70, verdict: 'older', older: ['d3'] },
  ])(
    'counts a replica last written at second 40 as $verdict than a backup begun at second $seconds',
    async row => {
      const minuteMs = (Math.floor(cluster.setup.simulation.clockMs / 60_000) - 5) * 60_000
      const simulation = damaged(e => {
        for (const host of ['d1', 'd2']) destroy(e, host, true)
        const survivor = dtrOf(e).members[idOn(e, 'd3')]
        if (survivor) survivor.unwrittenFromMs = minuteMs + 40_000
      })
      const facts = new Map((await cluster.observe(simulation, majorityLoss.products([]))).facts)
      const clock = { epochSeconds: hostUnixTime(simulation, 'd3'), answeredMs: simulation.clockMs }
      facts.set(factKey(factQuery(clockFact, 'd3')), clock)
      const begun = new Date(minuteMs + row.seconds * 1000).toISOString().replaceAll(/[-:]|\.000/g, '')
      const backupSet = {
        set: `${begun}-7f72`,
        dtr: { host: 'd1', replicaId: idOn(simulation, 'd1') },
      } as BackupSet
      expect(findReplicasOlderThanBackup(cluster.topology, facts, backupSet).map(({ host }) => host)).toEqual(
        row.older,
      )
    },
  )

  it('keeps the one with the newest data, and loses exactly what was written later elsewhere', async () => {
    const simulation = damaged(e => {
      for (const host of ['d1', 'd2', 'd3']) destroy(e, host, false)
      const { members, tags } = dtrOf(e)
      for (const [host, agoMs] of [
        ['d1', 900_000],
        ['d2', 120_000],
        ['d3', 600_000],
      ] as const) {
        const own = members[idOn(e, host)]
        if (own) own.unwrittenFromMs = e.clockMs - agoMs
      }
      tags['a/b:early'] = { digest: 'sha256:1', stores: [], pushedMs: e.clockMs - 130_000 }
      tags['a/b:late'] = { digest: 'sha256:2', stores: [], pushedMs: e.clockMs - 60_000 }
    })
    const { observation, run, simulation: after } = await recovered(cluster, simulation, majorityLoss)
    expect(errors(observation)).toEqual([])
    expect(observation.findings.map(({ code }) => code)).not.toContain('RB0867')
    expect(observation.plan.steps[0]?.id).toBe('dtr.repair@d2')
    expect(run.outcome).toBe('done')
    expect(Object.keys(dtrOf(after).tags).filter(tag => tag.startsWith('a/b:'))).toEqual(['a/b:early'])
  })

  it('says so where two are equally new, and keeps the one that runs', async () => {
    const simulation = damaged(e => {
      destroy(e, 'd1', false)
      destroy(e, 'd3', false)
    })
    const observation = await cluster.observe(simulation, majorityLoss.products([]))
    expect(errors(observation)).toEqual([])
    expect(observation.findings.map(({ code }) => code)).toContain('RB0867')
    expect(observation.plan.steps[0]?.id).toBe('dtr.repair@d2')
  })

  it('goes on without hosts that are gone: the survivor alone is the registry, apply adds the others later', async () => {
    const lost = ['d1', 'd2']
    const simulation = damaged(e => {
      for (const host of lost) Object.assign(e.hosts[host] ?? {}, { up: false })
    })
    const { observation, run, simulation: after } = await recovered(cluster, simulation, majorityLoss, lost)
    expect(errors(observation)).toEqual([])
    expect(observation.findings.map(({ code }) => code)).toEqual(expect.arrayContaining(['RB0860', 'RB0865']))
    expect(kindsOf(observation.plan.steps)).toEqual(['dtr.repair@d3', 'dtr.whole@d3'])
    expect(run.outcome).toBe('done')
    expect(Object.values(dtrOf(after).members).map(({ host }) => host)).toEqual(['d3'])
  })

  it('refuses while starting would bring the majority back, while there is a majority, and with no survivor', async () => {
    const refusal = async (
      change: (simulation: Simulation) => void,
      lost: readonly string[] = [],
    ): Promise<readonly string[]> =>
      errors(await cluster.observe(damaged(change), majorityLoss.products(lost), lost))
    expect(
      await refusal(e => {
        for (const host of ['d1', 'd2']) simulateReplicaCrash(e, idOn(e, host))
      }),
    ).toEqual([expect.stringMatching(/^RB0863 starting the replicas on d1, d2 would restore/)])
    expect(
      await refusal(e => {
        for (const host of ['d1', 'd2']) setEngineInactive(e, host)
      }),
    ).toEqual([expect.stringMatching(/^RB0863 starting the replicas on d1, d2 would restore/)])
    expect(
      await refusal(e => {
        simulateReplicaCrash(e, idOn(e, 'd1'))
      }),
    ).toEqual([expect.stringMatching(/^RB0862 .*has its quorum and is degraded/)])
    expect(
      await refusal(
        e => {
          for (const host of ['d1', 'd2', 'd3']) Object.assign(e.hosts[host] ?? {}, { up: false })
        },
        ['d1', 'd2', 'd3'],
      ),
    ).toEqual([expect.stringMatching(/^RB0864 all hosts of the DTR replicas are lost/)])
    expect(
      await refusal(e => {
        for (const host of ['d1', 'd2', 'd3']) destroy(e, host, true)
      }),
    ).toEqual([expect.stringMatching(/^RB0862 .*no reachable host has any part/)])
  })

  it('goes on where somebody says, with a reason, that starting was tried and failed', async () => {
    const simulation = damaged(e => {
      for (const host of ['d1', 'd2']) simulateReplicaCrash(e, idOn(e, host))
    })
    const topology = { ...cluster.topology, accepts: [{ code: 'RB0863', reason: 'their disks are broken' }] }
    const observation = await cluster.observe(simulation, majorityLoss.products([]), [], topology)
    expect(errors(observation)).toEqual([])
    expect(observation.findings.find(({ code }) => code === 'RB0863')).toMatchObject({
      severity: 'note',
      message: expect.stringContaining('their disks are broken') as string,
    })
    const { run, simulation: after } = await simulateRun(
      observation.plan,
      { ...cluster.setup, simulation },
      {},
    )
    expect(run.outcome).toBe('done')
    expect(Object.keys(dtrOf(after).members)).toHaveLength(3)
  })

  it('does not repair what came back by itself between the plan and the run', async () => {
    const simulation = damaged(e => {
      destroy(e, 'd1', true)
      destroy(e, 'd3', true)
    })
    const { plan } = await cluster.observe(simulation, majorityLoss.products([]))
    const whole = structuredClone(cluster.setup.simulation)
    const { run, argv } = await simulateRun(plan, { ...cluster.setup, simulation: whole }, {})
    expect(run.outcome).toBe('done')
    expect(argv.filter(line => line.includes('emergency-repair'))).toEqual([])
  })
})
