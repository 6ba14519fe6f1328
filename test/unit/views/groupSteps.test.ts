import { expect, it } from 'vitest'
import type { Plan, Step } from '../../../src/plan/step.ts'
import { summarizeStepsAsOneLine } from '../../../src/views/groupSteps.ts'

it.each([
  ['Join m1 as a manager', 'Join as a manager'],
  ['Re-create the swarm with m1 as its only manager', 'Re-create the swarm with m1 as its only manager'],
])("leaves the host out of '%s' only if the rest is a sentence", (title, shown) => {
  const step = { id: 'swarm.step@m1', kind: 'swarm.node', host: 'm1', title } as Step
  const plan = { hosts: { m1: {} }, steps: [step] } as unknown as Plan
  expect(summarizeStepsAsOneLine(plan, [step]).title).toBe(shown)
})
