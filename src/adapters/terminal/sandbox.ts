// The wall around a sandbox. A process that starts in a sandbox's folder is sealed before its command runs: Node's own
// functions for opening connections and starting programs then refuse everything that is not listed here. So a command
// needs no knowledge of the sandbox to be harmless in it.
import { existsSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { Socket } from 'node:net'
import { dirname, join, resolve } from 'node:path'
import { escapeForDisplay } from '../../plan/visible.ts'
import { loadChildProcess } from './nodeModules.ts'
import { exits, CommandError } from './exit.ts'

export const SANDBOX_NOTE = 'runbook-sandbox.txt'
export const SANDBOX_STATE = '.runbook-sandbox'

/** Programs that work on local files only. git is limited to them by GIT_ALLOW_PROTOCOL. */
const LOCAL_PROGRAMS = ['git', 'gpg', 'ssh-keygen']

let sandboxOfThisProcess: string | undefined
let mayReachNetworkAndPrograms = false

/** Returns the sandbox that contains a folder. Either of its two marks is enough. */
export function findSandbox(start: string): string | undefined {
  for (let folder = resolve(start); ; folder = dirname(folder)) {
    if ([SANDBOX_NOTE, SANDBOX_STATE].some(mark => existsSync(join(folder, mark)))) return folder
    if (folder === dirname(folder)) return undefined
  }
}

export function getSandbox(): string | undefined {
  return sandboxOfThisProcess
}

/**
 * Keeps a playbook, with its runs and drills, on its own side of the wall. Returns the sandbox, if there is one.
 * @throws CommandError if only one of this process and the playbook's folder is in the sandbox
 */
export function requireSameSandbox(playbookFolder: string): string | undefined {
  const sandbox = findSandbox(playbookFolder)
  if (sandbox === sandboxOfThisProcess) return sandbox
  throw sandbox === undefined
    ? new CommandError(
        'refused',
        `the playbook is in ${playbookFolder}, outside of this sandbox`,
        'copy it into the sandbox to try it; leave the sandbox to use its real hosts',
      )
    : new CommandError('refused', 'the playbook belongs to a sandbox', `run the command there: cd ${sandbox}`)
}

/** Cuts this process off from the network and from other programs, for good. */
export function sealProcess(folder: string): void {
  const wasSealed = sandboxOfThisProcess !== undefined
  sandboxOfThisProcess = folder
  if (wasSealed) return
  process.env['GIT_ALLOW_PROTOCOL'] = 'file'
  forbidCalls(Socket.prototype, 'connect', describeConnection)
  forbidCalls(loadChildProcess().ChildProcess.prototype, 'spawn', options =>
    describeProgram((options as { readonly file: unknown }).file),
  )
  for (const name of ['spawnSync', 'execFileSync', 'execSync'])
    forbidCalls(loadChildProcess(), name, describeProgram)
  syncBuiltinESMExports()
}

/** Lets one synchronous action through the wall: for the sandbox's own server, and for the user's pager. */
export function runWithoutSandboxIsolation<T>(action: () => T): T {
  mayReachNetworkAndPrograms = true
  try {
    return action()
  } finally {
    mayReachNetworkAndPrograms = false
  }
}

/** @param describe returns what the call would do, or undefined if it is harmless */
function forbidCalls(owner: object, name: string, describe: (argument: unknown) => string | undefined): void {
  const original = Reflect.get(owner, name) as (...args: unknown[]) => unknown
  Reflect.set(owner, name, function (this: unknown, ...args: unknown[]) {
    const action = mayReachNetworkAndPrograms ? undefined : describe(args[0])
    if (action === undefined) return original.apply(this, args)
    // End the process, because the caller would take an error for a network fault and try again.
    process.stderr.write(
      `runbook: this command would ${escapeForDisplay(action)}, and nothing real can be reached from a sandbox\n  = help: run it outside of the sandbox, with the real playbook\n`,
    )
    return process.exit(exits.refused)
  })
}

function describeConnection(target: unknown): string {
  const { host, path } = [target].flat()[0] as { readonly host?: string; readonly path?: string | null }
  return `connect to ${host ?? path ?? 'a server'}`
}

function describeProgram(program: unknown): string | undefined {
  return LOCAL_PROGRAMS.includes(String(program)) ? undefined : `start ${String(program)}`
}

/** Calls `use` with the path of a sandbox's control socket. The path is relative, as it may have only about 100 bytes. */
export function withShortControlSocketPath<T>(sandboxFolder: string, use: (path: string) => T): T {
  const previousFolder = process.cwd()
  process.chdir(sandboxFolder)
  try {
    return runWithoutSandboxIsolation(() => use(join(SANDBOX_STATE, 'server.sock')))
  } finally {
    process.chdir(previousFolder)
  }
}
