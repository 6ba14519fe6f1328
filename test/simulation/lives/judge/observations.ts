import type { StatusReport } from '../../../../src/views/status.ts'
import type { Request } from './client.ts'
import type { Majority } from './members.ts'
import type { Cause } from './traffic.ts'

/** What the rules in rules.ts get to see. */

/** A command that a run starts on a host. "Damaged" means: an event hit the step's host, or a host that its goal names. */
export interface HostCommand {
  /** Kind of the step, such as `dtr.join`. */
  readonly step: string
  /** How the plan showed the step. A step that was shown as done is 'due' once its hosts are damaged. */
  readonly shownAs: 'due' | 'done' | 'missing'
  /** True if the step has succeeded in this run, and its hosts were not damaged since. */
  readonly hasSucceededBefore: boolean
  /** True if the command restarts a member without which a declared service has no majority. */
  readonly restartsLastOfMajority?: boolean
  /** For a step that installs a swarm, UCP or DTR: the hosts whose disks hold the old one. */
  readonly installsBeside: readonly string[]
}

/** A change that a command has made on a host. */
export interface Effect {
  readonly step: string
  readonly before: readonly Majority[]
  readonly after: readonly Majority[]
  /** If the effect has started a replica that DTR has dropped: the number of such replicas that run. */
  readonly droppedReplicas: number
  /** For a command of a repair: what differs on the members that were healthy when its stage began (healthyMembers.ts). */
  readonly changedByRepair: readonly string[]
}

/** A stage of a repair that has ended. */
export interface StageEnd {
  /** The command that does the same. */
  readonly stage: string
  /** The members that the playbook wants, that worked when the stage began, and that do not now. Empty after a mishap. */
  readonly stopped: readonly string[]
}

/** The operator has no advice left to follow, and waits for the end of an outage. */
export interface Waiting {
  /** The groups that could drop a member without power, and still count it (members.ts). */
  readonly groupsWithSilentVoter: readonly string[]
  /** True if an unfinished run waits for a host, and `status` offers a repair that gives it up. The operator waits instead. */
  readonly offersToGiveUp: boolean
  readonly isStorageOut: boolean
}

/** Requests that were served until a command changed a host. */
export interface Interruption extends Cause {
  readonly requests: readonly Request[]
}

/** An answer of `status`, beside what the client gets at that moment. */
export interface Status {
  readonly kind: string
  /** True if `status` ends with 0, or reports no work. */
  readonly saysAllIsWell: boolean
  readonly report: StatusReport
  /** The screen at 80 columns. */
  readonly screen: string
  /** True if any host of the cluster has power. */
  readonly hasPower: boolean
  /** True if the playbook has changed since the cluster was last well, or UCP has another password, so that `status` tries what does not exist yet. */
  readonly isEdited: boolean
  /** True if DTR serves a certificate that has ended, which the simulated client does not notice. */
  readonly hasExpiredCertificate?: boolean
  /** Whether the disk of any host holds the swarm's state, and DTR's database. */
  readonly isOnDisk: { readonly swarm: boolean; readonly dtr: boolean }
  readonly refused: readonly Request[]
  /** Acknowledged uploads that the client cannot get, although no event destroyed their last copy (copies.ts). */
  readonly missingUploads: readonly string[]
}

/** A command line that has ended. If a mishap struck it, it was neither advised nor routine, and has not waited. */
export interface Outcome {
  /** The command without file, run and flags, such as `recover lb-loss`. */
  readonly verb: string
  readonly code: number
  /** How the command ended, in words: `is refused with RB0869`. */
  readonly ending: string
  /** What the disks lack of the work that exit code 0 stands for (promises.ts). */
  readonly undoneWork: readonly string[]
  /** Requests that the command has interrupted, and that are still refused. */
  readonly leftRefused: readonly Request[]
  /** True if a replica that DTR has dropped runs now, and did not before the command. */
  readonly leavesDroppedReplica: boolean
  /** True for `apply`, `backup create`, `collect`, `reset` and drills if nothing was damaged since the cluster was last well. */
  readonly isRoutine: boolean
  /** True if the command was refused, and refusals.ts permits each of the errors. */
  readonly isRefusalPermitted: boolean
  /** The command whose `next:` named this command. */
  readonly advisedBy: string | undefined
  /** True if the command changed a host, released a lock, or was a dry run while the disks show work to do. */
  readonly hasDoneWork: boolean
  /** True if a host has no power, or the storage is down or full. */
  readonly hasOutage: boolean
  /** True if the command has met a lock that the disks show. */
  readonly isLockedOut: boolean
  /** True if the command asks how a step has ended after a mishap, or which of two swarms on the disks may be discarded. */
  readonly asksPerson: boolean
  /** True if the playbook has `absent:`, which `status` advises for a member that is gone for good. */
  readonly retiresMember: boolean
  /** Longest time in which no command on a host was on its way to success. */
  readonly longestWaitSeconds: number
  /** Longest time between the last progress and a failure. A stage of a repair may fail although the repair ends with 0. */
  readonly waitBeforeFailureSeconds: number
  readonly wasInterleaved: boolean
}

export interface Refusal {
  readonly ending: string
}

export interface WellCluster {
  /** Keys of the playbook that the disks do not match (declared.ts). */
  readonly differences: readonly string[]
  readonly damagedBackupFiles: readonly string[]
  /** Machines that were given up, and run as nodes again (members.ts). */
  readonly returnedNodes: readonly string[]
  readonly secondApply: { readonly code: number; readonly ending: string; readonly effects: number }
}

export interface LifeEnd {
  /** Set if a command threw an error or never ended. */
  readonly crash: string | undefined
  /** Set if the advice did not lead to a cluster that is well, within MOST_CHANGES commands. */
  readonly deadEnd: string | undefined
  /** Among all command lines on hosts, screens, plans, journals, leases and audit logs of the life. */
  readonly placesWithSecrets: readonly string[]
  /** For a known life: what its title promises and the commands did not show (expectations.ts). */
  readonly unmetExpectations: readonly string[]
}
