import { expect, it } from 'vitest'
import { forecastPlan } from '../../../src/plan/forecast.ts'
import type { Step } from '../../../src/plan/step.ts'
import { escapeReportForDisplay } from '../../../src/views/escapedPlan.ts'
import { plainStyle } from '../../../src/views/layout.ts'
import type { PlanReport } from '../../../src/views/planReport.ts'
import { renderPrintableRunbook } from '../../../src/views/printableRunbook.ts'
import { formatStepNumbers, getStepNumber } from '../../../src/views/stepLookup.ts'
import { renderPlanText } from '../../../src/views/text.ts'
import { renderStepText } from '../../../src/views/textEntries.ts'
import * as sample from './sample.ts'

const [install] = sample.plan.steps as [Step]
const buildStep = (title: string, host: string, more: Partial<Step> = {}): Step => ({
  ...install,
  ...{ id: `${title}@${host}`, kind: 'step.command', title: `${title} on ${host}`, host, goal: [] },
  ...more,
})

function buildReport(...steps: readonly Step[]): PlanReport {
  const plan = { ...sample.plan, quorums: [], steps }
  return { ...sample.report(sample.half), plan, forecasts: forecastPlan(plan, sample.half) }
}

const wait = { kind: 'step.waitFor', run: [{ await: [], withinSeconds: 9 }] } as const
const report = buildReport(
  install,
  buildStep('Stop', 'node-1'),
  buildStep('Wait', 'node-1', wait),
  buildStep('Start', 'node-1'),
  buildStep('Stop', 'node-2'),
  buildStep('Start', 'node-2'),
)

it('numbers the shown steps from 1 without gaps, and --step takes those numbers', () => {
  expect(
    renderPlanText(report)
      .match(/^ +[\d,]+ [+ ] \w+/gm)
      ?.map(line => line.trim()),
  ).toEqual(['1,2 + Stop', '3,4 + Start', '5   Wait'])
  expect(renderStepText(report, 2, plainStyle)).toMatch(/^2 Stop on node-2\n/)
})

it('gives the next number to a step that was forecast as done, since it may act after all', () => {
  expect(getStepNumber(escapeReportForDisplay(report), install.id)).toBe(6)
})

it('numbers a run of an older version, which has no stored numbers, in plan order', () => {
  expect(formatStepNumbers({ plan: report.plan }, report.plan.steps.toSpliced(3, 1))).toBe('1-3,5,6')
})

it('numbers a printed runbook in the order of work', () => {
  expect(renderPrintableRunbook(report, new Map()).match(/(?<=^## )\d\. \w+/gm)).toEqual([
    '1. Stop',
    '2. Wait',
    '3. Start',
    '4. Stop',
    '5. Start',
  ])
})

it('mentions a rollback only for a removal that it would not undo', () => {
  const describer = {
    ...{ interruption: () => undefined, isPermanent: () => false, removesMember: () => false },
    ...{ summarize: () => '', playbookCommands: () => [], factCommands: () => [], goalLines: () => [] },
    isRemoval: ({ title }: Step) => title.startsWith('Remove'),
  }
  const render = (...steps: readonly Step[]) => renderPlanText({ ...buildReport(...steps), describer })
  expect(render(buildStep('Add', 'gate'))).not.toContain('rollback')
  expect(render(buildStep('Remove', 'gate'))).toContain('a rollback cannot undo step 1\n')
  expect(render(buildStep('Remove', 'gate', { risk: 'irreversible' }))).not.toContain('rollback')
})

it('does not promise no downtime for a refused plan', () => {
  const findings = [{ finding: { code: 'RB0858', severity: 'error', message: 'no', path: [] } }] as const
  expect(renderPlanText(report)).toContain('no downtime')
  expect(renderPlanText({ ...report, findings })).not.toContain('no downtime')
})
