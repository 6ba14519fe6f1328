import { sha256Hex } from './canonical.ts'
import type { HostName } from './step.ts'

/** A machine of the cluster, as stored in backups and in the cluster description that the hosts keep. */
export interface Machine {
  readonly name: HostName
  /** Empty if unknown, as for a host that was recorded by an older version of runbook. */
  readonly address: string
  readonly port: number
  /** Roles such as 'manager', or `service:NAME` for a user-defined service. A DTR replica's host is not listed as 'worker'. */
  readonly roles: readonly string[]
  readonly replicaId?: string
  /** The machine's other IP addresses. The swarm may list the machine under one of these instead of `address`. */
  readonly addresses?: readonly string[]
  /** The machine's SSH user and jump host. Absent in data that was written by version 0.6.0. */
  readonly login?: { readonly user: string; readonly jump?: HostName }
}

export const nameServiceRole = (service: { readonly name: string }): string => `service:${service.name}`

/** Returns a DTR replica's default id: a hash of the playbook's name and the host's. */
export const deriveReplicaId = (playbook: string, host: HostName, attempt = 0): string =>
  sha256Hex(`${playbook}\0${host}\0${attempt}`).slice(0, 12)
