import { dirname } from 'node:path'
import { fetchSecrets, listSecretReferences } from '../../adapters/secrets/secrets.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { listPlanQueries } from '../../plan/refs.ts'
import type { FactRef, Plan, HostName } from '../../plan/step.ts'
import { products } from '../../procedures/catalog/products.ts'
import { openSessions, type Sessions, type World } from '../../run/world.ts'
import { connectWorld, indexFactDefinitions, type WorldOptions } from '../survey/connect.ts'
import type { RunOrigin } from './runFolder.ts'

export interface RunConnection {
  readonly world: World
  readonly sessions: Sessions
}

/** Opens sessions to the hosts. Reads the login secrets, plus those in `extraSecretRefs`. */
export async function openHostSessions(
  { hosts, ssh, without = [] }: Pick<WorldOptions, 'hosts' | 'ssh' | 'without'>,
  folder: string,
  io: Io,
  extraSecretRefs?: unknown,
  may: WorldOptions['may'] = 'change',
): Promise<RunConnection> {
  const secret = await fetchSecrets(listSecretReferences([hosts, extraSecretRefs]), {
    env: io.env,
    folder,
  })
  const world = connectWorld({ hosts, without, ssh, folder, products, secret, may, io })
  return { world, sessions: openSessions(hosts, world.connect) }
}

export function connectToRunHosts({ playbook, ssh }: RunOrigin, { hosts }: Plan, io: Io) {
  return openHostSessions({ hosts, ssh }, dirname(playbook), io)
}

/**
 * Connects for a resume or rollback: reads all secrets that the plan needs, and lists the facts to read.
 * @param look opens read-only sessions, which need no secrets of steps and do not try these hosts
 */
export async function connectToContinueRun(
  origin: RunOrigin,
  plan: Plan,
  io: Io,
  look?: { readonly silentHosts: readonly HostName[] },
): Promise<RunConnection & { readonly refs: readonly FactRef[] }> {
  const without = [...(plan.without?.hosts ?? []), ...(look?.silentHosts ?? [])]
  const refs = listPlanQueries(plan).filter(ref => !without.includes(ref.host))
  const definitions = indexFactDefinitions(products)
  const queries = refs.map(ref => definitions.get(ref.fact)?.probe(ref.args))
  const target = { hosts: plan.hosts, ssh: origin.ssh, without }
  const secrets = [look ? refs : plan.steps, queries]
  return {
    refs,
    ...(await openHostSessions(target, dirname(origin.playbook), io, secrets, look && 'look')),
  }
}
