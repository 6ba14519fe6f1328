import { expect, it } from 'vitest'
import { formatInDoubtAdvice } from '../../../../src/workflow/runs/inDoubt.ts'
import type { Failure } from '../../../../src/run/event.ts'
import type { StepRun } from '../../../../src/run/fold.ts'

const steps = (failure: Failure) =>
  new Map<string, StepRun>([
    ['fine', { state: 'done', attempt: 1, ended: [0], touched: true }],
    ['web.join@a', { state: 'in-doubt', attempt: 1, ended: [], open: 0, touched: true, failure }],
  ])

it('names the step that is in doubt, and asks a host that was out of reach first', () => {
  const help = 'resume'
  const lost = formatInDoubtAdvice(
    { steps: steps({ why: 'unreachable', host: 'a', detail: 'gone', help }) },
    'run-1',
  )
  expect(lost).toBe('Resume when a is back. If it is gone for good, `runbook status` shows what to do.\n')
  const shown = 'web join'
  const gone = formatInDoubtAdvice(
    { steps: steps({ why: 'in-doubt', host: 'a', op: 0, shown, detail: 'gone' }) },
    'run-1',
  )
  expect(gone).toMatch(
    /check the host.*\n {2}runbook resume run-1 --assume web\.join@a=done\n.*\n.*=not-done\n$/,
  )
})

it('asks nobody about a step that only a store or an answer was missing for', () => {
  const help = 'resume'
  expect(
    formatInDoubtAdvice(
      { steps: steps({ why: 'interrupted', host: 'a', detail: 'the disk is full', help }) },
      'run-1',
    ),
  ).toBe('')
})

it('offers no rollback for a request, which cannot be undone', () => {
  const failure = { why: 'in-doubt', host: 'a', op: 0, shown: 'POST', detail: '500', hasEnded: true } as const
  const advice = formatInDoubtAdvice({ steps: steps(failure) }, 'run-1')
  expect(advice).toContain('send it again')
  expect(advice).not.toContain('rollback')
})
