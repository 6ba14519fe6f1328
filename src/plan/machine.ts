import { sha256Hex } from './canonical.ts'
import type { HostName } from './step.ts'

/** A member of a cluster, as the hosts' record and backup sets have it. */
export interface Machine {
  readonly name: HostName
  /** Empty if it is not known, as of a host that an earlier version has recorded. */
  readonly address: string
  readonly port: number
  /** Built-in roles, and `service:NAME`. A replica's host does not count as a worker. */
  readonly roles: readonly string[]
  readonly replicaId?: string
  /** Its other IP addresses, by which a swarm may know it. */
  readonly addresses?: readonly string[]
  /** Its SSH user and jump host. Absent in the records and backup sets of version 0.6.0. */
  readonly login?: { readonly user: string; readonly jump?: HostName }
}

export const nameServiceRole = (service: { readonly name: string }): string => `service:${service.name}`

/** Returns a DTR replica's default id: a hash of the playbook's name and the host's. */
export const deriveReplicaId = (playbook: string, host: HostName, attempt = 0): string =>
  sha256Hex(`${playbook}\0${host}\0${attempt}`).slice(0, 12)
