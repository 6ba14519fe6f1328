import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { compilePlan, collectFindings, listRequiredFacts } from '../../../src/compile/compile.ts'
import type { Product } from '../../../src/compile/product.ts'
import { canonicalJson, digest } from '../../../src/plan/canonical.ts'
import type { Json, Step } from '../../../src/plan/step.ts'
import type { Topology } from '../../../src/playbook/topology.ts'
import { join, member, toyHost } from '../../support/toy.ts'

const topology = {
  name: 'site',
  hosts: { b: toyHost('b'), a: toyHost('a') },
  roles: {},
} as unknown as Topology
const step = (id: string, ...needs: readonly string[]): Step => ({ ...join('a', needs), id })
const product = (name: string, changes: Partial<Product> = {}): Product => ({
  name,
  wanted: () => true,
  facts: [],
  listPlanningQueries: () => [],
  planners: { converge: ({ after }) => [step(`${name}.1`, ...after), step(`${name}.2`, `${name}.1`)] },
  quorums: () => [],
  healthy: () => [],
  rules: () => [],
  findings: () => [],
  kinds: [],
  ...changes,
})
const plan = (products: readonly Product[], facts = new Map<string, Json>()) =>
  compilePlan(topology, 'pb', products, facts)
const needs = (products: readonly Product[]): { readonly [id: string]: readonly string[] } =>
  Object.fromEntries(plan(products).steps.map(one => [one.id, one.needs]))
const silent = product('silent', { planners: { converge: () => [] } })
/** Its first step waits for nobody. */
const hasty = product('hasty', { planners: { converge: () => [step('hasty.1')] } })

describe('the order of products', () => {
  it('makes each product wait for the last steps of all earlier ones, also past an empty or independent product', () => {
    expect(needs([product('a'), silent, product('b')])).toMatchObject({ 'b.1': ['a.2'] })
    expect(needs([product('a'), hasty, product('c')])).toMatchObject({
      'hasty.1': [],
      'c.1': ['a.2', 'hasty.1'],
    })
  })
  it('leaves out what the playbook does not ask for, its findings and questions too', () => {
    const loud = {
      rules: () => [{ code: 'RB0801' as const, severity: 'error' as const, message: '', path: [] }],
      listPlanningQueries: () => [{ fact: 'f', host: 'a' }],
      facts: [member],
    }
    const unwanted = product('x', { ...loud, wanted: () => false })
    expect(needs([product('a'), unwanted, product('b')])).toMatchObject({ 'b.1': ['a.2'] })
    expect(collectFindings(topology, [unwanted])).toEqual([])
    expect(listRequiredFacts(topology, [unwanted], { steps: [], quorums: [] })).toEqual([])
    expect(collectFindings(topology, [product('y', loud)])).toHaveLength(1)
  })
  it.each([
    [
      'a need of nobody',
      [product('a', { planners: { converge: () => [step('x', 'nobody')] } })],
      'but the plan has no such step',
    ],
    ['one id in two products', [hasty, hasty], 'two steps have the id hasty.1'],
  ])('refuses %s', (_, products, message) => {
    expect(() => plan(products)).toThrow(message)
  })
})

describe('the bytes of a plan', () => {
  const steady = product('s', { facts: [member] })
  it('are the same whatever the order in which hosts and facts came', async () => {
    const entry = fc.tuple(
      fc.constantFrom('web.member@a', 'web.member@b', 'web.member@c {"p":1}'),
      fc.integer(),
    )
    await fc.assert(
      fc.property(fc.uniqueArray(entry, { selector: ([key]) => key }), facts => {
        const backwards = { ...topology, hosts: Object.fromEntries(Object.entries(topology.hosts).reverse()) }
        expect(JSON.stringify(plan([steady], new Map(facts)))).toBe(
          JSON.stringify(compilePlan(backwards, 'pb', [steady], new Map([...facts].reverse()))),
        )
      }),
    )
  })
  it('are other ones when a host said something else, and the same when only a clock or a secret did', () => {
    const clock = product('c', {
      facts: [
        { ...member, name: 'time', volatile: true },
        { ...member, name: 'token', secret: true },
      ],
    })
    const of = (facts: { readonly [key: string]: Json }): string =>
      digest(plan([steady, clock], new Map(Object.entries(facts))))
    expect(of({ 'web.member@a': 1 })).not.toBe(of({ 'web.member@a': 2 }))
    expect(of({ 'web.member@a': 1, 'time@a': 1, 'token@a {"x":1}': 'old' })).toBe(
      of({ 'web.member@a': 1, 'time@a': 2 }),
    )
  })
  it('are JSON and nothing else', () => {
    const compiled = plan([product('a')])
    expect(canonicalJson(JSON.parse(JSON.stringify(compiled)))).toBe(canonicalJson(compiled))
  })
})

it('asks what steers, what the plan checks, and what is to be well, each once', () => {
  const curious = product('q', {
    listPlanningQueries: () => [{ fact: 'steer', host: 'a' }],
    healthy: () => [
      { fact: 'well', host: 'a', is: true },
      { fact: 'web.member', host: 'a', is: {} },
    ],
  })
  expect(listRequiredFacts(topology, [curious], plan([curious])).map(({ fact }) => fact)).toEqual([
    'steer',
    'web.member',
    'well',
  ])
})
