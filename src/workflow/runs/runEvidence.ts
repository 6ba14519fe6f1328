import { existsSync, readFileSync } from 'node:fs'
import type { Io } from '../../adapters/terminal/io.ts'
import { describeVersion, packageVersion } from '../../adapters/terminal/package.ts'
import type { RunEvidence } from '../../diagnosis/run.ts'
import { errorMessage } from '../../hosts/errors.ts'
import { checkHolds } from '../../plan/check.ts'
import { joinFirstNames } from '../../plan/collections.ts'
import { factKey, type Facts } from '../../plan/fact.ts'
import { listInvolvedHosts } from '../../plan/namedHosts.ts'
import type { FactRef, HostName, Step, StepId } from '../../plan/step.ts'
import { parseStored } from '../../plan/stored.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import { type HostLease, readLeases } from '../../run/leaseState.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { chooseJournalCopyHosts, downloadRunFile } from '../../run/replicate.ts'
import type { Sessions, Runtime } from '../../run/runtime.ts'
import { listEditedUnfinishedSteps } from './editedSteps.ts'
import { isIdOfExecCommand } from './lock.ts'
import { listUnfinishedSteps, replayJournal, wouldApplyRepeatWork } from './openCommands.ts'
import { describeEdit, hasRestoredAllSelectedData, isRestoreOfSelectedData } from './outdated.ts'
import type { RunConnection } from './reconnect.ts'
import { findReplacingRun, getVerb, type StoredRun } from './runFolder.ts'
import { listHostsToLock, REPLACED_MARKER } from './runLocked.ts'

/** The oldest version whose steps mean the same today. Raise it in a release that changes the meaning of a stored step. */
const OLDEST_RESUMABLE_VERSION = '0.1'

const majorMinor = (version: string): string => version.split('.').slice(0, 2).join('.')

/** True if this runbook can run a plan from the given version. A newer minor version may use steps that we do not know. */
function canRunStepsOf(version: string): boolean {
  const minor = majorMinor(version)
  return isVersionAtLeast(minor, OLDEST_RESUMABLE_VERSION) && isVersionAtLeast(packageVersion(), minor)
}

/** Collects the evidence about a run's state from this machine's runs folder. */
export function readFolderEvidence(run: StoredRun): RunEvidence {
  const { at, past } = run
  const runVersion = run.origin.tool
  if (!existsSync(at.journal)) return { unstarted: `run ${at.id} never began, so nothing was changed` }
  const successor = findReplacingRun(at)
  const last = past.events.at(-1)
  const replaced =
    successor !== undefined && `${describeReplacement(at.id, successor)}, so its changes may be gone`
  const isOtherVersion = runVersion !== undefined && !canRunStepsOf(runVersion)
  const otherVersion =
    isOtherVersion &&
    `run ${at.id} was started by runbook ${runVersion}, but this is runbook ${packageVersion()}, and only runbook ${majorMinor(runVersion)} can continue with its plan`
  const isDone = last?.kind === 'run-ended' && last.outcome === 'done'
  return {
    ...(replaced && { replaced }),
    ...(otherVersion && { otherVersion }),
    ...(isDone && { finished: `${at.id} is done already` }),
    hasWorkToKeep:
      !isOtherVersion &&
      getVerb(run.origin) === 'apply' &&
      wouldApplyRepeatWork(run.plan, replayJournal(run)),
    ...(isRestoreOfSelectedData(run) && {
      namedRestore: { isDataBack: hasRestoredAllSelectedData(run, replayJournal(run)) },
    }),
  }
}

function describeReplacement(id: string, successor: string): string {
  return `run ${id} was replaced or rolled back by run ${successor}`
}

/**
 * Returns a message if a playbook edit affects the run's unfinished steps. Call it only after an edit.
 * @param assumedDone a step to ignore, because the user has declared it done
 */
export async function explainEditedSteps(
  run: StoredRun,
  io: Io,
  assumedDone?: StepId,
): Promise<string | undefined> {
  const { origin } = run
  // Check only `runbook apply` for edits. Other commands, such as `recover`, may be impossible to plan again when half done.
  // Also skip runs of another runbook build, which may compile the same playbook differently.
  const canComparePlans = getVerb(origin) === 'apply' && origin.build === describeVersion()
  if (!canComparePlans) return undefined
  const editedIds = (await listEditedUnfinishedSteps(run, io))
    .map(({ id }) => id)
    .filter(id => id !== assumedDone)
  if (editedIds.length === 0) return undefined
  return `${describeEdit(run)}, and a resume would repeat the old plan for ${joinFirstNames(editedIds, 1)}`
}

/** Returns an error message if a local file that an unfinished step uploads has changed since planning. That step would fail. */
export function explainChangedFile(run: StoredRun, runtime: Runtime): string | undefined {
  const requireFileChecksumsMatch = (value: unknown): void => {
    if (typeof value !== 'object' || value === null) return
    if ('file' in value && 'sha256' in value) runtime.file(String(value.file), String(value.sha256))
    else for (const part of Object.values(value)) requireFileChecksumsMatch(part)
  }
  try {
    requireFileChecksumsMatch(listUnfinishedSteps(run).map(step => step.run))
    return undefined
  } catch (error) {
    return errorMessage(error)
  }
}

/** Collects the evidence about a run's state from its hosts: their copies of the journal, their locks and their audit logs. */
export async function readHostEvidence(run: StoredRun, connection: RunConnection): Promise<RunEvidence> {
  const { sessions } = connection
  const fromJournalCopies = await readCopyEvidence(run, sessions)
  const hosts = listHostsToLock(run.plan)
  const { leases } = await readLeases(hosts, sessions)
  const silentHosts = hosts.filter(host => !leases.some(lease => lease.host === host))
  const laterRun = await findLaterRun(run, leases, sessions)
  const reinstalledHost =
    (await explainRebuiltHost(run, leases, connection)) ?? (await explainRebuiltPeer(run, leases, connection))
  return { ...fromJournalCopies, silentHosts, overtaken: laterRun, rebuilt: reinstalledHost }
}

/** Reads from the hosts' copies of the journal whether another machine has resumed, replaced or rolled back the run. */
export async function readCopyEvidence(
  { at, plan, past }: StoredRun,
  sessions: Sessions,
): Promise<RunEvidence> {
  const hosts = listHostsToLock(plan).flatMap(name => plan.hosts[name] ?? [])
  const localJournal = existsSync(at.journal) ? readFileSync(at.journal).subarray(0, past.bytes) : Buffer.of()
  const evidence = await Promise.all(
    chooseJournalCopyHosts(hosts).map(async (host): Promise<RunEvidence> => {
      const download = (file: string): Promise<Buffer | undefined> =>
        downloadRunFile(host, `${at.id}/${file}`, sessions).catch(() => undefined)
      const [marker, remoteJournal] = await Promise.all([download(REPLACED_MARKER), download('journal.kept')])
      const successor = marker?.toString().trim()
      if (successor !== undefined)
        return { replaced: `${describeReplacement(at.id, successor)}, according to ${host}` }
      // Detect a resume on another machine by an extra 'run-started' event in the host's copy of the journal.
      // A longer copy alone proves nothing, because a crash can cut the local journal short.
      const wasResumedElsewhere =
        remoteJournal?.subarray(0, localJournal.length).equals(localJournal) === true &&
        remoteJournal.subarray(localJournal.length).includes('"kind":"run-started"')
      return wasResumedElsewhere
        ? { newerCopy: { host, why: `run ${at.id} was resumed on another machine` } }
        : {}
    }),
  )
  return evidence.reduce((all, more) => ({ ...more, ...all }), {})
}

const AUDIT_LINES_TO_SEARCH = 200

/**
 * Returns a message if another run has used one of the hosts since this run. `runbook exec` and completed backups do not count.
 */
export async function findLaterRun(
  { at, origin }: StoredRun,
  leases: readonly HostLease[],
  sessions: Sessions,
): Promise<string | undefined> {
  const others = await Promise.all(
    leases.map(async ({ host, state, holder }) => {
      // Skip hosts that are still locked. The resumed run reports that conflict when it tries to lock them.
      if (state !== 'free' || holder === undefined || holder.run === at.id) return []
      // Ignore the run that is being rolled back. It is still the last holder on hosts that the rollback could not reach.
      if (origin.winds?.includes(holder.run)) return []
      const text = await (await sessions.to(host)).audit?.(AUDIT_LINES_TO_SEARCH)
      const parseLine = (line: string) => parseStored<AuditEntry>('auditEntry', line).content ?? []
      const lines = (text ?? '').split('\n').flatMap(parseLine)
      const lastOwnIndex = lines.findLastIndex(({ run }) => run === at.id)
      const laterEntries = lastOwnIndex < 0 ? [{ ...holder, did: 'began' }] : lines.slice(lastOwnIndex + 1)
      return laterEntries
        .filter(line => beganRunThatMayChangeHost(line, laterEntries))
        .map(({ run = '', who = '', from = '' }) => `run ${run} of ${who}@${from} locked ${host}`)
    }),
  )
  const [other] = others.flat()
  return other && `${other} after run ${at.id} stopped`
}

interface AuditEntry {
  readonly did?: string
  readonly run?: string
  readonly who?: string
  readonly from?: string
  readonly backup?: boolean
  readonly result?: string
  readonly unstarted?: boolean
}

function beganRunThatMayChangeHost(entry: AuditEntry, laterEntries: readonly AuditEntry[]): boolean {
  const { did: action, run: runId = '', backup: isBackup } = entry
  if (action !== 'began' || isIdOfExecCommand(runId)) return false
  const endings = laterEntries.filter(later => later.run === runId && later.did !== 'began')
  const ending = endings.at(-1)
  const neverGotAllLocks = ending?.did === 'stepped back'
  const neverBegan = endings.some(({ unstarted }) => unstarted)
  const wasCompletedBackup = isBackup === true && ending?.result === 'ok'
  return !neverGotAllLocks && !neverBegan && !wasCompletedBackup
}

/**
 * Returns a message if a host was reinstalled, and has lost the work of finished steps.
 * Resuming would be unsafe: it could, for example, restore images into a folder where nothing is mounted.
 */
async function explainRebuiltHost(
  run: StoredRun,
  leases: readonly HostLease[],
  connection: RunConnection,
): Promise<string | undefined> {
  const { plan } = run
  const remaining = listUnfinishedSteps(run)
  const neededHosts = listInvolvedHosts({ hosts: plan.hosts, steps: remaining, quorums: [] })
  const finished = plan.steps.filter(step => neededHosts.includes(step.host) && !remaining.includes(step))
  const [undone] = await listStepsLostWithDisk(finished, leases, connection)
  if (!undone) return undefined
  return `${describeReinstalledHost(undone.host, run)}: there is no sign of the finished step ${undone.id}`
}

/** Returns a message if a half-finished step would wait in vain for another host, because that host was reinstalled. */
async function explainRebuiltPeer(
  run: StoredRun,
  leases: readonly HostLease[],
  connection: RunConnection,
): Promise<string | undefined> {
  const { steps } = replayJournal(run)
  const questions = listUnfinishedSteps(run)
    .filter(({ id }) => steps.get(id)?.touched)
    .flatMap(step => {
      const awaited = step.run.filter(op => 'await' in op).flatMap(op => op.await)
      const ofPeers = [...awaited, ...step.goal].filter(({ host, is }) => host !== step.host && is !== null)
      return ofPeers.filter(check => hasNewDisk(check.host, leases)).map(check => ({ step, check }))
    })
  const checks = questions.map(({ check }) => check)
  const facts = await readFactsOfRun(checks, connection)
  const futile = questions.find(({ check }) => facts.get(factKey(check)) === null)
  if (!futile) return undefined
  return `${describeReinstalledHost(futile.check.host, run)}: step ${futile.step.id} would wait for that host and time out`
}

/**
 * Returns a message if the run's unfinished steps use a host that has since been reinstalled.
 * Resuming is still allowed, but a new plan is advised, because the steps were planned for the host's old contents.
 */
export function explainNewDisk(run: StoredRun, leases: readonly HostLease[]): string | undefined {
  const needed = listInvolvedHosts({ hosts: run.plan.hosts, steps: listUnfinishedSteps(run), quorums: [] })
  const host = listHostsToLock(run.plan).find(name => needed.includes(name) && hasNewDisk(name, leases))
  return host && describeReinstalledHost(host, run)
}

const describeReinstalledHost = (host: HostName, { at }: StoredRun): string =>
  `${host} has no record of run ${at.id} and seems to be reinstalled`

/** True if a host reports that it has never been locked. The run did lock it, so the host must have been reinstalled since. */
function hasNewDisk(host: HostName, leases: readonly HostLease[]): boolean {
  return leases.some(({ host: name, epoch: timesLocked }) => name === host && timesLocked === 0)
}

/** Lists the finished steps whose work is gone, because their host was reinstalled. */
export async function listStepsLostWithDisk(
  steps: readonly Step[],
  leases: readonly HostLease[],
  connection: RunConnection,
): Promise<readonly Step[]> {
  const suspects = steps.filter(({ host }) => hasNewDisk(host, leases))
  const goals = suspects.flatMap(({ goal }) => goal)
  const facts = await readFactsOfRun(goals, connection)
  return suspects.filter(({ goal }) => !goal.every(check => checkHolds(check, facts)))
}

async function readFactsOfRun(queries: readonly FactRef[], connection: RunConnection): Promise<Facts> {
  const { runtime, sessions, knownFacts } = connection
  return knownFacts ?? (await readFactsFromHosts(queries, runtime, sessions)).facts
}
