import { getProperty } from '../../os/text.ts'
import type { Fact, Facts } from '../../plan/fact.ts'
import type { KindDoc } from '../../plan/kind.ts'
import type { MarkerName } from '../../plan/markers.ts'
import type { Touches } from '../../plan/sideEffects.ts'
import type { Change, HostName, Precondition, Risk, Step } from '../../plan/step.ts'
import type { Simulator } from '../../simulator/simulation.ts'
import type { KeyPath } from '../errors.ts'
import type { ValueReader } from '../language/reader.ts'
import type { Caveat, ForecastContext } from './caveat.ts'
import type { CreatedPath } from './createdPaths.ts'
import type { Disruption } from './disruptions.ts'

export interface HostContext {
  readonly playbookName: string
  readonly host: HostName
  readonly slug: string
  readonly read: ValueReader
  readonly facts?: Facts
  /** True if the playbook has `procedure: true`. */
  readonly isProcedure?: boolean
  /** True if a later step starts this unit on the host again. */
  readonly isStartedAgain?: (unit: string) => boolean
  /** Where to find the files that mark this step as pending. Set only for a reboot or a step with `onChange`. */
  readonly trigger?: ChangeTrigger
  /** The paths that other steps create, so that a folder cleanup does not delete them. Undefined if they are not known yet. */
  readonly createdPaths?: readonly CreatedPath[] | undefined
}

/**
 * The parts of a planned step that depend on its kind, such as `file` or `service`: the checks that tell whether it is done, the
 * operations to run, and its duration and risk.
 */
export interface StepDraft extends Change {
  readonly takes: Step['takes']
  readonly notes?: readonly string[]
  readonly inDoubt?: Step['inDoubt']
  readonly requires?: readonly Precondition[]
  readonly risk?: Risk
  readonly undo?: Change
  readonly touches?: Touches
  /**
   * The step's effects on systemd units and packages, in order. The planner uses them to tell whether the step interrupts
   * software that runbook manages, such as Docker.
   */
  readonly disruptions?: readonly Disruption[]
  /** True if runbook cannot check whether the step is needed, so the step runs on every apply. */
  readonly opaque?: true
}

export const QUICK_STEP_TIMING = { withinSeconds: 5, takes: { p50Seconds: 1, p90Seconds: 2 } } as const

/** Defines one kind of playbook step, such as `file` or `service`, including its help text. */
export interface StepKind<Spec> extends Pick<KindDoc, 'title' | 'does' | 'care'> {
  /** The host queries that this kind of step defines, besides the shared ones about paths and the operating system. */
  readonly facts?: readonly Fact[]
  /** Builds the step for one host. Throws StepError for an invalid value, and UndecidedError if a host fact is missing. */
  draft(spec: Spec, context: HostContext, keyPath: KeyPath): StepDraft
  /** Returns what the step may change on its host, or undefined if it may change anything. */
  touches(draft: StepDraft): Touches | undefined
  /** True if the step deletes data that nothing restores. Such a step is irreversible. */
  deletesData?(spec: Spec): boolean
  /** Predicts problems with the step on its host: that it would fail, have no effect, or have unexpected side effects. */
  forecast?(spec: Spec, context: ForecastContext): readonly Caveat[]
  /** An additional host query, without arguments, whose result the `forecast` method needs to predict problems. */
  readonly warningFact?: Fact
  readonly simulate?: Simulator
}

export function listCheckedValues(
  { goal }: Pick<StepDraft, 'goal'>,
  argumentName: 'name' | 'path',
): readonly string[] {
  const values = goal.map(check => getProperty(check.args, argumentName))
  return [...new Set(values.filter(value => typeof value === 'string'))]
}

/** The location of the marker files that record an `onChange` handler as pending on one host. */
export interface ChangeTrigger {
  readonly markerName: MarkerName
  /** The hosts that store whether this `onChange` step is pending. These are its own host, or the hosts that trigger it. */
  readonly markerHosts: readonly HostName[]
  /** False for a reboot without `onChange`, which runs only when the operating system asks for it. */
  readonly hasOnChange: boolean
}
