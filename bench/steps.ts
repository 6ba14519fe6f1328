import { join } from 'node:path'
import { measureWithoutHosts } from './alone.ts'
import { type Build, describeBuild, listBuilds, printBuildRatios } from './builds.ts'
import { type BenchHosts, startHosts } from './hosts.ts'
import { say } from './machine.ts'
import { describePhases } from './phases.ts'
import { describeProfile, profilerFlags } from './profile.ts'
import { listRatios, type Row, type Section } from './results.ts'
import { type Run, runOnce } from './runs.ts'
import { createRunbookTool, reference, type Tool, tools } from './tools.ts'
import { type Workload, workloads } from './workloads.ts'

export interface StepsOptions {
  readonly isFull: boolean
  readonly rounds: number
  /** No round begins that would end later than this after the start of the process. */
  readonly limitSeconds: number
  /** The ids of the workloads (`alone` for the figures without hosts) and of the tools. Undefined means the defaults. */
  readonly only: readonly string[] | undefined
  readonly tools: readonly string[] | undefined
  /** The ids of further tools and builds that run in the first round only. */
  readonly once: readonly string[]
  /** The main.cjs of other builds, which take turns with this one. */
  readonly builds: readonly string[]
  readonly profile: boolean
}

/** Times the workloads with runbook and other tools, in turns. */
export async function benchSteps(directory: string, options: StepsOptions): Promise<Section> {
  const { isFull, only } = options
  const builds = listBuilds(options.builds)
  const wanted = workloads.filter(({ id, isLong }) => only?.includes(id) ?? (isFull || !isLong))
  const others = builds.slice(1).map(({ id, program }) => createRunbookTool(id, program))
  const installed = findInstalledTools(options)
  const chosen = [...installed.keys(), ...others]
  const versions = [...installed.values(), ...builds.slice(1).map(describeBuild)].filter(Boolean)
  const singles = chosen.filter(tool => isRunOnce(tool, options)).map(({ id }) => id)
  const details = [
    versions.length > 0 && `${versions.join('; ')}.`,
    singles.length > 0 && `These ran once: ${singles.join(', ')}.`,
  ]
  const alone = only?.includes('alone') === false ? [] : await measureWithoutHosts(directory, options)
  const at = await startHosts(Math.max(1, ...wanted.map(({ hosts }) => hosts)), join(directory, 'hosts'))
  try {
    if (options.profile) for (const workload of wanted) await printProfile(workload, at, directory)
    const runs = await runRounds(wanted, chosen, at, directory, options)
    return {
      heading: 'Steps',
      about: 'W1 to W6 are the time of `runbook apply` as a ratio to one OpenSSH script per host.',
      rows: [...wanted.flatMap(workload => buildRows(workload, runs, chosen, builds)), ...alone],
      details: details.filter(Boolean).join(' '),
      invalid: runs.flatMap(run =>
        run.wrong === undefined ? [] : [`${run.workload}, ${run.tool}: ${run.wrong}`],
      ),
    }
  } finally {
    await at.down()
  }
}

/** Returns the wanted tools that this machine has, each with its version if it is no part of this repository. */
function findInstalledTools({ isFull, tools: named }: StepsOptions): ReadonlyMap<Tool, string | undefined> {
  const wanted = tools.filter(
    ({ id }) => named?.includes(id) ?? (isFull || ['runbook', reference].includes(id)),
  )
  const installed = new Map<Tool, string | undefined>()
  for (const tool of wanted) {
    const version = tool.findVersion?.()
    if (tool.findVersion && version === undefined) say(`${tool.id} is left out: it is not installed`)
    else installed.set(tool, version)
  }
  return installed
}

const isRunOnce = (tool: Tool, { once }: StepsOptions): boolean => tool.isSlow ?? once.includes(tool.id)

const ROUND_TRIPS_MS = [0, 50]

async function runRounds(
  wanted: readonly Workload[],
  chosen: readonly Tool[],
  at: BenchHosts,
  directory: string,
  options: StepsOptions,
): Promise<readonly Run[]> {
  const { rounds, limitSeconds, only } = options
  // No median hides the cold caches of a tool that runs once, so an untimed run fills them.
  const warmUp = workloads.find(({ id }) => id === 'W4')
  for (const tool of chosen)
    if (warmUp && isRunOnce(tool, options)) await runOnce(warmUp, tool, at, directory)
  const runs: Run[] = []
  let lastRoundSeconds = 0
  for (let round = 0; round < rounds && process.uptime() + lastRoundSeconds < limitSeconds; round++) {
    const began = process.uptime()
    for (const roundTripMs of ROUND_TRIPS_MS) {
      say(`round ${round + 1}: a round trip takes ${(await at.setRoundTrip(roundTripMs)).toFixed(1)} ms`)
      for (const workload of wanted)
        for (const tool of chosen) {
          if (round > 0 && isRunOnce(tool, options)) continue
          if (tool.isSlow && workload.isLong && only === undefined) continue
          const run = await runOnce(workload, tool, at, directory)
          runs.push({ workload: workload.id, tool: tool.id, roundTripMs, round, ...run })
          const costs = `${run.seconds.toFixed(2)} s, CPU ${run.cpuSeconds.toFixed(2)} s and ${run.hostCpuSeconds.toFixed(2)} s on hosts, ${run.largestMiB.toFixed(0)} MiB`
          say(`${workload.id} ${tool.id}: ${run.wrong ?? costs}`)
        }
    }
    lastRoundSeconds = process.uptime() - began
  }
  return runs
}

/** Returns a row for each round-trip time. Also prints how the other builds compare. */
function buildRows(
  { id, title }: Workload,
  runs: readonly Run[],
  chosen: readonly Tool[],
  builds: readonly Build[],
): readonly Row[] {
  return ROUND_TRIPS_MS.map(ms => {
    const select = (tool: string) =>
      runs.filter(run => run.workload === id && run.tool === tool && run.roundTripMs === ms)
    const selectOwnCpu = (tool: string) => select(tool).map(run => ({ ...run, seconds: run.cpuSeconds }))
    printBuildRatios(`${id}, ${ms} ms, time`, builds, select)
    printBuildRatios(`${id}, ${ms} ms, processor time of the controller`, builds, selectOwnCpu)
    const ratiosOf = (tool: string) => listRatios(select(tool), select(reference))
    return {
      title: ms === 0 ? `${id} ${title}` : `${id} with ${ms} ms to each host`,
      values: ratiosOf('runbook'),
      beside: chosen
        .filter(tool => !['runbook', reference].includes(tool.id))
        .map(tool => [tool.id, ratiosOf(tool.id)]),
    }
  })
}

async function printProfile(workload: Workload, at: BenchHosts, directory: string): Promise<void> {
  const tool = createRunbookTool('runbook', undefined, profilerFlags(directory))
  // The first run fills the cache of compiled code.
  await runOnce(workload, tool, at, directory)
  const { beganMs, seconds } = await runOnce(workload, tool, at, directory)
  say(
    `${workload.id}: ${describePhases(join(directory, tool.id, 'runs'), beganMs, seconds)}\n${describeProfile(directory)}`,
  )
}
