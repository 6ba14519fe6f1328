import type { HostName } from './step.ts'

/** A summary of the cluster's software, load balancer and storage. Stored with plans and drills, and used only for display. */
export interface ClusterOverview {
  readonly cluster: string
  /** The software that the playbook sets up, such as UCP and DTR, each with its version. */
  readonly software: readonly string[]
  /** The hosts of each service that the playbook declares. */
  readonly services?: { readonly [name: string]: readonly HostName[] }
  readonly balancer?: {
    readonly kind: string
    /** Empty for an external balancer. */
    readonly hosts: readonly HostName[]
    /** The names that clients use, each with the hosts that serve it. */
    readonly frontends: readonly { readonly name: string; readonly backends: readonly HostName[] }[]
  }
  /** The shared storage, and the hosts that use it. */
  readonly storage?: { readonly kind: string; readonly location: string; readonly users: readonly HostName[] }
}
