import { fetchSecrets, listSecretReferences } from '../../adapters/secrets/secrets.ts'
import { Quit } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { products } from '../../procedures/catalog/products.ts'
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

/** Lets output mask the secrets in `holder` that can be read without a prompt or a command. Returns the references of the others. */
export async function registerReadableSecrets(
  holder: unknown,
  { redact }: World,
  folder: string,
  io: Io,
): Promise<readonly string[]> {
  const unreadReferences: string[] = []
  for (const reference of listSecretReferences(holder)) {
    try {
      if (/^(cmd|prompt):/.test(reference)) unreadReferences.push(reference)
      else redact.add((await fetchSecrets([reference], { env: io.env, folder }))(reference))
    } catch (error) {
      if (!(error instanceof Quit)) throw error
      unreadReferences.push(reference)
    }
  }
  return unreadReferences
}
