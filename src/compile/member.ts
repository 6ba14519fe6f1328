import type { Check, HostName, Op, StepId } from '../plan/step.ts'

/**
 * The systemd units and packages that a service needs in order to run. Unit names omit `.service`.
 * In `boundTo` and `packages`, a trailing asterisk is a wildcard.
 */
export interface SystemDependencies {
  /** The systemd unit that runs the service. */
  readonly unit: string
  /** Stopping or restarting any of these systemd units also stops or restarts `unit`. */
  readonly boundTo?: readonly string[]
  /** True if `unit` keeps serving during a reload. Otherwise `reload-or-restart` restarts it. */
  readonly reloads?: true
  /** Packages whose installation, upgrade or removal restarts or stops one of these units. */
  readonly packages: readonly string[]
}

/** A set of redundant cluster members, such as 'the swarm managers'. */
interface Group {
  readonly name: string
  /** How many members must be up. Absent if the group has no quorum. */
  readonly needs?: 'majority' | number
  /**
   * True if the members are configured by steps that the user wrote. Hosts are then handled one at a time: a host finishes all
   * its restarts before the next host is reconfigured. That way, a bad setting breaks only one host.
   */
  readonly isSetUpByCustomSteps?: true
}

/**
 * One instance of a service, such as a swarm manager, with its health checks. The planner uses this information to keep
 * user-written steps from taking down too many instances at once.
 */
export interface Member {
  readonly host: HostName
  /** Absent for a standalone instance, whose outage need not be coordinated with other hosts. */
  readonly group?: Group
  readonly livesOn: SystemDependencies
  readonly running: Check
  /** The query results to expect while this member is down. Used to predict whether its cluster keeps a quorum. */
  readonly down?: readonly Check[]
  /** Commands to run after this member has restarted, so that it rejoins its cluster. */
  readonly rejoin?: readonly Op[]
  /**
   * Set if only this member has the key that unlocks it after a restart (swarm autolock).
   * `wrap` makes a restart command read the key first. A reboot or a stop would lose the key.
   * Both are therefore refused with the `help` text, unless the member has `rejoin` commands.
   */
  readonly autolockKey?: { readonly wrap: (ops: readonly Op[]) => readonly Op[]; readonly help: string }
  /** The checks that confirm that this member has rejoined its cluster. */
  readonly up?: readonly Check[]
  /** The checks that confirm that the load balancers send traffic to this member. */
  readonly inService?: readonly Check[]
  /** How long this member may take to become healthy again after a restart. */
  readonly returnSeconds?: number
  /** True if the member leads its group, and so goes down last. */
  readonly isLeader?: boolean
  /** Commands that transfer the leadership to another member, in case this member is the leader when it is about to go down. */
  readonly handOver?: readonly Op[]
  /**
   * True if this member is down while the rest of its cluster works.
   * The plan then starts this member, and waits for it to rejoin, before it changes any other member.
   */
  readonly isDownInLiveGroup?: boolean
  /** True if a change to the playbook could explain this member's failing checks. `runbook repair` then skips the member. */
  readonly mayFailDueToEdit?: boolean
  /** True if this member is fully installed, but stopped. `runbook repair` starts it without changing its configuration. */
  readonly isOnlyStopped?: boolean
  /** True if this member needs the stopped members of its cluster in order to become healthy. A repair starts them first. */
  readonly awaitsQuorum?: boolean
  /**
   * The built-in steps that bootstrap the cluster or change its membership, in order. They run before any user-written step that
   * starts a member.
   */
  readonly membershipStepIds?: readonly StepId[]
  /**
   * Set if this member is faulty for an unknown reason, for example if it runs but fails its health check. No other member may be
   * taken down until a step has repaired this member.
   */
  readonly unexplainedFault?: { readonly text: string; readonly help: string }
}
