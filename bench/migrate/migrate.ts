/** Measures `runbook migrate` beside crane and skopeo, between two real registries on loopback. */
import { listBuilds, printBuildRatios } from '../builds.ts'
import { say } from '../machine.ts'
import { describeProfile, profilerFlags } from '../profile.ts'
import type { Row, Section } from '../results.ts'
import { RealRegistry } from '../../test/unit/adapters/imageCopy/real.ts'
import { type Cost, type Copies, withEmptyTarget } from './copies.ts'
import { writeImages } from './registries.ts'

interface Options {
  readonly rounds: number
  readonly only: readonly string[] | undefined
  readonly tools: readonly string[] | undefined
  /** The share of each workload's repositories that is used. */
  readonly scale: number
  readonly profile: boolean
  /** The main.cjs of other builds, which make the first copy of each workload too. */
  readonly builds: readonly string[]
  /** Gets the results so far after each workload, because a busy machine takes hours for all. */
  readonly save: (section: Section) => void
}

interface Measurement extends Cost {
  readonly work: string
  readonly tool: string
  readonly round: number
}

const ALL_TOOLS = ['crane', 'runbook', 'skopeo']
const SMALL = { repositories: 100, tags: 20, layerBytes: 2048, delayMs: 0, tools: ALL_TOOLS }
const WORKLOADS = [
  { ...SMALL, name: 'small' },
  { ...SMALL, name: 'large', repositories: 10, tags: 1, layerBytes: 200e6 },
  // skopeo copies one image at a time, which would take half an hour here.
  { ...SMALL, name: 'distant', delayMs: 50, tools: ['crane', 'runbook'] },
  { ...SMALL, name: 'cutover', tags: 200, tools: ['runbook'] },
]

export async function benchMigrate(directory: string, options: Options): Promise<Section> {
  const measurements: Measurement[] = []
  const builds = listBuilds(options.builds)
  for (const workload of WORKLOADS.filter(({ name }) => options.only?.includes(name) ?? true)) {
    const { name, layerBytes, delayMs } = workload
    const names = listNames('team/r', Math.ceil(workload.repositories * options.scale))
    const source = new RealRegistry()
    const tools = [
      ...workload.tools.filter(tool => options.tools?.includes(tool) ?? true),
      ...builds.slice(1).map(({ id }) => id),
    ]
    try {
      writeImages(source, names, listNames('t', workload.tags), layerBytes)
      await source.start()
      for (let round = 0; round < options.rounds; round++)
        for (const tool of tools)
          await withEmptyTarget(source, names, delayMs, async copies => {
            const record = (work: string, cost: Cost): void => {
              measurements.push({ work, tool, round, ...cost })
              say(`${work}, ${tool}: ${formatCost(cost)}`)
            }
            // A first copy of so many images would take longer than all else together.
            if (name === 'cutover') await copies.linkFiles()
            const other = builds.slice(1).find(({ id }) => id === tool)
            record(name, await copies.run(other?.program ?? tool))
            if (other) return
            if (name === 'small') await measureIdlePasses(tool, copies, record)
            if (name !== 'cutover') return
            const verified = new Map<string, string>()
            await copies.runFromDtr({ verified })
            writeImages(source, names, [`new${round}`], layerBytes)
            record('last pass', await copies.runFromDtr({ verified }))
          })
      printBuildRatios(`${name}, processor time`, builds, id =>
        measurements.flatMap(({ work, tool, round, cpuSeconds: seconds = 0 }) =>
          work === name && tool === id ? { round, seconds } : [],
        ),
      )
      if (options.profile) {
        await withEmptyTarget(source, names, delayMs, ({ run }) =>
          run('runbook', [], profilerFlags(directory)),
        )
        say(`${name}\n${describeProfile(directory)}`)
      }
    } finally {
      await source.done()
    }
    options.save(buildSection(measurements, options.scale))
  }
  return buildSection(measurements, options.scale)
}

function buildSection(measurements: readonly Measurement[], scale: number): Section {
  return {
    heading: 'Moving images',
    about: `\`runbook migrate\` between two real registries, as a ratio to \`crane copy\` unless a unit is named.${scale === 1 ? '' : ` The repositories were scaled by ${scale}.`}`,
    rows: buildRows(measurements),
    invalid: [],
  }
}

const listNames = (prefix: string, length: number): readonly string[] =>
  Array.from({ length }, (_, i) => `${prefix}${i}`)

const formatCost = (cost: Cost): string =>
  Object.entries(cost)
    .map(([name, value]: [string, number]) => `${name} ${Number(value.toFixed(1))}`)
    .join(', ')

async function measureIdlePasses(
  tool: string,
  { run, runFromDtr }: Copies,
  record: (work: string, cost: Cost) => void,
): Promise<void> {
  record('idle', await run(tool))
  if (tool !== 'runbook') return
  record('idle, --quick', await run(tool, ['--quick']))
  record('idle from DTR', await runFromDtr({}))
  record('idle from DTR, --quick', await runFromDtr({ isTrusted: true }))
}

function buildRows(measurements: readonly Measurement[]): readonly Row[] {
  const find = (work: string, tool: string) =>
    measurements.filter(one => one.work === work && one.tool === tool)
  /** @param cranesWork the work of crane that the figure is divided by; null for the figure itself */
  const row = (title: string, figure: keyof Cost, work: string, cranesWork: string | null = work): Row => {
    const listValues = (tool: string): readonly number[] =>
      find(work, tool).flatMap(one => {
        const base = cranesWork === null ? 1 : find(cranesWork, 'crane')[one.round]?.[figure]
        const value = one[figure]
        return value === undefined || base === undefined ? [] : [value / base]
      })
    const loads = figure === 'seconds' ? find(work, 'runbook').map(({ load }) => load) : []
    const beside = [['skopeo', listValues('skopeo')] as const, ['load', loads] as const]
    return { title, values: listValues('runbook'), beside }
  }
  return [
    row('processor time: 2,000 small tags', 'cpuSeconds', 'small'),
    row('processor time: 10 × 200 MB', 'cpuSeconds', 'large'),
    row('time: 2,000 small tags, 50 ms to each registry', 'seconds', 'distant'),
    row('requests with nothing to do', 'requests', 'idle'),
    row('the same with `--quick`', 'requests', 'idle, --quick', 'idle'),
    row('requests with nothing to do, from DTR', 'requests', 'idle from DTR', 'idle'),
    row('the same with `--quick`', 'requests', 'idle from DTR, --quick', 'idle'),
    row(
      'last pass of a cutover from DTR: 100 new tags beside 20,000, in seconds',
      'seconds',
      'last pass',
      null,
    ),
    row('memory: 20,000 tags that both registries have, in MB', 'largestMB', 'cutover', null),
  ]
}
