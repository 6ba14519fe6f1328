import type { CommandLine } from '../hosts/commandLine.ts'
import { type Connect, type ExecOptions, TIMED_OUT, Unreachable } from '../hosts/session.ts'
import { parseSequenceLog } from '../hosts/sequence.ts'
import { type SimulatedSession, simulateSequence } from './sequence.ts'
import { type Fence, Fenced, type LeaseAction, type LeaseStatus } from '../hosts/agent/lease.ts'
import { BLOCK_BYTES } from '../hosts/protocol/calls.ts'
import type { Exit } from '../plan/exit.ts'
import { chooseMode } from '../plan/fileMode.ts'
import type { HostName } from '../plan/step.ts'
import type { VirtualClock } from './clock.ts'
import {
  applyRunStoreAction,
  applyLeaseAction,
  holdsNewestLease,
  ensureLeaseState,
  emptyLeaseState,
} from './lease.ts'
import type { Simulation, SimulatedHost, Simulator, MutableJson, PendingCommand } from './simulation.ts'
import { viewFromHost } from './islands.ts'

export interface SimulatorOptions {
  /** Called with every command that reaches a simulated host, for tests. */
  readonly heard?: (host: HostName, line: CommandLine, how: 'probe' | 'exec') => void
  /** If true, throws when a supposedly read-only command changes the simulated state. This check is slow. */
  readonly guardProbes?: boolean
  /** If true, hosts do not keep the results of finished commands, as if their disks had been wiped. */
  readonly forgetJobs?: boolean
  /**
   * If true, files get a modification time, so that simulated backups have an age. Leave this off when
   * comparing simulated states.
   */
  readonly datesFiles?: boolean
  /** Returns a host's uptime, from which the age of a lock on that host is computed. Defaults to the simulated clock's time. */
  readonly uptimeSeconds?: (host: HostName) => number
}

/** The progress log of a batch of steps that a host runs by itself (a "sequence"). Stored in the simulated host's `jobs`. */
type SequenceRecord = { log?: string[]; isStopped?: boolean }

const NOT_MODELLED_CODE = 127
export const TIMEOUT_RESULT: Exit = {
  code: TIMED_OUT,
  stdout: '',
  stderr: 'stopped at its time limit',
  timedOut: true,
}
const unknownResult = (detail: string): Exit => ({ code: undefined, stdout: '', stderr: detail })
const REBOOTED_RESULT: Exit = { ...unknownResult('the job is gone and left no exit'), gone: { upSeconds: 0 } }
export const PROBE_TIMEOUT_RESULT = unknownResult('the question was not answered in time')

function createCommandRunner(simulation: Simulation, simulators: readonly Simulator[], clock: VirtualClock) {
  const simulateCommand = (line: CommandLine, name: HostName): Exit | PendingCommand | undefined => {
    const view = viewFromHost(simulation, name)
    for (const simulator of simulators) {
      const answer = simulator(line, name, view, inner => simulateCommand(inner, name))
      if (answer !== undefined) return answer
    }
    return undefined
  }

  return (line: CommandLine, name: HostName, timeoutMs: number): Exit | Promise<Exit> => {
    simulation.clockMs = clock.now()
    const answer = simulateCommand(line, name)
    if (answer === undefined) {
      const stderr = `${line.argv[0] ?? ''}: not modelled: ${line.argv.join(' ')}`
      return { code: NOT_MODELLED_CODE, stdout: '', stderr }
    }
    if (!('finish' in answer)) return answer
    const afterDelay = (delayMs: number, action: () => Exit): Promise<Exit> =>
      clock.sleep(delayMs).then(() => {
        simulation.clockMs = clock.now()
        return action()
      })
    if (answer.tookMs <= timeoutMs)
      return afterDelay(answer.tookMs, () => answer.finish(viewFromHost(simulation, name)))
    if (answer.stop)
      return afterDelay(timeoutMs, () => {
        answer.stop?.(viewFromHost(simulation, name))
        return TIMEOUT_RESULT
      })
    if (answer.goesOn) void afterDelay(answer.tookMs, () => answer.finish(viewFromHost(simulation, name)))
    return clock.sleep(timeoutMs).then(() => TIMEOUT_RESULT)
  }
}

/** Opens sessions to simulated hosts. Like real hosts, they remember their jobs when runbook restarts. */
export function connectSimulator(
  simulation: Simulation,
  simulators: readonly Simulator[],
  clock: VirtualClock,
  options: SimulatorOptions = {},
): Connect {
  const running = new Map<string, Promise<Exit>>()

  const run = createCommandRunner(simulation, simulators, clock)

  const uptimeSeconds = options.uptimeSeconds ?? (() => Math.floor(clock.now() / 1000))
  const runAsync = async <T>(act: () => T): Promise<T> => {
    await Promise.resolve()
    return act()
  }

  const snapshot = (): string => JSON.stringify([simulation.hosts, simulation.shared])

  const requireHostUp = (name: HostName): SimulatedHost => {
    const host = simulation.hosts[name]
    if (host?.up) return host
    const help = 'see whether the host is switched on, or leave it out'
    throw new Unreachable(name, 'timeout', `${name} does not answer`, help)
  }

  return ({ name }) => {
    const session: SimulatedSession = {
      async probe(lines, { timeoutMs, onLease }) {
        const status = lease({ verb: 'look' })
        onLease?.(status)
        const exits: Exit[] = []
        let before = options.guardProbes ? snapshot() : ''
        // Track the recent queries, so that the error can name them if a read-only query changed the simulated state.
        let queriesSinceSnapshot: CommandLine[] = []
        const guard = (): void => {
          if (options.guardProbes && snapshot() !== before)
            throw new Error(
              `a probe changed the simulation: ${queriesSinceSnapshot.map(({ argv }) => argv.join(' ')).join('; ')}`,
            )
        }
        for (const line of lines) {
          options.heard?.(name, line, 'probe')
          queriesSinceSnapshot.push(line)
          const exit = run(line, name, timeoutMs)
          if (!(exit instanceof Promise)) {
            exits.push(exit)
            continue
          }
          guard()
          exits.push(await exit)
          before = options.guardProbes ? snapshot() : ''
          queriesSinceSnapshot = []
        }
        guard()
        return exits.map(exit => (exit.timedOut ? PROBE_TIMEOUT_RESULT : exit))
      },
      exec,
      async write(path, content, mode, fence) {
        const host = requireHostUp(name)
        await Promise.resolve()
        assertLeaseCurrent(host, fence)
        const date = options.datesFiles && { writtenMs: clock.now() }
        host.files[path] = {
          content: new TextDecoder().decode(content),
          mode: chooseMode(mode, host.files[path]?.mode),
          ...date,
        }
        return { code: 0, stdout: '', stderr: '' }
      },
      async read(path, from, blocks) {
        const file = requireHostUp(name).files[path]
        await Promise.resolve()
        if (file === undefined) return undefined
        const whole = Buffer.from(file.content)
        const at = from * BLOCK_BYTES
        return { bytes: whole.subarray(at, at + blocks * BLOCK_BYTES), size: whole.length }
      },
      async stream(line, output, timeoutMs) {
        requireHostUp(name)
        options.heard?.(name, line, 'exec')
        const exit = await run(line, name, timeoutMs)
        output.write(Buffer.from(exit.stdout))
        return { ...exit, stdout: '' }
      },
      async take(path, from, bytes, mode, fence) {
        const host = requireHostUp(name)
        const parts: Uint8Array[] = []
        if (bytes instanceof Uint8Array) parts.push(bytes)
        else for await (const part of bytes.read()) parts.push(part)
        assertLeaseCurrent(host, fence)
        const before = from === 0 ? '' : (host.files[path]?.content ?? '').slice(0, from * BLOCK_BYTES)
        host.files[path] = { content: before + new TextDecoder().decode(Buffer.concat(parts)), mode }
        return { code: 0, stdout: '', stderr: '' }
      },
      // Pass `this`, so that a caller who overrides `exec` also sees the commands inside a batch of steps.
      sequence(sequence) {
        return simulateSequence(this, sequence)
      },
      appendToLog(sequence, lines) {
        if (options.forgetJobs) return true
        const { jobs } = requireHostUp(name)
        const { log = [], isStopped = false } = (jobs[sequence] ?? {}) as SequenceRecord
        jobs[sequence] = { log: [...log, ...lines], isStopped }
        return !isStopped
      },
      recall: sequence =>
        runAsync(() => {
          const { jobs } = requireHostUp(name)
          if (options.forgetJobs) return parseSequenceLog([], 'partial')
          const { log } = (jobs[sequence] ?? {}) as SequenceRecord
          jobs[sequence] = { ...(log && { log }), isStopped: true }
          return parseSequenceLog(log ?? [], log ? 'whole' : 'none')
        }),
      lease: act => runAsync(() => lease(act)),
      runStore: act => runAsync(() => applyRunStoreAction(ensureLeaseState(requireHostUp(name)), act)),
      audit: lines =>
        runAsync(() => {
          const { audit } = ensureLeaseState(requireHostUp(name))
          const lastLines = audit.slice(-lines)
          return lastLines.map(line => `${line}\n`).join('')
        }),
      close: () => Promise.resolve(),
    }

    function lease(act: LeaseAction): LeaseStatus {
      const host = requireHostUp(name)
      // Reading the lock must not change the simulated host, so use a temporary lock state if the host has none.
      const leaseState = act.verb === 'look' ? (host.custody ?? emptyLeaseState()) : ensureLeaseState(host)
      return applyLeaseAction(leaseState, act, uptimeSeconds(name))
    }

    function assertLeaseCurrent(host: SimulatedHost, fence: Fence | undefined): void {
      if (fence !== undefined && !holdsNewestLease(host, fence)) throw new Fenced(name)
    }

    async function exec(
      line: CommandLine,
      { job, timeoutMs, onLine, attachOnly, fence }: ExecOptions,
    ): Promise<Exit> {
      const host = requireHostUp(name)
      const key = `${name} ${job}`
      const existingJob = host.jobs[job] as unknown as { exit?: Exit } | undefined
      let ended: Promise<Exit>
      if (existingJob?.exit) ended = Promise.resolve(existingJob.exit)
      else if (existingJob) ended = running.get(key) ?? Promise.resolve(REBOOTED_RESULT)
      else if (attachOnly) return unknownResult('the host knows no such job')
      else {
        assertLeaseCurrent(host, fence)
        options.heard?.(name, line, 'exec')
        host.jobs[job] = {}
        // The simulated job keeps running on the host even if runbook is killed.
        ended = Promise.resolve(run(line, name, timeoutMs)).then(exit => {
          if (options.forgetJobs)
            host.jobs = Object.fromEntries(Object.entries(host.jobs).filter(([name]) => name !== job))
          else host.jobs[job] = { exit: exit as unknown as MutableJson }
          running.delete(key)
          return exit
        })
        running.set(key, ended)
      }
      const exit = await ended
      for (const text of exit.stdout.split('\n')) if (text !== '') onLine('out', text)
      for (const text of exit.stderr.split('\n')) if (text !== '') onLine('err', text)
      return exit
    }
    return new Promise(resolve => {
      requireHostUp(name)
      resolve(session)
    })
  }
}
