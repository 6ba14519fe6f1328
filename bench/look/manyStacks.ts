// `plan` and `status` of many stacks on real hosts, whose own work the table of growth leaves out.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { labDown, labUp } from '../../test/lab/harness.ts'
import { placeExample, type Site } from '../../test/lab/shipped.ts'
import { deployStacks, NODES, STACKS } from '../backups/manyStacks.ts'
import { type Build, listBuilds, nameCacheFolder, readVersion } from '../builds.ts'
import { say } from '../machine.ts'
import type { Row, Section } from '../results.ts'
import { measureCommand } from '../runs.ts'
import { readHostCpuSeconds } from './look.ts'

const SERVICES = 5
const EXPECTED_TEXTS = {
  // The builds of 0.6.0 and earlier print "asked".
  plan: /hosts (queried|asked)/,
  status: new RegExp(`${SERVICES} of ${SERVICES} services are running`),
}
type CommandHandler = keyof typeof EXPECTED_TEXTS

export async function benchManyStacks(
  directory: string,
  rounds: number,
  programs: readonly string[],
): Promise<Section> {
  const builds = listBuilds(programs).slice(0, 2)
  await labDown()
  const site = await placeExample(await labUp({ hosts: ['m1', ...NODES], images: false, say }), 'volumes.yml')
  const rows: Row[] = []
  try {
    await deployStacks(site, SERVICES)
    for (const verb of ['plan', 'status'] as const) {
      const seconds = builds.map((): number[] => [])
      for (let round = 0; round < rounds; round++)
        for (const [i, build] of builds.entries())
          seconds[i]?.push(await measureCpuSeconds(site, verb, build, directory))
      const [own = [], other] = seconds
      rows.push({
        title: `\`${verb}\``,
        values: own.map((one, i) => one / (other?.[i] ?? 1)),
        beside: [['seconds', own]],
      })
    }
  } finally {
    await labDown()
    site.discard()
  }
  const unit = builds[1] ? `as a ratio to ${readVersion(builds[1])}` : 'in seconds'
  const about = `${STACKS} stacks of ${SERVICES} services from one Compose file, with a local image, on four real hosts. Processor time of the controller and all hosts, ${unit}.`
  return { heading: 'Many stacks', about, rows, invalid: [] }
}

async function measureCpuSeconds(
  site: Site,
  verb: CommandHandler,
  { id, program }: Build,
  directory: string,
) {
  const output = join(directory, 'output')
  const env = ['env', '-C', site.directory, `XDG_CACHE_HOME=${nameCacheFolder(directory, program)}`]
  const sumHostSeconds = (): number => readHostCpuSeconds(site.lab).reduce((sum, one) => sum + one)
  const before = sumHostSeconds()
  const { code, cpuSeconds } = await measureCommand(
    [...env, process.execPath, program, verb, site.file],
    output,
  )
  const hostSeconds = sumHostSeconds() - before
  const text = readFileSync(output, 'utf8')
  if (!EXPECTED_TEXTS[verb].test(text)) throw new Error(`${verb}, ${id}: ${text.slice(-1000)}`)
  say(`${verb}, ${id}: exit ${code}, CPU ${cpuSeconds.toFixed(2)} s and ${hostSeconds.toFixed(2)} s on hosts`)
  return cpuSeconds + hostSeconds
}
