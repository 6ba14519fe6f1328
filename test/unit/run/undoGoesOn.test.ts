import { describe, expect, it } from 'vitest'
import type { Step } from '../../../src/plan/step.ts'
import { planRollback } from '../../../src/run/undo.ts'
import { commandStep, failingOn, go, planOf, type Played } from './scripted.ts'

const HOSTS = ['a', 'b', 'c']

const buildStep = (name: string, host: string, more: Partial<Step>): Step => ({
  ...commandStep(name, host, []),
  id: `web.${name}@${host}`,
  kind: `web.${name}`,
  section: 'Web',
  undo: { goal: [], run: [{ exec: { argv: ['undo', name] }, timeoutSeconds: 600 }], withinSeconds: 0 },
  ...more,
})

/** Runs step one on all hosts, then step two, and returns the plan that undoes them. */
async function planUndo(more: Partial<Step> = {}) {
  const steps = ['one', 'two'].flatMap(name => HOSTS.map(host => buildStep(name, host, more)))
  const plan = planOf(...steps.map((step, i) => ({ ...step, needs: steps.slice(0, i).map(({ id }) => id) })))
  const { run, events } = await go(plan, failingOn())
  return planRollback(plan, run, events).plan
}

const listStarted = ({ events }: Played, from = 0): readonly string[] =>
  events
    .slice(from)
    .flatMap(event => (event.kind === 'step-started' ? event.step.replace('undo:web.', '') : []))

describe('a rollback whose undo fails on one host', () => {
  it('goes on for the other hosts in its order, and leaves the earlier steps of that host', async () => {
    const played = await go(await planUndo(), failingOn('b'))
    expect(listStarted(played)).toEqual(['two@c', 'two@b', 'two@a', 'one@c', 'one@a'])
    expect(played.run.outcome).toBe('failed')
  })

  it('is finished by a resume, in the order of each host', async () => {
    const plan = await planUndo()
    const first = await go(plan, failingOn('c', 'b'))
    const second = await go(plan, failingOn('c'), { past: first.events })
    expect(listStarted(second, first.events.length)).toEqual(['two@c', 'two@b', 'one@b'])
    expect((await go(plan, failingOn(), { past: second.events })).run.outcome).toBe('done')
  })

  it('goes on if the members of a group only take turns', async () => {
    const plan = await planUndo({ risk: 'interrupts', lane: 'move', within: ['move'] })
    expect(listStarted(await go(plan, failingOn('b')))).toContain('one@a')
  })

  it('stops if the step restarts a whole cluster from one host', async () => {
    const plan = await planUndo({ risk: 'interrupts', lane: 'installer' })
    expect(listStarted(await go(plan, failingOn('b')))).toEqual(['two@c', 'two@b'])
  })

  it('stops if the step takes down the members of a group one at a time, since the failed one may be down', async () => {
    const plan = await planUndo({ risk: 'interrupts', interrupts: ['the web servers, one at a time'] })
    expect(listStarted(await go(plan, failingOn('b')))).toEqual(['two@c', 'two@b'])
  })
})
