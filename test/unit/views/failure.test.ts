import { describe, expect, it } from 'vitest'
import type { Failure } from '../../../src/run/event.ts'
import { listFailureDetails, describeFailure, getFailureOutputTail } from '../../../src/views/failure.ts'

const check = { fact: 'a', host: 'h', is: true }
const all = {
  unreachable: { why: 'unreachable', host: 'h', detail: 'no route', help: 'look' },
  unobservable: { why: 'unobservable', host: 'h', detail: 'no answer', help: 'look' },
  fenced: { why: 'fenced', host: 'h', detail: 'h has another holder by now', help: 'look' },
  interrupted: { why: 'interrupted', host: 'h', detail: 'by hand', help: 'resume' },
  diverged: { why: 'diverged', check, seen: null, detail: 'moved' },
  'goal-not-met': { why: 'goal-not-met', check, seen: false, afterSeconds: 90 },
  exit: { why: 'exit', host: 'h', op: 0, shown: 'cmd x', code: 3, lastLines: ['l'] },
  'fatal-line': { why: 'fatal-line', host: 'h', op: 0, shown: 'cmd x', line: 'FATA', lastLines: [] },
  timeout: { why: 'timeout', host: 'h', op: 0, shown: 'cmd x', afterSeconds: 60, lastLines: [] },
  'in-doubt': { why: 'in-doubt', host: 'h', op: 0, shown: 'cmd x', detail: 'link died' },
} satisfies { readonly [why in Failure['why']]: Failure }

describe('failures', () => {
  it.each(Object.values(all).map(failure => [failure.why, failure] as const))(
    '%s names what is wrong',
    (_why, failure) => {
      expect(describeFailure(failure)).toMatch(
        /\bh\b/.test(describeFailure(failure)) ? /\S/ : /the plan expects/,
      )
      expect(listFailureDetails(failure).length).toBeGreaterThan(0)
    },
  )
  it('shows what was expected and seen, or what ran', () => {
    expect(listFailureDetails(all.diverged)).toEqual(['expected: a@h is true', 'seen:     nothing there'])
    expect(listFailureDetails(all.exit)).toEqual(['ran: cmd x'])
    expect(getFailureOutputTail(all.exit)).toEqual(['l'])
    expect(getFailureOutputTail(all.diverged)).toEqual([])
  })
  it('names the one member of a large answer that differs', () => {
    const servers = (d2: string) => ({ servers: { dtr: { d1: 'up', d2 } } })
    const failure = {
      ...all['goal-not-met'],
      check: { ...check, is: servers('up') },
      seen: { description: 'x'.repeat(500), ...servers('down') },
    }
    expect(describeFailure(failure)).toBe(
      'every command succeeded, but after 1m 30s the check a@h still fails: servers.dtr.d2 "down", expected "up"',
    )
  })
})
