import { describe, expect, it } from 'vitest'
import type { Fact } from '../../../src/plan/fact.ts'
import type { FactRef, Json } from '../../../src/plan/step.ts'
import { createFactCache, type FactCache } from '../../../src/run/factCache.ts'
import { openSessions } from '../../../src/run/runtime.ts'
import { toyFacts } from '../../support/toy.ts'
import { type Script, scripted, setting } from './scripted.ts'

const member = (host: string): FactRef => ({ fact: 'web.member', host })
const group = (host: string): FactRef => ({ fact: 'web.group', host })
const cluster: Fact = { ...(toyFacts.get('web.member') as Fact), name: 'web.group', scope: 'cluster' }
const facts = new Map([...toyFacts, [cluster.name, cluster]])

function knowing(
  hosts: { [name: string]: Script },
  observed: { [key: string]: Json } = {},
  refs = [member('a'), member('b'), group('a')],
): FactCache {
  const { runtime } = setting(hosts, { facts })
  return createFactCache(
    new Map(Object.entries(observed)),
    refs,
    runtime,
    openSessions(runtime.hosts, runtime.connect),
  )
}
const all = { 'web.member@a': null, 'web.member@b': null, 'web.group@a': null }

describe('what is sure', () => {
  it('excludes facts that were not asked for or are unknown', async () => {
    const cache = knowing({ a: scripted({ show: () => undefined }) }, { 'web.member@b': null }, [
      member('b'),
      member('a'),
    ])
    expect(cache.isFresh([member('b')])).toBe(true)
    expect(cache.isFresh([member('a')])).toBe(false)
    expect(cache.isFresh([member('b'), member('a')])).toBe(false)
    await cache.ask([member('a')])
    expect(cache.isFresh([member('a')])).toBe(false)
    expect(cache.latest().has('web.member@a')).toBe(false)
  })
  it('is not what was given without having been asked for', () => {
    expect(knowing({}, all, []).isFresh([member('a')])).toBe(false)
  })
  it.each([
    ['the host itself', 'a', [false, true, false]],
    ['another host', 'b', [true, false, false]],
    ['a third one', 'z', [true, true, false]],
  ])('after an effect on %s', (_, host, sure) => {
    const cache = knowing({}, all)
    cache.invalidate(host)
    expect([member('a'), member('b'), group('a')].map(ref => cache.isFresh([ref]))).toEqual(sure)
  })
  it('is what was asked after the effect', async () => {
    const cache = knowing({ a: scripted() }, all)
    cache.invalidate('a')
    await cache.ask([member('a')])
    expect(cache.isFresh([member('a')])).toBe(true)
    expect(cache.isFresh([group('a')])).toBe(false)
  })
  it('is not an answer that came while an effect began', async () => {
    const cache = knowing({ a: scripted() }, all)
    const asking = cache.ask([member('a')])
    cache.invalidate('a')
    expect((await asking).facts.get('web.member@a')).toBe(null)
    expect(cache.isFresh([member('a')])).toBe(false)
  })
})

describe('what is believed', () => {
  it('is the newest word, and none where a host can no longer tell', async () => {
    let observed: Json | undefined = { up: true }
    const cache = knowing({ a: scripted({ show: () => observed }) }, all)
    await cache.ask([member('a')])
    expect(cache.latest().get('web.member@a')).toEqual({ up: true })
    observed = undefined
    await cache.ask([member('a')])
    expect(cache.latest().has('web.member@a')).toBe(false)
    expect(cache.isFresh([member('a')])).toBe(false)
  })
  it('is not replaced by an older answer that comes late', async () => {
    const first = { go: (): void => undefined }
    let connects = 0
    const slow = new Promise<void>(resolve => {
      first.go = resolve
    })
    const { runtime } = setting({ a: scripted({ show: () => ({ output: ++connects }) }) }, { facts })
    const sessions = openSessions(runtime.hosts, runtime.connect)
    let asked = 0
    const cache = createFactCache(new Map(), [], runtime, {
      ...sessions,
      async to(host) {
        const session = await sessions.to(host)
        if (asked++ > 0) return session
        return {
          ...session,
          async probe(lines, options) {
            const exits = await session.probe(lines, options)
            await slow
            return exits
          },
        }
      },
    })
    const older = cache.ask([member('a')])
    await new Promise(resolve => setTimeout(resolve, 5))
    await cache.ask([member('a')])
    first.go()
    await older
    expect(cache.latest().get('web.member@a')).toEqual({ output: 2 })
  })
})
