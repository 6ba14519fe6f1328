import { accessSync, chmodSync, constants, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isSea } from 'node:sea'
import { quote } from '../../plan/quote.ts'
import { exitBySignal, hasOtherSignalHandler } from '../signalEnds.ts'
import { ASKPASS_FLAG, ASKPASS_SCRIPT } from './askpassScript.ts'
import { homeFolder } from './home.ts'

/** A temporary folder, readable only by this user, for SSH control sockets and the askpass program. */
export interface PrivateFolder {
  /** Returns a unique path in the folder. The name is short because socket paths are limited to about 100 bytes. */
  file(kind: string): string
  /** Returns an environment in which `ssh` sends its prompts to `answer` instead of the terminal. */
  asking(answer: (prompt: string) => Promise<string | undefined>): Promise<AskpassSession>
  /** Runs the task when the process exits (except on SIGKILL). Returns a function that unregisters the task. */
  atExit(task: () => void): () => void
  end(): void
}

export interface AskpassSession {
  readonly env: NodeJS.ProcessEnv
  end(): void
}

const exitHandlers = new Set<() => void>()

function runExitHandlers(): void {
  for (const end of exitHandlers) end()
}

/** Node emits no 'exit' event when a signal kills the process, so clean up here unless another handler exists. */
function cleanUpOnSignal(signal: 'SIGINT' | 'SIGTERM'): void {
  if (hasOtherSignalHandler(signal, cleanUpOnSignal)) return
  runExitHandlers()
  process.off(signal, cleanUpOnSignal)
  exitBySignal(signal)
}

/** macOS limits socket paths to 103 bytes, and `ssh` appends 17 characters while it creates its socket. */
const MAX_BASE_PATH_LENGTH = 65

/** Creates a folder with mode 0700 in the first base folder that is writable and passes `isUsable`. */
function createTempFolder(
  bases: readonly (string | undefined)[],
  isUsable: (folder: string) => boolean,
): string | undefined {
  for (const base of bases) {
    if (base === undefined) continue
    try {
      const folder = mkdtempSync(join(base, 'rb-'))
      chmodSync(folder, 0o700)
      if (isUsable(folder)) return folder
      rmSync(folder, { recursive: true, force: true })
    } catch {
      // The base folder is missing, full or not writable. Try the next.
    }
  }
  return undefined
}

/** Creates the folder. Secrets are passed through a socket in the folder and never written to a file. */
export function createPrivateFolder(temporary = tmpdir()): PrivateFolder {
  const common = ['/tmp', '/var/tmp', process.env['XDG_RUNTIME_DIR']]
  const short = [temporary, ...common].filter(
    base => base !== undefined && base.length <= MAX_BASE_PATH_LENGTH,
  )
  const folder = createTempFolder(short, () => true) ?? mkdtempSync(join(temporary, 'rb-'))
  const script = join(folder, 'askpass.cjs')
  writeFileSync(script, ASKPASS_SCRIPT, { mode: 0o600 })
  const command = [process.execPath, isSea() ? ASKPASS_FLAG : script].map(word => quote(word)).join(' ')
  const isExecutable = (place: string): boolean => {
    const path = join(place, 'askpass')
    writeFileSync(path, `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o700 })
    try {
      accessSync(path, constants.X_OK)
      return true
    } catch {
      return false
    }
  }
  // /tmp is often mounted noexec, so the askpass program may need a second folder.
  const elsewhere = isExecutable(folder)
    ? undefined
    : createTempFolder([...common, homeFolder(process.env), '/dev/shm'], isExecutable)
  const program = join(elsewhere ?? folder, 'askpass')
  const remove = (): void => {
    for (const path of [folder, elsewhere])
      if (path !== undefined) rmSync(path, { recursive: true, force: true })
  }
  const servers = new Set<Server>()
  const tasks = new Set<() => void>()
  let count = 0
  const onExit = (): void => {
    for (const task of tasks) task()
    remove()
  }
  if (exitHandlers.size === 0)
    process.on('exit', runExitHandlers).on('SIGINT', cleanUpOnSignal).on('SIGTERM', cleanUpOnSignal)
  exitHandlers.add(onExit)
  const file = (kind: string): string => join(folder, `${kind}${String(count++)}`)
  return {
    file,
    async asking(answer) {
      const path = file('a')
      const server = createServer({ allowHalfOpen: true }, socket => {
        let text = ''
        socket.on('error', () => undefined)
        socket.on('data', chunk => (text += chunk.toString('utf8')))
        socket.on('end', () => {
          const [kind = '', prompt = ''] = JSON.parse(text) as string[]
          // Kind 'none' is a notice such as "touch the token", which needs no answer.
          if (kind === 'none') return
          answer(prompt).then(
            reply => socket.end(reply === undefined ? '' : `=${reply}`),
            () => socket.end(),
          )
        })
      })
      servers.add(server)
      await new Promise<void>((resolve, reject) => {
        server.once('error', reject)
        server.listen(path, resolve)
      })
      server.unref()
      return {
        env: {
          ...process.env,
          SSH_ASKPASS: program,
          SSH_ASKPASS_REQUIRE: 'force',
          // OpenSSH before 8.4 uses SSH_ASKPASS only if DISPLAY is set.
          DISPLAY: process.env['DISPLAY'] ?? ':0',
          RUNBOOK_ASKPASS: path,
        },
        end() {
          servers.delete(server)
          server.close()
        },
      }
    },
    atExit(task) {
      tasks.add(task)
      return () => tasks.delete(task)
    },
    end() {
      exitHandlers.delete(onExit)
      if (exitHandlers.size === 0)
        process.off('exit', runExitHandlers).off('SIGINT', cleanUpOnSignal).off('SIGTERM', cleanUpOnSignal)
      for (const server of servers) server.close()
      remove()
    },
  }
}
