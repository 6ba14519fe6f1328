import type { Finding } from '../../findings/finding.ts'
import type { HostName, Step, StepId } from '../../plan/step.ts'
import type { ActionSpec, StepSpec } from '../../playbook/steps.ts'
import type { StepEntry } from '../../steps/entries.ts'
import type { Disruption } from '../../steps/kinds/disruptions.ts'

/** The plan steps generated from one playbook step, one per host. Their dependencies are not set yet. */
export interface ExpandedEntry extends StepEntry {
  /** The entry's name including its loop items, such as 'Account ann'. `spec.name` is the name as written. */
  readonly name: string
  /** The label of the current item of each enclosing loop, outermost first. */
  readonly items: readonly string[]
  /** The step's name as it appears in step ids, such as 'account-ann'. */
  readonly slug: string
  readonly steps: readonly Step[]
  /** What each step does to units and packages, if anything. */
  readonly disruptions?: ReadonlyMap<StepId, readonly Disruption[]>
  /**
   * The action (such as `file` or `command`) of each step that could be built. Hosts can have different actions if the playbook
   * computes the action's keys with an expression.
   */
  readonly actions?: ReadonlyMap<StepId, ActionSpec>
}

export interface Expansion {
  readonly selectedEntries: readonly ExpandedEntry[]
  readonly unselectedEntries: readonly ExpandedEntry[]
  /** A step group's `last` condition picks the hosts that take their turn last. Maps each such group to those hosts. */
  readonly lastHosts?: ReadonlyMap<StepSpec, readonly HostName[]>
  readonly findings: readonly Finding[]
  /** Steps that could not be built yet, because they depend on a host's answer. */
  readonly undecided: readonly UndecidedStep[]
}

export interface UndecidedStep extends Pick<StepEntry, 'path'> {
  readonly host: HostName
  readonly asked: HostName
  readonly why: string
  readonly help: string | undefined
}
