// Calls between a command and the sandbox's server, in both directions, as lines of JSON on a Unix socket.
import { connect, type Socket } from 'node:net'
import { type ExitName, CommandError } from '../../adapters/terminal/exit.ts'
import { loadReadline } from '../../adapters/terminal/nodeModules.ts'
import { withShortControlSocketPath } from '../../adapters/terminal/sandbox.ts'
import { errorMessage } from '../../hosts/errors.ts'

type Handlers = { readonly [name: string]: (argument: never) => unknown }

export type Call<Remote extends Handlers> = <Name extends keyof Remote & string>(
  name: Name,
  ...argument: Parameters<Remote[Name]>
) => Promise<Awaited<ReturnType<Remote[Name]>>>

/** The calls that the sandbox server can make to a connected runbook process. */
export type CommandCalls = {
  /**
   * Sets how far the process's clock is ahead of real time. Returns the time at which the process next wakes from a sleep, or
   * 'busy' or 'asking' (prompting the user) if the server must not skip time.
   */
  readonly tick: (aheadMs: number) => Promise<number | 'busy' | 'asking' | undefined>
}

interface Message {
  readonly id: number
  /** Absent in an answer. */
  readonly name?: string
  readonly value?: unknown
  readonly error?: { readonly exit: ExitName; readonly message: string; readonly help: string | undefined }
}

export const SERVER_ENDED = {
  exit: 'unreachable',
  message: "the sandbox's server, which simulates the hosts, has exited",
  help: "repeat the command, or resume the run: either restarts the sandbox's server",
} as const

/** Answers the calls that arrive on a socket, and returns the function for calling its other end. */
export function exchangeCalls<Remote extends Handlers>(socket: Socket, handlers: Handlers): Call<Remote> {
  const waiting = new Map<number, (answer: Message) => void>()
  let lastId = 0
  const send = (message: Message): void => void socket.write(`${JSON.stringify(message)}\n`)
  const answer = async ({ id, value }: Message, name: string): Promise<void> => {
    try {
      send({ id, value: await handlers[name]?.(value as never) })
    } catch (error) {
      const { exit, help } = error instanceof CommandError ? error : new CommandError('bug', '')
      send({ id, error: { exit, help, message: errorMessage(error) } })
    }
  }
  socket.on('error', () => undefined)
  socket.on('close', () => {
    for (const [id, settle] of waiting) settle({ id, error: SERVER_ENDED })
  })
  loadReadline()
    .createInterface({ input: socket })
    .on('error', () => undefined)
    .on('line', line => {
      const message = JSON.parse(line) as Message
      if (message.name !== undefined) return void answer(message, message.name)
      waiting.get(message.id)?.(message)
      waiting.delete(message.id)
    })
  return (name, ...[value]) =>
    new Promise((resolve, reject) => {
      waiting.set(++lastId, ({ error, value: result }) =>
        error ? reject(new CommandError(error.exit, error.message, error.help)) : resolve(result as never),
      )
      send({ id: lastId, name, value })
    })
}

/** Connects to a sandbox's server. Returns undefined if none runs. */
export function connectToServer(folder: string): Promise<Socket | undefined> {
  return new Promise(resolve => {
    const socket = withShortControlSocketPath(folder, path => connect(path))
    socket.once('connect', () => resolve(socket)).once('error', () => resolve(undefined))
  })
}

/** Makes a sandbox's server save its state and exit, if one is running. */
export async function stopServer(folder: string): Promise<void> {
  const socket = await connectToServer(folder)
  if (socket === undefined) return
  await exchangeCalls<{ readonly stop: () => void }>(socket, {})('stop')
  socket.destroy()
}
