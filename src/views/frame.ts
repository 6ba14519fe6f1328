import { pluralize, truncate, formatDuration, type Style, wrapText } from './layout.ts'
import { groupBy } from './lists.ts'

export interface ProgressRow {
  readonly title: string
  readonly host: string
  readonly section: string
  readonly state: 'waiting' | 'running' | 'done' | 'already' | 'failed'
  /** Start time in milliseconds since the epoch. Undefined while the step is waiting. */
  readonly sinceMs?: number
  /** The latest output lines of the step, oldest first. */
  readonly tail: readonly string[]
  /** The condition that the step is waiting for, or the reason why it failed. */
  readonly note?: string
}

export interface Glyphs {
  readonly done: string
  readonly failed: string
  readonly waiting: string
  readonly bar: string
  readonly full: string
  readonly empty: string
  readonly spin: readonly string[]
}

export const unicodeGlyphs: Glyphs = {
  done: '✔',
  failed: '✖',
  waiting: '·',
  bar: '│',
  full: '█',
  empty: '░',
  spin: ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏'],
}
export const asciiGlyphs: Glyphs = {
  done: 'v',
  failed: 'X',
  waiting: '.',
  bar: '|',
  full: '#',
  empty: '-',
  spin: ['-', '\\', '|', '/'],
}

export interface FrameOptions {
  readonly name: string
  readonly columns: number
  /** Terminal height. The frame uses at least one row less, to prevent scrolling. */
  readonly rows: number
  readonly nowMs: number
  readonly sinceMs: number
  readonly remainingSeconds?: number
  /** A message to print below the list of steps, on the last lines of the frame. */
  readonly notice?: string
  readonly glyphs: Glyphs
  readonly style: Style
}

export function renderProgressFrame(rows: readonly ProgressRow[], options: FrameOptions): readonly string[] {
  const { notice, style, columns } = options
  const noticeLines = notice === undefined ? [] : wrapText(notice, columns - 1, '  ').map(style.yellow)
  return [...renderSteps(rows, Math.max(3, options.rows - 1 - noticeLines.length), options), ...noticeLines]
}

function renderSteps(rows: readonly ProgressRow[], height: number, options: FrameOptions): readonly string[] {
  // Try decreasing levels of detail until the frame fits the terminal.
  const levels: readonly DetailLevel[] = [
    { outputLines: 3, sections: 'all' },
    { outputLines: 1, sections: 'all' },
    { outputLines: 1, sections: 'some' },
    { outputLines: 0, sections: 'some' },
    { outputLines: 0, sections: 'none' },
  ]
  for (const level of levels) {
    const lines = renderAtDetailLevel(rows, level, options)
    if (lines.length <= height) return lines
  }
  const lines = renderAtDetailLevel(rows, { outputLines: 0, sections: 'none' }, options)
  return [...lines.slice(0, height - 1), options.style.dim(`  and ${lines.length - height + 1} more`)]
}

interface DetailLevel {
  readonly outputLines: number
  readonly sections: 'all' | 'some' | 'none'
}

function renderAtDetailLevel(
  rows: readonly ProgressRow[],
  level: DetailLevel,
  options: FrameOptions,
): readonly string[] {
  const { glyphs, style, columns } = options
  const sections = groupBy(rows, row => row.section)
  const finishedSections = sections.filter(section => section.every(isFinished))
  const waitingSections = sections.filter(section => section.every(row => row.state === 'waiting'))
  const nameWidth = Math.min(40, Math.max(0, ...sections.map(([row]) => row.section.length)))
  const lines: string[] = [renderProgressBar(rows, options)]
  if (level.sections !== 'all' && finishedSections.length > 0)
    lines.push(style.green(`${glyphs.done} ${pluralize(finishedSections.length, 'section')} done`))
  for (const sectionRows of sections) {
    const isIdle = finishedSections.includes(sectionRows) || waitingSections.includes(sectionRows)
    if (isIdle && level.sections !== 'all') continue
    const { sign, colour } = chooseSectionLook(sectionRows, options)
    const name = sectionRows[0].section.padEnd(nameWidth)
    const count = `${sectionRows.filter(isFinished).length}/${sectionRows.length}`
    if (level.sections !== 'none') lines.push(colour(truncate(`${sign} ${name}  ${count}`, columns - 1)))
    for (const row of sectionRows)
      if (row.state === 'running' || row.state === 'failed') lines.push(...renderStepRow(row, level, options))
  }
  if (level.sections !== 'all' && waitingSections.length > 0)
    lines.push(style.dim(`${glyphs.waiting} ${pluralize(waitingSections.length, 'section')} to come`))
  return lines
}

function chooseSectionLook(rows: readonly ProgressRow[], { glyphs, style }: FrameOptions) {
  if (rows.some(row => row.state === 'failed')) return { sign: glyphs.failed, colour: style.red }
  if (rows.every(isFinished)) return { sign: glyphs.done, colour: style.green }
  if (rows.every(row => row.state === 'waiting')) return { sign: glyphs.waiting, colour: style.dim }
  return { sign: ' ', colour: style.bold }
}

function renderProgressBar(rows: readonly ProgressRow[], options: FrameOptions): string {
  const { glyphs, style, columns } = options
  const finished = rows.filter(isFinished).length
  const barWidth = Math.max(0, Math.min(20, columns - 50))
  const filled = rows.length === 0 ? barWidth : Math.floor((finished / rows.length) * barWidth)
  const bar = barWidth === 0 ? '' : `${glyphs.full.repeat(filled)}${glyphs.empty.repeat(barWidth - filled)} `
  const timeLeft =
    options.remainingSeconds === undefined
      ? ''
      : `, about ${formatDuration(Math.round(options.remainingSeconds))} left`
  const elapsed = formatDuration(wholeSecondsBetween(options.sinceMs, options.nowMs))
  const line = `${bar}${finished}/${rows.length} ${options.name}, ${elapsed}${timeLeft}`
  return style.bold(truncate(line, columns - 1))
}

function renderStepRow(row: ProgressRow, level: DetailLevel, options: FrameOptions): readonly string[] {
  const { glyphs, style, columns, nowMs } = options
  const spinner = glyphs.spin[Math.floor(nowMs / 100) % glyphs.spin.length] ?? ''
  const failed = row.state === 'failed'
  const elapsed =
    row.sinceMs === undefined || failed ? '' : `  ${formatDuration(wholeSecondsBetween(row.sinceMs, nowMs))}`
  const isHostVisibleInTitle =
    row.title.split(/[ ,]/).includes(row.host) && row.title.length + elapsed.length <= columns - 5
  const suffix = `${isHostVisibleInTitle ? '' : `  ${row.host}`}${elapsed}`
  const titleLine = `  ${failed ? glyphs.failed : spinner} ${truncate(row.title, Math.max(10, columns - 5 - suffix.length))}${suffix}`
  const outputLines = row.note === undefined ? row.tail : [...row.tail, row.note]
  const shownOutput = level.outputLines === 0 ? [] : outputLines.slice(-level.outputLines)
  const tail = shownOutput.map(text => style.dim(truncate(`    ${glyphs.bar} ${text}`, columns - 1)))
  return [(failed ? style.red : style.cyan)(truncate(titleLine, columns - 1)), ...tail]
}

function isFinished(row: ProgressRow): boolean {
  return row.state === 'done' || row.state === 'already'
}

/** Rounds down to whole seconds to keep the display from flickering. */
function wholeSecondsBetween(fromMs: number, toMs: number): number {
  return Math.max(0, Math.floor((toMs - fromMs) / 1000))
}
