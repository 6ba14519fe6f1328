/** The confirmation prompts of `runbook repair`. `--yes` does not cover declaring a host lost or discarding data. */
import {
  confirmPlan,
  countIrreversible,
  countPendingSteps,
  createNotAgreedError,
} from '../../adapters/terminal/consent.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { means } from '../../findings/finding.ts'
import type { HostName } from '../../plan/step.ts'
import { listLostHostsRemovedBySteps } from '../../procedures/removals.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { wrapText } from '../../views/layout.ts'
import { listPendingSteps } from '../../views/overview.ts'
import type { PlanReport } from '../../views/planReport.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { describeBackupAge } from '../backups/backups.ts'
import type { ListedBackup } from '../../diagnosis/soundBackups.ts'
import type { StartedRun } from '../runs/runFolder.ts'
import type { Stage } from './stages.ts'
import { getEffects } from '../../products/stepEffects.ts'

/** What the user has agreed to, through flags or prompts. */
export interface Consent {
  /** True if `--yes` was given. */
  readonly isUnattended: boolean
  hasAgreedToRepair: boolean
  /**
   * Set once the user has confirmed the replacement of dead machines.
   * Later stages of the repair then prompt again only for a further loss of hosts or data.
   */
  hasAgreedToSuccessors?: true
  readonly givenUp: HostName[]
  readonly backupNames: string[]
  readonly survivor?: HostName | undefined
}

/** Thrown if the user has not agreed to losing a host or data. The repair may still run its other, harmless stages. */
export class LossNotAgreed extends CommandError {}

/** True if a repair stage would declare a host lost or restore an older backup, and the user has not agreed to that yet. */
export function needsConsentToLoss({ repair, givesUp = [] }: Stage, consent: Consent): boolean {
  const isUnagreedRestore = repair.verb === 'restore' && !consent.backupNames.includes(repair.set)
  return isUnagreedRestore || givesUp.some(host => !consent.givenUp.includes(host))
}

/**
 * Copies what the user agreed to in an unfinished run into `consent`, so that the repair does not ask again.
 * This covers the hosts that were declared lost, and the backup of a full restore.
 */
export function adoptConsentOf({ origin: { by, fetched }, plan }: StartedRun, consent: Consent): void {
  // A run that was fetched from a host could be forged, so its consent is not trusted.
  if (fetched) return
  if (by?.verb === 'restore' && !by.only && by.from === undefined && consent.backupNames.length === 0)
    consent.backupNames.push(by.set)
  const removesLostHosts = by?.verb === 'recover' && plan.steps.some(step => getEffects(step).givesUp)
  if (removesLostHosts) consent.givenUp.push(...(plan.without?.hosts ?? []))
}

interface Stakes {
  /** The backups that the stages restore. */
  readonly sources?: readonly Pick<ListedBackup, 'name' | 'keptAt'>[]
  readonly hostsWithoutData?: readonly HostName[]
}

/**
 * Asks the user to confirm a repair stage, and adds the answer to `consent`.
 * @param foreseen all expected stages. If no prompt is possible, the error lists everything that they need confirmed.
 * @param report the stage's plan, already shown to the user. Undefined for a stage that ends an unfinished run.
 */
export async function requireConsent(
  stage: Stage,
  foreseen: readonly Stage[],
  report: PlanReport | undefined,
  { file, topology, namedBackup }: ValidPlaybook,
  consent: Consent,
  io: Io,
  { sources = [], hostsWithoutData = [] }: Stakes = {},
): Promise<void> {
  if (report && countPendingSteps(report) === 0) return
  const agreed = { giveUp: consent.givenUp, restore: consent.backupNames }
  if (report)
    await requireNamedSurvivor(report, io, survivor =>
      formatCommand({ verb: 'repair', file, flags: { ...agreed, survivor, yes: consent.isUnattended } }),
    )
  const removedHosts =
    report && stage.repair.verb === 'recover'
      ? listLostHostsRemovedBySteps(
          listPendingSteps(report),
          report.plan.without?.hosts ?? [],
          topology,
          report.facts,
        )
      : []
  const current = { ...stage, givesUp: [...(stage.givesUp ?? []), ...removedHosts] }
  const stages = !io.interactive && needsConsentToLoss(current, consent) ? [current, ...foreseen] : [current]
  const hostsAtStake = new Set(stages.flatMap(({ givesUp = [] }) => givesUp))
  const hosts = [...hostsAtStake].filter(host => !consent.givenUp.includes(host))
  const backups = new Set(stages.flatMap(({ repair }) => ('set' in repair ? repair.set : [])))
  const backupNames = [...backups].filter(name => !consent.backupNames.includes(name))
  const describeAge = (name: string) => describeBackupAge(sources.find(one => one.name === name)?.keptAt, io)
  const restores = backupNames.map(name => describeRestore(`${name} (${describeAge(name)})`, report))
  if (restores.length > 0 && namedBackup !== undefined)
    restores.unshift(
      `Backup ${namedBackup}, which --restore names, is not in any store, or has no intact copy of this data`,
    )
  const releases = report?.findings.filter(({ finding }) => means(finding, 'releaseLost')) ?? []
  if (restores.length > 0) restores.push(...releases.map(one => `A release is lost: ${one.finding.message}`))
  const losses = [...describeLossOfHosts(hosts, hostsWithoutData), ...restores].map(loss =>
    sanitizeOutput(loss),
  )
  if (losses.length === 0) await askWhetherRepairMayGoOn(report, consent, io)
  else {
    const lines = losses.flatMap(loss => wrapText(`${loss}.`, io.errStyle.columns, '  '))
    const question = `\n${lines.join('\n')}\nType ${topology.name} to agree: `
    const answer = io.interactive ? await io.question(question) : ''
    const flags = {
      giveUp: [...consent.givenUp, ...hosts],
      restore: [...consent.backupNames, ...backupNames],
      survivor: consent.survivor,
      yes: consent.isUnattended,
    }
    const otherwise = hosts.length > 0 ? `bring ${hosts.join(', ')} back, and repeat this command. Or, ` : ''
    const help = `${otherwise}to agree: ${formatCommand({ verb: 'repair', file, flags })}`
    if (answer.trim() !== topology.name)
      throw new LossNotAgreed('unanswered', `${losses.join('. ')}. You have not confirmed that`, help)
    consent.givenUp.push(...hosts)
    consent.backupNames.push(...backupNames)
  }
  consent.hasAgreedToRepair = true
  if (stage.repair.verb === 'replace') consent.hasAgreedToSuccessors = true
}

/**
 * Makes the user type the name of the host whose data is kept, if the plan had to guess that host.
 * Throws on any other answer. The error shows the command for keeping a different host.
 */
export async function requireNamedSurvivor(
  { findings }: PlanReport,
  io: Io,
  formatRetry: (host: HostName) => string,
): Promise<void> {
  const { finding } = findings.find(one => one.finding.candidates) ?? {}
  if (!finding?.candidates) return
  const [planned] = finding.candidates
  const question = `\nType the host whose data is kept (${finding.candidates.join(' or ')}): `
  const answer = io.interactive ? (await io.question(question)).trim() : ''
  if (answer === planned) return
  if (finding.candidates.includes(answer))
    throw new CommandError(
      'unanswered',
      `this plan keeps ${planned}`,
      `to keep ${answer}: ${formatRetry(answer)}`,
    )
  const choices = finding.candidates.map(host => `to keep ${host}: ${formatRetry(host)}`)
  throw new CommandError(
    'unanswered',
    `${finding.message} (${finding.code})`,
    [finding.help, ...choices].join('\n'),
  )
}

/** Prompts for confirmation once per repair, and again before each plan that has an irreversible step. */
async function askWhetherRepairMayGoOn(
  report: PlanReport | undefined,
  consent: Consent,
  io: Io,
): Promise<void> {
  const isIrreversible = report !== undefined && countIrreversible(report) > 0
  const isCoveredByEarlierYes = consent.hasAgreedToRepair && !isIrreversible
  if (consent.isUnattended || consent.hasAgreedToSuccessors || isCoveredByEarlierYes) return
  const wasOnlySummaryShown = true
  if (report) return confirmPlan(report, io, wasOnlySummaryShown)
  if (!/^y(es)?$/i.test((await io.question('Continue? [y/N] ')).trim())) throw createNotAgreedError()
}

function describeLossOfHosts(
  hosts: readonly HostName[],
  hostsWithoutData: readonly HostName[],
): readonly string[] {
  if (hosts.length === 0) return []
  const declaration = `This declares ${hosts.join(', ')} lost for good`
  const withData = hosts.filter(host => !hostsWithoutData.includes(host))
  if (withData.length === 0) return [declaration]
  const pronoun = hosts.length === 1 ? 'it' : 'them'
  const place = withData.length === hosts.length ? pronoun : withData.join(', ')
  return [`${declaration}: any data that is only on ${place} is lost`]
}

function describeRestore(backup: string, report: PlanReport | undefined): string {
  const steps = report ? listPendingSteps(report) : []
  if (steps.some(({ kind }) => kind === 'storage.leave'))
    return `This declares the old storage lost: images that are neither in the new storage nor in backup ${backup} are lost`
  const replacesData = steps.some(step => getEffects(step).restores)
  return steps.some(({ kind }) => kind === 'restore.images') && !replacesData
    ? `This adds the images of backup ${backup} to the storage; newer tags are kept`
    : `This restores backup ${backup}: later changes to the restored data are lost`
}
