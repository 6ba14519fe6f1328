import { estimateStepDuration } from '../plan/pace.ts'
import { showOp } from '../plan/show.ts'
import type { HostName, Step } from '../plan/step.ts'
import {
  groupEquivalentSteps,
  groupByKeyIfMany,
  formatHostRanges,
  formatStepNumbers,
  maskStepHost,
  replaceHostInTitle,
  getStepSignature,
} from './groupSteps.ts'
import { type FileChange, listFileChanges } from './fileChange.ts'
import { pluralize, formatMinutes } from './layout.ts'
import type { AbridgeLevel } from './markdown.ts'
import { renderInlineCode, renderCollapsible, renderCodeBlock, escapeMarkdown } from './markdownText.ts'
import * as overview from './overview.ts'
import { findLaterBatches } from './rollingBatches.ts'
import type { PlanReport } from './text.ts'

/** Renders a collapsible block of steps per host. `degree` controls whether commands and diffs are included. */
export function renderHostSections(report: PlanReport, degree: AbridgeLevel): readonly string[] {
  const pendingByHost = overview.groupPendingStepsByHost(report)
  const idle = Object.keys(report.plan.hosts).filter(host => !pendingByHost.has(host))
  return [
    '',
    ...groupByKeyIfMany([...pendingByHost], ([, steps]) =>
      steps.map(step => getStepSignature(report, step)).join('\n'),
    ).flatMap(group => renderHostGroup(report, group, degree)),
    ...(idle.length === 0
      ? []
      : degree >= 1
        ? [`${pluralize(idle.length, 'host')} unchanged.`]
        : renderCollapsible(`${pluralize(idle.length, 'host')} unchanged`, [
            idle.map(escapeMarkdown).join(' '),
          ])),
  ]
}

/** @param group one host with its steps, or several hosts with equivalent steps */
function renderHostGroup(
  report: PlanReport,
  group: readonly (readonly [HostName, readonly Step[]])[],
  degree: AbridgeLevel,
): readonly string[] {
  const [[host, steps] = ['', []]] = group
  const irreversible = steps.filter(step => step.risk === 'irreversible').length
  const name =
    group.length === 1
      ? `${escapeMarkdown(host)} (${escapeMarkdown(report.plan.hosts[host]?.address ?? '')})`
      : `${escapeMarkdown(formatHostRanges(group.map(([member]) => member)))}, ${group.length} hosts alike`
  return renderCollapsible(
    `${name}: ${pluralize(steps.length, 'step')}${irreversible > 0 ? `, ${irreversible} irreversible` : ''}`,
    steps.flatMap((step, i) => {
      if (group.length === 1) return renderStep(report, step, degree)
      const equivalent = group.flatMap(([, memberSteps]) => memberSteps[i] ?? [])
      return renderStep(report, step, degree, equivalent).map(line => maskStepHost(report, step, line))
    }),
  )
}

function renderStep(
  report: PlanReport,
  step: Step,
  degree: AbridgeLevel,
  equivalent: readonly Step[] = [step],
): readonly string[] {
  const needed = overview.describeRunCondition(report, step, equivalent.slice(1))
  const stepTitle = equivalent.length === 1 ? step.title : replaceHostInTitle(step, 'each')
  const title = `**${formatStepNumbers(report, equivalent)}** \`${step.id}\` ${escapeMarkdown(stepTitle)}${needed === '' ? '' : `, _${escapeMarkdown(needed)}_`}`
  if (degree >= 3) return [`- ${title}: ${pluralize(step.run.length, 'op')}`]
  const files = listFileChanges(step, report.present ?? new Map())
  return [
    `${title}${step.needs.length === 0 ? '' : ` (after ${overview.formatDependencies(report, step, id => `\`${id}\``, escapeMarkdown)})`}`,
    ...(step.run.length === 0 ? [] : renderCodeBlock('sh', step.run.map(showOp).join('\n'))),
    ...files.flatMap(file =>
      renderFileChange(equivalent.length === 1 ? file : { ...file, host: 'each' }, degree),
    ),
    '',
  ]
}

function renderFileChange(file: FileChange, degree: AbridgeLevel): readonly string[] {
  const name = `${renderInlineCode(file.path)} on ${escapeMarkdown(file.host)}`
  const note = file.note === undefined ? '' : ` (${escapeMarkdown(file.note)})`
  if (file.diff === '') return [`${name}${note === '' ? ': text unchanged' : note}`]
  if (degree >= 2) return [`${name} +${file.added} −${file.removed}${note}`]
  return [`${name}${note}`, ...renderCodeBlock('diff', file.diff)]
}

export function renderOrderedStepList(report: PlanReport): readonly string[] {
  const pending = overview.listPendingSteps(report)
  const turns = findLaterBatches(report, pending)
  const later = new Set(turns.flatMap(turn => turn.steps))
  const groups = groupEquivalentSteps(
    report,
    pending.filter(step => !later.has(step)),
  )
  if (groups.length === 0) return []
  const isFolded = turns.length > 0 || groups.some(steps => steps.length > 1)
  return [
    ...renderCollapsible(
      'Whole ordered list',
      groups.flatMap(steps => {
        const [step, ...others] = steps
        if (step === undefined) return []
        const needed = overview.describeRunCondition(report, step, others)
        const name =
          others.length === 0
            ? `\`${step.id}\` ${escapeMarkdown(step.title)}`
            : escapeMarkdown(replaceHostInTitle(step))
        const hosts = formatHostRanges(steps.map(({ host }) => host))
        // A range such as "3-7." is not a valid Markdown list marker, so use bullets if any steps are grouped.
        const marker = isFolded
          ? `- ${formatStepNumbers(report, steps)}:`
          : `${formatStepNumbers(report, steps)}.`
        return [
          `${marker} ${name}, on ${escapeMarkdown(hosts)}, ${formatMinutes(estimateStepDuration(step, report.paces).p50Seconds)}${needed === '' ? '' : `, ${escapeMarkdown(needed)}`}`,
          ...turns
            .filter(({ after }) => steps.includes(after))
            .map(turn => `- ${formatStepNumbers(report, turn.steps)}: ${escapeMarkdown(turn.words)}`),
        ]
      }),
    ),
  ]
}
