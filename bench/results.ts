import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { computeSpread, formatSpread, markdownRow } from './statistics.ts'

/** One figure, with its value in each round. */
export interface Row {
  readonly title: string
  readonly values: readonly number[]
  /** The same figure for other tools. */
  readonly beside?: readonly (readonly [tool: string, values: readonly number[]])[]
}

const HEADINGS = [
  'Steps',
  'Everyday playbooks',
  'A file between hosts',
  'HTTP requests',
  'Loops over output',
  'Growth',
  'A whole cluster',
  'A cluster with nothing to do',
  'A stack',
  'Many stacks',
  'A volume',
  'Backups',
  'restic',
  'Recovery',
  'Moving images',
] as const

/** The part of RESULTS.md that one command measures. */
export interface Section {
  readonly heading: (typeof HEADINGS)[number]
  readonly about: string
  readonly rows: readonly Row[]
  /** Markdown that follows the rows. */
  readonly details?: string
  /** The runs that did not do their work, each with the reason. */
  readonly invalid: readonly string[]
}

/** A timed run of one tool. */
export interface Timed {
  readonly round: number
  readonly seconds: number
  /** The reason why this run is invalid, if any. */
  readonly wrong?: string
}

/** Divides the time of each valid run by that of the valid reference in the same round. */
export function listRatios(runs: readonly Timed[], references: readonly Timed[]): readonly number[] {
  return runs.flatMap(({ round, seconds, wrong }) =>
    references
      .filter(other => other.round === round && (wrong ?? other.wrong) === undefined)
      .map(other => seconds / other.seconds),
  )
}

/** @param origin the command, date, commit and machine */
export function renderSection({ heading, about, rows, details, invalid }: Section, origin: string): string {
  const lines = rows.flatMap(({ title, values, beside = [] }) => {
    const spread = computeSpread(values)
    if (spread === undefined) return []
    const others = beside.flatMap(([tool, theirs]) => {
      const median = computeSpread(theirs)?.median
      return median === undefined ? [] : [`${tool} ${median.toFixed(2)}`]
    })
    return [[title, formatSpread(spread), others.join(', ')]]
  })
  const head = ['', 'runbook', 'beside it']
  const table = [head, head.map(() => '---'), ...lines].map(markdownRow).join('\n')
  const notes = invalid.map(reason => `Does not count: ${reason}`)
  return `${[`## ${heading}`, about, table, ...(details ? [details] : []), ...notes, origin].join('\n\n')}\n`
}

const HEAD = `# Speed

Medians, with the lowest and highest value; (1) marks a single run. Written by [the benchmark](README.md).
`

/** Replaces one section of a results page, and keeps the others. */
export function writeSection(file: string, text: string): void {
  const sections = [text, ...(existsSync(file) ? readFileSync(file, 'utf8').split(/\n(?=## )/) : [])]
  const kept = HEADINGS.flatMap(heading => sections.find(one => one.startsWith(`## ${heading}\n`)) ?? [])
  writeFileSync(file, [HEAD, ...kept].join('\n'))
}
