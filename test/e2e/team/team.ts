import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { TeamClient } from '../../../src/team/requests.ts'
import { signPlan } from '../../../src/workflow/approvals/approvals.ts'
import { type Hosts, playbook, serveHosts, start, type Started } from '../../simulation/faults/processes.ts'

/** A team in a folder with a pretend cluster, its rules committed, and keys of two people. */
export interface Team {
  readonly hosts: Hosts
  readonly folder: string
  readonly requests: TeamClient
  /** Those that live. */
  workers(): readonly Started[]
  /** Starts as many as are missing, and waits until they are ready. @param preload code that they and their children run first */
  staff(count: number, preload?: string): Promise<void>
  /** One more worker, in a folder that it shares with nobody. */
  workerIn(folder: string): Promise<Started>
  /** Makes the hosts bare again. */
  raze(): void
  /** Runs `runbook team WORDS` to its end. @throws Error with what it said when it ends with another code */
  ask(code: number, ...words: readonly string[]): Promise<string>
  /** What `runbook team approve` does, without a process of its own. */
  sign(change: string, who: string): Promise<void>
  key(who: string): string
  /** Commits all that is tracked, and these files. */
  commit(...files: readonly string[]): void
  /** Whether the run of a change has its last record. */
  isOver(change: string): boolean
  /** Records in the journals of a change. */
  records(change: string): readonly { readonly kind: string; readonly step?: string; readonly how?: string }[]
  close(): Promise<void>
}

/** Processes that a process has started. */
export function childrenOf(pid: number): readonly number[] {
  try {
    const children = readFileSync(`/proc/${String(pid)}/task/${String(pid)}/children`, 'utf8')
    return children.trim().split(' ').map(Number).filter(Boolean)
  } catch {
    return []
  }
}

/** Resolves when it is so. @throws Error with `what` when it is not in time */
export async function until(
  what: string,
  isSo: () => boolean | Promise<boolean>,
  everyMs = 200,
  withinMs = 600_000,
): Promise<void> {
  const limit = performance.now() + withinMs
  while (!(await isSo())) {
    if (performance.now() > limit) throw new Error(`in vain: ${what}`)
    await sleep(everyMs)
  }
}

async function areReady(workers: readonly Started[]): Promise<void> {
  await until('workers are ready', () => {
    const lost = workers.find(({ child }) => child.exitCode !== null)
    if (lost !== undefined) throw new Error(lost.output())
    return workers.every(one => one.output().includes('is ready'))
  })
}

/**
 * @param url of the database
 * @param count so many of ann and bob have to sign each change
 * @param more variables for workers and commands
 */
export async function team(url: string, count: number, more: NodeJS.ProcessEnv = {}): Promise<Team> {
  const hosts = await serveHosts()
  const folder = hosts.desk('team')
  const key = (who: string): string => join(hosts.folder, `${who}-key`)
  const made = (who: string): string => {
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', who, '-f', key(who)])
    return readFileSync(`${key(who)}.pub`, 'utf8').trim()
  }
  const people = `people:\n  ann: ${made('ann')}\n  bob: ${made('bob')}\n`
  writeFileSync(
    join(folder, 'approvals.yml'),
    `${people}approvals:\n  changes: { count: ${String(count)}, of: [ann, bob] }\n`,
  )
  const git = (...words: readonly string[]): void => {
    execFileSync('git', ['-c', 'user.name=t', '-c', 'user.email=t@example.com', ...words], { cwd: folder })
  }
  git('init', '-q')
  git('add', playbook, 'approvals.yml')
  git('commit', '-qm', 'Begin')
  const env = { RUNBOOK_TEAM_DATABASE: url, ...more }
  const started: Started[] = []
  const bare = structuredClone(hosts.simulation)
  let requests: TeamClient | undefined
  const self: Team = {
    hosts,
    folder,
    key,
    commit(...files) {
      git('add', playbook, ...files)
      git('commit', '-qam', 'Change')
    },
    get requests() {
      if (requests === undefined) throw new Error('there was no worker yet')
      return requests
    },
    workers: () => started.filter(({ child }) => child.exitCode === null && child.signalCode === null),
    async staff(count, preload) {
      const missing = Array.from({ length: count - self.workers().length }, () =>
        start(folder, ['team', 'start'], { env, ...(preload !== undefined && { preload }) }),
      )
      started.push(...missing)
      await areReady(missing)
      requests ??= await TeamClient.open(url)
    },
    async workerIn(other) {
      const one = start(other, ['team', 'start'], { env })
      started.push(one)
      await areReady([one])
      return one
    },
    raze() {
      Object.assign(hosts.simulation, structuredClone(bare), { clockMs: hosts.simulation.clockMs })
      hosts.begun.length = 0
    },
    async ask(code, ...words) {
      const one = start(folder, ['team', ...words], { env })
      const ended = await one.ended
      if (ended.code !== code)
        throw new Error(`team ${words.join(' ')}: ${String(ended.code)}: ${one.output()}`)
      return one.output()
    },
    async sign(change, who) {
      const { digest = '' } = await self.requests.find(change)
      const signature = signPlan(digest, key(who), { cwd: folder })
      await self.requests.tell(change, { kind: 'approval', by: who, digest, signature })
    },
    isOver: change => self.records(change).at(-1)?.kind === 'run-ended',
    records(change) {
      const runs = join(folder, '.runbook/team/changes', change, 'runs')
      if (!existsSync(runs)) return []
      return readdirSync(runs).flatMap(run => {
        const path = join(runs, run, 'journal.jsonl')
        if (!existsSync(path)) return []
        const lines = readFileSync(path, 'utf8').split('\n').slice(0, -1)
        return lines.map(line => JSON.parse(line) as { kind: string })
      })
    },
    async close() {
      await requests?.close()
      for (const { child } of self.workers()) {
        if (child.pid === undefined) continue
        for (const runbook of childrenOf(child.pid)) process.kill(runbook, 'SIGKILL')
        child.kill('SIGKILL')
      }
      await Promise.all(started.map(({ ended }) => ended))
      await hosts.close()
    },
  }
  return self
}
