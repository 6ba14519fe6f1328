import { expect, it } from 'vitest'
import { canAbandonRunForRepair } from '../../../../src/workflow/runs/dispensable.ts'
import type { StoredRun } from '../../../../src/workflow/runs/runFolder.ts'
import { join } from '../../../support/toy.ts'
import { planOf } from '../../run/scripted.ts'

it.each([
  ['backup', 'interrupts', 'c', true],
  ['collect', 'none', 'c', true],
  ['collect', 'irreversible', 'c', false],
  ['backup', 'none', 'a', false],
  ['restore', 'none', 'c', false],
] as const)(
  'a cut %s of risk %s on a and b, with %s silent, may be dropped: %s',
  (verb, risk, silent, may) => {
    const plan = planOf({ ...join('a', []), risk }, { ...join('b', []), risk: 'none' })
    const events = plan.steps.flatMap(({ id: step }) => [
      { kind: 'step-started', step, attempt: 1 },
      { kind: 'op-started', step, op: 0 },
    ])
    const run = {
      at: { id: 'run' },
      plan,
      past: { events },
      origin: { by: { verb } },
    } as unknown as StoredRun
    expect(canAbandonRunForRepair(run, [silent])).toBe(may)
  },
)
