import type { Product } from '../../compile/product.ts'
import type { Repair } from '../../diagnosis/remedies.ts'
import { type Finding, means } from '../../findings/finding.ts'
import { forecastPlan } from '../../plan/forecast.ts'
import type { HostName, Step } from '../../plan/step.ts'
import { productsForConverge } from '../../procedures/catalog/forConverge.ts'
import { productsForBackup } from '../../procedures/catalog/forBackup.ts'
import { products } from '../../procedures/catalog/products.ts'
import { findRecipeByName, doesRecipeFit } from '../../procedures/recover/recipes.ts'
import { productsForRestore } from '../../procedures/restore/products.ts'
import { isSetName } from '../../products/backupSets/backupSet.ts'
import { getEffects } from '../../products/stepEffects.ts'
import { isWaitOnlyStep } from '../../run/waitFor.ts'
import { listPendingSteps } from '../../views/overview.ts'
import { chooseRecipeToStartStoppedCluster } from '../../procedures/recover/startStoppedCluster.ts'
import { describeRestoreSource } from '../backups/backups.ts'
import { indexFactDefinitions } from '../observe/connect.ts'
import { excludeUnneededUnreachable, excludeHostsThatRestoreCanSpare } from '../observe/excludeHosts.ts'
import { type Purpose, guardPlan } from '../observe/readHosts.ts'
import { findLossToRepairFirst } from '../observe/restorable.ts'
import { type Observation, observeHosts } from '../observe/observation.ts'
import type { StatusContext } from './observeCluster.ts'
import { checkHealthyMembersStay } from '../../procedures/catalog/healthyMembers.ts'
import { listDrift } from './drift.ts'

/** The outcome of planning a command. It is worth typing if it has work and no errors. */
export interface RepairForecast {
  readonly errors: readonly Finding[]
  readonly hasWork: boolean
  /** True if a due step removes a member from the swarm, from DTR or from a declared service. */
  readonly removesMember?: boolean
}

export const NOT_WORTH_ADVISING: RepairForecast = { errors: [], hasWork: false }

/** Plans a repair as its command would, so that none is advised that is then refused or has nothing to do. Changes nothing. */
export async function forecastRepair(repair: Repair, context: StatusContext): Promise<RepairForecast> {
  const { playbook, observation, losses, record } = context
  const { topology } = playbook
  const { silent, isEditEntangled } = context.diagnosis
  switch (repair.verb) {
    case 'converge':
    case 'apply': {
      const isConverge = repair.verb === 'converge'
      if (isConverge && isEditEntangled) return NOT_WORTH_ADVISING
      if (!isConverge && repair.prune) {
        const pruningPlaybook = { ...playbook, topology: { ...topology, prune: repair.prune } }
        const pruning = { ...context, playbook: pruningPlaybook }
        return assessIfRepairHelps(await planRepair(pruning, products, 'apply', silent))
      }
      const starter = chooseRecipeToStartStoppedCluster({
        topology,
        facts: observation.facts,
        lost: silent,
        record,
      })
      if (starter)
        return assessIfRepairHelps(await planRepair(context, starter.products(silent), 'start', silent))
      const isPlanned = !isConverge && silent.length === 0
      const planners = isConverge ? productsForConverge : products
      const planned = isPlanned ? observation : await planRepair(context, planners, repair.verb, silent)
      // A step whose goal could not be read may be due, unless a silent host is the reason.
      const dueSteps = listDrift(planned).filter(({ will }) => will === 'run' || silent.length === 0)
      // Waiting does not bring back the tasks of a silent host, so it does not count as work.
      const isWait = ({ step }: (typeof dueSteps)[number]): boolean =>
        planned.plan.steps.some(candidate => candidate.id === step && isWaitOnlyStep(candidate))
      // A member's identity is noted only once that member is healthy.
      const isNote = ({ step }: (typeof dueSteps)[number]): boolean => step.startsWith('service.note')
      const hasWork = dueSteps.some(step => !isNote(step) && (silent.length === 0 || !isWait(step)))
      const breaches = isConverge ? checkHealthyMembersStay(planned.plan, planned.facts, topology) : []
      const { errors } = assessIfRepairHelps({ ...planned, findings: [...planned.findings, ...breaches] })
      const onlyAwaitsTasks = hasWork && dueSteps.every(({ step }) => step.startsWith('stack.wait@'))
      const obstacles = onlyAwaitsTasks ? planned.findings.filter(one => means(one, 'noPlace')) : []
      const removesMember = planned.plan.steps.some(
        step => isRemovalOfMember(step) && dueSteps.some(due => due.step === step.id && due.will === 'run'),
      )
      return { errors: errors.length > 0 ? errors : obstacles, hasWork, removesMember }
    }
    case 'recover': {
      const recipe = findRecipeByName(repair.recipe)
      if (!recipe || !doesRecipeFit(recipe, { topology, facts: observation.facts, lost: silent, record }))
        return NOT_WORTH_ADVISING
      const planned = await planRepair(context, recipe.products(silent), 'recover', silent)
      // The recipe's own queries may show that it does not fit.
      const fits = doesRecipeFit(recipe, { topology, facts: planned.facts, lost: silent })
      return fits ? assessIfRepairHelps(planned) : NOT_WORTH_ADVISING
    }
    case 'restore': {
      const { source } = findLossToRepairFirst(losses) ?? {}
      if (!topology.backup || !source?.set) return NOT_WORTH_ADVISING
      // The restore stays the advice, and itself asks for another name.
      if (!isSetName(source.name)) return { errors: [], hasWork: true }
      const only = repair.volumes && { volumes: repair.volumes }
      const restoreProducts = productsForRestore({
        ...describeRestoreSource(topology.backup, source, source.set),
        isStage: true,
        ...(only && { only }),
      })
      const planned = await planRepair(context, restoreProducts, 'restore')
      return assessIfRepairHelps(
        only ? excludeUnneededUnreachable(planned) : excludeHostsThatRestoreCanSpare(planned, topology),
      )
    }
    case 'backup create': {
      const playbookCopy = { file: playbook.file, sha256: playbook.digest }
      const hasRegistryLogin = false
      const backupProducts = productsForBackup('foreseen', { playbook: playbookCopy }, hasRegistryLogin)
      const planned = excludeUnneededUnreachable(await planRepair(context, backupProducts, 'backup'))
      // The missing manager comes first.
      const costsQuorum =
        context.diagnosis.swarm !== 'healthy' &&
        planned.findings.some(finding => means(finding, 'backupCostsQuorum'))
      return costsQuorum ? NOT_WORTH_ADVISING : assessIfRepairHelps(planned)
    }
    case 'replace':
    case 'stopReturned':
    case 'windUp':
    case 'backup fetch':
    case 'backup list':
    case 'explain':
    case 'plan':
      return { errors: [], hasWork: true }
  }
}

function isRemovalOfMember(step: Step): boolean {
  const { removes } = getEffects(step)
  return removes === 'node' || removes === 'replica' || step.kind === 'service.remove'
}

/** Makes another plan from the same observation. Only the queries that the observation lacks are sent. */
async function planRepair(
  { playbook, observation, connection, io }: StatusContext,
  involvedProducts: readonly Product[],
  purpose: Purpose,
  excludedHosts: readonly HostName[] = [],
): Promise<Observation> {
  const { topology, digest } = playbook
  const runtime = { ...connection.runtime, facts: indexFactDefinitions(involvedProducts) }
  const { sessions } = connection
  const reusingFacts = { without: excludedHosts, earlier: observation }
  const factsAndPlan = await observeHosts(topology, digest, involvedProducts, runtime, sessions, reusingFacts)
  return guardPlan(factsAndPlan, { ...playbook, without: excludedHosts }, purpose, connection, io)
}

function assessIfRepairHelps(plannedRepair: Observation): RepairForecast {
  const { plan, facts, findings, refs: queries, unreachable } = plannedRepair
  const excluded = plan.without?.hosts ?? []
  const needsUnreachableHost = queries.some(({ host }) => unreachable.has(host) && !excluded.includes(host))
  if (needsUnreachableHost) return NOT_WORTH_ADVISING
  return {
    errors: findings.filter(({ severity }) => severity === 'error'),
    hasWork: listPendingSteps({ plan, forecasts: forecastPlan(plan, facts) }).length > 0,
  }
}
