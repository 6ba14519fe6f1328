import { existsSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { adviseIfInterrupted } from '../../adapters/terminal/changeLog.ts'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { isSimulatedMode } from '../../plan/drill.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { handleInterrupts, reportAndExitNow } from '../../adapters/terminal/signals.ts'
import { refusePullRequestTargetJob } from '../../adapters/terminal/trusted.ts'
import { type AnswerFlags, collectAnswers, needsHumanAnswer, requireAnswers } from '../../drills/answers.ts'
import type { PhasePlan } from '../../drills/engine/context.ts'
import { computeDrillMetrics, evaluateObjectives } from '../../drills/engine/metrics.ts'
import { computeDrillState } from '../../drills/engine/state.ts'
import {
  rememberFlagsOfDrill,
  readAllDrills,
  removeUnstartedDrill,
  type DrillFolder,
  savePhasePlan,
  type SavedDrill,
  readSavedDrill,
  readPhasePlan,
  createDrillFolder,
} from '../../drills/folder.ts'
import { describeLosses, runDrillWithLocks } from '../../drills/live.ts'
import { listPhasesThatAsk } from '../../drills/procedures.ts'
import {
  listProcedureRecords,
  withLastAppliedPlaybook,
  loadValidDrill,
  type ValidDrill,
} from '../../drills/load.ts'
import { openDrillDisplay, wrapForTerminal } from '../../drills/report/display.ts'
import { renderSavedDrill, writeDrillReports } from '../../drills/reports.ts'
import { rehearseDrill } from '../../drills/runSegment.ts'
import { runTabletopDrill } from '../../drills/tabletop.ts'
import { describeFault, describeProcedure } from '../../drills/report/phrases.ts'
import { escapeToOneLine } from '../../plan/visible.ts'
import { buildClusterOverview } from '../../procedures/catalog/clusterOverview.ts'
import { products } from '../../procedures/catalog/products.ts'
import { startsNewCluster } from '../../procedures/faults/abandonedHosts.ts'
import type { DrillOutcome } from '../../run/drillEvent.ts'
import type { Event } from '../../run/event.ts'
import { openJournal, type JournalContents, JournalWriteError } from '../../run/journal.ts'
import { pluralize } from '../../views/layout.ts'
import { connectToPlaybookHosts } from '../../workflow/runs/fetchRun.ts'
import { releaseLocks } from '../../workflow/runs/lock.ts'
import { readHeadCommit } from '../../workflow/observe/headCommit.ts'
import { compilePlanOffline } from '../../workflow/observe/observation.ts'
import {
  describeBackupAge,
  findNamedOrBestBackup,
  readBackupsQuietly,
} from '../../workflow/backups/backups.ts'
import { StoreError } from '../../run/store.ts'
import { lockableHosts } from '../../compile/usedHosts.ts'

interface DrillArgs extends AnswerFlags {
  readonly json?: boolean
  readonly drillsDir: string
  readonly lockTimeout?: string
}

interface DrillRunArgs extends DrillArgs {
  readonly file: string
  readonly mode?: string
  readonly keepCopy?: boolean
}

export async function drillRun(args: DrillRunArgs, io: Io): Promise<number> {
  const written = await loadValidDrill(args.file, io, args.mode)
  requireSpareHostsIfIsolated(written)
  const answers = collectAnswers(written, args, io)
  const isOnRealHosts = affectsRealHosts(written.drill)
  if (isOnRealHosts) refusePullRequestTargetJob(io.env)
  const asksOnCall = isOnRealHosts && written.drill.require.includes('on-call-acked')
  const proceduresThatAsk = isOnRealHosts ? listPhasesThatAsk(written.procedureByPhase) : []
  requireAnswers(written.drill, answers, io, [...(asksOnCall ? ['on-call'] : []), ...proceduresThatAsk])
  const needsConfirmation = isOnRealHosts && !args.yes
  if (needsConfirmation && !io.interactive)
    throw new CommandError(
      'usage',
      'the drill needs confirmation, but there is no terminal to ask on',
      `${formatCommand({ verb: 'drill run', file: written.path })} --yes, or --mode rehearse`,
    )
  if (isOnRealHosts || written.drill.mode === 'readiness') io.notice?.noteDrill()
  const loaded = await withLastAppliedPlaybook(args.keepCopy ? withoutWipe(written) : written, io)
  const { drill, playbook } = loaded
  if (needsConfirmation) await confirmDrill(loaded, io)
  const commit = readHeadCommit(playbook.folder)?.id
  const procedures = listProcedureRecords(loaded)
  const record = {
    drill,
    identity: loaded.identity,
    file: loaded.path,
    playbook: playbook.path,
    ...(playbook.topology.inventory !== undefined && { inventory: playbook.topology.inventory }),
    hosts: playbook.topology.hosts,
    overview: buildClusterOverview(playbook.topology),
    ...(commit !== undefined && { commit }),
    ...(playbook.set.length > 0 && { set: playbook.set }),
    ...(procedures.length > 0 && { procedures }),
  }
  const drillFolder = createDrillFolder(resolve(io.cwd, args.drillsDir), record, io.clock.now())
  return executeDrill(loaded, drillFolder, undefined, args, io).catch((error: unknown) =>
    rethrowWithHelpIfJournalUnwritable(error, loaded, drillFolder.id),
  )
}

function withoutWipe(loaded: ValidDrill): ValidDrill {
  const { drill, file, spare } = loaded
  if (!spare) throw new CommandError('usage', `--keep-copy needs spare hosts, but ${file} has no 'spare'`)
  return { ...loaded, drill: { ...drill, phases: drill.phases.filter(({ kind }) => kind !== 'wipe') } }
}

export async function drillResume(args: DrillArgs & { readonly drill?: string }, io: Io): Promise<number> {
  const drillsDir = resolve(io.cwd, args.drillsDir)
  const savedDrill = readSavedDrill(drillsDir, args.drill)
  const { at, record, journal: past } = savedDrill
  if (args.drill === undefined)
    requireNoUnfinishedDrillOfOtherPlaybook(savedDrill, readAllDrills(drillsDir, io.err))
  if (record.drill.spare !== undefined)
    throw new CommandError(
      'usage',
      `${at.id} was a drill on spare hosts, which cannot be resumed`,
      `${formatCommand({ verb: 'drill run', file: record.file })} wipes them and starts again`,
    )
  const state = computeDrillState(past.events)
  if (state.ended === 'done') {
    const freed = await releaseLocksOfDrill(savedDrill, io).catch((error: unknown) => {
      if (!(error instanceof CommandError)) throw error
      io.err(`could not check whether the drill still holds locks: ${error.message}\n`)
      return 0
    })
    if (args.json === true) io.out(renderSavedDrill(savedDrill, 'json'))
    else
      io.out(
        `${at.id} is done already${freed === 0 ? '' : `; hosts that it still locked are free: ${freed}`}\n`,
      )
    return exits.ok
  }
  rememberFlagsOfDrill(record)
  const stop = formatCommand({ verb: 'drill stop', file: record.file })
  const runAnew = `${formatCommand({ verb: 'drill run', file: record.file })} starts the drill again`
  if (past.events.some(event => event.kind === 'aborted'))
    throw new CommandError(
      'refused',
      `${at.id} was aborted on purpose, so it cannot be resumed`,
      // If injected faults may still be active on the hosts, first suggest `runbook drill stop` to undo them.
      `${state.ended === undefined || state.faults.length > 0 ? `${stop} undoes the active faults; then ` : ''}${formatCommand({ verb: 'recover', file: record.playbook })} shows what is left to repair; ${runAnew}`,
    )
  if (isSimulatedMode(record.drill.mode))
    throw new CommandError(
      'usage',
      `${at.id} ran in the mode '${record.drill.mode}', so there is nothing to resume`,
      runAnew,
    )
  const loaded = await loadValidDrill(record.file, io, record.drill.mode)
  const editedProcedure = record.procedures?.find(
    ({ phase, digest }) => !state.done.has(phase) && loaded.procedureByPhase?.get(phase)?.digest !== digest,
  )
  const editedFile = loaded.identity.file === record.identity.file ? editedProcedure?.file : record.file
  if (editedFile !== undefined)
    throw new CommandError(
      'stale',
      `${editedFile} was changed since the drill began`,
      `restore the file; or run ${stop}, and start the drill again`,
    )
  const remainingPhases = loaded.drill.phases.filter(phase => !state.done.has(phase.id))
  const proceduresThatAsk = listPhasesThatAsk(loaded.procedureByPhase).filter(phase => !state.done.has(phase))
  requireAnswers(
    { ...loaded.drill, phases: remainingPhases },
    collectAnswers(loaded, args, io),
    io,
    proceduresThatAsk,
  )
  io.notice?.noteDrill()
  if (past.note !== undefined) io.err(`${at.journal}: ${past.note}\n`)
  try {
    return await executeDrill(await withLastAppliedPlaybook(loaded, io), at, past, args, io)
  } catch (error) {
    if (!(error instanceof DrillContinuedElsewhere)) rethrowWithHelpIfJournalUnwritable(error, loaded, at.id)
    return drillResume({ ...args, drill: at.id }, io)
  }
}

/**
 * Releases the host locks that a drill left behind because those hosts were unreachable when it ended. Returns the number of
 * hosts that were unlocked.
 */
async function releaseLocksOfDrill({ at, record }: SavedDrill, io: Io): Promise<number> {
  if (isSimulatedMode(record.drill.mode) || !existsSync(record.playbook)) return 0
  rememberFlagsOfDrill(record)
  const { playbook, sessions } = await connectToPlaybookHosts(record.playbook, io)
  const { plan } = compilePlanOffline(playbook.topology, playbook.digest, products)
  const { freed } = await releaseLocks(at.id, plan, sessions, 'ok', io).finally(() => sessions.closeAll())
  return freed
}

/** Thrown if another process continued the drill while this process was waiting for the host locks. */
class DrillContinuedElsewhere extends CommandError {
  constructor(id: string) {
    super('stale', `${id} was resumed by another process`, `runbook drill resume ${id}`)
  }
}

/** Throws if several playbooks have unfinished drills, because it is then unclear which drill the user wants to resume. */
function requireNoUnfinishedDrillOfOtherPlaybook(newest: SavedDrill, drills: readonly SavedDrill[]): void {
  const otherStoppedDrills = drills.filter(other => {
    const { ended = 'stopped' } = computeDrillState(other.journal.events)
    const { playbook, inventory } = other.record
    const isOfOtherCluster = playbook !== newest.record.playbook || inventory !== newest.record.inventory
    return isOfOtherCluster && ended === 'stopped' && !other.record.drill.spare
  })
  if (otherStoppedDrills.length === 0) return
  throw new CommandError(
    'usage',
    `cannot tell which drill is meant: ${newest.at.id} is the newest, but drills of other playbooks are unfinished too: ${otherStoppedDrills.map(other => other.at.id).join(', ')}`,
    'nothing was done; give the id of the drill',
  )
}

function rethrowWithHelpIfJournalUnwritable(
  error: unknown,
  { drill, path }: ValidDrill,
  drillId: string,
): never {
  if (!(error instanceof JournalWriteError)) throw error
  const help = affectsRealHosts(drill)
    ? `${formatCommand({ verb: 'drill stop', file: path })} undoes the active faults; or free some disk space, then runbook drill resume ${drillId}`
    : 'free some disk space, and start the drill again'
  throw new CommandError('inDoubt', error.message, help)
}

async function executeDrill(
  loaded: ValidDrill,
  drillFolder: DrillFolder,
  resumedJournal: JournalContents | undefined,
  args: DrillArgs,
  io: Io,
): Promise<number> {
  const { drill } = loaded
  const journal = openJournal(drillFolder.journal, resumedJournal)
  const past = resumedJournal?.events ?? []
  const events: Event[] = [...past]
  const answers = collectAnswers(loaded, args, io)
  const display = openDrillDisplay(drill, past, io)
  const interrupt = handleInterrupts(
    () =>
      display.io.err(
        loaded.spare
          ? 'stopping after the running commands have finished\n'
          : `stopping after the running commands have finished; any injected fault stays active until its timer expires or you run \`${formatCommand({ verb: 'drill stop', file: loaded.path })}\`\n`,
      ),
    signal => {
      display.close()
      journal.close()
      reportAndExitNow(signal)
    },
  )
  if (affectsRealHosts(drill) && !loaded.spare) {
    const stop = formatCommand({ verb: 'drill stop', file: loaded.path })
    adviseIfInterrupted({ next: [`runbook drill resume ${drillFolder.id}`, stop] })
  }
  // Cancel open prompts when the drill ends, so that undoing the faults does not wait for an answer.
  const drillAborted = new AbortController()
  const promptSignal = AbortSignal.any([interrupt.signal, drillAborted.signal])
  const promptIo: Io = {
    ...display.io,
    ...(args.json === true && { out: display.io.err }),
    question: text => display.io.question(text, promptSignal),
  }
  const job = {
    validDrill: loaded,
    id: drillFolder.id,
    answers,
    past,
    emit: (event: Event): void => {
      journal.append(event)
      events.push(event)
      display.show(event)
      if (event.kind === 'aborted') drillAborted.abort()
    },
    signal: interrupt.signal,
    onHeld: (): void => {
      if (
        resumedJournal !== undefined &&
        readSavedDrill(dirname(drillFolder.folder), drillFolder.id).journal.bytes !== resumedJournal.bytes
      )
        throw new DrillContinuedElsewhere(drillFolder.id)
    },
    io: promptIo,
    readPhasePlan: (phase: string) => readPhasePlan(drillFolder, phase),
    savePhasePlan: (phase: string, { plan }: PhasePlan) => savePhasePlan(drillFolder, phase, plan),
    ...(args.lockTimeout !== undefined && { lockTimeout: args.lockTimeout }),
  }
  let outcome: DrillOutcome
  try {
    if (drill.mode === 'rehearse') outcome = await rehearseDrill(job)
    else if (drill.mode === 'tabletop') outcome = await runTabletopDrill(job)
    else outcome = await runDrillWithLocks(job, promptIo)
  } finally {
    display.close()
    interrupt[Symbol.dispose]()
    journal.close()
    if (events.length === 0) removeUnstartedDrill(drillFolder)
  }
  const reports = writeDrillReports(drillFolder, io)
  io.notice?.noteResult({ id: drillFolder.id, summary: reports.summary })
  const missed = evaluateObjectives(computeDrillMetrics(events, drill), drill).filter(
    verdict => verdict.met === false,
  )
  io.out(
    args.json === true
      ? renderSavedDrill(readSavedDrill(dirname(drillFolder.folder), drillFolder.id), 'json')
      : wrapForTerminal(reports.summary, io),
  )
  if (outcome !== 'stopped') io.err(`report: ${reports.location}\n`)
  if (!isSimulatedMode(drill.mode))
    io.err(
      loaded.spare
        ? describeRemainingCopy(loaded, events)
        : describeRemainingFaults(drillFolder.id, loaded, outcome, events),
    )
  return getDrillExitCode(outcome, missed.length, events, interrupt.stoppedBy())
}

function describeRemainingCopy({ drill }: ValidDrill, events: readonly Event[]): string {
  const { done } = computeDrillState(events)
  if (!done.has('claim') || done.has('wipe')) return ''
  return `the hosts of ${drill.spare} keep the copy until the next drill wipes them\n`
}

export function describeRemainingFaults(
  id: string,
  { file, playbook }: Pick<ValidDrill, 'file' | 'playbook'>,
  outcome: DrillOutcome,
  events: readonly Event[],
): string {
  const { faults, off } = computeDrillState(events)
  const stopCommand = formatCommand({ verb: 'drill stop', file })
  const lines: string[] = []
  if (faults.length > 0) {
    const activeFaults = faults.map(({ fault, host }) => `${fault} on ${host}`)
    lines.push(`faults that stay active until their timers expire: ${activeFaults.join(', ')}`)
    const hasRecoveryBegun = events.some(
      event => event.kind === 'step-started' && startsNewCluster(event.step),
    )
    if (hasRecoveryBegun)
      lines.push(
        `a recovery had started to remove members, and undoing the faults does not bring them back; \`${stopCommand}\` lists them, and shows how to restore them if that recovery failed`,
      )
  }
  if (off.length > 0)
    lines.push(
      `the recovery continued without ${off.join(', ')}: the old members there stay off, because together they could form a second cluster`,
    )
  if (outcome === 'stopped' || outcome === 'failed') lines.push(`next: runbook drill resume ${id}`)
  // A fault whose injection was interrupted may be active, although the journal does not list it.
  const hasRunCommands = events.some(({ kind }) => kind === 'op-started')
  if ((outcome === 'stopped' && hasRunCommands) || faults.length > 0) lines.push(`next: ${stopCommand}`)
  if (off.length > 0)
    lines.push(`next: ${formatCommand({ verb: 'recover', subject: 'site-rejoin', file: playbook.file })}`)
  return lines.map(line => `${line}\n`).join('')
}

function getDrillExitCode(
  outcome: DrillOutcome,
  missedObjectives: number,
  events: readonly Event[],
  stoppedBy: NodeJS.Signals | undefined,
): number {
  if (outcome === 'done') return missedObjectives === 0 ? exits.ok : exits.unsteady
  if (outcome === 'aborted') return exits.unsteady
  const sinceLastStart = events.slice(events.findLastIndex(({ kind }) => kind === 'drill-started'))
  const hasFailedPrecondition = sinceLastStart.some(event => event.kind === 'guard' && event.ok === false)
  if (hasFailedPrecondition) return exits.refused
  if (outcome === 'failed') return exits.failed
  if (stoppedBy === undefined) return exits.unanswered
  return stoppedBy === 'SIGTERM' ? exits.terminated : exits.interrupted
}

function requireSpareHostsIfIsolated({ drill, spare, file, playbook }: ValidDrill): void {
  if (drill.mode !== 'isolated' || spare) return
  throw new CommandError(
    'refused',
    `the mode 'isolated' needs spare hosts, but ${file} has no 'spare', and would break the hosts of ${playbook.topology.name}; nothing was done`,
    'to break those hosts, as on a test cluster, use --mode live. To verify a backup on spare hosts, write a drill with `runbook new drill --scenario backup`',
  )
}

async function confirmDrill(loaded: ValidDrill, io: Io): Promise<void> {
  const { drill, playbook, spare } = loaded
  if (spare) {
    const hosts = lockableHosts(spare.topology).join(', ')
    const warning = `The newest backup of ${playbook.topology.name}${await describeNewestBackup(playbook, io)} will be restored on ${hosts}. The drill wipes these hosts.\n`
    return requireTypedName(spare.topology.name, warning, io)
  }
  const losses = (await describeLosses(loaded, io)).map(loss => `${escapeToOneLine(loss)}\n`).join('')
  const faults = drill.phases.flatMap(phase => (phase.kind === 'fault' ? phase.faults : []))
  const faultList = faults.map(fault => `  ${escapeToOneLine(describeFault(fault))}`).join('\n')
  const procedures = listProcedureRecords(loaded).map(
    one => `It will run ${escapeToOneLine(describeProcedure(one))}.\n`,
  )
  const questionCount = drill.phases.filter(phase => needsHumanAnswer(phase, drill.mode)).length
  const questions = questionCount > 0 ? `It will ask ${pluralize(questionCount, 'question')}.\n` : ''
  const hosts = `${io.simulation ? 'simulated' : 'real'} hosts of ${playbook.topology.name}`
  const warning = `${escapeToOneLine(drill.title)}\nThis drill will inject these faults on ${hosts}:\n${faultList}\n${procedures.join('')}${losses}${questions}`
  return requireTypedName(playbook.topology.name, warning, io)
}

/**
 * Describes the backup that the drill would restore, as ' (NAME, AGE)'. Returns '' if the backup store cannot be read, because
 * the drill itself reports that error when it starts.
 */
async function describeNewestBackup({ path }: ValidDrill['playbook'], io: Io): Promise<string> {
  try {
    const { name, keptAt } = await readBackupsQuietly(path, io, backups =>
      findNamedOrBestBackup(backups, undefined, undefined, { retriesDamaged: true }),
    )
    return ` (${escapeToOneLine(name)}, ${describeBackupAge(keptAt, io)})`
  } catch (error) {
    if (error instanceof StoreError || error instanceof CommandError) return ''
    throw error
  }
}

async function requireTypedName(name: string, warning: string, io: Io): Promise<void> {
  io.err(wrapForTerminal(warning, io))
  const answer = (await io.question(`Type ${name} to begin: `)).trim()
  if (answer !== name) throw new CommandError('unanswered', 'the drill was not confirmed; nothing was done')
}

function affectsRealHosts({ mode }: ValidDrill['drill']): boolean {
  return mode === 'live' || mode === 'isolated'
}
