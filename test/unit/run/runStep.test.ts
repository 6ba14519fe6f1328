import { describe, expect, it } from 'vitest'
import { Unreachable } from '../../../src/hosts/session.ts'
import { CONFIRMATION_SCHEMA } from '../../../src/plan/questions.ts'
import type { Op, Step } from '../../../src/plan/step.ts'
import { isTransientError } from '../../../src/products/errorHints.ts'
import type { Event } from '../../../src/run/event.ts'
import type { StepRun } from '../../../src/run/fold.ts'
import type { Runtime } from '../../../src/run/runtime.ts'
import { join, upgrade } from '../../support/toy.ts'
import {
  bad,
  changingTo,
  effects,
  go,
  kinds,
  ok,
  planOf,
  type Played,
  refusing,
  type Script,
  scripted,
  setting,
  stopped,
  until,
  up,
} from './scripted.ts'

const joinA = join('a', [])
const [joinOp] = joinA.run
const only = ({ run }: Played): StepRun => {
  const [state] = run.steps.values()
  if (!state) throw new Error('the plan has no step')
  return state
}
/** Runs a plan of one step on host a, and returns how the step ended. */
const runOn = async (a: Script, step: Step, options?: Parameters<typeof go>[2]): Promise<StepRun> =>
  only(await go(planOf(step), setting({ a }), options))
const lost = (host: string): Unreachable => new Unreachable(host, 'lost', `${host} is gone`, 'wait')
const withOps = (changes: Partial<Step>, ...run: readonly Op[]): Step => ({ ...joinA, ...changes, run })
const exec = (...argv: string[]): Op => ({ exec: { argv }, timeoutSeconds: 30 })

describe('before anything is done', () => {
  it('does nothing when the goal could not be told, says why, and gives up in bounded time', async () => {
    const a = scripted({ show: () => undefined })
    const played = await go(planOf(joinA), setting({ a }))
    expect(effects(a)).toEqual([])
    expect(only(played)).toMatchObject({ state: 'failed', attempt: 0, touched: false })
    expect(only(played).failure).toMatchObject({
      why: 'unobservable',
      host: 'a',
      detail:
        'could not tell whether web.member@a is {"joined":true,"up":true}: the query exited with code 7 (curl: (7) refused)',
    })
  })

  it('does nothing when a part of the goal could not be told', async () => {
    const a = scripted({ show: () => null })
    const b = scripted({ show: () => undefined })
    const both = withOps({ goal: [...joinA.goal, ...join('b', []).goal] }, exec('x'))
    const played = await go(planOf(both, join('b', [both.id])), setting({ a, b }))
    expect([...effects(a), ...effects(b)]).toEqual([])
    expect(only(played).failure).toMatchObject({ why: 'unobservable', host: 'b' })
  })

  it('waits for a host that cannot tell just yet', async () => {
    let asked = 0
    const a = scripted({ show: () => (++asked < 3 ? undefined : up) })
    expect(await runOn(a, joinA)).toMatchObject({ state: 'done', how: 'already' })
    expect(effects(a)).toEqual([])
  })

  it('does nothing when the host cannot be reached, nor when a host it asks cannot', async () => {
    const a = scripted()
    const b = refusing(lost('b'))
    const step = withOps({ requires: [{ fact: 'web.member', host: 'b', is: up }] }, exec('x'))
    const played = await go(planOf(step, join('b', [step.id])), setting({ a, b }))
    expect(effects(a)).toEqual([])
    expect(only(played)).toMatchObject({
      state: 'failed',
      failure: { why: 'unreachable', host: 'b', help: 'wait' },
    })
  })

  it.each(['auth', 'sudo', 'hostkey'] as const)(
    'does not try again for half a minute when %s is refused',
    async reason => {
      const a = refusing(new Unreachable('a', reason, 'no', 'look'))
      expect((await runOn(a, joinA)).failure).toMatchObject({
        why: 'unreachable',
        detail: 'no',
      })
      expect(a.calls).toEqual(['connect'])
    },
  )

  it('asks what it requires just before, and not from what was read at the start', async () => {
    const a = scripted({ show: () => ({ joined: false, up: false }) })
    const played = await go(planOf(joinA), setting({ a }), { seen: { a: null } })
    expect(effects(a)).toEqual([])
    expect(only(played).failure).toMatchObject({
      why: 'diverged',
      seen: { joined: false, up: false },
      check: { is: null },
    })
  })

  it('sees that somebody else was faster', async () => {
    const a = scripted({ show: () => up })
    expect(await runOn(a, joinA, { seen: { a: null } })).toMatchObject({ how: 'already' })
    expect(effects(a)).toEqual([])
  })

  it('asks again what an earlier step on the host may have changed', async () => {
    const a = scripted({ show: () => ({ ...up, version: '2' }) })
    a.exec = ({ argv }) => {
      a.show = () => ({ ...up, version: argv[1] === 'upgrade' ? '2' : '1' })
      return ok()
    }
    const downgrade = withOps({ id: 'web.down@a', goal: [], requires: [] }, exec('web', 'down'))
    const plan = planOf(downgrade, upgrade('a', ['web.down@a']))
    const { run } = await go(plan, setting({ a }), { seen: { a: { ...up, version: '2' } } })
    expect(run.steps.get('web.upgrade@a')).toMatchObject({ state: 'done', how: 'changed' })
    expect(effects(a)).toHaveLength(3)
  })

  it('asks nobody when what was read at the start says that all is done', async () => {
    const a = scripted()
    expect(await runOn(a, joinA, { seen: { a: up } })).toMatchObject({ how: 'already' })
    expect(a.calls).toEqual([])
  })

  it('refuses a secret in argv: every user of the host could read it', async () => {
    const a = scripted()
    const step = withOps(
      {},
      { exec: { argv: ['web', { join: ['--pw=', { secret: 'env:PW' }] }] }, timeoutSeconds: 1 },
    )
    await expect(go(planOf(step), setting({ a }))).rejects.toThrow('a secret must not be passed in argv')
    expect(effects(a)).toEqual([])
  })

  it.each([
    ['secret', { secret: 'env:PW' }],
    ['file', { file: 'ca.pem', sha256: 'x' }],
  ] as const)('stops when a %s of the controller cannot be had', async (_, stdin) => {
    const a = scripted()
    const gone = (): never => {
      throw new Error('PW is not set')
    }
    const step = withOps({}, { exec: { argv: ['web'], stdin }, timeoutSeconds: 1 })
    const played = await go(planOf(step), setting({ a }, { secret: gone, file: gone }))
    expect(effects(a)).toEqual([])
    expect(only(played)).toMatchObject({
      state: 'failed',
      failure: { why: 'interrupted', detail: 'PW is not set' },
    })
    expect(played.run.outcome).toBe('failed')
  })

  it('stops when a late value could not be told', async () => {
    const a = scripted({ token: () => bad(1) })
    const played = await go(planOf(joinA), setting({ a }))
    expect(effects(a)).toEqual([])
    expect(only(played)).toMatchObject({
      state: 'failed',
      failure: {
        why: 'unobservable',
        detail:
          "web.token on a gave no value for 'token': the query's output was unexpected, and is hidden because it is secret",
      },
    })
  })
})

describe('an op that ends badly', () => {
  it('keeps the code and the last 15 lines, masked', async () => {
    const a = scripted({
      exec: (_, { onLine }) => {
        for (let i = 0; i < 40; i++) onLine(i % 2 ? 'out' : 'err', `line ${i} tok-12345-secret`)
        return bad(3)
      },
    })
    const played = await go(planOf(joinA), setting({ a }))
    expect(only(played)).toMatchObject({
      state: 'failed',
      failure: { why: 'exit', op: 0, code: 3, shown: 'web join <<< fact://web.token@a/token' },
    })
    const { failure } = only(played)
    expect(failure?.why === 'exit' && failure.lastLines).toHaveLength(15)
    expect(failure?.why === 'exit' && failure.lastLines.at(-1)).toBe('line 39 ‹masked›')
    expect(JSON.stringify(played.events)).not.toContain('tok-12345')
  })

  it('runs no later op, and starts anew under another name when resumed', async () => {
    const a = scripted({ exec: ({ argv }) => (argv[1] === 'two' ? bad(1) : ok()) })
    const plan = planOf(withOps({}, exec('web', 'one'), exec('web', 'two'), exec('web', 'three')))
    const setup = setting({ a })
    const first = await go(plan, setup)
    expect(effects(a)).toEqual(['exec R.web.join@a.1.0', 'exec R.web.join@a.1.1'])
    await go(plan, setup, { past: first.events })
    expect(effects(a).slice(2)).toEqual(['exec R.web.join@a.2.0', 'exec R.web.join@a.2.1'])
  })

  it('takes a line that says so for a failure although the code is 0, and does not call the op ended', async () => {
    const a = scripted({
      show: () => up,
      exec: (_, { onLine }) => {
        for (const line of ['INFO fine', 'FATA it broke', 'INFO done']) onLine('err', line)
        return ok()
      },
    })
    const step = withOps(
      { goal: [], requires: [] },
      { exec: { argv: ['web'] }, timeoutSeconds: 1, failsOn: '^FATA' },
    )
    const played = await go(planOf(step), setting({ a }))
    expect(only(played)).toMatchObject({
      state: 'failed',
      failure: {
        why: 'fatal-line',
        line: 'FATA it broke',
        lastLines: ['INFO fine', 'FATA it broke', 'INFO done'],
      },
    })
    expect(kinds(played.events)).not.toContain('op-ended')
    // Killed between the output and the failure: the resume must come to the same answer.
    const again = await go(planOf(step), setting({ a }), { past: until(played.events, 'output') })
    expect(only(again).failure).toMatchObject({ why: 'fatal-line' })
    expect(effects(a)).toEqual(['exec R.web.join@a.1.0', 'attach R.web.join@a.1.0'])
  })

  it('is repeated alone, with its values read anew, if it finds them outdated', async () => {
    const inputs: (string | undefined)[] = []
    const a = scripted({ exec: ({ stdin }) => (inputs.push(stdin) === 2 ? bad(75) : ok()) })
    a.show = () => (inputs.length < 3 ? null : up)
    a.token = () => ok(`token-${inputs.length}-secret`)
    const stdin = { fact: { fact: 'web.token', host: 'a' }, pick: 'token' }
    const step = withOps({}, exec('first'), {
      exec: { argv: ['web'], stdin },
      timeoutSeconds: 1,
      outdatedCode: 75,
    })
    const played = await go(planOf(step), setting({ a }))
    expect(only(played)).toMatchObject({ state: 'done', attempt: 1 })
    expect(inputs).toEqual([undefined, 'token-1-secret', 'token-2-secret'])
    expect(effects(a)).toEqual(['exec R.web.join@a.1.0', 'exec R.web.join@a.1.1', 'exec R.web.join@a.1.1-1'])

    // Killed during the repeat: the resume finds its job, and starts none.
    const b = scripted({ exec: (_, { job }) => (job.endsWith('-1') ? ((b.show = () => up), ok()) : bad(75)) })
    const past = played.events.slice(0, played.events.findLastIndex(({ kind }) => kind === 'op-started') + 1)
    expect(only(await go(planOf(step), setting({ a: b }), { past })).state).toBe('done')
    expect(effects(b)).toEqual(['attach R.web.join@a.1.1', 'attach R.web.join@a.1.1-1'])
  })

  it('fails if its values are outdated five times', async () => {
    const a = scripted({ exec: () => bad(75) })
    const step = withOps({}, { exec: { argv: ['web'] }, timeoutSeconds: 1, outdatedCode: 75 })
    expect((await runOn(a, step)).failure).toMatchObject({ why: 'exit', code: 75 })
    expect(effects(a)).toHaveLength(5)
  })

  it('is tried again as often as its step says', async () => {
    let calls = 0
    const a = scripted({ exec: () => (++calls < 3 ? bad(1) : ok()) })
    a.show = () => (calls < 3 ? null : up)
    const played = await go(planOf({ ...joinA, retries: 2 }), setting({ a }))
    expect(only(played)).toMatchObject({ state: 'done', attempt: 3, how: 'changed' })
    expect(effects(a)).toEqual(['exec R.web.join@a.1.0', 'exec R.web.join@a.2.0', 'exec R.web.join@a.3.0'])
    calls = -9
    const again = await go(planOf({ ...joinA, retries: 1 }), setting({ a }))
    expect(only(again)).toMatchObject({ state: 'failed', attempt: 2, failure: { why: 'exit' } })
  })

  it('is tried again, three times at most, if the swarm refused an update as out of sequence', async () => {
    let conflicts = 2
    let isUpdated = false
    const a = scripted({
      exec: (_, { onLine }) => {
        isUpdated = --conflicts < 0
        if (isUpdated) return ok()
        onLine('err', 'Error response from daemon: rpc error: code = Unknown desc = update out of sequence')
        return bad(1)
      },
    })
    a.show = () => (isUpdated ? up : null)
    const play = async (inDoubt: 'repeat' | 'ask') => {
      const given = setting({ a })
      const runtime = { ...given.runtime, isTransientError }
      return only(await go(planOf({ ...joinA, inDoubt }), { ...given, runtime }))
    }
    expect(await play('repeat')).toMatchObject({ state: 'done', attempt: 3 })
    ;[conflicts, isUpdated] = [99, false]
    expect(await play('repeat')).toMatchObject({ state: 'failed', attempt: 4 })
    expect(await play('ask')).toMatchObject({ state: 'failed', attempt: 1 })
  })

  it('looks at every line by itself', async () => {
    const a = scripted({
      exec: (_, { onLine }) => {
        onLine('out', 'no FATA here')
        return bad(9)
      },
    })
    const step = withOps({}, { exec: { argv: ['web'] }, timeoutSeconds: 1, failsOn: '^FATA' })
    expect((await runOn(a, step)).failure).toMatchObject({ why: 'exit', code: 9 })
  })

  it('ignores output that arrives after the command has ended', async () => {
    const a = scripted()
    a.exec = (_, { onLine }) => {
      setImmediate(() => {
        onLine('out', 'too late')
      })
      a.show = () => up
      return ok()
    }
    const played = await go(planOf(joinA, { ...joinA, id: 'again', needs: [joinA.id] }), setting({ a }))
    expect(played.run.outcome).toBe('done')
    expect(kinds(played.events)).not.toContain('output')
  })

  it('says what the disk said when a file could not be written', async () => {
    const a = scripted({ show: () => up, write: () => bad(1, 'No space left on device\n') })
    expect(only(await go(planOf(upgrade('a', [])), setting({ a }))).failure).toMatchObject({
      why: 'exit',
      op: 0,
      shown: 'write /etc/web.conf (mode 0644)',
      lastLines: ['No space left on device'],
    })
    expect(effects(a)).toEqual(['write /etc/web.conf'])
  })

  it('fails when all went well and the goal does not show, with what was seen instead', async () => {
    const a = scripted({ show: () => null })
    const played = await go(planOf(joinA), setting({ a }))
    expect(only(played).failure).toMatchObject({ why: 'goal-not-met', seen: null, afterSeconds: 60 })
    expect(played.events.filter(event => event.kind === 'waiting')).toHaveLength(1)
  })

  it('sees soon what came true, measured by how long that took', async () => {
    const a = scripted()
    const setup = setting({ a })
    const { clock } = setup.runtime
    const startedMs = clock.now()
    a.show = () => (clock.now() >= startedMs + 8_000 ? up : null)
    expect((await go(planOf(joinA), setup)).run.outcome).toBe('done')
    expect(clock.now() - startedMs).toBeLessThanOrEqual(9_500)
  })

  it('asks only for what is missing meanwhile, and at the end whether all checks hold together', async () => {
    const [a, b] = [scripted(), scripted({ show: () => up })]
    const setup = setting({ a, b })
    const { clock } = setup.runtime
    const startedMs = clock.now()
    const after = (ms: number): boolean => clock.now() >= startedMs + ms
    a.show = () => (after(8_000) ? up : null)
    // Away for a moment just when the other one comes.
    b.show = () => (after(7_000) && !after(12_000) ? null : up)
    const goal = ['a', 'b'].map(host => ({ fact: 'web.member', host, is: up }))
    expect((await go(planOf({ ...joinA, goal }), setup)).run.outcome).toBe('done')
    expect(after(12_000)).toBe(true)
    const looks = ({ calls }: typeof a): number => calls.filter(call => call === 'probe web show').length
    // Before the command and after it; when the other one was there; until it was back; and then both.
    expect(looks(b)).toBeLessThan(10)
    expect(looks(a)).toBeGreaterThan(8)
  })

  it('tells what is missing first, also when that changes while it asks for the last', async () => {
    const [a, b] = [scripted(), scripted()]
    const setup = setting({ a, b })
    const { clock } = setup.runtime
    const startedMs = clock.now()
    const after = (ms: number): boolean => clock.now() >= startedMs + ms
    a.show = () => (after(50_000) ? up : after(5_000) ? { joined: false } : null)
    b.show = () => (after(50_000) ? up : null)
    const goal = ['a', 'b'].map(host => ({ fact: 'web.member', host, is: up }))
    const { events } = await go(planOf({ ...joinA, goal }), setup)
    const told = events.flatMap(event => (event.kind === 'waiting' ? [[event.for.host, event.seen]] : []))
    expect(told).toEqual([
      ['a', null],
      ['a', { joined: false }],
    ])
  })

  it('does not try again while it waits when a login is refused: that can lock an account', async () => {
    const [a, b] = [scripted(), scripted()]
    const setup = setting({ a, b })
    a.exec = () => {
      b.show = () => {
        throw new Unreachable('b', 'auth', 'no', 'look')
      }
      return ok()
    }
    const goal = ['a', 'b'].map(host => ({ fact: 'web.member', host, is: up }))
    const played = await go(planOf({ ...joinA, goal }), setup)
    expect(only(played).failure).toMatchObject({ why: 'unreachable', host: 'b' })
    expect(b.calls.filter(call => call === 'probe web show').length).toBeLessThanOrEqual(3)
  })

  it('gives the goal its time also where the clock is put forward meanwhile', async () => {
    const a = scripted()
    const setup = setting({ a })
    const { clock } = setup.runtime
    const startedMs = clock.now()
    const isLater = (): boolean => clock.now() > startedMs + 20_000
    const put: Runtime['clock'] = {
      now: () => clock.now() + (isLater() ? 3_600_000 : 0),
      sleep: ms => clock.sleep(ms),
    }
    a.show = () => (clock.now() > startedMs + 40_000 ? up : null)
    const played = await go(planOf(joinA), { ...setup, runtime: { ...setup.runtime, clock: put } })
    expect(only(played)).toMatchObject({ state: 'done', how: 'changed' })
  })

  it('fails when the goal cannot be told afterwards, and is in doubt', async () => {
    const a = changingTo(undefined)
    expect(await runOn(a, joinA)).toMatchObject({
      state: 'in-doubt',
      failure: { why: 'unobservable', detail: expect.stringContaining('curl: (7) refused') as string },
    })
  })
})

describe('an op whose end nobody saw', () => {
  it('does not count as done when no goal can show it', async () => {
    const a = scripted({ exec: () => bad(undefined, 'the link died\n') })
    const step = withOps({ goal: [], requires: [], inDoubt: 'ask' }, exec('one'), exec('two'))
    expect(await runOn(a, step)).toMatchObject({
      state: 'in-doubt',
      failure: { why: 'in-doubt', op: 0, detail: 'the link died' },
    })
    expect(effects(a)).toEqual(['exec R.web.join@a.1.0'])
  })

  it('is repeated under a new name where that is allowed, a bounded number of times', async () => {
    const a = scripted({ exec: () => bad(undefined) })
    const step = withOps({ goal: [], requires: [] }, exec('one'))
    expect(await runOn(a, step)).toMatchObject({ state: 'in-doubt', attempt: 2 })
    expect(effects(a)).toEqual(['exec R.web.join@a.1.0', 'exec R.web.join@a.2.0'])
  })

  it('is not repeated beside a command that its host did not stop, nor by a resume', async () => {
    const a = scripted({ exec: () => ({ ...bad(undefined), atWork: true }) })
    const first = await go(planOf(joinA), setting({ a }))
    expect(only(first)).toMatchObject({ state: 'in-doubt', attempt: 1, open: 0 })
    expect((await runOn(a, joinA, { past: first.events })).state).toBe('in-doubt')
    expect(effects(a)).toEqual(['exec R.web.join@a.1.0', 'attach R.web.join@a.1.0'])
  })

  it('gives the effect its full time, and takes the goal for the answer', async () => {
    let shownAtMs = Number.POSITIVE_INFINITY
    const a = scripted()
    const setup = setting({ a })
    a.show = () => (setup.runtime.clock.now() >= shownAtMs ? up : null)
    a.exec = () => {
      shownAtMs = setup.runtime.clock.now() + 50_000
      return bad(undefined)
    }
    expect(only(await go(planOf(joinA), setup))).toMatchObject({ state: 'done', how: 'changed', attempt: 1 })
    expect(effects(a)).toEqual(['exec R.web.join@a.1.0'])
  })

  it('is not repeated while nobody can tell whether it did its work', async () => {
    const a = changingTo(undefined, bad(undefined))
    const step = { ...joinA, requires: [] }
    expect(await runOn(a, step)).toMatchObject({
      state: 'in-doubt',
      failure: { why: 'unobservable' },
    })
    expect(effects(a)).toEqual(['exec R.web.join@a.1.0'])
  })

  it('asks again what the step requires before it repeats', async () => {
    const a = changingTo({ joined: true, up: false }, bad(undefined))
    expect((await runOn(a, joinA)).failure).toMatchObject({
      why: 'diverged',
      check: { is: null },
    })
    expect(effects(a)).toHaveLength(1)
  })

  it('is in doubt when the host is gone in the middle', async () => {
    const a = scripted({
      exec: () => {
        throw lost('a')
      },
    })
    expect(await runOn(a, joinA)).toMatchObject({
      state: 'in-doubt',
      open: 0,
      failure: { why: 'unreachable' },
    })
  })

  it('is in doubt when its time limit struck: what it started may go on', async () => {
    const a = scripted({ exec: () => stopped })
    expect(await runOn(a, joinA)).toMatchObject({
      state: 'in-doubt',
      open: 0,
      failure: { why: 'timeout', afterSeconds: 30 },
    })
  })

  it('failed when the command itself ended with 124, as timeout(1) does', async () => {
    const a = scripted({ exec: () => bad(124) })
    expect(await runOn(a, joinA)).toMatchObject({
      state: 'failed',
      failure: { why: 'exit', code: 124 },
    })
  })
})

describe('a resume', () => {
  const killed = async (step: Step, at: Event['kind']): Promise<readonly Event[]> =>
    until((await go(planOf(step), setting({ a: scripted() }))).events, at)

  it('asks the host what became of the job, under the same name, and does not begin it', async () => {
    const a = changingTo(up)
    const played = await go(planOf(joinA), setting({ a }), { past: await killed(joinA, 'op-started') })
    expect(only(played)).toMatchObject({ state: 'done', how: 'changed', attempt: 1 })
    expect(effects(a)).toEqual(['attach R.web.join@a.1.0'])
  })

  it.each(['op-started', 'step-failed'] as const)(
    'of a step that must not be repeated stops when the host does not know the job (killed after %s)',
    async at => {
      const step: Step = { ...joinA, inDoubt: 'ask' }
      const first = await go(planOf(step), setting({ a: scripted({ exec: () => bad(undefined) }) }))
      const a = scripted({ exec: (_, { attachOnly }) => (attachOnly ? bad(undefined, 'no such job') : ok()) })
      const setup = setting({ a })
      const startedMs = setup.runtime.clock.now()
      const played = await go(planOf(step), setup, { past: until(first.events, at) })
      expect(only(played)).toMatchObject({
        state: 'in-doubt',
        failure: { why: 'in-doubt', detail: 'no such job' },
      })
      expect(effects(a)).toEqual(['attach R.web.join@a.1.0'])
      expect(setup.runtime.clock.now() - startedMs).toBeGreaterThanOrEqual(60_000)
      // And again: it stays in doubt for as long as nobody has looked.
      expect(only(await go(planOf(step), setup, { past: played.events })).state).toBe('in-doubt')
      expect(effects(a)).toEqual(['attach R.web.join@a.1.0', 'attach R.web.join@a.1.0'])
    },
  )

  it('of a step that may be repeated gives the goal its full time first', async () => {
    const a = scripted()
    const setup = setting({ a })
    const startedMs = setup.runtime.clock.now()
    let ranAtMs = 0
    a.show = () => (ranAtMs > 0 ? up : null)
    a.exec = (_, { attachOnly }) => {
      if (attachOnly) return bad(undefined)
      ranAtMs = setup.runtime.clock.now()
      return ok()
    }
    const played = await go(planOf(joinA), setup, { past: await killed(joinA, 'op-started') })
    expect(only(played)).toMatchObject({ state: 'done', attempt: 2 })
    expect(effects(a)).toEqual(['attach R.web.join@a.1.0', 'exec R.web.join@a.2.0'])
    expect(ranAtMs - startedMs).toBeGreaterThanOrEqual(60_000)
  })

  it('goes on after the ops that ended, and asks no requirement that they may have ended', async () => {
    const step = upgrade('a', [])
    const first = await go(planOf(step), setting({ a: scripted({ show: () => up }) }))
    const a = scripted()
    const setup = setting({ a })
    a.show = () => ({ joined: false })
    a.exec = () => {
      a.show = () => ({ ...up, version: '2' })
      return ok()
    }
    expect(only(await go(planOf(step), setup, { past: until(first.events, 'op-ended') }))).toMatchObject({
      state: 'done',
      attempt: 1,
    })
    expect(effects(a)).toEqual(['exec R.web.upgrade@a.1.1'])
  })

  it('writes a file again when nobody knows whether it was', async () => {
    const step = upgrade('a', [])
    const first = await go(planOf(step), setting({ a: scripted({ show: () => up }) }))
    const a = scripted({ show: () => up })
    await go(planOf(step), setting({ a }), { past: until(first.events, 'op-started') })
    expect(effects(a)).toEqual(['write /etc/web.conf', 'exec R.web.upgrade@a.1.1'])
  })

  it('does not say "already" of what it did itself', async () => {
    const a = scripted({ show: () => up })
    expect(await runOn(a, joinA, { past: await killed(joinA, 'op-started') })).toMatchObject({
      how: 'changed',
    })
    expect(await runOn(a, joinA, { past: await killed(joinA, 'step-started') })).toMatchObject({
      how: 'already',
    })
    const failed = await go(planOf(joinA), setting({ a: scripted({ exec: () => bad(1) }) }))
    expect(await runOn(a, joinA, { past: failed.events })).toMatchObject({ how: 'changed' })
    expect(effects(a)).toEqual([])
  })

  it('takes a job that its time limit stopped for one nobody saw the end of', async () => {
    const first = await go(planOf(joinA), setting({ a: scripted({ exec: () => stopped }) }))
    const a = scripted({ exec: () => stopped })
    const setup = setting({ a })
    const second = await go(planOf(joinA), setup, { past: first.events })
    expect(effects(a)).toEqual(['attach R.web.join@a.1.0', 'exec R.web.join@a.2.0'])
    expect(only(second)).toMatchObject({ state: 'in-doubt', failure: { why: 'timeout' } })
  })

  it('begins nothing when the goal of a step in doubt cannot be told, and asks only what became of its op', async () => {
    const past = await killed(joinA, 'op-started')
    for (const continued of [new Set<string>(), new Set(['a'])]) {
      const a = scripted({
        show: () => undefined,
        exec: (_, { attachOnly }) => (attachOnly ? bad(undefined, 'no such job') : ok()),
      })
      const played = await go(planOf(joinA), setting({ a }), { past, continued })
      expect(only(played)).toMatchObject({ state: 'in-doubt', open: 0, failure: { why: 'unobservable' } })
      expect(effects(a)).toEqual(['attach R.web.join@a.1.0'])
    }
  })

  it('waits for an op that is at work while nobody can tell its goal, as when it restarts what answers', async () => {
    const a = scripted({ show: () => undefined })
    const setup = setting({ a })
    a.exec = async () => {
      await setup.runtime.clock.sleep(600_000)
      a.show = () => up
      return ok()
    }
    const played = await go(planOf(joinA), setup, { past: await killed(joinA, 'op-started') })
    expect(effects(a)).toEqual(['attach R.web.join@a.1.0'])
    expect(only(played)).toMatchObject({ state: 'done', how: 'changed', attempt: 1 })
  })

  it('takes the goal for the answer where the host of a long command is gone', async () => {
    const step = withOps({}, { exec: { argv: ['long'] }, timeoutSeconds: 600, on: 'b' })
    const plan = { ...planOf(step), hosts: planOf(step, join('b', [])).hosts }
    const past = until((await go(plan, setting({ a: scripted(), b: scripted() }))).events, 'op-started')
    const b = refusing(lost('b'))
    const played = await go(plan, setting({ a: scripted({ show: () => up }), b }), { past })
    expect(only(played)).toMatchObject({ state: 'done', how: 'changed' })
  })

  it('does not call a step done either where its host does not come to an end', async () => {
    const step = withOps({}, { exec: { argv: ['long'] }, timeoutSeconds: 600 })
    const a = scripted({ show: () => up, exec: () => ({ ...bad(undefined), atWork: true }) })
    const played = await go(planOf(step), setting({ a }), { past: await killed(step, 'op-started') })
    expect(only(played)).toMatchObject({ state: 'in-doubt', open: 0 })
  })

  it('does not call a step done while its host is still at it, and then does the rest of it', async () => {
    const step = withOps({}, { exec: { argv: ['long'] }, timeoutSeconds: 600 }, exec('after'))
    const past = await killed(step, 'op-started')
    for (const ended of [ok(), bad(1), bad(undefined, 'no such job')]) {
      const isWell = ended.code === 0
      const a = scripted({ show: () => up })
      const setup = setting({ a })
      a.exec = async () => {
        if (ended.code !== undefined) await setup.runtime.clock.sleep(60_000)
        return ended
      }
      const startedMs = setup.runtime.clock.now()
      const seen = { a: up }
      const played = await go(planOf(step), setup, { past, seen, continued: new Set(['a']) })
      expect(only(played)).toMatchObject({ state: 'done', how: 'changed' })
      expect(effects(a)).toEqual(['attach R.web.join@a.1.0', ...(isWell ? ['exec R.web.join@a.1.1'] : [])])
      if (isWell) expect(setup.runtime.clock.now() - startedMs).toBeGreaterThanOrEqual(60_000)
    }
  })

  it('writes no file while the goal cannot be told', async () => {
    const step = upgrade('a', [])
    const first = await go(planOf(step), setting({ a: scripted({ show: () => up }) }))
    const a = scripted({ show: () => undefined })
    await go(planOf(step), setting({ a }), { past: until(first.events, 'op-started') })
    expect(effects(a)).toEqual([])
  })
})

describe('a resume on a host that nobody else held meanwhile', () => {
  const continued = new Set(['a'])
  const others = { fact: 'web.member', host: 'b', is: { up: true } }
  const step: Step = { ...join('a', []), requires: [others], inDoubt: 'ask' }
  const plan = { ...planOf(step), hosts: planOf(step, join('b', [])).hosts }

  /** The controller died between the intent and the message; then `b` is as is said. */
  const resumed = async (isUp: boolean, hosts = continued) => {
    const b = scripted({ show: () => ({ joined: true, up: true }) })
    const a = scripted()
    const setup = setting({ a, b })
    const { events } = await go(plan, setup)
    const past = until(events, 'op-started')
    a.calls.length = 0
    a.show = () => (a.calls.some(call => call.startsWith('exec')) ? { joined: true, up: true } : null)
    a.exec = (_, { attachOnly }) => (attachOnly ? bad(undefined, 'no such job') : ok())
    b.show = () => ({ joined: true, up: isUp })
    return { played: await go(plan, setup, { past, continued: hosts }), a }
  }

  it('begins what the host does not know, under its old name', async () => {
    const { played, a } = await resumed(true)
    expect(effects(a)).toEqual([`exec R.${step.id}.1.0`])
    expect(played.run.outcome).toBe('done')
  })

  it('begins nothing on a host that may have forgotten the job, although another host has not', async () => {
    const { played, a } = await resumed(true, new Set(['b']))
    expect(effects(a)).toEqual([`attach R.${step.id}.1.0`])
    expect(played.run.outcome).toBe('in-doubt')
  })

  it('only attaches to the job, and stays in doubt, when the step’s requirements no longer hold', async () => {
    const { played, a } = await resumed(false)
    expect(effects(a)).toEqual([`attach R.${step.id}.1.0`])
    expect(played.run.outcome).toBe('in-doubt')
  })
})

describe('a resume in the middle of what was waited for before it began', () => {
  const apart = { joined: false }
  const step = withOps(
    { inDoubt: 'ask', requires: [] },
    { await: [{ fact: 'web.member', host: 'a', is: apart }], withinSeconds: 600 },
    exec('join'),
  )
  /** The controller died while the host was at it; what the op has changed already is not as it was waited for. */
  const resumed = async (known: boolean, observed: object) => {
    const before = await go(planOf(step), setting({ a: scripted({ show: () => apart }) }))
    const a = scripted({ show: () => ({ ...observed }) })
    const setup = setting({ a })
    a.exec = (_, { attachOnly }) => {
      if (!known && attachOnly) return bad(undefined, 'no such job')
      a.show = () => up
      return ok()
    }
    const past = until(before.events, 'op-started')
    const startedMs = setup.runtime.clock.now()
    const played = await go(planOf(step), setup, { past, continued: new Set(['a']) })
    return { played, a, tookMs: setup.runtime.clock.now() - startedMs }
  }

  it('asks at once what became of the op, and does not wait for the same again', async () => {
    const { played, a, tookMs } = await resumed(true, { joined: true, up: false })
    expect(effects(a)).toEqual([`attach R.${step.id}.1.1`])
    expect(only(played)).toMatchObject({ state: 'done', how: 'changed', attempt: 1 })
    expect(tookMs).toBeLessThan(10_000)
  })

  it('begins what the host does not know only where it is still so', async () => {
    const gone = await resumed(false, { joined: true, up: false })
    expect(effects(gone.a)).toEqual([`attach R.${step.id}.1.1`])
    expect(only(gone.played).state).toBe('in-doubt')
    const still = await resumed(false, apart)
    expect(effects(still.a)).toEqual([`exec R.${step.id}.1.1`])
    expect(only(still.played).state).toBe('done')
  })
})

describe('a question to a person', () => {
  const asking = withOps({}, { ask: 'is the site dead?', answer: true }, joinOp ?? exec('x'))

  it('stops the step when nobody answers', async () => {
    const a = scripted()
    expect(await runOn(a, asking)).toMatchObject({
      state: 'failed',
      failure: {
        why: 'interrupted',
        detail: 'nobody is there',
        help: 'resume the run in a terminal, or with --answer yes or --answer no',
      },
    })
    expect(effects(a)).toEqual([])
  })

  it('keeps a skip if the controller dies right after it', async () => {
    const a = scripted()
    const plan = planOf({ ...asking, kind: 'step.command' })
    const first = await go(plan, setting({ a }, { ask: () => Promise.resolve({ by: 'jo', answer: 'skip' }) }))
    const resumed = await go(plan, setting({ a }), { past: until(first.events, 'answered') })
    expect(only(resumed)).toMatchObject({ state: 'done', how: 'already', skipped: true })
    expect(effects(a)).toEqual([])
  })

  it('reads again what a confirmed step requires, since the answer may have taken long', async () => {
    const a = scripted()
    const step = withOps({}, { ask: 'go?', answer: CONFIRMATION_SCHEMA }, exec('x'))
    const ask = () => {
      a.show = () => ({ joined: false, up: false })
      return Promise.resolve({ by: 'jo', answer: 'yes' })
    }
    const played = await go(planOf(step), setting({ a }, { ask }))
    expect(effects(a)).toEqual([])
    expect(only(played).failure).toMatchObject({ why: 'diverged' })
  })

  it('stops the step when the answer is no, and is asked again on resume', async () => {
    const a = scripted()
    const no = setting({ a }, { ask: () => Promise.resolve({ by: 'jo', answer: false }) })
    const first = await go(planOf(asking), no)
    expect(only(first)).toMatchObject({
      state: 'failed',
      failure: { why: 'interrupted', detail: 'jo said no to: is the site dead?' },
    })
    const killedThere = await go(planOf(asking), no, { past: until(first.events, 'answered') })
    expect(only(killedThere).state).toBe('failed')
    expect(effects(a)).toEqual([])
  })

  it('is not asked again when it was answered, but what the step requires is', async () => {
    const asked: string[] = []
    const setup = setting(
      { a: scripted({ exec: () => bad(1) }) },
      {
        ask: question => {
          asked.push(question)
          return Promise.resolve({ by: 'jo', answer: true })
        },
      },
    )
    const first = await go(planOf(asking), setup)
    expect(first.events.find(event => event.kind === 'answered')).toMatchObject({
      op: 0,
      by: 'jo',
      answer: true,
    })
    await go(planOf(asking), setup, { past: until(first.events, 'answered') })
    expect(asked).toEqual(['is the site dead?'])
    const a = scripted({ show: () => ({ joined: false }) })
    const moved = await go(planOf(asking), setting({ a }), { past: until(first.events, 'answered') })
    expect(only(moved).failure).toMatchObject({ why: 'diverged' })
  })
})

describe('waiting in the middle', () => {
  it('is the last look at a goal that it waited for', async () => {
    const a = changingTo(up)
    const step = withOps({}, exec('x'), {
      await: [{ fact: 'web.member', host: 'a', is: up }],
      withinSeconds: 20,
    })
    expect(await runOn(a, step)).toMatchObject({ state: 'done' })
    const [last, ...before] = a.calls.toReversed()
    expect(last).toMatch(/^probe /)
    expect(before[0]).toMatch(/^exec /)
  })

  it('is done anew on resume where nothing but a question came after it', async () => {
    const apart = { joined: false }
    const step = withOps(
      { requires: [] },
      { await: [{ fact: 'web.member', host: 'a', is: apart }], withinSeconds: 20 },
      { ask: 'go on?', answer: true },
      exec('x'),
    )
    const ask: Runtime['ask'] = () => Promise.resolve({ by: 'jo', answer: true })
    const first = await go(planOf(step), setting({ a: scripted({ show: () => apart }) }, { ask }))
    const a = scripted()
    const played = await go(planOf(step), setting({ a }, { ask }), { past: until(first.events, 'answered') })
    expect(only(played).failure).toMatchObject({ why: 'goal-not-met' })
    expect(effects(a)).toEqual([])
  })

  it('ends when its time is over, and runs nothing after it', async () => {
    const a = scripted()
    const step = withOps(
      {},
      { await: [{ fact: 'web.member', host: 'a', is: up }], withinSeconds: 20 },
      exec('x'),
    )
    expect((await runOn(a, step)).failure).toMatchObject({
      why: 'goal-not-met',
      afterSeconds: 20,
    })
    expect(effects(a)).toEqual([])
  })
})
