import { describe, expect, it } from 'vitest'
import { exit } from '../../../src/os/exit.ts'
import { simulators as productSimulators } from '../../../src/procedures/catalog/simulators.ts'
import { createBareSimulation } from '../../../src/os/bareHost.ts'
import { forecastPlan } from '../../../src/plan/forecast.ts'
import { listPlanQueries } from '../../../src/plan/refs.ts'
import type { Event } from '../../../src/run/event.ts'
import { executePlan } from '../../../src/run/execute.ts'
import type { Runtime } from '../../../src/run/runtime.ts'
import { connectSimulator } from '../../../src/simulator/connect.ts'
import { ControllerKilled, type Fault, injectFault } from '../../../src/simulator/faults.ts'
import type { Simulator } from '../../../src/simulator/simulation.ts'
import { describeCleanup } from '../../../src/workflow/runs/describeCleanup.ts'
import { createSetup } from '../steps/toy.ts'
import { writtenPlaybooks } from '../steps/written.ts'

const { check, told } = writtenPlaybooks(`runbook: 1
name: toy
hosts: { a: { address: 192.0.2.1 }, b: { address: 192.0.2.2 }, c: { address: 192.0.2.3 } }
steps:
`)

const step = (name: string, more = ''): string =>
  `{ name: ${name}, command: { argv: [do, ${name}] }, ${more} }`
const procedure = (more = ''): string => `
  - { name: Procedure, ${more}
      steps: [${step('close')}, ${step('work')}, ${step('check')}],
      rescue: [${step('revert')}],
      always: [${step('open')}] }
  - ${step('next')}
`

interface Part {
  readonly fault?: Fault
  /** The command, as 'a work', during which Ctrl-C is pressed. */
  readonly stopAt?: string
  readonly ask?: Runtime['ask']
}

/** Simulated hosts that note each command. Every call of `go` continues the same run. */
async function prepare(steps: string, ...failingCommands: readonly string[]) {
  const { topology, diagnostics } = await check(steps)
  if (topology === undefined) throw new Error(JSON.stringify(diagnostics))
  const simulation = createBareSimulation(topology)
  const { plan, facts } = await createSetup(topology, simulation).plan()
  const { runtime } = createSetup(topology, simulation)
  const [ran, failing, events] = [[] as string[], new Set(failingCommands), [] as Event[]]
  const go = async ({ fault, stopAt, ask = runtime.ask }: Part = {}) => {
    const stop = new AbortController()
    const simulator: Simulator = ({ argv: [program, name] }, host) => {
      if (program !== 'do') return undefined
      ran.push(`${host} ${name}`)
      if (stopAt === `${host} ${name}`) stop.abort()
      if (failing.has(`${host} ${name} timeout`)) return { ...exit(124), timedOut: true }
      return exit(failing.has(`${host} ${name}`) ? 1 : 0)
    }
    const calls = { count: 0, probes: new Set<number>(), dead: false }
    const simulators = [simulator, ...productSimulators]
    const connect = injectFault(connectSimulator(simulation, simulators, runtime.clock), calls, fault)
    const run = await executePlan(
      plan,
      { ...runtime, connect, ask },
      {
        runId: 'run',
        past: [...events],
        observed: { facts: new Map(), refs: listPlanQueries(plan) },
        continued: new Set(Object.keys(plan.hosts)),
        width: 10,
        signal: stop.signal,
        emit(event) {
          if (calls.dead) throw new ControllerKilled()
          events.push(event)
        },
      },
    ).catch((error: unknown) => {
      if (!(error instanceof ControllerKilled)) throw error
    })
    // The hosts finish what they were sent before the kill.
    await runtime.clock.sleep(60_000)
    return {
      outcome: run?.outcome ?? 'killed',
      calls: calls.count,
      output: run ? describeCleanup(plan, run) : [],
    }
  }
  const on = (host: string): string =>
    ran.flatMap(line => (line.startsWith(`${host} `) ? line.slice(2) : [])).join(' ')
  return { plan, facts, go, on, ran, failing, events }
}

describe('a group with rescue and always', () => {
  it('runs always, and no rescue, if nothing fails', async () => {
    const { go, on } = await prepare(procedure())
    expect(await go()).toMatchObject({ outcome: 'done', output: [] })
    expect(on('a')).toBe('close work check open next')
  })

  it('cleans up the host that failed, and touches no host that had not begun', async () => {
    const { go, on } = await prepare(procedure('atOnce: 1,'), 'b work')
    expect(await go()).toMatchObject({ outcome: 'failed', output: ['cleaned up: revert on b; open on b'] })
    expect(['a', 'b', 'c'].map(on)).toEqual(['close work check open', 'close work revert open', ''])
  })

  it('begins again from its first step when the run is resumed after the cleanup', async () => {
    const { go, on, failing } = await prepare(procedure('atOnce: 1,'), 'b work')
    await go()
    failing.clear()
    expect((await go()).outcome).toBe('done')
    expect(on('a')).toBe('close work check open next')
    expect(on('b')).toBe('close work revert open close work check open next')
  })

  it.each([
    ['a work', 'close work revert open', ' close work check open next'],
    ['a check', 'close work check open', ' next'],
  ])('cleans up after Ctrl-C during %s', async (stopAt, first, second) => {
    const { go, on } = await prepare(procedure('atOnce: 1,'))
    expect((await go({ stopAt })).outcome).toBe('stopped')
    expect([on('a'), on('b')]).toEqual([first, ''])
    expect((await go()).outcome).toBe('done')
    expect(on('a')).toBe(first + second)
  })

  it('cleans up after a command that timed out', async () => {
    const { go, on } = await prepare(procedure('atOnce: 1,'), 'a work timeout')
    expect((await go()).outcome).toBe('in-doubt')
    expect(on('a')).toBe('close work revert open')
  })

  it('leaves a host alone whose command may still run, and says so', async () => {
    const { go, on } = await prepare(procedure('atOnce: 1,'))
    expect(await go({ fault: { at: 1, kind: 'reply-lost' } })).toMatchObject({
      outcome: 'in-doubt',
      output: ['not cleaned up: revert on a; open on a'],
    })
    expect((await go()).outcome).toBe('done')
    expect(on('a')).toBe('close work check open next')
  })

  it('runs always although the rescue fails, and does not try that rescue later', async () => {
    const { go, on, failing } = await prepare(procedure('atOnce: 1,'), 'a work', 'a revert')
    expect((await go()).output).toEqual(['cleaned up: open on a', 'not cleaned up: revert on a'])
    failing.delete('a work')
    expect((await go()).outcome).toBe('done')
    expect(on('a')).toBe('close work revert open close work check open next')
  })

  it('repeats only the always step if that is what failed', async () => {
    const { go, on, failing } = await prepare(procedure('atOnce: 1,'), 'a open')
    expect((await go()).output).toEqual(['not cleaned up: open on a'])
    failing.clear()
    await go()
    expect(on('a')).toBe('close work check open open next')
  })

  it('cleans up a host that may fail before the next host begins', async () => {
    const { go, ran, on } = await prepare(procedure('atOnce: 1, mayFail: 1,'), 'a work')
    expect((await go()).outcome).toBe('failed')
    expect(ran.slice(0, 5)).toEqual(['a close', 'a work', 'a revert', 'a open', 'b close'])
    expect(on('c')).toBe('close work check open next')
  })

  it('cleans up from the inside out, and only the item of a loop that had begun', async () => {
    const inner = `{ name: Inner, forEach: [x, y, z], steps: [{ name: work, command: { argv: [do, "work-\${{ item }}"] } }], always: [${step('tidy')}] }`
    const { go, on } = await prepare(
      `  - { name: Outer, hosts: [a], steps: [${inner}], rescue: [${step('revert')}], always: [${step('open')}] }`,
      'a work-y',
    )
    await go()
    expect(on('a')).toBe('work-x tidy work-y tidy revert open')
  })

  it('cleans up on a balancer after a failure behind it, and repeats both', async () => {
    const steps = [step('out', 'hosts: [c]'), step('stop', 'hosts: [a]'), step('work', 'hosts: [a]')]
    const { go, ran, failing } = await prepare(
      `  - { name: Release, steps: [${steps.join()}], always: [${step('back', 'hosts: [c]')}] }`,
      'a work',
    )
    await go()
    failing.clear()
    await go()
    expect(ran.join()).toBe('c out,a stop,a work,c back,c out,a stop,a work,c back')
  })

  it.each(['', 'atOnce: 1,', 'atOnce: 2,', 'atOnce: 1, mayFail: 1,'])(
    'runs always exactly once on each host that began, whichever call a kill hits (%s)',
    async more => {
      const flag = (name: string, keys: string): string =>
        `{ name: ${name}, file: { path: /run/busy, ${keys} } }`
      const steps = procedure(more)
        .replace('steps: [', `steps: [${flag('mark', 'content: x')}, `)
        .replace('always: [', `always: [${flag('unmark', 'state: absent')}, `)
      const { calls } = await (await prepare(steps, 'b work')).go()
      expect(calls).toBeGreaterThan(15)
      for (let at = 0; at < calls; at++)
        for (const kind of ['killed-before', 'killed-after'] as const) {
          const { go, on } = await prepare(steps, 'b work')
          expect((await go({ fault: { at, kind } })).outcome).toBe('killed')
          const { outcome, output } = await go()
          const where = `${kind} at call ${at}`
          expect(outcome, where).toBe('failed')
          expect(output.join(), where).not.toContain('not cleaned up')
          for (const host of ['a', 'b', 'c'].filter(name => on(name) !== ''))
            expect(on(host).match(/open/g), `${where}, ${host}: ${on(host)}`).toHaveLength(1)
          expect(on('b'), where).toMatch(/^close (work )+revert open$/)
        }
    },
  )

  it('forecasts a rescue as possible, and only while its group has something to do', async () => {
    const group = (name: string, action: string): string =>
      `  - { name: ${name}, hosts: [a], steps: [{ name: ${name}, ${action} }], rescue: [${step(`r${name}`)}] }\n`
    const { plan, facts } = await prepare(
      group('idle', 'file: { path: /srv/x, state: absent }') +
        group('busy', 'file: { path: /srv/y, content: y }'),
    )
    expect(forecastPlan(plan, facts).map(({ will }) => will)).toEqual(['hold', 'hold', 'run', 'depend'])
  })

  it('is refused on a single step and inside another cleanup, and locates errors in its steps', async () => {
    const file = (name: string, path = name): string =>
      `{ name: ${name}, file: { path: "/srv/${path}", content: x } }`
    expect(
      await told(`  - { name: One, file: { path: /srv/a, content: x }, always: [${file('b')}] }`),
    ).toEqual([expect.stringContaining("RB0903 'always' is allowed only with 'steps'")])
    const nested = `{ name: Inner, steps: [${file('b')}], rescue: [${file('c')}] }`
    expect(await told(`  - { name: Outer, steps: [${file('a')}], always: [${nested}] }`)).toEqual([
      expect.stringContaining("cannot have 'rescue'"),
    ])
    expect(
      await told(
        `  - name: Outer\n    steps: [${file('a')}]\n    always:\n      - ${file('b', '${{ no }}')}`,
      ),
    ).toEqual([expect.stringMatching(/^toy.yml:8:\d+ RB0904/)])
  })
})

describe('a pause in a group with a cleanup', () => {
  const steps = (more: string) =>
    procedure(more).replace(step('work'), '{ name: ask, pause: { message: Go on? } }')

  it('leaves the hosts as they are while nobody has answered', async () => {
    const { go, on } = await prepare(steps('atOnce: 1,'))
    await go({ ask: () => Promise.reject(new Error('nobody is there')) })
    expect(on('a')).toBe('close')
    expect((await go()).outcome).toBe('done')
    expect(on('a')).toBe('close check open next')
  })

  it('stops all hosts at a no, also if some may fail', async () => {
    const { go, on } = await prepare(steps('atOnce: 2, mayFail: 2,'))
    await go({ ask: () => Promise.resolve({ by: 'me', answer: false }) })
    expect(['a', 'b', 'c'].map(on)).toEqual(['close revert open', 'close revert open', ''])
  })
})

it('pauses between retries as long as the step says', async () => {
  const { go, events } = await prepare(
    `  - ${step('x', 'hosts: [a], retries: 1, retryDelaySeconds: 90')}`,
    'a x',
  )
  await go()
  const [first = 0, second = 0] = events
    .filter(({ kind }) => kind === 'step-started')
    .map(({ at }) => Date.parse(at))
  expect(Math.round((second - first) / 10_000)).toBe(9)
})
