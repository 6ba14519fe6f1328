import { accessSync, chmodSync, constants, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isSea } from 'node:sea'
import { quote } from '../../plan/quote.ts'
import { cleanUpAtExit } from '../signals.ts'
import { ASKPASS_FLAG, ASKPASS_SCRIPT } from './askpassScript.ts'
import { getHomeFolder } from './home.ts'

/** A temporary folder, readable only by this user, for SSH control sockets and the askpass program. */
export interface PrivateFolder {
  /** Returns a unique path in the temporary folder, kept short because socket paths allow only about 100 bytes. */
  file(kind: string): string
  /** Returns an environment in which `ssh` sends its prompts to `answer` instead of the terminal. */
  asking(answer: (prompt: string) => Promise<string | undefined>): Promise<AskpassSession>
  /** Registers a cleanup task to run when the process exits. Returns a function that unregisters the task. */
  atExit(task: () => void): () => void
  end(): void
}

export interface AskpassSession {
  readonly env: NodeJS.ProcessEnv
  end(): void
}

/** macOS limits socket paths to 103 bytes, and `ssh` appends 17 characters while it creates its socket. */
const MAX_BASE_PATH_LENGTH = 65

function createUsableTempFolder(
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
      // The temporary folder cannot be created here (parent missing, full or read-only). Try the next location.
    }
  }
  return undefined
}

const standardTempFolders = () => ['/tmp', '/var/tmp', process.env['XDG_RUNTIME_DIR']]

/**
 * Writes the askpass program, which `ssh` runs to ask for a password.
 * If `folder` does not allow executables, writes the program to a new temporary folder and returns that folder.
 */
function installAskpassProgram(folder: string): string | undefined {
  const script = join(folder, 'askpass.cjs')
  writeFileSync(script, ASKPASS_SCRIPT, { mode: 0o600 })
  const command = [process.execPath, isSea() ? ASKPASS_FLAG : script].map(word => quote(word)).join(' ')
  const isExecutable = (candidate: string): boolean => {
    const path = join(candidate, 'askpass')
    writeFileSync(path, `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o700 })
    try {
      accessSync(path, constants.X_OK)
      return true
    } catch {
      return false
    }
  }
  // The temporary folder is often mounted noexec. In that case, put the askpass program in another folder.
  return isExecutable(folder)
    ? undefined
    : createUsableTempFolder([...standardTempFolders(), getHomeFolder(process.env), '/dev/shm'], isExecutable)
}

/** Creates a private temporary folder for the sockets that pass passwords to `ssh` without writing them to disk. */
export function createPrivateFolder(temporary = tmpdir()): PrivateFolder {
  const shortBases = [temporary, ...standardTempFolders()].filter(
    base => base !== undefined && base.length <= MAX_BASE_PATH_LENGTH,
  )
  const folder = createUsableTempFolder(shortBases, () => true) ?? mkdtempSync(join(temporary, 'rb-'))
  const executableFolder = installAskpassProgram(folder)
  const program = join(executableFolder ?? folder, 'askpass')
  const remove = (): void => {
    for (const path of [folder, executableFolder])
      if (path !== undefined) rmSync(path, { recursive: true, force: true })
  }
  const servers = new Set<Server>()
  const tasks = new Set<() => void>()
  let count = 0
  const cancelCleanUp = cleanUpAtExit(() => {
    for (const task of tasks) task()
    remove()
  })
  const file = (kind: string): string => join(folder, `${kind}${count++}`)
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
          // `ssh` sends the prompt kind 'none' for notices, such as "touch your security key", which need no answer.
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
      cancelCleanUp()
      for (const server of servers) server.close()
      remove()
    },
  }
}
