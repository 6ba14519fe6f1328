/**
 * Finds the `runbook apply` runs that stopped halfway, and that the user has neither finished nor abandoned.
 * It reads the runs' journals, so it works from any machine, even after `runbook repair` has released the host locks.
 */
import { CommandError } from '../../adapters/terminal/exit.ts'
import { lockableHosts } from '../../compile/usedHosts.ts'
import { Unreachable } from '../../hosts/session.ts'
import { isPlaybookAction } from '../../plan/effects.ts'
import type { HostName, StepId } from '../../plan/step.ts'
import { parseStored } from '../../plan/stored.ts'
import { downloadRunFile, listRunsStoredOnHost, uploadRunFile } from '../../run/replicate.ts'
import type { Sessions } from '../../run/runtime.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { isAbandonedByUser } from './abandoned.ts'
import { replayJournal } from './openCommands.ts'
import { downloadRun, parseAndValidateRun } from './runCopy.ts'
import {
  listRecentRunsOfPlaybook,
  listReplacedRunIds,
  loadRun,
  locateRunFolder,
  type RunOrigin,
  type StoredRun,
  toIdLabel,
} from './runFolder.ts'

/**
 * Name of the file on the hosts that marks a run as abandoned by the user.
 * The file contains how many times the run had been started, so resuming the run later makes the mark invalid.
 */
const ABANDONED_MARKER = 'abandoned.kept'

/** Maximum number of runs to look at on the hosts. Each costs a download, even an irrelevant run such as a nightly backup. */
const RECENT_COPIES_TO_SEARCH = 50

export interface OpenApply {
  readonly run: StoredRun
  /** The host to download the run from. Set if this machine lacks the run, or has an outdated copy of its journal. */
  readonly fromHost?: HostName
  /** The undo steps that earlier rollbacks of this run have finished. */
  readonly undoSteps: ReadonlySet<StepId>
}

const countStarts = ({ past }: StoredRun): number =>
  past.events.filter(({ kind }) => kind === 'run-started').length

const isDone = (run: StoredRun): boolean => replayJournal(run).outcome === 'done'

/** Saves on the given hosts that the user has abandoned a run. */
export async function markAbandonedOnHosts(
  run: StoredRun,
  hosts: readonly HostName[],
  sessions: Sessions,
): Promise<void> {
  const mark = (host: HostName) =>
    uploadRunFile(host, `${run.at.id}/${ABANDONED_MARKER}`, `${countStarts(run)}\n`, sessions)
  await Promise.all(hosts.map(host => mark(host).catch(ignoreSilentHost)))
}

function ignoreSilentHost(error: unknown): undefined {
  if (error instanceof Unreachable) return undefined
  throw error
}

/**
 * Lists the unfinished `runbook apply` runs, newest first. Runs before the last apply of the whole playbook are ignored.
 * @param sessions connections to the hosts. If omitted, only the runs stored on this machine are searched.
 */
export async function listOpenApplies(
  playbook: ValidPlaybook,
  runsDir: string,
  sessions?: Sessions,
): Promise<readonly OpenApply[]> {
  const localIds = listRecentRunsOfPlaybook(runsDir, playbook.path)
  const copies = sessions ? await listCopies(playbook, sessions) : []
  const ids = [...new Set([...localIds, ...copies.map(({ id }) => id)])].sort().reverse()
  const open: OpenApply[] = []
  const replacedIds = new Set<string>()
  const undoStepsByRun = new Map<string, readonly StepId[]>()
  for (const id of ids.slice(0, RECENT_COPIES_TO_SEARCH + localIds.length)) {
    const local = localIds.includes(id) ? tryToLoadRun(runsDir, id) : undefined
    if (local?.origin.by) continue
    const hosts = local && isDone(local) ? [] : copies.filter(copy => copy.id === id).map(({ host }) => host)
    const copy = sessions && (await readLongestCopy(id, hosts, runsDir, sessions))
    const found =
      local && local.past.events.length >= (copy?.run.past.events.length ?? 0) ? { run: local } : copy
    if (!found) continue
    const { run } = found
    const { plan, origin } = run
    const isRollback = origin.inputs === undefined
    if (isRollback) {
      const done = [...replayJournal(run).steps]
        .filter(([, { state }]) => state === 'done')
        .map(([step]) => step)
      for (const undone of listReplacedRunIds(origin))
        undoStepsByRun.set(undone, [...(undoStepsByRun.get(undone) ?? []), ...done])
      continue
    }
    const isClosed = isDone(run) || replacedIds.has(id) || (await wasAbandoned(run, hosts, sessions))
    if (!isClosed) open.push({ ...found, undoSteps: new Set(undoStepsByRun.get(id)) })
    for (const replaced of listReplacedRunIds(origin)) replacedIds.add(replaced)
    const isWhole = !plan.only && !plan.without && plan.steps.some(isPlaybookAction)
    if (isWhole) break
  }
  return open
}

async function listCopies({ topology }: ValidPlaybook, sessions: Sessions) {
  const label = toIdLabel(topology.name)
  const isOfPlaybook = (id: string): boolean => /^\d+-\d+-(.*)-\w+$/.exec(id)?.[1] === label
  const listOn = async (host: HostName) => {
    const ids = (await listRunsStoredOnHost(host, sessions).catch(ignoreSilentHost)) ?? []
    return ids.filter(isOfPlaybook).map(id => ({ host, id }))
  }
  return (await Promise.all(lockableHosts(topology).map(listOn))).flat()
}

/** Returns undefined for a damaged run, so that it does not prevent a new plan. */
function tryToLoadRun(runsDir: string, id: string): StoredRun | undefined {
  try {
    return loadRun(runsDir, id)
  } catch (error) {
    if (error instanceof CommandError) return undefined
    throw error
  }
}

/**
 * Downloads a `runbook apply` run from several hosts, and returns the copy with the longest journal.
 * Returns undefined for runs of other commands, or if no copy is intact.
 */
async function readLongestCopy(id: string, hosts: readonly HostName[], runsDir: string, sessions: Sessions) {
  const readOn = async (fromHost: HostName) => {
    const originFile = await downloadRunFile(fromHost, `${id}/run.kept`, sessions)
    if (parseStored<RunOrigin>('runOrigin', String(originFile)).content?.by) return undefined
    const files = await downloadRun(fromHost, id, sessions)
    if (!files) return undefined
    const { plan, origin, events } = parseAndValidateRun(id, files)
    const run: StoredRun = {
      at: locateRunFolder(runsDir, id),
      plan,
      origin,
      past: { events, bytes: 0, last: '' },
    }
    return { run, fromHost }
  }
  const copies = await Promise.all(hosts.map(host => readOn(host).catch(() => undefined)))
  const whole = copies.filter(copy => copy !== undefined)
  return whole.toSorted((a, b) => b.run.past.events.length - a.run.past.events.length)[0]
}

async function wasAbandoned(
  run: StoredRun,
  hosts: readonly HostName[],
  sessions: Sessions | undefined,
): Promise<boolean> {
  if (isAbandonedByUser(run.at)) return true
  if (!sessions) return false
  const read = (host: HostName) =>
    downloadRunFile(host, `${run.at.id}/${ABANDONED_MARKER}`, sessions).catch(() => undefined)
  const markers = await Promise.all(hosts.map(read))
  return markers.some(marker => Number(marker?.toString()) >= countStarts(run))
}
