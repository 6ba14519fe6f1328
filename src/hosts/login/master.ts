import { type ChildProcess, execFile, spawn, spawnSync, type StdioOptions } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { quote } from '../../plan/quote.ts'
import type { Host } from '../../plan/step.ts'
import type { SshConnection } from '../protocol/link.ts'
import { ChannelRefused } from '../protocol/pool.ts'
import { openShell, type Shell, type ShellChannel, ShellLost } from '../protocol/shell.ts'
import type { PrivateFolder } from './askpass.ts'
import { joinStdio } from './childStream.ts'
import { explainMasterFailure } from './masterFailure.ts'
import type { SshOptions } from './options.ts'
import { checkPinnedHostKey, parseHostKeyFromLog } from './pins.ts'
import { expandHome, stripIpv6Brackets } from './route.ts'
import type { SshConfig } from './sshConfig.ts'
import { answerSudoPrompt, buildShellCommand } from './sudo.ts'

/** How long an idle ControlMaster process stays alive if runbook is killed with SIGKILL. */
const PERSIST_SECONDS = 60

export interface MasterContext {
  readonly privateFolder: PrivateFolder
  readonly home: string
  readonly config: SshConfig | undefined
  readonly through?: SshConnection
}

/**
 * Connects with the system's `ssh` as a background ControlMaster. Each shell is a session on that master. Playbook
 * settings are passed as command-line options, so they override OpenSSH's configuration.
 * @throws Unreachable
 */
export async function openControlMaster(
  host: Host,
  options: SshOptions,
  context: MasterContext,
): Promise<SshConnection> {
  const { privateFolder, config } = context
  const program = options.openssh?.program ?? 'ssh'
  const controlSocket = privateFolder.file('c')
  const logFile = privateFolder.file('l')
  const unsetFields = options.open?.[host.name] ?? []
  const user = (unsetFields.includes('user') ? config?.user : undefined) ?? host.user
  const hostWithUser = { ...host, user }
  const where = `${host.name} (${user}@${config?.hostname ?? host.address}, by ssh)`
  const sudoPassword = typeof host.sudo === 'object' ? await options.secret(host.sudo.secret) : undefined
  const extraArgs = ['-S', controlSocket, '-v', '-E', logFile]
  const { code, late, stderr } = await startMasterProcess(program, hostWithUser, options, context, extraArgs)
  const logText = readLogOrEmpty(logFile)
  const seconds = options.connectTimeoutSeconds
  if (code !== 0)
    throw explainMasterFailure({ host: host.name, where, code, late, log: logText, stderr, seconds })
  const { hostKey } = parseHostKeyFromLog(logText)
  const socketArgs = ['-F', 'none', '-S', controlSocket]
  const sessionOptions = ['-o', 'ControlMaster=no', '-o', 'ProxyCommand=false', '-o', 'LogLevel=ERROR']
  const sessionArgs = [...socketArgs, ...sessionOptions]
  let closed = false
  const exitArgs = [...socketArgs, '-O', 'exit', 'master']
  const cancelExitTask = privateFolder.atExit(() =>
    spawnSync(program, exitArgs, { stdio: 'ignore', timeout: 1000 }),
  )
  const close = async (): Promise<void> => {
    if (closed) return
    closed = true
    cancelExitTask()
    await promisify(execFile)(program, exitArgs, { timeout: 5000 }).catch(() => undefined)
  }
  const pinError = checkPinnedHostKey(host.name, where, hostKey, options.pins)
  if (pinError !== undefined) {
    await close()
    throw pinError
  }

  const shell = (): Promise<Shell> => {
    const channel = spawnAsStream(program, [...sessionArgs, '-T', 'master', buildShellCommand(host.sudo)])
    return openShellOnChannel(channel, hostWithUser, sudoPassword, options, stderr => {
      if (/refused by peer|open failed/i.test(stderr)) return new ChannelRefused(stderr)
      if (!isAlive()) closed = true
      return new ShellLost(false, closed ? '' : stderr)
    })
  }
  const checkArgs = [...socketArgs, '-O', 'check', 'master']
  const isAlive = (): boolean =>
    spawnSync(program, checkArgs, { stdio: 'ignore', timeout: 2000 }).status === 0

  return {
    shell,
    forward: (to, port) =>
      Promise.resolve(spawnAsStream(program, [...sessionArgs, '-W', `[${to}]:${port}`, 'master'])),
    proxyCommand: [program, ...sessionArgs, '-W', '[%h]:%p', 'master'].map(quote).join(' '),
    closed: () => closed,
    close,
    ...(hostKey !== undefined && { hostKey }),
  }
}

/** Starts `ssh` and waits until it has logged in or failed. The timeout excludes time spent on password prompts. */
async function startMasterProcess(
  program: string,
  host: Host,
  options: SshOptions,
  context: MasterContext,
  extraArgs: readonly string[],
): Promise<{ code: number | string; late: boolean; stderr: string }> {
  const { privateFolder, config } = context
  const limitMs = 3000 * options.connectTimeoutSeconds
  let late = false
  let child: ChildProcess | undefined
  let timer: NodeJS.Timeout | undefined
  const restartTimer = (): void => {
    clearTimeout(timer)
    timer = setTimeout(() => {
      late = true
      child?.kill()
    }, limitMs)
  }
  const askpass = await privateFolder.asking(async prompt => {
    clearTimeout(timer)
    try {
      return await answerSshPrompt(prompt, host, options, config)
    } finally {
      restartTimer()
    }
  })
  restartTimer()
  const args = [...buildMasterArgs(host, options, context), ...extraArgs, '-N', '-f']
  const address = stripIpv6Brackets(host.address)
  // Send stderr to a file instead of a pipe. `ssh` keeps running in the background, so a pipe would never close.
  const stderrFile = privateFolder.file('e')
  const stderrFd = openSync(stderrFile, 'w', 0o600)
  const stdio: StdioOptions = ['ignore', 'ignore', stderrFd]
  const cancelExitTask = privateFolder.atExit(() => child?.kill())
  const code = await new Promise<number | string>(resolve => {
    // Detach `ssh` from the terminal, so that it neither receives Ctrl-C nor prompts there.
    child = spawn(program, [...args, '--', address], { stdio, detached: true, env: askpass.env })
    child.once('error', error => {
      resolve(
        (error as NodeJS.ErrnoException).code === 'ENOENT' ? `"${program}" was not found` : error.message,
      )
    })
    child.once('exit', (ended, signal) => resolve(ended ?? signal ?? ''))
  })
  clearTimeout(timer)
  cancelExitTask()
  askpass.end()
  closeSync(stderrFd)
  return { code, late, stderr: readLogOrEmpty(stderrFile) }
}

/**
 * Resolves once the remote shell prints something. If the channel closes first, rejects with an error built from
 * stderr.
 */
async function openShellOnChannel(
  channel: ShellChannel,
  host: Host,
  sudoPassword: string | undefined,
  options: SshOptions,
  explainClose: (stderr: string) => Error,
): Promise<Shell> {
  let stderr = ''
  const collectStderr = (chunk: Buffer): void =>
    void (stderr = (stderr + chunk.toString('utf8')).slice(-2000))
  channel.stderr.on('data', collectStderr)
  const ended = new Promise<never>((_, reject) => {
    channel.once('close', () => {
      const rejectAsLost = (): void => {
        clearTimeout(timer)
        channel.stderr.off('end', rejectAsLost)
        reject(explainClose(stderr.trim()))
      }
      // Wait up to a second for stderr to end, because the error message often arrives after the channel closes.
      const timer = setTimeout(rejectAsLost, 1000)
      if (channel.stderr.readableEnded) rejectAsLost()
      else channel.stderr.once('end', rejectAsLost)
    })
  })
  ended.catch(() => undefined)
  await Promise.race([answerSudoPrompt(host, channel, sudoPassword), ended])
  const firstOutput = new Promise(resolve => channel.once('data', resolve))
  const opened = openShell(channel, randomBytes(16).toString('hex'), options)
  await Promise.race([firstOutput, ended])
  channel.stderr.removeListener('data', collectStderr)
  return opened
}

function buildMasterArgs(
  host: Host,
  options: SshOptions,
  { privateFolder, home, config, through }: MasterContext,
): string[] {
  const set = (name: string, value: string): string[] => ['-o', `${name}=${value}`]
  const unsetFields = options.open?.[host.name] ?? []
  const strict = (options.hostKeys ?? config?.hostKeys ?? 'strict') === 'strict' ? 'yes' : 'accept-new'
  const { agent, knownHostsFiles: files } = options
  const args = [
    ...(options.openssh?.file === undefined ? [] : ['-F', options.openssh.file]),
    '-l',
    host.user,
    ...(unsetFields.includes('port') ? [] : ['-p', String(host.port)]),
    ...set('ControlMaster', 'yes'),
    ...set('ControlPersist', String(PERSIST_SECONDS)),
    ...set('StrictHostKeyChecking', strict),
    ...set('ConnectTimeout', String(options.connectTimeoutSeconds)),
    ...set('ServerAliveInterval', '10'),
    ...set('ServerAliveCountMax', '3'),
    ...set('BatchMode', 'no'),
    ...set('NumberOfPasswordPrompts', '1'),
    ...['PermitLocalCommand', 'ForwardAgent', 'ForwardX11', 'Tunnel'].flatMap(name => set(name, 'no')),
    ...set('ClearAllForwardings', 'yes'),
    ...set('RemoteCommand', 'none'),
  ]
  if (files !== undefined) {
    const shown = files.map(file => `"${expandHome(file, home)}"`).join(' ')
    args.push(...set('UserKnownHostsFile', shown === '' ? 'none' : shown))
  }
  if (options.knownHosts !== undefined) {
    const file = privateFolder.file('k')
    writeFileSync(file, options.knownHosts, { mode: 0o600 })
    args.push(...set('GlobalKnownHostsFile', file))
  }
  if (host.identityFile !== undefined)
    args.push('-i', expandHome(host.identityFile, home), ...set('IdentitiesOnly', 'yes'))
  if (agent !== undefined) args.push(...set('IdentityAgent', agent === false ? 'none' : agent))
  if (through?.proxyCommand !== undefined) args.push(...set('ProxyCommand', through.proxyCommand))
  return args
}

/**
 * Answers a passphrase or password prompt from `ssh`.
 * Returns undefined if the password prompt may come from a jump host, which must never receive the target host's password.
 */
async function answerSshPrompt(
  prompt: string,
  host: Host,
  options: SshOptions,
  config: SshConfig | undefined,
): Promise<string | undefined> {
  const [, keyFile] = /^Enter passphrase for (?:key )?'?(.+?)'?: ?$/.exec(prompt) ?? []
  if (keyFile !== undefined) return options.passphrase?.(keyFile)
  if (!/password/i.test(prompt) || host.password === undefined) return undefined
  const names = [host.address, config?.hostname, config?.hostKeyAlias].filter(name => name !== undefined)
  const logins = names.map(name => `${host.user}@${name}`.toLowerCase())
  const isForThisHost = logins.some(login => prompt.toLowerCase().includes(login))
  const hasProxy = config?.proxyJump !== undefined || config?.proxyCommand !== undefined
  const mayBeForJumpHost = hasProxy || /\S+@\S+/.test(prompt)
  if (!isForThisHost && mayBeForJumpHost) return undefined
  return options.secret(host.password.secret)
}

function spawnAsStream(program: string, args: readonly string[]): ShellChannel {
  const child = spawn(program, args, { stdio: 'pipe', detached: true })
  const stream = joinStdio(child)
  child.once('error', () => stream.destroy())
  // Destroy the stream one tick after `ssh` exits, so that its last output is still delivered.
  child.once('close', () => setImmediate(() => stream.destroy()))
  stream.once('close', () => {
    if (child.exitCode === null && child.signalCode === null) child.kill()
  })
  return Object.assign(stream, { stderr: child.stderr })
}

function readLogOrEmpty(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch {
    return ''
  }
}
