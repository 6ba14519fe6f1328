import { fetchAndMaskSecrets, listSecretReferences } from '../../adapters/secrets/secrets.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { Topology } from '../../playbook/topology.ts'
import { products } from '../../procedures/catalog/products.ts'
import { listStackSecrets } from '../../products/stacks/declared.ts'
import { openSessions, type Sessions, type Runtime } from '../../run/runtime.ts'
import type { Store } from '../../run/store.ts'
import { connectRuntime, type RuntimeOptions } from './connect.ts'
import type { UnansweredQuery } from '../../diagnosis/unanswered.ts'

export interface Connection {
  readonly runtime: Runtime
  readonly sessions: Sessions
  /** With simulated hosts, this store is used instead of the playbook's backup store. */
  readonly backupStore?: Store
  /** The plan's safety checks append to this list each query that got no answer. */
  readonly unanswered?: UnansweredQuery[]
}

/** Opens SSH sessions to the hosts. Loads the secrets needed to log in, and any secret that `dataWithSecretRefs` refers to. */
export async function openHostSessions(
  { hosts, ssh, without = [] }: Pick<RuntimeOptions, 'hosts' | 'ssh' | 'without'>,
  folder: string,
  io: Io,
  dataWithSecretRefs?: unknown,
  access: RuntimeOptions['may'] = 'change',
): Promise<Connection & AsyncDisposable> {
  const references = listSecretReferences([hosts, dataWithSecretRefs])
  const secret = await fetchAndMaskSecrets(references, { env: io.env, folder })
  const runtime = connectRuntime({ hosts, without, ssh, folder, products, secret, may: access, io })
  return disposable({ runtime, sessions: openSessions(hosts, runtime.connect) })
}

export function disposable<Opened extends { readonly sessions: Sessions }>(
  opened: Opened,
): Opened & AsyncDisposable {
  return { ...opened, [Symbol.asyncDispose]: () => opened.sessions.closeAll() }
}

/** Runs `work`, then closes the connection, for callers that must not keep it open until they return. */
export async function disconnectAfter<Opened extends AsyncDisposable, Result>(
  opened: Opened,
  work: (opened: Opened) => Promise<Result>,
): Promise<Result> {
  await using connection = opened
  return await work(connection)
}

/** Masks the playbook's secrets that can be read without a prompt or a command. Returns the references of the others. */
export async function maskPlaybookSecretsAndListUnmasked(
  topology: Topology,
  runtime: Runtime,
): Promise<readonly string[]> {
  const ofStacks = (topology.stacks ?? []).flatMap(stack => listStackSecrets(topology, stack))
  const references = [...new Set([...listSecretReferences(topology), ...ofStacks])].sort()
  const mayAsk = (reference: string): boolean => /^(cmd|prompt):/.test(reference)
  const unread =
    (await runtime.maskSecretsAndListUnreadable?.(references.filter(reference => !mayAsk(reference)))) ?? []
  return references.filter(reference => mayAsk(reference) || unread.includes(reference))
}

/**
 * A short TCP connect timeout that leaves time to retransmit the first packet once or twice. An address that has already timed
 * out gets half of this time, which still allows for one retransmission.
 */
export const URGENT_TCP_SECONDS = 2.5
