import { existsSync } from 'node:fs'
import { join, relative, resolve } from 'node:path'
import { exits } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { DEFAULT_PLAYBOOK } from '../../adapters/terminal/options.ts'
import { usedHosts } from '../../compile/usedHosts.ts'
import { Unreachable } from '../../hosts/session.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { Event } from '../../run/event.ts'
import { readJournal } from '../../run/journal.ts'
import type { Sessions } from '../../run/runtime.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { labelEnding } from '../../views/failure.ts'
import { alignColumns } from '../../views/layout.ts'
import { readOriginIfIntact, listRunIds } from '../../workflow/runs/runFolder.ts'
import { openHostSessions } from '../../workflow/observe/hostSessions.ts'
import { loadPlaybookForItsHosts } from '../../workflow/observe/load.ts'
import { printReleases } from './historyReleases.ts'

interface HistoryArgs {
  readonly file?: string
  readonly stack?: string
  readonly runsDir: string
  readonly json: boolean
}

/**
 * Lists past runs. Without a playbook, reads the run logs on this machine. With a playbook, reads the audit logs on its hosts,
 * and also lists the past releases of its swarm stacks.
 */
export async function history(args: HistoryArgs, io: Io): Promise<number> {
  const { file, stack, json } = args
  if (file === undefined && stack === undefined)
    return printLocalHistory(resolve(io.cwd, args.runsDir), json, io)
  const { topology, folder } = await loadPlaybookForItsHosts(file ?? DEFAULT_PLAYBOOK, io)
  await using connection = await openHostSessions(topology, folder, io)
  if (stack !== undefined) return await printReleases(topology, stack, json, connection, io)
  const code = await printAuditHistory(topology, json, connection.sessions, io)
  // With `--json`, every line must be an audit log entry, so omit the stacks' releases.
  for (const { name } of json ? [] : (topology.stacks ?? []))
    await printReleases(topology, name, json, connection, io)
  return code
}

function printLocalHistory(runsDir: string, json: boolean, io: Io): number {
  const runs = listRunIds(runsDir).flatMap(id => {
    const path = join(runsDir, id, 'journal.jsonl')
    const { inventory } = readOriginIfIntact(runsDir, id) ?? {}
    return existsSync(path) ? [{ ...summarizeRun(id, path), ...(inventory && { inventory }) }] : []
  })
  if (runs.length === 0)
    io.err(
      `there are no runs in ${relative(io.cwd, runsDir) || '.'}; \`runbook history FILE\` lists the runs that are recorded on the hosts\n`,
    )
  const lines = json ? runs.map(run => JSON.stringify(run)) : alignColumns(runs.map(formatRunColumns))
  io.out(lines.map(line => `${line}\n`).join(''))
  return exits.ok
}

function formatRunColumns({
  id,
  outcome,
  changed,
  plan,
  inventory,
  without = [],
  only = [],
}: RunSummary): string[] {
  const scope = [
    ...(inventory === undefined ? [] : [inventory]),
    ...(only.length === 0 ? [] : [`only ${only.join(', ')}`]),
    ...(without.length === 0 ? [] : [`without ${without.join(', ')}`]),
  ]
  return [id, outcome, `${changed} changed`, `plan ${plan.slice(0, 12)}`, scope.join(' ')]
}

interface RunSummary {
  readonly id: string
  readonly outcome: string
  readonly changed: number
  readonly plan: string
  readonly inventory?: string
  readonly without?: readonly string[]
  readonly only?: readonly string[]
}

function summarizeRun(id: string, path: string): RunSummary {
  let events: readonly Event[]
  try {
    events = readJournal(path).events
  } catch (error) {
    return { id, outcome: `unreadable (${(error as Error).message})`, changed: 0, plan: '' }
  }
  const first = events.find(event => event.kind === 'run-started')
  return {
    id,
    outcome: labelEnding(events),
    changed: events.filter(event => event.kind === 'step-done' && event.how === 'changed').length,
    plan: first?.plan ?? '',
    ...(first?.without && { without: first.without }),
    ...(first?.only && { only: first.only }),
  }
}

const MAX_AUDIT_LINES = 200

/** Prints the audit logs of all hosts, merging identical entries into one line. */
async function printAuditHistory(
  topology: Topology,
  json: boolean,
  sessions: Sessions,
  io: Io,
): Promise<number> {
  const hostsByLine = new Map<string, string[]>()
  let unreachableCount = 0
  for (const host of usedHosts(topology)) {
    try {
      const text = await (await sessions.to(host)).audit?.(MAX_AUDIT_LINES)
      for (const line of (text ?? '').split('\n').filter(entry => entry !== ''))
        hostsByLine.set(line, [...(hostsByLine.get(line) ?? []), host])
    } catch (error) {
      if (!(error instanceof Unreachable)) throw error
      unreachableCount += 1
      io.err(`host ${host} could not be reached: ${sanitizeOutput(error.message)}\n`)
    }
  }
  const lines = [...hostsByLine].map(([line, hosts]) => ({ auditEntry: parseAuditLine(line), hosts }))
  lines.sort((a, b) => Number(a.auditEntry.at > b.auditEntry.at) - Number(a.auditEntry.at < b.auditEntry.at))
  if (lines.length === 0 && unreachableCount === 0) io.err('the audit logs on the hosts list no runs\n')
  for (const { auditEntry, hosts } of lines)
    io.out(json ? `${JSON.stringify({ ...auditEntry, hosts })}\n` : formatAuditEntry(auditEntry, hosts))
  return unreachableCount > 0 ? exits.unreachable : exits.ok
}

type AuditEntry = { readonly at: string; readonly [name: string]: string }

/** Parses an audit log line defensively, because anyone with root on the host can write to the log. */
function parseAuditLine(line: string): AuditEntry {
  try {
    const fields = Object.entries(JSON.parse(line) as object)
    const sanitizedFields = fields.map(([name, value]) => [name, sanitizeOutput(String(value))] as const)
    return { at: '', ...Object.fromEntries(sanitizedFields) }
  } catch {
    return { at: '', did: sanitizeOutput(line) }
  }
}

function formatAuditEntry(entry: AuditEntry, hosts: readonly string[]): string {
  const { at: time, who: user = '?', from: machine = '?', did: action = '?' } = entry
  const { run = '', plan = '', result, ci, reason } = entry
  const resultText = result === undefined ? '' : `(${result})`
  const actionWords = [action, resultText, run, plan === '' ? '' : `plan ${plan.slice(0, 12)}`]
  const details = [ci, reason].filter(detail => detail !== undefined)
  const words = [time, `${user}@${machine}`, ...actionWords, ...details].filter(word => word !== '').join(' ')
  return `${words} · ${hosts.length === 1 ? (hosts[0] ?? '') : `${hosts.length} hosts`}\n`
}
