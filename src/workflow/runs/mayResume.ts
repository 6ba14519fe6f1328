import { accessSync, constants, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { Quit } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import { errorMessage } from '../../hosts/errors.ts'
import { ReadOnlyViolation } from '../../hosts/readonly.ts'
import type { HostName, StepId } from '../../plan/step.ts'
import type { HostLease } from '../../run/leaseState.ts'
import { downloadRunFile, chooseJournalCopyHosts } from '../../run/replicate.ts'
import type { Sessions } from '../../run/world.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { isExecId } from './lock.ts'
import { type OpenCommand, replayJournal, listPossiblyStartedCommands } from './openCommands.ts'
import {
  type StoredRun,
  type RunOrigin,
  readJsonObject,
  type RunFolder,
  listRunIds,
  formatRunArgument,
} from './runFolder.ts'
import { listHostsToLock, REPLACED_MARKER } from './runLocked.ts'

/** Throws if a later run replaced or rolled back this run, because its journal then no longer describes the hosts. */
export function requireRunNotReplacedByLaterRun({ at, origin }: Pick<StoredRun, 'at' | 'origin'>): void {
  const successor = findReplacingRun(at)
  if (successor === undefined) return
  throw new Quit(
    'stale',
    `run ${at.id} was replaced or rolled back by run ${successor}, so its changes may be gone`,
    `runbook resume ${successor} continues the newer run; ${formatCommand({ verb: 'plan', file: origin.named })} says what is left to do`,
  )
}

export function findReplacingRun({ id, folder }: RunFolder): string | undefined {
  const runsDir = dirname(folder)
  return listRunIds(runsDir).find(other => {
    try {
      const { winds: replacedIds } = readJsonObject(join(runsDir, other, 'run.json')) as Partial<RunOrigin>
      return other !== id && replacedIds?.includes(id) === true
    } catch {
      // A damaged run.json of some other run must not prevent this run from being resumed.
      return false
    }
  })
}

export function requireWritableJournal({ id, folder, journal }: RunFolder): void {
  try {
    accessSync(journal, constants.W_OK)
  } catch (error) {
    throw new Quit(
      'usage',
      `run ${id} cannot be resumed in ${folder}: ${(error as Error).message}`,
      'nothing was changed; resume as the user who started the run, or fetch a copy: runbook resume --from-host HOST FILE --runs-dir elsewhere',
    )
  }
}

/** Throws unless the run was started by the same minor version of runbook. Other versions may read its steps differently. */
export function requireSameMinorRunbookVersion(run: StoredRun, currentVersion: string): void {
  const [runId, runVersion] = [run.at.id, run.origin.tool]
  const majorMinor = (version: string): string => version.split('.').slice(0, 2).join('.')
  if (runVersion === undefined || majorMinor(runVersion) === majorMinor(currentVersion)) return
  throw new Quit(
    'stale',
    `run ${runId} was started by runbook ${runVersion}, but this is runbook ${currentVersion}`,
    `resume with runbook ${majorMinor(runVersion)}, or make a new plan from the current state: runbook resume ${runId} --replan`,
  )
}

/** Number of audit log lines that are searched for later runs. */
const AUDIT_LINES = 200

/**
 * Refuses to resume a run if another run has locked one of its hosts in the meantime, because the plan may be outdated.
 * `runbook exec` commands and completed backups do not count.
 */
export async function requireNoLaterRun(
  { at }: StoredRun,
  leases: readonly HostLease[],
  sessions: Sessions,
  cwd: string,
): Promise<void> {
  const others = await Promise.all(
    leases.map(async ({ host, state, holder }) => {
      // Skip hosts that are still locked: that conflict is reported later, when the resumed run tries to lock them.
      if (state !== 'free' || holder === undefined || holder.run === at.id) return []
      const text = await (await sessions.to(host)).audit?.(AUDIT_LINES)
      const lines = (text ?? '').split('\n').flatMap(parseAuditLine)
      const lastOwnIndex = lines.findLastIndex(({ run }) => run === at.id)
      const laterEntries = lastOwnIndex < 0 ? [{ ...holder, did: 'began' }] : lines.slice(lastOwnIndex + 1)
      return laterEntries
        .filter(line => isAuditEntryStartOfConflictingRun(line, laterEntries))
        .map(line => ({ ...line, host }))
    }),
  )
  const [other] = others.flat()
  if (other === undefined) return
  const { run = '', who = '', from = '', host } = other
  throw new Quit(
    'stale',
    sanitizeOutput(`run ${run} of ${who}@${from} locked ${host} after run ${at.id} stopped`),
    `nothing was changed; runbook resume ${formatRunArgument(at, cwd)} --replan makes a new plan for the remaining work, and asks before it runs`,
  )
}

/** The fields of an audit log line that are needed to detect later runs. */
interface AuditEntry {
  readonly did?: string
  readonly run?: string
  readonly who?: string
  readonly from?: string
  readonly backup?: boolean
  readonly result?: string
}

function parseAuditLine(line: string): readonly AuditEntry[] {
  try {
    return [JSON.parse(line) as AuditEntry]
  } catch {
    return []
  }
}

function isAuditEntryStartOfConflictingRun(entry: AuditEntry, laterEntries: readonly AuditEntry[]): boolean {
  const { did: action, run: runId = '', backup: isBackup } = entry
  if (action !== 'began' || isExecId(runId)) return false
  const ending = laterEntries.findLast(later => later.run === runId && later.did !== 'began')
  const neverGotAllLocks = ending?.did === 'stepped back'
  const wasCompletedBackup = isBackup === true && ending?.result === 'ok'
  return !neverGotAllLocks && !wasCompletedBackup
}

/** Throws if the journal copies on the hosts show that another machine has resumed, replaced or rolled back this run. */
export async function requireNewestCopy(
  { at, plan, past, origin }: StoredRun,
  sessions: Sessions,
): Promise<void> {
  const hosts = listHostsToLock(plan).flatMap(name => plan.hosts[name] ?? [])
  const localJournal = readFileSync(at.journal).subarray(0, past.bytes)
  await Promise.all(
    chooseJournalCopyHosts(hosts).map(async host => {
      const download = (file: string): Promise<Buffer | undefined> =>
        downloadRunFile(host, `${at.id}/${file}`, sessions).catch(() => undefined)
      const [successor, remoteJournal] = await Promise.all([
        download(REPLACED_MARKER),
        download('journal.kept'),
      ])
      if (successor !== undefined)
        throw new Quit(
          'stale',
          sanitizeOutput(
            `run ${at.id} was replaced or rolled back by run ${successor.toString().trim()}, according to ${host}`,
          ),
          `its changes may be gone; ${formatCommand({ verb: 'plan', file: origin.named })} says what is left to do`,
        )
      // Detect whether another machine has resumed this run. A resume appends a 'run-started' event to the host's copy of
      // the journal, so look for one after the end of the local journal. Comparing lengths is not enough, because a crash
      // can cut the local journal short.
      const isFurther =
        remoteJournal?.subarray(0, localJournal.length).equals(localJournal) === true &&
        remoteJournal.subarray(localJournal.length).includes('"kind":"run-started"')
      if (isFurther)
        throw new Quit(
          'stale',
          `run ${at.id} was resumed on another machine`,
          `runbook resume --from-host ${host} ${origin.named} fetches its current state`,
        )
    }),
  )
}

/** Throws if the step's outcome is already known. `--assume` is only for steps that may or may not have completed. */
export function requireUnknownStepOutcome(run: Pick<StoredRun, 'at' | 'plan' | 'past'>, step: StepId): void {
  const { state, sent: wasSentToHost } = replayJournal(run).steps.get(step) ?? {}
  if (state === 'in-doubt' || state === 'running' || wasSentToHost === true) return
  const unfinishedStatus = state === 'failed' ? 'failed, and a resume runs it again' : 'never started'
  const status = state === 'done' ? 'is done' : unfinishedStatus
  throw new Quit(
    'usage',
    `the outcome of step ${step} is already known: it ${status}`,
    `runbook resume ${run.at.id}`,
  )
}

/** Time to wait for a host to report a command's result. Without a result by then, the command counts as still running. */
const JOB_REPLY_MS = 10_000

/** Commands checked concurrently per host. Kept low, because the SSH server may allow only a few sessions. */
const PARALLEL_JOB_QUERIES = 8

/** Throws if one of the run's commands may still be running on a reachable host. Call it while the hosts are locked. */
export async function requireNoRunningCommands(
  run: Pick<StoredRun, 'at' | 'plan' | 'past'>,
  sessions: Sessions,
  step?: StepId,
): Promise<void> {
  const { at, plan } = run
  const commands = listPossiblyStartedCommands(run).filter(
    command => step === undefined || command.step.id === step,
  )
  const isBusy = async ({ host, job, shown }: OpenCommand): Promise<boolean> => {
    let timer: NodeJS.Timeout | undefined
    const timeout = new Promise<true>(resolve => (timer = setTimeout(() => resolve(true), JOB_REPLY_MS)))
    const attach = async (): Promise<false> => {
      const session = await sessions.to(host).catch(() => undefined)
      const options = { job, timeoutMs: JOB_REPLY_MS, onLine: () => undefined }
      await session?.exec({ argv: ['true'], env: {} }, { ...options, attachOnly: true })
      return false
    }
    try {
      return await Promise.race([timeout, attach()])
    } catch (error) {
      // A dry run's read-only session cannot check the command. That is safe, because a dry run starts no commands.
      if (error instanceof ReadOnlyViolation) return false
      throw new Quit(
        'unreachable',
        sanitizeOutput(
          `cannot tell whether ${host} is still running a command of run ${at.id} (${shown}): ${errorMessage(error)}`,
        ),
        `repeat this command when ${host} answers; nothing was changed`,
      )
    } finally {
      clearTimeout(timer)
    }
  }
  const findRunningOn = async (host: HostName): Promise<OpenCommand | undefined> => {
    const hostCommands = commands.filter(command => command.host === host)
    for (let from = 0; from < hostCommands.length; from += PARALLEL_JOB_QUERIES) {
      const group = hostCommands.slice(from, from + PARALLEL_JOB_QUERIES)
      const busy = await Promise.all(group.map(isBusy))
      const running = group.find((_, i) => busy[i])
      if (running !== undefined) return running
    }
    return undefined
  }
  const running = await Promise.all(Object.keys(plan.hosts).map(findRunningOn))
  const first = running.find(command => command !== undefined)
  if (first === undefined) return
  throw new Quit(
    'locked',
    sanitizeOutput(`${first.host} is still running a command of run ${at.id}: ${first.shown}`),
    `wait until the command ends, or kill it: runbook abort ${at.id} ${first.step.id}; nothing was changed`,
  )
}
