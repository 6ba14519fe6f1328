import { deriveReplicaId } from '../plan/machine.ts'
import type { HostName } from '../plan/step.ts'

/** Returns each DTR replica's id: the playbook's, or else a default that no other replica has. */
export function assignReplicaIds(
  playbook: string,
  replicas: readonly { readonly host: HostName; readonly id?: string }[],
): ReadonlyMap<HostName, string> {
  const ids = new Map<HostName, string>()
  const taken = new Set<string>()
  for (const { host, id } of replicas) {
    if (id === undefined) continue
    ids.set(host, id)
    taken.add(id)
  }
  for (const host of replicas.map(replica => replica.host).sort())
    for (let attempt = 0; !ids.has(host); attempt++) {
      const id = deriveReplicaId(playbook, host, attempt)
      if (!taken.has(id)) ids.set(host, id)
      taken.add(id)
    }
  return ids
}
