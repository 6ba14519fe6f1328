import type { Playbook } from './generated/schema.gen.ts'

export type CopySpec = NonNullable<Playbook['copy']>

/** A name or an IP address, with its key in the playbook. */
export interface ClusterAddress {
  readonly address: string
  readonly path: readonly string[]
}

/** The cluster whose backup is being restored into another. */
export interface Original {
  readonly name: string
  readonly addresses: readonly ClusterAddress[]
  readonly isOnNfs: boolean
}
