import type ssh2 from 'ssh2'
import type { Exit } from '../plan/fact.ts'
import type { Host, HostName } from '../plan/step.ts'
import { type Fence, Fenced, FENCED_CODE, formatLease } from '../hosts/agent/lease.ts'
import { BASE_SCRIPT, ON_DEMAND_SCRIPTS } from '../hosts/agent/scripts.ts'
import { formatMarker } from '../hosts/protocol/scan.ts'
import type { CommandLine, Session } from '../hosts/session.ts'
import { SUDO_MARKERS } from '../hosts/login/sudo.ts'
import { buildPathProbe } from '../plan/pathProbe.ts'
import { createCallParser } from './readCalls.ts'
import type { AgentCall } from '../hosts/protocol/calls.ts'
import { createBatchInterpreter } from './batch.ts'

export interface ShellOptions {
  /** The password that sudo accepts. If absent, any password is accepted. */
  readonly sudoPassword?: string
  /** Called before each call is handled. `drop()` closes the connection at that point. */
  readonly onCall?: (host: HostName, call: AgentCall, drop: () => void) => void
}

/** A job started through this server. Jobs keep running after their connection closes. */
export interface Job {
  exit?: Exit
  failed?: Error
  readonly done: Promise<void>
}

/** Simulates the remote `sh` and its agent functions on one SSH channel. */
export function serveShell(
  channel: ssh2.ServerChannel,
  host: Host,
  connected: Promise<Session>,
  jobs: Map<string, Job>,
  options: ShellOptions,
  drop: () => void,
): void {
  const decoder = new TextDecoder()
  const read = createCallParser()
  const batch = createBatchInterpreter()
  let expected = typeof host.sudo === 'object' ? undefined : BASE_SCRIPT
  let text = ''
  let nonce = ''
  let gone = false
  let queue = Promise.resolve()
  let fence: Fence | undefined
  /** Set while a `take` call is reading raw bytes from the channel. */
  let raw:
    | { readonly wanted: number; readonly parts: Uint8Array[]; readonly done: (all: Uint8Array) => void }
    | undefined
  let file: { readonly path: string; readonly mode: string; readonly parts: Uint8Array[] } | undefined

  const stop = (reason: string): void => {
    gone = true
    channel.stderr.write(`twin: ${reason}\n`)
    channel.exit(2)
    channel.end()
  }
  const writeMarker = (...words: readonly string[]): void => {
    if (gone) return
    channel.write(formatMarker(nonce, words))
    channel.stderr.write(formatMarker(nonce, words))
  }
  const endCall = ({ id }: { readonly id: number }, ...status: readonly string[]): void => {
    writeMarker('e', String(id), ...status)
  }
  const writeOutput = (stdout: string | Uint8Array, stderr: string | Uint8Array): void => {
    if (gone) return
    if (stdout.length > 0) channel.write(stdout)
    if (stderr.length > 0) channel.stderr.write(stderr)
  }

  const handleCall = async (call: AgentCall): Promise<void> => {
    const session = await connected
    // A `take` call writes its own start marker, once the channel is ready for raw bytes.
    if ('id' in call && call.call !== 'take') writeMarker('b', String(call.id))
    switch (call.call) {
      case 'hello':
        nonce = call.nonce
        writeMarker('hello', '0')
        return
      case 'more':
        if (!ON_DEMAND_SCRIPTS.includes(call.text)) stop('this is not the prelude of this version')
        return
      // Simulated hosts run no HTTP servers, so reject combined HTTP requests.
      // Each query then falls back to its own command.
      case 'joint':
        endCall(call, '127')
        return
      case 'fallback':
      case 'probe': {
        const [exit] = await session.probe([call.line], { timeoutMs: (call.seconds || 30) * 1000 })
        if (exit === undefined) throw new Error('no answer')
        writeOutput(exit.stdout, exit.stderr)
        endCall(call, String(exit.code ?? 137))
        return
      }
      case 'paths': {
        const lines = call.paths.map((path, i) => ({
          argv: buildPathProbe(i < call.files ? 'file' : 'path', path),
          env: {},
        }))
        const exits = await session.probe(lines, { timeoutMs: call.seconds * 1000 })
        for (const [i, { code, stdout, stderr }] of exits.entries()) {
          const [stat = '', sum = ''] = stdout.split('\n')
          const path = call.paths[i] ?? ''
          if (code === 0)
            writeOutput(`${stat}|${path}\n${sum === '' ? '' : sum.replace(/-$/, `${path}\n`)}`, '')
          else writeOutput('', stderr)
        }
        endCall(call, '0')
        return
      }
      case 'job': {
        if (jobs.get(call.name)?.exit !== undefined || !jobs.has(call.name))
          jobs.set(call.name, startJob(session, call.name, call.line, call.seconds, fence))
        fence = undefined
        endCall(call, '0')
        return
      }
      case 'follow': {
        const job = jobs.get(call.name)
        const limitMs = 1000 * call.delays.reduce((sum, delay) => sum + delay, 0)
        if (job !== undefined) await waitWithTimeout(job.done, limitMs)
        if (job?.failed instanceof Fenced) {
          jobs.delete(call.name)
          endCall(call, 'fenced')
          return
        }
        if (job?.failed !== undefined) throw job.failed
        writeOutput(
          bytesFromOffset(job?.exit?.stdout, call.out),
          bytesFromOffset(job?.exit?.stderr, call.err),
        )
        endCall(call, ...jobStateWords(job))
        return
      }
      case 'open':
        file = { path: call.path, mode: call.mode, parts: [] }
        endCall(call, '0')
        return
      case 'data':
        file?.parts.push(call.bytes)
        return
      case 'close': {
        const written = file
        file = undefined
        const callFence = fence
        fence = undefined
        try {
          const exit =
            written === undefined
              ? undefined
              : await session.write(written.path, Buffer.concat(written.parts), written.mode, callFence)
          writeOutput(exit?.stdout ?? '', exit?.stderr ?? '')
          endCall(call, String(exit?.code ?? 1))
        } catch (error) {
          if (!(error instanceof Fenced)) throw error
          endCall(call, String(FENCED_CODE))
        }
        return
      }
      case 'fence':
        fence = { epoch: call.epoch, nonce: call.nonce }
        return
      case 'batch':
      case 'step':
      case 'there':
      case 'see':
      case 'glance':
      case 'act':
      case 'effect':
      case 'put':
      case 'over': {
        const run = async (
          effect: Extract<AgentCall, { call: 'effect' }>,
          callFence: Fence | undefined,
        ): Promise<Exit> => {
          const job =
            jobs.get(effect.name) ?? startJob(session, effect.name, effect.line, effect.seconds, callFence)
          jobs.set(effect.name, job)
          await job.done
          if (job.failed instanceof Fenced) jobs.delete(effect.name)
          if (job.failed !== undefined) throw job.failed
          return job.exit ?? { code: undefined, stdout: '', stderr: '' }
        }
        const tell = (...words: readonly string[]): void => {
          if (!gone) channel.write(formatMarker(nonce, ['w', ...words]))
        }
        const sayOut = (text: string): void => {
          writeOutput(text, '')
        }
        await batch(call, fence, { session, tell, say: sayOut, run })
        if (call.call === 'over') fence = undefined
        return
      }
      case 'lease': {
        const status = await session.lease?.(call.act)
        writeOutput(status === undefined ? '' : formatLease(status), status?.trouble ?? '')
        endCall(call, status === undefined || status.trouble !== undefined ? '1' : '0')
        return
      }
      case 'audit': {
        writeOutput((await session.audit?.(call.lines)) ?? '', '')
        endCall(call, '0')
        return
      }
      case 'keep': {
        const kept = await session.keep?.(call.act)
        writeOutput(kept ?? '', '')
        endCall(call, kept === undefined ? '1' : '0')
        return
      }
      case 'read': {
        const piece = await session.read?.(call.path, call.from, call.blocks)
        writeOutput(piece?.bytes ?? '', '')
        endCall(call, piece === undefined ? '2' : '0', String(piece?.size ?? 0))
        return
      }
      case 'take': {
        const callFence = fence
        fence = undefined
        const bytes = await new Promise<Uint8Array>(done => {
          raw = { wanted: call.bytes.length, parts: [], done }
          writeMarker('b', String(call.id))
          if (call.bytes.length === 0) done(new Uint8Array())
        })
        raw = undefined
        try {
          const exit = await session.take?.(call.path, call.from, bytes, call.mode, callFence)
          writeOutput('', exit?.stderr ?? '')
          endCall(call, String(exit?.code ?? 1))
        } catch (error) {
          if (!(error instanceof Fenced)) throw error
          endCall(call, String(FENCED_CODE))
        }
      }
    }
  }

  channel.on('data', (chunk: Buffer) => {
    if (gone) return
    if (raw !== undefined) {
      raw.parts.push(chunk)
      const all = Buffer.concat(raw.parts)
      if (all.length >= raw.wanted) raw.done(all.subarray(0, raw.wanted))
      return
    }
    text += decoder.decode(chunk, { stream: true })
    if (expected === undefined) {
      const end = text.indexOf('\n')
      if (end === -1) return
      const password = text.slice(0, end)
      text = text.slice(end + 1)
      if (options.sudoPassword !== undefined && password !== options.sudoPassword) {
        channel.stderr.write(`Sorry, try again.\n${SUDO_MARKERS.prompt}`)
        return
      }
      expected = BASE_SCRIPT
      channel.write(`${SUDO_MARKERS.ready}\n`)
    }
    if (expected !== '') {
      const length = Math.min(expected.length, text.length)
      if (!text.startsWith(expected.slice(0, length))) {
        stop('this is not the prelude of this version')
        return
      }
      expected = expected.slice(length)
      text = text.slice(length)
    }
    try {
      for (const call of read(text)) {
        queue = queue.then(async () => {
          if (gone) return
          options.onCall?.(host.name, call, drop)
          await handleCall(call)
        })
        queue.catch(() => {
          // Simulate an unreachable host by dropping the connection.
          gone = true
          drop()
        })
      }
      text = ''
    } catch (error) {
      stop(error instanceof Error ? error.message : String(error))
    }
  })
  channel.on('close', () => {
    gone = true
  })
  channel.on('error', () => {
    gone = true
  })
  if (expected === undefined) channel.stderr.write(SUDO_MARKERS.prompt)
}

/** Starts a job. Output is sent only after the job ends, because streamed lines may differ from the final output. */
function startJob(
  session: Session,
  name: string,
  line: CommandLine,
  seconds: number,
  fence: Fence | undefined,
): Job {
  const running = session.exec(line, {
    job: name,
    timeoutMs: seconds * 1000,
    onLine: () => undefined,
    ...(fence && { fence }),
  })
  const job: Job = {
    done: running.then(
      exit => {
        job.exit = exit
      },
      (error: unknown) => {
        job.failed = error instanceof Error ? error : new Error(String(error))
      },
    ),
  }
  return job
}

function jobStateWords(job: Job | undefined): string[] {
  if (job === undefined) return ['wait']
  if (job.exit === undefined) return ['run']
  if (job.exit.code === undefined) return ['gone']
  return [job.exit.timedOut ? 'late' : 'rc', String(job.exit.code)]
}

function bytesFromOffset(text: string | undefined, from: number): Uint8Array {
  return Buffer.from(text ?? '').subarray(from)
}

async function waitWithTimeout(promise: Promise<void>, limitMs: number): Promise<void> {
  let timer: NodeJS.Timeout | undefined
  await Promise.race([promise, new Promise<void>(resolve => (timer = setTimeout(resolve, limitMs)))])
  clearTimeout(timer)
}
