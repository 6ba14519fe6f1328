import { dirname } from 'node:path'
import { fetchSecrets, listSecretReferences } from '../../adapters/secrets/secrets.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { listPlanQueries } from '../../plan/refs.ts'
import type { FactRef, Plan } from '../../plan/step.ts'
import { products } from '../../procedures/catalog/products.ts'
import { openSessions, type Sessions, type World } from '../../run/world.ts'
import { connectWorld, indexFactDefinitions, type WorldOptions } from '../survey/connect.ts'
import type { RunOrigin } from './runFolder.ts'

interface RunConnection {
  readonly world: World
  readonly sessions: Sessions
}

/** Opens sessions to the hosts. Reads the login secrets, plus those in `extraSecretRefs`. */
export async function openWritableHostSessions(
  { hosts, ssh, without = [] }: Pick<WorldOptions, 'hosts' | 'ssh' | 'without'>,
  folder: string,
  io: Io,
  extraSecretRefs?: unknown,
): Promise<RunConnection> {
  const secret = await fetchSecrets(listSecretReferences([hosts, extraSecretRefs]), {
    env: io.env,
    folder,
  })
  const world = connectWorld({ hosts, without, ssh, folder, products, secret, may: 'change', io })
  return { world, sessions: openSessions(hosts, world.connect) }
}

export function connectToRunHosts({ playbook, ssh }: RunOrigin, { hosts }: Plan, io: Io) {
  return openWritableHostSessions({ hosts, ssh }, dirname(playbook), io)
}

/** Connects for a resume or rollback: reads all secrets that the plan needs, and lists the facts to read. */
export async function connectToContinueRun(
  origin: RunOrigin,
  plan: Plan,
  io: Io,
): Promise<RunConnection & { readonly refs: readonly FactRef[] }> {
  const without = plan.without?.hosts ?? []
  const refs = listPlanQueries(plan).filter(ref => !without.includes(ref.host))
  const definitions = indexFactDefinitions(products)
  const queries = refs.map(ref => definitions.get(ref.fact)?.probe(ref.args))
  const target = { hosts: plan.hosts, ssh: origin.ssh, without }
  return {
    refs,
    ...(await openWritableHostSessions(target, dirname(origin.playbook), io, [plan.steps, queries])),
  }
}
