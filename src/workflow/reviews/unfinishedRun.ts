// Finds an unfinished `apply` on a playbook's hosts, and prepares it so that a rerun of the CI job can continue it.
import { mkdtempDisposableSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { undefinedOnError } from '../../plan/undefinedOnError.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { lockableHosts } from '../../compile/usedHosts.ts'
import { planDigest } from '../../plan/canonical.ts'
import type { SavedPlan } from '../../plan/saved.ts'
import { type HostLease, readLeases } from '../../run/leaseState.ts'
import { chooseJournalCopyHosts } from '../../run/replicate.ts'
import type { Sessions } from '../../run/runtime.ts'
import { listNumberedSteps } from '../../views/escapedPlan.ts'
import { openHostSessions } from '../observe/hostSessions.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { buildSavedPlan, getPlanReport } from '../plans/planFile.ts'
import { compileWithFacts } from '../runs/editedSteps.ts'
import { fetchRun } from '../runs/fetchRun.ts'
import { formatLease, isHeldByLiveRun } from '../runs/lock.ts'
import { replayJournal } from '../runs/openCommands.ts'
import { loadRun, type RunOrigin, type StoredRun, storeFetchedRun } from '../runs/runFolder.ts'

const POLL_MS = 2000

/** The copy of a run that is stored on a host. It is untrusted, because root on that host could have forged it. */
export interface RunCopy extends Pick<StoredRun, 'plan' | 'origin'> {
  readonly id: string
  readonly journal: Uint8Array
}

export interface RunsOnHosts {
  /** A host lock or change freeze that would block `runbook apply`. */
  readonly lock: HostLease | undefined
  /** The last `apply`, if it has not finished. */
  readonly unfinished: RunCopy | undefined
}

/**
 * Reads from the hosts whether they are locked, and whether the last `runbook apply` is unfinished.
 * @param waitSeconds how long to wait for a run in progress, which would make a new plan outdated at once
 */
export async function readRunsOnHosts(
  playbook: ValidPlaybook,
  waitSeconds: number,
  io: Io,
): Promise<RunsOnHosts> {
  const { topology, folder } = playbook
  await using connection = await openHostSessions(topology, folder, io)
  const { sessions } = connection
  const endMs = io.clock.now() + waitSeconds * 1000
  for (let round = 0; ; round++) {
    const { leases } = await readLeases(lockableHosts(topology), sessions)
    const running = leases.find(isHeldByLiveRun)
    if (!running) {
      const lock = leases.find(({ state }) => state !== 'free')
      const hasHadRuns = leases.some(({ holder }) => holder !== undefined)
      return { lock, unfinished: hasHadRuns ? await fetchUnfinishedApply(playbook, sessions) : undefined }
    }
    if (io.clock.now() >= endMs) return { lock: running, unfinished: undefined }
    if (round === 0) io.err(`waiting for the end of another run: ${formatLease(running)}\n`)
    await io.clock.sleep(POLL_MS)
  }
}

async function fetchUnfinishedApply(
  playbook: ValidPlaybook,
  sessions: Sessions,
): Promise<RunCopy | undefined> {
  const { topology } = playbook
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'runbook-run-'))
  const folder = temporary.path
  const isNoBackup = ({ by }: RunOrigin): boolean => by?.verb !== 'backup'
  for (const host of chooseJournalCopyHosts(
    lockableHosts(topology).flatMap(name => topology.hosts[name] ?? []),
  )) {
    try {
      const run = loadRun(folder, (await fetchRun(host, playbook, sessions, folder, isNoBackup)).id)
      const { at, plan, origin } = run
      // A rollback has no inputs.
      const isApply = origin.by === undefined && origin.inputs !== undefined
      if (!isApply || replayJournal(run).outcome === 'done') return undefined
      return { id: at.id, plan, origin, journal: readFileSync(at.journal) }
    } catch (error) {
      if (!(error instanceof CommandError)) throw error
    }
  }
  return undefined
}

/**
 * Compiles an unfinished run's plan again, from the checked-out playbook and the host state that the run began with.
 * The plan stored on a host is never executed, because that host could have inserted commands into it.
 * @throws CommandError if the compiled plan differs from the plan stored on the host
 */
export function derivePlanOfRun(playbook: ValidPlaybook, { id, plan: copied, origin }: RunCopy): SavedPlan {
  const { facts: entries = [], present = {} } = origin.reviewed ?? {}
  const facts = new Map(entries)
  const plan = undefinedOnError(() => compileWithFacts(playbook, copied, facts))
  if (plan === undefined || planDigest(plan) !== planDigest(copied))
    throw new CommandError(
      'unanswered',
      `run ${id} cannot be continued: its plan on the hosts differs from the plan that this version of runbook makes from this commit`,
      'have the remaining changes reviewed in a new pull request; nothing was changed',
    )
  const observation = { plan, facts, refs: [], unreachable: new Map(), findings: [] }
  return buildSavedPlan(playbook, observation, 'live', { present })
}

/**
 * Saves a run from another CI job locally, so that it can be resumed. The plan is recompiled, but the journal comes from a host.
 */
export function storeDerivedRun(
  runsDir: string,
  playbook: ValidPlaybook,
  copy: RunCopy,
  saved: SavedPlan,
  approvalBranch: string,
): void {
  const { tool, reviewed, risks } = copy.origin
  const { topology, set } = playbook
  const origin: RunOrigin = {
    format: 'runbook.run/1',
    playbook: playbook.path,
    named: playbook.file,
    inventory: topology.inventory,
    ssh: topology.ssh,
    ...(tool !== undefined && { tool }),
    ...(topology.prune && { prune: topology.prune }),
    ...(set.length > 0 && { set }),
    approvalBranches: [approvalBranch],
    inputs: { playbook: playbook.digest, branches: [] },
    numbered: listNumberedSteps(getPlanReport(saved)),
    ...(reviewed && { reviewed }),
    ...(risks && { risks }),
  }
  storeFetchedRun(runsDir, copy.id, { plan: saved.plan, origin, journal: copy.journal })
}
