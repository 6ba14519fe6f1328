import { type OpenImageRegistry, RegistryError } from '../../run/images.ts'
import { monotonicMs } from '../../run/runtime.ts'
import type { RegistryConnectionOptions } from './connection.ts'
import { withRegistry, type Registry } from './registry.ts'

/** Time allowed for all registry replicas to pick up a change of the read-only setting, which may involve restarts. */
const MODE_CHANGE_TIMEOUT_MS = 120_000
const POLL_INTERVAL_MS = 500

type Mode = 'read-only' | 'writable'

/**
 * Waits until every replica of a registry refuses pushes, or until every replica accepts them. Replicas that are down
 * are skipped, because they read the setting at startup.
 */
export async function waitForMode(
  wantedMode: Mode,
  registry: OpenImageRegistry,
  client: Registry,
  options: RegistryConnectionOptions,
): Promise<void> {
  if (registry.members.length === 0) return
  const testRepository = await getFirstItem(client.repositories.list())
  if (testRepository === undefined) return
  const deadlineMs = monotonicMs(options.clock) + MODE_CHANGE_TIMEOUT_MS
  for (const member of registry.members) {
    for (;;) {
      const mode = await probeReplicaWritability({ ...registry, members: [member] }, testRepository, options)
      if (mode === wantedMode || mode === 'down') break
      options.signal?.throwIfAborted()
      if (monotonicMs(options.clock) > deadlineMs)
        throw mode instanceof RegistryError
          ? mode
          : createReadOnlySwitchTimeoutError(wantedMode, client.host, member)
      await options.clock.sleep(POLL_INTERVAL_MS)
    }
  }
}

function createReadOnlySwitchTimeoutError(wantedMode: Mode, host: string, member: string): RegistryError {
  return new RegistryError(
    wantedMode === 'read-only'
      ? `${host} still accepts pushes through ${member}, two minutes after it was made read-only`
      : `${host} has refused pushes through ${member} for two minutes`,
    'check that its replicas run and reach their database, then run the same command again; no image was lost',
    { isGeneral: true },
  )
}

/**
 * Tests whether a registry replica accepts pushes. If the replica may just be restarting, returns the error instead of
 * throwing it.
 */
async function probeReplicaWritability(
  replica: OpenImageRegistry,
  repository: string,
  options: RegistryConnectionOptions,
): Promise<Mode | 'down' | RegistryError> {
  try {
    const takesPushes = await withRegistry(replica, { ...options, maxConnections: 1, waitMs: 0 }, client =>
      client.acceptsPushes(repository),
    )
    return takesPushes ? 'writable' : 'read-only'
  } catch (error) {
    if (!(error instanceof RegistryError)) throw error
    if (error.isDown) return 'down'
    if (error.status === undefined || error.status >= 500) return error
    throw error
  }
}

async function getFirstItem(items: AsyncIterable<string>): Promise<string | undefined> {
  for await (const item of items) return item
  return undefined
}
