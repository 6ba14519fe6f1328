import { randomBytes } from 'node:crypto'
import { hostname } from 'node:os'
import { localUser } from '../../hosts/login/localUser.ts'
import type { Unreachable } from '../../hosts/session.ts'
import { planDigest } from '../../plan/canonical.ts'
import { lockableOf } from '../../plan/namedHosts.ts'
import type { HostName, Plan } from '../../plan/step.ts'
import { type LeasesBefore, type Ended, type Lease, takeLease, type TakeOptions } from '../../run/lease.ts'
import {
  auditFields,
  type Ending,
  type Holder,
  type HostLease,
  leaseState,
  leaseStates,
  STALE_SECONDS,
} from '../../run/leaseState.ts'
import { type Sessions } from '../../run/world.ts'
import { clean } from '../../views/clean.ts'
import { duration } from '../../views/layout.ts'
import { Quit } from '../terminal/exit.ts'
import type { Io } from '../terminal/io.ts'
import { steadyClock } from '../terminal/steadyClock.ts'
import { hasEnded, thisProcess } from '../terminal/thisProcess.ts'
import { connectToRunHosts } from './reconnect.ts'
import type { Kept } from './runFolder.ts'

/** Identity of this controller: user, machine, CI job and process. */
export type Self = Pick<Holder, 'who' | 'from' | 'ci' | 'process'>

export function self(env: NodeJS.ProcessEnv): Self {
  const ci = ciUrl(env)
  return {
    who: localUser(),
    from: hostname(),
    ...(ci !== undefined && { ci }),
    process: thisProcess(),
  }
}

/** Returns the URL of the current CI job (GitHub, GitLab, Jenkins, or RUNBOOK_CI_URL). */
function ciUrl(env: NodeJS.ProcessEnv): string | undefined {
  const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: repository, GITHUB_RUN_ID: id } = env
  if (server !== undefined && repository !== undefined && id !== undefined)
    return `${server}/${repository}/actions/runs/${id}`
  return env['CI_JOB_URL'] ?? env['BUILD_URL'] ?? env['RUNBOOK_CI_URL']
}

/** True only if the holder's process ran on this machine and has exited. */
export function isGone({ process: processId }: Holder): boolean {
  return hasEnded(processId)
}

export interface LockedHosts {
  readonly lease: Lease
  readonly holder: Holder
  /** True if no other controller has held any of the hosts since the `before` snapshot. */
  readonly untouched: boolean
}

export interface LockOptions {
  readonly run: string
  /** Ids of earlier runs that this run replaces or rolls back. Their interrupted leases may be taken over. */
  readonly continues?: readonly string[]
  readonly lockTimeoutSeconds: number
  /** Snapshot of the leases from when the hosts were first read. */
  readonly before?: LeasesBefore
  /** Set if `run` is the id of a drill. */
  readonly drill?: true
  readonly backup?: boolean
  /** The operator's reason for running although the hosts are frozen. */
  readonly despiteFreeze?: string
  readonly onUnsure?: TakeOptions['onUnsure']
  readonly io: Io
}

/** Takes the lease on all these hosts. @throws Quit that names the current holder, after the lock timeout */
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
    ...self(io.env),
    since: new Date(Date.now()).toISOString(),
    ...(options.despiteFreeze !== undefined && { reason: options.despiteFreeze }),
  }
  let hasAnnouncedWait = false
  const taken = await takeLease(hosts, sessions, holder, {
    nonce: newNonce(),
    continues: [run, ...(options.continues ?? [])],
    isGone,
    mayPass: passOf(options),
    waitSeconds: options.lockTimeoutSeconds,
    onWait(blocked) {
      if (!hasAnnouncedWait) io.err(`waiting for ${leaseLine(blocked)}\n`)
      hasAnnouncedWait = true
    },
    clock: steadyClock(),
    ...(options.before && { before: options.before }),
    ...(options.onUnsure && { onUnsure: options.onUnsure }),
  })
  if ('lease' in taken) return { ...taken, holder }
  throw locked(taken.blocked)
}

/** Returns the test for passing a freeze: runs with `--despite-freeze` pass, and backups if the freeze allows them. */
export function passOf({
  despiteFreeze,
  backup,
}: Pick<LockOptions, 'despiteFreeze' | 'backup'>): NonNullable<TakeOptions['mayPass']> {
  return ({ allows }) =>
    despiteFreeze !== undefined || (backup === true && allows?.includes('backup') === true)
}

/** Throws Quit 'locked' if a run that is not listed in `continues` holds one of the hosts. */
export async function requireUnlocked(
  hosts: readonly HostName[],
  sessions: Sessions,
  continues: readonly string[] = [],
  mayPass?: TakeOptions['mayPass'],
): Promise<void> {
  requireFree((await leaseStates(hosts, sessions)).seen, continues, mayPass)
}

/** Like `requireUnlocked`, but checks an earlier snapshot instead of querying the hosts. */
export function requireUnlockedBefore(
  hosts: readonly HostName[],
  { leases }: LeasesBefore,
  continues: readonly string[] = [],
  mayPass?: TakeOptions['mayPass'],
): void {
  const states = hosts.flatMap(host => {
    const lease = leases.get(host)
    return lease === undefined ? [] : [leaseState(host, lease)]
  })
  requireFree(states, continues, mayPass)
}

function requireFree(
  states: readonly HostLease[],
  continues: readonly string[],
  mayPass: TakeOptions['mayPass'],
): void {
  const blocked = states.find(
    ({ state, holder }) =>
      state !== 'free' &&
      !continues.includes(holder?.run ?? '') &&
      !(state === 'frozen' && holder !== undefined && mayPass?.(holder) === true),
  )
  if (blocked) throw locked(blocked)
}

export function newNonce(): string {
  return randomBytes(16).toString('hex')
}

/** Releases the hosts and writes a line to each host's audit log. Warns about hosts that did not confirm. */
export async function unlockHosts(
  { lease, holder }: Pick<LockedHosts, 'lease' | 'holder'>,
  how: Ending['how'],
  result: string,
  io: Pick<Io, 'err'>,
): Promise<Ended> {
  const at = new Date(Date.now()).toISOString()
  const ended = await lease.end(
    { how, at, who: holder.who },
    { at, ...auditFields(holder), did: 'ended', result },
  )
  const { untold } = ended
  if (untold.length > 0)
    io.err(
      `${untold.join(', ')} could not be told that this run is over; the lock there expires after ${STALE_SECONDS} s\n`,
    )
  return ended
}

/** True if the id belongs to a single `runbook exec` command, which has no run folder. */
export function isCommand(run: string): boolean {
  return run.startsWith('exec-')
}

function locked(blocked: HostLease): Quit {
  return new Quit('locked', `${leaseLine(blocked)}\nnothing was changed`, suggestUnlock(blocked))
}

function suggestUnlock({ host, state, holder }: HostLease): string {
  const run = holder?.run ?? ''
  if (state === 'frozen')
    return "ask who froze it; then runbook lock release FILE ends it, and --despite-freeze 'WHY' lets one run through"
  // Waiting is pointless if the holder was a process on this machine that has just been killed.
  const isAbandoned = state === 'interrupted' || (state === 'held' && holder !== undefined && isGone(holder))
  if (!isAbandoned)
    return `wait with --lock-timeout 10m; a holder that is silent for ${STALE_SECONDS} s counts as gone; runbook lock status FILE`
  if (isCommand(run))
    return 'a `runbook exec` was killed while it held the lock: check that its command has ended on the host, then runbook lock break FILE --reason WHY'
  if (holder?.drill === true)
    return `that drill is not over. One of: runbook drill resume ${run} | runbook drill stop FILE, then runbook lock break FILE --reason WHY`
  return `that run is not over. One of: runbook resume ${run} | runbook resume --from-host ${host} FILE | runbook rollback ${run} | runbook abandon ${run}`
}

/** Describes a host's lease in one line. The fields come from the host, so control characters are removed. */
export function leaseLine({ host, state, holder, ageSeconds, leftSeconds }: HostLease): string {
  if (state === 'free' || holder === undefined) return `${host}: free`
  const timing =
    state === 'frozen'
      ? `${leftSeconds === undefined ? '' : `, for another ${duration(leftSeconds)}`}${holder.allows === undefined ? '' : `, but for: ${holder.allows.join(', ')}`}`
      : ageSeconds === undefined
        ? ', the host has rebooted since'
        : `, last sign ${duration(ageSeconds)} ago`
  const status =
    state === 'frozen' ? 'frozen' : `${state} by run ${holder.run} of plan ${holder.plan.slice(0, 12)}`
  const ci = holder.ci === undefined ? '' : `, ${holder.ci}`
  const reason = holder.reason === undefined ? '' : `: ${holder.reason}`
  return clean(
    `${host}: ${status} by ${holder.who}@${holder.from} since ${holder.since}${ci}${timing}${reason}`,
  )
}

/**
 * Releases the locks that an inactive run still holds. Undoes nothing.
 * @param result the outcome to write to each host's audit log
 * @returns the number of hosts released, and the unreachable hosts
 * @throws Quit 'locked' if the run is still active
 */
export async function releaseRun(
  { at, plan, origin }: Pick<Kept, 'at' | 'plan' | 'origin'>,
  result: string,
  io: Io,
): Promise<{ readonly freed: number; readonly untold: readonly Unreachable[] }> {
  const { sessions } = await connectToRunHosts(origin, plan, io)
  try {
    const { seen: leases, unreachable } = await leaseStates(lockableOf(plan), sessions)
    const runLeases = leases.filter(lease => lease.holder?.run === at.id && lease.state !== 'free')
    const alive = runLeases.find(
      lease => lease.state === 'held' && lease.holder !== undefined && !isGone(lease.holder),
    )
    if (alive) {
      const help = 'stop that run first, or wait until its lock expires'
      throw new Quit('locked', `${leaseLine(alive)}\nthat run is still active`, help)
    }
    // A lease marked 'left' cannot be ended a second time, so take a new lease and release that.
    const held = await lockHosts(
      runLeases.map(lease => lease.host),
      plan,
      sessions,
      { run: at.id, lockTimeoutSeconds: 0, io },
    )
    await unlockHosts(held, 'released', result, io)
    return { freed: runLeases.length, untold: unreachable }
  } finally {
    await sessions.closeAll()
  }
}
