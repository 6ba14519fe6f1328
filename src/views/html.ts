import { estimateStepDuration } from '../plan/pace.ts'
import { isMajorityLost } from '../plan/quorum.ts'
import { showCheck, showOp } from '../plan/show.ts'
import type { Host, Step } from '../plan/step.ts'
import { listFileChanges } from './fileChange.ts'
import { formatApproxDuration, pluralize, formatMinutes } from './layout.ts'
import { formatStepNumbers, formatGroupTitle } from './groupSteps.ts'
import { groupRiskRows } from './groupRisks.ts'
import * as overview from './overview.ts'
import { formatQuorumCell, formatMembersUp, describeSpareMembers } from './quorumText.ts'
import { escapeMarkup, renderHtmlTable } from './markup.ts'
import { describeDeferredWork } from './owed.ts'
import { escapeReportForDisplay } from './escapedPlan.ts'
import { countForecasts, type PlanReport } from './text.ts'
import { formatRuntimeValueName, listRuntimeValues, describeWhenKnown } from './unknowns.ts'

/** Renders the plan as a self-contained HTML page without scripts or external resources, in light and dark mode. */
export function renderPlanHtml(rawReport: PlanReport, playbook: string): string {
  const report = escapeReportForDisplay(rawReport)
  const { run, depend, hold } = countForecasts(report.outlooks)
  const { create, update, delete: remove } = overview.countActions(report)
  const { p50Seconds, p90Seconds } = overview.estimatePlanDuration(report)
  const lowest = overview.findLowestMargin(report)
  const title = `${report.plan.name}: ${run + depend === 0 ? overview.describeIdlePlan(report) : `${create} add, ${update} change, ${remove} remove`}`
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>${escapeHtml(`runbook plan, ${title}`)}</title>
<style>${STYLE}</style>
</head>
<body>
<header>
<h1>${escapeHtml(title)}</h1>
<p>${[
    overview.describePendingCounts(report),
    `${hold} already hold`,
    `${formatApproxDuration(p50Seconds)} (slow: ${formatMinutes(p90Seconds)})${overview.describeEstimateHistory(report)}`,
    lowest === undefined
      ? 'no quorum is brought nearer to loss'
      : `lowest margin ${lowest.name} ${formatMembersUp(lowest.margin)}, ${describeSpareMembers(lowest.margin)}`,
    `${pluralize(overview.listIrreversibleSteps(report).length, 'point')} of no return`,
    `${overview.countOpaqueSteps(report)} opaque`,
  ]
    .map(escapeHtml)
    .join(' · ')}</p>
<p class="dim">${escapeHtml(playbook)} · plan <code>${report.digest}</code> · ${escapeHtml(overview.describePlanSource(report))}</p>
</header>
${[renderFindings(report), renderRisks(report), renderQuorumTimeline(report), renderHostDiagram(report), renderStepsByHost(report), renderExecutionOrder(report), renderRuntimeValues(report), renderDeferredWork(report)].filter(part => part !== '').join('\n')}
</body>
</html>
`
}

const STYLE = `
:root{color-scheme:light dark;--ink:#1c2024;--dim:#5b636b;--page:#fff;--panel:#f4f6f8;--line:#cfd6dd;--bad:#b42318;--warn:#8f5000;--good:#176b3a;--move:#dcebfb;--link:#0b57b0}
@media (prefers-color-scheme:dark){:root{--ink:#e8eaed;--dim:#a3abb3;--page:#14171a;--panel:#1f2428;--line:#3a4249;--bad:#ff8d80;--warn:#f0b35a;--good:#74d69b;--move:#1d3a57;--link:#8ab8ff}}
body{font:15px/1.5 system-ui,sans-serif;color:var(--ink);background:var(--page);max-width:70rem;margin:0 auto;padding:1.5rem}
h1{font-size:1.5rem;margin:0}h2{font-size:1.1rem;margin:2rem 0 .5rem}.dim{color:var(--dim)}code,pre{font:13px/1.45 ui-monospace,monospace}code{overflow-wrap:anywhere}
pre{background:var(--panel);padding:.6rem;overflow-x:auto;white-space:pre-wrap;overflow-wrap:anywhere;border-radius:4px;margin:.3rem 0}
.scroll{overflow-x:auto}table{border-collapse:collapse}th,td{border:1px solid var(--line);padding:.25rem .6rem;text-align:left;vertical-align:top}th{background:var(--panel)}
.error,.irreversible{color:var(--bad)}.warning,.interrupts{color:var(--warn)}ins{color:var(--good);text-decoration:none}del{color:var(--bad);text-decoration:none}
details{border:1px solid var(--line);border-radius:4px;margin:.4rem 0;padding:.3rem .8rem}summary{cursor:pointer;font-weight:600}
svg{max-width:100%;height:auto}.steps td:first-child{min-width:11rem}.order td:nth-child(n+2){white-space:nowrap}td code{overflow-wrap:normal}a{color:var(--link)}svg text{fill:var(--ink);font:13px system-ui,sans-serif}svg .small{fill:var(--dim);font-size:11px}
svg rect{fill:var(--panel);stroke:var(--line)}svg .moves{fill:var(--move)}svg .zone{fill:none;stroke-dasharray:4 3}
@media (max-width:40rem){svg{max-width:none}body{padding:1rem}}
@media print{details::details-content{content-visibility:visible;display:block;height:auto}body{max-width:none;padding:0}article,tr,svg{break-inside:avoid}h2,h3{break-after:avoid}}`

function renderDeferredWork(report: PlanReport): string {
  return describeDeferredWork(report)
    .map(line => `<p>${escapeHtml(line)}</p>`)
    .join('\n')
}

function renderFindings({ findings: placedFindings }: PlanReport): string {
  if (placedFindings.length === 0) return ''
  return renderSection(
    `Findings (${placedFindings.length})`,
    renderHtmlTable(
      ['code', 'what', 'where', 'help'],
      placedFindings.map(({ finding, place }) => [
        `<span class="${finding.severity}">${finding.severity} ${escapeHtml(finding.code)}</span>`,
        escapeHtml(finding.message),
        escapeHtml([finding.host, place].filter(part => part !== undefined).join(', ')),
        escapeHtml(finding.help ?? ''),
      ]),
    ),
  )
}

function renderRisks(report: PlanReport): string {
  const rows = groupRiskRows(report)
  if (rows.length === 0) return ''
  return renderSection(
    `Risks (${overview.buildRiskRows(report).length})`,
    renderHtmlTable(
      ['step', 'why', 'guard'],
      rows.map(({ steps, severity, why, guard }) => [
        linkToStepGroup(report, steps),
        `<span class="${severity}">${escapeHtml(why)}</span>`,
        escapeHtml(guard),
      ]),
      'steps',
    ),
  )
}

/** Links to the first step of a group. For several steps, appends their number range and shared title. */
function linkToStepGroup(report: PlanReport, steps: readonly Step[]): string {
  const [first] = steps
  if (first === undefined) return ''
  const number = overview.getStepNumber(report, first)
  const rest = formatStepNumbers(report, steps).slice(String(number).length).replace('-', ' to ')
  return steps.length === 1
    ? linkToStep(first, number)
    : `${linkToStep(first, number)}${rest}: ${escapeHtml(formatGroupTitle(steps))}`
}

function renderQuorumTimeline(report: PlanReport): string {
  const rows = overview.buildQuorumTimeline(report)
  const names = report.plan.quorums.map(quorum => quorum.name)
  if (rows.length === 0) return ''
  return renderSection(
    'Quorum timeline',
    `${renderHtmlTable(
      ['after step', ...names.map(escapeHtml)],
      rows.map(row => [
        escapeHtml(row.label),
        ...names.map(name => {
          const after = row.after[name]
          const shown = escapeHtml(formatQuorumCell(row.low[name], after))
          return after !== undefined && after.members > 1 && after.spare <= 0
            ? `<strong class="${isMajorityLost(after) ? 'error' : 'warning'}">${shown}</strong>`
            : shown
        }),
      ]),
      'steps',
    )}<p class="dim">Members up / members (how many more can be lost; "low": while the step runs).</p>`,
  )
}

const box = { width: 190, height: 58, gap: 14, head: 26 }

/** Draws one column per site, or per first role if there are no sites. Hosts with pending steps are highlighted. */
function renderHostDiagram(report: PlanReport): string {
  const hosts = Object.values(report.plan.hosts)
  const columns = new Map<string, Host[]>()
  const hasSites = hosts.some(host => host.site !== undefined)
  for (const host of hosts) {
    const name = hasSites
      ? host.site === undefined
        ? 'no site'
        : `site ${host.site}`
      : (host.roles[0] ?? 'hosts')
    const column = columns.get(name)
    if (column === undefined) columns.set(name, [host])
    else column.push(host)
  }
  const pendingByHost = overview.groupPendingStepsByHost(report)
  const tallest = Math.max(0, ...[...columns.values()].map(column => column.length))
  const width = columns.size * (box.width + 3 * box.gap)
  const height = box.head + tallest * (box.height + box.gap) + box.gap
  const drawn = [...columns].map(([name, column], i) => {
    const left = i * (box.width + 3 * box.gap) + box.gap / 2
    const zone = `<rect class="zone" x="${left}" y="1" width="${box.width + 2 * box.gap}" height="${height - 2}" rx="6"/><text x="${left + box.gap}" y="18">${escapeHtml(name)}</text>`
    const boxes = column.map((host, j) => {
      const [x, y] = [left + box.gap, box.head + j * (box.height + box.gap)]
      const steps = pendingByHost.get(host.name)?.length ?? 0
      return `<rect${steps > 0 ? ' class="moves"' : ''} x="${x}" y="${y}" width="${box.width}" height="${box.height}" rx="4"/><text x="${x + 8}" y="${y + 18}">${escapeHtml(truncateLabel(host.name, 24))}</text><text class="small" x="${x + 8}" y="${y + 34}">${escapeHtml(truncateLabel(`${host.address} ${host.roles.join(', ')}`, 29))}</text><text class="small" x="${x + 8}" y="${y + 50}">${steps === 0 ? 'stays as it is' : pluralize(steps, 'step')}</text>`
    })
    return zone + boxes.join('')
  })
  return renderSection(
    'Hosts',
    `<div class="scroll"><svg role="img" aria-label="${escapeHtml(`${pluralize(hosts.length, 'host')}, ${pendingByHost.size} of them changed`)}" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}" xmlns="http://www.w3.org/2000/svg">${drawn.join('')}</svg></div>`,
  )
}

function renderStepsByHost(report: PlanReport): string {
  const pendingByHost = overview.groupPendingStepsByHost(report)
  if (pendingByHost.size === 0) return ''
  const blocks = [...pendingByHost].map(
    ([host, steps]) =>
      `<details><summary>${escapeHtml(host)} (${escapeHtml(report.plan.hosts[host]?.address ?? '')}): ${pluralize(steps.length, 'step')}</summary>${steps.map(step => renderStep(report, step)).join('')}</details>`,
  )
  return renderSection('Steps by host', blocks.join('\n'))
}

function renderStep(report: PlanReport, step: Step): string {
  const files = listFileChanges(step, report.present ?? new Map())
  const needed = overview.describeRunCondition(report, step)
  return `<article id="${getStepAnchor(step)}"><h3>${overview.getStepNumber(report, step)} ${escapeHtml(step.title)}${step.risk === 'none' ? '' : ` <span class="${step.risk}">${step.risk}</span>`}</h3>
<p class="dim"><code>${escapeHtml(step.id)}</code>${step.needs.length === 0 ? '' : ` after ${overview.formatDependencies(report, step, id => `<code>${escapeHtml(id)}</code>`, escapeHtml)}`}, ${formatApproxDuration(estimateStepDuration(step, report.paces).p50Seconds)}${renderCondition(needed)}</p>
${step.run.map(op => `<pre>${escapeHtml(showOp(op))}</pre>`).join('')}${files
    .map(
      file =>
        `<p><code>${escapeHtml(file.path)}</code>${file.note === undefined ? '' : ` (${escapeHtml(file.note)})`}</p>${file.diff === '' ? '' : `<pre>${file.diff.split('\n').map(renderDiffLine).join('\n')}</pre>`}`,
    )
    .join(
      '',
    )}${step.goal.length === 0 ? '' : `<p>Done when <code>${escapeHtml(step.goal.map(showCheck).join(' and '))}</code></p>`}</article>`
}

function renderExecutionOrder(report: PlanReport): string {
  const pending = overview.listPendingSteps(report)
  if (pending.length === 0) return ''
  return renderSection(
    'In order',
    renderHtmlTable(
      ['step', 'host', 'about', 'risk'],
      pending.map(step => [
        `${linkToStep(step, overview.getStepNumber(report, step))} ${escapeHtml(step.title)}${renderCondition(overview.describeRunCondition(report, step))}`,
        escapeHtml(step.host),
        formatMinutes(estimateStepDuration(step, report.paces).p50Seconds),
        `<span class="${step.risk}">${step.risk}</span>`,
      ]),
      'steps order',
    ),
  )
}

function renderRuntimeValues(report: PlanReport): string {
  const unknowns = listRuntimeValues(report)
  if (unknowns.length === 0) return ''
  const rows = unknowns.map(unknown => [
    `<code>${escapeHtml(formatRuntimeValueName(unknown))}</code>`,
    `${escapeHtml(describeWhenKnown(report, unknown))} <code>${escapeHtml(unknown.step)}</code>`,
  ])
  return renderSection(`Known only later (${unknowns.length})`, renderHtmlTable(['value', 'known'], rows))
}

function renderCondition(condition: string): string {
  return condition === '' ? '' : `, <strong>${escapeHtml(condition)}</strong>`
}

function renderSection(title: string, body: string): string {
  return `<section><h2>${escapeHtml(title)}</h2>${body}</section>`
}

function linkToStep(step: Step, number: number): string {
  return `<a href="#${getStepAnchor(step)}">${number} <code>${escapeHtml(step.id)}</code></a>`
}

function getStepAnchor(step: Step): string {
  return `step-${encodeURIComponent(step.id)}`
}

function renderDiffLine(line: string): string {
  if (line.startsWith('+')) return `<ins>${escapeHtml(line)}</ins>`
  return line.startsWith('-') ? `<del>${escapeHtml(line)}</del>` : escapeHtml(line)
}

function truncateLabel(text: string, maxLength: number): string {
  return text.length <= maxLength ? text : `${text.slice(0, maxLength - 1)}…`
}

function escapeHtml(text: string): string {
  return escapeMarkup(text).replaceAll("'", '&#39;')
}
