// Backups at size: many stacks, and many backup sets. Each row is a ratio to the first of `--builds`.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Build, listBuilds, nameCacheFolder, readVersion } from '../builds.ts'
import { say } from '../machine.ts'
import type { Row, Section } from '../results.ts'
import { measureCommand } from '../runs.ts'
import { withManyBackups } from './manySets.ts'
import { withManyStacks } from './manyStacks.ts'
import type { Job } from './job.ts'

export interface BackupsOptions {
  readonly rounds: number
  readonly only: readonly string[] | undefined
  readonly builds: readonly string[]
}

/** A short job gets up to five rounds within this time, since a build's first start also compiles its code. */
const SPARE_SECONDS = 25

export async function benchBackups(directory: string, options: BackupsOptions): Promise<Section> {
  const builds = listBuilds(options.builds).slice(0, 2)
  const rows: Row[] = []
  const measure = async (job: Job): Promise<void> => {
    const seconds = builds.map((): number[] => [])
    const began = process.uptime()
    const hasSpareTime = (): boolean => process.uptime() - began < SPARE_SECONDS
    for (let round = 0; round < options.rounds || (round < 5 && hasSpareTime()); round++)
      for (const [i, build] of builds.entries()) seconds[i]?.push(await timeJob(job, build, directory))
    const [own = [], other] = seconds
    rows.push(
      other
        ? { title: job.title, values: own.map((one, i) => one / (other[i] ?? 0)), beside: [['seconds', own]] }
        : { title: `${job.title}, in seconds`, values: own },
    )
  }
  const otherVersion = builds[1] && readVersion(builds[1])
  if (options.only?.includes('sets') !== false) await withManyBackups(directory, measure)
  if (options.only?.includes('stacks') !== false) await withManyStacks(measure)
  const about = `Many stacks and many sets${otherVersion ? `, as a ratio to the time of ${otherVersion}` : ''}.`
  return { heading: 'Backups', about, rows, invalid: [] }
}

async function runBuild({ program }: Build, job: Job, directory: string) {
  const output = join(directory, 'output')
  const env = ['env', '-C', job.folder, `XDG_CACHE_HOME=${nameCacheFolder(directory, program)}`]
  const cost = await measureCommand([...env, process.execPath, program, ...job.words], output)
  return { ...cost, text: readFileSync(output, 'utf8') }
}

async function timeJob(job: Job, build: Build, directory: string): Promise<number> {
  job.prepare?.()
  const { code, seconds, cpuSeconds, largestMiB, text } = await runBuild(build, job, directory)
  if (code !== 0 || !job.isDone(text)) throw new Error(`${job.title}, ${build.id}: ${text.slice(-1000)}`)
  const costs = `${seconds.toFixed(2)} s, CPU ${cpuSeconds.toFixed(2)} s, ${largestMiB.toFixed(0)} MiB`
  say(`${job.title}, ${build.id}: ${costs}`)
  return seconds
}
