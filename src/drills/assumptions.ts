// Simulated hosts cannot run the user's own commands. A simulated drill assumes their effects, and records each assumption.
import { createBareSimulation } from '../os/bareHost.ts'
import { scriptCommand } from '../os/scriptCall.ts'
import { joinFirstNames } from '../plan/collections.ts'
import type { Drill, Phase } from '../plan/drill.ts'
import { comesFromPlaybook } from '../plan/only.ts'
import type { Step } from '../plan/step.ts'
import { READ_OUTPUT_SCRIPT_NAME } from '../plan/wrapped.ts'
import type { Topology } from '../playbook/topology.ts'
import { simulators } from '../procedures/catalog/simulators.ts'
import { ASSUMED_REPAIR_SCRIPT_NAME } from '../procedures/faults/scripts.ts'
import { LATER_FACT } from '../steps/language/data.ts'
import { simulateCustomCommands } from '../workflow/plans/customCommands.ts'
import type { PhasePlan } from './engine/context.ts'

const MAX_NAMED_STEPS = 5

const listFaults = (phases: readonly Phase[]) =>
  phases.flatMap(phase => (phase.kind === 'fault' ? phase.faults : []))

/**
 * Explains why a simulation cannot predict how the drill's faults affect clients. Returns undefined if the effect is predictable.
 */
export function explainWhyEffectIsUnknown(
  { phases, canaries }: Drill,
  topology: Topology,
): string | undefined {
  const faults = listFaults(phases)
  const assumption = 'so the drill assumes that the fault is detected, and that the recovery repairs it'
  if (faults.some(fault => fault.do === 'command'))
    return `simulated hosts do not run the command of a fault, ${assumption}`
  const isServedByCustomSteps = canaries.url !== undefined && topology.steps && !topology.stacks
  if (faults.length === 0 || !isServedByCustomSteps) return undefined
  return `simulated hosts cannot predict how a fault affects ${canaries.url}, ${assumption}`
}

/**
 * True if `phase` is a built-in recovery that would have nothing to fix in a simulation. That happens when all earlier faults are
 * user-written commands, which simulated hosts do not run.
 */
export function wouldFindNothingBroken(phase: Phase, { phases }: Drill): boolean {
  if (!('recipe' in phase) || phase.procedure || phase.recipe === 'apply') return false
  const faults = listFaults(phases.slice(0, phases.indexOf(phase)))
  return faults.length > 0 && faults.every(fault => fault.do === 'command')
}

/**
 * Replaces the steps that run user commands with stubs that succeed, because simulated hosts cannot run such commands.
 * Steps that read the output of those commands are replaced too.
 * - In a recovery playbook, we assume that the commands repair the faults.
 * - In the cluster's own playbook, we assume that the steps' postconditions already hold.
 */
export function withAssumedSteps(planned: PhasePlan, phase: Phase, topology: Topology): PhasePlan {
  const { plan } = planned
  if (!plan.steps.some(comesFromPlaybook)) return planned
  const isProcedure = 'recipe' in phase && phase.procedure !== undefined
  // In a recovery playbook, replace all commands.
  // Even a simple `test -e` may depend on an earlier command that was not simulated.
  const unknownIds = new Set(
    isProcedure
      ? plan.steps
          .filter(({ kind }) => ['step.command', 'step.http', 'step.waitFor'].includes(kind))
          .map(({ id }) => id)
      : simulateCustomCommands(plan, simulators, createBareSimulation(topology)).taken,
  )
  const readsOutput = (value: unknown): boolean =>
    unknownIds.size > 0 &&
    [READ_OUTPUT_SCRIPT_NAME, LATER_FACT].some(name => JSON.stringify(value).includes(name))
  const assumed = new Set(
    plan.steps.filter(step => comesFromPlaybook(step) && (unknownIds.has(step.id) || readsOutput(step))),
  )
  if (assumed.size === 0) return planned
  const repairs = (step: Step): boolean => isProcedure && ['step.command', 'step.http'].includes(step.kind)
  const replace = (step: Step): Step => {
    const { onlyFor, loop: _runsOnce, ...rest } = step
    const exec = repairs(step) ? scriptCommand(':', ASSUMED_REPAIR_SCRIPT_NAME, []) : { argv: ['true'] }
    const isDone = !isProcedure && step.goal.length > 0
    const run = isDone ? [] : [{ exec, timeoutSeconds: 30 }]
    const condition = onlyFor && !readsOutput(onlyFor) && { onlyFor }
    return { ...rest, ...condition, requires: [], goal: [], run, ...(!isDone && { opaque: true }) }
  }
  const titles = joinFirstNames(
    [...assumed].map(({ title }) => `'${title}'`),
    MAX_NAMED_STEPS,
  )
  const isRepairAssumed = assumed.values().some(repairs)
  const effect = isRepairAssumed ? 'succeed, and to repair what the faults broke' : 'succeed'
  return {
    ...planned,
    plan: { ...plan, steps: plan.steps.map(step => (assumed.has(step) ? replace(step) : step)) },
    assumption: {
      kind: 'caveat',
      detail: `simulated hosts do not run these steps of the phase '${phase.id}', which are assumed to ${effect}: ${titles}`,
      ...(isRepairAssumed && { voidsFigures: true }),
    },
  }
}
