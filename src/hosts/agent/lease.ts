/** Proof that a run holds a host's lock (a fencing token): the lock's sequence number and a random value. */
export interface Fence {
  readonly epoch: number
  readonly nonce: string
}

/**
 * A request to read or change a host's lock (lease). Locks are numbered by `epoch`, starting at 1.
 * - look: reads the newest lock.
 * - take: acquires the lock, but only if the newest epoch still equals `over` (0 if never locked).
 * - beat: sends a heartbeat. end: releases the lock. Both apply only if `epoch` is still the newest.
 *   With `nonce`, `end` releases only the lock that was taken with it.
 * `record` and `audit` are single lines of JSON.
 */
export type LeaseAction =
  | { readonly verb: 'look' }
  | {
      readonly verb: 'take'
      readonly over: number
      readonly nonce: string
      readonly record: string
      readonly audit: string
    }
  | { readonly verb: 'beat'; readonly epoch: number }
  | {
      readonly verb: 'end'
      readonly epoch: number
      readonly nonce?: string
      readonly record: string
      readonly audit: string
    }

export interface LeaseStatus {
  /** Sequence number of the lease, or 0 if the host never had a lease. */
  readonly epoch: number
  readonly nonce: string
  /** Seconds since the last heartbeat, by the host's clock. Undefined if the host has rebooted since. */
  readonly ageSeconds: number | undefined
  /** The host's uptime, set only if the host rebooted after the lock's last heartbeat. The heartbeat is at least this old. */
  readonly upSeconds?: number
  /** True if the host has rebooted between two heartbeats of this lease. */
  readonly hasRebooted?: true
  /** One line of JSON that describes who holds the lock. Empty if the host was never locked. */
  readonly record: string
  /** One line of JSON that says how the lease ended. Absent until the lease is released. */
  readonly ended?: string
  readonly writeError?: string
  /** True if the host keeps runbook's files (locks and job results) in memory, because its disk is or was full. */
  readonly isInMemory?: true
  /** True if the lock request was resent after a lost connection, so the host may have received it twice. */
  readonly again?: true
}

/**
 * A file operation on a host's copy of a run's journal. The copy lets another machine resume the run.
 * - put: appends if the file has exactly `offset` bytes, and always returns the file size as text.
 * - new: creates or truncates the file.
 * - get: reads up to 1,000,000 bytes from `offset`.
 * - list: returns the run names, one per line.
 */
export type RunStoreAction =
  | { readonly verb: 'put'; readonly path: string; readonly offset: number; readonly bytes: Uint8Array }
  | { readonly verb: 'new'; readonly path: string }
  | { readonly verb: 'get'; readonly path: string; readonly offset: number }
  | { readonly verb: 'list' }

/** The host rejected an operation because this run no longer holds the host's lease. */
export class Fenced extends Error {
  override readonly name = 'Fenced'
  readonly host: string
  constructor(host: string) {
    super(`${host} is no longer locked by this run: nothing was started there`)
    this.host = host
  }
}

/** The exit code with which a host rejects a command from a run that no longer holds the host's lock. */
export const FENCED_CODE = 97

/** Formats a host's lock (lease) as the remote shell function `rb_lease` prints it. */
export function formatLease({ epoch, nonce, ageSeconds, record, ended }: LeaseStatus): string {
  const head = `${epoch} ${ageSeconds === undefined ? 'boot' : String(ageSeconds)}\n`
  return head + (epoch === 0 ? '' : `${nonce}\n${record}\n`) + (ended === undefined ? '' : `${ended}\n`)
}

const LEASE_HEADER = /^(\d+) (-?\d+|boot)(?: (\d+))?( booted)?$/

export function parseLease(text: string, writeError?: string): LeaseStatus {
  const [header = '', nonce = '', record = '', ended] = text.replace(/\n$/, '').split('\n')
  const [, epoch, age = '', uptime, booted] = LEASE_HEADER.exec(header) ?? []
  if (epoch === undefined)
    throw new SyntaxError(`cannot parse the host's lock status: ${header.slice(0, 80)}`)
  return {
    epoch: Number(epoch),
    nonce,
    ageSeconds: age === 'boot' ? undefined : Number(age),
    ...(uptime !== undefined && { upSeconds: Number(uptime) }),
    ...(booted !== undefined && { hasRebooted: true }),
    record,
    ...(ended !== undefined && { ended }),
    ...(writeError !== undefined && { writeError }),
  }
}
