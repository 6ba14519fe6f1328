/** Types for the suggested repairs and for unapplied playbook changes. Shared by the diagnosis code and the output code. */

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

/** A runbook command that would repair a fault. The caller adds the playbook's path, and `--without` for unreachable hosts. */
export type Repair =
  /** Sets up the broken cluster members again, with the configuration that was last applied. */
  | { readonly verb: 'converge' }
  /**
   * Declares dead machines lost, so that new machines can replace them. `set` names the backup that contains the dead machines'
   * volumes, which a later stage of the repair restores.
   */
  | { readonly verb: 'replace'; readonly hosts: readonly string[]; readonly set?: string }
  /** Stops the services on machines that were declared lost, but have come back and are serving clients. */
  | { readonly verb: 'stopReturned' }
  /**
   * Closes an unfinished run, which unlocks its hosts. `fromHost` is a host with a copy of the run's log, if there is no local
   * log.
   */
  | { readonly verb: 'closeRun'; readonly run: string; readonly fromHost?: string | undefined }
  | { readonly verb: 'apply'; readonly prune?: true }
  | { readonly verb: 'backup create' | 'backup fetch' | 'backup list' | 'plan' }
  | { readonly verb: 'recover'; readonly recipe: RecipeName }
  | { readonly verb: 'restore'; readonly set: string; readonly volumes?: readonly string[] }
  | { readonly verb: 'explain'; readonly code: string }

/** The changes in the playbook file compared with the configuration that the cluster is running. */
export interface Edit {
  readonly is: 'waiting' | 'half applied' | 'older checkout'
  /** The edited keys, such as 'ucp.version', 'storage' or 'stacks.shop'. */
  readonly keys: readonly string[]
  /** For each edited key that raises a version, such as 'ucp.version': the new version. */
  readonly upgrades?: { readonly [key: string]: string }
}

const AUTOMATIC_REPAIR_VERBS = ['converge', 'recover', 'restore', 'backup fetch', 'closeRun']

/** True if the repair handles machines that were removed from the playbook. Such a repair has no plan or command of its own. */
export const concernsFormerMachines = ({ verb }: Repair): boolean =>
  verb === 'replace' || verb === 'stopReturned'

/** True if `runbook repair` performs this fix itself. Other fixes are left to the user, e.g. because they change healthy parts. */
export const isAutomaticRepair = (repair: Repair): boolean =>
  AUTOMATIC_REPAIR_VERBS.includes(repair.verb) || concernsFormerMachines(repair)
