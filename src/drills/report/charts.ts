import type { Event } from '../../run/event.ts'
import { type DrillReport, filterByKind } from './report.ts'
import { listMilestones } from './content.ts'
import { escapeMarkup } from '../../views/markup.ts'
import { truncate, formatDuration } from '../../views/layout.ts'

const WIDTH = 960
const LEFT_MARGIN = 130
const RIGHT_MARGIN = 16
const PLOT_WIDTH = WIDTH - LEFT_MARGIN - RIGHT_MARGIN

/** Maps time to x coordinates. All charts use the same scale so that they line up. */
interface TimeScale {
  readonly x: (at: string) => number
  readonly from: number
  readonly to: number
}

function createTimeScale({ startedAt, endedAt }: DrillReport): TimeScale {
  const from = Date.parse(startedAt)
  const to = Math.max(Date.parse(endedAt), from + 1000)
  return { from, to, x: time => LEFT_MARGIN + ((Date.parse(time) - from) / (to - from)) * PLOT_WIDTH }
}

export function renderTimelineChart(report: DrillReport): string {
  const scale = createTimeScale(report)
  const rows = report.phases.filter(phase => phase.startedAt !== undefined)
  const top = 46
  const height = top + rows.length * 24 + 26
  const bars = rows.map((phase, i) => {
    const y = top + i * 24
    const x = scale.x(phase.startedAt ?? '')
    const width = Math.max(3, ((phase.seconds ?? 0) * 1000 * PLOT_WIDTH) / (scale.to - scale.from))
    const cssClass = phase.outcome !== 'done' ? 'bad' : phase.kind === 'fault' ? 'warn' : 'move'
    const label = phase.seconds === undefined ? '' : formatDuration(phase.seconds)
    const labelFitsOnRight = x + width + 70 < WIDTH
    return `<text x="4" y="${y + 15}">${escapeMarkup(truncate(phase.id, 18))}</text><rect class="${cssClass}" x="${formatCoord(x)}" y="${y + 3}" width="${formatCoord(width)}" height="16" rx="2"><title>${escapeMarkup(`${phase.title}: ${label}`)}</title></rect><text class="small" x="${formatCoord(labelFitsOnRight ? x + width + 4 : x - 4)}" y="${y + 15}"${labelFitsOnRight ? '' : ' text-anchor="end"'}>${escapeMarkup(label)}</text>`
  })
  return renderTimeChart('Phases over time', report, height, bars)
}

/** Draws one tick per test request: short for a success, tall for a failure. */
export function renderCanaryChart(report: DrillReport, events: readonly Event[]): string {
  const scale = createTimeScale(report)
  const tries = filterByKind(events, 'canary')
  const services = (['pull', 'push', 'metadata'] as const).filter(service =>
    tries.some(attempt => attempt.service === service),
  )
  if (services.length === 0) return ''
  const top = 46
  const height = top + services.length * 40 + 26
  const rows = services.map((service, i) => {
    const y = top + i * 40
    const attempts = tries.filter(attempt => attempt.service === service)
    // Per pixel column of the chart, draw one tick for each distinct result, so that a success never hides a failure.
    const drawn = new Set<string>()
    const ticks = attempts.flatMap(attempt => {
      const x = Math.round(scale.x(attempt.at))
      const key = `${x} ${String(attempt.ok)}`
      if (drawn.has(key)) return []
      drawn.add(key)
      const [kind, tickHeight] =
        attempt.ok === null ? ['unknown', 14] : attempt.ok ? ['good', 10] : ['bad', 28]
      return [`<rect class="${kind}" x="${x}" y="${y + 30 - tickHeight}" width="2" height="${tickHeight}"/>`]
    })
    const failed = attempts.filter(attempt => attempt.ok === false).length
    return `<text x="4" y="${y + 20}">${service}</text><text class="small" x="4" y="${y + 34}">${failed} of ${attempts.length} failed</text>${ticks.join('')}<line class="base" x1="${LEFT_MARGIN}" x2="${WIDTH - RIGHT_MARGIN}" y1="${y + 30.5}" y2="${y + 30.5}"/>`
  })
  return renderTimeChart('Tries of clients over time', report, height, rows)
}

export function renderQuorumChart(report: DrillReport, events: readonly Event[]): string {
  const scale = createTimeScale(report)
  const snapshots = filterByKind(events, 'quorums')
  const names = [...new Set(snapshots.flatMap(snapshot => Object.keys(snapshot.groups)))]
  if (names.length === 0) return ''
  const top = 46
  const row = 54
  const height = top + names.length * row + 26
  const rows = names.map((name, i) => {
    const base = top + i * row + 42
    const maxMembers = Math.max(1, ...snapshots.map(snapshot => snapshot.groups[name]?.members ?? 0))
    const y = (up: number): number => base - (up / maxMembers) * 34
    const majority = Math.floor(maxMembers / 2) + 1
    let path = ''
    let last = ''
    for (const snapshot of snapshots) {
      const up = snapshot.groups[name]?.up
      if (up === undefined) continue
      path +=
        path === ''
          ? `M${formatCoord(scale.x(snapshot.at))} ${formatCoord(y(up))}`
          : `H${formatCoord(scale.x(snapshot.at))}V${formatCoord(y(up))}`
      last = `${up}/${snapshot.groups[name]?.members ?? 0}`
    }
    const lowest = Math.min(...snapshots.flatMap(snapshot => snapshot.groups[name]?.up ?? []))
    return `<text x="4" y="${base - 18}">${escapeMarkup(truncate(name, 18))}</text><text class="small" x="4" y="${base - 4}">lowest ${lowest}, last ${last}</text><line class="majority" x1="${LEFT_MARGIN}" x2="${WIDTH - RIGHT_MARGIN}" y1="${formatCoord(y(majority))}" y2="${formatCoord(y(majority))}"/><line class="base" x1="${LEFT_MARGIN}" x2="${WIDTH - RIGHT_MARGIN}" y1="${base + 0.5}" y2="${base + 0.5}"/><path class="${lowest < majority ? 'line bad' : 'line'}" d="${path}"/>`
  })
  return renderTimeChart('Members of each group that were up', report, height, rows)
}

/** Draws the hosts grouped by site, or else by first role, and highlights hosts that had a fault. */
export function renderTopologyChart(report: DrillReport): string {
  const hosts = Object.entries(report.hosts)
  const hasSites = hosts.some(([, host]) => host.site !== undefined)
  const columns = new Map<string, (typeof hosts)[number][]>()
  for (const entry of hosts) {
    const [, { site, roles }] = entry
    const name = hasSites ? (site === undefined ? 'no site' : `site ${site}`) : (roles[0] ?? 'hosts')
    columns.set(name, [...(columns.get(name) ?? []), entry])
  }
  const [boxWidth, boxHeight, gap] = [180, 44, 10]
  const tallest = Math.max(1, ...[...columns.values()].map(column => column.length))
  const width = Math.max(WIDTH, columns.size * (boxWidth + 3 * gap))
  const height = 30 + tallest * (boxHeight + gap) + gap
  const drawn = [...columns].map(([name, column], i) => {
    const left = i * (boxWidth + 3 * gap) + gap / 2
    const boxes = column.map(([host, { roles }], j) => {
      const [x, y] = [left + gap, 28 + j * (boxHeight + gap)]
      const broken = report.faults.filter(fault => fault.host === host)
      const caption = broken.length === 0 ? roles.join(', ') : `broken: ${roles.join(', ')}`
      return `<rect class="${broken.length > 0 ? 'bad-box' : 'box'}" x="${x}" y="${y}" width="${boxWidth}" height="${boxHeight}" rx="4"/><text x="${x + 8}" y="${y + 18}">${escapeMarkup(truncate(host, 24))}</text><text class="small" x="${x + 8}" y="${y + 34}">${escapeMarkup(truncate(caption, 30))}</text>`
    })
    return `<rect class="zone" x="${left}" y="1" width="${boxWidth + 2 * gap}" height="${height - 2}" rx="6"/><text x="${left + gap}" y="19">${escapeMarkup(name)}</text>${boxes.join('')}`
  })
  return wrapSvg('Hosts', height, drawn.join(''), width)
}

function renderTimeChart(
  title: string,
  report: DrillReport,
  height: number,
  rows: readonly string[],
): string {
  const scale = createTimeScale(report)
  const milestones = renderMilestoneLines(report, scale, height - 22)
  return wrapSvg(title, height, `${milestones}${rows.join('')}${renderTimeAxis(scale, height - 18)}`)
}

function wrapSvg(name: string, height: number, body: string, width = WIDTH): string {
  return `<div class="scroll"><svg role="img" aria-label="${escapeMarkup(name)}" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}" xmlns="http://www.w3.org/2000/svg">${body}</svg></div>`
}

/** Draws a vertical line per milestone. Labels that would overlap move down one row. */
function renderMilestoneLines(report: DrillReport, scale: TimeScale, bottom: number): string {
  let previousX = -100
  let labelRow = 0
  return listMilestones(report)
    .toSorted((a, b) => Date.parse(a.at) - Date.parse(b.at))
    .map(({ name, what, at }) => {
      const x = scale.x(at)
      const overlapsPreviousLabel = x - previousX < 22
      labelRow = overlapsPreviousLabel ? (labelRow + 1) % 3 : 0
      previousX = x
      return `<line class="mark" x1="${formatCoord(x)}" x2="${formatCoord(x)}" y1="${14 + labelRow * 12}" y2="${bottom}"/><text class="small" x="${formatCoord(x + 2)}" y="${12 + labelRow * 12}">${name}<title>${escapeMarkup(`${name} ${what} ${at}`)}</title></text>`
    })
    .join('')
}

function renderTimeAxis({ from, to }: TimeScale, y: number): string {
  return [0, 0.25, 0.5, 0.75, 1]
    .map(fraction => {
      const x = LEFT_MARGIN + fraction * PLOT_WIDTH
      const anchor = fraction === 0 ? 'start' : fraction === 1 ? 'end' : 'middle'
      return `<text class="small" x="${formatCoord(x)}" y="${y + 12}" text-anchor="${anchor}">${formatDuration(((to - from) * fraction) / 1000)}</text>`
    })
    .join('')
}

const formatCoord = (value: number): string => String(Math.round(value * 10) / 10)
