import type { DrillReport } from './report.ts'
import {
  buildFaultTable,
  buildQuorumTable,
  buildPreconditionTable,
  buildPhaseCells,
  buildStepTable,
  modeDescriptions,
  buildMetricRows,
  formatAnswer,
  formatObjectiveStatus,
  listMilestones,
  describeDrillResult,
  buildShortcomingTable,
  formatSeconds,
  buildControlTable,
  buildDrillMetadataRows,
  CONTROLS_DISCLAIMER,
} from './content.ts'
import { renderMarkdownTable } from '../../views/markup.ts'
import { formatDuration } from '../../views/layout.ts'

export function renderDrillMarkdown(report: DrillReport): string {
  const sum = (seconds: readonly (number | undefined)[]): number =>
    seconds.reduce<number>((a, b) => a + (b ?? 0), 0)
  const planned = sum(report.phases.map(phase => phase.plannedSeconds))
  const steps = report.phases.flatMap(phase => phase.steps)
  const countSteps = (state: string): number => steps.filter(step => step.state === state).length
  const parts = [
    `# ${escapeReportText(report.title)}`,
    `**${escapeReportText(describeDrillResult(report))}** (${modeDescriptions[report.mode]})`,
    renderDrillProvenanceTable(report),
    '## Objectives, set beforehand, and what was measured',
    report.objectives.length === 0
      ? 'The drill has no objectives.'
      : renderTextTable(
          ['objective', 'allowed', 'measured', ''],
          report.objectives.map(result => [
            result.objective,
            formatDuration(result.targetSeconds),
            formatSeconds(result.seconds),
            formatObjectiveStatus(result.met),
          ]),
        ),
    '## Figures',
    renderTextTable(['', '', ''], buildMetricRows(report)),
    '## Moments',
    renderTextTable(
      ['', 'what', 'when'],
      listMilestones(report).map(milestone => [milestone.name, milestone.what, milestone.at]),
    ),
    `## Phases${planned > 0 ? ` (planned ${formatDuration(planned)}, took ${formatDuration(sum(report.phases.map(phase => phase.seconds)))})` : ''}`,
    renderTextTable(
      ['phase', 'what', 'planned', 'took', 'outcome', 'by', 'checkpoint'],
      report.phases.map(phase => [
        ...buildPhaseCells(phase),
        phase.outcome,
        [phase.by, formatAnswer(phase.answer)].filter(part => part !== undefined).join(': '),
        phase.checkpoint ?? '',
      ]),
    ),
    `## Steps: ${countSteps('executed')} executed, ${countSteps('held already')} held already, ${countSteps('failed')} failed, ${countSteps('not executed')} not executed`,
    renderTextTable(...buildStepTable(report)),
    '## Faults',
    report.faults.length === 0 ? 'None.' : renderTextTable(...buildFaultTable(report, 'NOT KNOWN')),
    '## Before and after',
    renderTextTable(...buildQuorumTable(report)),
    ...(report.guards.length === 0
      ? []
      : ['## Guards', renderTextTable(...buildPreconditionTable(report, 'NO'))]),
    '## Findings',
    report.findings.length === 0
      ? 'None.'
      : report.findings.map(finding => `- ${escapeReportText(finding)}`).join('\n'),
  ]
  if (report.shortcomings !== undefined)
    parts.push(
      '## Shortcomings of earlier drills',
      renderTextTable(...buildShortcomingTable(report.shortcomings)),
    )
  if (report.controls.length > 0)
    parts.push('## Controls', renderTextTable(...buildControlTable(report)), CONTROLS_DISCLAIMER)
  return `${parts.join('\n\n')}\n`
}

function renderDrillProvenanceTable(report: DrillReport): string {
  const roles = Object.entries(report.roles).map(([role, person]) => `${role}: ${person}`)
  const commit = report.commit === undefined ? '' : `, commit ${report.commit}`
  const rows = [
    ['drill', `${report.name}, ${report.id}`],
    ['when', `${report.startedAt} to ${report.endedAt}`],
    ['by', [report.by, ...roles].join(', ')],
    ...buildDrillMetadataRows(report),
    ['playbook', `sha256 ${report.playbook}${commit}`],
    ['journal', `sha256 ${report.journal}`],
    ['tool', `runbook ${report.tool}`],
    ...(report.previous === undefined ? [] : [['previous', report.previous]]),
  ]
  return renderTextTable(['', ''], rows)
}

function renderTextTable(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return renderMarkdownTable(
    head.map(escapeReportText),
    rows.map(row => row.map(escapeReportText)),
  ).join('\n')
}

/** Escapes text from files and hosts so that it is not interpreted as Markdown. */
function escapeReportText(value: string): string {
  return value.replaceAll(/[\r\n]+/g, ' ').replaceAll(/[\\`*_{}<>[\]|#]/g, '\\$&')
}
