import { beforeAll, expect, it } from 'vitest'
import type { PlanReport } from '../../../src/views/planReport.ts'
import { facts as questions } from '../steps/toy.ts'
import { converting } from '../steps/converting.ts'
import { loadStepTools } from '../../../src/steps/language/interpreters.ts'
import { planDigest } from '../../../src/plan/canonical.ts'
import { forecastPlan } from '../../../src/plan/forecast.ts'
import { renderPlanBash } from '../../../src/views/bash.ts'
import { renderChangeCountsForGitlab } from '../../../src/views/gitlab.ts'
import { renderPlanHtml } from '../../../src/views/html.ts'
import { renderPlanJson } from '../../../src/views/json.ts'
import { renderPlanJunit } from '../../../src/views/junit.ts'
import { renderPlanMarkdown } from '../../../src/views/markdown.ts'
import { renderPrintableRunbook } from '../../../src/views/printableRunbook.ts'
import { renderPlanSarif } from '../../../src/views/sarif.ts'
import { renderPlanText } from '../../../src/views/text.ts'

beforeAll(loadStepTools)

const report = (): PlanReport => {
  const { plan, facts } = converting()
  return {
    plan,
    facts,
    digest: planDigest(plan),
    level: 'live',
    forecasts: forecastPlan(plan, facts),
    findings: [],
  }
}

it('a step that holds until an earlier one has run is in every form, with that step and its risk', () => {
  const origin = { playbook: 'site.yml', places: {}, tool: '0' }
  const output = 'only if needed again after step 1'
  const text = renderPlanText(report()).replaceAll(/\s+/g, ' ')
  expect(text).toContain('1 change (+1 if needed) on 1 host')
  expect(text).toContain('cannot be undone: Convert the data (step 2 on m1)')
  expect(text).toContain(`2 ? Convert the data [${output}; cannot be undone] m1`)
  for (const form of [
    renderPlanMarkdown(report(), { playbook: 'site.yml' }),
    renderPlanHtml(report(), 'site.yml'),
    renderPlanJunit(report(), origin),
    renderPrintableRunbook(report(), questions).replace('Needed if', 'only if'),
  ])
    expect(form).toContain(output)
  expect(renderPlanBash(report(), questions)).toContain('step_2() {')
  expect(renderPlanSarif(report(), origin)).toContain('risk.irreversible')
  expect(JSON.parse(renderChangeCountsForGitlab(report()))).toEqual({ create: 0, update: 2, delete: 0 })
  const document = JSON.parse(renderPlanJson(report())) as { readonly outlook: readonly object[] }
  expect(document.outlook[1]).toMatchObject({
    will: 'depend',
    changedBy: ['step.file@m1:write-the-wanted-release'],
  })
})
