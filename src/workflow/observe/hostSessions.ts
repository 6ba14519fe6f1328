import { fetchSecrets, listSecretReferences } from '../../adapters/secrets/secrets.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { Topology } from '../../playbook/topology.ts'
import { products } from '../../procedures/catalog/products.ts'
import { listStackSecrets } from '../../products/stacks/declared.ts'
import { openSessions, type Sessions, type World } from '../../run/world.ts'
import { connectWorld, type WorldOptions } from './connect.ts'

export interface Connection {
  readonly world: World
  readonly sessions: Sessions
}

/** Opens sessions to the hosts. Reads the login secrets, plus those in `extraSecretRefs`. */
export async function openHostSessions(
  { hosts, ssh, without = [] }: Pick<WorldOptions, 'hosts' | 'ssh' | 'without'>,
  folder: string,
  io: Io,
  extraSecretRefs?: unknown,
  access: WorldOptions['may'] = 'change',
): Promise<Connection> {
  const secret = await fetchSecrets(listSecretReferences([hosts, extraSecretRefs]), {
    env: io.env,
    folder,
  })
  const world = connectWorld({ hosts, without, ssh, folder, products, secret, may: access, io })
  return { world, sessions: openSessions(hosts, world.connect) }
}

/** Masks the playbook's secrets that can be read without a prompt or a command. Returns the references of the others. */
export async function maskPlaybookSecrets(topology: Topology, world: World): Promise<readonly string[]> {
  const ofStacks = (topology.stacks ?? []).flatMap(stack => listStackSecrets(topology, stack))
  const references = [...new Set([...listSecretReferences(topology), ...ofStacks])].sort()
  const mayAsk = (reference: string): boolean => /^(cmd|prompt):/.test(reference)
  const unread = (await world.readSecretsToMask?.(references.filter(reference => !mayAsk(reference)))) ?? []
  return references.filter(reference => mayAsk(reference) || unread.includes(reference))
}
