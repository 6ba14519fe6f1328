import { formatCommand, insertPlaybookPath } from '../../adapters/terminal/formatCommand.ts'
import type { Diagnosis } from '../../diagnosis/diagnosis.ts'
import type { RecipeName } from '../../diagnosis/recipeName.ts'
import { listRemedies, type Remedy, type Repair } from '../../diagnosis/remedies.ts'
import { type Finding, means } from '../../findings/finding.ts'
import type { AdvisedCommand } from '../../plan/advisedCommand.ts'
import { findApplicableRecoveryRecipes, findRecipeByName } from '../../procedures/recover/recipes.ts'
import type { Advice, ReportedFinding } from '../../views/status.ts'
import { adviseRollbackOfRelease } from './brokenRelease.ts'
import { foreseeRepair } from './foresee.ts'
import type { Look } from './look.ts'
import { adviseOnStoppedRun } from './unfinishedRun.ts'

export interface Counsel {
  /** Most urgent first. Empty if there is nothing to do. */
  readonly advice: readonly Advice[]
  /** True if a recipe is among the commands. */
  readonly isRecoveryDue: boolean
  /** The recipes that fit, and that are not known to have nothing to do. */
  readonly recipes: readonly RecipeName[]
  /** The errors with which repairs would be refused. */
  readonly refusals: readonly Finding[]
}

/**
 * Keeps those of the remedies for a look whose commands would be accepted and have something to do.
 * @param knownErrors errors about the look's facts, which speak against `apply` too
 */
export async function advise(look: Look, knownErrors: readonly ReportedFinding[]): Promise<Counsel> {
  const { playbook, facts } = look
  const ofApply = look.diagnosis.hasDrift ? await foreseeRepair({ verb: 'apply' }, look) : undefined
  const isBackupRequired =
    playbook.topology.backup !== undefined &&
    ofApply?.errors.length !== 0 &&
    ofApply?.errors.every(finding => means(finding, 'backupRequired')) === true
  const diagnosis: Diagnosis = { ...look.diagnosis, ...(isBackupRequired && { backup: 'required' }) }
  const kept: Remedy[] = []
  const advised: Repair[] = []
  const idle: Repair[] = []
  const refused: { readonly repair: Repair; readonly errors: readonly Finding[] }[] = []
  const tried = new Set<string>()
  for (const remedy of listRemedies(diagnosis)) {
    const repair = remedy.repair?.(diagnosis)
    if (repair) {
      if (tried.has(JSON.stringify(repair)) || advised.some(earlier => includesRepair(earlier, repair)))
        continue
      tried.add(JSON.stringify(repair))
      const { errors, hasWork } = (repair.verb === 'apply' && ofApply) || (await foreseeRepair(repair, look))
      if (errors.length > 0 && advised.length === 0) refused.push({ repair, errors })
      if (errors.length === 0) (hasWork ? advised : idle).push(repair)
      if (errors.length > 0 || !hasWork) continue
    }
    kept.push(remedy)
    if (remedy.isLast) break
  }
  // Behind a repair that works, no refusal matters yet. Before one, only that of `apply` or `restore` does.
  const refusals = refused.flatMap(({ repair: { verb }, errors }) =>
    advised.length === 0 || verb === 'apply' || verb === 'restore' ? errors : [],
  )
  // The errors of a cluster that is stopped or emptied say no more than that.
  const isCauseKnown = advised.length > 0 && (diagnosis.isAsleep || diagnosis.data.is !== 'intact')
  const errors = isCauseKnown ? [] : [...refusals, ...knownErrors]
  const resume =
    advised[0]?.verb === 'apply'
      ? await adviseOnStoppedRun({ ...look, ...look.connection }, look.io)
      : undefined
  const toAdvice = (remedy: Remedy): Advice =>
    resume && remedy.repair?.(diagnosis).verb === 'apply' ? resume : describeRemedy(remedy, diagnosis, look)
  const context = { topology: playbook.topology, facts, lost: diagnosis.silent }
  const fitting = findApplicableRecoveryRecipes(context, diagnosis).map(({ name }) => name)
  return {
    advice: [
      ...kept.filter(({ isHint }) => !isHint).map(toAdvice),
      ...errors
        .filter(({ code }, i) => errors.findIndex(error => error.code === code) === i)
        .map(error =>
          describeError(
            error,
            knownErrors.some(({ message }) => message === error.message),
          ),
        ),
      ...kept.filter(({ isHint }) => isHint).map(toAdvice),
    ],
    isRecoveryDue: advised.some(({ verb }) => verb === 'recover'),
    recipes: [
      ...fitting.filter(name => !idle.some(repair => repair.verb === 'recover' && repair.recipe === name)),
      ...(diagnosis.data.is === 'lost' && diagnosis.data.recipe ? [diagnosis.data.recipe] : []),
    ],
    refusals: [...new Map(refusals.map(error => [error.message, error])).values()],
  }
}

function describeRemedy(remedy: Remedy, diagnosis: Diagnosis, look: Look): Advice {
  const { file, without } = look.playbook
  const repair = remedy.repair?.(diagnosis)
  const rollback = repair?.verb === 'apply' ? adviseRollbackOfRelease(look) : undefined
  if (rollback) return { say: 'go back to the release before', next: [formatCommand(rollback)] }
  if (repair?.verb === 'apply' && look.survey.findings.some(finding => means(finding, 'releasedValue')))
    return {
      say: 'see what differs, and how to keep the released values, which a plain apply would take back',
      next: [formatCommand({ verb: 'plan', file, flags: { without: diagnosis.silent } })],
    }
  // Hosts that were named with `--without` have been given up already.
  const doubtful = diagnosis.silent.filter(host => !without.includes(host))
  return {
    say: insertPlaybookPath(remedy.say(diagnosis), file),
    next: repair ? toCommands(repair, diagnosis, file).map(formatCommand) : [],
    ...(remedy.givesUp && doubtful.length > 0 && { givesUp: doubtful }),
  }
}

/** @param isCause true if the error is among the causes, so that its message need not be repeated */
function describeError({ code, message, help }: ReportedFinding, isCause: boolean): Advice {
  const say = isCause
    ? (help ?? `read what ${code} means`)
    : [`runbook cannot repair it yet: ${message}`, help].filter(Boolean).join('; ')
  return { say, next: [formatCommand({ verb: 'explain', subject: code })] }
}

function includesRepair(whole: Repair, part: Repair): boolean {
  if (part.verb !== 'recover') return false
  if (whole.verb === 'apply') return part.recipe === 'power-cut' || part.recipe === 'lb-loss'
  return whole.verb === 'recover' && findRecipeByName(whole.recipe)?.includes?.includes(part.recipe) === true
}

function toCommands(
  repair: Repair,
  { silent: without, isAsleep }: Diagnosis,
  file: string,
): readonly AdvisedCommand[] {
  const { verb } = repair
  switch (repair.verb) {
    case 'apply':
      // A stopped cluster cannot show its plan yet.
      return (isAsleep ? [verb] : ['plan', verb]).map(verb => ({ verb, file, flags: { without } }))
    case 'recover':
      return [{ verb, subject: repair.recipe, file, flags: { without, 'dry-run': true } }]
    case 'restore':
      return [{ verb, file, flags: { set: repair.set, volume: repair.volumes } }]
    case 'explain':
      return [{ verb, subject: repair.code }]
    default:
      return [{ verb, file }]
  }
}
