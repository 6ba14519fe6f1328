import type { Playbook } from './generated/schema.gen.ts'

export type CopySpec = NonNullable<Playbook['copy']>

/** A DNS name or IP address that a cluster uses, and the playbook key that sets it. */
export interface ClusterAddress {
  readonly address: string
  readonly path: readonly string[]
  /** True for the address of an object store such as S3. The same address may also serve other buckets, packages and backups. */
  readonly isObjectStore?: true
}

/** A share or bucket that a cluster can write to. */
export interface DataPlace {
  /** Name or address of the storage server. For a volume that uses a Docker volume plugin, this is 'driver NAME'. */
  readonly server: string
  /** The folder or bucket on the storage server. */
  readonly folder: string
  /** Names the part of the playbook that writes here, such as 'volume shop_files'. `path` is the playbook key of that part. */
  readonly subject: string
  readonly path: readonly string[]
  /** False if this is a mounted network share on which we know of no application data or images. */
  readonly holdsData: boolean
  /** For a network share that a `mount` step mounts: the path of the data folder as the hosts see it. */
  readonly localFolder?: string
  /** Reference to the secret key or password that gives access to the bucket. */
  readonly secret?: string
}

/**
 * A stack's test request (its `client` key) that a copy of a cluster would wrongly send to the original cluster.
 * The request is redirected to the copy, or dropped.
 */
export interface ReplacedClient {
  readonly stack: string
  readonly original: string
  readonly host: string
  /** The test request, rewritten to go to the copy. If this is absent, the copy's stack gets no test request. */
  readonly request?: string
}

/** Describes the source cluster while its backup is restored into another cluster: its addresses and where it stores data. */
export interface Original {
  readonly name: string
  readonly addresses: readonly ClusterAddress[]
  readonly places: readonly DataPlace[]
  /** Names of the user-defined steps that appear both in the original cluster's playbook and in the copy's playbook. */
  readonly inheritedSteps: readonly string[]
}
