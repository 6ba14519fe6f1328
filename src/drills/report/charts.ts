import { drillServices } from '../../plan/drill.ts'
import type { Event } from '../../run/event.ts'
import { filterByKind } from '../engine/state.ts'
import type { DrillReport } from './report.ts'
import { listMilestones } from './content.ts'
import { escapeMarkup } from '../../views/markup.ts'
import { buildPicture } from '../../views/picture.ts'
import { renderPictureSvg, wrapSvg } from '../../views/pictureSvg.ts'
import { truncate, formatDuration } from '../../views/layout.ts'

const RIGHT_MARGIN = 20
/** Room for the milestones' labels. */
const TOP = 46

/** Maps time to x coordinates. All charts use the same scale so that they line up. */
interface TimeScale {
  readonly x: (at: string) => number
  readonly from: number
  readonly to: number
  readonly left: number
  readonly right: number
}

function createTimeScale({ startedAt, endedAt }: DrillReport, width: number): TimeScale {
  const from = Date.parse(startedAt)
  const to = Math.max(Date.parse(endedAt), from + 1000)
  const [left, right] = [120, width - RIGHT_MARGIN]
  return {
    from,
    to,
    left,
    right,
    x: time => left + ((Date.parse(time) - from) / (to - from)) * (right - left),
  }
}

export function renderTimelineChart(report: DrillReport, width: number): string {
  const scale = createTimeScale(report, width)
  const rows = report.phases.filter(phase => phase.startedAt !== undefined)
  const height = TOP + rows.length * 24 + 26
  const bars = rows.map((phase, i) => {
    const y = TOP + i * 24
    const x = scale.x(phase.startedAt ?? '')
    const length = Math.max(
      3,
      ((phase.seconds ?? 0) * 1000 * (scale.right - scale.left)) / (scale.to - scale.from),
    )
    const cssClass = phase.outcome !== 'done' ? 'bad' : phase.kind === 'fault' ? 'warn' : 'move'
    const label = phase.seconds === undefined ? '' : formatDuration(phase.seconds)
    const labelFitsOnRight = x + length + 55 < width
    return `<text x="4" y="${y + 15}">${escapeMarkup(truncate(phase.id, 16))}</text><rect class="${cssClass}" x="${formatCoord(x)}" y="${y + 3}" width="${formatCoord(length)}" height="16" rx="2"><title>${escapeMarkup(`${phase.title}: ${label}`)}</title></rect><text class="small" x="${formatCoord(labelFitsOnRight ? x + length + 4 : x - 4)}" y="${y + 15}"${labelFitsOnRight ? '' : ' text-anchor="end"'}>${escapeMarkup(label)}</text>`
  })
  return renderTimeChart('Phases over time', report, scale, height, bars)
}

/** Draws one tick per test request: short for a success, tall for a failure. */
export function renderCanaryChart(report: DrillReport, events: readonly Event[], width: number): string {
  const scale = createTimeScale(report, width)
  const tries = filterByKind(events, 'canary')
  const services = drillServices.filter(service => tries.some(attempt => attempt.service === service))
  if (services.length === 0) return ''
  const height = TOP + services.length * 40 + 26
  const rows = services.map((service, i) => {
    const y = TOP + i * 40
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
    return `<text x="4" y="${y + 20}">${service}</text><text class="small" x="4" y="${y + 34}">${failed} of ${attempts.length} failed</text>${ticks.join('')}<line class="base" x1="${scale.left}" x2="${scale.right}" y1="${y + 30.5}" y2="${y + 30.5}"/>`
  })
  return renderTimeChart('Client requests over time', report, scale, height, rows)
}

export function renderQuorumChart(report: DrillReport, events: readonly Event[], width: number): string {
  const scale = createTimeScale(report, width)
  const snapshots = filterByKind(events, 'quorums')
  const names = [...new Set(snapshots.flatMap(snapshot => Object.keys(snapshot.groups)))]
  if (names.length === 0) return ''
  const row = 54
  const height = TOP + names.length * row + 26
  const rows = names.map((name, i) => {
    const base = TOP + i * row + 42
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
    return `<text x="4" y="${base - 18}">${escapeMarkup(truncate(name, 16))}</text><text class="small" x="4" y="${base - 4}">lowest ${lowest}, last ${last}</text><line class="majority" x1="${scale.left}" x2="${scale.right}" y1="${formatCoord(y(majority))}" y2="${formatCoord(y(majority))}"/><line class="base" x1="${scale.left}" x2="${scale.right}" y1="${base + 0.5}" y2="${base + 0.5}"/><path class="${lowest < majority ? 'line bad' : 'line'}" d="${path}"/>`
  })
  return renderTimeChart('Members of each group that were up', report, scale, height, rows)
}

/** Draws the cluster, and marks the hosts that had a fault. */
export function renderTopologyChart({ hosts, overview, faults }: DrillReport, width: number): string {
  const named = Object.entries(hosts).map(([name, host]) => ({ name, ...host }))
  const marks = new Map(faults.map(({ host }) => [host, { tone: 'lost', text: 'had a fault' }] as const))
  return renderPictureSvg(buildPicture(named, overview, marks), width)
}

function renderTimeChart(
  title: string,
  report: DrillReport,
  scale: TimeScale,
  height: number,
  rows: readonly string[],
): string {
  const milestones = renderMilestoneLines(report, scale, height - 22)
  const body = `${milestones}${rows.join('')}${renderTimeAxis(scale, height - 18)}`
  return wrapSvg(title, scale.right + RIGHT_MARGIN, height, body)
}

/** Draws a vertical line per milestone. Labels that would overlap move down a row, and from the last row to the right. */
function renderMilestoneLines(report: DrillReport, scale: TimeScale, bottom: number): string {
  const rowEnds = [0, 0, 0]
  return listMilestones(report)
    .toSorted((a, b) => Date.parse(a.at) - Date.parse(b.at))
    .map(({ name, what, at }) => {
      const x = scale.x(at)
      const labelX = Math.max(x + 2, Math.min(...rowEnds))
      const labelRow = rowEnds.findIndex(end => end <= labelX)
      rowEnds[labelRow] = labelX + 18
      return `<line class="mark" x1="${formatCoord(x)}" x2="${formatCoord(x)}" y1="${14 + labelRow * 12}" y2="${bottom}"/><text class="small" x="${formatCoord(labelX)}" y="${12 + labelRow * 12}">${name}<title>${escapeMarkup(`${name} ${what} ${at}`)}</title></text>`
    })
    .join('')
}

function renderTimeAxis({ from, to, left, right }: TimeScale, y: number): string {
  return (right - left < 400 ? [0, 0.5, 1] : [0, 0.25, 0.5, 0.75, 1])
    .map(fraction => {
      const x = left + fraction * (right - left)
      const anchor = fraction === 0 ? 'start' : fraction === 1 ? 'end' : 'middle'
      return `<text class="small" x="${formatCoord(x)}" y="${y + 12}" text-anchor="${anchor}">${formatDuration(((to - from) * fraction) / 1000)}</text>`
    })
    .join('')
}

const formatCoord = (value: number): string => String(Math.round(value * 10) / 10)
