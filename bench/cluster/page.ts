import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { LOOK_HEADING } from '../look/page.ts'
import { markdownRow, formatSpread, computeSpread } from '../statistics.ts'
import type { Part } from './parts.ts'

export type Side = 'script' | 'runbook'

/** One timed installation of a cluster on bare hosts. */
export interface ClusterRun {
  readonly situation: string
  readonly round: number
  readonly side: Side
  readonly seconds: number
  readonly parts: readonly Part[]
  /** The reason why this run is invalid, if any. */
  readonly wrong?: string
}

/** A starting state of the hosts, and the maximum allowed ratio of runbook's time to the script's time. */
export interface Situation {
  readonly id: string
  readonly title: string
  readonly most: number
}

export interface Found {
  readonly command: string
  readonly date: string
  readonly minutes: number
  readonly machine: readonly string[]
  readonly situations: readonly Situation[]
  readonly runs: readonly ClusterRun[]
}

const HEADING = '\n# A whole cluster\n'

/** Updates some sections of RESULTS.md and leaves the other sections unchanged. */
export function writeResults(
  file: string,
  made: { readonly bench?: string; readonly cluster?: string; readonly look?: string },
): void {
  const old = existsSync(file) ? readFileSync(file, 'utf8') : ''
  const lookAt = old.includes(LOOK_HEADING) ? old.indexOf(LOOK_HEADING) : old.length
  const clusterAt = old.includes(HEADING) ? old.indexOf(HEADING) : lookAt
  const {
    bench = old.slice(0, clusterAt),
    cluster = old.slice(clusterAt, lookAt),
    look = old.slice(lookAt),
  } = made
  writeFileSync(file, `${bench}${cluster}${look}`)
}

export function clusterPage({ command, date, minutes, machine, situations, runs }: Found): string {
  return [
    HEADING,
    `Made by \`${command}\` on ${date}, in ${minutes.toFixed(0)} minutes. Not edited.`,
    '',
    ...machine.map(line => `- ${line}`),
    ...runs.flatMap(({ situation, side, wrong }) =>
      wrong === undefined ? [] : [`- ${situation}, ${side}: does not count: ${wrong}`],
    ),
    '',
    'From bare hosts to three managers, three replicas and a balancer, in turn. `script` runs the same vendor commands over OpenSSH, and looks at',
    'nothing. `x` is the median of the ratios in the same round.',
    '',
    markdownRow(['images', 'script s', 'runbook s', 'x', 'at most', '']),
    markdownRow(Array<string>(6).fill('---')),
    ...situations.map(situation => comparison(situation, runs)),
    '',
    ...situations.flatMap(situation => partLines(situation, runs)),
  ].join('\n')
}

const counting = (runs: readonly ClusterRun[], { id }: Situation, side: Side): readonly ClusterRun[] =>
  runs.filter(run => run.situation === id && run.side === side && run.wrong === undefined)

function comparison(situation: Situation, runs: readonly ClusterRun[]): string {
  const { title, most } = situation
  const [script, own] = [counting(runs, situation, 'script'), counting(runs, situation, 'runbook')]
  const x = computeSpread(
    own.flatMap(({ round, seconds }) =>
      script.filter(one => one.round === round).map(one => seconds / one.seconds),
    ),
  )
  const seconds = (some: readonly ClusterRun[]): string =>
    formatSpread(computeSpread(some.map(run => run.seconds)), 1)
  const verdict = x === undefined ? '' : x.median <= most ? 'PASS' : 'short'
  return markdownRow([title, seconds(script), seconds(own), formatSpread(x), `${most} x`, verdict])
}

/** Breaks down the time of the first valid run of each tool. */
function partLines(situation: Situation, runs: readonly ClusterRun[]): readonly string[] {
  const [script, own] = [counting(runs, situation, 'script')[0], counting(runs, situation, 'runbook')[0]]
  if (!own) return []
  const names = new Set([...own.parts, ...(script?.parts ?? [])].map(({ what }) => what))
  const cell = (seconds: number | undefined): string => seconds?.toFixed(1) ?? ''
  return [
    `## Images ${situation.title}: what the time was for`,
    '',
    markdownRow(['part', 'script s', 'runbook s', 'of it commands', 'waits and looks']),
    markdownRow(Array<string>(5).fill('---')),
    ...[...names].map(what => {
      const [theirs, ours] = [script, own].map(run => run?.parts.find(part => part.what === what))
      return markdownRow([
        what,
        cell(theirs?.commands),
        cell(ours && ours.commands + ours.waits),
        cell(ours?.commands),
        cell(ours?.waits),
      ])
    }),
    '',
  ]
}
