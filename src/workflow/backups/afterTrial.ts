import { readBackupSummary } from '../../adapters/stores/backupSets.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { COPY_DIFFERS, TRIAL_FAILED } from '../../findings/volumes.ts'
import type { Topology } from '../../playbook/topology.ts'
import { type BackupSet, MAX_NAMED_PARTS } from '../../products/backupSets/backupSet.ts'
import { describeFailedTrial, isCopyIncomplete, type Trial } from '../../products/backupSets/trials.ts'
import { listServicesWithRestoreTrial, nameServiceData } from '../../products/customServices/data.ts'
import { parseVerdict } from '../../products/volumes/trialScripts.ts'
import type { Event } from '../../run/event.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { formatDuration } from '../../views/layout.ts'
import { disconnectAfter } from '../observe/hostSessions.ts'
import { openBackups, failOnStoreError } from './backups.ts'
import { rememberTrials } from './rememberTrials.ts'
import { saveSetsInRepository } from './savedSets.ts'

const MAX_CAUSE_LENGTH = 600
const ERROR_PREFIX = 'runbook: '
const VERDICT_STEP = /^(volume\.discard|service\.trial)@/

const dropPluralIfOne = (count: string): string => count.replace(/^(1 \w+)s$/, '$1')

type TrialResult = Trial & { readonly count: string | undefined }

/**
 * Reads the results of a test restore from its journal, records them, and prints them.
 * @throws CommandError 'failed' if a volume or service could not be restored
 */
export async function concludeTrial(
  file: string,
  backupName: string,
  events: readonly Event[],
  io: Io,
): Promise<void> {
  const results = readTrialResults(events)
  await disconnectAfter(await openBackups(file, io), async backups => {
    const trials = Object.fromEntries([...results].map(([part, { count: _, ...trial }]) => [part, trial]))
    await rememberTrials(backups, backupName, trials, io)
    if (Object.values(trials).some(({ failure }) => failure)) await saveSetsInRepository(backups, io)
    io.err(describePassedRestoreTrials(results))
    const { set: backupSet } = await failOnStoreError(readBackupSummary(backups.store, backupName))
    if (backupSet)
      io.err(describePartsWithoutRestoreTrial(backups.playbook.topology, backupSet, [...results.keys()]))
  })
  const failures = [...results].flatMap(([part, { failure }]) =>
    failure ? describeFailedTrial(part, failure) : [],
  )
  if (failures.length > 0)
    throw new CommandError(
      'failed',
      [`backup ${backupName} failed its test restore`, ...failures].join('\n  '),
      `the live data is untouched. Fix the cause, and make a new backup\nnext: runbook explain ${TRIAL_FAILED}`,
    )
  // Fail the command because data is missing, but do not flag the backup as bad.
  // A flag would make `runbook restore` prefer an older backup, which probably lacks the same data.
  const incomplete = [...results].filter(([, result]) => isCopyIncomplete(result))
  if (incomplete.length > 0)
    throw new CommandError(
      'failed',
      `the test restore of backup ${backupName} is incomplete for ${incomplete.map(([part]) => part).join(', ')}`,
      `the live data is untouched. Fix the cause, and make a new backup\nnext: runbook explain ${COPY_DIFFERS}`,
    )
  io.err(`next: ${formatCommand({ verb: 'backup list', file })}\n`)
}

/**
 * Describes the volumes and services that passed the test restore. If there are many, they are just counted, except for any that
 * are empty or have a warning.
 */
export function describePassedRestoreTrials(results: ReadonlyMap<string, TrialResult>): string {
  const passed = [...results].filter(([, { failure }]) => failure === undefined)
  const notable = passed.filter(([, result]) => result.warning !== undefined || hasRestoredNothing(result))
  const plainCount = passed.length - notable.length
  const isFolded = plainCount > MAX_NAMED_PARTS
  const lines = (isFolded ? notable : passed).map(([part, result]) => describePass(part, result))
  if (isFolded)
    lines.unshift(
      `${plainCount} parts of the backup were test-restored; \`backup list --verbose\` lists them\n`,
    )
  return lines.join('')
}

const hasRestoredNothing = ({ count: amountWithUnit = '' }: TrialResult) => amountWithUnit.startsWith('0 ')

function describePass(part: string, { seconds, count = '', warning }: TrialResult): string {
  const caveat = warning === undefined ? '' : `, but ${warning}`
  return `${part}: test-restored in ${formatDuration(seconds)}, with ${dropPluralIfOne(count)}${caveat}\n`
}

/**
 * Returns the last error line that a test restore printed. The line is taken from the run's log, where secrets are already
 * masked. It may appear there after the line with the test's result.
 */
function findWhyTrialFailed(events: readonly Event[], verdictStep: string): string | undefined {
  const trialStep = verdictStep.replace('.discard@', '.trial@')
  const lines = events.flatMap(event =>
    event.kind === 'output' && event.step === trialStep ? event.line : [],
  )
  const lastError = lines.findLast(line => line.startsWith(ERROR_PREFIX))?.slice(ERROR_PREFIX.length)
  return lastError && sanitizeOutput(lastError).slice(0, MAX_CAUSE_LENGTH)
}

function readTrialResults(events: readonly Event[]): ReadonlyMap<string, TrialResult> {
  const results = new Map<string, TrialResult>()
  for (const event of events) {
    if (event.kind !== 'output') continue
    const verdict = VERDICT_STEP.test(event.step) && parseVerdict(event.line)
    if (!verdict) continue
    const { part, seconds, count, warning, hasPassed } = verdict
    const failure =
      findWhyTrialFailed(events, event.step) ??
      "its output is withheld, since the stack's secrets cannot be read here"
    results.set(part, {
      at: event.at,
      seconds,
      count,
      ...(warning !== undefined && { warning: sanitizeOutput(warning) }),
      ...(!hasPassed && { failure }),
    })
  }
  return results
}

/** Lists the parts of a backup that a test restore does not cover, along with advice on how to test them. */
export function describePartsWithoutRestoreTrial(
  topology: Topology,
  { parts, data = [] }: BackupSet,
  tried: readonly string[],
): string {
  const advice = 'test it with a drill: runbook new drill --scenario backup'
  const ofCluster = parts.flatMap(part => (part === 'papers' ? [] : `${part}; ${advice}`))
  const triable = listServicesWithRestoreTrial(topology).map(nameServiceData)
  const ofData = data
    .filter(({ name }) => !tried.includes(name))
    .map(({ name, how }) => {
      if (!name.startsWith('service ') || (how === 'dump' && triable.includes(name))) return name
      const addTrial = how === 'dump' ? "give its 'data' a 'trial' command, or " : ''
      return `${name}; ${addTrial}\`runbook new drill --scenario service-loss\` writes a drill to test it`
    })
  return [...ofData, ...ofCluster].map(text => `not test-restored: ${sanitizeOutput(text)}\n`).join('')
}
