import type { AdvisedCommand } from '../plan/advisedCommand.ts'
import type { HostName } from '../plan/step.ts'

/**
 * The reasons why an interrupted run cannot simply be resumed and must be planned again. If several apply, the first is reported.
 */
const OUTDATING_CAUSES = [
  'unstarted',
  'otherVersion',
  'edited',
  'overtaken',
  'rebuilt',
  'futile',
  'blocked',
] as const
type OutdatingCause = (typeof OUTDATING_CAUSES)[number]
type OtherSign = 'running' | 'unreadable' | 'withoutCopy' | 'replaced' | 'finished' | 'givenUp' | 'lostData'

/**
 * What we have found out about an unfinished run, from its local folder and from the hosts.
 * Each string field stands for one observation, and holds the message for the user.
 */
export type RunEvidence = { readonly [sign in OutdatingCause | OtherSign]?: string | undefined } & {
  readonly drill?: { readonly hasJournal: boolean; readonly hasActiveFaults: boolean }
  /** The host whose copy of the journal shows that another machine has resumed the run. */
  readonly newerCopy?: { readonly host: HostName; readonly why: string } | undefined
  /** The hosts that the run must lock, and that do not answer. */
  readonly silentHosts?: readonly HostName[]
  /** True if planning the run's command again gives a plan without errors. Undefined if we have not tried, or could not tell. */
  readonly isNewPlanAccepted?: boolean | undefined
  /** True if a new plan might repeat user-defined steps that this run has already done. */
  readonly hasWorkToKeep?: boolean
  /**
   * Set if the run is a `runbook restore --volume` or `--service`, which overwrites the data even if it is not lost.
   * `isDataBack` is true once all that data has been restored.
   */
  readonly namedRestore?: { readonly isDataBack: boolean }
}

/** The state of an unfinished run. `why` explains the state to the user. */
export type RunState = { readonly why: string } & (
  | { readonly is: 'running' | 'resumable' | 'finished' | 'replaced' | 'withoutCopy' | 'unknown' }
  | { readonly is: 'waiting'; readonly hosts: readonly HostName[] }
  | { readonly is: 'outdated'; readonly cause: OutdatingCause; readonly hasWorkToKeep?: true }
  | { readonly is: 'toAbandon' }
  | { readonly is: 'resumedElsewhere'; readonly host: HostName }
  | { readonly is: 'drill'; readonly hasJournal: boolean; readonly hasActiveFaults: boolean }
)

/** Decides the state of a run for `runbook status`, `resume` and `rollback`. The checks below are in order of priority. */
export function judgeRun(evidence: RunEvidence): RunState {
  const { silentHosts: hosts = [], isNewPlanAccepted } = evidence
  const silence = `the run needs ${hosts.join(', ')}, which ${hosts.length === 1 ? 'does' : 'do'} not answer`
  const waiting: RunState = { is: 'waiting', hosts, why: silence }
  if (evidence.running !== undefined) return { is: 'running', why: evidence.running }
  if (evidence.drill) return { is: 'drill', ...evidence.drill, why: 'it is a drill' }
  if (evidence.unreadable !== undefined) return { is: 'unknown', why: evidence.unreadable }
  // We found no copy of the run's log. If a host is unreachable, it may have the only copy, so wait for that host.
  if (evidence.withoutCopy !== undefined)
    return hosts.length > 0 ? waiting : { is: 'withoutCopy', why: evidence.withoutCopy }
  if (evidence.replaced !== undefined) return { is: 'replaced', why: evidence.replaced }
  if (evidence.finished !== undefined && evidence.otherVersion === undefined)
    return { is: 'finished', why: evidence.finished }
  const loss = evidence.givenUp ?? evidence.lostData
  if (loss !== undefined) return { is: 'toAbandon', why: loss }
  if (evidence.newerCopy) return { is: 'resumedElsewhere', ...evidence.newerCopy }
  const cause = OUTDATING_CAUSES.find(name => evidence[name] !== undefined)
  const why = cause && evidence[cause]
  if (why !== undefined && mayRestoreTwice(evidence))
    return {
      is: 'toAbandon',
      why: `${why}, and a new plan might overwrite the restored data with the backup again`,
    }
  if (cause && why !== undefined && isNewPlanAccepted !== false)
    return { is: 'outdated', cause, why, ...(evidence.hasWorkToKeep && { hasWorkToKeep: true }) }
  if (hosts.length > 0) return waiting
  if (why !== undefined)
    return { is: 'toAbandon', why: `${why}, and runbook would refuse a new plan for this run` }
  return { is: 'resumable', why: 'it can continue where it stopped' }
}

/**
 * True if the requested data may already have been restored, by this run or a later run.
 * Restoring it again with a new plan would discard everything that clients have written since.
 */
function mayRestoreTwice({ namedRestore, overtaken }: RunEvidence): boolean {
  return namedRestore !== undefined && (namedRestore.isDataBack || overtaken !== undefined)
}

/** Identifies a run on the command line. */
export interface RunAddress {
  readonly id: string
  readonly file: string
  /** The folder of runs, unless it is the default one. */
  readonly runsDir?: string | undefined
  /** The host to fetch the run from, if this machine does not have it. */
  readonly fromHost?: HostName | undefined
}

/** Returns the next command for a run in this state, or undefined if the operator has to wait or act by hand. */
export function adviseOnRun(
  state: RunState,
  { id, file, runsDir, fromHost }: RunAddress,
): AdvisedCommand | undefined {
  const onRun = (verb: string, host = fromHost, newPlan = {}): AdvisedCommand => ({
    verb,
    ...(host === undefined ? { subject: id } : { file }),
    flags: { fromHost: host, runsDir, replan: false, ...newPlan },
  })
  switch (state.is) {
    case 'resumable':
    case 'finished':
      return onRun('resume')
    case 'resumedElsewhere':
      return onRun('resume', state.host)
    case 'outdated':
      return onRun(
        'resume',
        fromHost,
        state.cause === 'edited' && state.hasWorkToKeep ? { edited: true } : { replan: true },
      )
    case 'replaced':
    case 'toAbandon':
      return onRun('abandon')
    case 'drill':
      if (state.hasJournal) return { verb: 'drill resume', subject: id }
      return state.hasActiveFaults ? { verb: 'drill stop', file } : undefined
    case 'running':
    case 'waiting':
    case 'withoutCopy':
    case 'unknown':
      return undefined
  }
}
