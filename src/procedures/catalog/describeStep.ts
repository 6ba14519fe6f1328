import type { StepDescriber } from '../../plan/kind.ts'
import type { KindName } from '../../plan/names.gen.ts'
import { comesFromPlaybook } from '../../plan/only.ts'
import type { Command, Step } from '../../plan/step.ts'
import { unwrapExternalBalancerCommand } from '../../products/balancer/facts.ts'
import { listProbedUserCommands } from '../../products/customServices/facts.ts'
import { listFactCommands } from '../../steps/language/factCommands.ts'
import { describeGoal, listPlaybookStepCommands } from '../customSteps/describe.ts'
import { products } from './products.ts'
import { summarizePlan } from './summarizePlan.ts'
import { isRemoval } from '../../products/stepEffects.ts'

const docsByKind = new Map(products.flatMap(product => product.kinds).map(doc => [doc.kind, doc]))

const SNAPSHOT_KINDS: readonly KindName[] = ['backup.snapshot', 'restore.snapshot']
/**
 * Built-in step kinds for which the plan also prints the desired state, because their title omits details such as mount options.
 */
const KINDS_WITH_VISIBLE_GOAL: readonly KindName[] = ['registry.mount']

export const stepDescriber: StepDescriber = {
  interruption(step) {
    const { kind, risk, interrupts, inferredRisk } = step
    if (risk === 'irreversible' && interrupts && !inferredRisk && !comesFromPlaybook(step))
      return interrupts.join('; ')
    if (kind === 'backup.swarm' && interrupts) return interrupts.join('; ')
    const doc = docsByKind.get(kind)
    return doc?.interrupts ?? (risk === 'none' ? undefined : doc?.mayInterrupt)
  },
  isPermanent: ({ kind }) => docsByKind.get(kind)?.permanent === true,
  isRemoval,
  removesMember: ({ kind }) => /^(dtr\.remove|ucp\.sweep|(ucp|swarm)\.(leave|strike|strikeLeft))$/.test(kind),
  summarize: summarizePlan,
  playbookCommands: step =>
    comesFromPlaybook(step)
      ? listPlaybookStepCommands(step)
      : listUserCommandsInsideBuiltInStep(step).map(command => ({ label: '$', command })),
  factCommands: (plan, facts) => [...listFactCommands(plan, facts), ...listProbedUserCommands(facts)],
  goalLines: (step, facts, diffed) =>
    comesFromPlaybook(step) || KINDS_WITH_VISIBLE_GOAL.includes(step.kind)
      ? describeGoal(step, facts, diffed)
      : [],
}

export const printsResult = ({ kind }: Step): boolean => docsByKind.get(kind)?.printsResult === true

function listUserCommandsInsideBuiltInStep({ kind, run }: Step): readonly Command[] {
  const commands = run.flatMap(op => ('exec' in op ? [op.exec] : []))
  const startsWithUserSnapshotCommand = SNAPSHOT_KINDS.includes(kind)
  if (startsWithUserSnapshotCommand) return commands.slice(0, 1)
  return commands.flatMap(command => unwrapExternalBalancerCommand(command) ?? [])
}
