import { once } from 'node:events'
import { Socket } from 'node:net'
import { relative } from 'node:path'
import { isSea } from 'node:sea'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { loadChildProcess } from '../../adapters/terminal/nodeModules.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { describeVersion } from '../../adapters/terminal/package.ts'
import { runWithoutSandboxIsolation, sealProcess } from '../../adapters/terminal/sandbox.ts'
import { createSteadyClock } from '../../adapters/terminal/steadyClock.ts'
import { type Connect, Unreachable } from '../../hosts/session.ts'
import { isPlaybookAction } from '../../plan/effects.ts'
import type { Step } from '../../plan/step.ts'
import type { ValidPlaybook } from '../../workflow/observe/load.ts'
import { createSkippingClock } from '../../workflow/sandbox/clock.ts'
import {
  type Call,
  type CommandCalls,
  connectToServer,
  exchangeCalls,
  SERVER_ENDED,
  stopServer,
} from '../../workflow/sandbox/control.ts'
import type { ServerCalls } from '../../workflow/sandbox/server.ts'
import { readState } from '../../workflow/sandbox/state.ts'

type Playbook = Pick<ValidPlaybook, 'topology' | 'digest' | 'path'>

interface Server {
  readonly socket: Socket
  readonly call: Call<ServerCalls>
}

interface SandboxIo extends Io {
  /** Calls the sandbox's server, and starts one if none runs. @throws CommandError if the sandbox is down */
  readonly callServer: Call<ServerCalls>
}

/**
 * Switches this process into a sandbox: cuts it off from the network and from other programs, and returns an `Io` that directs
 * all commands to the sandbox's simulated hosts.
 */
export function enterSandbox(folder: string, io: Io): SandboxIo {
  sealProcess(folder)
  const clock = createSkippingClock(createSteadyClock(), readState(folder, 'clock')?.aheadMs ?? 0)
  const open = { calls: 0, logins: 0, questions: 0 }
  const count = <T>(kind: keyof typeof open, work: Promise<T>): Promise<T> => {
    open[kind]++
    return work.finally(() => open[kind]--)
  }
  const tick: CommandCalls['tick'] = async aheadMs => {
    clock.setAheadMs(aheadMs)
    await nextTurn()
    // The sandbox normally skips its clock ahead whenever everything is waiting. Do not skip while the user is answering a
    // prompt.
    if (open.questions > 0) return 'asking'
    const isUsingDisk = process.getActiveResourcesInfo().some(name => name.startsWith('FSReq'))
    return open.logins > 0 || isUsingDisk ? 'busy' : clock.nextWakeMs()
  }

  let server: Promise<Server> | undefined
  const callServer: Call<ServerCalls> = (name, ...argument) => {
    server ??= connectToUpToDateServer(folder, tick).then(opened => {
      // Before this process exits, have the sandbox server save the simulated hosts' state to disk.
      process.once('beforeExit', () => void callServer('save'))
      return opened
    })
    return server.then(({ socket, call }) => {
      socket.ref()
      return count('calls', call(name, ...argument)).finally(() => open.calls > 0 || socket.unref())
    })
  }

  const addCommands = async (steps: readonly Step[]): Promise<void> => {
    // Tell the sandbox server which steps to simulate. Besides commands, it needs every step that might read an HTTP response.
    // Leave out `waitFor` steps, because the server would assume that they pass.
    const hasRequests = steps.some(({ kind }) => kind === 'step.http')
    const mayReadAnswer = (step: Step): boolean =>
      hasRequests && isPlaybookAction(step) && step.kind !== 'step.waitFor'
    const commands = steps.filter(step => step.kind === 'step.command' || mayReadAnswer(step))
    if (commands.length > 0) await callServer('addCommands', commands)
  }
  const playbooks: Playbook[] = []
  let added = Promise.resolve()
  const addPlaybook = async ({ topology, digest, path }: Playbook): Promise<void> => {
    await callServer('addMachines', { topology, playbook: relative(folder, path) })
    if (topology.steps === undefined) return
    const { compilePlanOffline } = await import('../../workflow/observe/observation.ts')
    const { products } = await import('../../procedures/catalog/products.ts')
    await addCommands(compilePlanOffline(topology, digest, products).plan.steps)
  }
  const logIn: Connect = async host => {
    for (const playbook of playbooks.splice(0)) added = added.then(() => addPlaybook(playbook))
    await added
    const way = await callServer('locate', host)
    const help = `the sandbox has no running machine at ${host.address}; runbook sandbox repair starts all machines`
    if (way === undefined) throw new Unreachable(host.name, 'timeout', `${host.name} does not answer`, help)
    const { connectSsh } = await import('../../hosts/login/ssh.ts')
    return connectSsh({
      ...way,
      ...{ host: () => undefined, secret: () => '', agent: false, knownHostsFiles: [] },
      ...{ connectTimeoutSeconds: 60, reconnectSeconds: 0 },
      dial: () =>
        runWithoutSandboxIsolation(() => new Socket().setNoDelay().connect(way.host.port, '127.0.0.1')),
    })({ ...way.host, name: host.name })
  }

  const { page } = io
  return {
    ...io,
    ...(page && { page: text => runWithoutSandboxIsolation(() => page(text)) }),
    clock,
    callServer,
    question: (text, signal) => count('questions', io.question(text, signal)),
    simulation: {
      connect: host => count('logins', logIn(host)),
      onPlaybook: playbook => playbooks.push(playbook),
      onPlan: ({ plan }) => void addCommands(plan.steps),
    },
  }
}

async function connectToUpToDateServer(folder: string, syncClock: CommandCalls['tick']): Promise<Server> {
  if (readState(folder, 'settings')?.isUp !== true)
    throw new CommandError('unreachable', 'the sandbox is down', 'runbook sandbox up')
  const socket = (await connectToServer(folder)) ?? (await startServer(folder))
  const call = exchangeCalls<ServerCalls>(socket, { tick: syncClock })
  const abortWholeCommand = (): never => {
    throw new CommandError(SERVER_ENDED.exit, SERVER_ENDED.message, SERVER_ENDED.help)
  }
  socket.on('close', abortWholeCommand)
  const { version: serverVersion, aheadMs: simulatedClockOffsetMs } = await call('hello')
  await syncClock(simulatedClockOffsetMs)
  const isServerUpToDate = serverVersion === describeVersion()
  if (isServerUpToDate) return { socket, call }
  socket.off('close', abortWholeCommand).destroy()
  await stopServer(folder)
  return connectToUpToDateServer(folder, syncClock)
}

async function startServer(folder: string): Promise<Socket> {
  const program = isSea() ? [] : [...process.execArgv, process.argv[1] ?? '']
  const child = runWithoutSandboxIsolation(() =>
    loadChildProcess().spawn(process.execPath, [...program, 'sandbox', 'serve'], {
      cwd: folder,
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
    }),
  )
  let errors = ''
  child.stderr.on('data', (text: Buffer) => (errors += text.toString()))
  await Promise.race([once(child.stdout, 'data'), once(child, 'close')])
  for (const stream of [child.stdout, child.stderr]) stream.destroy()
  child.unref()
  const socket = await connectToServer(folder)
  if (socket !== undefined) return socket
  throw new CommandError(
    'unreachable',
    `the sandbox's server did not start\n${errors.trim()}`,
    'runbook sandbox serve',
  )
}
