import { takesOf } from '../plan/pace.ts'
import { annotations } from './annotation.ts'
import { about } from './layout.ts'
import { escapeMarkup } from './markup.ts'
import { condition, levelWords } from './overview.ts'
import type { Origin } from './sarif.ts'
import { seenReport } from './seen.ts'
import type { PlanReport } from './text.ts'

/**
 * Renders two JUnit suites: findings (errors fail) and steps (steps with nothing to do are skipped). Test cases have no
 * duration, because nothing has run.
 */
export function planJunit(rawReport: PlanReport, { playbook, places }: Origin): string {
  const report = seenReport(rawReport)
  const found = annotations(report, playbook, places).filter(finding => finding.step === undefined)
  const failed = found.filter(finding => finding.severity === 'error').length
  const held = report.outlooks.filter(outlook => outlook.will === 'hold').length
  const steps = report.plan.steps.map((step, i) => {
    const will = report.outlooks[i]?.will ?? 'depend'
    const needed = condition(report, step)
    const may = needed === '' ? 'may run' : `runs ${needed}`
    const details = `on ${step.host}, ${about(takesOf(step, report.paces).p50Seconds)}, risk ${step.risk}`
    return [
      `  <testcase classname="${escape(step.kind)}" name="${escape(`${step.id} ${step.title}`)}">`,
      will === 'hold'
        ? '   <skipped message="already holds"/>'
        : `   <system-out>${escape(`${will === 'run' ? 'will run' : may}, ${details}`)}</system-out>`,
      '  </testcase>',
    ]
  })
  const cases = found.map(finding => {
    const where = `${finding.file}:${finding.line}:${finding.column}`
    const body =
      finding.severity === 'error'
        ? `   <failure type="${finding.code}" message="${escape(finding.message)}">${escape(`${where}\n${finding.help ?? ''}`)}</failure>`
        : `   <system-out>${escape(`${finding.severity} at ${where}: ${finding.message}`)}</system-out>`
    return [
      `  <testcase classname="${finding.code}" name="${escape(finding.message)}">`,
      body,
      '  </testcase>',
    ]
  })
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites name="runbook plan ${escape(report.plan.name)}">`,
    ` <testsuite name="findings" tests="${found.length}" failures="${failed}" errors="0" skipped="0">`,
    '  <properties>',
    `   <property name="plan" value="${report.digest}"/>`,
    `   <property name="level" value="${escape(levelWords(report))}"/>`,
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

function escape(text: string): string {
  return escapeMarkup(text.replace(/[\u0000-\u0008\u000b\u000c\u000e-\u001f\ufffe\uffff]/g, ''))
}
