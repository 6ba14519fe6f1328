// What the running command has changed so far, for the message that it prints when it is interrupted.
import type { Connect, Session } from '../../hosts/session.ts'
import { joinFirstNames } from '../../plan/collections.ts'
import type { Host, HostName } from '../../plan/step.ts'
import { CommandError } from './exit.ts'

interface Advice {
  /** The commands to suggest for continuing after an interruption. Defaults to the command that the user typed. */
  readonly next?: readonly string[]
  /** The command to suggest instead of `next` if hosts are still locked. */
  readonly ifLocked?: string
}

interface ChangeLog {
  readonly typedCommand: string
  readonly changedHosts: Set<HostName>
  /** Hosts on which runbook wrote its own bookkeeping files, such as the result of the last `runbook apply`. */
  readonly recordHosts: Set<HostName>
  readonly lockedHosts: Set<HostName>
  /** Descriptions of other changes, keyed by the thing that was changed. */
  readonly sentences: Map<string, string>
  advice?: Advice
  stoppedBy?: NodeJS.Signals
}

const OWN_FOLDER = '/var/lib/runbook/'
const MAX_NAMED_HOSTS = 12

/** The changes that the current command has made so far. Undefined for commands that cannot change hosts. */
let log: ChangeLog | undefined

/** Thrown if the user interrupts a command between two runs, or at a prompt. The CLI adds a list of the changes made so far. */
export class Interrupted extends CommandError {}

export const describeSignal = (signal: NodeJS.Signals): string => (signal === 'SIGINT' ? 'Ctrl-C' : signal)

/** Starts tracking the changes that the current command makes. Returns a function that stops the tracking. */
export function openChangeLog(typedCommand: string): () => void {
  log = {
    typedCommand,
    changedHosts: new Set(),
    recordHosts: new Set(),
    lockedHosts: new Set(),
    sentences: new Map(),
  }
  return () => (log = undefined)
}

/**
 * Records a change for the message that is shown if the command is interrupted. Call this before making the change. A later
 * call with the same `subject` replaces the earlier sentence.
 */
export function noteChange(sentence: string, subject = sentence): void {
  log?.sentences.set(subject, sentence)
}

export function noteChangedHost(host: HostName): void {
  log?.changedHosts.add(host)
}

/** Sets the commands to suggest to the user if the current command is interrupted later. */
export function adviseIfInterrupted(advice: Advice): void {
  if (log) log.advice = advice
}

/**
 * Remembers that a signal such as Ctrl-C arrived while a plan was running. That plan may still finish successfully, so without
 * this flag the command would go on to its next plan.
 */
export function noteStopRequest(signal: NodeJS.Signals): void {
  if (log) log.stoppedBy = signal
}

/** @throws Interrupted if a signal such as Ctrl-C arrived while this command was running an earlier plan */
export function requireNoStopRequest(): void {
  const signal = log?.stoppedBy
  if (signal === undefined) return
  const exit = signal === 'SIGTERM' ? 'terminated' : 'interrupted'
  throw new Interrupted(exit, `stopped by ${describeSignal(signal)}`)
}

/**
 * Connects to a host, and tracks whether the session changes that host, for the message that is shown after an interruption.
 * Changes made through `session.stream` are not tracked, so the caller has to record them.
 */
export function connectNotingChanges(connect: Connect, host: Host): Promise<Session> {
  const openLog = log
  return openLog
    ? connect(host).then(session => withChangesNoted(session, host.name, openLog))
    : connect(host)
}

function withChangesNoted(
  session: Session,
  host: HostName,
  { changedHosts, recordHosts, lockedHosts }: ChangeLog,
): Session {
  const noted =
    <Args extends unknown[], Result>(send: (...args: Args) => Result) =>
    (...args: Args): Result => {
      changedHosts.add(host)
      return send(...args)
    }
  const sendLease = session.lease?.bind(session)
  return {
    ...session,
    exec(line, options) {
      if (!options.attachOnly) changedHosts.add(host)
      return session.exec(line, options)
    },
    write(path, ...rest) {
      const hosts = path.startsWith(OWN_FOLDER) ? recordHosts : changedHosts
      hosts.add(host)
      return session.write(path, ...rest)
    },
    ...(session.sequence && { sequence: noted(session.sequence.bind(session)) }),
    ...(session.take && { take: noted(session.take.bind(session)) }),
    ...(session.attach && { attach: noted(session.attach.bind(session)) }),
    ...(sendLease && {
      async lease(action) {
        if (action.verb === 'take') lockedHosts.add(host)
        if (action.verb === 'end') recordHosts.add(host)
        const status = await sendLease(action)
        const wasRefused = action.verb === 'take' && status.nonce !== action.nonce
        if (action.verb === 'end' || wasRefused) lockedHosts.delete(host)
        return status
      },
    }),
  }
}

/** Lists what the command has changed, as indented lines. Returns '' if it has changed nothing. */
export function renderChanges(): string {
  if (!log) return ''
  const { changedHosts, recordHosts, lockedHosts, sentences } = log
  const join = (hosts: ReadonlySet<HostName>): string => joinFirstNames([...hosts].sort(), MAX_NAMED_HOSTS)
  const lines = [...sentences.values()]
  if (changedHosts.size > 0) lines.push(`changes were sent to ${join(changedHosts)}`)
  if (lines.length === 0 && recordHosts.size > 0)
    lines.push(`only runbook's own records were changed, on ${join(recordHosts)}`)
  const lockNote =
    lines.length === 0 ? 'nothing was changed, but these hosts are still locked' : 'still locked'
  if (lockedHosts.size > 0) lines.push(`${lockNote}: ${join(lockedHosts)}`)
  return lines.map(line => `  ${line}\n`).join('')
}

/** Formats the message for an interrupted command: the reason, the changes made so far, and the command to run next. */
export function renderInterruption(reason: string): string {
  if (!log) return `runbook: ${reason}\n`
  const { typedCommand, advice, lockedHosts } = log
  const changes = renderChanges()
  if (changes === '') return `runbook: ${reason}; nothing was changed\nnext: ${typedCommand}\n`
  const unlock = lockedHosts.size > 0 ? advice?.ifLocked : undefined
  const commands = unlock === undefined ? (advice?.next ?? [typedCommand]) : [unlock]
  return `runbook: ${reason}\n${changes}${commands.map(command => `next: ${command}\n`).join('')}`
}
