import { describe, expect, it } from 'vitest'
import { digest } from '../../../src/plan/canonical.ts'
import { forecastPlan } from '../../../src/plan/forecast.ts'
import type { Plan } from '../../../src/plan/step.ts'
import { escapeReportForDisplay } from '../../../src/views/escapedPlan.ts'
import { renderPlanHtml } from '../../../src/views/html.ts'
import { renderPlanJson } from '../../../src/views/json.ts'
import { renderPlanJunit } from '../../../src/views/junit.ts'
import { renderPlanMarkdown } from '../../../src/views/markdown.ts'
import { describeRunCondition } from '../../../src/views/overview.ts'
import { renderPrintableRunbook } from '../../../src/views/printableRunbook.ts'
import { renderPlanText } from '../../../src/views/text.ts'
import * as sample from './sample.ts'

/** As the sample, but that the gate's members may come by themselves once node-2 has joined. */
const steps = sample.plan.steps.map(step =>
  step.host === 'gate' ? { ...step, mayFollow: { checks: step.goal, hosts: ['node-2'] } } : step,
)
const plan: Plan = { ...sample.plan, steps }
const report = {
  ...sample.report(sample.half),
  plan,
  digest: digest(plan),
  forecasts: forecastPlan(plan, sample.half),
}
const output = 'only if still needed after step 1'

describe('a step that is needed only if something does not come true by itself', () => {
  it('is said to be so, with the step it depends on, in every form that lists steps', () => {
    const text = renderPlanText(report)
    expect(text).toContain('1 change (+1 if needed) on 2 hosts')
    expect(text).toContain('2 ? Put the three nodes behind the gate')
    expect(text.replaceAll(/\s+/g, ' ')).toContain(output)
    expect(text).not.toContain('may run')
    expect(Math.max(...text.split('\n').map(line => line.length))).toBeLessThanOrEqual(80)
    const origin = { playbook: 'site.yml', places: {}, tool: '0' }
    for (const form of [
      renderPlanMarkdown(report, { playbook: 'site.yml' }),
      renderPlanHtml(report, 'site.yml'),
      renderPlanJunit(report, origin),
      renderPrintableRunbook(report, new Map()).replace('Needed if', 'only if'),
    ])
      expect(form).toContain(output)
    const document = JSON.parse(renderPlanJson(report)) as { counts: unknown; outlook: { after?: unknown }[] }
    expect(document.counts).toEqual({ run: 1, hold: 3, depend: 1, ifNeeded: 1, opaque: 0 })
    expect(document.outlook[4]?.after).toEqual(['group.join@node-2'])
  })

  it('is told apart from a step whose goal could not be checked', () => {
    expect(renderPlanText(sample.report(new Map())).replaceAll(/\s+/g, ' ')).toContain(
      '? Install group 3.2 [only if needed; not known until the run]',
    )
    expect(
      plan.steps
        .map(step => describeRunCondition(escapeReportForDisplay(report), step))
        .filter(one => one !== ''),
    ).toEqual([output])
  })
})
