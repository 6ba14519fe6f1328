import { describe, expect, it } from 'vitest'
import { sortByDependencies } from '../../../src/plan/order.ts'
import type { Json, Plan, Step } from '../../../src/plan/step.ts'
import { planWithoutHosts } from '../../../src/plan/without.ts'
import { toyPlan } from '../../support/toy.ts'

const joined: Json = { joined: true, up: true, version: '2' }
const observe = (...names: readonly string[]) =>
  new Map(names.map((name): [string, Json] => [`web.member@${name}`, joined]))

function left(plan: Plan): readonly string[] {
  return (plan.without?.left ?? []).map(({ step, why }) => `${step}: ${why}`)
}

describe('a plan without a host', () => {
  const plan = toyPlan(['a', 'b', 'c'])

  it('is the same plan when none is named', () => {
    expect(planWithoutHosts(plan, [], new Map()).plan).toBe(plan)
  })

  it('leaves out its steps, and lets the others pass where only order made them wait', () => {
    const { plan: part, endangered } = planWithoutHosts(plan, ['b'], new Map())
    expect(left(part)).toEqual(['web.join@b: runs on b', 'web.upgrade@b: runs on b'])
    expect(part.steps.find(step => step.id === 'web.join@c')?.needs).toEqual(['web.join@a'])
    expect(endangered).toEqual([])
    expect(() => sortByDependencies(part.steps)).not.toThrow()
  })

  it('keeps the voters of the whole', () => {
    expect(planWithoutHosts(plan, ['b'], new Map()).plan.quorums).toEqual(plan.quorums)
  })

  it('is refused where a group that would change could have no majority', () => {
    expect(planWithoutHosts(plan, ['b', 'c'], new Map()).endangered).toEqual([
      { quorum: 'web', up: 1, voters: 3, step: 'web.join@a' },
    ])
    // What holds already changes nothing.
    expect(planWithoutHosts(plan, ['b', 'c'], observe('a')).endangered).toEqual([])
  })

  it('leaves out the same with a barrier between, whatever host that names', () => {
    const whole = toyPlan(['a', 'b', 'c'])
    const joins = whole.steps.slice(0, 3)
    const barrier = (host: string): Step => ({
      ...(joins[0] as Step),
      id: 'all',
      host,
      needs: joins.map(step => step.id),
      requires: [],
      goal: [],
      run: [],
      barrier: true,
    })
    const between = (host: string): Plan => ({
      ...whole,
      steps: [...joins, barrier(host), ...whole.steps.slice(3).map(step => ({ ...step, needs: ['all'] }))],
    })
    const ids = (plan: Plan): readonly string[] => plan.steps.flatMap(step => (step.barrier ? [] : [step.id]))
    for (const host of ['a', 'b'])
      for (const seen of [new Map<string, Json>(), new Map([['web.member@c', joined]])])
        for (const out of [['b'], ['a', 'b'], ['a', 'b', 'c']]) {
          const [plain, made] = [
            planWithoutHosts(whole, out, seen).plan,
            planWithoutHosts(between(host), out, seen).plan,
          ]
          expect(left(made)).toEqual(left(plain))
          expect(ids(made)).toEqual(ids(plain))
          expect(() => sortByDependencies(made.steps)).not.toThrow()
        }
  })

  it('leaves out what a barrier lets wait for a step that is left out', () => {
    const [first, ...joins] = toyPlan(['a', 'b', 'c']).steps.slice(0, 3)
    if (first === undefined) throw new Error('no step')
    const only = { ...first, id: 'web.settle@a', host: 'a' }
    const all: Step = { ...only, id: 'all', needs: [only.id], requires: [], goal: [], run: [], barrier: true }
    const steps = [only, all, ...joins.map(step => ({ ...step, needs: ['all'] }))]
    const { plan: part } = planWithoutHosts({ ...plan, steps }, ['a'], new Map())
    expect(left(part)).toEqual([
      'web.settle@a: runs on a',
      'web.join@b: needs web.settle@a',
      'web.join@c: needs web.settle@a',
    ])
  })

  const extra = (more: Partial<Step>): Plan => {
    const [step] = plan.steps
    if (!step) throw new Error('no step')
    const one: Step = {
      ...step,
      id: 'web.settle@a',
      kind: 'web.settle',
      host: 'a',
      goal: [],
      requires: [],
      run: [],
      ...more,
    }
    return { ...plan, steps: [...plan.steps, one] }
  }

  it.each<[string, Partial<Step>, string]>([
    ['asks it', { requires: [{ fact: 'web.member', host: 'b', is: null }] }, 'asks about b (web.member)'],
    [
      'asks another about it',
      { goal: [{ fact: 'web.list', host: 'a', args: { name: 'b' }, is: { up: true } }] },
      'asks about b (web.list)',
    ],
    [
      'wants it in a list',
      { goal: [{ fact: 'web.list', host: 'a', is: { b: 'up' } }] },
      'asks about b (web.list)',
    ],
    [
      'waits for it',
      { run: [{ await: [{ fact: 'web.member', host: 'b', is: {} }], withinSeconds: 1 }] },
      'asks about b (web.member)',
    ],
    ['has an op there', { run: [{ write: '/x', content: '', mode: '0644', on: 'b' }] }, 'runs on b'],
    [
      'needs a late value from it',
      {
        run: [
          {
            exec: {
              argv: ['x'],
              stdin: { join: ['t=', { fact: { fact: 'web.token', host: 'b' }, pick: 't' }] },
            },
            timeoutSeconds: 1,
          },
        ],
      },
      'runs on b',
    ],
    ['needs the only step that does it', { needs: ['web.first@b'] }, 'needs web.first@b'],
  ])('leaves out a step that %s', (_, more, why) => {
    const made = extra({ needs: [], ...more })
    const [step] = plan.steps
    const first: Step = { ...(step as Step), id: 'web.first@b', kind: 'web.first', host: 'b', needs: [] }
    const { plan: part } = planWithoutHosts({ ...made, steps: [first, ...made.steps] }, ['b'], new Map())
    expect(left(part)).toContain(`web.settle@a: ${why}`)
  })

  it('keeps what needs a step whose end is known to hold, though its host is out', () => {
    const made = extra({ needs: ['web.first@b'] })
    const [step] = plan.steps
    const first: Step = {
      ...(step as Step),
      id: 'web.first@b',
      kind: 'web.first',
      host: 'b',
      needs: [],
      goal: [{ fact: 'web.member', host: 'a', is: { up: true } }],
    }
    const { plan: part } = planWithoutHosts({ ...made, steps: [first, ...made.steps] }, ['b'], observe('a'))
    expect(part.steps.map(one => one.id)).toContain('web.settle@a')
    expect(part.steps.map(one => one.id)).not.toContain('web.first@b')
  })

  it('leaves out what comes after a step that holds, where what comes before that one is left undone', () => {
    const [step] = plan.steps as readonly [Step]
    const goal = [{ fact: 'web.member', host: 'b', is: { up: true } }]
    const undone: Step = { ...step, id: 'web.first@b', kind: 'web.first', host: 'b', needs: [], goal }
    const holding: Step = { ...step, needs: [undone.id] }
    const made = extra({ needs: [step.id] }).steps.filter(one => one.id === 'web.settle@a')
    const { plan: part } = planWithoutHosts(
      { ...plan, steps: [undone, holding, ...made] },
      ['b'],
      observe('a'),
    )
    expect(left(part)).toEqual(['web.first@b: runs on b', 'web.settle@a: needs web.first@b'])
  })

  it('knows a voter by the name that only its group gives it', () => {
    const quorum = plan.quorums[0]
    if (!quorum) throw new Error('no quorum')
    const named: Plan = {
      ...extra({ goal: [{ fact: 'web.list', host: 'a', is: { ids: ['id-a', 'id-b', 'id-c'] } }], needs: [] }),
      quorums: [
        {
          ...quorum,
          voters: quorum.voters.map(voter => ({
            ...voter,
            member: { ...voter.member, is: { [`id-${voter.name}`]: {}, member: true } },
          })),
        },
      ],
    }
    expect(left(planWithoutHosts(named, ['b'], new Map()).plan)).toContain(
      'web.settle@a: asks about id-b (web.list)',
    )
  })
})
