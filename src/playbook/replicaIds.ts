import { createHash } from 'node:crypto'
import type { HostName } from '../plan/step.ts'

/** Returns each DTR replica's id. Unless the playbook sets one, it is a hash of the playbook name and the host name. */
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
  for (const host of [...new Set(replicas.map(replica => replica.host))].sort()) {
    if (ids.has(host)) continue
    for (let attempt = 0; ; attempt++) {
      const id = createHash('sha256').update(`${playbook}\0${host}\0${attempt}`).digest('hex').slice(0, 12)
      if (taken.has(id)) continue
      ids.set(host, id)
      taken.add(id)
      break
    }
  }
  return ids
}
