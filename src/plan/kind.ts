import type { ClusterOverview } from './clusterOverview.ts'
import type { Facts } from './fact.ts'
import type { KindName } from './names.gen.ts'
import type { Command, HostName, Plan, Step } from './step.ts'

/** The help text of a step kind, shown by `explain` and in the reference. */
export interface KindDoc {
  readonly kind: KindName
  readonly title: string
  readonly when: string
  readonly does: string
  /** Help text on how the step affects the cluster's users, and how to undo it. */
  readonly care: string
  /** What users lose while this kind of step runs, worded to complete the sentence "The plan interrupts …". */
  readonly interrupts?: string
  /** What users may lose while this kind of step runs. The plan mentions it only if the step is rated as risky. */
  readonly mayInterrupt?: string
  /** True if the step cannot be rolled back, although it loses no data that is in use. */
  readonly permanent?: true
  /** True if the step's standard output is a result that the user must see. The summary of the run repeats it. */
  readonly printsResult?: true
  /** Sources to cite on the help page: URLs, or document titles if there is no public URL. */
  readonly sources?: readonly string[]
}

/** Describes steps for the plan's output. This keeps product-specific knowledge out of the rendering code. */
export interface StepDescriber {
  interruption(step: Step): string | undefined
  isPermanent(step: Step): boolean
  isRemoval(step: Step): boolean
  /** True if the step helps to remove a cluster member whose removal is mentioned in the plan's summary. */
  removesMember(step: Step): boolean
  /** Says in a few sentences what the plan changes, such as '5 replicas become 3: d4 and d5 leave.' May be empty. */
  summarize(plan: Plan, facts: Facts, overview?: ClusterOverview): string
  playbookCommands(step: Step): readonly { readonly label: string; readonly command: Command }[]
  /** Lists the commands that the playbook's `facts:` section runs, each with its host. The list may contain duplicates. */
  factCommands(plan: Plan, facts: Facts): readonly { readonly host: HostName; readonly command: Command }[]
  /** Describes the step's result for the plan's output, except for files that are already shown as a diff. */
  goalLines(step: Step, facts: Facts, diffedPaths: ReadonlySet<string>): readonly string[]
}
