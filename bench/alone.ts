import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { listBuilds, nameCacheFolder, OWN_BUILD, printBuildRatios } from './builds.ts'
import { bundle, root, say } from './machine.ts'
import { describeProfile, profilerFlags } from './profile.ts'
import type { Row } from './results.ts'
import { type Cost, measureCommand } from './runs.ts'

interface Options {
  readonly rounds: number
  readonly builds: readonly string[]
  readonly profile: boolean
}

/** Times the start and `plan --offline`. Also prints how the other builds compare. */
export async function measureWithoutHosts(
  directory: string,
  { rounds, builds: programs, profile }: Options,
): Promise<readonly Row[]> {
  const output = join(directory, 'output')
  const builds = listBuilds(programs)
  const time = async (program: string, ...words: readonly string[]) => {
    const cache = `XDG_CACHE_HOME=${nameCacheFolder(directory, program)}`
    const cost = await measureCommand(['env', cache, process.execPath, ...words], output)
    if (cost.code !== 0)
      throw new Error(`${words.join(' ')} ended with ${cost.code}: ${readFileSync(output, 'utf8')}`)
    return cost
  }
  const measure = async (title: string, words: readonly string[], isRatio = true): Promise<Row> => {
    const values: number[] = []
    const runs: (Cost & { readonly id: string; readonly round: number })[] = []
    for (let round = 0; round < rounds; round++)
      for (const { id, program } of builds) {
        const cost = await time(program, program, ...words)
        runs.push({ ...cost, id, round })
        if (id === OWN_BUILD)
          values.push(cost.seconds / (isRatio ? (await time(bundle, '-e', '0')).seconds : 1))
      }
    const select = (id: string) => runs.filter(run => run.id === id)
    printBuildRatios(`${title}; time`, builds, select)
    printBuildRatios(`${title}; processor time`, builds, id =>
      select(id).map(run => ({ ...run, seconds: run.cpuSeconds })),
    )
    if (profile) {
      await time(bundle, ...profilerFlags(directory), bundle, ...words)
      say(`${title}\n${describeProfile(directory)}`)
    }
    return { title, values }
  }
  return [
    await measure('`--help`, as a ratio to `node -e 0`', ['--help']),
    await measure('`validate`, as a ratio to `node -e 0`', ['validate', join(root, 'playbooks/dtr-ha.yml')]),
    await measure(
      'planning 10,000 steps, in seconds',
      ['plan', writeLargePlaybook(directory), '--offline'],
      false,
    ),
  ]
}

/** Writes ten steps for 1,000 hosts, which are never contacted. */
function writeLargePlaybook(directory: string): string {
  const hosts = Array.from(
    { length: 1000 },
    (_, i) => [`h${i + 1}`, { address: `10.91.${10 + Math.floor(i / 250)}.${1 + (i % 250)}` }] as const,
  )
  const steps = Array.from({ length: 10 }, (_, i) => ({
    name: `Step ${i + 1}`,
    file: { path: `/srv/bench/f${i + 1}`, content: `file ${i + 1}\n` },
  }))
  const file = join(directory, 'large.yml')
  writeFileSync(file, stringify({ runbook: 1, name: 'bench', hosts: Object.fromEntries(hosts), steps }))
  return file
}
