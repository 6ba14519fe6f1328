import { describe, expect, it } from 'vitest'
import { loadValidDrill, type ValidDrill } from '../../../src/drills/load.ts'
import { describeRemainingFaults } from '../../../src/cli/commands/drill.ts'
import type { Drill, Phase } from '../../../src/plan/drill.ts'
import { computeDrillState } from '../../../src/drills/engine/state.ts'
import type { Event } from '../../../src/run/event.ts'
import type { Plan } from '../../../src/plan/step.ts'
import { ensureEngineState } from '../../../src/simulated/state/docker.ts'
import { createBareSimulation, getOsState } from '../../../src/os/bareHost.ts'
import { buildDrillReport } from '../../../src/drills/report/report.ts'
import type { Simulation } from '../../../src/simulator/simulation.ts'
import { io, rehearse } from './onSimulator.ts'

/** The controller is gone from one moment to the next. */
class Killed extends Error {}

/** The plans of a drill's phases, which outlive its controller. */
function plansKept() {
  const plans = new Map<string, Plan>()
  return {
    readPhasePlan: (phase: string) => plans.get(phase),
    savePhasePlan: (phase: string, { plan }: { readonly plan: Plan }) => void plans.set(phase, plan),
  }
}

describe('a drill that was killed and is resumed', () => {
  it.each([true, false])(
    'begins what a host never heard of only where the step may still begin (it may: %s)',
    async mayBegin => {
      const past: Event[] = []
      const kept = plansKept()
      const repair = (event: Event): boolean => event.kind === 'op-started' && event.step === 'dtr.repair@d1'
      let simulation: Simulation | undefined
      const first = rehearse(
        'dtr-majority-loss.yml',
        (event, observed) => {
          simulation = observed
          past.push(event)
          if (repair(event)) throw new Killed()
        },
        undefined,
        kept,
      )
      await expect(first).rejects.toThrow(Killed)
      if (simulation === undefined) throw new Error('nothing was begun')
      // Somebody else's bootstrapper is at work on the same database by now.
      const helper = { ...Object.values(ensureEngineState(simulation, 'd1').containers)[0], exitCode: null }
      if (!mayBegin) Object.assign(ensureEngineState(simulation, 'd1').containers, { 'dtr-phase2': helper })
      const { events } = await rehearse('dtr-majority-loss.yml', undefined, undefined, {
        ...{ simulation, past, continued: new Set(['d1']) },
        ...kept,
      })
      expect(events.some(event => event.kind === 'op-ended' && event.step === 'dtr.repair@d1')).toBe(mayBegin)
    },
  )
})

it('goes on though the controller was killed while the fault struck: what is wrong then is its own doing', async () => {
  const past: Event[] = []
  const kept = plansKept()
  let simulation: Simulation | undefined
  const first = rehearse(
    'dtr-node-loss.yml',
    (event, observed) => {
      simulation = observed
      if (event.kind === 'op-ended') throw new Killed()
      past.push(event)
    },
    undefined,
    kept,
  )
  await expect(first).rejects.toThrow(Killed)
  if (simulation === undefined) throw new Error('nothing was begun')
  const { outcome, events } = await rehearse('dtr-node-loss.yml', undefined, undefined, {
    simulation,
    past,
    ...kept,
  })
  expect(events.at(-1)).toMatchObject({ kind: 'drill-ended', outcome: 'done' })
  expect(outcome).toBe('done')
})

it.each(['declare', 'detect'])(
  'is over when its loss was undone before it was recovered from, at `%s`: a resume would find no loss again and again',
  async phase => {
    const past: Event[] = []
    let left: Simulation | undefined
    const first = rehearse('ucp-quorum-loss.yml', (event, simulation) => {
      left = simulation
      past.push(event)
      if (event.kind === 'phase-started' && event.phase === phase) throw new Killed()
    })
    await expect(first).rejects.toThrow(Killed)
    if (left === undefined) throw new Error('nothing was begun')
    // As `drill stop` does.
    for (const host of ['m2', 'm3']) {
      for (const fault of Object.values(left.hosts[host]?.state['drill'] as object))
        Object.assign(fault as object, { state: 'undone', by: 'stop' })
      Object.assign(getOsState(left, host).services['docker'] ?? {}, { active: true })
    }
    const { outcome, events, of } = await rehearse('ucp-quorum-loss.yml', undefined, undefined, {
      simulation: left,
      past,
    })
    expect({ outcome, last: events.at(-1) }).toMatchObject({
      outcome: 'aborted',
      last: { detail: 'the faults were undone before the recovery' },
    })
    expect(describeRemainingFaults('d', of, 'aborted', [...past, ...events])).toBe('')
  },
)

it('knows of a fault that struck just before the controller was killed, and undoes it', async () => {
  const past: Event[] = []
  const kept = plansKept()
  let simulation: Simulation | undefined
  const first = rehearse(
    'dtr-node-loss.yml',
    (event, observed) => {
      simulation = observed
      past.push(event)
      if (event.kind === 'step-done') throw new Killed()
    },
    undefined,
    kept,
  )
  await expect(first).rejects.toThrow(Killed)
  if (simulation === undefined) throw new Error('nothing was begun')
  expect(past.some(event => event.kind === 'fault')).toBe(false)
  const { events } = await rehearse('dtr-node-loss.yml', undefined, undefined, { simulation, past, ...kept })
  expect(events.flatMap(event => (event.kind === 'fault' ? [event.state] : []))).toEqual(['on', 'undone'])
})

it('does not say that timers bring managers back once a recovery has begun to go on without them', async () => {
  const past: Event[] = []
  const left = (): string =>
    describeRemainingFaults(
      'd',
      { file: 'drill.yml', playbook: { file: 'c.yml' } as ValidDrill['playbook'] },
      'failed',
      past,
    )
  let before = ''
  const first = rehearse('ucp-quorum-loss.yml', event => {
    past.push(event)
    if (event.kind === 'phase-started' && event.phase === 'recover') before = left()
    if (event.kind === 'op-ended' && event.step.startsWith('docker.refound@')) throw new Killed()
  })
  await expect(first).rejects.toThrow(Killed)
  expect(before).toMatch(/stay active until their timers expire: .* on m\d/)
  expect(before).not.toContain('had started to remove')
  expect(left()).toContain('a recovery had started to remove members')
})

it('takes nothing for well that was last seen before it was broken', async () => {
  const { outcome, events } = await rehearse('dtr-replica-loss.yml', undefined, drill => ({
    ...drill,
    phases: drill.phases
      .filter(phase => phase.kind === 'fault' || phase.kind === 'verify')
      .map(phase => (phase.kind === 'verify' ? { ...phase, withinSeconds: 60, soakSeconds: 0 } : phase)),
  }))
  expect(outcome).toBe('failed')
  expect(events.at(-1)).toMatchObject({ detail: expect.stringMatching(/^not healthy after 60 s/) as string })
})

it('fails a drill whose client is lost while recovery is verified', async () => {
  let good = 0
  const { outcome } = await rehearse('dtr-replica-loss.yml', (event, simulation) => {
    const client = simulation.hosts['w1']
    if (event.kind === 'phase-started' && event.phase === 'verify') good = 1
    if (good > 0 && event.kind === 'canary' && event.ok === true) good += 1
    // It was well for a while, and then the client is gone.
    if (good > 12 && client) client.up = false
  })
  expect(outcome).toBe('failed')
})

describe('a fault', () => {
  const two = { by: 'lead', answer: true, afterSeconds: 60 }
  const broken = (events: readonly Event[]) => computeDrillState(events).faults.map(one => one.host)

  it('is not struck any more once somebody has called `drill stop`, and what is on is undone', async () => {
    const { outcome, events } = await rehearse(
      'dtr-majority-loss.yml',
      (event, simulation) => {
        if (event.kind !== 'phase-started' || event.phase !== 'declare') return
        const { drill } = simulation.hosts['d2']?.state ?? {}
        for (const one of Object.values(drill as object))
          Object.assign(one as object, { state: 'undone', by: 'stop' })
      },
      drill => ({
        ...drill,
        phases: drill.phases.flatMap(phase =>
          phase.kind === 'fault'
            ? [{ ...phase, faults: phase.faults.map(one => ({ ...one, hosts: ['d2'] })) }]
            : phase.kind === 'declare'
              ? [phase, { ...phaseOf(drill, 'fault'), id: 'fault-2' }]
              : [],
        ),
      }),
      { answers: new Map([['declare', two]]) },
    )
    expect(outcome).toBe('aborted')
    expect(
      events.flatMap(one => (one.kind === 'fault' ? [`${one.host} ${one.state} ${one.by}`] : [])),
    ).toEqual(['d2 on drill', 'd2 undone stop'])
  })

  describe('on a member that a recovery went on without', () => {
    const waits = { id: 'wait', title: 'W', kind: 'manual', prompt: '', expect: {} } as const
    /** The recovery, then hours in which nobody does anything, and nobody takes the others in again. */
    const left = (drill: Drill): Drill => ({
      ...drill,
      canaries: { ...drill.canaries, everySeconds: { pull: 30, push: 60 } },
      phases: drill.phases.flatMap((phase): Phase[] =>
        phase.kind === 'recover'
          ? [phase, waits]
          : phase.kind === 'failback' || phase.kind === 'verify'
            ? []
            : [phase],
      ),
    })
    const after = (seconds: number) => ({
      answers: new Map([
        ['declare', two],
        ['wait', { ...two, afterSeconds: seconds }],
      ]),
    })
    const runs = (simulation: Parameters<typeof getOsState>[0], host: string) =>
      getOsState(simulation, host).services['docker']?.active

    it.each([
      ['the timer undoes it', 'ucp-quorum-loss.yml', ['m2', 'm3'], 4 * 3600, 'timer'],
      ['the timer undoes it', 'dtr-majority-loss.yml', ['d2', 'd3'], 4 * 3600, 'timer'],
      ['the drill ends', 'ucp-quorum-loss.yml', ['m2', 'm3'], 60, 'drill'],
      ['the drill ends early', 'dtr-majority-loss.yml', ['d2', 'd3'], 7200, 'drill'],
    ])(
      'leaves it off when %s (%s): old members together are a majority',
      async (when, file, hosts, wait, by) => {
        const early =
          when === 'the drill ends early' ? { maxDurationSeconds: 3600 } : { maxDurationSeconds: 50_000 }
        const { events, simulation } = await rehearse(
          file,
          undefined,
          drill => ({ ...left(drill), ...early }),
          after(wait),
        )
        expect(broken(events)).toEqual([])
        for (const host of hosts) {
          expect(events).toContainEqual(
            expect.objectContaining({ kind: 'fault', host, state: 'undone', by, off: true }),
          )
          expect(runs(simulation, host)).toBe(false)
        }
      },
    )

    it('brings it back where the drill ends early before anything was founded without it', async () => {
      const { outcome, events, simulation } = await rehearse(
        'ucp-quorum-loss.yml',
        undefined,
        drill => ({
          ...left(drill),
          maxDurationSeconds: 3600,
          phases: left(drill).phases.flatMap(phase => (phase.kind === 'recover' ? [waits, phase] : [phase])),
        }),
        after(7200),
      )
      expect(outcome).toBe('aborted')
      expect(broken(events)).toEqual([])
      for (const host of ['m2', 'm3']) expect(runs(simulation, host)).toBe(true)
    })
  })

  it('counts as on where nobody saw whether it struck', async () => {
    const { outcome, events } = await rehearse('dtr-majority-loss.yml', (event, simulation) => {
      const host = simulation.hosts['d2']
      if (event.kind === 'op-ended' && host) host.up = false
    })
    expect(outcome).toBe('stopped')
    expect(broken(events)).toEqual(['d2'])
  })
})

it('proves no recovery where the timer had undone the fault before it', async () => {
  const waits = { id: 'wait', title: 'W', kind: 'manual', prompt: '', expect: {} } as const
  const { of, outcome, events } = await rehearse(
    'dtr-replica-loss.yml',
    undefined,
    drill => ({
      ...drill,
      objectives: { rtoSeconds: { push: 3600 }, rpoSeconds: {} },
      phases: drill.phases.flatMap((phase): Phase[] =>
        phase.kind === 'fault'
          ? [{ ...phase, faults: phase.faults.map(one => ({ ...one, undoAfterSeconds: 60 })) }, waits]
          : [phase.kind === 'recover' ? { ...phase, recipe: 'apply' } : phase],
      ),
    }),
    { answers: new Map([['wait', { by: 'bob', answer: {}, afterSeconds: 300 }]]) },
  )
  expect(outcome).toBe('done')
  const { hosts } = of.playbook.topology
  const report = buildDrillReport({ ...of, id: 'x', tool: '0', hosts, journal: '' }, events)
  expect(report.objectives.every(one => one.met)).toBe(true)
  expect(report.passed).toBeNull()
  expect(report.findings).toEqual([
    'the fault drill.fault.1.d3 on d3 was undone by its timer before the recovery had ended',
  ])
})

function phaseOf(drill: Drill, id: string): Drill['phases'][number] {
  const found = drill.phases.find(phase => phase.id === id)
  if (found === undefined) throw new Error(`there is no phase ${id}`)
  return found
}

it('does not take a cluster that is not there for a whole one', async () => {
  const { playbook } = await loadValidDrill('dtr-replica-loss.yml', io)
  const { events, outcome } = await rehearse(
    'dtr-replica-loss.yml',
    undefined,
    drill => ({ ...drill, mode: 'readiness', require: ['quorums-full'] }),
    { simulation: createBareSimulation(playbook.topology) },
  )
  expect(outcome).toBe('failed')
  expect(events.find(event => event.kind === 'guard')).toMatchObject({ guard: 'quorums-full', ok: false })
})

it('ends a readiness check well although an abort rule holds, as it injects no fault', async () => {
  const abortWhen = [{ quorum: 'swarm raft', below: 4, forSeconds: 3600 }]
  const { outcome } = await rehearse('dtr-replica-loss.yml', undefined, drill => ({
    ...drill,
    mode: 'readiness',
    abortWhen,
  }))
  expect(outcome).toBe('done')
})
