import type { Io } from '../../adapters/terminal/io.ts'
import { lookUpAnswer } from '../../plan/fact.ts'
import { inventoryPageQuery, type RegistryAccess } from '../../products/inventory/facts.ts'
import type { Inventory, InventoryFailure } from '../../products/inventory/inventory.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { type Connection, openHostSessions } from '../observe/hostSessions.ts'
import type { ValidPlaybook } from '../observe/load.ts'

/**
 * Opens new SSH connections to the playbook's hosts, calls `work`, and closes them. Used after a run, for example to check the
 * result or to tell the hosts about lost images.
 * @param dataWithSecretRefs any value. The secrets that it refers to are loaded along with the SSH login secrets.
 */
export async function withConnectionToHosts<Result>(
  { topology: { hosts, ssh }, folder, without: skippedHosts }: ValidPlaybook,
  dataWithSecretRefs: unknown,
  io: Io,
  work: (connection: Connection) => Promise<Result>,
): Promise<Result> {
  const logins = { hosts, ssh, without: skippedHosts }
  await using connection = await openHostSessions(logins, folder, io, dataWithSecretRefs)
  return await work(connection)
}

/** Pulls every tag of the registry at one host. Returns undefined if the host gives no answer. */
export async function pullAllTags(
  access: RegistryAccess,
  { runtime, sessions }: Connection,
): Promise<Inventory | InventoryFailure | undefined> {
  const pages: Inventory[] = []
  for (let cursor: string | undefined = ''; cursor !== undefined; cursor = pages.at(-1)?.more) {
    const query = inventoryPageQuery(access, cursor)
    const page = lookUpAnswer(query, (await readFactsFromHosts([query], runtime, sessions)).facts)
    if (!page?.tags) return page ?? undefined
    pages.push(page)
  }
  return { tags: pages.flatMap(({ tags }) => tags), isWhole: true }
}
