import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { must, sleep } from '../../test/lab/command.ts'
import { type Lab, labDown, labUp } from '../../test/lab/harness.ts'
import { switchName } from '../../test/lab/layout.ts'
import { adminPassword, passwordVariable, writePlaybook } from '../../test/lab/playbook.ts'
import { type BenchHosts, startHosts } from '../hosts.ts'
import { describeMachine } from '../machine.ts'
import { measureCommand } from '../runs.ts'
import { layWire } from '../wire.ts'
import { serveFleet } from './fleet.ts'
import { DELAY_MS, type HostTimes, type LookRun, renderLookPage, type Verb, VERBS } from './page.ts'

const bundle = join(import.meta.dirname, '..', '..', 'dist', 'main.cjs')
const managers = ['m1', 'm2', 'm3']
const replicas = ['d1', 'd2', 'd3']
const balancer = 'lb1'
const FLEET_SIZE = 200
/** How long the hosts are watched to learn how much processor time they use by themselves. */
const IDLE_MS = 10_000

export interface LookOptions {
  readonly rounds: number
  /** The parts to measure, `lab` and `fleet`. Undefined means both. */
  readonly only: readonly string[] | undefined
  /** Uses the lab that is up, if any, and leaves the lab up. */
  readonly keepLab: boolean
  readonly command: string
  /** Called with the updated report after each run. */
  readonly keep: (page: string) => void
  readonly say: (text: string) => void
}

/** Times `status`, `plan` and `apply` where nothing is to be done. Returns true if all runs were valid. */
export async function benchLook(options: LookOptions): Promise<boolean> {
  const { command, only, keep, say } = options
  const directory = mkdtempSync(join(tmpdir(), 'runbook-bench-'))
  const beganMs = performance.now()
  const date = `${new Date().toISOString().slice(0, 16).replace('T', ' ')} UTC`
  const machine = await describeMachine()
  const runs: LookRun[] = []
  const record = (run: LookRun): void => {
    runs.push(run)
    const note = run.wrong === undefined ? '' : `  DOES NOT COUNT: ${run.wrong}`
    say(`${run.on}, RTT ${run.roundTripMs}, ${run.verb}: ${run.seconds.toFixed(2)} s${note}`)
    const minutes = (performance.now() - beganMs) / 60_000
    keep(renderLookPage({ command, date, minutes, machine, managers, fleetSize: FLEET_SIZE, runs }))
  }
  try {
    if (only?.includes('lab') !== false) await measureLab(directory, options, record)
    if (only?.includes('fleet') !== false) await measureFleet(directory, options, record)
    return runs.every(({ wrong }) => wrong === undefined)
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

async function measureLab(
  directory: string,
  { rounds, keepLab, say }: LookOptions,
  record: (run: LookRun) => void,
): Promise<void> {
  if (!keepLab) await labDown()
  const lab = await labUp({ hosts: [...managers, ...replicas, balancer], say })
  const wire = layWire(switchName(lab.layout), 'up0')
  try {
    const playbook = writePlaybook(lab, directory, { managers, replicas, workers: [], balancer })
    say('installing the cluster')
    await must(buildCommand('apply', playbook, directory), { timeoutMs: 900_000 })
    // The first run of each command fills the cache of compiled code.
    for (const verb of VERBS) await timeCommand(verb, playbook, directory)
    const idleRates = await measureIdleRates(lab)
    // Runs with and without delay take turns, so that a busy moment does not count as the cost of the delay.
    for (let round = 0; round < rounds; round++) {
      for (const roundTripMs of [0, DELAY_MS]) {
        await wire.set(roundTripMs)
        for (const verb of VERBS)
          record({
            verb,
            on: 'lab',
            roundTripMs,
            ...(await timeOnLab(lab, idleRates, verb, playbook, directory)),
          })
      }
    }
  } finally {
    await wire.set(0)
    if (!keepLab) await labDown()
  }
}

async function measureFleet(
  directory: string,
  { rounds, say }: LookOptions,
  record: (run: LookRun) => void,
): Promise<void> {
  say(`starting ${FLEET_SIZE} hosts`)
  const hosts = await startHosts(FLEET_SIZE, join(directory, 'hosts'))
  try {
    const { playbook, close } = await serveFleet(hosts, directory)
    try {
      for (let round = 0; round < rounds; round++) {
        const timing = await timeCommand('status', playbook, directory)
        const loginSeconds = await timeBareLogins(hosts, directory)
        record({ verb: 'status', on: 'fleet', roundTripMs: 0, hosts: {}, loginSeconds, ...timing })
      }
    } finally {
      close()
    }
  } finally {
    await hosts.down()
  }
}

async function timeBareLogins({ hosts, keyPath }: BenchHosts, directory: string): Promise<number> {
  const bare = [
    process.execPath,
    join(import.meta.dirname, '..', 'bare.mjs'),
    keyPath,
    '/dev/null',
    'true',
    'together',
  ]
  const argv = [...bare, ...hosts.map(({ address }) => address)]
  const { code, seconds } = await measureCommand('cpu', argv, join(directory, 'output'))
  return code === 0 ? seconds : Number.NaN
}

function buildCommand(verb: Verb, playbook: string, directory: string): readonly string[] {
  return [
    ...[
      'env',
      '-C',
      directory,
      '-u',
      'NODE_EXTRA_CA_CERTS',
      `RUNBOOK_BENCH_TRACE=${join(directory, 'trace')}`,
    ],
    `${passwordVariable}=${adminPassword}`,
    ...[process.execPath, '--require', join(import.meta.dirname, 'trace.cjs'), bundle, verb, playbook],
    ...{ status: [], plan: ['--detailed-exitcode'], apply: ['--yes'] }[verb],
  ]
}

type Timing = Pick<LookRun, 'seconds' | 'controllerCpu' | 'wrong'>

async function timeCommand(verb: Verb, playbook: string, directory: string): Promise<Timing> {
  const file = join(directory, 'output')
  const { code, seconds, cpuSeconds } = await measureCommand(
    'cpu',
    buildCommand(verb, playbook, directory),
    file,
  )
  const wrong = `ended with ${code}: ${readFileSync(file, 'utf8').trimEnd().split('\n').slice(-5).join(' | ')}`
  return { seconds, controllerCpu: cpuSeconds, ...(code !== 0 && { wrong }) }
}

/** The file that trace.cjs writes. */
interface Trace {
  readonly hosts: { readonly [address: string]: { dialed: number; asked: number; answered: number } }
  readonly ended: number
}

async function timeOnLab(
  lab: Lab,
  idleRates: readonly number[],
  ...command: Parameters<typeof timeCommand>
): Promise<Timing & Pick<LookRun, 'hosts'>> {
  const stopMeter = startCpuMeter(lab)
  const timing = await timeCommand(...command)
  const { used, seconds } = stopMeter()
  const { hosts, ended } = JSON.parse(readFileSync(join(command[2], 'trace'), 'utf8')) as Trace
  const times = lab.hosts.flatMap(({ name, address }, i): [string, HostTimes][] => {
    if (hosts[address] === undefined) return []
    const { dialed, asked, answered } = hosts[address]
    const [start, login, answers, rest] = [dialed, asked - dialed, answered - asked, ended - answered]
    const cpu = (used[i] ?? 0) - (idleRates[i] ?? 0) * seconds
    return [
      [name, { start: start / 1000, login: login / 1000, answers: answers / 1000, rest: rest / 1000, cpu }],
    ]
  })
  return { ...timing, hosts: Object.fromEntries(times) }
}

/** Returns each host's processor seconds per second while nobody asks. */
async function measureIdleRates(lab: Lab): Promise<readonly number[]> {
  const stopMeter = startCpuMeter(lab)
  await sleep(IDLE_MS)
  const { used, seconds } = stopMeter()
  return used.map(cpu => cpu / seconds)
}

/** Meters the processor seconds of each host's control group, which includes the engine and the containers. */
function startCpuMeter({ hosts, layout }: Lab): () => { used: readonly number[]; seconds: number } {
  const read = (): number[] =>
    hosts.map(
      ({ name }) =>
        Number(readFileSync(`/sys/fs/cgroup/cpuacct/${layout.prefix}/${name}/cpuacct.usage`, 'utf8')) / 1e9,
    )
  const [before, beganMs] = [read(), performance.now()]
  return () => ({
    used: read().map((cpu, i) => cpu - (before[i] ?? 0)),
    seconds: (performance.now() - beganMs) / 1000,
  })
}
