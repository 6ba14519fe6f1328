import { expect, it } from 'vitest'
import { forecastPlan } from '../../../src/plan/forecast.ts'
import { buildRiskRows } from '../../../src/views/overview.ts'
import { built, plan, report } from './sample.ts'

it('says of no step that its goal is checked where it has none', () => {
  const steps = plan.steps.map((step, i) =>
    i === 0
      ? { ...step, goal: [], requires: [], opaque: true as const, risk: 'irreversible' as const }
      : step,
  )
  const opaque = { ...plan, steps }
  const rows = buildRiskRows({ ...report(built), plan: opaque, forecasts: forecastPlan(opaque, built) })
  expect(rows).toMatchObject([{ severity: 'error', guard: 'none' }])
})
