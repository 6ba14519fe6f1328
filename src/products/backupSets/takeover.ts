/** The note that a restore has put one cluster in the place of others. `diagnosis/lineage.ts` says how clusters are named here. */
export interface Takeover {
  /** The playbook's name. */
  readonly cluster: string
  /** In RFC 3339 format. */
  readonly at: string
  /** The backup set with which the successor began. */
  readonly set: string
  readonly successor: string
  readonly replaced: readonly string[]
}

/** The file of a store that has all takeovers. It lies beside the sets, so that it outlives them. */
export const TAKEOVERS_FILE = '.takeovers.json'

export const isSameTakeover = (a: Takeover, b: Takeover): boolean =>
  a.cluster === b.cluster && a.at === b.at && a.successor === b.successor
