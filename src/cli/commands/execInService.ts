// Runs a command in a task of a stack's service. Input and output pass byte for byte, as with `docker exec`.
import { Writable } from 'node:stream'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { type Session, Unreachable } from '../../hosts/session.ts'
import { getProperty, parseJson, stringOrEmpty } from '../../os/text.ts'
import type { Exit } from '../../plan/exit.ts'
import type { HostName, Json } from '../../plan/step.ts'
import { SOCKET_CURL } from '../../products/docker/engineApi.ts'
import type { Sessions } from '../../run/runtime.ts'
import { sanitizeOutput } from '../../views/clean.ts'

export interface RunningTask {
  readonly host: HostName
  readonly container: string
  readonly name: string
  readonly isHealthy: boolean
}

const TIMEOUT_MS = 15_000

/**
 * Finds a running task of a swarm service. We query each node directly instead of a manager, so this works without a quorum. We
 * return as soon as any node reports a healthy task, so that a dead node causes no delay.
 */
export async function findRunningTask(
  service: string,
  hosts: readonly HostName[],
  sessions: Sessions,
): Promise<RunningTask> {
  const problems: string[] = []
  const answers = hosts.map(host =>
    listTasksOnHost(service, host, sessions).catch((error: unknown) => {
      if (!(error instanceof Unreachable)) throw error
      problems.push(sanitizeOutput(error.message))
      return []
    }),
  )
  const task = await new Promise<RunningTask | undefined>((resolve, reject) => {
    const takeHealthy = (tasks: readonly RunningTask[]) => {
      const healthy = tasks.find(({ isHealthy }) => isHealthy)
      if (healthy) resolve(healthy)
      return tasks
    }
    Promise.all(answers.map(answer => answer.then(takeHealthy))).then(all => resolve(all.flat()[0]), reject)
  })
  if (task) return task
  if (problems.length > 0)
    throw new CommandError('unreachable', `no reachable host runs a task of ${service}`, problems.join('; '))
  throw new CommandError(
    'failed',
    `no task of ${service} is running`,
    '`runbook status FILE` shows why; --one-off starts a task for the command',
  )
}

async function listTasksOnHost(service: string, host: HostName, sessions: Sessions) {
  const filters = [`--filter=label=com.docker.swarm.service.name=${service}`, '--filter=status=running']
  const argv = ['docker', 'ps', ...filters, '--format={{.ID}} {{.Names}} {{.Status}}']
  const [exit] = await (await sessions.to(host)).probe([{ argv, env: {} }], { timeoutMs: TIMEOUT_MS })
  if (exit?.code !== 0)
    throw new Unreachable(host, 'timeout', `${host}: ${exit?.stderr.trim() || 'Docker does not answer'}`, '')
  return [...exit.stdout.matchAll(/^([\da-f]+) ([\w.-]+) (.*)$/gm)].map(
    ([, container = '', name = '', status = '']): RunningTask => {
      return { host, container, name, isHealthy: !/unhealthy|starting/.test(status) }
    },
  )
}

/**
 * Runs a command in a task's container, with a TTY if runbook itself runs in a terminal. Output is streamed to the user, so the
 * result's `stdout` and `stderr` are empty. The exit code is undefined if the connection was lost.
 */
export async function runInTask(
  session: Session,
  { container }: RunningTask,
  command: readonly string[],
): Promise<Exit> {
  const { stdin, stdout, stderr } = process
  try {
    const argv = ['docker', 'exec', '--interactive', container, ...command]
    const code =
      stdin.isTTY && stdout.isTTY
        ? await runWithTerminal(session, container, command)
        : await session.attach?.(argv, { input: stdin, out: stdout, err: stderr })
    return { code, stdout: '', stderr: '' }
  } finally {
    if (stdin.isTTY) stdin.setRawMode(false)
    stdin.destroy()
  }
}

/**
 * A detach key sequence that nobody would type. With Docker's default (Ctrl-P Ctrl-Q), every Ctrl-P would be delayed until the
 * next key press.
 */
const DETACH_KEYS = 'ctrl-^,ctrl-^,ctrl-^'
/**
 * Headers and body of the Docker API request that starts an exec instance. After this request, the HTTP connection is upgraded to
 * a raw stream that carries the terminal's input and output.
 */
const START_REQUEST = [
  'Host: docker',
  'Connection: Upgrade',
  'Upgrade: tcp',
  'Content-Type: application/json',
  'Content-Length: 12',
  '',
  '{"Tty":true}',
]
const END_OF_HEADER = '\r\n\r\n'

/**
 * Runs an interactive command, and asks the Docker API directly to allocate its TTY. We cannot use `docker exec -t`, because it
 * needs a TTY on the SSH session, and such a TTY would echo the sudo password.
 */
async function runWithTerminal(session: Session, container: string, command: readonly string[]) {
  const { stdin, stdout, stderr } = process
  const id = await createTerminal(session, container, command)
  const sendSize = () => callEngine(session, `exec/${id}/resize?h=${stdout.rows}&w=${stdout.columns}`, {})
  let lastResize: Promise<unknown> = Promise.resolve()
  // Send resize requests one at a time, so that an outdated terminal size cannot arrive after the current size.
  const resize = (): void => {
    lastResize = lastResize.then(sendSize).catch(() => undefined)
  }
  const out = skipHttpHeader(stdout)
  const hasStarted = new Promise(resolve => out.once('header', resolve))
  async function* readKeys(): AsyncIterable<Uint8Array> {
    yield Buffer.from(`POST /exec/${id}/start HTTP/1.1\r\n${START_REQUEST.join('\r\n')}`)
    await hasStarted
    // Engines before 23 ignore `ConsoleSize`.
    resize()
    stdout.on('resize', resize)
    yield* stdin.setRawMode(true)
  }
  await session.attach?.(['docker', 'system', 'dial-stdio'], { input: readKeys(), out, err: stderr })
  stdout.off('resize', resize)
  const code = getProperty(await callEngine(session, `exec/${id}/json`), 'ExitCode')
  return typeof code === 'number' ? code : undefined
}

/** Prepares the command in the container, and returns the id by which the engine starts it. */
async function createTerminal(session: Session, container: string, Cmd: readonly string[]): Promise<string> {
  const streams = { AttachStdin: true, AttachStdout: true, AttachStderr: true, Tty: true }
  const ConsoleSize = [process.stdout.rows, process.stdout.columns]
  const config = { ...streams, Cmd, ConsoleSize, DetachKeys: DETACH_KEYS }
  const answer = await callEngine(session, `containers/${container}/exec`, config)
  const id = stringOrEmpty(getProperty(answer, 'Id'))
  if (/^\w+$/.test(id)) return id
  const reason = stringOrEmpty(getProperty(answer, 'message')) || 'it gave no answer'
  throw new CommandError('failed', `Docker did not start the command: ${sanitizeOutput(reason)}`)
}

/** Returns a stream that strips the HTTP header and writes the body to `target`. Emits 'header' when the header has ended. */
function skipHttpHeader(target: Writable): Writable {
  let header = Buffer.of()
  return new Writable({
    write(chunk: Buffer, _, done) {
      let body = chunk
      if (!header.includes(END_OF_HEADER)) {
        const received = Buffer.concat([header, chunk])
        const end = received.indexOf(END_OF_HEADER)
        header = end < 0 ? received : received.subarray(0, end + END_OF_HEADER.length)
        body = received.subarray(header.length)
        if (end >= 0) this.emit('header')
      }
      target.write(body, done)
    },
  })
}

/** Calls the Docker Engine API. Uses POST if there is a body, and GET if not. */
export async function callEngine(session: Session, path: string, body?: Json): Promise<Json | undefined> {
  const post = body === undefined ? [] : ['--header', 'Content-Type: application/json', '--data-binary', '@-']
  const argv = [...SOCKET_CURL.split(' '), '--silent', ...post, `http://localhost/${path}`]
  const line = { argv, env: {}, ...(body !== undefined && { stdin: JSON.stringify(body) }) }
  const [exit] = await session.probe([line], { timeoutMs: TIMEOUT_MS })
  return parseJson(exit?.stdout ?? '')
}
