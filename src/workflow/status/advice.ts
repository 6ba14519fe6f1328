import { formatCommand, insertPlaybookPath } from '../../adapters/terminal/formatCommand.ts'
import type { Diagnosis } from '../../diagnosis/diagnosis.ts'
import type { RecipeName } from '../../diagnosis/recipeName.ts'
import { awaitHostsForRestore, listRemedies, type Remedy, type Repair } from '../../diagnosis/remedies.ts'
import { type Finding, means } from '../../findings/finding.ts'
import type { AdvisedCommand } from '../../plan/advisedCommand.ts'
import type { HostName } from '../../plan/step.ts'
import { adviseOtherNode, listVolumesOnHosts } from '../../procedures/apply/volumes/otherNode.ts'
import { findApplicableRecoveryRecipes, findRecipeByName } from '../../procedures/recover/recipes.ts'
import { groupBy } from '../../views/lists.ts'
import type { Advice, ReportedFinding } from '../../views/status.ts'
import { adviseRollbackOfRelease } from './brokenRelease.ts'
import { forecastRepair, type RepairForecast } from './forecastRepair.ts'
import type { StatusContext } from './observeCluster.ts'
import { listSetFlagsThatKeepReleases, mayApplyUndoRelease } from './releasedValues.ts'
import { adviseOnStoppedRun } from './unfinishedRun.ts'

export interface ClusterAdvice {
  /** The advice, most urgent first. Empty if there is nothing to do. */
  readonly advice: readonly Advice[]
  /** The repairs that change hosts, are accepted and have work. */
  readonly repairs: readonly Repair[]
  /** The recipes that fit, and that are not known to have nothing to do. */
  readonly recipes: readonly RecipeName[]
  /** The errors with which repairs would be refused. */
  readonly refusals: readonly Finding[]
}

/**
 * Advises the remedies whose commands would be accepted and have something to do.
 * @param knownErrors errors about the observation's facts, which speak against `apply` too
 */
export async function adviseOnCluster(
  statusContext: StatusContext,
  knownErrors: readonly ReportedFinding[],
): Promise<ClusterAdvice> {
  const { playbook, facts } = statusContext
  const applyForecast = statusContext.diagnosis.hasDrift
    ? await forecastRepair({ verb: 'apply' }, statusContext)
    : undefined
  const isBackupRequired = playbook.topology.backup !== undefined && lacksOnlyBackup(applyForecast)
  const diagnosis: Diagnosis = { ...statusContext.diagnosis, ...(isBackupRequired && { backup: 'required' }) }
  const { remedies, usefulRepairs, idleRepairs, refusals } = await tryRemedies(
    diagnosis,
    applyForecast,
    statusContext,
  )
  const idleRestores = idleRepairs.filter(repair => repair.verb === 'restore')
  const postponed = idleRestores.flatMap(restore => awaitHostsForRestore(restore.set))
  const waits = postponed.filter(remedy => usefulRepairs.length === 0 && remedy.when(diagnosis))
  // The errors of a cluster that is stopped or emptied only repeat that it is.
  const isCauseKnown =
    usefulRepairs.length + waits.length > 0 && (diagnosis.isAsleep || diagnosis.data.is !== 'intact')
  const errors = isCauseKnown ? [] : [...refusals, ...knownErrors]
  const resumeAdvice =
    usefulRepairs[0]?.verb === 'apply'
      ? await adviseOnStoppedRun({ ...statusContext, ...statusContext.connection }, statusContext.io)
      : undefined
  const toAdvice = (remedy: Remedy): Advice =>
    resumeAdvice && remedy.repair?.(diagnosis).verb === 'apply'
      ? resumeAdvice
      : describeRemedy(remedy, diagnosis, statusContext)
  const context = { topology: playbook.topology, facts, lost: diagnosis.silent }
  const fittingRecipes = findApplicableRecoveryRecipes(context, diagnosis).map(({ name }) => name)
  const isKnown = (error: ReportedFinding): boolean =>
    knownErrors.some(({ message }) => message === error.message)
  const urgent = remedies.filter(remedy => !remedy.isHint)
  const hints = remedies.filter(remedy => remedy.isHint)
  const firstErrorOfEachCode = groupBy(errors, error => error.code).map(([first]) => first)
  const idleRecipes = idleRepairs.filter(repair => repair.verb === 'recover').map(repair => repair.recipe)
  const recipes = fittingRecipes.filter(name => !idleRecipes.includes(name))
  if (diagnosis.data.is === 'lost' && diagnosis.data.recipe) recipes.push(diagnosis.data.recipe)
  return {
    advice: [
      ...[...urgent, ...waits].map(toAdvice),
      ...firstErrorOfEachCode.map(error => describeError(error, isKnown(error))),
      ...hints.map(toAdvice),
    ],
    repairs: usefulRepairs.filter(({ verb }) => verb !== 'explain' && verb !== 'backup list'),
    recipes,
    refusals: [...new Map(refusals.map(error => [error.message, error])).values()],
  }
}

function lacksOnlyBackup(forecast: RepairForecast | undefined): boolean {
  const errors = forecast?.errors ?? []
  return errors.length > 0 && errors.every(finding => means(finding, 'backupRequired'))
}

/** Plans the repair of each remedy, and drops the remedies whose repair would be refused or has nothing to do. */
async function tryRemedies(
  diagnosis: Diagnosis,
  applyForecast: RepairForecast | undefined,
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
      if (triedKeys.has(key) || usefulRepairs.some(earlier => includesRepair(earlier, repair))) continue
      triedKeys.add(key)
      // The next remedy starts the cluster too, and deploys nothing.
      if (repair.verb === 'apply' && diagnosis.isAsleep && mayApplyUndoRelease(context)) continue
      const { errors, hasWork } =
        (repair.verb === 'apply' && !repair.prune && applyForecast) || (await forecastRepair(repair, context))
      if (errors.length > 0 && usefulRepairs.length === 0) refusedRepairs.push({ repair, errors })
      if (errors.length === 0) (hasWork ? usefulRepairs : idleRepairs).push(repair)
      if (errors.length > 0 || !hasWork) continue
    }
    remedies.push(remedy)
    if (remedy.isLast) break
  }
  // A refusal after a useful repair does not matter yet. A refusal before one matters only for `apply` and `restore`.
  const matters = ({ verb }: Repair) => usefulRepairs.length === 0 || verb === 'apply' || verb === 'restore'
  const refusals = refusedRepairs.filter(({ repair }) => matters(repair)).flatMap(({ errors }) => errors)
  return { remedies, usefulRepairs, idleRepairs, refusals }
}

function describeRemedy(remedy: Remedy, diagnosis: Diagnosis, context: StatusContext): Advice {
  const { file, without } = context.playbook
  const repair = remedy.repair?.(diagnosis)
  const rollback = repair?.verb === 'apply' ? adviseRollbackOfRelease(context) : undefined
  if (rollback) return rollback
  const assignments = listSetFlagsThatKeepReleases(context)
  if (repair?.verb === 'apply' && !assignments)
    return {
      say: 'see what differs, and how to keep the released values, which a plain apply would take back',
      next: [formatCommand({ verb: 'plan', file, flags: { without: diagnosis.silent } })],
    }
  // Hosts that were named with `--without` have been given up already.
  const hostsToGiveUp = diagnosis.silent.filter(host => !without.includes(host))
  const ofVolumes =
    remedy.givesUp && repair?.verb !== 'restore' ? adviseOnFirstVolumeOfLostHosts(hostsToGiveUp, context) : []
  return {
    say: insertPlaybookPath([remedy.say(diagnosis), ...ofVolumes].join('. '), file),
    next: repair ? toCommands(repair, diagnosis, file, assignments).map(formatCommand) : [],
    ...(remedy.givesUp && hostsToGiveUp.length > 0 && { givesUp: hostsToGiveUp }),
  }
}

/** Returns sentences on the volumes that go with these hosts, and on the way back to the data of the first. */
function adviseOnFirstVolumeOfLostHosts(
  hosts: readonly HostName[],
  context: StatusContext,
): readonly string[] {
  const { playbook, facts, diagnosis } = context
  const [first, ...others] = listVolumesOnHosts(playbook.topology, facts, hosts)
  if (!first) return []
  const andOthers = others.length > 0 ? ` (and ${others.length} more)` : ''
  const locationSentence = `Volume ${first.volume.name} lies on ${first.host}${andOthers}`
  const { data } = diagnosis
  const volumesInBackup = data.is === 'lost' && 'set' in data.wayBack ? data.wayBack.volumes : undefined
  const isBackedUp = volumesInBackup?.includes(first.volume.name)
  if (!isBackedUp) return [`${locationSentence}, so keep that disk`]
  const howToMoveVolume = adviseOtherNode(playbook.topology, facts, first.volume)
  return [
    locationSentence,
    ...(howToMoveVolume ? [`To get it back, ${howToMoveVolume}`] : []),
    'Status then names the backup to restore',
  ]
}

/** @param isCause true if the error is among the causes, so that its message need not be repeated */
function describeError({ code, message, help }: ReportedFinding, isCause: boolean): Advice {
  const next = [formatCommand({ verb: 'explain', subject: code })]
  if (isCause) return { say: help ?? `read what ${code} means`, next }
  const task = `clear what blocks the repair: ${message}`
  return { say: help ? `${task}; ${help}` : task, next }
}

const RECIPES_COVERED_BY_APPLY = ['power-cut', 'lb-loss', 'worker-loss']

function includesRepair(whole: Repair, part: Repair): boolean {
  if (part.verb !== 'recover') return false
  if (whole.verb === 'apply') return RECIPES_COVERED_BY_APPLY.includes(part.recipe)
  if (whole.verb !== 'recover') return false
  const coveredRecipes = findRecipeByName(whole.recipe)?.includes ?? []
  return coveredRecipes.includes(part.recipe)
}

function toCommands(
  repair: Repair,
  { silent: without, isAsleep }: Diagnosis,
  file: string,
  assignments: readonly string[] = [],
): readonly AdvisedCommand[] {
  const { verb } = repair
  switch (repair.verb) {
    case 'apply':
      // A stopped cluster cannot show its plan yet.
      return (isAsleep ? [verb] : ['plan', verb]).map(verb => ({
        verb,
        file,
        assignments,
        flags: { without, prune: repair.prune },
      }))
    case 'recover':
      return [{ verb, subject: repair.recipe, file, flags: { without, 'dry-run': true } }]
    case 'restore':
      return [{ verb, file, assignments, flags: { backup: repair.set, volume: repair.volumes } }]
    case 'explain':
      return [{ verb, subject: repair.code }]
    default:
      return [{ verb, file }]
  }
}
