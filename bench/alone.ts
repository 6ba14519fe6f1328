import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { command } from '../test/lab/command.ts'
import type { BenchHosts } from './hosts.ts'
import { type Cost, measureCommand } from './runs.ts'

const root = join(import.meta.dirname, '..')
const bundle = join(root, 'dist', 'main.cjs')

/** The costs of each program, one entry per round. Programs alternate, so that load spikes affect all of them. */
export type CostsByProgram = { readonly [name: string]: readonly Cost[] }

async function measureInterleaved(
  programs: { readonly [name: string]: readonly string[] },
  rounds: number,
  directory: string,
  onRun: (text: string) => void = () => undefined,
): Promise<CostsByProgram> {
  mkdirSync(directory, { recursive: true })
  const costs: { [name: string]: Cost[] } = Object.fromEntries(Object.keys(programs).map(name => [name, []]))
  const output = join(directory, 'output')
  for (let round = 0; round < rounds; round++)
    for (const [name, argv] of Object.entries(programs)) {
      const cost = await measureCommand('cpu', argv, output)
      onRun(`${name}: ${cost.seconds.toFixed(2)} s`)
      if (cost.code !== 0)
        throw new Error(`${name} ended with ${cost.code}: ${readFileSync(output, 'utf8').slice(-1000)}`)
      costs[name]?.push(cost)
    }
  return costs
}

export function measureStartup(rounds: number, directory: string): Promise<CostsByProgram> {
  const run = (...words: string[]): readonly string[] => [process.execPath, bundle, ...words]
  return measureInterleaved(
    {
      'node -e 0': [process.execPath, '-e', '0'],
      'runbook --version': run('--version'),
      'runbook --help': run('--help'),
      'runbook validate': run('validate', join(root, 'playbooks', 'dtr-ha.yml')),
    },
    rounds,
    directory,
  )
}

export const planSizes = [
  { steps: 100, hosts: 100 },
  { steps: 1_000, hosts: 1_000 },
  { steps: 10_000, hosts: 1_000 },
] as const

/** Measures `plan --offline` on playbooks of growing size. */
export function measurePlanning(
  rounds: number,
  directory: string,
  onRun: (text: string) => void,
): Promise<CostsByProgram> {
  mkdirSync(directory, { recursive: true })
  const programs: { [name: string]: readonly string[] } = {}
  for (const { steps, hosts } of planSizes) {
    const names = Array.from({ length: hosts }, (_, i) => `h${i + 1}`)
    const address = (i: number): string => `10.${network}.${10 + Math.floor(i / 250)}.${1 + (i % 250)}`
    const each = Array.from({ length: steps / hosts }, (_, i) => ({
      name: `Step ${i + 1}`,
      file: { path: `/srv/bench/f${i + 1}`, content: `file ${i + 1}\n` },
    }))
    const file = join(directory, `plan-${steps}.yml`)
    writeFileSync(
      file,
      stringify({
        runbook: 1,
        name: 'bench',
        hosts: Object.fromEntries(names.map((name, i) => [name, { address: address(i) }])),
        steps: each,
      }),
    )
    programs[`${steps}`] = [process.execPath, bundle, 'plan', file, '--offline']
  }
  return measureInterleaved(programs, rounds, directory, onRun)
}

/** Used only to generate addresses. These hosts are never contacted. */
const network = 91

/** Compares a command that prints 100,000 lines with the same command printing nothing. */
export function measureOutputOverhead(
  rounds: number,
  at: BenchHosts,
  directory: string,
): Promise<CostsByProgram> {
  mkdirSync(directory, { recursive: true })
  const [host] = at.hosts
  const book = (name: string, to: string): string => {
    const file = join(directory, `${name}.yml`)
    const shell = `for i in 1 2 3 4 5 6 7 8 9 10; do seq 10000 ${to}; sleep 1; done`
    writeFileSync(
      file,
      stringify({
        runbook: 1,
        name: 'bench',
        ssh: { user: 'root', port: 22, identityFile: at.keyPath, knownHosts: [at.knownHostsPath] },
        hosts: { h1: { address: host?.address ?? '' } },
        steps: [{ name: 'Talk', command: { shell } }],
      }),
    )
    return file
  }
  const apply = (file: string): readonly string[] => [
    process.execPath,
    bundle,
    'apply',
    file,
    '--yes',
    '--runs-dir',
    join(directory, 'runs'),
  ]
  return measureInterleaved(
    { silent: apply(book('silent', '>/dev/null')), lines: apply(book('lines', '')) },
    rounds,
    directory,
  )
}

/** Returns the cases per second that the fault sweep reports for one example. */
export async function measureSweepRate(
  example: string,
): Promise<{ readonly cases: number; readonly seconds: number }> {
  const { code, out, err } = await command(['npm', 'run', '--silent', 'test:sim', 'sweep', '--', example], {
    cwd: root,
  })
  // The columns are: name, calls, cases, …, seconds, cases per second. Process startup is not included.
  const cells = (out.split('\n').find(line => line.startsWith(`${example} `)) ?? '').trim().split(/\s+/)
  const [cases, seconds] = [cells[2], cells.at(-2)]
  if (code !== 0 || cases === undefined) throw new Error(`the sweep ended with ${code}: ${out}${err}`)
  return { cases: Number(cases), seconds: Number(seconds) }
}
