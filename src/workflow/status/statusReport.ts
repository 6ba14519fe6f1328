import { exits } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import {
  findRepositoryHealth,
  listBackupCaveats,
  listBackupFlaws,
  summarizeRestoreTrials,
  rateNewestBackup,
} from '../../diagnosis/backupFreshness.ts'
import { lookUpAnswer } from '../../plan/fact.ts'
import { listReleasesToRedeploy } from '../../procedures/status/stacks.ts'
import { describeCaveat } from '../../products/backupSets/assessment.ts'
import { listCutOffQueries } from '../../products/copy/facts.ts'
import { END_CUT_OFF } from '../../products/copy/scripts.ts'
import type { RepositoryHealth } from '../../products/restic/health.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import {
  type Advice,
  chooseAdviceToShow,
  getMachineState,
  type OverdueDrill,
  type StatusReport,
} from '../../views/status.ts'
import { listLocksInSnapshot } from '../runs/lock.ts'
import { findCauses } from './causes.ts'
import type { StatusContext } from './observeCluster.ts'
import { findLastRestore } from './backupStore.ts'
import { listDrift } from './drift.ts'
import { type AssessOptions, assessCluster, type ClusterAssessment } from './assess.ts'
import { withRisks } from './risks.ts'

/** Returns the exit code of `runbook status`. A healthy cluster gives 0, even if it differs from the playbook. */
export function statusExitCode({ state, unreachable }: StatusReport): number {
  if (state === 'ok') return exits.ok
  if (state === 'lost') return exits.lost
  return Object.keys(unreachable).length > 0 ? exits.unreachable : exits.unsteady
}

/**
 * Builds the report of `runbook status`: whether clients are served and data is intact, the causes of any problem, and what to
 * do. Unapplied playbook edits are mentioned, but do not count as a problem.
 */
export async function reportStatus(
  context: StatusContext,
  { overdue, ...options }: AssessOptions & { readonly overdue?: readonly OverdueDrill[] } = {},
): Promise<StatusReport> {
  return reportAssessment(context, await assessCluster(context, options), overdue)
}

export async function reportAssessment(
  context: StatusContext,
  assessment: ClusterAssessment,
  overdue: readonly OverdueDrill[] = [],
): Promise<StatusReport> {
  const {
    playbook,
    facts,
    diagnosis: { edit },
  } = context
  const { topology } = playbook
  const { verdict, services, data, ...machines } = assessment
  const machineState = getMachineState(machines)
  const lostReleases = listReleasesToRedeploy(topology, facts)
  const advice = assessment.advice.length === 0 && verdict === 'ok' ? adviseDrill(overdue) : assessment.advice
  const adviceText = chooseAdviceToShow(advice).map(quoteAdvice).join('; ')
  const lastRestore =
    topology.backup &&
    (await findLastRestore(playbook, { ...context.observation, facts }, context.connection))
  const report: StatusReport = {
    ...machines,
    health: machines.health.map(product =>
      product.state === 'healthy' || adviceText === '' ? product : { ...product, recipe: adviceText },
    ),
    state: machineState === 'ok' && verdict !== 'ok' && verdict !== 'at risk' ? 'degraded' : machineState,
    verdict,
    services,
    data,
    causes: verdict === 'ok' ? [] : await findCauses(context, machines, advice),
    ...reportBackups(context, Date.parse(machines.at)),
    ...(context.store.unseen !== undefined && { backupUnseen: context.store.unseen }),
    ...(lastRestore && { lastRestore }),
    ...(edit && { edit, unapplied: edit.keys }),
    ...reportDriftNotCausedByPlaybookEdit(context),
    ...(lostReleases.length > 0 && { lostReleases }),
    ...describeFreeze(context),
    ...describeIsolation(context),
    ...(context.disks.length > 0 && { disks: context.disks }),
    ...(overdue.length > 0 && { overdue }),
    advice,
    next: advice.flatMap(({ next }) => next),
  }
  return withRisks(report, context)
}

/**
 * Lists the drift that pending playbook edits do not explain, by comparing the hosts with the last applied playbook.
 * Returns nothing if the edits cannot be separated from that playbook.
 */
function reportDriftNotCausedByPlaybookEdit({ playbook, observation }: StatusContext) {
  if (!canTellDriftFromEdit(playbook)) return {}
  const driftBesideEdit = listDrift(observation).filter(({ will }) => will === 'run')
  return driftBesideEdit.length > 0 ? { driftBesideEdit } : {}
}

function canTellDriftFromEdit({ baseline: lastApplied }: StatusContext['playbook']): boolean {
  const { edit, unavoidableEditKeys = [] } = lastApplied ?? {}
  if (!edit) return false
  const isPartlyOnHosts = edit.is === 'half applied'
  const isPartlyInPlan = unavoidableEditKeys.length > 0
  const removesMembers = edit.keys.includes('absent')
  return !isPartlyOnHosts && !isPartlyInPlan && !removesMembers
}

function reportBackups({ playbook: { topology }, facts, diagnosis }: StatusContext, nowMs: number) {
  if (!topology.backup) return {}
  const backupFlaws = listBackupFlaws(topology, facts)
  const backupCaveats = listBackupCaveats(topology, facts).map(one => ({ ...one, text: describeCaveat(one) }))
  const backupTrials = summarizeRestoreTrials(topology, facts, nowMs)
  const newest = rateNewestBackup(topology, facts)
  const health = 'set' in newest ? findRepositoryHealth(topology, facts) : undefined
  const isUnknown = newest.is === 'none' && 'mayBeInRepository' in diagnosis.data
  return {
    backup: isUnknown ? ({ is: 'unknown' } as const) : newest,
    ...(health && { backupRepository: reportRepository(health, nowMs) }),
    ...(backupFlaws.length > 0 && { backupFlaws }),
    ...(backupCaveats.length > 0 && { backupCaveats }),
    ...(backupTrials.length > 0 && { backupTrials }),
  }
}

function reportRepository({ damageFoundBy, checkedAtMs, lostSets }: RepositoryHealth, nowMs: number) {
  const checkAgeSeconds = Math.max(0, Math.round((nowMs - checkedAtMs) / 1000))
  return { isDamaged: damageFoundBy !== '', lostSets, ...(checkedAtMs > 0 && { checkAgeSeconds }) }
}

/** Advises `drill plan` for the first overdue drill. That command changes nothing, and shows how to run the drill. */
function adviseDrill(overdue: readonly OverdueDrill[]): readonly Advice[] {
  return overdue.slice(0, 1).map(({ drill, file }) => ({
    say: `run drill ${drill}, which is overdue`,
    next: [formatCommand({ verb: 'drill plan', file, flags: { mode: 'live' } })],
  }))
}

function quoteAdvice({ say, next, givesUp }: Advice): string {
  const condition = givesUp ? `if ${givesUp.join(', ')} will not come back, ` : ''
  const command = next.at(-1)
  return command === undefined ? `${condition}${say}` : `${condition}${say}: \`${command}\``
}

function describeIsolation({ playbook, facts }: StatusContext): Pick<StatusReport, 'isolation'> {
  const cutOff = listCutOffQueries(playbook.topology).filter(query => lookUpAnswer(query, facts))
  return cutOff.length === 0
    ? {}
    : { isolation: { hosts: cutOff.map(({ host }) => host), endedBy: END_CUT_OFF } }
}

function describeFreeze({ observation }: StatusContext): Pick<StatusReport, 'freeze'> {
  const { holder } = listLocksInSnapshot(observation.before).find(({ state }) => state === 'frozen') ?? {}
  if (!holder) return {}
  const by = sanitizeOutput(holder.who)
  const since = sanitizeOutput(holder.since)
  const reason = sanitizeOutput(holder.reason ?? '')
  return { freeze: { by, since, reason } }
}
