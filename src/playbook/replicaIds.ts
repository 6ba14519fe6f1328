import { deriveReplicaId } from '../plan/machine.ts'
import type { HostName } from '../plan/step.ts'

/** Returns the id of each DTR replica. A replica without an id in the playbook gets a generated id that is not yet in use. */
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
