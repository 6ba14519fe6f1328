import { randomBytes } from 'node:crypto'
import { hostname } from 'node:os'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { createSteadyClock } from '../../adapters/terminal/steadyClock.ts'
import { hasProcessExited, currentProcessId } from '../../adapters/terminal/thisProcess.ts'
import { usedHosts } from '../../compile/usedHosts.ts'
import { localUserName } from '../../hosts/login/localUser.ts'
import type { Unreachable } from '../../hosts/session.ts'
import { planDigest } from '../../plan/canonical.ts'
import { listHostsExceptPureJumpHosts } from '../../plan/namedHosts.ts'
import type { HostName, Plan } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { LeaseSnapshot, LeaseEndResult, Lease } from '../../run/lease.ts'
import { takeLease, type TakeLeaseOptions } from '../../run/takeLease.ts'
import {
  pickAuditFields,
  type LeaseEnding,
  type Holder,
  type HostLease,
  deriveLeaseStateFromStatus,
  readLeases,
  STALE_SECONDS,
} from '../../run/leaseState.ts'
import type { Sessions } from '../../run/runtime.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { formatDuration } from '../../views/layout.ts'
import { connectToRunHosts } from './reconnect.ts'
import type { StartedRun } from './runFolder.ts'

export type ControllerIdentity = Pick<Holder, 'who' | 'from' | 'ci' | 'process'>

export function identifyLocalUserAndProcess(env: NodeJS.ProcessEnv): ControllerIdentity {
  const ci = findCiJobUrl(env)
  return {
    who: localUserName(),
    from: hostname(),
    ...(ci !== undefined && { ci }),
    process: currentProcessId(),
  }
}

/** Returns `USER@MACHINE`, followed by the URL of the CI job if there is one. */
export function nameOperator(env: NodeJS.ProcessEnv): string {
  const { who, from, ci = '' } = identifyLocalUserAndProcess(env)
  return `${who}@${from} ${ci}`.trim()
}

function findCiJobUrl(env: NodeJS.ProcessEnv): string | undefined {
  const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: repository, GITHUB_RUN_ID: id } = env
  if (server !== undefined && repository !== undefined && id !== undefined)
    return `${server}/${repository}/actions/runs/${id}`
  return env['CI_JOB_URL'] ?? env['BUILD_URL'] ?? env['RUNBOOK_CI_URL']
}

/** True only if the process that holds the lock ran on this machine and has exited. */
export function hasHolderExited({ process: processId }: Holder): boolean {
  return hasProcessExited(processId)
}

/** True if the host is locked by a run whose process may still be alive. */
export function isHeldByLiveRun({ state, holder }: HostLease): boolean {
  return state === 'held' && holder !== undefined && !hasHolderExited(holder)
}

export interface LockedHosts {
  readonly lease: Lease
  readonly holder: Holder
  /** True if nobody else has locked any of the hosts since they were read for planning. */
  readonly untouched: boolean
}

export interface LockOptions {
  readonly run: string
  /** Ids of earlier runs that this run replaces or rolls back. The host locks that they left behind may be taken over. */
  readonly continues?: readonly string[]
  readonly lockTimeoutSeconds: number
  /** The state of the hosts' locks when the hosts were first read. */
  readonly before?: LeaseSnapshot
  /** True if the lock is taken for a disaster-recovery drill instead of an ordinary run. */
  readonly drill?: true
  readonly backup?: boolean
  /** The operator's reason for running despite a change freeze on the hosts. */
  readonly despiteFreeze?: string
  readonly onUnsure?: TakeLeaseOptions['onUnsure']
  readonly io: Io
}

/** Locks all the hosts. If one is still locked by someone else after the timeout, throws an error that names the holder. */
export async function lockHosts(
  hosts: readonly HostName[],
  plan: Plan,
  sessions: Sessions,
  options: LockOptions,
): Promise<LockedHosts> {
  const { run, io } = options
  const holder: Holder = {
    state: 'held',
    run,
    ...(options.drill && { drill: options.drill }),
    ...(options.backup === true && { backup: true }),
    plan: planDigest(plan),
    name: plan.name,
    ...identifyLocalUserAndProcess(io.env),
    since: new Date(Date.now()).toISOString(),
    ...(options.despiteFreeze !== undefined && { reason: options.despiteFreeze }),
  }
  let hasAnnouncedWait = false
  const taken = await takeLease(hosts, sessions, holder, {
    nonce: newNonce(),
    continues: [run, ...(options.continues ?? [])],
    hasProcessExited: hasHolderExited,
    mayBypassFreeze: createFreezeExemption(options),
    waitSeconds: options.lockTimeoutSeconds,
    onWait(blocked) {
      if (!hasAnnouncedWait) io.err(`waiting for ${formatLease(blocked)}\n`)
      hasAnnouncedWait = true
    },
    onInMemory: host =>
      io.err(
        `warning: the disk of /var/lib/runbook on ${host} is full, so the lock and the run's files are kept in memory\n`,
      ),
    clock: createSteadyClock(),
    ...(options.before && { before: options.before }),
    ...(options.onUnsure && { onUnsure: options.onUnsure }),
  })
  if ('lease' in taken) return { ...taken, holder }
  throw new HostLocked(taken.blocked)
}

/** A run may ignore a change freeze if it has `--despite-freeze`, or if it is a backup and the freeze allows backups. */
export function createFreezeExemption(run: Pick<LockOptions, 'despiteFreeze' | 'backup'>) {
  return (freeze: Holder): boolean =>
    run.despiteFreeze !== undefined || (run.backup === true && freeze.allows?.includes('backup') === true)
}

export const listLeasesInSnapshot = (snapshot: LeaseSnapshot | undefined): readonly HostLease[] =>
  [...(snapshot?.leases ?? [])].map(([host, status]) => deriveLeaseStateFromStatus(host, status))

export const listLocksInSnapshot = (snapshot: LeaseSnapshot | undefined): readonly HostLease[] =>
  listLeasesInSnapshot(snapshot).filter(({ state }) => state !== 'free')

/**
 * Lists the runs whose only remaining locks are on hosts that the playbook no longer uses.
 * A lock stays behind when its host is unreachable at the end of a run.
 * Nothing else would release it, because `runbook status` does not query unused hosts.
 */
export function listRunsLeftOnFormerHosts(
  topology: Topology,
  snapshot: LeaseSnapshot | undefined,
): readonly string[] {
  const inUse = usedHosts(topology)
  const locks = listLocksInSnapshot(snapshot)
  const isLeftOver = ({ host, state, holder }: HostLease): boolean =>
    state === 'interrupted' && holder?.name === topology.name && !inUse.includes(host)
  const runs = new Set(locks.map(({ holder }) => holder?.run ?? ''))
  return [...runs].filter(run => locks.filter(({ holder }) => holder?.run === run).every(isLeftOver))
}

/** Throws if one of the hosts is locked, unless the lock belongs to a run that is being replaced. */
export async function requireUnlocked(
  hosts: readonly HostName[],
  sessions: Sessions,
  replacedRunIds: readonly string[] = [],
  mayIgnoreFreeze?: TakeLeaseOptions['mayBypassFreeze'],
): Promise<void> {
  const { leases } = await readLeases(hosts, sessions)
  requireNoBlockingLease(leases, replacedRunIds, mayIgnoreFreeze)
}

export function requireNoBlockingLease(
  states: readonly HostLease[],
  replacedRunIds: readonly string[],
  mayIgnoreFreeze: TakeLeaseOptions['mayBypassFreeze'],
): void {
  const blocked = states.find(({ state, holder }) => {
    if (state === 'free' || replacedRunIds.includes(holder?.run ?? '')) return false
    const isIgnoredFreeze = state === 'frozen' && holder !== undefined && mayIgnoreFreeze?.(holder) === true
    return !isIgnoredFreeze
  })
  if (blocked) throw new HostLocked(blocked)
}

export function newNonce(): string {
  return randomBytes(16).toString('hex')
}

/**
 * Releases the hosts and writes a line to each host's audit log. Warns about hosts that did not confirm.
 * @param isUnstarted true if the run ends before its first step, and cannot be resumed
 */
export async function unlockHosts(
  { lease, holder }: Pick<LockedHosts, 'lease' | 'holder'>,
  how: LeaseEnding['how'],
  result: string,
  io: Pick<Io, 'err'>,
  isUnstarted = false,
): Promise<LeaseEndResult> {
  const at = new Date(Date.now()).toISOString()
  const ended = await lease.end(
    { how, at, who: holder.who },
    { at, ...pickAuditFields(holder), did: 'ended', result, ...(isUnstarted && { unstarted: true }) },
    host =>
      io.err(
        `warning: runbook's files on ${host} are still in memory, and a reboot would lose them; free space in /var/lib, then run: ${formatCommand({ verb: 'exec', subject: host })} -f FILE --write -- true\n`,
      ),
  )
  const { unreleasedHosts } = ended
  if (unreleasedHosts.length > 0)
    io.err(
      `${unreleasedHosts.join(', ')} could not be unlocked; the lock there expires after ${STALE_SECONDS} s\n`,
    )
  return ended
}

/** Wraps a lock so that `await using` releases it. The caller can update `result`, which is written to the hosts' audit logs. */
export function releasedOnDispose(lock: LockedHosts, result: string, io: Pick<Io, 'err'>) {
  const held = {
    lease: lock.lease,
    result,
    async [Symbol.asyncDispose](): Promise<void> {
      await unlockHosts(lock, 'released', held.result, io)
    },
  }
  return held
}

/** True if the id belongs to a single `runbook exec` command, which has no run folder. */
export function isIdOfExecCommand(run: string): boolean {
  return run.startsWith('exec-')
}

export class HostLocked extends CommandError {
  readonly lease: HostLease
  constructor(lease: HostLease) {
    super('locked', `${formatLease(lease)}\nnothing was changed`, suggestHowToUnlockHost(lease))
    this.lease = lease
  }
}

function suggestHowToUnlockHost({ host, state, holder }: HostLease): string {
  const runId = holder?.run ?? ''
  if (state === 'frozen')
    return "ask the person who froze the host; then end the freeze with runbook lock release FILE, or override it for one run with --despite-freeze 'WHY'"
  // A lock is abandoned if its run was interrupted, or if its owner was a process on this machine that has exited.
  const isAbandoned =
    state === 'interrupted' || (state === 'held' && holder !== undefined && hasHolderExited(holder))
  if (!isAbandoned)
    return `wait with --lock-timeout 10m; a lock that is not renewed for ${STALE_SECONDS} s is stale; for details: runbook lock status FILE`
  if (isIdOfExecCommand(runId))
    return 'a `runbook exec` was killed while it had the lock: check that its command has ended on the host, then run: runbook lock break FILE --reason WHY'
  if (holder?.drill === true)
    return `that drill is unfinished. To continue it: runbook drill resume ${runId}. To end it: runbook drill stop FILE, then runbook lock break FILE --reason WHY`
  // Offer every option, because the lock does not say where the run's folder is, or whether the run can be resumed.
  const fetch = `runbook resume --from-host ${host} FILE`
  const inFolder = `in the folder where it began, one of: runbook resume ${runId} | runbook rollback ${runId} | runbook abandon ${runId}`
  const choices =
    holder?.from === hostname()
      ? `. Run ${inFolder}; anywhere else: ${fetch}`
      : `, and began on another machine. Run ${fetch}; or ${inFolder}`
  return `that run is unfinished${choices}\nnext: runbook status FILE`
}

/** Describes a host's lease in one line. The fields come from the host, so control characters are removed. */
export function formatLease({ host, state, holder, ageSeconds, leftSeconds }: HostLease): string {
  if (state === 'free' || holder === undefined) return `${host}: free`
  const expiry = leftSeconds === undefined ? '' : `, for another ${formatDuration(leftSeconds)}`
  const exemptions = holder.allows === undefined ? '' : `, except for: ${holder.allows.join(', ')}`
  const heartbeat =
    ageSeconds === undefined
      ? ', the host has rebooted since'
      : `, last heartbeat ${formatDuration(ageSeconds)} ago`
  const timing = state === 'frozen' ? expiry + exemptions : heartbeat
  const status =
    state === 'frozen' ? 'frozen' : `${state} by run ${holder.run} of plan ${holder.plan.slice(0, 12)}`
  const ci = holder.ci === undefined ? '' : `, ${holder.ci}`
  const reason = holder.reason === undefined ? '' : `: ${holder.reason}`
  return sanitizeOutput(
    `${host}: ${status} by ${holder.who}@${holder.from} since ${holder.since}${ci}${timing}${reason}`,
  )
}

/**
 * Releases the host locks that an interrupted run left behind, without undoing anything. Throws if the run is still active.
 * @param hosts by default all hosts of the plan
 */
export async function releaseRun(
  { at, plan, origin }: StartedRun,
  result: string,
  io: Io,
  hosts?: readonly HostName[],
): Promise<{ readonly freed: number; readonly unreachable: readonly Unreachable[] }> {
  await using connection = await connectToRunHosts(origin, plan, io)
  return await releaseLocks(at.id, plan, connection.sessions, result, io, hosts)
}

/** Releases the locks that a run or drill still has on the hosts of the plan. Throws if it is still active. */
export async function releaseLocks(
  run: string,
  plan: Plan,
  sessions: Sessions,
  result: string,
  io: Io,
  hosts: readonly HostName[] = listHostsExceptPureJumpHosts(plan).filter(
    host => !plan.without?.hosts.includes(host),
  ),
): Promise<{ readonly freed: number; readonly unreachable: readonly Unreachable[] }> {
  const { leases, unreachable } = await readLeases(hosts, sessions)
  const runLeases = leases.filter(lease => lease.holder?.run === run && lease.state !== 'free')
  const alive = runLeases.find(isHeldByLiveRun)
  if (alive) {
    const help = 'stop that run first, or wait until its lock expires'
    throw new CommandError(
      'locked',
      `${formatLease(alive)}\nthe run that has this lock is still active`,
      help,
    )
  }
  // To release the locks of an interrupted run, this process must first acquire them.
  const lockedHosts = runLeases.map(lease => lease.host)
  const held = await lockHosts(lockedHosts, plan, sessions, { run, lockTimeoutSeconds: 0, io })
  await unlockHosts(held, 'released', result, io)
  return { freed: runLeases.length, unreachable }
}
