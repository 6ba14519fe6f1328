import { appendFileSync, closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { cannotExitCode } from '../test/lab/machine.ts'
import { runSuite } from './runSuite.ts'
import type { Suite } from './suites.ts'
import { countTests } from './vitestReport.mjs'

/** A suite that is not run by vitest counts as one test. */
export interface SuiteResult {
  readonly suite: string
  readonly commit: string
  readonly passed: number
  readonly failed: number
  readonly minutes: number
}

export interface Round {
  /** Keeps the results, so that a later round can go on. */
  readonly folder: string
  readonly readCommit: () => string
  /** Also runs suites that have a result at this commit. */
  readonly again: boolean
  /** How many suites run at once, each with a lab of its own. */
  readonly lanes: 1 | 2 | 3
  readonly print: (line: string) => void
}

const NIGHTS = 3
const DAY_MS = 86_400_000

/** One lab for each lane. */
const LABS = [
  { RUNBOOK_LAB_PREFIX: 'labt', RUNBOOK_LAB_NETWORK: '78' },
  { RUNBOOK_LAB_PREFIX: 'labu', RUNBOOK_LAB_NETWORK: '80' },
  { RUNBOOK_LAB_PREFIX: 'labx', RUNBOOK_LAB_NETWORK: '82' },
]

const resultsPath = (folder: string): string => join(folder, 'results.jsonl')

const logPath = (folder: string, { id }: Suite): string => join(folder, `${id.replace('/', '-')}.log`)

/** A suite whose tests were all skipped has shown nothing. */
const isGreen = ({ passed, failed }: SuiteResult): boolean => failed === 0 && passed > 0

/** Oldest first. */
export function readResults(folder: string): readonly SuiteResult[] {
  if (!existsSync(resultsPath(folder))) return []
  const lines = readFileSync(resultsPath(folder), 'utf8').split('\n')
  return lines.filter(line => line !== '').map(line => JSON.parse(line) as SuiteResult)
}

const sortLongestFirst = (suites: readonly Suite[]): readonly Suite[] =>
  suites.toSorted((a, b) => b.minutes - a.minutes)

/** Lists the suites of every night, and this night's third of those that rotate. @param night 0, 1 or 2 */
function listNightSuites(suites: readonly Suite[], night: number): readonly Suite[] {
  const rotating = sortLongestFirst(suites.filter(({ tier }) => tier === 'rotation' || tier === 'release'))
  const nights = Array.from({ length: NIGHTS }, () => suites.filter(({ tier }) => tier === 'night'))
  // Each goes to the night that is the shortest so far. A suite that runs alone takes both lanes, and so may the longest, at the end.
  const weigh = (dealt: readonly Suite[]): number =>
    dealt.reduce((sum, { minutes, runsAlone }) => sum + minutes * (runsAlone ? 2 : 1), 0) +
    2 * Math.max(0, ...dealt.map(({ minutes }) => minutes))
  for (const suite of rotating) nights.toSorted((a, b) => weigh(a) - weigh(b))[0]?.push(suite)
  return nights[night] ?? []
}

function listNamedSuites(suites: readonly Suite[], name: string, nowMs: number): readonly Suite[] {
  if (name === 'release') return suites.filter(({ tier }) => tier === 'release')
  if (name === 'night') return listNightSuites(suites, Math.floor(nowMs / DAY_MS) % NIGHTS)
  if (/^night-[123]$/.test(name)) return listNightSuites(suites, Number(name.at(-1)) - 1)
  return suites.filter(({ id, tier }) => id === name || (id.startsWith(`${name}/`) && tier !== 'manual'))
}

/** @param names `release`, `night` (the date chooses the third), `night-1` to `night-3`, groups or ids */
export function selectSuites(
  suites: readonly Suite[],
  names: readonly string[],
  nowMs = Date.now(),
): readonly Suite[] {
  const unknown = names.filter(name => listNamedSuites(suites, name, nowMs).length === 0)
  if (unknown.length > 0)
    throw new Error(
      `no such suite: ${unknown.join(', ')}\ntiers: release, night\nsuites: ${suites.map(({ id }) => id).join(', ')}`,
    )
  const named = names.flatMap(name => listNamedSuites(suites, name, nowMs))
  return suites.filter(suite => named.includes(suite))
}

/** @returns undefined when it was interrupted */
async function measureSuite(suite: Suite, commit: string, folder: string): Promise<SuiteResult | undefined> {
  const report = `${logPath(folder, suite)}.json`
  rmSync(report, { force: true })
  const isVitest = suite.command.startsWith('vitest ')
  const reportArgs = isVitest ? ['--reporter=default', '--reporter=json', `--outputFile.json=${report}`] : []
  const args = [...(suite.tierArgs ?? []), ...reportArgs]
  const startedMs = Date.now()
  const log = openSync(logPath(folder, suite), 'w')
  const { exitCode, isInterrupted } = await runSuite(suite, args, log).finally(() => closeSync(log))
  if (isInterrupted) return undefined
  const hasFailed = exitCode !== 0 && exitCode !== cannotExitCode
  const { passed, failed } = countTests(report) ?? { passed: exitCode === 0 && !isVitest ? 1 : 0, failed: 0 }
  const minutes = (Date.now() - startedMs) / 60_000
  return { suite: suite.id, commit, passed, failed: hasFailed ? Math.max(failed, 1) : failed, minutes }
}

/** Runs suites one after another, and keeps each result as soon as it is known. */
async function runLane(
  suites: Iterable<Suite>,
  { folder, readCommit, again, print }: Round,
): Promise<readonly SuiteResult[] | undefined> {
  const results: SuiteResult[] = []
  for (const suite of suites) {
    const commit = readCommit()
    const earlier = readResults(folder).findLast(one => one.suite === suite.id && one.commit === commit)
    const kept = again ? undefined : earlier
    const log = logPath(folder, suite)
    print(kept ? `== ${suite.id}: has run at ${commit}; --again repeats it` : `== ${suite.id}: see ${log}`)
    const result = kept ?? (await measureSuite(suite, commit, folder))
    if (result === undefined) return undefined
    results.push(result)
    if (result === kept) continue
    appendFileSync(resultsPath(folder), `${JSON.stringify(result)}\n`)
    const counts = `${result.passed} passed, ${result.failed} failed, ${result.minutes.toFixed(1)} minutes`
    if (isGreen(result)) print(`== ${suite.id}: ok, ${counts}`)
    else print(`${readFileSync(log, 'utf8')}== ${suite.id}: FAILED, ${counts}`)
  }
  return results
}

function* placeInLab(queue: Iterable<Suite>, lab: Suite['env']): Iterable<Suite> {
  for (const suite of queue) yield { ...suite, env: { ...suite.env, ...lab } }
}

/** After the suites that must run alone, each lane takes the longest suite that is left. */
export async function runAllSuites(
  suites: readonly Suite[],
  round: Round,
): Promise<'green' | 'red' | 'interrupted'> {
  mkdirSync(round.folder, { recursive: true })
  const alone = await runLane(
    suites.filter(suite => suite.runsAlone),
    round,
  )
  if (alone === undefined) return 'interrupted'
  const queue = sortLongestFirst(suites.filter(suite => !suite.runsAlone)).values()
  const lanes = await Promise.all(
    LABS.slice(0, round.lanes).map(lab => runLane(placeInLab(queue, lab), round)),
  )
  if (!lanes.every(lane => lane !== undefined)) return 'interrupted'
  const red = [...alone, ...lanes.flat()].filter(result => !isGreen(result)).map(({ suite }) => suite)
  if (red.length > 0) round.print(`== failed, or ran no test: ${red.join(', ')}`)
  return red.length === 0 ? 'green' : 'red'
}

/** One row for each suite: its result at this commit, or else its latest. */
export function renderResults(
  suites: readonly Suite[],
  results: readonly SuiteResult[],
  commit: string,
): string {
  const header = ['suite', 'commit', 'passed', 'failed', 'minutes']
  const rows = suites.map(({ id }) => {
    const own = results.filter(({ suite }) => suite === id)
    const result = own.findLast(one => one.commit === commit) ?? own.at(-1)
    if (result === undefined) return [id, 'not run']
    return [id, result.commit, String(result.passed), String(result.failed), result.minutes.toFixed(1)]
  })
  const widths = header.map((title, i) => Math.max(title.length, ...rows.map(row => row[i]?.length ?? 0)))
  const pad = (cell: string, i: number): string =>
    i < 2 ? cell.padEnd(widths[i] ?? 0) : cell.padStart(widths[i] ?? 0)
  return [header, ...rows].map(row => row.map(pad).join('  ').trimEnd()).join('\n')
}
