import { randomUUID } from 'node:crypto'
import { basename, dirname } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { type Notice, openTargets, type TargetSettings } from '../../adapters/notices/targets.ts'
import { exits } from '../../adapters/terminal/exit.ts'
import { nameWithInventory } from '../../adapters/terminal/inventoryFlag.ts'
import type { Io, NoticeDraft } from '../../adapters/terminal/io.ts'
import { refusePullRequestTargetJob } from '../../adapters/terminal/trusted.ts'
import { hideUrlPasswords } from '../../plan/urlPasswords.ts'
import { escapeToOneLine } from '../../plan/visible.ts'
import { loadPlaybook } from '../../playbook/read.ts'
import { maskKnownSecrets } from '../../run/redact.ts'
import { nameOperator } from './lock.ts'
import { readOriginIfIntact } from './runFolder.ts'

type Playbook = Parameters<NoticeDraft['notePlaybook']>[0]

export interface CommandEnding {
  readonly command: string
  /** Undefined if the command runs without a playbook, as `runbook resume` can. */
  readonly playbook: Playbook | undefined
  readonly results: readonly Parameters<NoticeDraft['noteResult']>[0][]
  readonly code: number
  readonly error: string | undefined
  readonly conclusion: string
  readonly nextCommands: readonly string[]
}

/** The timeout is short, because the user waits while the notification is sent. A failed notification is not retried. */
const TIMEOUT_MS = 15_000
/** Chat services cut off or reject long messages. */
const MAX_SUMMARY_LINES = 60
const MAX_LINE_LENGTH = 300
const ALLOWED_COMMANDS_VARIABLE = 'RUNBOOK_NOTICE_COMMANDS'

/** Notifies each configured target that a command has ended. Never throws: a failed delivery is just a warning. */
export async function announceEnding(ending: CommandEnding, io: Io): Promise<void> {
  const warn = (error: unknown): void => {
    const reason = maskKnownSecrets(error instanceof Error ? error.message : String(error))
    io.err(`warning: a notice could not be sent: ${escapeToOneLine(reason.replaceAll(/\n\s*/g, ': '))}\n`)
  }
  try {
    const playbook = ending.playbook ?? findPlaybookOfRun(ending.results.at(-1)?.folder)
    if (!playbook?.topology.notify) return
    const { on, webhook, mail, mailServer, command } = playbook.topology.notify
    const notice = buildNotice(ending, playbook, nameOperator(io.env))
    if (on && !on.some(event => event === notice.event)) return
    refusePullRequestTargetJob(io.env)
    // Send to each target separately, so that one target's missing secret does not block the others.
    const targets: readonly (TargetSettings | undefined)[] = [
      mail && { mail: { ...mail, ...(mailServer && { server: mailServer.secret }) } },
      webhook && { webhook: webhook.secret },
      command && { command },
    ]
    await Promise.all(targets.map(async target => target && send(notice, target, playbook, io).catch(warn)))
  } catch (error) {
    warn(error)
  }
}

/** Loads a run's playbook, to read its notification targets. The run's own files may come from an untrusted host. */
function findPlaybookOfRun(folder: string | undefined): Playbook | undefined {
  const origin = folder === undefined ? undefined : readOriginIfIntact(dirname(folder), basename(folder))
  if (origin?.playbook === undefined) return undefined
  const { topology } = loadPlaybook(origin.playbook, () => [], origin.set, true, origin.inventory)
  return topology && { topology, path: origin.playbook }
}

async function send(notice: Notice, target: TargetSettings, { path }: Playbook, io: Io): Promise<void> {
  const [program] = target.command ?? []
  const allowed = (io.env[ALLOWED_COMMANDS_VARIABLE] ?? '').split(',').map(name => name.trim())
  if (program !== undefined && !allowed.includes(program))
    throw new Error(
      `a playbook may not start '${program}'; allow it with ${ALLOWED_COMMANDS_VARIABLE}=${program}`,
    )
  const options = { file: basename(path), timeoutMs: TIMEOUT_MS }
  const err = (text: string): void => io.err(maskKnownSecrets(text))
  const senders = await openTargets(target, options, { env: io.env, err, cwd: dirname(path) })
  // sendmail has no timeout of its own, and the timeout for a mail server applies to each reply, not to the whole exchange.
  const { promise: timeout, reject } = Promise.withResolvers<never>()
  const timer = setTimeout(() => reject(new Error('sending the mail timed out')), TIMEOUT_MS + 1000)
  await Promise.race([...senders.values().map(one => one(notice)), timeout]).finally(() =>
    clearTimeout(timer),
  )
}

function buildNotice(ending: CommandEnding, { topology, path }: Playbook, operator: string): Notice {
  const { command, results, code, error = '', conclusion, nextCommands } = ending
  const run = results.at(-1)?.id
  const [event, outcome] = describeOutcome(code, run !== undefined)
  const summaryLines = [...results.map(({ summary }) => summary.trimEnd()), error]
    .join('\n')
    .trim()
    .split('\n')
  // Keep the last lines, because a summary ends with its failure.
  const omitted = summaryLines.splice(0, summaryLines.length - MAX_SUMMARY_LINES)
  const paragraphs = [
    [...(omitted.length > 0 ? [`... ${omitted.length} earlier lines`] : []), ...summaryLines],
    [conclusion.trim()],
    [...new Set(nextCommands)].filter(line => !conclusion.includes(line)),
    [`${run === undefined ? 'nothing was run' : `run ${run}`}; started by ${operator}`],
  ]
  // Lines are masked before they are shortened, since a part of a secret would no longer be recognized.
  const clean = (lines: readonly string[]): string =>
    hideUrlPasswords(maskKnownSecrets(stripVTControlCharacters(lines.join('\n'))))
      .split('\n')
      .map(line => (line.length > MAX_LINE_LENGTH ? `${line.slice(0, MAX_LINE_LENGTH)}…` : line))
      .join('\n')
  return {
    id: randomUUID(),
    event,
    subject: `${command} of ${topology.name} (${nameWithInventory(basename(path), topology.inventory)}) ${outcome}`,
    body: paragraphs
      .map(clean)
      .filter(text => text !== '')
      .join('\n\n'),
    ...(run !== undefined && { run }),
    code,
  }
}

function describeOutcome(code: number, hasBegun: boolean): readonly [Notice['event'], string] {
  if (code === exits.ok) return ['done', 'is done']
  if (code === exits.unanswered && hasBegun) return ['waits', 'waits for an answer']
  const endings: { readonly [code: number]: string } = {
    [exits.atRisk]: 'is done, but leaves a risk',
    [exits.unsteady]: 'needs attention',
    [exits.rolledBack]: 'failed, and was rolled back',
    [exits.interrupted]: 'was interrupted',
    [exits.terminated]: 'was terminated',
  }
  return ['failed', `${endings[code] ?? 'failed'} (exit code ${code})`]
}
