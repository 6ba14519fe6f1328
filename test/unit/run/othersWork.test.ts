import { describe, expect, it } from 'vitest'
import type { Json, Step } from '../../../src/plan/step.ts'
import type { Event } from '../../../src/run/event.ts'
import { join } from '../../support/toy.ts'
import { bad, changingTo, effects, go, ok, planOf, scripted, setting, up } from './scripted.ts'

const joinA = join('a', [])
/** Somebody works on host b: the step must not be begun beside it. */
const step: Step = {
  ...joinA,
  requires: [{ fact: 'web.member', host: 'b', is: { busy: false }, withinSeconds: 600 }],
}
const busyUntil = (asked: number, after: () => void = () => undefined) => {
  let times = 0
  return scripted({
    show: (): Json => {
      times += 1
      if (times === asked) after()
      return { busy: times < asked }
    },
  })
}
const only = (events: readonly Event[]) => events.findLast(event => event.kind === 'step-failed')?.failure

describe('what others are about', () => {
  it('is waited for before a step is begun', async () => {
    const a = changingTo(up)
    const { run, events } = await go(planOf(step), setting({ a, b: busyUntil(5) }))
    expect(run.outcome).toBe('done')
    expect(effects(a)).toHaveLength(1)
    expect(events.map(one => one.kind)).toContain('waiting')
  })

  it('may do the step: then nothing is begun', async () => {
    let observed: Json = null
    const a = scripted({ show: () => observed })
    const b = busyUntil(5, () => {
      observed = up
    })
    const { run } = await go(planOf(step), setting({ a, b }))
    expect(run.outcome).toBe('done')
    expect(effects(a)).toEqual([])
  })

  it('is not waited for without end, and nothing is begun beside it', async () => {
    const a = scripted()
    const { run, events } = await go(planOf(step), setting({ a, b: busyUntil(Infinity) }))
    expect(run.outcome).toBe('failed')
    expect(effects(a)).toEqual([])
    expect(only(events)).toMatchObject({ why: 'diverged', seen: { busy: true } })
  })

  it('may be what a command in doubt has started: it is not begun again beside it', async () => {
    const a = scripted({ exec: () => bad(undefined, 'gone') })
    const b = scripted({ show: () => ({ busy: effects(a).length > 0 }) })
    const { run, events } = await go(planOf(step), setting({ a, b }))
    expect(run.outcome).toBe('in-doubt')
    expect(effects(a)).toHaveLength(1)
    expect(only(events)).toMatchObject({
      why: 'in-doubt',
      detail: expect.stringMatching(/^gone; .*b/) as string,
    })
  })
})

describe('a command that a person ended', () => {
  const aborted = { ...bad(undefined, 'ended by hand'), aborted: true } as const

  it('leaves its step in doubt at once, also where a resume was listening', async () => {
    const a = scripted({ exec: () => aborted })
    const first = await go(planOf(joinA), setting({ a }))
    expect(first.run.outcome).toBe('in-doubt')
    const past = first.events.slice(0, first.events.findIndex(event => event.kind === 'op-started') + 1)
    const b = scripted({ exec: () => aborted })
    const again = await go(planOf(joinA), setting({ a: b }), { past })
    expect(again.run.outcome).toBe('in-doubt')
    expect(effects(b)).toEqual(['attach R.web.join@a.1.0'])
  })

  it('is begun anew by the next resume, which has little to wait for where nothing else is at work', async () => {
    let observed: Json = null
    const a = scripted({
      show: () => observed,
      exec: (_, { attachOnly }) => {
        if (attachOnly) return { ...aborted, atOnce: true }
        observed = up
        return ok()
      },
    })
    const b = scripted({ show: () => ({ busy: false }) })
    const slow = { ...step, withinSeconds: 3000 }
    const first = await go(planOf(slow), setting({ a: scripted({ exec: () => aborted }), b }))
    const setup = setting({ a, b })
    const beganMs = setup.runtime.clock.now()
    const { run } = await go(planOf(slow), setup, { past: first.events })
    expect(run.outcome).toBe('done')
    expect(effects(a)).toEqual(['attach R.web.join@a.1.0', 'exec R.web.join@a.2.0'])
    expect(setup.runtime.clock.now() - beganMs).toBeLessThan(60_000)
  })
})
