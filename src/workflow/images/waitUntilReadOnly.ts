import { type OpenImageRegistry, RegistryError } from '../../run/images.ts'
import { monotonicMs } from '../../run/world.ts'
import { withRegistry, type Registry } from './registry.ts'
import type { RegistryConnectionOptions } from './connection.ts'

/** Time allowed for all registry replicas to pick up the read-only setting, which may involve restarts. */
const READ_ONLY_TIMEOUT_MS = 120_000
const PAUSE_MS = 500

/**
 * Waits until every registry replica rejects pushes, and throws after two minutes. A replica that is down counts as
 * read-only, because it reads the setting at startup.
 * @param from open client for the registry, used to pick a repository for the test
 */
export async function waitUntilReadOnly(
  registry: OpenImageRegistry,
  from: Registry,
  options: RegistryConnectionOptions,
): Promise<void> {
  const repository = await getFirstItem(from.repositories.list())
  if (repository === undefined) return
  const untilMs = monotonicMs(options.clock) + READ_ONLY_TIMEOUT_MS
  for (const member of registry.members) {
    while (await acceptsPushes({ ...registry, members: [member] }, repository, options)) {
      options.signal?.throwIfAborted()
      if (monotonicMs(options.clock) > untilMs)
        throw new RegistryError(
          `${from.host} still takes pushes through ${member}, though it was told to refuse them`,
          'see that its members run and reach their database; what was pushed meanwhile is not lost, but was not copied',
          { isGeneral: true },
        )
      await options.clock.sleep(PAUSE_MS)
    }
  }
}

async function acceptsPushes(
  member: OpenImageRegistry,
  repository: string,
  options: RegistryConnectionOptions,
): Promise<boolean> {
  try {
    return await withRegistry(member, { ...options, most: 1, waitMs: 0 }, client =>
      client.takesPushes(repository),
    )
  } catch (error) {
    if (!(error instanceof RegistryError)) throw error
    // A 5xx status means the replica is restarting, so keep polling.
    if (error.status !== undefined && error.status >= 500) return true
    if (error.isDown) return false
    throw error
  }
}

async function getFirstItem(names: AsyncIterable<string>): Promise<string | undefined> {
  for await (const name of names) return name
  return undefined
}
