import { createHash, randomBytes } from 'node:crypto'
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { BenchHost } from './hosts.ts'

/** One step of a workload, independent of any tool. */
export type Task =
  | { readonly kind: 'directory'; readonly path: string; readonly mode: string }
  | { readonly kind: 'file'; readonly path: string; readonly mode: string; readonly content: string }
  /** Uploads the large test file. */
  | { readonly kind: 'copy'; readonly path: string; readonly mode: string }
  /** Runs a shell command, unless the path `creates` exists. */
  | { readonly kind: 'command'; readonly shell: string; readonly creates?: string }

export interface Workload {
  readonly id: string
  readonly title: string
  readonly hosts: number
  /** The tasks that run on every host, in order. */
  readonly tasks: readonly Task[]
  /** The state of the hosts before each run. */
  readonly from: 'nothing' | 'done'
  /** Long workloads are no part of `quick`. */
  readonly isLong?: true
}

export const top = '/root/bench'

const numbers = (count: number): readonly number[] => Array.from({ length: count }, (_, i) => i + 1)
/** Returns 2 KB of text that differs for each number. */
const text = (number: number): string =>
  `file ${number} of the bench, line of text\n`.repeat(64).slice(0, 2047) + '\n'

/** Ten folders, ten 2 KB files and ten commands. */
const mixedTasks: readonly Task[] = [
  ...numbers(10).map(i => ({ kind: 'directory' as const, path: `${top}/d${i}`, mode: '0750' })),
  ...numbers(10).map(i => ({
    kind: 'file' as const,
    path: `${top}/d${i}/f${i}`,
    mode: '0640',
    content: text(i),
  })),
  ...numbers(10).map(i => ({
    kind: 'command' as const,
    shell: `sha256sum ${top}/d${i}/f${i} > ${top}/c${i}`,
    creates: `${top}/c${i}`,
  })),
]

const fleet: readonly Task[] = [
  { kind: 'command', shell: 'true' },
  { kind: 'command', shell: `hostname > ${top}/w3` },
]

export const workloads: readonly Workload[] = [
  {
    id: 'W1',
    title: 'no-op: 7 hosts × 30 satisfied ordered steps',
    hosts: 7,
    tasks: mixedTasks,
    from: 'done',
  },
  {
    id: 'W2',
    title: 'converge: the same 30 steps from nothing',
    hosts: 7,
    tasks: mixedTasks,
    from: 'nothing',
  },
  {
    id: 'W3',
    isLong: true,
    title: 'fleet: `true` and hostname on 50 hosts',
    hosts: 50,
    tasks: fleet,
    from: 'nothing',
  },
  {
    id: 'W3-200',
    isLong: true,
    title: 'fleet: the same on 200 hosts',
    hosts: 200,
    tasks: fleet,
    from: 'nothing',
  },
  {
    id: 'W4',
    title: 'one command on one host',
    hosts: 1,
    tasks: [{ kind: 'command', shell: `hostname > ${top}/w4` }],
    from: 'nothing',
  },
  {
    id: 'W5',
    title: '200 commands on one host, each needing the one before',
    hosts: 1,
    // Each command starts a process, as in the measurement from which the goals were derived.
    tasks: numbers(200).map(i => ({
      kind: 'command',
      shell: `cat ${top}/p${i - 1} > ${top}/p${i}`,
      creates: `${top}/p${i}`,
    })),
    from: 'nothing',
  },
  {
    id: 'W6',
    isLong: true,
    title: 'a file of 50 MB to 7 hosts, with its digest checked there',
    hosts: 7,
    tasks: [{ kind: 'copy', path: `${top}/large`, mode: '0640' }],
    from: 'nothing',
  },
]

const LARGE_BYTES = 50_000_000
const made = new Map<string, string>()

/** Creates the large file for W6 on first use. The content is random, so compression cannot shrink it. */
export function largeFile(folder: string): { readonly path: string; readonly sha256: string } {
  const path = join(folder, 'large')
  const known = made.get(path)
  if (known !== undefined) return { path, sha256: known }
  const bytes = randomBytes(LARGE_BYTES)
  writeFileSync(path, bytes)
  const sha256 = createHash('sha256').update(bytes).digest('hex')
  made.set(path, sha256)
  return { path, sha256 }
}

export function resetHost(workload: Workload, host: BenchHost): void {
  rmSync(host.inside(top), { recursive: true, force: true })
  mkdirSync(host.inside(top), { mode: 0o755 })
  writeFileSync(host.inside(`${top}/p0`), '0\n')
  if (workload.from === 'nothing') return
  for (const task of workload.tasks) {
    if (task.kind === 'directory') {
      mkdirSync(host.inside(task.path))
      chmodSync(host.inside(task.path), Number.parseInt(task.mode, 8))
    } else if (task.kind === 'file') {
      writeFileSync(host.inside(task.path), task.content)
      chmodSync(host.inside(task.path), Number.parseInt(task.mode, 8))
    } else if (task.kind === 'command' && task.creates !== undefined) {
      const made = expectedOutput(task.shell, host)
      writeFileSync(host.inside(task.creates), made)
    }
  }
}

/** Records the state of the workload's files, to verify that a no-op run changed nothing. */
export function snapshotHostFiles(workload: Workload, host: BenchHost): string {
  return workload.tasks
    .flatMap(task => (task.kind === 'command' ? (task.creates ?? []) : task.path))
    .map(path => {
      const { ino, mtimeNs, mode } = statSync(host.inside(path), { bigint: true })
      return `${path} ${ino} ${mtimeNs} ${mode}`
    })
    .join('\n')
}

/** Describes the first missing or unexpected change on the host, or returns undefined if all is correct. */
export function verifyHost(
  workload: Workload,
  host: BenchHost,
  before: string | undefined,
): string | undefined {
  for (const task of workload.tasks) {
    if (task.kind === 'command') {
      const made = /> (\S+)$/.exec(task.shell)?.[1]
      if (made === undefined) continue
      if (!existsSync(host.inside(made))) return `${host.name}: ${made} is not there`
      if (readFileSync(host.inside(made), 'utf8') !== expectedOutput(task.shell, host))
        return `${host.name}: ${made} says something else`
      continue
    }
    if (!existsSync(host.inside(task.path))) return `${host.name}: ${task.path} is not there`
    const mode = (statSync(host.inside(task.path)).mode & 0o7777).toString(8).padStart(4, '0')
    if (mode !== task.mode) return `${host.name}: ${task.path} has mode ${mode}`
    if (task.kind === 'copy' && !matchesLargeFile(host.inside(task.path)))
      return `${host.name}: ${task.path} is not the file`
    if (task.kind === 'file' && readFileSync(host.inside(task.path), 'utf8') !== task.content)
      return `${host.name}: ${task.path} has another content`
  }
  if (before !== undefined && snapshotHostFiles(workload, host) !== before)
    return `${host.name}: something was changed in a run with nothing to do`
  return undefined
}

function matchesLargeFile(path: string): boolean {
  const sum = createHash('sha256').update(readFileSync(path)).digest('hex')
  return [...made.values()].includes(sum)
}

/** Computes a command's expected output without running the command. */
function expectedOutput(shell: string, host: BenchHost): string {
  const [, summed] = /^sha256sum (\S+)/.exec(shell) ?? []
  if (summed !== undefined)
    return `${createHash('sha256')
      .update(readFileSync(host.inside(summed)))
      .digest('hex')}  ${summed}\n`
  return shell.startsWith('cat ') ? '0\n' : `${host.name}\n`
}
