import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { bundle, root, say } from './machine.ts'
import { describeProfile, profilerFlags } from './profile.ts'
import type { Row } from './results.ts'
import { measureCommand } from './runs.ts'
import { computeSpread, formatSpread } from './statistics.ts'

interface Options {
  readonly rounds: number
  readonly builds: readonly string[]
  readonly profile: boolean
}

/** Times the start and `plan --offline`. Also prints how the other builds compare in processor time. */
export async function measureWithoutHosts(
  directory: string,
  { rounds, builds, profile }: Options,
): Promise<readonly Row[]> {
  const output = join(directory, 'output')
  const time = async (build: number, ...words: readonly string[]) => {
    const cache = `XDG_CACHE_HOME=${join(directory, `cache ${build}`)}`
    const cost = await measureCommand(['env', cache, process.execPath, ...words], output)
    if (cost.code !== 0)
      throw new Error(`${words.join(' ')} ended with ${cost.code}: ${readFileSync(output, 'utf8')}`)
    return cost
  }
  const measure = async (
    title: string,
    most: number,
    words: readonly string[],
    isRatio = true,
  ): Promise<Row> => {
    const values: number[] = []
    const cpuRatios = builds.map((): number[] => [])
    for (let round = 0; round < rounds; round++) {
      const own = await time(0, bundle, ...words)
      values.push(own.seconds / (isRatio ? (await time(0, '-e', '0')).seconds : 1))
      for (const [i, program] of builds.entries())
        cpuRatios[i]?.push((await time(i + 1, program, ...words)).cpuSeconds / own.cpuSeconds)
    }
    for (const [i, ratios] of cpuRatios.entries())
      say(`${title}: build-${i + 1} takes ${formatSpread(computeSpread(ratios))} times the processor time`)
    if (profile) {
      await time(0, ...profilerFlags(directory), bundle, ...words)
      say(`${title}\n${describeProfile(directory)}`)
    }
    return { title, values, most }
  }
  return [
    await measure('`--help`, as a ratio to `node -e 0`', 2.5, ['--help']),
    await measure('`validate`, as a ratio to `node -e 0`', 2.5, [
      'validate',
      join(root, 'playbooks/dtr-ha.yml'),
    ]),
    await measure(
      'planning 10,000 steps, in seconds',
      1.5,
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
