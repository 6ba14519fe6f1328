// Aborts a backup upload that makes no progress. An application may be down during its backup, so the upload must not hang
// forever.
import { Unreachable } from '../hosts/session.ts'
import { startRenewableTimer } from '../hosts/timeout.ts'
import { STORE_ERROR_PREFIX, WORKING_LINE } from '../plan/progressLines.ts'
import { type Bytes, type Store, StoreError, type StoreWatcher } from './store.ts'

const MAX_SHOWN_ERRORS = 50

const HELP_BY_AWAITED = {
  store: 'check the backup store and the network to it; then resume, or make a new backup',
  host: 'check that the host can reach the backup store, and that no database dump is waiting for a lock; then resume, or make a new backup',
}

export interface WatchedStore {
  readonly store: Store
  /** Receives each line of standard error from the command that produces the file. */
  readonly onErrorLine?: (line: string) => void
}

/**
 * Calls `upload` with a wrapped backup store. The wrapper's `put` fails after `stallSeconds` without progress, even if a request
 * to the real store is still hanging.
 */
export async function withStallLimit(
  stallSeconds: number,
  openStore: (watcher: StoreWatcher) => Store,
  log: (line: string) => void,
  upload: (watched: WatchedStore) => Promise<void>,
): Promise<void> {
  const stalled = new AbortController()
  const errors: string[] = []
  let awaited: keyof typeof HELP_BY_AWAITED = 'store'
  const timer = startRenewableTimer(stallSeconds * 1000, () => stalled.abort())
  const waitFor = (side: typeof awaited): void => {
    awaited = side
    timer.renew()
  }
  const onError = (error: string): void => {
    if (stalled.signal.aborted || error === errors.at(-1)) return
    try {
      if (errors.push(error) <= MAX_SHOWN_ERRORS) log(STORE_ERROR_PREFIX + error)
    } catch {
      // Logging fails only if the journal cannot be written, which already ends the run. Throwing here would crash the code that
      // reads the SSH session.
    }
  }
  const onErrorLine = (line: string): void => {
    if (line.startsWith(STORE_ERROR_PREFIX)) onError(line.slice(STORE_ERROR_PREFIX.length))
    // The host prints a heartbeat line while it works. Count that as progress only while we wait for data from the host.
    // Otherwise the heartbeat would hide a stalled upload to the store.
    else if (line === WORKING_LINE && awaited === 'host') timer.renew()
  }
  async function* follow(bytes: Bytes): Bytes {
    waitFor('host')
    for await (const piece of bytes) {
      waitFor('store')
      yield piece
      waitFor('host')
    }
    waitFor('store')
  }
  const failOnStall = (name: string) =>
    new Promise<never>((_, reject) =>
      stalled.signal.addEventListener('abort', () => {
        const message = `the transfer of ${name} was stopped: nothing was read or sent for ${stallSeconds} s`
        reject(new StoreError(message, HELP_BY_AWAITED[awaited]))
      }),
    )
  try {
    const store = openStore({ signal: stalled.signal, onProgress: timer.renew, onError })
    const put: Store['put'] = (name, bytes, expected) =>
      Promise.race([failOnStall(name), store.put(name, follow(bytes), expected)]).catch(throwWithoutDoubt)
    await upload({ store: { ...store, put }, onErrorLine })
  } finally {
    timer.cancel()
  }
}

/**
 * Rethrows an upload error as a definite failure, so that the `always` steps run and restart the application.
 * The upload may in fact have succeeded, but repeating an upload is always safe.
 */
export function throwWithoutDoubt(error: unknown): never {
  const mayLeaveDoubt = error instanceof Unreachable || (error instanceof StoreError && error.mayBeDone)
  throw mayLeaveDoubt ? new StoreError(error.message, error.help) : error
}
