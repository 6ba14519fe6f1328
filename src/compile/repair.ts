/** The ways back, and the edit that they leave out, as data that the diagnosis shares with the views. */

/** Names of the recovery procedures (recipes), as used on the command line, in drills and in reports. */
export type RecipeName =
  | 'power-cut'
  | 'lb-loss'
  | 'dtr-replica-loss'
  | 'dtr-node-loss'
  | 'dtr-login-loss'
  | 'dtr-majority-loss'
  | 'dtr-total-loss'
  | 'ucp-locked'
  | 'ucp-manager-loss'
  | 'ucp-quorum-loss'
  | 'ucp-total-loss'
  | 'swarm-locked'
  | 'swarm-manager-loss'
  | 'swarm-quorum-loss'
  | 'swarm-total-loss'
  | 'worker-loss'
  | 'storage-loss'
  | 'share-loss'
  | 'registry-member-loss'
  | 'registry-storage-loss'
  | 'registry-total-loss'
  | 'volume-loss'
  | 'volume-node-loss'
  | 'service-loss'
  | 'dc-loss'
  | 'site-rejoin'

/** A command that repairs something. The caller adds the playbook, and the silent hosts as `--without`. */
export type Repair =
  /** Sets the broken members up again as the baseline has them (procedures/catalog/forConverge.ts). */
  | { readonly verb: 'converge' }
  /** Gives machines up for their successors. `set` has the volumes that lay on them, and is restored by a later stage. */
  | { readonly verb: 'replace'; readonly hosts: readonly string[]; readonly set?: string }
  /** Stops the machines that were given up, and serve again. */
  | { readonly verb: 'stopReturned' }
  /** Ends an unfinished run, which frees its hosts. `fromHost` has its journal, if this machine does not. */
  | { readonly verb: 'closeRun'; readonly run: string; readonly fromHost?: string | undefined }
  | { readonly verb: 'apply'; readonly prune?: true }
  | { readonly verb: 'backup create' | 'backup fetch' | 'backup list' | 'plan' }
  | { readonly verb: 'recover'; readonly recipe: RecipeName }
  | { readonly verb: 'restore'; readonly set: string; readonly volumes?: readonly string[] }
  | { readonly verb: 'explain'; readonly code: string }

/** The difference between the playbook and what runs. */
export interface Edit {
  readonly is: 'waiting' | 'half applied' | 'older checkout'
  /** The edited keys, such as 'ucp.version', 'storage' or 'stacks.shop'. */
  readonly keys: readonly string[]
  /** The playbook's version, for each of the keys that raises one. */
  readonly upgrades?: { readonly [key: string]: string }
}

const AUTOMATIC_REPAIR_VERBS = ['converge', 'recover', 'restore', 'backup fetch', 'closeRun']

/** True if the repair is about machines outside the playbook. It has neither a plan nor a command of its own. */
export const concernsFormerMachines = ({ verb }: Repair): boolean =>
  verb === 'replace' || verb === 'stopReturned'

/** True if `runbook repair` carries the repair out. The others change more than what is broken, or nothing. */
export const isAutomaticRepair = (repair: Repair): boolean =>
  AUTOMATIC_REPAIR_VERBS.includes(repair.verb) || concernsFormerMachines(repair)
