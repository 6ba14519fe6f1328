import { type ExitName, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { lockableHosts } from '../../compile/usedHosts.ts'
import { errorMessage } from '../../hosts/errors.ts'
import { Unreachable } from '../../hosts/session.ts'
import { readLeases } from '../../run/leaseState.ts'
import { listRunsStoredOnHost } from '../../run/replicate.ts'
import type { Sessions } from '../../run/runtime.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { openHostSessions } from '../observe/hostSessions.ts'
import { loadPlaybookForItsHosts, type ValidPlaybook } from '../observe/load.ts'
import { isIdOfExecCommand } from './lock.ts'
import { listOpenApplies } from './openApplies.ts'
import { downloadRun, IncompleteCopy, parseAndValidateRun } from './runCopy.ts'
import { storeFetchedRun, type RunOrigin, type StoredRun, loadRun } from './runFolder.ts'

/** Loads a playbook and opens sessions to its hosts, without reading any facts. */
export async function connectToPlaybookHosts(file: string, io: Io) {
  const playbook = await loadPlaybookForItsHosts(file, io)
  return { playbook, ...(await openHostSessions(playbook.topology, playbook.folder, io)) }
}

/** Yields the host and run id of each run journal that is stored on the hosts, best candidate first. */
async function* listJournalCopies(
  host: string,
  { topology }: ValidPlaybook,
  sessions: Sessions,
): AsyncIterable<readonly [host: string, id: string]> {
  const [lease] = (await readLeases([host], sessions)).leases
  const { run = '', name, drill } = lease?.holder ?? {}
  const isUnfinished = lease?.state === 'interrupted' || lease?.state === 'held'
  if (isUnfinished && name === topology.name && !drill && !isIdOfExecCommand(run)) {
    yield [host, run]
    const others = lockableHosts(topology).filter(other => other !== host)
    for (const { host: reachable } of (await readLeases(others, sessions)).leases) yield [reachable, run]
    return
  }
  // Try the run that last locked this host first, since it is the newest. The timestamps in run ids are less reliable,
  // because they come from the clocks of different machines.
  const ids = [...(await listRunsStoredOnHost(host, sessions))].reverse()
  for (const id of ids.sort((a, b) => Number(b === run) - Number(a === run))) yield [host, id]
}

/** Loads the run with this id, or the newest. With `--from-host`, `run` is a playbook, and the run is fetched first. */
export async function loadOrFetchRun(
  command: string,
  { run, fromHost }: { readonly run?: string | undefined; readonly fromHost?: string | undefined },
  runsDir: string,
  io: Io,
): Promise<StoredRun> {
  if (fromHost === undefined) return loadRun(runsDir, run)
  if (run === undefined)
    throw new CommandError(
      'usage',
      '--from-host needs the playbook',
      `runbook ${command} --from-host HOST FILE`,
    )
  await using connection = await connectToPlaybookHosts(run, io)
  const { playbook, sessions } = connection
  const { id, host } = await fetchRunToEnd(command, fromHost, playbook, sessions, runsDir)
  io.err(`fetched run ${id} from ${host}\n`)
  return loadRun(runsDir, id)
}

/**
 * Downloads the run to resume or abandon from a host.
 * That is the newest run, or an earlier unfinished `runbook apply` if the newest run needs no action.
 */
async function fetchRunToEnd(
  command: string,
  fromHost: string,
  playbook: ValidPlaybook,
  sessions: Sessions,
  runsDir: string,
) {
  const newest = await fetchRun(fromHost, playbook, sessions, runsDir)
  const { leases } = await readLeases([fromHost], sessions)
  const last = loadRun(runsDir, newest.id).past.events.at(-1)
  const isDone = last?.kind === 'run-ended' && last.outcome === 'done'
  const isLocking = leases.some(({ state, holder }) => state !== 'free' && holder?.run === newest.id)
  if (isLocking || (!isDone && command !== 'abandon')) return newest
  const [open] = await listOpenApplies(playbook, runsDir, sessions)
  if (!open || open.run.at.id === newest.id) return newest
  if (open.fromHost === undefined) return { id: open.run.at.id, host: fromHost }
  return fetchRun(open.fromHost, playbook, sessions, runsDir, (_, id) => id === open.run.at.id)
}

/** Downloads the run that last locked a host, or else the host's newest run of this playbook. */
export async function fetchRun(
  fromHost: string,
  playbook: ValidPlaybook,
  sessions: Sessions,
  runsDir: string,
  isWanted: (origin: RunOrigin, id: string) => boolean = () => true,
): Promise<{ readonly id: string; readonly host: string }> {
  const { file } = playbook
  const { hosts, name } = playbook.topology
  if (!Object.hasOwn(hosts, fromHost))
    throw new CommandError(
      'usage',
      `${file} has no host '${fromHost}'`,
      `its hosts: ${Object.keys(hosts).join(', ')}`,
    )
  const otherNames = new Set<string>()
  let damaged: { readonly id: string; readonly exit: ExitName; readonly message: string } | undefined
  try {
    for await (const [host, id] of listJournalCopies(fromHost, playbook, sessions)) {
      // After finding a damaged copy of a run, try only other copies of the same run, never an older run.
      if (damaged && damaged.id !== id) break
      const rememberDamage = (exit: ExitName) => (error: unknown) => {
        if (error instanceof Unreachable) throw error
        const state = error instanceof IncompleteCopy ? 'incomplete' : 'damaged'
        const message = sanitizeOutput(`the copy of run ${id} on ${host} is ${state}: ${errorMessage(error)}`)
        damaged ??= { id, exit, message }
        return undefined
      }
      // If the downloaded run fails validation, exit with 'refused', just as for a local run whose files were modified.
      const copy = await downloadRun(host, id, sessions)
        .catch(rememberDamage('invalid'))
        .then(files => files && parseAndValidateRun(id, files))
        .catch(rememberDamage('refused'))
      if (!copy || !isWanted(copy.origin, id)) continue
      if (copy.plan.name !== name) {
        otherNames.add(copy.plan.name)
        continue
      }
      const origin: RunOrigin = {
        ...copy.origin,
        playbook: playbook.path,
        named: file,
        inventory: playbook.topology.inventory,
        ssh: playbook.topology.ssh,
        fetched: { from: host, hosts },
      }
      storeFetchedRun(runsDir, id, { ...copy, origin })
      return { id, host }
    }
  } catch (error) {
    if (!(error instanceof Unreachable)) throw error
    throw new CommandError('unreachable', sanitizeOutput(error.message), sanitizeOutput(error.help))
  }
  const withoutCopy = `If no copy is left: check with ps that no host still runs its commands, then ${formatCommand({ verb: 'lock break', file })} --reason WHY, and ${formatCommand({ verb: 'plan', file })}`
  if (damaged)
    throw new CommandError(
      damaged.exit,
      damaged.message,
      `two hosts have a copy of each run: try --from-host with the other host. ${withoutCopy}`,
    )
  if (otherNames.size > 0)
    throw new CommandError(
      'usage',
      sanitizeOutput(`${fromHost} keeps no run of ${name}, only runs of ${[...otherNames].join(', ')}`),
      'if you changed `name:` in the playbook, restore the old name and try again; otherwise this playbook belongs to another cluster',
    )
  throw new CommandError(
    'usage',
    `${fromHost} keeps no run of ${name}`,
    `two hosts have a copy of each run: the first host by name, and the next host (in another site, if there is one); try the other one. ${withoutCopy}`,
  )
}
