import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it } from 'vitest'
import { pingFact } from '../../../src/products/dtr/facts.ts'
import { commandFact } from '../../../src/steps/kinds/command.ts'
import { markersFact } from '../../../src/products/storage/facts.ts'
import type { Fact } from '../../../src/plan/fact.ts'
import type { FactRef } from '../../../src/plan/step.ts'
import { readFactsFromHosts } from '../../../src/run/observe.ts'
import { openSessions } from '../../../src/run/runtime.ts'
import { Unreachable } from '../../../src/hosts/session.ts'
import { member, token, toyFacts } from '../../support/toy.ts'
import { bad, refusing, type Script, scripted, setting } from './scripted.ts'

const ref = (host: string, fact = 'web.member'): FactRef => ({ fact, host })
const observe = (hosts: { [name: string]: Script }, refs: readonly FactRef[], facts = toyFacts) => {
  const { runtime } = setting(hosts, { facts })
  return readFactsFromHosts(refs, runtime, openSessions(runtime.hosts, runtime.connect)).then(observed => ({
    ...observed,
    runtime,
  }))
}

describe('observe', () => {
  it('takes what could not be told for unknown, and says why', async () => {
    const { facts, failureReasons: untold } = await observe({ a: scripted({ show: () => undefined }) }, [
      ref('a'),
    ])
    expect(facts.size).toBe(0)
    expect(untold.get('web.member@a')).toBe('the query exited with code 7 (curl: (7) refused)')
  })
  it.each([
    [
      'an exit nobody saw',
      { ...member, probe: () => ({ argv: ['web', 'token'] }), parse: () => null },
      bad(undefined),
      'was not answered (no output)',
    ],
    [
      'output its parser was not made for',
      { ...member, probe: () => ({ argv: ['web', 'token'] }) },
      { ...bad(0), stdout: '<html>\n502' },
      'exited with code 0 (502)',
    ],
  ] as const)('takes %s for unknown', async (_, fact: Fact, exit, why) => {
    const { facts, failureReasons: untold } = await observe(
      { a: scripted({ token: () => exit }) },
      [ref('a')],
      new Map([[fact.name, fact]]),
    )
    expect(facts.size).toBe(0)
    expect(untold.get('web.member@a')).toContain(why)
  })
  it('does not repeat what a question about a secret printed', async () => {
    const { failureReasons: untold } = await observe(
      { a: scripted({ token: () => bad(1, 'SWMTKN-1-half') }) },
      [ref('a', 'web.token')],
    )
    expect(JSON.stringify([...untold])).not.toContain('SWMTKN')
  })
  it('keeps a host that is gone apart from one that said nothing, and asks the others all the same', async () => {
    const gone = refusing(new Unreachable('b', 'connect', 'no route', 'look'))
    const {
      facts,
      failureReasons: untold,
      unreachable,
    } = await observe({ a: scripted(), b: gone }, [ref('a'), ref('b')])
    expect([...facts]).toEqual([['web.member@a', null]])
    expect(untold.size).toBe(0)
    expect([...unreachable.keys()]).toEqual(['b'])
  })
  it('lists answers and unreachable hosts in the order of the queries, whichever host is faster', async () => {
    const { runtime } = setting({
      slow: scripted(),
      fast: scripted(),
      slowGone: scripted(),
      gone: scripted(),
    })
    const sessions = openSessions(runtime.hosts, async host => {
      if (host.name.startsWith('slow')) await sleep(20)
      if (/gone/i.test(host.name)) throw new Unreachable(host.name, 'connect', 'no route', 'look')
      return runtime.connect(host)
    })
    const refs = Object.keys(runtime.hosts).map(host => ref(host))
    const { facts, unreachable } = await readFactsFromHosts(refs, runtime, sessions)
    expect([...facts.keys()]).toEqual(['web.member@slow', 'web.member@fast'])
    expect([...unreachable.keys()]).toEqual(['slowGone', 'gone'])
  })
  it('asks a host everything at once, and the very same question once', async () => {
    const a = scripted()
    const twin: Fact = { ...member, name: 'web.twin' }
    const facts = new Map([...toyFacts, [twin.name, twin]])
    const observation = await observe(
      { a },
      [ref('a'), ref('a'), ref('a', 'web.twin'), ref('a', 'web.token')],
      facts,
    )
    expect(a.calls).toEqual(['connect', 'probe web show', 'probe web token'])
    expect(observation.facts.size).toBe(3)
  })
  it('makes every text of a secret answer known to the mask', async () => {
    const nested: Fact = { ...token, parse: () => ({ manager: 'SWMTKN-m', deep: [{ worker: 'SWMTKN-w' }] }) }
    const { runtime } = await observe(
      { a: scripted() },
      [ref('a', 'web.token')],
      new Map([[nested.name, nested]]),
    )
    expect(runtime.redact.text('SWMTKN-m SWMTKN-w')).toBe('‹masked› ‹masked›')
  })
  it('shows no beginning of a secret where the words of a host are cut short', async () => {
    const { runtime } = setting({ a: scripted() })
    runtime.redact.add('a-Passphrase-of-26-letters')
    for (let before = 170; before < 200; before += 5) {
      const output = bad(7, `${'x'.repeat(before)}a-Passphrase-of-26-letters`)
      const session = { probe: () => Promise.resolve([output]) } as never
      const sessions = { to: () => Promise.resolve(session), closeAll: () => Promise.resolve() }
      const { failureReasons: untold } = await readFactsFromHosts([ref('a')], runtime, sessions)
      expect(untold.get('web.member@a')).not.toMatch(/a-P/)
    }
  })
  it.each([
    [commandFact, { argv: ['x'], output: 'fine' }, 2_000],
    [pingFact, { port: 1 }, 200],
    [markersFact, { target: { kind: 'path', path: '/p' }, cluster: 'c', hosts: [] }, 300],
  ] as const)('nor in an answer that quotes them: %o', async (fact, args, most) => {
    const { runtime } = setting({ a: scripted() }, { facts: new Map([[fact.name, fact]]) })
    runtime.redact.add('a-Passphrase-of-26-letters')
    const output = `${'x'.repeat(most - 10)}a-Passphrase-of-26-letters`
    const session = { probe: () => Promise.resolve([{ code: 28, stdout: output, stderr: output }]) } as never
    const sessions = { to: () => Promise.resolve(session), closeAll: () => Promise.resolve() }
    const { facts } = await readFactsFromHosts([{ fact: fact.name, host: 'a', args }], runtime, sessions)
    expect(JSON.stringify([...facts.values()])).toMatch(/xxx‹masked›"/)
  })
  it('calls no host when there are no questions', async () => {
    const a = scripted()
    await observe({ a }, [])
    expect(a.calls).toEqual([])
  })
  it.each([
    ['a fact nobody knows', [ref('a', 'web.nothing')], 'there is no host query named web.nothing'],
    ['a host nobody knows', [ref('z')], 'there is no host named z'],
  ])('throws for %s, which is a mistake in the catalog', async (_, refs, message) => {
    await expect(observe({ a: scripted() }, refs)).rejects.toThrow(message)
  })
  it("asks for a question's prerequisite first, and stops where that has no answer", async () => {
    const needing: Fact = {
      ...member,
      name: 'web.needing',
      probe: () => ({ argv: ['web'], stdin: { fact: ref('a'), pick: 'no' } }),
    }
    const facts = new Map([member, needing].map(fact => [fact.name, fact]))
    const a = scripted()
    const { failureReasons: untold } = await observe({ a }, [{ fact: 'web.needing', host: 'a' }], facts)
    expect([...untold.values()]).toEqual([expect.stringContaining("gave no value for 'no'")])
    expect(a.calls).toEqual(['connect', 'probe web show'])
  })
  it('throws for a question that hangs on another fact, which hangs on one itself', async () => {
    const hanging: Fact = { ...member, probe: () => ({ argv: ['web', { fact: ref('a'), pick: 'x' }] }) }
    await expect(observe({ a: scripted() }, [ref('a')], new Map([[hanging.name, hanging]]))).rejects.toThrow(
      'a query to a host depends on the result of another query',
    )
  })
})
