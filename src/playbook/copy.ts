import type { Playbook } from './generated/schema.gen.ts'

export type CopySpec = NonNullable<Playbook['copy']>

/** A name or an IP address, with its key in the playbook. */
export interface ClusterAddress {
  readonly address: string
  readonly path: readonly string[]
  /** Set for an object store, which also serves other buckets, packages and backups. */
  readonly isObjectStore?: true
}

/** A share or bucket that a cluster can write to. */
export interface DataPlace {
  /** The server's name or address, or the name of a volume's driver. */
  readonly server: string
  /** The folder or bucket on that server. */
  readonly folder: string
  /** What leads there, such as 'volume shop_files', and its key in the playbook. */
  readonly subject: string
  readonly path: readonly string[]
  /** False for a mounted share on which the playbook keeps neither a volume nor images. */
  readonly holdsData: boolean
  /** The volume's folder on the hosts, if a step mounts the share there. */
  readonly localFolder?: string
  /** The reference of the secret that opens a bucket. */
  readonly secret?: string
}

/** A stack's client that would have reached the original. */
export interface ReplacedClient {
  readonly stack: string
  readonly original: string
  readonly host: string
  /** The same request to the copy. Without it, the stack has no client. */
  readonly request?: string
}

/** The cluster whose backup is being restored into another, with all that points at it. */
export interface Original {
  readonly name: string
  readonly addresses: readonly ClusterAddress[]
  readonly places: readonly DataPlace[]
  /** The names of the custom steps that the copy has in common with it. */
  readonly inheritedSteps: readonly string[]
}
