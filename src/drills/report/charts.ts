import { countNeededMembers } from '../../plan/quorum.ts'
import { nameQuorums } from '../../plan/quorumNames.ts'
import { drillServices } from '../../plan/drill.ts'
import type { Event } from '../../run/event.ts'
import { filterByKind } from '../engine/state.ts'
import type { DrillReport } from './report.ts'
import { formatTimeSinceOrigin, getTimeOrigin, listMilestones } from './content.ts'
import { escapeMarkup } from '../../views/markup.ts'
import { buildPicture } from '../../views/picture.ts'
import { renderPictureSvg, wrapSvg } from '../../views/pictureSvg.ts'
import { truncate, formatDuration } from '../../views/layout.ts'

const LEFT_MARGIN = 136
const RIGHT_MARGIN = 20
const TIMELINE_ROW_HEIGHT = 20
const LABEL_ROW_HEIGHT = 15
const LABEL_GAP = 4
const AXIS_HEIGHT = 22
/** Width of one character of small text, in pixels. A generous estimate, since we do not know which font the browser will use. */
const SMALL_CHARACTER_WIDTH = 6.8

/** Maps time to x coordinates. All charts use the same scale so that they line up. */
interface TimeScale {
  readonly x: (at: string | number) => number
  readonly from: number
  readonly to: number
  readonly left: number
  readonly right: number
}

function createTimeScale({ startedAt, endedAt }: DrillReport, width: number): TimeScale {
  const from = Date.parse(startedAt)
  const to = Math.max(Date.parse(endedAt), from + 1000)
  const [left, right] = [LEFT_MARGIN, width - RIGHT_MARGIN]
  return {
    from,
    to,
    left,
    right,
    x: time => left + ((new Date(time).getTime() - from) / (to - from)) * (right - left),
  }
}

/** Draws the drill's timeline: one row per milestone (such as "fault detected"), followed by one bar per phase. */
export function renderTimelineChart(report: DrillReport, width: number): string {
  const scale = createTimeScale(report, width)
  const milestones = listMilestones(report)
  const phases = report.phases.filter(phase => phase.startedAt !== undefined)
  if (phases.length === 0) return ''
  const renderCaption = (text: string, start: number, end: number, y: number): string =>
    renderLabel(text, fitsAfter(text, end, scale) ? { after: end } : { before: start }, y)
  const points = milestones.map(({ label, at }, i) => {
    const [x, y] = [scale.x(at), i * TIMELINE_ROW_HEIGHT + 15]
    const caption = renderCaption(formatTimeSinceOrigin(report, at), x - 4, x + 4, y)
    return `<text x="4" y="${y}">${label}</text><circle cx="${formatCoord(x)}" cy="${y - 4}" r="4"/>${caption}`
  })
  const barsTop = milestones.length === 0 ? 0 : (milestones.length + 0.5) * TIMELINE_ROW_HEIGHT
  const bars = phases.map(({ id, kind, title, outcome, startedAt = '', seconds }, i) => {
    const [x, y] = [scale.x(startedAt), barsTop + i * TIMELINE_ROW_HEIGHT + 15]
    const length = Math.max(3, scale.x(Date.parse(startedAt) + (seconds ?? 0) * 1000) - x)
    const cssClass = outcome !== 'done' ? 'bad' : kind === 'fault' ? 'warn' : 'move'
    const duration = seconds === undefined ? '' : formatDuration(seconds)
    const bar = `<rect class="${cssClass}" x="${formatCoord(x)}" y="${y - 11}" width="${formatCoord(length)}" height="14" rx="2"><title>${escapeMarkup(`${title}: ${duration}`)}</title></rect>`
    const fillsRow = x < scale.left + 60 && x + length > width - 60
    const name = fillsRow ? `${truncate(id, 9)} ${duration}` : `${truncate(id, 12)} phase`
    return `<text x="4" y="${y}">${escapeMarkup(name)}</text>${bar}${fillsRow ? '' : renderCaption(duration, x, x + length, y)}`
  })
  const height = barsTop + phases.length * TIMELINE_ROW_HEIGHT + 4
  const grid = listTicks(report, scale).map(
    ({ x }) => `<line class="grid" x1="${formatCoord(x)}" x2="${formatCoord(x)}" y1="0" y2="${height}"/>`,
  )
  const spoken = milestones.map(({ label, at }) => `${label} at ${formatTimeSinceOrigin(report, at)}`)
  const body = [...grid, ...points, ...bars, renderTimeAxis(report, scale, height)].join('')
  return wrapSvg(['Events and phases over time', ...spoken].join('; '), width, height + AXIS_HEIGHT, body)
}

/** Draws one tick per test request: short for a success, tall for a failure. */
export function renderCanaryChart(report: DrillReport, events: readonly Event[], width: number): string {
  const scale = createTimeScale(report, width)
  const tries = filterByKind(events, 'canary')
  const services = drillServices.filter(service => tries.some(attempt => attempt.service === service))
  if (services.length === 0) return ''
  const rows = services.map((service, i) => {
    const y = i * 40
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
    return `<text x="4" y="${y + 26}">${service}</text>${ticks.join('')}<line class="base" x1="${scale.left}" x2="${scale.right}" y1="${y + 30.5}" y2="${y + 30.5}"/>`
  })
  return renderTimeChart('Client requests over time', report, scale, services.length * 40 - 4, rows)
}

export function renderQuorumChart(report: DrillReport, events: readonly Event[], width: number): string {
  const scale = createTimeScale(report, width)
  const snapshots = filterByKind(events, 'quorums')
  const names = [...new Set(snapshots.flatMap(snapshot => Object.keys(snapshot.groups)))]
  if (names.length === 0) return ''
  const row = 54
  const rows = names.map((name, i) => {
    const base = i * row + 42
    const maxMembers = Math.max(1, ...snapshots.map(snapshot => snapshot.groups[name]?.members ?? 0))
    const y = (up: number): number => base - (up / maxMembers) * 34
    const majority = countNeededMembers(
      snapshots.findLast(({ groups }) => groups[name])?.groups[name] ?? {},
      maxMembers,
    )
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
    return `<text x="4" y="${base - 18}">${escapeMarkup(truncate(nameQuorums([name]), 16))}</text><text class="small" x="4" y="${base - 4}">lowest ${lowest}, last ${last}</text><line class="majority" x1="${scale.left}" x2="${scale.right}" y1="${formatCoord(y(majority))}" y2="${formatCoord(y(majority))}"/><line class="base" x1="${scale.left}" x2="${scale.right}" y1="${base + 0.5}" y2="${base + 0.5}"/><path class="${lowest < majority ? 'line bad' : 'line'}" d="${path}"/>`
  })
  return renderTimeChart('Healthy members of each quorum', report, scale, names.length * row - 6, rows)
}

/** Draws the cluster, and marks the hosts that had a fault. */
export function renderTopologyChart({ hosts, overview, faults }: DrillReport, width: number): string {
  const named = Object.entries(hosts).map(([name, host]) => ({ name, ...host }))
  const marks = new Map(faults.map(({ host }) => [host, { tone: 'lost', text: 'had a fault' }] as const))
  return renderPictureSvg(buildPicture(named, overview, marks), width)
}

/** Wraps the rendered `rows` in a chart, with labels for the major milestones at the top and a time axis at the bottom. */
function renderTimeChart(
  title: string,
  report: DrillReport,
  scale: TimeScale,
  rowsHeight: number,
  rows: readonly string[],
): string {
  const labels = placeMilestoneLabels(report, scale)
  const top = Math.max(0, ...labels.map(({ row }) => row + 1)) * LABEL_ROW_HEIGHT + 4
  const bottom = top + rowsHeight
  const lines = labels.map(
    ({ x, row }) =>
      `<line class="mark" x1="${formatCoord(x)}" x2="${formatCoord(x)}" y1="${row * LABEL_ROW_HEIGHT + 2}" y2="${bottom}"/>`,
  )
  const texts = labels.map(({ label, x, row }) =>
    renderLabel(
      label,
      fitsAfter(label, x, scale) ? { after: x } : { before: x },
      row * LABEL_ROW_HEIGHT + 12,
    ),
  )
  const plot = `<g transform="translate(0 ${top})">${rows.join('')}</g>`
  const body = [...lines, ...texts, plot, renderTimeAxis(report, scale, bottom)].join('')
  return wrapSvg(title, scale.right + RIGHT_MARGIN, bottom + AXIS_HEIGHT, body)
}

/**
 * Positions each milestone's label next to its vertical line. A label that would overlap earlier labels moves to the row below.
 */
function placeMilestoneLabels(report: DrillReport, scale: TimeScale) {
  const placed: { label: string; x: number; end: number; row: number }[] = []
  for (const { label, at } of listMilestones(report).filter(({ isMajor }) => isMajor)) {
    const x = scale.x(at)
    const start = fitsAfter(label, x, scale) ? x : x - estimateLabelWidth(label)
    const row = Math.max(0, ...placed.filter(({ end }) => end > start).map(other => other.row + 1))
    placed.push({ label, x, end: start + estimateLabelWidth(label), row })
  }
  return placed
}

const estimateLabelWidth = (text: string): number => LABEL_GAP + text.length * SMALL_CHARACTER_WIDTH

const fitsAfter = (text: string, x: number, { right }: TimeScale): boolean =>
  x + estimateLabelWidth(text) <= right + RIGHT_MARGIN

function renderLabel(text: string, place: { after: number } | { before: number }, y: number): string {
  const [x, anchor] =
    'after' in place ? [place.after + LABEL_GAP, 'start'] : [place.before - LABEL_GAP, 'end']
  return `<text class="small label" x="${formatCoord(x)}" y="${y}" text-anchor="${anchor}">${text}</text>`
}

const [MINUTE, HOUR] = [60, 3600]
const TICK_STEPS_SECONDS = [
  ...[1, 2, 5, 10, 15, 30],
  ...[1, 2, 5, 10, 15, 30].map(minutes => minutes * MINUTE),
  ...[1, 2, 3, 6, 12].map(hours => hours * HOUR),
]
const MIN_TICK_DISTANCE = 60

/**
 * Lists the ticks of the time axis, at round intervals counted from the first fault (or from the start, if there was no fault).
 */
function listTicks(report: DrillReport, { x, from, to, left, right }: TimeScale) {
  const minStepSeconds = ((to - from) / 1000) * Math.max(MIN_TICK_DISTANCE / (right - left), 1 / 10)
  const wholeDaysSeconds = Math.ceil(minStepSeconds / (24 * HOUR)) * 24 * HOUR
  const step = TICK_STEPS_SECONDS.find(seconds => seconds >= minStepSeconds) ?? wholeDaysSeconds
  const [unit, unitSeconds] = step >= HOUR ? ['h', HOUR] : step >= MINUTE ? ['min', MINUTE] : ['s', 1]
  const originMs = Date.parse(getTimeOrigin(report))
  const ticks: { x: number; text: string }[] = []
  for (let i = Math.ceil((from - originMs) / 1000 / step); originMs + i * step * 1000 <= to; i += 1) {
    const text = i === 0 ? '0' : `${(i * step) / unitSeconds} ${unit}`
    ticks.push({ x: x(originMs + i * step * 1000), text })
  }
  return ticks
}

function renderTimeAxis(report: DrillReport, scale: TimeScale, y: number): string {
  const ticks = listTicks(report, scale).map(
    ({ x, text }) =>
      `<line class="base" x1="${formatCoord(x)}" x2="${formatCoord(x)}" y1="${y - 5}" y2="${y + 2}"/><text class="small tick" x="${formatCoord(x)}" y="${y + 15}" text-anchor="middle">${text}</text>`,
  )
  const origin = report.figures.faultAt === undefined ? 'start' : 'fault'
  return `${ticks.join('')}<text class="small" x="4" y="${y + 15}">time since ${origin}</text>`
}

const formatCoord = (value: number): string => String(Math.round(value * 10) / 10)
