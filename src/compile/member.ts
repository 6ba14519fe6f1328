import type { Check, HostName, Op } from '../plan/step.ts'

/** The systemd units and packages without which a part of a product is down. Units are named without `.service`. */
export interface Foundation {
  /** The unit whose start brings the product back. */
  readonly unit: string
  /** Units whose stop or restart takes `unit` along. */
  readonly boundTo?: readonly string[]
  /** True if `unit` keeps serving during a reload. Otherwise `reload-or-restart` restarts it. */
  readonly reloads?: true
  /** Packages whose installation, upgrade or removal restarts or stops one of these units. */
  readonly packages: readonly string[]
}

/** A product's service on one host, with the checks that it works. Plans use these to guard a playbook's own steps. */
export interface Member {
  readonly host: HostName
  /** The members that stand in for each other, such as 'the swarm managers'. Absent if nobody relies on the others. */
  readonly group?: { readonly name: string; readonly needsMajority: boolean }
  readonly livesOn: Foundation
  readonly running: Check
  /** Checks that the quorum calculation assumes to pass while the member is down. */
  readonly down?: readonly Check[]
  /** Operations that a member needs once it runs again, to return to its group. */
  readonly rejoin?: readonly Op[]
  /**
   * A secret that the member needs after a restart, and that no other host can supply while the member is down.
   * `wrap` makes a restart within one command read the secret first. A reboot or a stop needs `rejoin`, or is refused with `help`.
   */
  readonly withOwnSecret?: { readonly wrap: (ops: readonly Op[]) => readonly Op[]; readonly help: string }
  /** Checks that the member is back in its group. */
  readonly up?: readonly Check[]
  /** Checks that the load balancers send it clients. */
  readonly inService?: readonly Check[]
}
