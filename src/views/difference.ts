import { structuredPatch } from 'diff'
import { canonicalJson } from '../plan/canonical.ts'
import { escapeInvisibleInJson } from '../plan/visible.ts'
import { type ChangedStep, arePlansEqual, type PlanDifference } from '../plan/difference.ts'
import { plainStyle, type Style } from './layout.ts'
import { chooseFence } from './markdownText.ts'

export function renderPlanDiffText(diff: PlanDifference, style: Style = plainStyle): string {
  if (arePlansEqual(diff)) return `the same plan ${diff.to.slice(0, 12)}\n`
  const { added, removed, changed, unchanged, inputs } = diff
  return [
    style.bold(
      `plan ${diff.from.slice(0, 12)} -> ${diff.to.slice(0, 12)}: ${formatChangeCounts(diff)}, ${unchanged} the same`,
    ),
    ...(inputs.length === 0 ? [] : [`changed inputs: ${inputs.join(', ')}`]),
    ...removed.map(id => style.red(`- ${id}`)),
    ...added.map(id => style.green(`+ ${id}`)),
    ...changed.flatMap(change => [
      style.yellow(`~ ${change.step}: ${change.members.join(', ')}`),
      ...renderCommandDiffLines(change.commands).map(line => `    ${colourDiffLine(line, style)}`),
    ]),
    '',
  ].join('\n')
}

export function renderPlanDiffMarkdown(diff: PlanDifference): string {
  if (arePlansEqual(diff)) return `The same plan \`${diff.to.slice(0, 12)}\`.\n`
  const { added, removed, changed, unchanged, inputs } = diff
  return [
    `#### Plan \`${diff.from.slice(0, 12)}\` → \`${diff.to.slice(0, 12)}\`: ${formatChangeCounts(diff)}, ${unchanged} the same`,
    ...(inputs.length === 0 ? [] : ['', `Other differences: ${inputs.join(', ')}.`]),
    '',
    ...removed.map(id => `- removed \`${id}\``),
    ...added.map(id => `- added \`${id}\``),
    ...changed.flatMap(change => {
      const lines = renderCommandDiffLines(change.commands)
      const ticks = chooseFence(lines.join('\n'))
      return [
        `- changed \`${change.step}\`: ${change.members.join(', ')}`,
        ...(lines.length === 0
          ? []
          : ['', `  ${ticks}diff`, ...lines.map(line => `  ${line}`), `  ${ticks}`]),
      ]
    }),
    '',
  ].join('\n')
}

export function renderPlanDiffJson(diff: PlanDifference): string {
  return `${escapeInvisibleInJson(canonicalJson({ format: 'runbook.plan-diff/1', same: arePlansEqual(diff), ...diff }))}\n`
}

function formatChangeCounts({ added, removed, changed }: PlanDifference): string {
  return `${added.length} added, ${removed.length} removed, ${changed.length} changed`
}

/** Shows only the changed lines with two lines of context, so that a small edit in a long script stands out. */
function renderCommandDiffLines({ removed, added }: ChangedStep['commands']): readonly string[] {
  const joinLines = (commands: readonly string[]): string => commands.map(command => `${command}\n`).join('')
  const { hunks } = structuredPatch('', '', joinLines(removed), joinLines(added), '', '', { context: 2 })
  return hunks.flatMap((hunk, i) => [
    ...(i === 0 ? [] : ['  …']),
    ...hunk.lines.map(line => `${line.slice(0, 1)} ${line.slice(1)}`),
  ])
}

function colourDiffLine(line: string, style: Style): string {
  if (line.startsWith('-')) return style.red(line)
  return line.startsWith('+') ? style.green(line) : line
}
