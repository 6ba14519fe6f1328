import type { BackupSet } from '../../products/backupSets/backupSet.ts'
import type { Product } from '../../compile/product.ts'
import type { HostName, Plan } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { Planned } from '../observe/appliedPlaybook.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import type { Purpose } from '../observe/readHosts.ts'
import type { PlanCommand } from '../runs/runFolder.ts'

/** A command that changes hosts, with everything that determines its plan. */
export interface Command {
  /** The command's name and arguments, as they are saved with the run. Undefined means `runbook apply`. */
  readonly by?: PlanCommand
  readonly purpose: Purpose
  readonly products: readonly Product[]
  /** Hosts that are allowed to be unreachable. If undefined, every host must respond. */
  readonly optionalHosts?: (playbook: ValidPlaybook, plan: Plan) => readonly HostName[]
  /** If true, unreachable hosts are skipped, provided that no step needs them. */
  readonly skipsUnneededHosts?: true
  readonly excludedHostsHelp?: string
  /**
   * Extra settings to scan for secret references, such as the restic settings. The steps that need these secrets are planned only
   * after the hosts have answered, but the secrets must be read up front with all others.
   */
  readonly alsoNeeded?: unknown
  /** For a restore: lists the data in the backup that the given playbook has a place for. */
  readonly listRestorable?: (topology: Topology) => readonly string[]
  /** For a full restore, the registry that was backed up. */
  readonly registryOfBackup?: BackupSet['registry']
  /** Returns true if a stopped cluster must be started first. runbook then runs a start plan, and plans this command again. */
  readonly startsCluster?: (planned: Planned) => boolean
  /** True if the plan must be refused when it would change a healthy cluster member. Set for the stages of `runbook repair`. */
  readonly sparesHealthyMembers?: boolean
}
