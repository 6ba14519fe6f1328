import { canonicalJson, digest } from './canonical.ts'
import { showOp } from './show.ts'
import type { Digest, Op, Plan, Step, StepId } from './step.ts'

export interface ChangedStep {
  readonly step: StepId
  /** Sorted names of the step's fields that differ between the two plans, such as 'goal' or 'run'. */
  readonly members: readonly string[]
  /** The commands that appear in only one of the two plans, formatted for display. */
  readonly commands: { readonly removed: readonly string[]; readonly added: readonly string[] }
}

/** The differences between two plans. Steps are matched by id, not by position. */
export interface PlanDifference {
  readonly from: Digest
  readonly to: Digest
  readonly added: readonly StepId[]
  readonly removed: readonly StepId[]
  readonly changed: readonly ChangedStep[]
  readonly unchanged: number
  /** The other parts of the two plans that differ: 'name', 'playbook', 'facts', 'hosts', 'quorums' or 'order'. */
  readonly inputs: readonly string[]
}

export function comparePlans(before: Plan, after: Plan): PlanDifference {
  const oldSteps = new Map(before.steps.map(step => [step.id, step]))
  const newSteps = new Map(after.steps.map(step => [step.id, step]))
  const changed = after.steps.flatMap(step => {
    const oldStep = oldSteps.get(step.id)
    return oldStep && canonicalJson(oldStep) !== canonicalJson(step) ? [compareSteps(oldStep, step)] : []
  })
  return {
    from: digest(before),
    to: digest(after),
    added: after.steps.filter(step => !oldSteps.has(step.id)).map(step => step.id),
    removed: before.steps.filter(step => !newSteps.has(step.id)).map(step => step.id),
    changed,
    unchanged: after.steps.filter(step => oldSteps.has(step.id)).length - changed.length,
    inputs: listChangedPlanParts(before, after),
  }
}

export function arePlansEqual(planDifference: PlanDifference): boolean {
  return planDifference.from === planDifference.to
}

function compareSteps(oldStep: Step, newStep: Step): ChangedStep {
  const [oldMembers, newMembers] = [serializeMembers(oldStep), serializeMembers(newStep)]
  const changedFields = [...new Set([...oldMembers.keys(), ...newMembers.keys()])]
    .filter(name => oldMembers.get(name) !== newMembers.get(name))
    .sort()
  const [oldCommands, newCommands] = [oldStep.run.map(describeOp), newStep.run.map(describeOp)]
  return {
    step: newStep.id,
    members: changedFields,
    commands: {
      removed: oldCommands.filter(command => !newCommands.includes(command)),
      added: newCommands.filter(command => !oldCommands.includes(command)),
    },
  }
}

/** Formats an operation for comparison. A file's content is too long to show, so its digest is appended. */
function describeOp(op: Op): string {
  const text = showOp(op)
  return 'write' in op ? `${text} sha256:${digest([op.content]).slice(0, 12)}` : text
}

function serializeMembers(step: Step): ReadonlyMap<string, string> {
  return new Map(Object.entries(step).map(([name, value]) => [name, canonicalJson([value])]))
}

function listChangedPlanParts(before: Plan, after: Plan): readonly string[] {
  const serializeSharedStepOrder = (plan: Plan): string =>
    canonicalJson(plan.steps.map(step => step.id).filter(id => sharedIds.has(id)))
  const oldIds = new Set(before.steps.map(step => step.id))
  const sharedIds = new Set(after.steps.map(step => step.id).filter(id => oldIds.has(id)))
  return [
    ...(before.name === after.name ? [] : ['name']),
    ...(before.from.playbook === after.from.playbook ? [] : ['playbook']),
    ...(before.from.facts === after.from.facts ? [] : ['facts']),
    ...(canonicalJson(before.hosts) === canonicalJson(after.hosts) ? [] : ['hosts']),
    ...(canonicalJson(before.quorums) === canonicalJson(after.quorums) ? [] : ['quorums']),
    ...(serializeSharedStepOrder(before) === serializeSharedStepOrder(after) ? [] : ['order']),
  ]
}
