import type { Exit } from '../../plan/exit.ts'
import { Fenced } from '../agent/lease.ts'
import type { CommandLine } from '../commandLine.ts'
import { type ExecOptions, NOT_STARTED_CODE, type Session, TIMED_OUT } from '../session.ts'
import { cancelUnstartedJob } from './abort.ts'
import { type AgentCall, fenceCalls, jobFolderName } from './calls.ts'
import { createJobOutput } from './collect.ts'
import type { HostLink } from './link.ts'
import { ceilToSeconds, RESPONSE_GRACE_MS, responseTimeoutError } from './request.ts'
import { type Timestamp, hasRebootedSince, currentTimestamp } from './rebootCheck.ts'
import type { OutputSink } from './shell.ts'

/** The first polls of a job come quickly, so that short commands finish with little delay. */
const FIRST_POLL_SECONDS = [0.005, 0.01, 0.02, 0.04, 0.08, 0.15, 0.3]
const POLL_SECONDS = 0.25
/** Timeout for starting a job. Allows for a hung systemd, which delays the start by up to 50 seconds. */
export const JOB_START_TIMEOUT_MS = 60_000
/** After a job has exceeded its timeout, how long we wait for the host to kill the job. */
const STOP_GRACE_MS = 60_000

const NOTES = {
  gone: 'the command started, but ended without an exit code (killed, or the host went down): its progress is unknown',
  rebooted:
    'the command started, but the host rebooted before it returned an exit code: its progress is unknown',
  restarted:
    'the host rebooted after the command was sent, or did not report its uptime: it is unknown whether the command started and how far it got',
  neverSeen: 'the host has no record of the command: it never started, or the record is gone',
  forgotten:
    'the command was started, but the host has no record of it (the host crashed before saving the record, or was restored from a snapshot): its progress is unknown',
  unlocked:
    'the connection was lost after the command was sent, and the host has neither a record of it nor the lock of this run, as after a reboot with a full disk: its progress is unknown',
  cancelled: `the command was not started: it was cancelled after waiting ${JOB_START_TIMEOUT_MS / 1000} s for the host to start it`,
}

interface JobHost {
  readonly probe: Session['probe']
  readonly link: HostLink
  readonly host: string
}

interface TrackedJob {
  readonly line: CommandLine
  readonly options: ExecOptions
  readonly output: ReturnType<typeof createJobOutput>
  /** True once the host has confirmed that the job started. Until then, every poll asks the host to start the job. */
  isStarted: boolean
  firstSentAt?: Timestamp
  /** Number of times the command was sent. Reset to 0 whenever the host confirms that it has not started the command. */
  sendCount: number
  pollCount: number
}

/** Starts a named job on the host, or attaches to the existing job, and polls until the job ends. */
export async function runJob(target: JobHost, line: CommandLine, options: ExecOptions): Promise<Exit> {
  const seconds = String(ceilToSeconds(options.timeoutMs))
  const timeoutNote = options.renewsTimeout
    ? `stopped, since it transferred almost no data for ${seconds} s`
    : `stopped after ${seconds} s, its time limit`
  const output = createJobOutput(options.onLine)
  const { finish } = output
  const finishWithoutTrace = (note: string, upSeconds = 0): Exit => ({
    ...finish(undefined, note),
    gone: { upSeconds },
  })
  const job: TrackedJob = {
    line,
    options,
    output,
    isStarted: options.attachOnly === true,
    sendCount: 0,
    pollCount: 0,
  }
  let startDeadline = performance.now() + JOB_START_TIMEOUT_MS
  let deadline = options.renewsTimeout ? Infinity : performance.now() + options.timeoutMs + STOP_GRACE_MS
  for (;;) {
    const { status, startError } = await pollJob(target.link, job)
    job.pollCount += 1
    const [state = '', code = ''] = status
    switch (state) {
      case 'rc':
        return finish(Number(code))
      case 'late':
        return { ...finish(TIMED_OUT, timeoutNote), timedOut: true }
      case 'aborted':
        return {
          ...finish(undefined, await readJobAbortReason(target, options.job)),
          aborted: true,
          ...(job.pollCount === 1 && { atOnce: true }),
        }
      case 'gone':
        if (code === '') return { ...finish(undefined, NOTES.gone), gone: {} }
        return finishWithoutTrace(NOTES.rebooted, Number(code) || 0)
      case 'restarted':
        return finishWithoutTrace(NOTES.restarted)
      case 'noUptime':
        return finish(undefined, NOTES.restarted)
      case 'fenced':
        if (job.sendCount > 1) return finishWithoutTrace(NOTES.unlocked)
        throw new Fenced(target.host)
      case 'none':
        return finish(NOT_STARTED_CODE, `the command was not started: ${startError.trim()}`)
      case 'wait':
        if (options.attachOnly) return finishWithoutTrace(NOTES.neverSeen)
        if (job.isStarted) return finishWithoutTrace(NOTES.forgotten)
        job.sendCount = 0
        if (performance.now() > startDeadline) {
          // The job has not started in time, so cancel it. If left pending, it could start later and run at the same time as a
          // retry.
          if (await cancelUnstartedJob(target, options.job)) return finish(NOT_STARTED_CODE, NOTES.cancelled)
          startDeadline = Number.POSITIVE_INFINITY
        }
        break
      default:
        job.isStarted = true
        // The host reports 'late' when the command has timed out. We cannot compute that time here, because progress can extend
        // it. From then on, limit our wait, because a process that is stuck on a dead disk cannot be killed.
        if (code === 'late') deadline = Math.min(deadline, performance.now() + STOP_GRACE_MS)
    }
    if (performance.now() > deadline) {
      const note = `the host did not stop the command at its time limit of ${seconds} s; it may still be running`
      return { ...finish(undefined, note), atWork: true }
    }
  }
}

/** Starts the job if needed and streams its output for up to ten seconds. Returns the job's state afterwards. */
async function pollJob(
  link: HostLink,
  job: TrackedJob,
): Promise<{ status: readonly string[]; startError: string }> {
  const { line, options, output, isStarted } = job
  const name = options.job
  const isFirst = job.pollCount === 0
  let startError = ''
  const status = await link.use(async (shell, pool, progress) => {
    const unconfirmedSince = isStarted ? undefined : job.firstSentAt
    const hasRebooted = unconfirmedSince ? await hasRebootedSince(shell, unconfirmedSince) : false
    if (hasRebooted !== false) return [hasRebooted ? 'restarted' : 'noUptime']
    job.firstSentAt ??= currentTimestamp()
    job.sendCount += 1
    const isShortOfShells = pool.limit() < 3
    const usualWaitSeconds = isShortOfShells ? 2 : 10
    // When reattaching to a job, do not wait on the first poll, which only has to find out whether the job exists.
    const waitSeconds = options.attachOnly && isFirst ? 0 : usualWaitSeconds
    const delays = [
      ...(isFirst ? FIRST_POLL_SECONDS : []),
      ...Array.from({ length: waitSeconds / POLL_SECONDS }, () => POLL_SECONDS),
    ]
    const start: AgentCall = {
      call: 'job',
      id: 0,
      name,
      seconds: ceilToSeconds(options.timeoutMs),
      renews: options.renewsTimeout === true,
      line,
    }
    const follow: AgentCall = { call: 'follow', id: 1, name, ...output.offsets(), delays }
    const calls = isStarted ? [follow] : [...fenceCalls(options.fence), start, follow]
    const sink: OutputSink = (id, stream, bytes) => {
      if (id === start.id) startError += Buffer.from(bytes).toString('utf8')
      else {
        progress()
        output.add(stream, bytes)
      }
    }
    const ends = new Map<number, readonly string[]>()
    const timeoutMs = waitSeconds * 1000 + (isStarted ? RESPONSE_GRACE_MS : JOB_START_TIMEOUT_MS)
    // A live host always answers a poll within the timeout, so treat no answer as a dead connection.
    if ((await shell.ask(calls, isStarted ? [1] : [0, 1], sink, timeoutMs, ends)) === 'late')
      throw responseTimeoutError(shell)
    return ends.get(follow.id) ?? []
  })
  return { status, startError }
}

async function readJobAbortReason({ probe }: JobHost, job: string): Promise<string> {
  const script =
    'home=/var/lib/runbook; [ "$(id -u)" = 0 ] || home=$HOME/.runbook; cat "$home/jobs/$1/aborted"'
  const line: CommandLine = { argv: ['sh', '-c', script, 'runbook-aborted', jobFolderName(job)], env: {} }
  const [result] = await probe([line], { timeoutMs: 10_000 })
  const reason = result?.stdout.trim() ?? ''
  return `${reason === '' ? 'ended by hand' : reason}: its progress is unknown`
}
