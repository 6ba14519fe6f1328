import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import type { Step } from '../../../src/plan/step.ts'
import type { Event } from '../../../src/run/event.ts'
import { createVirtualClock } from '../../../src/simulator/clock.ts'
import { connectSimulator } from '../../../src/simulator/connect.ts'
import type { Simulator } from '../../../src/simulator/simulation.ts'
import { toySimulation, toyHost } from '../../support/toy.ts'
import { go, simulator as counter, step } from './counter.ts'
import { planOf } from './scripted.ts'

interface Kind {
  readonly isOpaque: boolean
  readonly isLong: boolean
  readonly isChained: boolean
  readonly host: string
  /** How many times it fails before it does its work. */
  readonly fails: number
}

const buildStep = ({ isOpaque, isLong, isChained, host }: Kind, i: number): Step =>
  step(`s${i}`, isChained && i > 0 ? [`s${i - 1}`] : [], {
    host,
    requires: [],
    goal: isOpaque ? [] : [{ fact: 'number', host, args: `s${i}`, is: 1 }],
    run: [{ exec: { argv: ['number', 'add', `s${i}`] }, timeoutSeconds: isLong ? 60 : 5 }],
    ...(isOpaque && { opaque: true, inDoubt: 'ask' }),
  })

const kind = fc.record<Kind>({
  isOpaque: fc.boolean(),
  isLong: fc.boolean(),
  isChained: fc.boolean(),
  host: fc.constantFrom('a', 'a', 'b'),
  fails: fc.constantFrom(0, 0, 0, 1, 2),
})

const failing = (fails: number): Kind => ({
  ...{ isOpaque: false, isLong: false, isChained: false },
  ...{ host: 'a', fails },
})
const then = (inDoubt: 'ask' | 'repeat', isChained: boolean): Kind => ({
  ...failing(0),
  isOpaque: inDoubt === 'ask',
  isChained,
})

it('whatever fails and wherever journals end, each command is done once, and a run comes to its end', async () => {
  await fc.assert(
    fc.property(
      fc.array(kind, { minLength: 1, maxLength: 8 }),
      fc.array(fc.tuple(fc.nat(40), fc.boolean()), { maxLength: 4 }),
      async (kinds, crashes) => {
        const plan = { ...planOf(...kinds.map(buildStep)), hosts: { a: toyHost('a'), b: toyHost('b') } }
        const simulation = toySimulation(['a', 'b'])
        const left = kinds.map(({ fails }) => fails)
        const simulator: Simulator = (line, ...rest) => {
          const [, verb, name = ''] = line.argv
          const i = Number(name.slice(1))
          if (verb === 'show' || !left[i]) return counter(line, ...rest)
          left[i] -= 1
          return { code: 3, stdout: '', stderr: 'not yet' }
        }
        const past: Event[] = []
        for (let parts = 0; parts < 40; parts++) {
          const [cut, isContinued] = crashes[parts] ?? [undefined, true]
          const continued = new Set(isContinued ? ['a', 'b'] : [])
          const clock = createVirtualClock(simulation.clockMs)
          const runtime = { clock, connect: connectSimulator(simulation, [simulator], clock) }
          const { run, events } = await go(plan, { simulation, runtime, past: [...past], continued })
          past.push(...events.slice(0, cut === undefined ? events.length : Math.max(cut, 1)))
          if (cut !== undefined) continue
          if (run.outcome === 'done') break
          // Nobody has to be asked, and there is always something to go on with.
          expect(run.outcome).toBe('failed')
        }
        for (const [i, { host }] of kinds.entries()) expect(simulation.hosts[host]?.state[`s${i}`]).toBe(1)
      },
    ),
    {
      numRuns: 300,
      // Killed right after a message whose first step then fails: those behind it waited for it, and it for them.
      examples: [
        [[failing(1), then('ask', true), then('ask', false)], [[2, false]]],
        [[failing(2), then('repeat', true), then('ask', true), then('repeat', false)], [[2, false]]],
      ],
    },
  )
})
