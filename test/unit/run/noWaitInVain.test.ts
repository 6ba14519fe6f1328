import { describe, expect, it } from 'vitest'
import type { Gone } from '../../../src/plan/exit.ts'
import type { Fact } from '../../../src/plan/fact.ts'
import type { Json, Step } from '../../../src/plan/step.ts'
import { join, member, toyFacts } from '../../support/toy.ts'
import { bad, effects, go, ok, planOf, type Script, scripted, setting, up } from './scripted.ts'

const joinA: Step = { ...join('a', []), withinSeconds: 600 }
const withMember = (changes: Partial<Fact>) => ({
  facts: new Map([...toyFacts, [member.name, { ...member, ...changes }]]),
})

/** Runs one step, and returns the run with its duration on the virtual clock. */
async function time(step: Step, setup: ReturnType<typeof setting>, options: Parameters<typeof go>[2] = {}) {
  const beganMs = setup.runtime.clock.now()
  const played = await go(planOf(step), setup, options)
  return { ...played, seconds: (setup.runtime.clock.now() - beganMs) / 1000 }
}

/** A host that becomes a member by the command with this number, counted from 1. Earlier ones end with `code`. */
function joinsAt(command: number, code: number | undefined): Script {
  const host: Script = scripted({
    show: () => (effects(host).length >= command ? up : null),
    exec: () => (effects(host).length > 1 ? ok() : bad(code)),
  })
  return host
}

describe('an answer that cannot turn into the goal by itself', () => {
  const locking = withMember({
    findDeadEnd: (check, facts) =>
      JSON.stringify(facts.get(`web.member@${check.host}`)).includes('locked') ? 'it needs a key' : undefined,
  })

  const afterCommand = (show: () => Json): Script => {
    const host: Script = scripted({ show: () => (effects(host).length > 0 ? show() : null) })
    return host
  }

  it('ends the wait within seconds, and is named', async () => {
    const a = afterCommand(() => ({ locked: true }))
    const { run, seconds } = await time(joinA, setting({ a }, locking))
    expect(run.steps.get(joinA.id)?.failure).toMatchObject({ why: 'goal-not-met', reason: 'it needs a key' })
    expect(seconds).toBeLessThan(20)
  })

  it('ends the wait although another check is the last one', async () => {
    const hosts = { a: afterCommand(() => ({ locked: true })), b: scripted() }
    const step = { ...joinA, goal: [...joinA.goal, ...join('b', []).goal] }
    expect((await time(step, setting(hosts, locking))).seconds).toBeLessThan(20)
  })

  it('does not count if it is gone a moment later', async () => {
    let asked = 0
    const a = afterCommand(() => (++asked < 5 ? { locked: true } : asked < 60 ? null : up))
    expect((await time(joinA, setting({ a }, locking))).run.outcome).toBe('done')
  })
})

it('does not wait for a goal while the commands that bring it about are still to come', async () => {
  const exec = { exec: { argv: ['web', 'check'] }, timeoutSeconds: 30 }
  const a = joinsAt(3, undefined)
  const { run, seconds } = await time({ ...joinA, run: [exec, ...joinA.run] }, setting({ a }))
  expect(run.outcome).toBe('done')
  expect(seconds).toBeLessThan(60)
})

it('does not give a step the time to come true by itself again when it is resumed', async () => {
  const step: Step = { ...joinA, mayFollow: { checks: joinA.goal, hosts: ['a'] } }
  const setup = setting({ a: joinsAt(2, 1) })
  const first = await time(step, setup)
  const { run, seconds } = await time(step, setup, { past: first.events })
  expect(run.outcome).toBe('done')
  expect(seconds).toBeLessThan(5)
})

describe('a long command that its host has lost', () => {
  const step: Step = {
    ...joinA,
    withinSeconds: 900,
    run: [{ exec: { argv: ['web', 'join'] }, timeoutSeconds: 3600 }],
  }

  function loseFirstCommand(gone: Gone): Script {
    const host: Script = scripted({
      show: () => (effects(host).length > 1 ? up : null),
      exec: () => (effects(host).length > 1 ? ok() : { ...bad(undefined), gone }),
    })
    return host
  }

  it.each([
    ['is repeated once the services have had their time to start', { upSeconds: 20 }, 160],
    ['is repeated almost at once if the reboot was long ago', { upSeconds: 600 }, 30],
    ['keeps its time without a reboot, since a container of it may be at work', {}, 900],
  ])('%s', async (_, gone, expectedSeconds) => {
    const { run, seconds } = await time(step, setting({ a: loseFirstCommand(gone) }))
    expect([run.outcome, Math.round(seconds)]).toEqual(['done', expectedSeconds])
  })

  it('is not repeated if that is unsafe, and a person is asked without the long wait', async () => {
    const a = loseFirstCommand({ upSeconds: 600 })
    const { run, seconds } = await time({ ...step, inDoubt: 'ask' }, setting({ a }))
    expect([run.steps.get(step.id)?.state, effects(a).length, Math.round(seconds)]).toEqual([
      'in-doubt',
      1,
      30,
    ])
  })

  it('keeps its time if it has begun an irreversible change of other hosts', async () => {
    const upgrade: Step = { ...step, risk: 'irreversible', goal: [...step.goal, ...join('b', []).goal] }
    const hosts = { a: loseFirstCommand({ upSeconds: 600 }), b: scripted({ show: () => up }) }
    expect((await time(upgrade, setting(hosts))).seconds).toBeGreaterThanOrEqual(900)
  })

  it('is not taken to be at work in the programs that the host has started anew', async () => {
    const idle = { fact: 'web.member', host: 'a', is: null, withinSeconds: 900 }
    const a = loseFirstCommand({ upSeconds: 600 })
    a.show = () => (effects(a).length > 0 ? { busy: true } : null)
    const { run, seconds } = await time({ ...step, requires: [idle] }, setting({ a }))
    expect([run.steps.get(step.id)?.state, effects(a).length, Math.round(seconds)]).toEqual([
      'in-doubt',
      1,
      30,
    ])
  })
})

describe('a helper that outlives the command of its step', () => {
  const idle = { fact: 'web.member', host: 'b', is: { busy: false }, withinSeconds: 600 }
  const step: Step = {
    ...joinA,
    requires: [idle],
    run: [{ exec: { argv: ['web', 'join'] }, timeoutSeconds: 900 }],
  }

  function startHelper(code: number | undefined, busyPolls: number) {
    const a = joinsAt(1, code)
    const b = scripted({ show: () => ({ busy: effects(a).length > 0 && busyPolls-- > 0 }) })
    return { setup: setting({ a, b }, withMember({ showsWork: true })), isBusy: () => busyPolls >= 0 }
  }

  it('is waited for by a resume, although the goal holds', async () => {
    const { setup, isBusy } = startHelper(1, 20)
    const first = await time(step, setup)
    const { run } = await time(step, setup, { past: first.events })
    expect([first.run.outcome, run.outcome, isBusy()]).toEqual(['failed', 'done', false])
  })

  it('is waited for after a command whose end nobody saw', async () => {
    const { setup, isBusy } = startHelper(undefined, 20)
    expect([(await time(step, setup)).run.outcome, isBusy()]).toEqual(['done', false])
  })

  it('is waited for by a resume that learns only now that the command has failed', async () => {
    const { setup, isBusy } = startHelper(1, 20)
    const { events } = await time(step, setup)
    Object.assign(setup.hosts['a'] ?? {}, { exec: () => bad(1) })
    const past = events.slice(0, events.findIndex(({ kind }) => kind === 'op-started') + 1)
    expect([(await time(step, setup, { past })).run.outcome, isBusy()]).toEqual(['done', false])
  })

  it('fails the resume if it never ends', async () => {
    const { setup } = startHelper(1, Infinity)
    const { run } = await time(step, setup, { past: (await time(step, setup)).events })
    expect(run.steps.get(step.id)?.failure).toMatchObject({ why: 'diverged', seen: { busy: true } })
  })
})
