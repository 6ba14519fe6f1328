import type { Repair } from '../../diagnosis/remedies.ts'
import { type Finding, means } from '../../findings/finding.ts'
import { listStepsThatMayRun } from '../../plan/forecast.ts'
import type { HostName, Step } from '../../plan/step.ts'
import { findRecipeByName, doesRecipeFit } from '../../procedures/recover/recipes.ts'
import { isSetName } from '../../products/backupSets/backupSet.ts'
import { getEffects } from '../../products/stepEffects.ts'
import { isWaitOnlyStep } from '../../run/waitFor.ts'
import { describeRestoreSource } from '../backups/backups.ts'
import { findLossToRepairFirst } from '../observe/restorable.ts'
import type { Observation } from '../observe/observation.ts'
import type { StatusContext } from './observeCluster.ts'
import type { RestoreSource } from '../../procedures/restore/steps.ts'
import {
  buildBackupCommand,
  buildRecoverCommand,
  buildRestoreCommand,
  convergeCommand,
} from '../planning/commands.ts'
import { applyCommand, listErrors, planFor } from '../planning/planFor.ts'
import type { Command } from '../planning/command.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { lookOnConnection } from '../observe/look.ts'
import { listDrift } from './drift.ts'

/** The result of planning a repair command without running it. The command is worth recommending if it has work and no errors. */
export interface RepairForecast {
  readonly errors: readonly Finding[]
  readonly hasWork: boolean
  /** True if a pending step removes a member from the swarm, from DTR, or from a service under the playbook's `services:`. */
  readonly removesMember?: boolean
}

const WORTH_ADVISING: RepairForecast = { errors: [], hasWork: true }
export const NOT_WORTH_ADVISING: RepairForecast = { errors: [], hasWork: false }

/**
 * Plans a repair exactly as its command would, so that we never recommend a command that is then refused or has nothing to do.
 */
export async function forecastRepair(repair: Repair, context: StatusContext): Promise<RepairForecast> {
  const { playbook, observation, losses, record, connection, io } = context
  const { silent, isEditEntangled } = context.diagnosis
  const { topology } = playbook
  const { source } = findLossToRepairFirst(losses) ?? {}
  const isRestore = repair.verb === 'restore'
  // Advise the restore even though the backup's name is invalid. The restore's error tells the user how to rename the backup.
  if (isRestore && source?.set && !isSetName(source.name)) return WORTH_ADVISING
  const restoreSource =
    isRestore && topology.backup && source?.set && describeRestoreSource(topology.backup, source, source.set)
  const command = buildCommandOfRepair(repair, playbook, silent, restoreSource || undefined)
  if (!command) return isRestore || repair.verb === 'recover' ? NOT_WORTH_ADVISING : WORTH_ADVISING
  const recipe = repair.verb === 'recover' ? findRecipeByName(repair.recipe) : undefined
  const isUnfit =
    recipe && !doesRecipeFit(recipe, { topology, facts: observation.facts, lost: silent, record })
  if (isUnfit || (repair.verb === 'converge' && isEditEntangled)) return NOT_WORTH_ADVISING
  const version = {
    ...playbook,
    ...(repair.verb === 'apply' && repair.prune && { topology: { ...topology, prune: repair.prune } }),
    // Exclude no hosts for a restore or backup. These commands decide for themselves which unreachable hosts they can skip.
    without: command.optionalHosts ? silent : [],
  }
  const planned = await planFor(command, lookOnConnection(version, connection, io, observation))
  const { plan, facts, findings } = planned.hosts.observation
  // Planning has read more from the hosts, so check again whether the recovery procedure applies.
  if (recipe && !doesRecipeFit(recipe, { topology, facts, lost: silent })) return NOT_WORTH_ADVISING
  // Do not advise a backup that would cost the swarm its quorum. The missing manager must be repaired first.
  const costsQuorum =
    context.diagnosis.swarm !== 'healthy' && findings.some(finding => means(finding, 'backupCostsQuorum'))
  if (costsQuorum && repair.verb === 'backup create') return NOT_WORTH_ADVISING
  if (needsUnreachableHost(planned.hosts.observation)) return NOT_WORTH_ADVISING
  const errors = listErrors({ findings })
  const isPlainApply =
    planned.command.purpose === repair.verb &&
    (repair.verb === 'converge' || (repair.verb === 'apply' && !repair.prune))
  if (isPlainApply) return assessDrift(planned.hosts.observation, silent.length > 0)
  return { errors, hasWork: listStepsThatMayRun(plan, facts).length > 0 }
}

/** Returns the command whose plan performs a repair. Returns undefined for kinds of repair that have no plan. */
export function buildCommandOfRepair(
  repair: Repair,
  playbook: ValidPlaybook,
  lost: readonly HostName[],
  source?: RestoreSource,
): Command | undefined {
  if (repair.verb === 'converge') return convergeCommand
  if (repair.verb === 'apply') return { ...applyCommand, startsCluster: () => !repair.prune }
  if (repair.verb === 'backup create') return buildBackupCommand(playbook, 'foreseen', false)
  if (repair.verb === 'restore') {
    const only = repair.volumes && { only: { volumes: repair.volumes } }
    return (
      source && { ...buildRestoreCommand({ ...source, isStage: true, ...only }), sparesHealthyMembers: true }
    )
  }
  const recipe = repair.verb === 'recover' ? findRecipeByName(repair.recipe) : undefined
  return recipe && { ...buildRecoverCommand(recipe, lost), sparesHealthyMembers: true }
}

function needsUnreachableHost({ plan, refs: queries, unreachable }: Observation): boolean {
  return queries.some(({ host }) => unreachable.has(host) && !plan.without?.hosts.includes(host))
}

/** Decides whether an `apply` plan has real work. Only differences from the playbook count, not steps that run every time. */
function assessDrift(planned: Observation, isAnyHostSilent: boolean): RepairForecast {
  // Count steps with an unknown state as pending only if all hosts are reachable.
  const drift = listDrift(planned).filter(({ will }) => will === 'run' || !isAnyHostSilent)
  const dueSteps = planned.plan.steps.filter(({ id }) => drift.some(({ step }) => step === id))
  // Ignore steps that cannot repair anything. Saving a member's cluster id needs the member to be healthy already.
  // Waiting for tasks does not help while a host is unreachable.
  const isWork = (step: Step) => step.kind !== 'service.note' && !(isAnyHostSilent && isWaitOnlyStep(step))
  const hasWork = dueSteps.some(isWork)
  const onlyAwaitsTasks = hasWork && dueSteps.every(({ kind }) => kind === 'stack.wait')
  const obstacles = onlyAwaitsTasks ? planned.findings.filter(one => means(one, 'noPlace')) : []
  const errors = listErrors(planned)
  const removesMember = dueSteps.some(
    step => isRemovalOfMember(step) && drift.some(due => due.step === step.id && due.will === 'run'),
  )
  return { errors: errors.length > 0 ? errors : obstacles, hasWork, removesMember }
}

function isRemovalOfMember(step: Step): boolean {
  const { removes } = getEffects(step)
  return removes === 'node' || removes === 'replica' || step.kind === 'service.remove'
}
