/**
 * Records that a restore has created a new cluster (`successor`) to replace one or more old clusters (`replaced`).
 * A cluster is identified by its swarm id, or by the addresses of its machines if it has no swarm.
 */
export interface Takeover {
  /** The playbook's name. */
  readonly cluster: string
  /** In RFC 3339 format. */
  readonly at: string
  /** The name of the backup from which the new cluster was restored. */
  readonly set: string
  readonly successor: string
  readonly replaced: readonly string[]
}

/**
 * The file in the backup store that records which cluster has replaced which.
 * It is outside the folders of the individual backups, so that it remains when old backups are deleted.
 */
export const TAKEOVERS_FILE = '.takeovers.json'

export const isSameTakeover = (a: Takeover, b: Takeover): boolean =>
  a.cluster === b.cluster && a.at === b.at && a.successor === b.successor
