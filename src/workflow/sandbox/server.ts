// The server of a sandbox: it holds the simulation, puts each machine behind SSH on loopback, and keeps the time.
// All of its state is on disk, so it may end at any moment; the next command starts another.
import { once } from 'node:events'
import { rmSync, statSync } from 'node:fs'
import { createServer } from 'node:net'
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { describeVersion } from '../../adapters/terminal/package.ts'
import { withShortControlSocketPath } from '../../adapters/terminal/sandbox.ts'
import { createSteadyClock } from '../../adapters/terminal/steadyClock.ts'
import type { Connect } from '../../hosts/session.ts'
import { resultWithinTimeout } from '../../hosts/timeout.ts'
import type { Host, Step } from '../../plan/step.ts'
import { undefinedOnError } from '../../plan/undefinedOnError.ts'
import type { Topology } from '../../playbook/topology.ts'
import { simulators as productSimulators } from '../../procedures/catalog/simulators.ts'
import { loadStepTools } from '../../steps/language/interpreters.ts'
import { connectSimulator } from '../../simulator/connect.ts'
import { serveSimulator, type SimulatorServers } from '../../simulator/server.ts'
import type { Simulator } from '../../simulator/simulation.ts'
import { simulateCustomCommands } from '../plans/customCommands.ts'
import { createSkippingClock, type SkippingClock } from './clock.ts'
import { type Call, type CommandCalls, connectToServer, exchangeCalls } from './control.ts'
import {
  addMachines,
  breakPart,
  findLastUsedPlaybook,
  listOutages,
  type BreakablePart,
  endSimulatedOutages,
} from './machines.ts'
import { addRows, listRows } from './dataClient.ts'
import { requestImage } from './registryClient.ts'
import { getMachineKey, readState, type SandboxHosts, writeState } from './state.ts'
import { viewFromHost } from '../../simulator/islands.ts'

/** Maximum number of simulated seconds per real second. */
const SPEED_FACTOR = 400
/** Maximum time skipped at once. It limits the harm of wrongly assuming that everything is waiting. */
const MAX_SKIP_MS = 1_000
/**
 * The server asks each runbook process before it skips time.
 * A process that does not reply within this time, for example after Ctrl-Z, is ignored.
 */
const TICK_TIMEOUT_MS = 2_000
const IDLE_END_MS = 15 * 60_000
/** Simulated time to skip after an outage begins or ends, so that the cluster members notice the change. */
const SETTLE_MS = 60_000

export type ServerCalls = ReturnType<typeof createHandlers>['calls']

interface ServerOptions {
  /** Wraps the connection to the simulated hosts, to inject failures. */
  readonly spoil?: (connect: Connect) => Connect
}

type HandlerOptions = ServerOptions & { save: () => void; onCall: () => void; isAsking: () => boolean }

/** Starts a sandbox's server. `ended` resolves when it exits, for example after `runbook sandbox down` or a long idle time. */
export async function serveSandbox(
  folder: string,
  options: ServerOptions = {},
): Promise<{ readonly ended: Promise<void>; readonly stop: () => Promise<void> }> {
  await loadStepTools()
  const other = await connectToServer(folder)
  other?.destroy()
  if (other !== undefined) throw new CommandError('usage', "the sandbox's server is running already")
  const hosts = readState(folder, 'hosts')
  if (hosts === undefined)
    throw new CommandError('usage', 'the sandbox has lost its hosts', 'delete it, and make a new one')
  const clock = createSkippingClock(createSteadyClock(), readState(folder, 'clock')?.aheadMs ?? 0)
  const activity = { count: 0, saved: 0, lastMs: performance.now() }
  const commands = new Map<Call<CommandCalls>, { answer?: ReturnType<CommandCalls['tick']> }>()
  let isAsking = false
  const findSocket = () =>
    undefinedOnError(() => withShortControlSocketPath(folder, path => statSync(path).ino))
  const save = (): void => {
    if (findSocket() !== ownSocket) return
    activity.saved = activity.count
    writeState(folder, 'clock', { aheadMs: clock.aheadMs() })
    writeState(folder, 'hosts', hosts)
  }
  const { calls, close } = createHandlers(folder, hosts, clock, {
    ...options,
    save,
    onCall: () => activity.count++,
    isAsking: () => isAsking,
  })
  const listener = createServer(socket => {
    const call = exchangeCalls<CommandCalls>(socket.unref(), calls)
    commands.set(call, {})
    socket.on('close', () => commands.delete(call))
  }).unref()
  withShortControlSocketPath(folder, path => {
    rmSync(path, { force: true })
    listener.listen(path)
  })
  await once(listener, 'listening')
  const ownSocket = findSocket()

  /** Fast-forwards the clock to the next timer if the simulated hosts and all runbook processes are just waiting. */
  const skipTime = async (): Promise<void> => {
    const before = activity.count
    const answers = await Promise.all(
      [...commands].map(async ([call, asked]) => {
        if (asked.answer !== undefined) return undefined
        asked.answer = call('tick', clock.aheadMs())
          .catch(() => undefined)
          .finally(() => delete asked.answer)
        return resultWithinTimeout(asked.answer, TICK_TIMEOUT_MS)
      }),
    )
    isAsking = answers.includes('asking')
    if (isAsking) return pause(50)
    await nextTurn()
    if (activity.count !== before) return
    if (answers.includes('busy')) return pause(1)
    const wakeMs = Math.min(...[...answers, clock.nextWakeMs()].filter(ms => typeof ms === 'number'))
    if (wakeMs === Infinity) return pause(commands.size > 0 ? 10 : 100)
    const skipMs = Math.min(MAX_SKIP_MS, Math.max(0, wakeMs - clock.now()))
    if (skipMs >= SPEED_FACTOR) await pause(skipMs / SPEED_FACTOR)
    clock.setAheadMs(clock.aheadMs() + Math.min(skipMs, wakeMs - clock.now()))
  }
  const run = async (): Promise<void> => {
    while (findSocket() === ownSocket && performance.now() - activity.lastMs < IDLE_END_MS) {
      for (const untilMs = performance.now() + 500; performance.now() < untilMs;) await skipTime()
      if (commands.size > 0) activity.lastMs = performance.now()
      if (activity.saved !== activity.count) save()
    }
    await close()
  }
  const ended = run()
  return { ended, stop: () => (calls.stop(), ended) }
}

function createHandlers(
  folder: string,
  hosts: SandboxHosts,
  clock: SkippingClock,
  { spoil = connect => connect, save, onCall, isAsking }: HandlerOptions,
) {
  const { simulation, machines } = hosts
  const servers = new Map<string, Promise<SimulatorServers>>()
  const outageCounts = new Map<string, number>()
  const simulateCommands = () =>
    simulateCustomCommands({ steps: Object.values(hosts.commands) }, productSimulators, simulation).simulator
  let commandSimulator = simulateCommands()

  /** Simulates every command. A running command fails if its machine goes down. */
  const simulator: Simulator = (line, host, view, within) => {
    const outages = outageCounts.get(host)
    let answer = commandSimulator(line, host, view)
    for (const productSimulator of productSimulators) answer ??= productSimulator(line, host, view, within)
    if (answer === undefined || !('finish' in answer)) return answer
    const { finish, stop } = answer
    return {
      ...answer,
      finish() {
        onCall()
        if (outageCounts.get(host) === outages) return finish(view)
        stop?.(view)
        return { code: undefined, stdout: '', stderr: 'the host went down' }
      },
    }
  }
  // Host locks must age in real time rather than simulated time, because runbook renews them in real time.
  const connect = spoil(
    connectSimulator(simulation, [simulator], clock, {
      datesFiles: true,
      uptimeSeconds: () => Math.floor(Date.now() / 1000),
    }),
  )

  const change = <T>(action: () => T, thenMs = 0): T => {
    const running = Object.entries(simulation.hosts).filter(([, host]) => host.up)
    simulation.clockMs = clock.now()
    const result = action()
    for (const [id, host] of running) {
      if (host.up) continue
      outageCounts.set(id, (outageCounts.get(id) ?? 0) + 1)
      void servers.get(id)?.then(server => server.dropConnections())
    }
    if (!isAsking()) clock.setAheadMs(clock.aheadMs() + thenMs)
    save()
    return result
  }

  const calls = {
    hello: () => ({ version: describeVersion(), aheadMs: clock.aheadMs() }),
    addMachines: ({ topology, playbook }: { topology: Topology; playbook: string }) =>
      addMachines(hosts, topology, playbook),
    findPlaybook: (names: readonly string[]) => findLastUsedPlaybook(hosts, names),
    addCommands(steps: readonly Step[]) {
      for (const step of steps) hosts.commands[step.id] = step
      commandSimulator = simulateCommands()
    },
    /** Returns the SSH connection details of a host's machine, or undefined if no machine answers at its address. */
    async locate(host: Host) {
      const id = machines[getMachineKey(host, hosts.moved)]?.id
      if (id === undefined || !simulation.hosts[id]?.up) return undefined
      const login: Host = { name: id, address: host.address, port: 22, user: 'root', roles: [], sudo: 'no' }
      const server = await servers.getOrInsertComputed(id, () => serveSimulator(connect, [login], { onCall }))
      return { host: server.at(login), knownHosts: server.knownHosts, privateKeys: [server.clientKey] }
    },
    describe: () => ({ count: Object.keys(machines).length, outages: listOutages(hosts) }),
    break: ({ part, names }: { part: BreakablePart; names: readonly string[] }) =>
      change(() => breakPart(hosts, part, names), SETTLE_MS),
    repair: (names: readonly string[]) => change(() => endSimulatedOutages(hosts, names), SETTLE_MS),
    request: ({ verb, image }: { verb: 'push' | 'pull'; image: string }) =>
      change(() => requestImage(folder, { ...hosts, simulation: viewFromHost(simulation) }, verb, image)),
    data: ({ volume, rows }: { volume: string; rows: readonly string[] }) =>
      change(() => {
        addRows(viewFromHost(simulation), volume, rows)
        return listRows(viewFromHost(simulation), volume)
      }),
    save,
    /** Saves the state and removes the socket, which makes the server exit. */
    stop() {
      save()
      withShortControlSocketPath(folder, path => rmSync(path, { force: true }))
    },
  }
  const close = () => Promise.all([...servers.values()].map(async server => (await server).close()))
  return { calls, close }
}
