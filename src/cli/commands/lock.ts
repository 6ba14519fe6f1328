import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { parseDurationFlag } from '../../adapters/terminal/seconds.ts'
import { lockableHosts } from '../../compile/usedHosts.ts'
import { digest } from '../../plan/canonical.ts'
import { endLease } from '../../run/lease.ts'
import { takeLease } from '../../run/takeLease.ts'
import { type LeaseEnding, type Holder, type HostLease, readLeases } from '../../run/leaseState.ts'
import type { Sessions } from '../../run/runtime.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { connectToPlaybookHosts } from '../../workflow/runs/fetchRun.ts'
import {
  hasHolderExited,
  formatLease,
  newNonce,
  identifyLocalUserAndProcess,
} from '../../workflow/runs/lock.ts'

interface LockArgs {
  readonly what: 'status' | 'freeze' | 'release' | 'break'
  readonly file: string
  readonly reason?: string
  readonly ttl?: string
  readonly allow?: 'backup'
  readonly json?: boolean
}

export async function lock(args: LockArgs, io: Io): Promise<number> {
  const { what, reason } = args
  if ((what === 'freeze' || what === 'break') && reason === undefined)
    throw new CommandError(
      'usage',
      `lock ${what} needs --reason`,
      formatCommand({ verb: `lock ${what}`, file: args.file, flags: { reason: '…' } }),
    )
  await using connection = await connectToPlaybookHosts(args.file, io)
  const { playbook, sessions } = connection
  const hosts = lockableHosts(playbook.topology)
  if (what === 'freeze') return await freezeHosts(args, playbook.topology.name, hosts, sessions, io)
  const { leases, unreachable } = await readLeases(hosts, sessions)
  if (what === 'status') {
    if (args.json) io.out(`${JSON.stringify({ format: 'runbook.lock/1', hosts: leases })}\n`)
    else for (const lease of mergeHostsWithSameLease(leases)) io.out(`${formatLease(lease)}\n`)
  } else await endLocks(what, leases, reason, sessions, io)
  for (const failure of unreachable)
    io.err(`host ${failure.host} could not be reached: ${sanitizeOutput(failure.message)}\n`)
  return unreachable.length > 0 ? exits.unreachable : exits.ok
}

function mergeHostsWithSameLease(leases: readonly HostLease[]): readonly HostLease[] {
  const groups = new Map<string, HostLease>()
  for (const lease of leases) {
    const key = identifyLeaseIgnoringTimes(lease)
    const group = groups.get(key)
    groups.set(key, group === undefined ? lease : { ...group, host: `${group.host},${lease.host}` })
  }
  return [...groups.values()]
}

/** Returns a key for grouping hosts that have the same lock. Times are left out, because they differ slightly between hosts. */
function identifyLeaseIgnoringTimes({ state, holder, ageSeconds }: HostLease): string {
  const hasAge = ageSeconds !== undefined
  return state === 'free' ? state : JSON.stringify([state, { ...holder, since: '', ttlSeconds: 0 }, hasAge])
}

async function freezeHosts(
  { reason, ttl, allow }: LockArgs,
  name: string,
  hosts: readonly string[],
  sessions: Sessions,
  io: Io,
): Promise<number> {
  const holder: Holder = {
    state: 'frozen',
    run: '',
    plan: digest({}),
    name,
    ...identifyLocalUserAndProcess(io.env),
    since: new Date(Date.now()).toISOString(),
    ...(reason !== undefined && { reason }),
    ...(ttl !== undefined && { ttlSeconds: parseDurationFlag(ttl, '--ttl') }),
    ...(allow !== undefined && { allows: [allow] }),
  }
  const taken = await takeLease(hosts, sessions, holder, {
    nonce: newNonce(),
    continues: [],
    hasProcessExited: hasHolderExited,
    waitSeconds: 0,
    onWait: () => undefined,
    clock: io.clock,
  })
  if ('blocked' in taken) {
    const help = 'wait until the run ends, or break its lock'
    throw new CommandError('locked', `${formatLease(taken.blocked)}\nnothing was frozen`, help)
  }
  io.out(`${hosts.length} hosts are frozen: ${reason ?? ''}\n`)
  return exits.ok
}

/** Unlocks hosts. 'release' removes only manual locks (change freezes); 'break' also removes the locks of runs. */
async function endLocks(
  what: 'release' | 'break',
  leases: readonly HostLease[],
  reason: string | undefined,
  sessions: Sessions,
  io: Io,
): Promise<void> {
  const leasesToEnd = leases.filter(
    lease => lease.state === 'frozen' || (what === 'break' && lease.state !== 'free'),
  )
  const runLease = leases.find(lease => lease.state !== 'free' && !leasesToEnd.includes(lease))
  if (runLease)
    throw new CommandError(
      'locked',
      `${formatLease(runLease)}\nthis command only ends a freeze, not a run's lock`,
      'runbook lock break FILE --reason ends it by force',
    )
  const caller = identifyLocalUserAndProcess(io.env)
  const { who, from } = caller
  const at = new Date(Date.now()).toISOString()
  const why = reason === undefined ? {} : { reason }
  const how: LeaseEnding = { how: what === 'break' ? 'broken' : 'released', at, who, ...why }
  for (const lease of leasesToEnd) {
    const { host, holder } = lease
    const run = holder?.run ?? ''
    const audit = { at, who, from, did: what === 'break' ? 'broke' : 'released', run, ...why }
    if ((lease.state === 'frozen' && !lease.since) || holder === undefined) {
      await endLease(lease, sessions, how, audit)
      continue
    }
    // Take over the host's lock before releasing it, so that the previous holder cannot start more commands.
    const newHolder: Holder = { ...holder, state: 'held', ...caller, since: at, ...why }
    const taken = await takeLease([host], sessions, newHolder, {
      nonce: newNonce(),
      continues: [run],
      hasProcessExited: () => true,
      mayBypassFreeze: () => true,
      thaws: true,
      waitSeconds: 0,
      onWait: () => undefined,
      clock: io.clock,
    })
    if ('blocked' in taken) throw new CommandError('locked', formatLease(taken.blocked), 'look again')
    await taken.lease.end(how, audit)
  }
  io.out(`${leasesToEnd.length} hosts are free again\n`)
}
