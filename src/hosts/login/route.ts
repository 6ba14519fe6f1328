import { join } from 'node:path'
import type { Host } from '../../plan/step.ts'
import { helpForSshConfigError } from './configHelp.ts'
import type { SshOptions } from './options.ts'
import { Unreachable } from '../session.ts'
import { expandTokens, SshConfigError, type SshConfig, type TokenValues } from './sshConfig.ts'

/** The resolved SSH settings of one host. The playbook overrides OpenSSH's configuration, which overrides defaults. */
export interface SshRoute {
  readonly address: string
  readonly port: number
  readonly user: string
  /** The address and port to look up in known_hosts. If HostKeyAlias is set, these are the alias and port 22. */
  readonly known: { readonly address: string; readonly port: number }
  readonly knownHostsFiles: readonly string[]
  readonly hostKeys: 'strict' | 'accept-new'
  /** Private key files in the order to try. `wanted` is true for a key that the playbook names. */
  readonly identities: readonly { readonly file: string; readonly wanted: boolean }[]
  readonly identitiesOnly: boolean
  readonly agent: string | undefined
  /** The ProxyCommand or the jump hosts, in connection order. Absent for a direct connection. */
  readonly proxy?: { readonly command: string } | { readonly hops: readonly JumpHop[] }
  readonly family?: 4 | 6
  readonly bindAddress?: string
  /** Configured keys and certificates that cannot be used, each with the reason. */
  readonly unusable: readonly string[]
}

export interface JumpHop {
  readonly user?: string
  readonly address: string
  readonly port?: number
}

export const USE_OPENSSH = 'set ssh.transport: openssh'

export function describeUnusableCertificate(file: string): string {
  return `${file}: a user certificate, which the built-in SSH client does not support; ${USE_OPENSSH}`
}

const SHELL_SAFE_WORD = /^[\w.:%@][\w.:%@-]*$/
const HOST_AND_PORT = /^(?:\[([^\]]+)\]|([^:]+|.*:.*:.*?))(?::(\d+))?$/
const DEFAULT_KEYS = ['~/.ssh/id_ed25519', '~/.ssh/id_ecdsa', '~/.ssh/id_rsa']

/** @throws Unreachable if OpenSSH's configuration is unreadable or has settings that ssh2 does not support */
export async function resolveRoute(host: Host, options: SshOptions, home: string): Promise<SshRoute> {
  const hostAddress = stripIpv6Brackets(host.address)
  const unsetFields = options.open?.[host.name] ?? []
  const config = await readHostSshConfig(host, options)
  if (config !== undefined) assertSshConfigSupported(host, config)
  const address = config?.hostname ?? hostAddress
  const user = (unsetFields.includes('user') ? config?.user : undefined) ?? host.user
  const port = (unsetFields.includes('port') ? config?.port : undefined) ?? host.port
  // The %k token expands to HostKeyAlias, or else to the original host name. See TOKENS in ssh_config(5).
  const keyName = config?.hostKeyAlias ?? hostAddress
  const tokens = { originalHost: hostAddress, hostname: address, port, user, home, keyName }
  const unusable: string[] = []
  const expand = (text: string): string[] => {
    const expanded = expandTokens(text, tokens)
    const readVariable = (_: string, name: string): string => process.env[name] ?? ''
    if (expanded !== undefined) return [expanded.replaceAll(/\$\{(\w+)\}/g, readVariable)]
    unusable.push(`${text}: it contains an unsupported % token; ${USE_OPENSSH}`)
    return []
  }
  const identities =
    host.identityFile !== undefined
      ? [{ file: host.identityFile, wanted: true }]
      : (config?.identityFiles ?? DEFAULT_KEYS).flatMap(expand).map(file => ({ file, wanted: false }))
  if (host.identityFile === undefined && config !== undefined)
    unusable.push(...config.certificateFiles.map(describeUnusableCertificate))
  const proxy = resolveProxy(host, config, tokens)
  return {
    address,
    port,
    user,
    known:
      config?.hostKeyAlias === undefined ? { address, port } : { address: config.hostKeyAlias, port: 22 },
    knownHostsFiles: (
      options.knownHostsFiles ??
      (config === undefined
        ? ['~/.ssh/known_hosts']
        : [...config.userKnownHostsFiles, ...config.globalKnownHostsFiles].flatMap(expand))
    ).map(file => expandHome(file, home)),
    hostKeys: options.hostKeys ?? config?.hostKeys ?? 'strict',
    identities,
    identitiesOnly: host.identityFile !== undefined || config?.identitiesOnly === true,
    agent: resolveSshAgentSocketPath(options, config, expand, home),
    ...(proxy !== undefined && { proxy }),
    ...(config?.family !== undefined && { family: config.family }),
    ...(config?.bindAddress !== undefined && { bindAddress: config.bindAddress }),
    unusable,
  }
}

export async function readHostSshConfig(host: Host, options: SshOptions): Promise<SshConfig | undefined> {
  const hostAddress = stripIpv6Brackets(host.address)
  const unsetFields = options.open?.[host.name] ?? []
  try {
    return await options.config?.(hostAddress, {
      user: unsetFields.includes('user') ? undefined : host.user,
      port: unsetFields.includes('port') ? undefined : host.port,
    })
  } catch (error) {
    if (!(error instanceof SshConfigError)) throw error
    throw new Unreachable(
      host.name,
      'connect',
      `${host.name}: OpenSSH's configuration for ${hostAddress} cannot be read: ${error.message}`,
      helpForSshConfigError(error.message) ?? `Make "ssh -G ${hostAddress}" work on this machine.`,
    )
  }
}

export function stripIpv6Brackets(address: string): string {
  return address.replace(/^\[(.*)\]$/, '$1')
}

export function expandHome(file: string, home: string): string {
  return file.startsWith('~/') ? join(home, file.slice(2)) : file
}

function assertSshConfigSupported(host: Host, config: SshConfig): void {
  // Do not fail on the unsupported setting KnownHostsCommand. It only adds trusted host keys, so ignoring it is safe.
  const unsupported = config.unsupportedSettings.filter(setting => !setting.startsWith('KnownHostsCommand'))
  if (unsupported.length === 0) return
  throw new Unreachable(
    host.name,
    'connect',
    `${host.name}: OpenSSH's configuration says "${unsupported.join('", "')}" for ${config.originalHost}, which the built-in SSH client does not support and cannot safely ignore`,
    `In the playbook, ${USE_OPENSSH}.`,
  )
}

function resolveSshAgentSocketPath(
  options: SshOptions,
  config: SshConfig | undefined,
  expand: (text: string) => string[],
  home: string,
): string | undefined {
  const fromEnv = (name: string): string | undefined => process.env[name] || undefined
  if (options.agent === false) return undefined
  if (options.agent !== undefined) return options.agent
  const configured = config?.identityAgent
  if (configured === 'none') return undefined
  if (configured === undefined || configured === 'SSH_AUTH_SOCK') return fromEnv('SSH_AUTH_SOCK')
  if (/^\$\w+$/.test(configured)) return fromEnv(configured.slice(1))
  const [path] = expand(configured)
  return path === undefined ? undefined : expandHome(path, home)
}

function resolveProxy(host: Host, config: SshConfig | undefined, tokens: TokenValues): SshRoute['proxy'] {
  // A jump host in the playbook overrides any proxy in OpenSSH's configuration.
  if (config === undefined || host.jump !== undefined) return undefined
  if (config.proxyJump !== undefined) return { hops: config.proxyJump.split(',').map(parseJumpHop) }
  if (config.proxyCommand === undefined) return undefined
  const unsafeValue = [tokens.originalHost, tokens.hostname, tokens.user].find(
    word => !SHELL_SAFE_WORD.test(word),
  )
  if (unsafeValue !== undefined) {
    const message = `${host.name}: ${JSON.stringify(unsafeValue)} contains characters that are unsafe in a ProxyCommand`
    throw new Unreachable(
      host.name,
      'connect',
      message,
      'Use a host name and a user name without special characters.',
    )
  }
  const command = expandTokens(config.proxyCommand, tokens)
  if (command !== undefined) return { command }
  const message = `${host.name}: ProxyCommand "${config.proxyCommand}" has a % token that runbook does not support`
  throw new Unreachable(host.name, 'connect', message, `In the playbook, ${USE_OPENSSH}.`)
}

/** Parses one ProxyJump entry: `[user@]host[:port]` or an ssh:// URI. */
export function parseJumpHop(entry: string): JumpHop {
  const authority = entry.trim().replaceAll(/^ssh:\/\/|\/$/g, '')
  const atSignIndex = authority.lastIndexOf('@')
  const hostAndPort = authority.slice(atSignIndex + 1)
  const [, bracketedAddress, hostName, port] = HOST_AND_PORT.exec(hostAndPort) ?? []
  return {
    address: bracketedAddress ?? hostName ?? hostAndPort,
    ...(atSignIndex > 0 && { user: authority.slice(0, atSignIndex) }),
    ...(port !== undefined && { port: Number(port) }),
  }
}
