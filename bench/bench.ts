import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { command, must } from '../test/lab/command.ts'
import { labDown } from '../test/lab/harness.ts'
import { locked } from '../test/lab/lock.ts'
import { measureOutputOverhead, measurePlanning, measureStartup, measureSweepRate } from './alone.ts'
import { benchCluster, whyNoCluster } from './cluster/cluster.ts'
import { writeResults } from './cluster/page.ts'
import { type BenchHosts, startHosts } from './hosts.ts'
import { benchLook } from './look/look.ts'
import { describeMachine, installPeerTools } from './machine.ts'
import { benchMigrate } from './migrate/migrate.ts'
import { type Profile, profilerFlags, readProfile } from './profile.ts'
import { type BenchResults, renderResults } from './report.ts'
import { type Run, runOnce } from './runs.ts'
import { formatSpread, computeSpread } from './statistics.ts'
import { otherBuilds, type Tool, tools } from './tools.ts'
import { type Workload, workloads } from './workloads.ts'

/**
 * Measures runbook beside OpenSSH, Ansible and Mitogen on hosts made of namespaces, and writes RESULTS.md.
 *
 *     npm run bench -- quick             W1, W2, W4, W5 and the numbers without hosts: some ten minutes
 *     npm run bench -- full              also W3 and W6, Ansible as it comes, more rounds: at most some 20 minutes
 *     npm run bench -- quick --only W1   one workload; nothing is written, unless --out names a file
 *     npm run bench -- cluster           a cluster from bare hosts, beside a script of the vendor's commands
 *     npm run bench -- look              status, plan and apply of a cluster where nothing is to be done
 *     npm run bench -- migrate           copies between two registries, beside crane and skopeo
 */
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    /** Comma-separated workloads. `alone` selects the measurements that need no hosts. */
    only: { type: 'string' },
    tools: { type: 'string' },
    rounds: { type: 'string' },
    'slow-rounds': { type: 'string' },
    /** Workloads on which Ansible and Mitogen are also measured. */
    slow: { type: 'string' },
    out: { type: 'string' },
    /** Comma-separated paths to the main.cjs of other builds, to compare with this build. */
    builds: { type: 'string' },
    /** For `look`: uses the lab that is up, and leaves the lab up. */
    'keep-lab': { type: 'boolean' },
    /** For `migrate`: the share of the repositories to use. */
    scale: { type: 'string', default: '1' },
  },
})
const [size = ''] = positionals
const builds = otherBuilds(values.builds?.split(',') ?? [])
const say = (text: string): void => void process.stderr.write(`${text}\n`)

const needed = [
  'ip',
  'iptables',
  'unshare',
  'setpriv',
  'nsenter',
  'flock',
  'ssh',
  'ssh-keygen',
  '/usr/sbin/sshd',
  '/usr/bin/python3',
]

async function findMissingRequirement(): Promise<string | undefined> {
  if (process.platform !== 'linux' || process.getuid?.() !== 0)
    return 'the bench needs Linux and root: its hosts are network namespaces'
  for (const name of needed)
    if ((await command(['sh', '-c', `command -v ${name}`])).code !== 0)
      return `the bench needs ${name}, which is not here`
  return undefined
}

/** A partial run writes no results file unless --out is given. */
const whole = values.only === undefined && values.tools === undefined
const out = values.out ?? (whole ? join(import.meta.dirname, 'RESULTS.md') : undefined)

/** The command line shown in the report, without --out. */
const commandLine = `npm run bench -- ${process.argv
  .slice(2)
  .join(' ')
  .replace(/ ?--out[ =]\S+/, '')}`

async function withBenchLock<T>(work: () => Promise<T>): Promise<T> {
  return locked(join(tmpdir(), 'runbook-bench.lock'), async () => {
    say('building the bundle')
    await must(['npm', 'run', '--silent', 'build'], { cwd: join(import.meta.dirname, '..') })
    return work()
  })
}

async function main(): Promise<number> {
  if (size === 'cluster' || size === 'look') return runLabBench(size)
  if (size === 'migrate')
    return withBenchLock(() => benchMigrate(values.only?.split(','), Number(values.scale)))
  if (size !== 'quick' && size !== 'full') {
    say(
      `usage: npm run bench -- quick|full [--only W1,W4,alone] [--tools runbook,ssh-batch] [--rounds N] [--slow-rounds N] [--out FILE]
       npm run bench -- cluster [--only there,pulled] [--tools runbook,script] [--rounds N] [--out FILE]
       npm run bench -- look [--only lab,fleet] [--rounds N] [--keep-lab] [--out FILE]
       npm run bench -- migrate [--only small,large,distant,cutover] [--scale 0.1]`,
    )
    return 2
  }
  const reason = await findMissingRequirement()
  if (reason !== undefined) {
    say(reason)
    return 3
  }
  const directory = mkdtempSync(join(tmpdir(), 'runbook-bench-'))
  let at: BenchHosts | undefined
  const stop = (): void => {
    process.exitCode = 130
    void (at?.down() ?? Promise.resolve()).finally(() => {
      rmSync(directory, { recursive: true, force: true })
      process.exit()
    })
  }
  process.once('SIGINT', stop).once('SIGTERM', stop)
  try {
    return await withBenchLock(async () => {
      const keep = (found: BenchResults): void => {
        if (out !== undefined) writeResults(out, { bench: renderResults(found) })
      }
      const result = await measure(size, directory, made => (at = made), keep)
      keep(result)
      process.stdout.write(renderResults(result))
      for (const line of compareBuilds(result.runs, builds)) say(line)
      return result.runs.some(run => run.tool === 'runbook' && run.wrong !== undefined) ? 1 : 0
    })
  } finally {
    await at?.down()
    rmSync(directory, { recursive: true, force: true })
  }
}

async function runLabBench(section: 'cluster' | 'look'): Promise<number> {
  const reason = (await whyNoCluster()) ?? (section === 'look' ? await findMissingRequirement() : undefined)
  if (reason !== undefined) {
    say(reason)
    return 3
  }
  const stop = (): void => {
    void labDown().finally(() => process.exit(130))
  }
  process.once('SIGINT', stop).once('SIGTERM', stop)
  let last = ''
  const keep = (made: string): void => {
    last = made
    if (out !== undefined) writeResults(out, { [section]: made })
  }
  const common = { only: values.only?.split(','), command: commandLine, keep, say }
  const isWhole = await withBenchLock(() =>
    section === 'look'
      ? benchLook({ ...common, rounds: Number(values.rounds ?? 5), keepLab: values['keep-lab'] === true })
      : benchCluster({ ...common, rounds: Number(values.rounds ?? 1), sides: values.tools?.split(',') }),
  )
  process.stdout.write(last)
  return isWhole ? 0 : 1
}

/** After this time, each tool gets at most one round per workload, and slow tools get none. */
const ENOUGH_MINUTES = 14
/** A tool that has used this much time on a workload gets no further round. */
const ENOUGH_SECONDS = 40
const onlyFull = ['W3', 'W3-200', 'W6']
/** The default workloads for Ansible and Mitogen, which take about a minute each. */
const slowWorkloads = ['W1', 'W2', 'W4', 'W5']

async function measure(
  size: 'quick' | 'full',
  directory: string,
  onHosts: (at: BenchHosts) => void,
  keep: (found: BenchResults) => void,
): Promise<BenchResults> {
  const began = performance.now()
  const date = new Date()
    .toISOString()
    .replace(/:\d\d\..*$/, ' UTC')
    .replace('T', ' ')
  const only = values.only?.split(',')
  const rounds = {
    fast: Number(values.rounds ?? (size === 'full' ? 5 : 3)),
    slow: Number(values['slow-rounds'] ?? 1),
  }
  const isLate = (): boolean => performance.now() - began > ENOUGH_MINUTES * 60_000
  const machine = await describeMachine()
  const wanted = workloads.filter(({ id }) =>
    only === undefined ? size === 'full' || !onlyFull.includes(id) : only.includes(id),
  )
  const named = values.tools?.split(',')
  const chosen = [
    ...tools.filter(({ id }) =>
      named === undefined ? id !== 'ansible-default' || size === 'full' : named.includes(id),
    ),
    ...builds.filter(({ id }) => named?.includes(id.replace(/^build-\d+/, 'runbook')) !== false),
  ]
  const found = chosen.some(({ slow }) => slow) ? await installPeerTools(say) : new Map<string, never>()
  const missing = [...found.values()].flatMap(peer => peer.missing ?? [])
  for (const line of missing) say(`left out: ${line}`)
  const there = chosen.filter(({ id, slow }) => {
    if (!slow) return true
    const parts = id === 'mitogen' ? ['ansible-core', 'ansible-mitogen'] : ['ansible-core']
    return parts.every(name => found.get(name)?.missing === undefined)
  })
  const runs: Run[] = []
  const memory: Run[] = []
  const profiles = new Map<string, Profile>()
  const wire: { wanted: number; seen: number }[] = []
  const isAlone = only === undefined || only.includes('alone')
  const count = Math.max(isAlone ? 1 : 0, ...wanted.map(({ hosts }) => hosts))
  const at = await startHosts(count, join(directory, 'hosts'))
  onHosts(at)
  say(`${count} hosts are up`)
  const alone: Partial<BenchResults> = {}
  const findings = (stopped: boolean): BenchResults => ({
    command: commandLine,
    date,
    machine,
    peers: [...found].map(([name, peer]) => peer.missing ?? `${name} ${peer.version}`),
    wire,
    runs,
    memory,
    profiles,
    ...alone,
    stopped,
    minutes: (performance.now() - began) / 60_000,
  })
  for (const roundTripMs of [0, 50]) {
    const seen = await at.setRoundTrip(roundTripMs)
    if (roundTripMs > 0) wire.push({ wanted: roundTripMs, seen })
    for (const workload of wanted) {
      // The 200-host workload has a goal only without network latency.
      if (workload.id === 'W3-200' && roundTripMs > 0) continue
      const slowOn = (values.slow?.split(',') ?? slowWorkloads).includes(workload.id) && !isLate()
      const taking = there.filter(
        ({ slow, id }) =>
          (!slow || (slowOn && (id !== 'ansible-default' || workload.id === 'W4'))) &&
          (!id.endsWith('-awaited') || ['W2', 'W5'].includes(workload.id)) &&
          // Only W5 consists of single commands that can be awaited one at a time.
          (id !== 'ssh2-awaited' || workload.id === 'W5') &&
          (id !== 'ssh-mux' || workload.id !== 'W3-200'),
      )
      runs.push(...(await runInterleaved(workload, taking, roundTripMs, rounds, isLate, at, directory)))
      if (roundTripMs === 0)
        for (const tool of taking.filter(({ slow }) => !slow)) {
          const result = await runOnce(workload, tool, at, directory, 'memory')
          memory.push({ workload: workload.id, roundTripMs, tool: tool.id, round: 0, ...result })
        }
      const own = taking.find(({ id }) => id === 'runbook')
      if (roundTripMs === 0 && own !== undefined) {
        const folder = join(directory, `profile-${workload.id}`)
        await runOnce(workload, withProfiler(own, folder), at, directory)
        const seen = readProfile(folder)
        if (seen !== undefined) profiles.set(workload.id, seen)
      }
      // Save partial results, so that an interrupted benchmark loses nothing.
      keep(findings(true))
    }
    if (roundTripMs > 0 || !isAlone) continue
    alone.starts = await measureStartup(size === 'full' ? 11 : 7, join(directory, 'alone'))
    alone.plans = await measurePlanning(size === 'full' ? 3 : 1, join(directory, 'plans'), say)
    alone.outputs = await measureOutputOverhead(size === 'full' ? 2 : 1, at, join(directory, 'lines'))
    alone.sweep = await measureSweepRate('dtr-ha')
    keep(findings(true))
  }
  return findings(false)
}

/** Returns the ratios of wall time and CPU time between each other build and this build. */
function compareBuilds(runs: readonly Run[], others: readonly Tool[]): readonly string[] {
  const cpu = ({ cost, hostCpuSeconds }: Run): number => cost.cpuSeconds + hostCpuSeconds
  return others.flatMap(({ id, title }) => {
    const own = id.replace(/^build-\d+/, 'runbook')
    const pairs = runs.flatMap(run => {
      const at = `${run.workload} RTT ${run.roundTripMs}`
      const beside = runs.find(
        result =>
          result.tool === own &&
          `${result.workload} RTT ${result.roundTripMs}` === at &&
          result.round === run.round,
      )
      return run.tool === id && run.wrong === undefined && beside?.wrong === undefined && beside !== undefined
        ? [{ at, seconds: run.cost.seconds / beside.cost.seconds, cpu: cpu(run) / cpu(beside) }]
        : []
    })
    return [...new Set(pairs.map(({ at }) => at))].map(at => {
      const here = pairs.filter(pair => pair.at === at)
      const seconds = formatSpread(computeSpread(here.map(pair => pair.seconds)))
      return `${at}: ${title}: ${seconds} x the seconds, ${formatSpread(computeSpread(here.map(pair => pair.cpu)))} x the processor time`
    })
  })
}

function withProfiler(tool: Tool, folder: string): Tool {
  return {
    ...tool,
    command(...work) {
      const [node = '', ...words] = tool.command(...work)
      mkdirSync(folder, { recursive: true })
      return [node, ...profilerFlags(folder), ...words]
    },
  }
}

/** Runs the tools in alternation (A B C A B C). With network latency, slow tools run only on W4. */
async function runInterleaved(
  workload: Workload,
  chosen: readonly Tool[],
  roundTripMs: number,
  rounds: { readonly fast: number; readonly slow: number },
  isLate: () => boolean,
  at: BenchHosts,
  directory: string,
): Promise<readonly Run[]> {
  const runs: Run[] = []
  const used = new Map<string, number>()
  for (let round = 0; round < Math.max(rounds.fast, rounds.slow); round++) {
    for (const tool of chosen) {
      if (round >= (tool.slow ? rounds.slow : rounds.fast)) continue
      if (tool.slow && roundTripMs > 0 && workload.id !== 'W4') continue
      const before = used.get(tool.id) ?? 0
      if (round > 0 && (isLate() || before > ENOUGH_SECONDS)) continue
      const { cost, hostCpuSeconds, phases, wrong } = await runOnce(workload, tool, at, directory)
      used.set(tool.id, before + cost.seconds)
      const result = wrong === undefined ? '' : `  DOES NOT COUNT: ${wrong}`
      say(
        `${workload.id} RTT ${roundTripMs} ${tool.id}: ${cost.seconds.toFixed(2)} s, CPU ${cost.cpuSeconds.toFixed(2)} s, of the hosts ${hostCpuSeconds.toFixed(2)} s${result}`,
      )
      runs.push({
        workload: workload.id,
        roundTripMs,
        tool: tool.id,
        round,
        cost,
        hostCpuSeconds,
        ...(phases !== undefined && { phases }),
        ...(wrong !== undefined && { wrong }),
      })
    }
  }
  return runs
}

process.exitCode = await main()
