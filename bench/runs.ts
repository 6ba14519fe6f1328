import { mkdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { command, sleep } from '../test/lab/command.ts'
import type { BenchHosts } from './hosts.ts'
import type { Timed } from './results.ts'
import type { Tool } from './tools.ts'
import { resetHost, snapshotHostFiles, type Workload, verifyHost } from './workloads.ts'

/** The resource use of one program, as reported by measure.py. */
export interface Cost {
  readonly code: number
  readonly seconds: number
  /** CPU time of all processes on the controller. */
  readonly cpuSeconds: number
  /** Peak memory of the largest single process. */
  readonly largestMiB: number
}

export interface Run extends Cost, Timed {
  readonly workload: string
  readonly roundTripMs: number
  readonly tool: string
  readonly beganMs: number
  /** CPU time of all hosts together. */
  readonly hostCpuSeconds: number
}

const LIMIT_SECONDS = 300

/** The environment without NODE_EXTRA_CA_CERTS, which would slow down every start of Node. */
export const benchEnv: NodeJS.ProcessEnv = { ...process.env }
delete benchEnv['NODE_EXTRA_CA_CERTS']

/** Runs a program and returns its resource use. @param output the file that receives the program's output */
export async function measureCommand(argv: readonly string[], output: string): Promise<Cost> {
  const { code, out, err } = await command(
    ['/usr/bin/python3', join(import.meta.dirname, 'measure.py'), String(LIMIT_SECONDS), output, ...argv],
    { timeoutMs: (LIMIT_SECONDS + 30) * 1000, env: { ...benchEnv, NO_COLOR: '1', CI: 'true' } },
  )
  if (code !== 0) throw new Error(`measure.py ended with ${code}: ${err}`)
  return JSON.parse(out) as Cost
}

/** Runs a tool once from a cold start and verifies the result on the hosts. */
export async function runOnce(
  workload: Workload,
  tool: Tool,
  at: BenchHosts,
  directory: string,
): Promise<Omit<Run, 'workload' | 'roundTripMs' | 'tool' | 'round'>> {
  const own = join(directory, tool.id)
  rmSync(own, { recursive: true, force: true })
  mkdirSync(own, { recursive: true })
  const hosts = at.hosts.slice(0, workload.hosts)
  for (const host of hosts) resetHost(workload, host)
  const before = hosts.map(host => (workload.from === 'done' ? snapshotHostFiles(workload, host) : undefined))
  const output = join(own, 'output')
  const hostCpu = (): number => hosts.reduce((sum, host) => sum + host.cpuSeconds(), 0)
  const hostCpuBefore = hostCpu()
  const argv = tool.command(workload, at, own)
  const beganMs = Date.now()
  const cost = await measureCommand(argv, output)
  // Wait for the sshd session processes to exit, so that their CPU time is counted.
  await sleep(200)
  const run = { ...cost, beganMs, hostCpuSeconds: hostCpu() - hostCpuBefore }
  if (cost.code !== 0) {
    const printed = readFileSync(output, 'utf8').trimEnd().split('\n').slice(-5).join(' | ')
    return { ...run, wrong: `ended with ${cost.code}: ${printed}` }
  }
  const wrong = hosts.map((host, i) => verifyHost(workload, host, before[i])).find(one => one !== undefined)
  return { ...run, ...(wrong !== undefined && { wrong }) }
}
