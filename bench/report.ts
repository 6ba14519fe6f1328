import type { CostsByProgram } from './alone.ts'
import { planSizes } from './alone.ts'
import {
  costGoals,
  goals,
  helpSeconds,
  outputRatio,
  planningMiB,
  planningSeconds,
  startRatio,
  sweepCasesPerSecond,
} from './goals.ts'
import { renderPhaseTable, summarizePhases } from './phaseLines.ts'
import type { Profile } from './profile.ts'
import type { Run } from './runs.ts'
import { growthExponent, markdownRow, formatSpread, type Spread, computeSpread } from './statistics.ts'
import { tools } from './tools.ts'
import { type Workload, workloads } from './workloads.ts'

export interface BenchResults {
  readonly command: string
  readonly date: string
  readonly machine: readonly string[]
  readonly peers: readonly string[]
  /** Requested and measured round-trip times in milliseconds. */
  readonly wire: readonly { readonly wanted: number; readonly seen: number }[]
  readonly runs: readonly Run[]
  readonly memory: readonly Run[]
  starts?: CostsByProgram
  plans?: CostsByProgram
  outputs?: CostsByProgram
  sweep?: { readonly cases: number; readonly seconds: number }
  /** The controller's CPU profile for each workload. */
  readonly profiles: ReadonlyMap<string, Profile>
  /** True if the benchmark was interrupted, so the results are incomplete. */
  readonly stopped: boolean
  readonly minutes: number
}

const ours = 'runbook'
const floor = 'ssh-batch'
const library = 'ssh2'
/** @param alone the result of the bare ssh2 library. A goal that ssh2 also misses is out of reach. */
const verdict = (seen: number, most: number, alone?: Spread): string =>
  seen <= most ? 'PASS' : alone !== undefined && alone.median > most ? 'out of reach here' : 'short'

export function renderResults(found: BenchResults): string {
  const measured = workloads.filter(({ id }) => found.runs.some(run => run.workload === id))
  const wrong = found.runs.filter(run => run.wrong !== undefined)
  return [
    '# What the bench measured',
    '',
    `Made by \`${found.command}\` on ${found.date}, in ${found.minutes.toFixed(0)} minutes. Not edited.`,
    ...(found.stopped ? ['**Stopped before its end: what is missing below was not measured.**'] : []),
    '',
    ...[...found.machine, ...found.peers].map(line => `- ${line}`),
    ...found.wire.map(
      ({ wanted, seen }) => `- wire of ${wanted} ms: TCP handshake measured ${seen.toFixed(1)} ms`,
    ),
    `- ${found.runs.length} runs, ${wrong.length} of them did not do their work and do not count`,
    ...wrong
      .slice(0, 10)
      .map(run => `  - ${run.tool}, ${run.workload}, RTT ${run.roundTripMs}: ${run.wrong ?? ''}`),
    '',
    'All tools in turn, each from a cold start, each run looked over afterwards. Seconds are median (lowest-highest); `x` is the',
    'median of the ratios to `ssh-batch` in the same round; (1) is a single run. The hosts run on the same processors as the',
    'controller, so tools that start much there are punished more than they would be by real hosts. `runbook` is the bundle, with its',
    'schema, plan, journal (fsync), progress and host keys; what the hosts write is in memory. Its commands are declared to end within',
    '10 s. A tool that has used much time on a workload gets no further round there. `ssh2 alone` is the library that runbook is built on,',
    'with no plan, journal or lease: a goal that it misses too is out of reach on this machine.',
    '',
    ...goalLines(found),
    ...measured.flatMap(workload => renderWorkloadTable(workload, found)),
    ...renderPhaseTable(found.runs),
    ...profileLines(found),
    ...aloneLines(found),
    '',
  ].join('\n')
}

function selectRuns(
  found: BenchResults,
  workload: string,
  tool: string,
  roundTripMs: number,
): readonly Run[] {
  return found.runs.filter(
    run =>
      run.workload === workload &&
      run.tool === tool &&
      run.roundTripMs === roundTripMs &&
      run.wrong === undefined,
  )
}

/** Returns the spread of wall-time ratios, comparing runs of the same round. */
function timeRatios(runs: readonly Run[], to: readonly Run[]): Spread | undefined {
  return computeSpread(
    runs.flatMap(run => {
      const other = to.find(one => one.round === run.round)
      return other === undefined ? [] : [run.cost.seconds / other.cost.seconds]
    }),
  )
}

function goalLines(found: BenchResults): readonly string[] {
  const rows = goals.flatMap(({ workload, title, ratio, tool = ours }) =>
    Object.entries(ratio).flatMap(([ms, most]) => {
      const roundTripMs = Number(ms)
      const of = (id: string): readonly Run[] => selectRuns(found, workload, id, roundTripMs)
      const seen = timeRatios(of(tool), of(floor))
      if (seen === undefined) return []
      const alone = timeRatios(of(tool === ours ? library : `${library}-awaited`), of(floor))
      const why = seen.median <= most ? '' : summarizePhases(of(tool))
      return [
        markdownRow([
          ...[`${workload} ${title}`, `RTT ${ms}`, `${most} x`, `${formatSpread(seen)} x`],
          ...[
            alone === undefined ? '' : `${alone.median.toFixed(2)} x`,
            verdict(seen.median, most, alone),
            why,
          ],
        ]),
      ]
    }),
  )
  const costs = costGoals.flatMap(({ workload, what, unit, most }) => {
    const runs =
      what === 'controller CPU'
        ? selectRuns(found, workload, ours, 0)
        : found.memory.filter(run => run.workload === workload && run.tool === ours)
    const seen = computeSpread(
      runs.map(({ cost }) => (what === 'controller CPU' ? cost.cpuSeconds : cost.largestMiB)),
    )
    if (seen === undefined) return []
    const digits = unit === 's' ? 2 : 0
    const alone =
      unit === 's'
        ? computeSpread(selectRuns(found, workload, library, 0).map(({ cost }) => cost.cpuSeconds))
        : undefined
    return [
      markdownRow([
        ...[`${workload} ${what}`, '', `${most} ${unit}`, `${formatSpread(seen, digits)} ${unit}`],
        alone === undefined ? '' : `${alone.median.toFixed(digits)} ${unit}`,
        verdict(seen.median, most, alone),
        seen.median <= most || what !== 'controller CPU'
          ? ''
          : formatTopFunctions(found.profiles.get(workload)),
      ]),
    ]
  })
  const all = [...rows, ...costs, ...aloneGoals(found)]
  if (all.length === 0) return []
  return [
    '## Goals',
    '',
    markdownRow(['what', '', 'at most', 'measured', 'ssh2 alone', '', 'what the time is spent on']),
    markdownRow(Array<string>(7).fill('---')),
    ...all,
    '',
  ]
}

function formatTopFunctions(profile: Profile | undefined): string {
  return (profile?.most ?? [])
    .slice(0, 4)
    .map(({ name, share }) => `${name} ${(share * 100).toFixed(0)} %`)
    .join(', ')
}

function profileLines({ profiles }: BenchResults): readonly string[] {
  if (profiles.size === 0) return []
  return [
    '## What the controller is busy with',
    '',
    'One run each under `node --cpu-prof`, RTT 0: seconds in which the process did anything, and the functions that took most by themselves.',
    '',
    markdownRow(['what', 'busy s', 'functions']),
    markdownRow(Array<string>(3).fill('---')),
    ...[...profiles].map(([name, { busy, most }]) =>
      markdownRow([
        name,
        busy.toFixed(2),
        most.map(({ name: one, share }) => `${one} ${(share * 100).toFixed(0)} %`).join(', '),
      ]),
    ),
    '',
  ]
}

function aloneGoals({ starts, plans, outputs, sweep }: BenchResults): readonly string[] {
  const rows: string[] = []
  const node = starts?.['node -e 0'] ?? []
  for (const [name, costs] of Object.entries(starts ?? {})) {
    if (name === 'node -e 0') continue
    const seen = computeSpread(costs.map((cost, i) => cost.seconds / (node[i]?.seconds ?? Number.NaN)))
    if (seen)
      rows.push(
        markdownRow([
          `start: ${name}`,
          '',
          `${startRatio} × node`,
          `${formatSpread(seen)} ×`,
          '',
          verdict(seen.median, startRatio),
          '',
        ]),
      )
  }
  const help = computeSpread((starts?.['runbook --help'] ?? []).map(cost => cost.seconds))
  if (help)
    rows.push(
      markdownRow([
        'runbook --help',
        '',
        `${helpSeconds} s`,
        `${formatSpread(help)} s`,
        '',
        verdict(help.median, helpSeconds),
        '',
      ]),
    )
  const largest = plans?.['10000']
  if (largest) {
    const seconds = computeSpread(largest.map(cost => cost.seconds))
    const mib = computeSpread(largest.map(cost => cost.largestMiB))
    if (seconds)
      rows.push(
        markdownRow([
          'planning 10,000 steps',
          '',
          `${planningSeconds} s`,
          `${formatSpread(seconds)} s`,
          '',
          verdict(seconds.median, planningSeconds),
          '',
        ]),
      )
    if (mib)
      rows.push(
        markdownRow([
          'planning 10,000 steps',
          '',
          `${planningMiB} MiB`,
          `${formatSpread(mib, 0)} MiB`,
          '',
          verdict(mib.median, planningMiB),
          '',
        ]),
      )
  }
  const { silent = [], lines = [] } = outputs ?? {}
  const cost = computeSpread(lines.map(({ seconds }, i) => seconds / (silent[i]?.seconds ?? Number.NaN)))
  if (cost)
    rows.push(
      markdownRow([
        '100,000 lines in 10 s, over silent',
        '',
        `${outputRatio} ×`,
        `${formatSpread(cost)} ×`,
        '',
        verdict(cost.median, outputRatio),
        '',
      ]),
    )
  if (sweep) {
    const rate = sweep.cases / sweep.seconds
    rows.push(
      markdownRow([
        'fault sweep',
        '',
        `at least ${sweepCasesPerSecond} cases/s`,
        `${rate.toFixed(0)} cases/s`,
        '',
        verdict(sweepCasesPerSecond, rate),
        '',
      ]),
    )
  }
  return rows
}

function renderWorkloadTable(workload: Workload, found: BenchResults): readonly string[] {
  const trips = [
    ...new Set(found.runs.filter(run => run.workload === workload.id).map(run => run.roundTripMs)),
  ].sort((a, b) => a - b)
  const header = [
    'tool',
    ...trips.flatMap(ms => [`RTT ${ms} s`, 'x']),
    'controller CPU s',
    'peak MiB (processes)',
  ]
  const rows = tools.flatMap(({ id, title }) => {
    if (!found.runs.some(run => run.workload === workload.id && run.tool === id)) return []
    const cells = trips.flatMap(ms => {
      const runs = selectRuns(found, workload.id, id, ms)
      const x = timeRatios(runs, selectRuns(found, workload.id, floor, ms))
      return [formatSpread(computeSpread(runs.map(run => run.cost.seconds))), x?.median.toFixed(2) ?? '']
    })
    const cpu = computeSpread(selectRuns(found, workload.id, id, 0).map(run => run.cost.cpuSeconds))
    const [memory] = found.memory.filter(run => run.workload === workload.id && run.tool === id)
    return [
      markdownRow([
        `${id} (${title})`,
        ...cells,
        formatSpread(cpu),
        memory === undefined ? '' : `${memory.cost.peakMiB.toFixed(0)} (${memory.cost.processes})`,
      ]),
    ]
  })
  return [
    `## ${workload.id} ${workload.title}`,
    '',
    markdownRow(header),
    markdownRow(header.map(() => '---')),
    ...rows,
    '',
  ]
}

function aloneLines({ starts, plans, outputs, sweep }: BenchResults): readonly string[] {
  const lines: string[] = []
  const cells = (turns: CostsByProgram): readonly string[] =>
    Object.entries(turns).map(([name, costs]) =>
      markdownRow([
        name,
        formatSpread(computeSpread(costs.map(cost => cost.seconds)), 3),
        formatSpread(computeSpread(costs.map(cost => cost.cpuSeconds)), 3),
        formatSpread(computeSpread(costs.map(cost => cost.largestMiB)), 0),
      ]),
    )
  const head = (first: string): readonly string[] => [
    markdownRow([first, 'seconds', 'CPU s', 'MiB']),
    markdownRow(Array<string>(4).fill('---')),
  ]
  if (starts) lines.push('## Start', '', ...head('program'), ...cells(starts), '')
  if (plans) {
    const points = planSizes.flatMap(({ steps }) => {
      const median = computeSpread((plans[`${steps}`] ?? []).map(cost => cost.cpuSeconds))?.median
      return median === undefined ? [] : [{ size: steps, cost: median }]
    })
    lines.push(
      '## Planning: `plan --offline`, that is validate, compile, preview and all the text',
      '',
      ...head('steps (on 100, 1,000, 1,000 hosts)'),
      ...cells(plans),
      '',
      `CPU grows with steps to the power ${growthExponent(points).toFixed(2)} over all sizes, ${growthExponent(points.slice(-2)).toFixed(2)} from 1,000 to 10,000; 1 is linear.`,
      '',
    )
  }
  if (outputs)
    lines.push(
      '## Output: a command of 10 s that says nothing, and one that says 100,000 lines',
      '',
      ...head('command'),
      ...cells(outputs),
      '',
    )
  if (sweep) lines.push('## Fault sweep', '', `${sweep.cases} cases in ${sweep.seconds} s.`)
  return lines
}
