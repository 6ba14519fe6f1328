// A sandbox is a folder in which all commands work on simulated hosts. When runbook starts in such a folder, this module patches
// Node's functions for opening connections and starting programs, so that they refuse everything that is not allowed here. A
// command therefore cannot reach real hosts, even if its code knows nothing about sandboxes.
import { existsSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { Socket } from 'node:net'
import { dirname, join, resolve } from 'node:path'
import { escapeForDisplay } from '../../plan/visible.ts'
import { loadChildProcess } from './nodeModules.ts'
import { exits, CommandError } from './exit.ts'

export const SANDBOX_NOTE = 'runbook-sandbox.txt'
export const SANDBOX_STATE = '.runbook-sandbox'

/** Programs that are allowed in a sandbox, because they work on local files. GIT_ALLOW_PROTOCOL keeps git off the network. */
const LOCAL_PROGRAMS = ['git', 'gpg', 'ssh-keygen']

let sandboxOfThisProcess: string | undefined
let mayReachNetworkAndPrograms = false

/** Returns the nearest folder at or above `start` that is a sandbox. Either of the two marker entries identifies a sandbox. */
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
 * Prevents a process in a sandbox (a folder with simulated hosts) from using a playbook outside that sandbox, and vice versa.
 * Returns the sandbox folder, or undefined if neither is in a sandbox.
 * @throws CommandError if the process and the playbook are not in the same sandbox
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

/** Permanently blocks this process from opening network connections or starting programs, with a few safe exceptions. */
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

/**
 * Runs a synchronous action without the sandbox's ban on connections and child processes. This is needed to reach the sandbox's
 * own SSH server, and to start the user's pager.
 */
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
    // Exit instead of throwing, because the caller would mistake an exception for a network failure and retry.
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

/**
 * Calls `use` with the path of the sandbox's control socket. Unix socket paths are limited to about 100 bytes, so we change
 * into the sandbox folder and pass a relative path.
 */
export function withShortControlSocketPath<T>(sandboxFolder: string, use: (path: string) => T): T {
  const previousFolder = process.cwd()
  process.chdir(sandboxFolder)
  try {
    return runWithoutSandboxIsolation(() => use(join(SANDBOX_STATE, 'server.sock')))
  } finally {
    process.chdir(previousFolder)
  }
}
