import { formatCommand, insertPlaybookPath } from '../../adapters/terminal/formatCommand.ts'
import { type Edit, isAutomaticRepair } from '../../compile/repair.ts'
import type { Diagnosis } from '../../diagnosis/diagnosis.ts'
import type { RecipeName } from '../../diagnosis/recipeName.ts'
import {
  awaitHosts,
  awaitHostsForRestore,
  listRemedies,
  mustPullFirst,
  type Remedy,
  type Repair,
} from '../../diagnosis/remedies.ts'
import { type Finding, means } from '../../findings/finding.ts'
import type { AdvisedCommand } from '../../plan/advisedCommand.ts'
import { comesFromPlaybook } from '../../plan/only.ts'
import type { HostName } from '../../plan/step.ts'
import {
  adviseConstraintForWorkingNode,
  listVolumesOnHosts,
} from '../../procedures/apply/volumes/otherNode.ts'
import { findApplicableRecoveryRecipes, findRecipeByName } from '../../procedures/recover/recipes.ts'
import { groupBy } from '../../views/lists.ts'
import type { Advice, ReportedFinding } from '../../views/status.ts'
import { adviseRollbackOfRelease } from './brokenRelease.ts'
import { forecastRepair, NOT_WORTH_ADVISING, type RepairForecast } from './forecastRepair.ts'
import type { StatusContext } from './observeCluster.ts'
import { areReleasedValuesUnknown, hasUndecidedValues } from './releasedValues.ts'
import { adviseOnStoppedRun } from './unfinishedRun.ts'
import { listDrift } from './drift.ts'
import { keepWorkingMembers } from '../../diagnosis/machineRemedies.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { listWanted } from '../../diagnosis/nextMove.ts'
import { listSecretReferences } from '../../adapters/secrets/secrets.ts'

export interface AdviceContext extends StatusContext {
  /** True if clients can use the cluster, and no data is missing. */
  readonly isServed: boolean
  /** True if clients are served and all cluster members are healthy. */
  readonly isHealthy: boolean
  readonly isNothingInstalled: boolean
  readonly mayHaveLeftovers?: boolean
}

export interface ClusterAdvice {
  /** The advice, most urgent first. Empty if there is nothing to do. */
  readonly advice: readonly Advice[]
  /** The recovery procedures that could help the cluster in its current state. */
  readonly recipes: readonly RecipeName[]
  /** The errors that would block a repair if the user tried it. */
  readonly refusals: readonly Finding[]
}

/**
 * Returns the advice of `runbook status`. A command is recommended only if its plan would be accepted and has work to do.
 * @param knownErrors errors that were already found in the hosts' state, and that would also block `runbook apply`
 */
export async function adviseOnCluster(
  context: AdviceContext,
  knownErrors: readonly ReportedFinding[],
): Promise<ClusterAdvice> {
  const { playbook, facts } = context
  const { hasDrift, edit } = context.diagnosis
  const forecast = createCachedRepairForecaster(context)
  const isBackupRequired =
    playbook.topology.backup !== undefined &&
    context.diagnosis.backup !== 'badRepository' &&
    hasDrift &&
    lacksOnlyBackup(await forecast({ verb: edit ? 'converge' : 'apply' }))
  const diagnosis: Diagnosis = { ...context.diagnosis, ...(isBackupRequired && { backup: 'required' }) }
  const selection = await selectUsefulRemedies(diagnosis, forecast, context)
  const { remedies, usefulRepairs, idleRepairs, refusals } = selection
  const idleRestores = idleRepairs.filter(repair => repair.verb === 'restore')
  const postponed = idleRestores.flatMap(restore => awaitHostsForRestore(restore.set))
  const waits = postponed.filter(remedy => usefulRepairs.length === 0 && remedy.when(diagnosis))
  // If the cluster is stopped or has lost its data, most errors are just symptoms of that, so they are not shown.
  const isCauseKnown =
    usefulRepairs.length + waits.length > 0 && (diagnosis.isAsleep || diagnosis.data.is !== 'intact')
  const mustPersonAct =
    diagnosis.isStorageAway || mustPullFirst(diagnosis) || keepWorkingMembers.when(diagnosis)
  const errors = isCauseKnown || mustPersonAct ? [] : [...refusals, ...knownErrors, ...context.unchecked]
  const mayResumeCarryOutEdit = edit || (diagnosis.mayStepsBeEdited && usefulRepairs[0]?.verb === 'converge')
  const resumeAdvice =
    isApplyOrConverge(usefulRepairs[0]) && !mayResumeCarryOutEdit
      ? await adviseOnStoppedRun({ ...context, ...context.connection }, context.io)
      : undefined
  const isConvergeDue = usefulRepairs.some(({ verb }) => verb === 'converge')
  const mustRemoveMember = isConvergeDue && (await forecast({ verb: 'converge' })).removesMember === true
  const toAdvice = (remedy: Remedy): Advice =>
    resumeAdvice && isApplyOrConverge(remedy.repair?.(diagnosis))
      ? resumeAdvice
      : describeRemedy(remedy, { ...diagnosis, mustRemoveMember }, context)
  const recoveryContext = {
    topology: playbook.topology,
    facts,
    lost: diagnosis.silent,
    record: context.record,
  }
  const fittingRecipes = findApplicableRecoveryRecipes(recoveryContext, diagnosis).map(({ name }) => name)
  const isKnown = (error: ReportedFinding): boolean =>
    [...knownErrors, ...context.unchecked].some(({ message }) => message === error.message)
  const urgent = remedies.filter(one => !one.isHint).map(one => (one === awaitHosts && waits[0]) || one)
  const hints = remedies.filter(remedy => remedy.isHint)
  const firstErrorOfEachCode = groupBy(errors, error => error.code).map(([first]) => first)
  const idleRecipes = idleRepairs.filter(repair => repair.verb === 'recover').map(repair => repair.recipe)
  const recipes = fittingRecipes.filter(name => !idleRecipes.includes(name))
  if (diagnosis.data.is === 'lost' && diagnosis.data.recipe) recipes.push(diagnosis.data.recipe)
  const advice = [
    ...[...new Set([...urgent, ...waits])].map(toAdvice),
    ...firstErrorOfEachCode.map(error => adviseOnError(error, isKnown(error))),
    ...hints.map(toAdvice),
  ]
  const needsEditToRepair = edit && !context.isHealthy && advice.length === 0
  return {
    advice: needsEditToRepair ? [adviseOnEditThatRepairNeeds(edit, playbook, diagnosis)] : advice,
    recipes,
    refusals: [...new Map(refusals.map(error => [error.message, error])).values()],
  }
}

const offerCommands = (commands: readonly AdvisedCommand[]): Pick<Advice, 'next' | 'showsPlan'> => ({
  next: commands.map(formatCommand),
  ...(commands[0]?.verb === 'plan' && { showsPlan: true }),
})

const isApplyOrConverge = (repair: Repair | undefined): boolean =>
  repair?.verb === 'apply' || repair?.verb === 'converge'

/**
 * Returns a cached function that plans a repair command, to see whether it is worth recommending.
 * `apply` is never recommended while the playbook has pending edits, and a healthy cluster needs no `converge`.
 */
function createCachedRepairForecaster(context: AdviceContext) {
  const { isNothingInstalled, diagnosis } = context
  const hasPendingEdit = diagnosis.edit !== undefined
  // A cluster that looks healthy still needs a repair if replaced machines remain to be removed.
  // The sign is that the repair's plan has work to do, while `runbook apply` would at most delete those machines' marker files.
  const markerDeletions = context.observation.plan.steps.filter(({ kind }) => kind === 'registry.forget')
  const deletesMarker = ({ step }: { step: string }) => markerDeletions.some(({ id }) => id === step)
  const hasOnlyRemovalsLeft = !hasPendingEdit && diagnosis.hasDrift && context.drift.every(deletesMarker)
  const isHealthy = context.isHealthy && !context.mayHaveLeftovers && !hasOnlyRemovalsLeft
  const forecasts = new Map<string, Promise<RepairForecast>>()
  return (repair: Repair): Promise<RepairForecast> => {
    const wouldRollOutPendingEdit = repair.verb === 'apply' && hasPendingEdit && !isNothingInstalled
    const hasNoDamageToRepair = repair.verb === 'converge' && (isHealthy || isNothingInstalled)
    if (wouldRollOutPendingEdit || hasNoDamageToRepair) return Promise.resolve(NOT_WORTH_ADVISING)
    return forecasts.getOrInsertComputed(JSON.stringify(repair), () => forecastRepair(repair, context))
  }
}

function adviseOnEditThatRepairNeeds(
  { is: editState, keys }: Edit,
  { file, topology }: ValidPlaybook,
  { groups }: Diagnosis,
): Advice {
  if (editState === 'older checkout') return { say: 'update the checkout, and check again', next: [] }
  const planCommand = offerCommands([{ verb: 'plan', file }])
  const withOtherSecret = keys.includes('registry.secret') ? listWanted(groups.registry, 'outdated') : []
  if (withOtherSecret.length > 0) {
    const [secret] = listSecretReferences(topology.registry?.secret)
    const say = `${secret} has a different value here than on ${withOtherSecret.join(', ')}. Set the current value, and repair again. If the new value is intended, see what it changes`
    return { say: `the secret ${say}`, ...planCommand }
  }
  const isOnNoHostYet = editState === 'waiting'
  const revertOrReview = 'Revert it and check again, or see what it changes'
  const say = `the cluster cannot be repaired without applying the playbook edit. ${isOnNoHostYet ? revertOrReview : 'See what it changes'}`
  return { say, ...planCommand }
}

function lacksOnlyBackup({ errors }: RepairForecast): boolean {
  return errors.length > 0 && errors.every(finding => means(finding, 'backupRequired'))
}

/**
 * Goes through the possible fixes for the diagnosis, and plans each. Drops the fixes that would be refused or would do nothing.
 */
async function selectUsefulRemedies(
  diagnosis: Diagnosis,
  forecast: (repair: Repair) => Promise<RepairForecast>,
  context: StatusContext,
) {
  const remedies: Remedy[] = []
  const usefulRepairs: Repair[] = []
  const idleRepairs: Repair[] = []
  const refusedRepairs: { readonly repair: Repair; readonly errors: readonly Finding[] }[] = []
  const triedKeys = new Set<string>()
  for (const remedy of listRemedies(diagnosis)) {
    const repair = remedy.repair?.(diagnosis)
    if (repair) {
      const key = JSON.stringify(repair)
      if (triedKeys.has(key) || usefulRepairs.some(earlier => doesRepairCoverOther(earlier, repair))) continue
      triedKeys.add(key)
      // Skip a fix that could redeploy the stacks with wrong variable values, which are unknown while the cluster is stopped.
      // The next fix in the list starts the cluster without deploying anything.
      if (isApplyOrConverge(repair) && diagnosis.isAsleep && areReleasedValuesUnknown(context)) continue
      const { errors, hasWork } = await forecast(repair)
      if (errors.length > 0 && usefulRepairs.length === 0) refusedRepairs.push({ repair, errors })
      if (errors.length === 0) (hasWork ? usefulRepairs : idleRepairs).push(repair)
      if (errors.length > 0 || !hasWork) continue
    }
    if (repair || !remedies.some(earlier => earlier.say === remedy.say)) remedies.push(remedy)
    // Stop here, because the later fixes in the list would replace cluster members that may still come back.
    if (remedy.isLast || remedy.alsoGivesUp?.(diagnosis).length) break
  }
  // Once some repair can run, hide the errors that block other repairs.
  // Errors that block `apply`, `converge` or `restore` still show.
  const matters = (repair: Repair) =>
    usefulRepairs.length === 0 || isApplyOrConverge(repair) || repair.verb === 'restore'
  const refusals = refusedRepairs.filter(({ repair }) => matters(repair)).flatMap(({ errors }) => errors)
  return { remedies, usefulRepairs, idleRepairs, refusals }
}

function describeRemedy(remedy: Remedy, diagnosis: Diagnosis, context: AdviceContext): Advice {
  const { file, without } = context.playbook
  const repair = remedy.repair?.(diagnosis)
  const rollback = isApplyOrConverge(repair) ? adviseRollbackOfRelease(context) : undefined
  if (rollback) return rollback
  const isUndecided = hasUndecidedValues(context)
  if (repair?.verb === 'apply' && isUndecided)
    return {
      say: "see what differs, and choose between the deployed values and the playbook's values",
      ...offerCommands([{ verb: 'plan', file, flags: { without: diagnosis.silent } }]),
    }
  // Advise reviewing the plan first if a user-defined step is pending.
  // We cannot tell whether the host has drifted or the playbook was edited.
  const mayBeEdit = diagnosis.mayStepsBeEdited === true && !context.isNothingInstalled
  const mustReviewFirst = (prunes: boolean | undefined): boolean =>
    mayBeEdit || (!prunes && (context.isHealthy || isCustomStepDueInService(context)))
  if (repair?.verb === 'apply' && mustReviewFirst(repair.prune))
    return {
      say: repair.prune ? remedy.say(diagnosis) : 'see how the hosts differ from the playbook',
      ...offerCommands([{ verb: 'plan', file, flags: { without: diagnosis.silent, prune: repair.prune } }]),
    }
  // List the hosts that this fix would declare lost. Omit hosts that the user has already excluded with `--without`.
  const hostsAtStake =
    repair?.verb === 'replace'
      ? repair.hosts
      : [...diagnosis.silent, ...(remedy.alsoGivesUp?.(diagnosis) ?? [])]
  const hostsToGiveUp = hostsAtStake.filter(host => !without.includes(host))
  const ofVolumes =
    remedy.givesUp && repair?.verb !== 'restore' ? adviseOnFirstVolumeOfLostHosts(hostsToGiveUp, context) : []
  const heading = insertPlaybookPath([remedy.say(diagnosis), ...ofVolumes].join('. '), file)
  const aside = remedy.aside?.(diagnosis)
  return {
    ...(aside ? { say: `${heading}. ${aside}`, heading } : { say: heading }),
    ...(remedy.canRunMeanwhile && { canRunMeanwhile: true }),
    ...offerCommands(repair ? listCommandsOfRepair(repair, diagnosis, file, isUndecided) : []),
    ...(repair && { repair }),
    ...(repair && isAutomaticRepair(repair) && { isRepair: true }),
    ...(remedy.givesUp && hostsToGiveUp.length > 0 && { givesUp: hostsToGiveUp }),
  }
}

function isCustomStepDueInService({ isServed, isNothingInstalled, observation }: AdviceContext): boolean {
  const dueIds = listDrift(observation).map(({ step }) => step)
  const customSteps = observation.plan.steps.filter(comesFromPlaybook)
  const isClusterInService = isServed && !isNothingInstalled
  return isClusterInService && customSteps.some(step => dueIds.includes(step.id))
}

/**
 * Returns sentences that warn about the volumes on hosts that would be declared lost, and say how to recover the first volume.
 */
function adviseOnFirstVolumeOfLostHosts(
  hosts: readonly HostName[],
  context: StatusContext,
): readonly string[] {
  const { playbook, facts, diagnosis } = context
  const [first, ...others] = listVolumesOnHosts(playbook.topology, facts, hosts)
  if (!first) return []
  const andOthers = others.length > 0 ? ` (and ${others.length} more)` : ''
  const locationSentence = `Volume ${first.volume.name} is on ${first.host}${andOthers}`
  const { data } = diagnosis
  const volumesInBackup = data.is === 'lost' && 'set' in data.wayBack ? data.wayBack.volumes : undefined
  const isBackedUp = volumesInBackup?.includes(first.volume.name)
  if (!isBackedUp) return [`${locationSentence}, so keep that disk`]
  const howToMoveVolume = adviseConstraintForWorkingNode(playbook.topology, facts, first.volume)
  return [
    locationSentence,
    ...(howToMoveVolume ? [`To get it back, ${howToMoveVolume}`] : []),
    'Its data then comes from the backup',
  ]
}

/** Advises running `runbook explain` for an error. Omits the error's message if the status output already lists it as a cause. */
function adviseOnError({ code, message, help }: ReportedFinding, isAlreadyShownAsCause: boolean): Advice {
  const next = [formatCommand({ verb: 'explain', subject: code })]
  if (isAlreadyShownAsCause) return { say: help ?? `read what ${code} means`, next }
  const task = `fix the error that blocks the repair: ${message}`
  return { say: help ? `${task}; ${help}` : task, next }
}

function doesRepairCoverOther(first: Repair, other: Repair): boolean {
  if (other.verb === 'recover' && first.verb === 'recover')
    return findRecipeByName(first.recipe)?.includes?.includes(other.recipe) === true
  if (other.verb === 'recover')
    return isApplyOrConverge(first) && findRecipeByName(other.recipe)?.isPartOfConverge === true
  const setsUpWhatIsMissing = first.verb === 'converge'
  const isApplyThatRemovesNothing = other.verb === 'apply' && !other.prune
  return setsUpWhatIsMissing && isApplyThatRemovesNothing
}

function listCommandsOfRepair(
  repair: Repair,
  { silent: without, isAsleep, edit, mayStepsBeEdited }: Diagnosis,
  file: string,
  hasUndecidedValue: boolean,
): readonly AdvisedCommand[] {
  const { verb } = repair
  switch (repair.verb) {
    case 'converge':
    case 'apply': {
      if (verb === 'converge' && (edit || mayStepsBeEdited || hasUndecidedValue))
        return [{ verb: 'repair', file }]
      const flags = { without, prune: repair.verb === 'apply' && repair.prune }
      // No full plan can be shown until the stopped cluster has been started, so do not suggest `runbook plan` first.
      const verbs = isAsleep ? ['apply'] : ['plan', 'apply']
      return verbs.map(verb => ({ verb, file, flags }))
    }
    case 'recover':
      return [{ verb, subject: repair.recipe, file, flags: { without, 'dry-run': true } }]
    case 'restore':
      return [{ verb, file, flags: { backup: repair.set, volume: repair.volumes } }]
    case 'replace':
    case 'stopReturned':
      return [{ verb: 'repair', file }]
    case 'explain':
      return [{ verb, subject: repair.code }]
    default:
      return [{ verb, file }]
  }
}
