import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { must } from '../../test/lab/command.ts'
import { type Lab, labDown, labUp } from '../../test/lab/harness.ts'
import { switchName } from '../../test/lab/layout.ts'
import { adminPassword, passwordVariable, writePlaybook } from '../../test/lab/playbook.ts'
import { listBuilds, nameCacheFolder, OWN_BUILD, printBuildRatios } from '../builds.ts'
import { startHosts } from '../hosts.ts'
import { bundle, say } from '../machine.ts'
import { listRatios, type Row, type Section, type Timed } from '../results.ts'
import { measureCommand } from '../runs.ts'
import { layWire } from '../wire.ts'
import { serveFleet } from './fleet.ts'

const managers = ['m1', 'm2', 'm3']
const replicas = ['d1', 'd2', 'd3']
const balancer = 'lb1'
const FLEET_SIZE = 200
const DELAY_MS = 50
const COMMANDS = [
  { verb: 'status', flags: [] },
  { verb: 'plan', flags: ['--detailed-exitcode'] },
  { verb: 'apply', flags: ['--yes'] },
]

interface LookOptions {
  readonly rounds: number
  /** The parts to measure, `lab` and `fleet`. Undefined means both. */
  readonly only: readonly string[] | undefined
  /** Uses the lab that is up, if any, and leaves the lab up. */
  readonly keepLab: boolean
  /** The main.cjs of other builds, which take turns with this one on the lab. */
  readonly builds: readonly string[]
}

interface Run extends Timed {
  readonly cpuSeconds: number
}

type TimeCommand = (title: string, round: number, argv: readonly string[]) => Promise<Run>

/** Times `status`, `plan` and `apply` where nothing is to be done. */
export async function benchLook(directory: string, options: LookOptions): Promise<Section> {
  const invalid: string[] = []
  const time: TimeCommand = async (title, round, argv) => {
    const output = join(directory, 'output')
    const { code, seconds, cpuSeconds } = await measureCommand(argv, output)
    say(`${title}: ${seconds.toFixed(2)} s, CPU ${cpuSeconds.toFixed(2)} s`)
    if (code === 0) return { round, seconds, cpuSeconds }
    const wrong = `${title} ended with ${code}: ${readFileSync(output, 'utf8').trimEnd().split('\n').slice(-5).join(' | ')}`
    invalid.push(wrong)
    return { round, seconds, cpuSeconds, wrong }
  }
  const rows = [
    ...(options.only?.includes('lab') === false ? [] : await measureLab(directory, options, time)),
    ...(options.only?.includes('fleet') === false ? [] : [await measureFleet(directory, options, time)]),
  ]
  const about = 'Three managers, three replicas and a balancer, healthy and as the playbook says.'
  return { heading: 'A cluster with nothing to do', about, rows, invalid }
}

function buildCommand(directory: string, program: string, ...words: readonly string[]): readonly string[] {
  const env = [
    `${passwordVariable}=${adminPassword}`,
    `XDG_CACHE_HOME=${nameCacheFolder(directory, program)}`,
  ]
  return ['env', '-C', directory, ...env, process.execPath, program, ...words]
}

async function measureLab(
  directory: string,
  { rounds, keepLab, builds: programs }: LookOptions,
  time: TimeCommand,
): Promise<readonly Row[]> {
  if (!keepLab) await labDown()
  const lab = await labUp({ hosts: [...managers, ...replicas, balancer], say })
  const wire = layWire(switchName(lab.layout), 'up0')
  const builds = listBuilds(programs)
  // Other builds are compared by processor time, which the delay does not change.
  const measured = [0, DELAY_MS].flatMap(ms =>
    COMMANDS.flatMap(command =>
      (ms === 0 ? builds : builds.slice(0, 1)).map(build => ({ ...command, ms, build, runs: [] as Run[] })),
    ),
  )
  try {
    const playbook = writePlaybook(lab, directory, { managers, replicas, workers: [], balancer })
    say('installing the cluster')
    await must(buildCommand(directory, bundle, 'apply', playbook, '--yes'), { timeoutMs: 900_000 })
    // Round 0 fills the cache of compiled code.
    for (let round = 0; round <= rounds; round++)
      for (const { verb, flags, ms, build, runs } of measured) {
        await wire.set(ms)
        const before = readHostCpuSeconds(lab)
        const argv = buildCommand(directory, build.program, verb, playbook, ...flags)
        const run = await time(`${verb}, ${ms} ms, ${build.id}`, round, argv)
        const used = readHostCpuSeconds(lab).map((cpu, i) => cpu - (before[i] ?? 0))
        say(`  CPU on hosts: ${used.map((cpu, i) => `${lab.hosts[i]?.name} ${cpu.toFixed(2)}`).join(', ')}`)
        const cpuSeconds = used.reduce((sum, cpu) => sum + cpu, run.cpuSeconds)
        if (round > 0 && run.wrong === undefined) runs.push({ ...run, cpuSeconds })
      }
  } finally {
    await wire.set(0)
    if (!keepLab) await labDown()
  }
  for (const { verb } of COMMANDS)
    printBuildRatios(`${verb}, processor time of controller and hosts`, builds, id =>
      measured
        .filter(one => one.verb === verb && one.ms === 0 && one.build.id === id)
        .flatMap(({ runs }) => runs.map(({ round, cpuSeconds }) => ({ round, seconds: cpuSeconds }))),
    )
  return measured
    .filter(({ build }) => build.id === OWN_BUILD)
    .map(({ verb, ms, runs }) => ({
      title: `\`${verb}\`${ms === 0 ? '' : ` with ${ms} ms to each host`}, in seconds`,
      values: runs.map(({ seconds }) => seconds),
    }))
}

/** Returns the processor seconds of each host's control group, which includes the engine and the containers. */
export function readHostCpuSeconds({ hosts, layout }: Lab): readonly number[] {
  return hosts.map(
    ({ name }) =>
      Number(readFileSync(`/sys/fs/cgroup/cpuacct/${layout.prefix}/${name}/cpuacct.usage`, 'utf8')) / 1e9,
  )
}

async function measureFleet(directory: string, { rounds }: LookOptions, time: TimeCommand): Promise<Row> {
  say(`starting ${FLEET_SIZE} hosts`)
  const fleet = await startHosts(FLEET_SIZE, join(directory, 'hosts'))
  const logIn = [
    process.execPath,
    join(import.meta.dirname, '../bare.mjs'),
    fleet.keyPath,
    '/dev/null',
    'true',
  ]
  const [statuses, logins]: [Timed[], Timed[]] = [[], []]
  try {
    const { playbook, close } = await serveFleet(fleet, directory)
    try {
      for (let round = 0; round < rounds; round++) {
        statuses.push(
          await time('status of the fleet', round, buildCommand(directory, bundle, 'status', playbook)),
        )
        logins.push(
          await time('bare logins', round, [...logIn, ...fleet.hosts.map(({ address }) => address)]),
        )
      }
    } finally {
      close()
    }
  } finally {
    await fleet.down()
  }
  const title = `\`status\` of ${FLEET_SIZE} hosts with simulated engines, as a ratio to their bare logins`
  return { title, values: listRatios(statuses, logins) }
}
