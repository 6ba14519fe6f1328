import { estimateStepDuration } from '../plan/pace.ts'
import { buildAnnotations } from './annotation.ts'
import { formatApproxDuration } from './layout.ts'
import { escapeMarkup } from './markup.ts'
import { describeRunCondition, describePlanSource } from './overview.ts'
import type { ReportOrigin } from './sarif.ts'
import { escapeReportForDisplay } from './escapedPlan.ts'
import type { PlanReport } from './text.ts'

/**
 * Renders two JUnit suites: findings (errors fail) and steps (steps with nothing to do are skipped). Test cases have no
 * duration, because nothing has run.
 */
export function renderPlanJunit(rawReport: PlanReport, { playbook, places }: ReportOrigin): string {
  const report = escapeReportForDisplay(rawReport)
  const found = buildAnnotations(report, playbook, places).filter(finding => finding.step === undefined)
  const failed = found.filter(finding => finding.severity === 'error').length
  const held = report.outlooks.filter(outlook => outlook.will === 'hold').length
  const steps = report.plan.steps.map((step, i) => {
    const will = report.outlooks[i]?.will ?? 'depend'
    const needed = describeRunCondition(report, step)
    const may = needed === '' ? 'may run' : `runs ${needed}`
    const details = `on ${step.host}, ${formatApproxDuration(estimateStepDuration(step, report.paces).p50Seconds)}, risk ${step.risk}`
    return [
      `  <testcase classname="${escapeXml(step.kind)}" name="${escapeXml(`${step.id} ${step.title}`)}">`,
      will === 'hold'
        ? '   <skipped message="already holds"/>'
        : `   <system-out>${escapeXml(`${will === 'run' ? 'will run' : may}, ${details}`)}</system-out>`,
      '  </testcase>',
    ]
  })
  const cases = found.map(finding => {
    const where = `${finding.file}:${finding.line}:${finding.column}`
    const body =
      finding.severity === 'error'
        ? `   <failure type="${finding.code}" message="${escapeXml(finding.message)}">${escapeXml(`${where}\n${finding.help ?? ''}`)}</failure>`
        : `   <system-out>${escapeXml(`${finding.severity} at ${where}: ${finding.message}`)}</system-out>`
    return [
      `  <testcase classname="${finding.code}" name="${escapeXml(finding.message)}">`,
      body,
      '  </testcase>',
    ]
  })
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites name="runbook plan ${escapeXml(report.plan.name)}">`,
    ` <testsuite name="findings" tests="${found.length}" failures="${failed}" errors="0" skipped="0">`,
    '  <properties>',
    `   <property name="plan" value="${report.digest}"/>`,
    `   <property name="level" value="${escapeXml(describePlanSource(report))}"/>`,
    '  </properties>',
    ...cases.flat(),
    ' </testsuite>',
    ` <testsuite name="steps" tests="${report.plan.steps.length}" failures="0" errors="0" skipped="${held}">`,
    ...steps.flat(),
    ' </testsuite>',
    '</testsuites>',
    '',
  ].join('\n')
}

function escapeXml(text: string): string {
  return escapeMarkup(text.replace(/[\u0000-\u0008\u000b\u000c\u000e-\u001f\ufffe\uffff]/g, ''))
}
