import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { requireNoRunId } from '../../adapters/terminal/runId.ts'
import { parseDurationFlag } from '../../adapters/terminal/seconds.ts'
import { handleInterrupts } from '../../adapters/terminal/signals.ts'
import { suggestName } from '../../plan/nearest.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { Redact } from '../../run/redact.ts'
import { waitUnlessStopped } from '../../run/waitFor.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import {
  createLogReader,
  listLogTargets,
  type LogBatch,
  type LogTarget,
  MAX_LOG_LINES,
} from '../../workflow/logs/readLogs.ts'
import { maskPlaybookSecretsAndListUnmasked, openHostSessions } from '../../workflow/observe/hostSessions.ts'
import { resolveHostPattern } from '../../workflow/observe/limitFlag.ts'
import { loadValidPlaybook } from '../../workflow/observe/load.ts'

interface LogsArgs {
  /** A service, stack or product. */
  readonly what: string
  readonly file: string
  readonly follow: boolean
  readonly since?: string
  readonly tail?: number
  readonly limit?: string
  readonly json: boolean
}

const DEFAULT_LINES = 100
const POLL_MS = 1_000
/**
 * How long to wait for the first log lines from all hosts, so that we can print them sorted by time. After this timeout we print
 * what we have, so that a slow host does not delay the whole output.
 */
const MERGE_MS = 3_000

/** Prints the logs of a service, stack or product from all its hosts. Exits with 11 if some could not be read. */
export async function logs(args: LogsArgs, io: Io): Promise<number> {
  const backSeconds = args.since === undefined ? 0 : parseDurationFlag(args.since, '--since')
  const mostLines = args.tail ?? (args.since === undefined ? DEFAULT_LINES : MAX_LOG_LINES)
  if (!Number.isInteger(mostLines) || mostLines < 1)
    throw new CommandError('usage', '--tail takes a whole number of 1 or more')
  requireNoRunId(args.what)
  requirePlaybookLast(args, io)
  const { topology, folder } = await loadValidPlaybook(args.file, io)
  const { source, hosts } = selectTarget(args, topology)
  await using connection = await openHostSessions(topology, folder, io, undefined, 'look')
  const { runtime, sessions } = connection
  const unread = await maskPlaybookSecretsAndListUnmasked(topology, runtime)
  if (unread.length > 0)
    io.err(`these secrets were not read, so the logs may show them unmasked: ${unread.join(', ')}\n`)

  const stop = new AbortController()
  const abort = (): void => stop.abort()
  using _interrupt = args.follow ? handleInterrupts(abort, abort) : undefined
  process.stdout.once('error', abort)
  const printer = createPrinter(args.json, runtime.redact, io)
  const pause = (ms: number) => waitUnlessStopped(io.clock.sleep(ms, stop.signal), stop.signal)
  try {
    const readers = hosts.map(host => {
      const read = createLogReader(host, source, { backSeconds, mostLines }, sessions)
      const readOnce = async (): Promise<void> => printer.add(host, await read())
      return { readOnce, first: readOnce() }
    })
    await Promise.race([Promise.all(readers.map(({ first }) => first)), pause(MERGE_MS)])
    printer.flush()
    const followed = readers.map(async ({ first, readOnce }) => {
      await first
      printer.flush()
      while (args.follow && !stop.signal.aborted) {
        await readOnce()
        printer.flush()
        await pause(POLL_MS)
      }
    })
    await Promise.all(followed)
    return printer.finish(args.what)
  } finally {
    abort()
    process.stdout.off('error', abort)
  }
}

/**
 * Throws if the user swapped the arguments, as in `runbook logs prod.yml web`. We check the file extension and not just whether
 * the path exists, because a stack may have the same name as a local folder.
 */
function requirePlaybookLast({ what, file }: LogsArgs, { cwd }: Io): void {
  if (!/\.(ya?ml|json)$/.test(what) || !existsSync(resolve(cwd, what))) return
  throw new CommandError(
    'invalid',
    `logs takes the service, stack or product first, and then the playbook ${what}`,
    formatCommand({ verb: 'logs', subject: file, file: what }),
  )
}

function selectTarget({ what, limit }: LogsArgs, topology: Topology): LogTarget {
  const targets = listLogTargets(topology)
  const target = targets.get(what)
  if (target === undefined)
    throw new CommandError(
      'usage',
      `the playbook has no service, stack or product '${what}'`,
      suggestName(what, [...targets.keys()], 'logs'),
    )
  const allowed = limit === undefined ? target.hosts : resolveHostPattern(limit, topology)
  const hosts = target.hosts.filter(host => allowed.includes(host))
  if (hosts.length > 0) return { ...target, hosts }
  throw new CommandError(
    'usage',
    `--limit leaves no host of ${what}`,
    `its hosts are ${target.hosts.join(', ')}`,
  )
}

/**
 * Buffers log lines from several hosts until `flush` prints them sorted by time. An error in reading a host's logs is printed
 * once, and again only if the error changes.
 */
function createPrinter(json: boolean, redact: Redact, io: Io) {
  const toSafeText = (text: string): string => redact.text(sanitizeOutput(redact.text(text)))
  const problemsByHost = new Map<HostName, string>()
  let waiting: LogBatch['lines'] = []
  let isEmpty = true
  return {
    add(host: HostName, { lines, problems }: LogBatch): void {
      waiting = [...waiting, ...lines]
      const text = problems.map(problem => `${host} ! ${toSafeText(problem)}\n`).join('')
      if (text !== (problemsByHost.get(host) ?? '')) io.err(text || `${host} ! its logs can be read again\n`)
      problemsByHost.set(host, text)
    },
    flush(): void {
      const sorted = waiting.toSorted((a, b) => Number(a.at > b.at) - Number(a.at < b.at))
      const rows = sorted.map(line => {
        const [source, text] = [toSafeText(line.source), toSafeText(line.text)]
        return json
          ? JSON.stringify({ ...line, source, text })
          : `${line.at.slice(0, 23)}Z ${line.host} ${source} | ${text}`
      })
      if (rows.length > 0) io.out(`${rows.join('\n')}\n`)
      isEmpty &&= rows.length === 0
      waiting = []
    },
    finish(what: string): number {
      if ([...problemsByHost.values()].some(Boolean)) return exits.unreachable
      if (isEmpty) io.err(`the hosts have no matching log lines of ${what}\n`)
      return exits.ok
    },
  }
}
