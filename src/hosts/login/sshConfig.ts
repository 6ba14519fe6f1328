import { execFile } from 'node:child_process'
import { hash } from 'node:crypto'
import { hostname, networkInterfaces } from 'node:os'
import pLimit from 'p-limit'
import { isPlainHostName, isConfigSameForAllHosts } from './uniformConfig.ts'
import { localUserName } from './localUser.ts'

/** The OpenSSH settings for one host, as printed by `ssh -G`, that the built-in SSH client uses. */
export interface SshConfig {
  /** The host name that was passed to `ssh -G`. */
  readonly originalHost: string
  readonly hostname: string
  /** The login name from the User setting. Undefined if the OpenSSH config has no such setting. */
  readonly user?: string
  readonly port: number
  /** Key files in the order to try. Tokens such as %h are not expanded yet. */
  readonly identityFiles: readonly string[]
  readonly identitiesOnly: boolean
  readonly certificateFiles: readonly string[]
  /** The agent's socket path, 'none', 'SSH_AUTH_SOCK' or '$VARIABLE'. */
  readonly identityAgent?: string
  /** Comma-separated jump hosts, each as `[user@]host[:port]`. */
  readonly proxyJump?: string
  readonly proxyCommand?: string
  readonly userKnownHostsFiles: readonly string[]
  readonly globalKnownHostsFiles: readonly string[]
  readonly hostKeyAlias?: string
  /** StrictHostKeyChecking: `yes` and `ask` map to 'strict'; `no` and `accept-new` map to 'accept-new'. */
  readonly hostKeys: 'strict' | 'accept-new'
  readonly family?: 4 | 6
  readonly bindAddress?: string
  /** Security or routing settings that only the system's `ssh` supports, each as `Name value`. */
  readonly unsupportedSettings: readonly string[]
}

/** The user and port from the playbook. Passed to `ssh -G`, because OpenSSH's configuration may depend on them. */
export interface PlaybookSshSettings {
  readonly user?: string | undefined
  readonly port?: number | undefined
}

/**
 * Reads the OpenSSH settings for a host. Returns undefined if `ssh` is missing or cannot run as this user.
 * @throws SshConfigError
 */
export type ReadSshConfig = (host: string, settings: PlaybookSshSettings) => Promise<SshConfig | undefined>

/** `ssh -G` failed. The message is the error output of `ssh`, with file and line. */
export class SshConfigError extends Error {
  override readonly name = 'NoConfig'
}

interface ProcessOutput {
  readonly out: string
  readonly err: string
}

interface ConfigResult {
  readonly config: SshConfig
  readonly appliesToAll: boolean
}

const TIMEOUT_MS = 10_000
const MAX_CONCURRENT_READS = 4

/**
 * Reads OpenSSH's configuration by running `ssh -G`, so that Host, Match and Include behave exactly as in `ssh`.
 * Results are cached, and shared between hosts if the configuration is the same for all.
 * @param options.file replaces the default configuration files, like `ssh -F`
 */
export function createSshConfigReader(
  options: {
    readonly program?: string
    readonly file?: string
    readonly me?: string
    /** Called once, with the reason, if OpenSSH's configuration has to be ignored. */
    readonly warn?: (text: string) => void
  } = {},
): ReadSshConfig {
  const cache = new Map<string, Promise<SshConfig | undefined>>()
  const firstReads = new Map<string, Promise<ConfigResult | undefined>>()
  const program = options.program ?? 'ssh'
  const me = options.me ?? localUserName()
  const fileArgs = options.file === undefined ? [] : ['-F', options.file]
  let isWarned = false
  const limitReads = pLimit(MAX_CONCURRENT_READS)

  const runSsh = async (args: readonly string[]): Promise<ProcessOutput | undefined> => {
    try {
      return await limitReads(runSshConfigQuery, program, args)
    } catch (error) {
      // `ssh` refuses to run under a user id without an account, which is common in OpenShift containers.
      if (!(error instanceof SshConfigError) || !/no user exists|you don't exist/i.test(error.message))
        throw error
      if (!isWarned) options.warn?.(`OpenSSH's configuration is not used: ${error.message}`)
      isWarned = true
      return undefined
    }
  }
  const read = async (
    host: string,
    { user, port }: PlaybookSshSettings,
  ): Promise<ConfigResult | undefined> => {
    const loginArgs = [
      ...(user === undefined ? [] : ['-l', user]),
      ...(port === undefined ? [] : ['-p', `${port}`]),
    ]
    const output = await runSsh(['-v', ...fileArgs, ...loginArgs, '-G', '--', host])
    if (output === undefined) return undefined
    const { user: printedUser, ...config } = parseSshConfig(output.out, host)
    // `ssh -G` prints the local user name as a default. Use that name only if the config really sets it.
    const configuredUser =
      user ?? (printedUser === me && !(await isUserConfigured(host)) ? undefined : printedUser)
    return {
      config: { ...config, ...(configuredUser !== undefined && { user: configuredUser }) },
      appliesToAll: isPlainHostName(host) && isConfigSameForAllHosts(output.err),
    }
  }
  const readOrShare = async (host: string, settings: PlaybookSshSettings): Promise<SshConfig | undefined> => {
    const key = JSON.stringify([settings.user, settings.port])
    const first = firstReads.get(key)
    if (first === undefined) {
      const reading = read(host, settings)
      firstReads.set(key, reading)
      return (await reading)?.config
    }
    const sharedResult = await first.catch(() => undefined)
    if (sharedResult?.appliesToAll === true && isPlainHostName(host))
      return { ...sharedResult.config, originalHost: host, hostname: host }
    return (await read(host, settings))?.config
  }
  const isUserConfigured = async (host: string): Promise<boolean> => {
    if (me === 'root') return true
    const files = options.file === undefined ? ['~/.ssh/config', '/etc/ssh/ssh_config'] : [options.file]
    const placeholderUser = 'runbook-nobody'
    const text = [...files.map(file => `Include "${file}"`), 'Host *', `User ${placeholderUser}`].join('\n')
    const output = await querySshSettingsFromConfigText(program, text, host)
    return parseSshConfig(output?.out ?? '', host).user !== placeholderUser
  }
  return (host, settings) => {
    const key = JSON.stringify([host, settings.user, settings.port])
    return cache.getOrInsertComputed(key, () => readOrShare(host, settings))
  }
}

/** The text is piped in instead of saved to a temporary file, because there may be no writable folder. */
function querySshSettingsFromConfigText(
  sshProgram: string,
  configText: string,
  host: string,
): Promise<ProcessOutput | undefined> {
  const script = 'printf "%s\\n" "$1" | "$2" -F /dev/stdin -G -- "$3"'
  return runSshConfigQuery('sh', ['-c', script, 'runbook-ssh', configText, sshProgram, host])
}

function runSshConfigQuery(program: string, args: readonly string[]): Promise<ProcessOutput | undefined> {
  return new Promise((resolve, reject) => {
    const child = execFile(program, [...args], { timeout: TIMEOUT_MS }, (error, out, err) => {
      if (error === null) resolve({ out, err })
      else if (error.code === 'ENOENT') resolve(undefined)
      else if (error.killed === true)
        reject(new SshConfigError(`"${program} -G" gave no answer within ${TIMEOUT_MS / 1000} s`))
      else {
        // Drop the debug lines and the version line that `ssh -v` prints. Its lines end in CRLF.
        const errorLines = err.split(/\r?\n/).filter(line => !/^(\s*$|debug1: |OpenSSH_)/.test(line))
        reject(new SshConfigError(errorLines.slice(-3).join('; ') || error.message))
      }
    })
    child.stdin?.end()
  })
}

/** Parses the `name value` lines that `ssh -G` prints. Unknown settings are ignored. */
export function parseSshConfig(text: string, originalHost: string): SshConfig {
  const valuesByName = new Map<string, string[]>()
  for (const line of text.split('\n')) {
    const spaceIndex = line.indexOf(' ')
    if (spaceIndex <= 0) continue
    const name = line.slice(0, spaceIndex).toLowerCase()
    const value = line.slice(spaceIndex + 1).trim()
    if (value !== '') valuesByName.getOrInsert(name, []).push(value)
  }
  const firstValue = (name: string): string | undefined => {
    const value = valuesByName.get(name)?.[0]
    return value === 'none' ? undefined : value
  }
  // `ssh -G` separates paths with spaces and does not quote paths that contain spaces.
  // So split at a space only if the next word looks like the start of a path.
  const files = (name: string): string[] =>
    (valuesByName.get(name) ?? [])
      .flatMap(value => value.split(/ +(?=[/~%$]|none$)/))
      .filter(file => file !== 'none')
  const port = Number(firstValue('port') ?? 22)
  const strict = firstValue('stricthostkeychecking') ?? 'ask'
  const family = firstValue('addressfamily')
  const bindInterface = firstValue('bindinterface')
  const interfaceAddress =
    bindInterface === undefined
      ? undefined
      : findInterfaceAddress(bindInterface, family === 'inet6' ? 'IPv6' : 'IPv4')
  const unsupportedSettings: string[] = []
  if (bindInterface !== undefined && interfaceAddress === undefined)
    unsupportedSettings.push(`BindInterface ${bindInterface}`)
  for (const name of ['RevokedHostKeys', 'KnownHostsCommand']) {
    const value = firstValue(name.toLowerCase())
    if (value !== undefined) unsupportedSettings.push(`${name} ${value}`)
  }
  if (firstValue('proxyusefdpass') === 'yes' && firstValue('proxycommand') !== undefined)
    unsupportedSettings.push('ProxyUseFdpass yes')
  const optional = {
    user: firstValue('user'),
    // Keep the value 'none' for IdentityAgent, because it disables the ssh-agent rather than meaning "unset".
    identityAgent: valuesByName.get('identityagent')?.[0],
    proxyJump: firstValue('proxyjump'),
    proxyCommand: firstValue('proxycommand'),
    hostKeyAlias: firstValue('hostkeyalias'),
    family: family === 'inet' ? (4 as const) : family === 'inet6' ? (6 as const) : undefined,
    bindAddress: firstValue('bindaddress') ?? interfaceAddress,
  }
  return {
    originalHost,
    hostname: firstValue('hostname') ?? originalHost,
    port: Number.isInteger(port) && port > 0 && port < 65_536 ? port : 22,
    identityFiles: valuesByName.get('identityfile')?.filter(file => file !== 'none') ?? [],
    identitiesOnly: firstValue('identitiesonly') === 'yes',
    certificateFiles: valuesByName.get('certificatefile')?.filter(file => file !== 'none') ?? [],
    userKnownHostsFiles: files('userknownhostsfile'),
    globalKnownHostsFiles: files('globalknownhostsfile'),
    hostKeys: ['accept-new', 'false', 'no', 'off'].includes(strict) ? 'accept-new' : 'strict',
    unsupportedSettings,
    ...(Object.fromEntries(Object.entries(optional).filter(([, value]) => value !== undefined)) as {
      [name in keyof typeof optional]?: NonNullable<(typeof optional)[name]>
    }),
  }
}

function findInterfaceAddress(name: string, family: 'IPv4' | 'IPv6'): string | undefined {
  return networkInterfaces()[name]?.find(entry => entry.family === family)?.address
}

export interface TokenValues {
  readonly originalHost: string
  readonly hostname: string
  readonly port: number
  readonly user: string
  readonly home: string
  readonly keyName: string
}

/** Expands tokens such as %h (see TOKENS in ssh_config(5)). Returns undefined if a token is unknown. */
export function expandTokens(text: string, target: TokenValues): string | undefined {
  const localHostname = hostname()
  const values: { readonly [token: string]: string } = {
    '%': '%',
    d: target.home,
    h: target.hostname,
    i: String(process.getuid?.()),
    k: target.keyName,
    L: localHostname.split('.')[0] ?? localHostname,
    l: localHostname,
    n: target.originalHost,
    p: String(target.port),
    r: target.user,
    u: localUserName(),
    C: hash('sha1', `${localHostname}${target.hostname}${target.port}${target.user}`),
  }
  const tokens = [...text.matchAll(/%(.?)/gs)].map(([, token = '']) => token)
  if (tokens.some(token => !(token in values))) return undefined
  return text.replaceAll(/%(.)/gs, (_, token: string) => values[token] ?? '')
}
