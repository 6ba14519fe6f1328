import { takesOf } from '../plan/pace.ts'
import { showOp } from '../plan/show.ts'
import type { HostName, Step } from '../plan/step.ts'
import { alikeSteps, gathered, hostsNamed, numbersOf, onAny, titleOn, wordsOf } from './alike.ts'
import { type FileChange, fileChanges } from './fileChange.ts'
import { count, roughly } from './layout.ts'
import type { Degree } from './markdown.ts'
import { code, details, fence, text } from './markdownText.ts'
import * as overview from './overview.ts'
import { laterTurns } from './turns.ts'
import type { PlanReport } from './text.ts'

/** Renders a collapsible block of steps per host. `degree` controls whether commands and diffs are included. */
export function hosts(report: PlanReport, degree: Degree): readonly string[] {
  const pendingByHost = overview.stepsByHost(report)
  const idle = Object.keys(report.plan.hosts).filter(host => !pendingByHost.has(host))
  return [
    '',
    ...gathered([...pendingByHost], ([, steps]) =>
      steps.map(step => wordsOf(report, step)).join('\n'),
    ).flatMap(group => hostBlock(report, group, degree)),
    ...(idle.length === 0
      ? []
      : degree >= 1
        ? [`${count(idle.length, 'host')} unchanged.`]
        : details(`${count(idle.length, 'host')} unchanged`, [idle.map(text).join(' ')])),
  ]
}

/** @param group one host with its steps, or several hosts with equivalent steps */
function hostBlock(
  report: PlanReport,
  group: readonly (readonly [HostName, readonly Step[]])[],
  degree: Degree,
): readonly string[] {
  const [[host, steps] = ['', []]] = group
  const irreversible = steps.filter(step => step.risk === 'irreversible').length
  const name =
    group.length === 1
      ? `${text(host)} (${text(report.plan.hosts[host]?.address ?? '')})`
      : `${text(hostsNamed(group.map(([member]) => member)))}, ${group.length} hosts alike`
  return details(
    `${name}: ${count(steps.length, 'step')}${irreversible > 0 ? `, ${irreversible} irreversible` : ''}`,
    steps.flatMap((step, i) => {
      if (group.length === 1) return stepBlock(report, step, degree)
      const equivalent = group.flatMap(([, memberSteps]) => memberSteps[i] ?? [])
      return stepBlock(report, step, degree, equivalent).map(line => onAny(report, step, line))
    }),
  )
}

function stepBlock(
  report: PlanReport,
  step: Step,
  degree: Degree,
  equivalent: readonly Step[] = [step],
): readonly string[] {
  const needed = overview.condition(report, step, equivalent.slice(1))
  const stepTitle = equivalent.length === 1 ? step.title : titleOn(step, 'each')
  const title = `**${numbersOf(report, equivalent)}** \`${step.id}\` ${text(stepTitle)}${needed === '' ? '' : `, _${text(needed)}_`}`
  if (degree >= 3) return [`- ${title}: ${count(step.run.length, 'op')}`]
  const files = fileChanges(step, report.present ?? new Map())
  return [
    `${title}${step.needs.length === 0 ? '' : ` (after ${overview.needsWords(report, step, id => `\`${id}\``, text)})`}`,
    ...(step.run.length === 0 ? [] : fence('sh', step.run.map(showOp).join('\n'))),
    ...files.flatMap(file => fileBlock(equivalent.length === 1 ? file : { ...file, host: 'each' }, degree)),
    '',
  ]
}

function fileBlock(file: FileChange, degree: Degree): readonly string[] {
  const name = `${code(file.path)} on ${text(file.host)}`
  const note = file.note === undefined ? '' : ` (${text(file.note)})`
  if (file.diff === '') return [`${name}${note === '' ? ': text unchanged' : note}`]
  if (degree >= 2) return [`${name} +${file.added} −${file.removed}${note}`]
  return [`${name}${note}`, ...fence('diff', file.diff)]
}

export function wholeList(report: PlanReport): readonly string[] {
  const pending = overview.movingSteps(report)
  const turns = laterTurns(report, pending)
  const later = new Set(turns.flatMap(turn => turn.steps))
  const groups = alikeSteps(
    report,
    pending.filter(step => !later.has(step)),
  )
  if (groups.length === 0) return []
  const isFolded = turns.length > 0 || groups.some(steps => steps.length > 1)
  return [
    ...details(
      'Whole ordered list',
      groups.flatMap(steps => {
        const [step, ...others] = steps
        if (step === undefined) return []
        const needed = overview.condition(report, step, others)
        const name = others.length === 0 ? `\`${step.id}\` ${text(step.title)}` : text(titleOn(step))
        const hosts = hostsNamed(steps.map(({ host }) => host))
        // A range such as "3-7." is not a valid Markdown list marker, so use bullets if any steps are grouped.
        const marker = isFolded ? `- ${numbersOf(report, steps)}:` : `${numbersOf(report, steps)}.`
        return [
          `${marker} ${name}, on ${text(hosts)}, ${roughly(takesOf(step, report.paces).p50Seconds)}${needed === '' ? '' : `, ${text(needed)}`}`,
          ...turns
            .filter(({ after }) => steps.includes(after))
            .map(turn => `- ${numbersOf(report, turn.steps)}: ${text(turn.words)}`),
        ]
      }),
    ),
  ]
}
