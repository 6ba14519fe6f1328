import { isMajorityLost } from '../plan/quorum.ts'
import type { Step } from '../plan/step.ts'
import { escapeReportForDisplay } from './escapedPlan.ts'
import { FACT_COMMANDS_HEADING, listFactCommandsWithTheirHosts } from './factCommands.ts'
import { listFindings } from './findings.ts'
import { formatPlanTitle, listPlanImpacts, summarizeChanges } from './impact.ts'
import { escapeMarkup, renderHtmlTable, renderHtmlPage } from './markup.ts'
import { getPlanOutline, type OutlineEntry } from './outline.ts'
import * as overview from './overview.ts'
import { describeDeferredHandlers } from './pendingHandlers.ts'
import { buildPlanPicture } from './picture.ts'
import { BOTH_WIDTHS_STYLE, renderAtBothWidths, renderPictureSvg } from './pictureSvg.ts'
import type { PlanReport } from './planReport.ts'
import { formatQuorumTableCell } from './quorumText.ts'
import { type Detail, listCommandsAndDiffs, listChangeDetails, ShellPrograms } from './stepDetails.ts'
import { formatRuntimeValueName, listRuntimeValues, describeWhenKnown } from './unknowns.ts'
import { mergeStepDetails, type Variant } from './variants.ts'

/** Renders the plan as a self-contained HTML page without scripts or external resources, in light and dark mode. */
export function renderPlanHtml(rawReport: PlanReport, playbook: string): string {
  const report = escapeReportForDisplay(rawReport)
  const title = formatPlanTitle(report)
  const summary = summarizeChanges(report)
  const { changes, checks } = getPlanOutline(report)
  const programs = new ShellPrograms()
  const picture = buildPlanPicture(report)
  const impact = listPlanImpacts(report).map(
    ({ severity, label, text }) =>
      `<li class="${severity}">${severity === 'note' ? escapeHtml(label) : `<strong>${escapeHtml(label)}</strong>`}${text === '' ? '' : `: ${escapeHtml(text.replaceAll(' -> ', ' → '))}`}</li>`,
  )
  const sections = [
    renderFindings(report),
    renderEntries('Changes', changes, report, programs),
    renderEntries('Checks during the run', checks, report, programs),
    renderFactCommands(report),
    ...describeDeferredHandlers(report).map(line => `<p>${escapeHtml(line)}</p>`),
    renderQuorumTimeline(report),
    renderSection(
      'Hosts',
      renderAtBothWidths(width => renderPictureSvg(picture, width)),
    ),
    renderRuntimeValues(report),
    renderShellPrograms(programs),
  ]
  const body = `<header>
<h1>${escapeHtml(title)}</h1>${summary === '' ? '' : `\n<p><strong>${escapeHtml(summary)}</strong></p>`}
${impact.length === 0 ? '' : `<ul>${impact.join('')}</ul>`}
<p class="dim">${escapeHtml(`${overview.describeOmittedStepCounts(report)} ${overview.describeCriticalPathAndEstimateSource(report)}`.trim())} Plan <code>${report.digest}</code> of ${escapeHtml(playbook)}, ${escapeHtml(overview.describePlanSource(report))}.</p>
</header>
<main>
${sections.filter(section => section !== '').join('\n')}
</main>`
  return renderHtmlPage(escapeHtml(`runbook plan, ${title}`), STYLE, body)
}

const STYLE = `
:root{color-scheme:light dark;--ink:#1c2024;--dim:#5b636b;--page:#fff;--panel:#f4f6f8;--line:#cfd6dd;--bad:#b42318;--warn:#8f5000;--good:#176b3a;--link:#0b57b0}
@media (prefers-color-scheme:dark){:root{--ink:#e8eaed;--dim:#a3abb3;--page:#14171a;--panel:#1f2428;--line:#3a4249;--bad:#ff8d80;--warn:#f0b35a;--good:#74d69b;--link:#8ab8ff}}
body{font:15px/1.5 system-ui,sans-serif;color:var(--ink);background:var(--page);max-width:70rem;margin:0 auto;padding:1.5rem}
h1{font-size:1.5rem;margin:0}h2{font-size:1.1rem;margin:2rem 0 .5rem}.dim{color:var(--dim)}code,pre{font:13px/1.45 ui-monospace,monospace}code{overflow-wrap:anywhere}
pre{background:var(--panel);padding:.6rem;overflow-x:auto;white-space:pre-wrap;overflow-wrap:anywhere;border-radius:4px;margin:.3rem 0}
.scroll{overflow-x:auto}table{border-collapse:collapse}th,td{border:1px solid var(--line);padding:.25rem .6rem;text-align:left;vertical-align:top}th{background:var(--panel)}
.error,.irreversible{color:var(--bad)}.warning,.interrupts{color:var(--warn)}ins{color:var(--good);text-decoration:none}del{color:var(--bad);text-decoration:none}
header ul{margin:.5rem 0;padding-left:1.2rem}summary{cursor:pointer;color:var(--dim)}details{margin:.2rem 0}
article{display:grid;grid-template-columns:5.5rem minmax(0,1fr) fit-content(30%);gap:0 1rem;border-top:1px solid var(--line);padding:.4rem 0}
article h3{font-size:1rem;margin:0}article p{margin:.2rem 0;overflow-wrap:anywhere}article>span:first-child{text-align:right;color:var(--dim)}article>span:last-child{text-align:right}
.steps td:first-child{min-width:11rem}td code{overflow-wrap:normal}a{color:var(--link)}
${BOTH_WIDTHS_STYLE}
@media (max-width:40rem){body{padding:1rem}article{display:block}}
@media print{details::details-content{content-visibility:visible;display:block;height:auto}body{max-width:none;padding:0}article,tr,svg{break-inside:avoid}h2,h3{break-after:avoid}}`

function renderFindings(report: PlanReport): string {
  const items = listFindings(report, true).map(({ severity, code, message, where, help }) => {
    const remarks = [where === '' ? '' : `(${where})`, help === undefined ? '' : `Help: ${help}`]
      .join(' ')
      .trim()
    return `<li><span class="${severity}">${severity} ${escapeHtml(code)}</span> ${escapeHtml(message)} <span class="dim">${escapeHtml(remarks)}</span></li>`
  })
  return items.length === 0 ? '' : renderSection('Findings', `<ul>${items.join('')}</ul>`)
}

function renderEntries(
  title: string,
  entries: readonly OutlineEntry[],
  report: PlanReport,
  programs: ShellPrograms,
): string {
  const listChanges = (step: Step) => listChangeDetails(report, step, true)
  const listCommands = (step: Step) => listCommandsAndDiffs(report, step, programs)
  const articles = entries.map(({ steps, numbers, marker, remarks, hosts, duration, rolling, ...entry }) => {
    const changes = mergeStepDetails(report, steps, listChanges, false)
    const commands = mergeStepDetails(report, steps, listCommands, true)
    return [
      rolling === undefined ? '' : `<p><strong>${escapeHtml(rolling)}:</strong></p>`,
      `<article><span>${numbers} ${marker}</span><div><h3 class="${entry.risk}">${escapeHtml(entry.title)}</h3>`,
      remarks.length === 0 ? '' : `<p><em>${escapeHtml(remarks.join('; '))}</em></p>`,
      renderStepDetailsByHostGroup(changes),
      commands.length === 0
        ? ''
        : `<details><summary>All commands</summary>${renderStepDetailsByHostGroup(commands)}</details>`,
      `</div><span>${escapeHtml(hosts)}${duration === '' ? '' : ` <span class="dim">· ${duration}</span>`}</span></article>`,
    ].join('')
  })
  return articles.length === 0 ? '' : renderSection(title, articles.join('\n'))
}

function renderStepDetailsByHostGroup(variants: readonly Variant[]): string {
  const renderVariant = ({ scope, details }: Variant): string =>
    (scope === undefined ? '' : `<p>${escapeHtml(scope)}:</p>`) + details.map(renderDetail).join('')
  return variants.map(renderVariant).join('')
}

function renderDetail({ type, text }: Detail): string {
  if (type === 'note') return `<p class="dim">${escapeHtml(text)}</p>`
  return `<pre>${type === 'diff' ? text.split('\n').map(renderDiffLine).join('\n') : escapeHtml(text)}</pre>`
}

function renderFactCommands(report: PlanReport): string {
  const blocks = listFactCommandsWithTheirHosts(report).map(
    ({ hosts, command }) => `<p>on ${escapeHtml(hosts)}:</p><pre>${escapeHtml(`$ ${command}`)}</pre>`,
  )
  return blocks.length === 0 ? '' : renderSection(FACT_COMMANDS_HEADING, blocks.join('\n'))
}

function renderShellPrograms(programs: ShellPrograms): string {
  const blocks = programs.list().map(({ name, text }) => {
    return `<details><summary>${escapeHtml(name)}</summary><pre>${escapeHtml(text)}</pre></details>`
  })
  return blocks.length === 0 ? '' : renderSection('Shell programs used by the commands', blocks.join('\n'))
}

function renderQuorumTimeline(report: PlanReport): string {
  const rows = overview.buildQuorumTimeline(report)
  const columns = overview.listTimelineColumns(rows)
  if (rows.length <= 1) return ''
  const body = rows.map(row => [
    escapeHtml(row.label),
    ...columns.map(({ name }) => {
      const after = row.after[name]
      const cell = escapeHtml(formatQuorumTableCell(row.low[name], after))
      const isAtRisk = after !== undefined && after.members > 1 && after.spare <= 0
      return isAtRisk
        ? `<strong class="${isMajorityLost(after) ? 'error' : 'warning'}">${cell}</strong>`
        : cell
    }),
  ])
  const table = renderHtmlTable(
    ['after step', ...columns.map(({ heading }) => escapeHtml(heading))],
    body,
    'steps',
  )
  const legend =
    'Each cell shows members up/total, and (how many more may fail). "low" is the number up during the step.'
  return renderSection('Quorum timeline', `${table}<p class="dim">${legend}</p>`)
}

function renderRuntimeValues(report: PlanReport): string {
  const runtimeValues = listRuntimeValues(report)
  if (runtimeValues.length === 0) return ''
  const rows = runtimeValues.map(value => [
    `<code>${escapeHtml(formatRuntimeValueName(value))}</code>`,
    `${escapeHtml(describeWhenKnown(report, value))} <code>${escapeHtml(value.step)}</code>`,
  ])
  return renderSection(
    `Values known only at run time (${runtimeValues.length})`,
    renderHtmlTable(['value', 'known'], rows),
  )
}

function renderSection(title: string, body: string): string {
  return `<section><h2>${escapeHtml(title)}</h2>${body}</section>`
}

function renderDiffLine(line: string): string {
  if (line.startsWith('+')) return `<ins>${escapeHtml(line)}</ins>`
  return line.startsWith('-') ? `<del>${escapeHtml(line)}</del>` : escapeHtml(line)
}

function escapeHtml(text: string): string {
  return escapeMarkup(text).replaceAll("'", '&#39;')
}
