import type ssh2 from 'ssh2'
import type { Exit } from '../plan/exit.ts'
import type { Host, HostName } from '../plan/step.ts'
import { type Fence, Fenced, FENCED_CODE, formatLease } from '../hosts/agent/lease.ts'
import { BASE_SCRIPT, ON_DEMAND_SCRIPTS } from '../hosts/agent/scripts.ts'
import { formatMarker } from '../hosts/protocol/scan.ts'
import type { Session } from '../hosts/session.ts'
import { SUDO_MARKERS } from '../hosts/login/sudo.ts'
import { buildPathProbe } from '../plan/pathProbe.ts'
import { createStreamingRemoteCallParser } from './readCalls.ts'
import { type AgentCall, JOB } from '../hosts/protocol/calls.ts'
import type { JobCommand } from '../hosts/protocol/sequenceCalls.ts'
import { serveSequence } from './runner.ts'
import { errorMessage, toError } from '../hosts/errors.ts'
import { resultWithinTimeout } from '../hosts/timeout.ts'

export interface ShellOptions {
  /** The password that sudo accepts. If absent, any password is accepted. */
  readonly sudoPassword?: string
  /** Called before each call is handled. `drop()` closes the connection at that point. */
  readonly onCall?: (host: HostName, call: AgentCall, drop: () => void) => void
}

/** A job started through this server. Jobs keep running after their connection closes. */
export interface Job {
  exit?: Exit
  error?: Error
  readonly done: Promise<void>
}

/**
 * All simulated hosts run in one process. A shell yields to the event loop after this many calls, because otherwise the shells of
 * other hosts would appear to hang at startup.
 */
const CALLS_PER_TURN = 16
const HANDOVER_MS = 500
const SUCCESS_STATUS: Reply['status'] = ['0']

/** Simulates, on one SSH channel, the remote shell and the shell functions that runbook defines in it. */
export function serveShell(
  channel: ssh2.ServerChannel,
  host: Host,
  connected: Promise<Session>,
  jobs: Map<string, Job>,
  options: ShellOptions,
  drop: () => void,
): void {
  const decoder = new TextDecoder()
  const parseCalls = createStreamingRemoteCallParser()
  const closing = new AbortController()
  let awaitsSudoPassword = typeof host.sudo === 'object'
  let awaitedPrelude = BASE_SCRIPT
  let text = ''
  let nonce = ''
  let isClosed = false
  let queue = Promise.resolve()
  let callCount = 0
  let fence: Fence | undefined
  /** Set while a `take` call is reading raw bytes from the channel. */
  let upload:
    | { readonly wanted: number; readonly parts: Uint8Array[]; readonly done: (all: Uint8Array) => void }
    | undefined
  let file: { readonly path: string; readonly mode: string; readonly parts: Uint8Array[] } | undefined

  const stop = (reason: string): void => {
    isClosed = true
    channel.stderr.write(`simulator: ${reason}\n`)
    channel.exit(2)
    channel.end()
  }
  const writeMarker = (...words: readonly string[]): void => {
    if (isClosed) return
    channel.write(formatMarker(nonce, words))
    channel.stderr.write(formatMarker(nonce, words))
  }
  const writeOutput = (stdout: string | Uint8Array, stderr: string | Uint8Array): void => {
    if (isClosed) return
    if (stdout.length > 0) channel.write(stdout)
    if (stderr.length > 0) channel.stderr.write(stderr)
  }

  const consumeFence = (): Fence | undefined => {
    const current = fence
    fence = undefined
    return current
  }

  /** Returns the reply for a remote call, or undefined for calls that the protocol does not answer individually. */
  const handleCall = async (call: AgentCall, session: Session): Promise<Reply | undefined> => {
    switch (call.call) {
      case 'hello':
        nonce = call.nonce
        writeMarker('hello', '0')
        return undefined
      case 'more':
        if (!ON_DEMAND_SCRIPTS.includes(call.text)) stop('this is not the prelude of this version')
        return undefined
      case 'fence':
        fence = { epoch: call.epoch, nonce: call.nonce }
        return undefined
      case 'job': {
        const callFence = consumeFence()
        if (jobs.get(call.name)?.exit !== undefined || !jobs.has(call.name))
          jobs.set(call.name, startJob(session, call, callFence))
        return { status: SUCCESS_STATUS }
      }
      case 'follow':
        return replyWithJobOutputAndStatus(call, jobs)
      case 'open':
        file = { path: call.path, mode: call.mode, parts: [] }
        return { status: SUCCESS_STATUS }
      case 'data':
        file?.parts.push(call.bytes)
        return undefined
      case 'close': {
        const written = file
        file = undefined
        const callFence = consumeFence()
        return awaitFileWriteAndBuildReply(
          written && session.write(written.path, Buffer.concat(written.parts), written.mode, callFence),
        )
      }
      case 'take': {
        const callFence = consumeFence()
        const bytes = await new Promise<Uint8Array>(done => {
          upload = { wanted: call.bytes.length, parts: [], done }
          writeMarker('b', String(call.id))
          if (call.bytes.length === 0) done(new Uint8Array())
        })
        upload = undefined
        return awaitFileWriteAndBuildReply(session.take?.(call.path, call.from, bytes, call.mode, callFence))
      }
      case 'attach':
        stop('a simulated host runs no interactive command')
        return undefined
      case 'sequence': {
        const exec: Session['exec'] = (line, { job: name, timeoutMs, fence: callFence }) =>
          startOrReuseJobAndAwaitExit({ name, seconds: timeoutMs / 1000, line }, callFence, session, jobs)
        await serveSequence(
          call,
          consumeFence(),
          { ...session, exec },
          {
            writeEvent: (...words) => writeOutput(formatMarker(nonce, ['w', ...words]), ''),
            writeOutput: text => writeOutput(text, ''),
            closed: closing.signal,
          },
        )
        return undefined
      }
      case 'recall': {
        consumeFence()
        const {
          finished = [],
          begunEffects = 0,
          extent = 'partial',
        } = (await session.recall?.(call.name)) ?? {}
        return {
          stdout:
            finished.map(how => (how === 'changed' ? 'begun\ndone\n' : 'done\n')).join('') +
            'begun\n'.repeat(begunEffects),
          status: [extent],
        }
      }
      default:
        return replyToStatelessCall(call, session)
    }
  }
  const answerCall = async (call: AgentCall): Promise<void> => {
    const session = await connected
    // Tell the client that the call has begun. A file upload (`take`) does this later, once it is ready to receive the file.
    if ('id' in call && call.call !== 'take') writeMarker('b', String(call.id))
    const reply = await handleCall(call, session)
    if (reply === undefined || !('id' in call)) return
    writeOutput(reply.stdout ?? '', reply.stderr ?? '')
    writeMarker('e', String(call.id), ...reply.status)
  }

  channel.on('data', (chunk: Buffer) => {
    if (isClosed) return
    if (upload !== undefined) {
      upload.parts.push(chunk)
      const all = Buffer.concat(upload.parts)
      if (all.length >= upload.wanted) upload.done(all.subarray(0, upload.wanted))
      return
    }
    text += decoder.decode(chunk, { stream: true })
    if (awaitsSudoPassword) {
      const end = text.indexOf('\n')
      if (end === -1) return
      const password = text.slice(0, end)
      text = text.slice(end + 1)
      if (options.sudoPassword !== undefined && password !== options.sudoPassword) {
        channel.stderr.write(`Sorry, try again.\n${SUDO_MARKERS.prompt}`)
        return
      }
      awaitsSudoPassword = false
      channel.write(`${SUDO_MARKERS.ready}\n`)
    }
    if (awaitedPrelude !== '') {
      const length = Math.min(awaitedPrelude.length, text.length)
      if (!text.startsWith(awaitedPrelude.slice(0, length))) {
        stop('this is not the prelude of this version')
        return
      }
      awaitedPrelude = awaitedPrelude.slice(length)
      text = text.slice(length)
    }
    try {
      for (const call of parseCalls(text)) {
        queue = queue.then(async () => {
          if (++callCount % CALLS_PER_TURN === 0) await new Promise(resolve => setImmediate(resolve))
          if (isClosed) return
          options.onCall?.(host.name, call, drop)
          await answerCall(call)
        })
        queue.catch(() => {
          // Simulate an unreachable host by dropping the connection.
          isClosed = true
          drop()
        })
      }
      text = ''
    } catch (error) {
      stop(errorMessage(error))
    }
  })
  for (const event of ['close', 'error'])
    channel.on(event, () => {
      isClosed = true
      closing.abort()
    })
  if (awaitsSudoPassword) channel.stderr.write(SUDO_MARKERS.prompt)
}

interface Reply {
  readonly stdout?: string | Uint8Array
  readonly stderr?: string | Uint8Array
  readonly status: readonly string[]
}

type CallOf<Name extends AgentCall['call']> = AgentCall & { readonly call: Name }

async function replyToStatelessCall(
  call: CallOf<'joint' | 'fallback' | 'probe' | 'paths' | 'lease' | 'audit' | 'keep' | 'read'>,
  session: Session,
): Promise<Reply> {
  switch (call.call) {
    // A 'joint' call merges several queries into one curl command, which simulated hosts cannot run. If the call fails, runbook
    // falls back to running each query separately.
    case 'joint':
      return { status: ['127'] }
    case 'fallback':
    case 'probe': {
      // Report a year of uptime, so that the client rules out a reboot and resends commands after a lost connection.
      if (call.line.argv.join(' ') === 'cat /proc/uptime')
        return { stdout: '31536000.00 0.00\n', status: SUCCESS_STATUS }
      const [exit] = await session.probe([call.line], { timeoutMs: (call.seconds || 30) * 1000 })
      if (exit === undefined) throw new Error('no answer')
      return { ...exit, status: [String(exit.code ?? 137)] }
    }
    case 'paths':
      return simulateStatAndSha256sumOfPaths(call, session)
    case 'lease': {
      const lease = await session.lease?.(call.act)
      if (lease === undefined) return { status: ['1'] }
      return {
        stdout: formatLease(lease),
        stderr: lease.writeError ?? '',
        status: [lease.writeError === undefined ? '0' : '1'],
      }
    }
    case 'audit':
      return { stdout: (await session.audit?.(call.lines)) ?? '', status: SUCCESS_STATUS }
    case 'keep': {
      const stdout = await session.runStore?.(call.act)
      return stdout === undefined ? { status: ['1'] } : { stdout, status: SUCCESS_STATUS }
    }
    case 'read': {
      const chunk = await session.read?.(call.path, call.from, call.blocks)
      return chunk ? { stdout: chunk.bytes, status: ['0', String(chunk.size)] } : { status: ['2', '0'] }
    }
  }
}

/** `sha256sum` prints a dash as the name of its standard input. */
const DASH_FOR_STDIN = /-$/

async function simulateStatAndSha256sumOfPaths(call: CallOf<'paths'>, session: Session): Promise<Reply> {
  const { paths, files: leadingPathsToHash, seconds } = call
  const commands = paths.map((path, i) => {
    const needsChecksum = i < leadingPathsToHash
    return { argv: buildPathProbe(needsChecksum ? 'file' : 'path', path), env: {} }
  })
  const exits = await session.probe(commands, { timeoutMs: seconds * 1000 })
  const output = { stdout: '', stderr: '' }
  for (const [i, { code, stdout, stderr }] of exits.entries()) {
    const path = paths[i] ?? ''
    const [statFields = '', sha256sumOfStdin = ''] = stdout.split('\n')
    const sha256sumOfPath = sha256sumOfStdin.replace(DASH_FOR_STDIN, `${path}\n`)
    if (code === 0) output.stdout += `${statFields}|${path}\n${sha256sumOfPath}`
    else output.stderr += stderr
  }
  return { ...output, status: SUCCESS_STATUS }
}

async function awaitFileWriteAndBuildReply(pendingWrite: Promise<Exit> | undefined): Promise<Reply> {
  try {
    const exit = await pendingWrite
    return { ...exit, status: [String(exit?.code ?? 1)] }
  } catch (error) {
    if (!(error instanceof Fenced)) throw error
    return { status: [String(FENCED_CODE)] }
  }
}

async function replyWithJobOutputAndStatus(call: CallOf<'follow'>, jobs: Map<string, Job>): Promise<Reply> {
  const job = jobs.get(call.name)
  const timeoutMs = 1000 * call.delays.reduce((sum, delay) => sum + delay, 0)
  if (job !== undefined) await resultWithinTimeout(job.done, timeoutMs)
  if (job?.error instanceof Fenced) {
    jobs.delete(call.name)
    return { status: ['fenced'] }
  }
  if (job?.error !== undefined) throw job.error
  const stdout = bytesFromOffset(job?.exit?.stdout, call.out)
  return { stdout, stderr: bytesFromOffset(job?.exit?.stderr, call.err), status: encodeJobStatus(job) }
}

async function startOrReuseJobAndAwaitExit(
  call: JobCommand,
  fence: Fence | undefined,
  session: Session,
  jobs: Map<string, Job>,
): Promise<Exit> {
  const job = jobs.get(call.name) ?? startJob(session, call, fence)
  jobs.set(call.name, job)
  // Like a real host, wait briefly for the command. If the command takes longer, reply without an exit code. runbook then asks
  // for the result later, by the job's name.
  await resultWithinTimeout(job.done, HANDOVER_MS)
  const wasRejectedBeforeItStarted = job.error instanceof Fenced
  if (wasRejectedBeforeItStarted) jobs.delete(call.name)
  if (job.error !== undefined) throw job.error
  return job.exit ?? { code: undefined, stdout: '', stderr: '' }
}

/** Output is sent only after the job ends, because streamed lines may differ from the final output. */
function startJob(session: Session, call: JobCommand, fence: Fence | undefined): Job {
  const running = session.exec(call.line, {
    job: call.name,
    timeoutMs: call.seconds * 1000,
    onLine: () => undefined,
    ...(fence && { fence }),
  })
  const job: Job = {
    done: running.then(
      exit => {
        job.exit = exit
      },
      (error: unknown) => {
        job.error = toError(error)
      },
    ),
  }
  return job
}

function encodeJobStatus(job: Job | undefined): string[] {
  if (job === undefined) return [JOB.notSeenYet]
  if (job.exit === undefined) return ['run']
  if (job.exit.code === undefined) return [JOB.lost]
  return [job.exit.timedOut ? JOB.timedOut : JOB.exited, String(job.exit.code)]
}

function bytesFromOffset(text: string | undefined, from: number): Uint8Array {
  return Buffer.from(text ?? '').subarray(from)
}
