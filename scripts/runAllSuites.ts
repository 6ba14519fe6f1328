import { appendFileSync, closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { cannotExitCode } from '../test/lab/machine.ts'
import { runSuite } from './runSuite.ts'
import { extendedIds, type Suite } from './suites.ts'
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
  readonly print: (line: string) => void
}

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

/** @param names ids, groups or `extended`. A group, and no name at all, leave out the extended suites. */
export function selectSuites(suites: readonly Suite[], names: readonly string[]): readonly Suite[] {
  const isNamed = ({ id }: Suite, name: string): boolean =>
    id === name || (extendedIds.includes(id) ? name === 'extended' : id.startsWith(`${name}/`))
  const unknown = names.filter(name => !suites.some(suite => isNamed(suite, name)))
  if (unknown.length > 0)
    throw new Error(`no such suite: ${unknown.join(', ')}\nsuites: ${suites.map(({ id }) => id).join(', ')}`)
  if (names.length === 0) return suites.filter(({ id }) => !extendedIds.includes(id))
  return suites.filter(suite => names.some(name => isNamed(suite, name)))
}

/** @returns undefined when it was interrupted */
async function measureSuite(suite: Suite, commit: string, folder: string): Promise<SuiteResult | undefined> {
  const report = `${logPath(folder, suite)}.json`
  rmSync(report, { force: true })
  const isVitest = suite.command.startsWith('vitest ')
  const args = isVitest ? ['--reporter=default', '--reporter=json', `--outputFile.json=${report}`] : []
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
    if (suite.leftOut !== undefined) {
      print(`== ${suite.id}: left out, as ${suite.leftOut}`)
      continue
    }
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
    if (!isGreen(result)) print(`${readFileSync(log, 'utf8')}== ${suite.id}: FAILED`)
  }
  return results
}

/** A lab beside those of vitest.lab.config.ts. */
const secondLab = { RUNBOOK_LAB_PREFIX: 'labu', RUNBOOK_LAB_NETWORK: '80' }

function* joinLabQueue(first: readonly Suite[], labQueue: Iterable<Suite>): Iterable<Suite> {
  yield* first
  for (const suite of labQueue) yield { ...suite, env: { ...suite.env, ...secondLab } }
}

/** After the suites that must run alone, one lane takes the lab's suites. The other takes the rest, and then shares the lab's. */
export async function runAllSuites(
  suites: readonly Suite[],
  round: Round,
): Promise<'green' | 'red' | 'interrupted'> {
  mkdirSync(round.folder, { recursive: true })
  const isLab = ({ id }: Suite): boolean => id.startsWith('lab/')
  const alone = await runLane(
    suites.filter(suite => suite.runsAlone),
    round,
  )
  if (alone === undefined) return 'interrupted'
  const rest = suites.filter(suite => !suite.runsAlone)
  const withoutLab = rest.filter(suite => !isLab(suite))
  const labQueue = rest.filter(isLab).values()
  const [lab, others] = await Promise.all([
    runLane(labQueue, round),
    runLane(joinLabQueue(withoutLab, labQueue), round),
  ])
  if (others === undefined || lab === undefined) return 'interrupted'
  const red = [...alone, ...others, ...lab].filter(result => !isGreen(result)).map(({ suite }) => suite)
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
