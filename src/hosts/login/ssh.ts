import type { Duplex } from 'node:stream'
import type { Host } from '../../plan/step.ts'
import { errorMessage } from '../errors.ts'
import { type SshConnection, createHostLink, type HostLink } from '../protocol/link.ts'
import { createRemoteSession } from '../protocol/remote.ts'
import { type Connect, Unreachable } from '../session.ts'
import { resultWithinTimeout } from '../timeout.ts'
import { createPrivateFolder, type PrivateFolder } from './askpass.ts'
import { connectWithSsh2 } from './connection.ts'
import { type HandshakeLimiter, createHandshakeLimiter } from './handshakeLimit.ts'
import { sshHome } from './home.ts'
import { localUserName } from './localUser.ts'
import { openControlMaster } from './master.ts'
import type { UnsetSshField, SshOptions } from './options.ts'
import { startProxyCommand } from './proxy.ts'
import { readHostSshConfig, type JumpHop, type SshRoute, resolveRoute } from './route.ts'
import { sudoRefusedError } from './sudo.ts'
import { type HostKeyStore, createHostKeyStore } from './trust.ts'

/**
 * Creates the function that opens SSH sessions.
 * All sessions to a host share one connection, which reconnects automatically and closes with the last session.
 * Host keys are verified before any secret is sent. If sudo fails, the session's first request throws the error.
 */
export function connectSsh(options: SshOptions): Connect {
  const links = new Map<string, { readonly link: HostLink; users: number }>()

  const acquire = (target: SshTarget, jumpChain: readonly string[]): AcquiredLink => {
    const entry = links.getOrInsertComputed(target.key, () => ({
      link: createTargetLink(target, jumpChain, shared),
      users: 0,
    }))
    entry.users += 1
    let released = false
    return {
      link: entry.link,
      release() {
        if (released) return undefined
        released = true
        entry.users -= 1
        if (entry.users > 0) return undefined
        if (links.get(target.key) === entry) links.delete(target.key)
        return entry.link.close()
      },
    }
  }

  const shared: SharedSshState = {
    options,
    home: options.home ?? sshHome(process.env),
    limitHandshakes: createHandshakeLimiter(),
    trust: createHostKeyStore(options.knownHosts),
    acquire,
    isAnyLinkOpen: () => links.size > 0,
    privateFolder: undefined,
  }
  return async host => {
    const { link, release } = acquire({ key: host.name, host }, [])
    try {
      await link.connection()
    } catch (error) {
      await release()
      throw error
    }
    return createRemoteSession(link, release, host.name)
  }
}

interface SharedSshState {
  readonly options: SshOptions
  readonly home: string
  readonly limitHandshakes: HandshakeLimiter
  readonly trust: HostKeyStore
  readonly acquire: (target: SshTarget, jumpChain: readonly string[]) => AcquiredLink
  readonly isAnyLinkOpen: () => boolean
  /** The folder for OpenSSH's control sockets. Created on first use and removed when the last connection closes. */
  privateFolder: PrivateFolder | undefined
}

/** Creates a connection to one host that reconnects automatically, through a jump host if there is one. */
function createTargetLink(target: SshTarget, jumpChain: readonly string[], shared: SharedSshState): HostLink {
  const { options, home, limitHandshakes, trust, acquire } = shared
  const { host } = target
  const targetOptions =
    target.open === undefined ? options : { ...options, open: { [host.name]: target.open } }
  let jumpLink: AcquiredLink | undefined
  let route: SshRoute | undefined
  const connectWithOpenSsh = async (): Promise<SshConnection> => {
    const privateFolder = (shared.privateFolder ??= createPrivateFolder())
    const jumpHost =
      host.jump === undefined ? undefined : findPreviousHop(target, undefined, jumpChain, options)
    if (jumpHost !== undefined) jumpLink ??= acquire(jumpHost, [...jumpChain, target.key])
    const through = await jumpLink?.link.connection()
    const config = await readHostSshConfig(host, options)
    return limitHandshakes(jumpHost === undefined ? host.address : `through ${jumpHost.host.name}`, () =>
      openControlMaster(host, options, { privateFolder, home, config, ...(through && { through }) }),
    )
  }
  const connect = async (): Promise<SshConnection> => {
    if (options.transport === 'openssh') return connectWithOpenSsh()
    // Preload the ssh2 library to save time while `ssh -G` resolves the host's settings in another process.
    void import('ssh2').catch(() => undefined)
    route ??= await resolveRoute(host, targetOptions, home)
    const { proxy, ...directRoute } = route
    const jumpHost = findPreviousHop(target, proxy, jumpChain, options)
    const name = jumpHost?.host.name ?? route.address
    if (jumpHost !== undefined) {
      jumpLink ??= acquire(jumpHost, [...jumpChain, target.key])
      // Connect to the jump host before taking one of the limited slots for concurrent SSH handshakes.
      // The jump host needs a slot too, and would never get one if the hosts behind it held them all.
      await jumpLink.link.connection()
    }
    return limitHandshakes(jumpHost === undefined ? name : `through ${name}`, () =>
      connectWithSsh2(host, directRoute, targetOptions, async () => {
        const common = { trust, home, isJumpHost: jumpChain.length > 0 }
        if (jumpLink !== undefined)
          return { ...common, through: await openTunnel(host, directRoute, name, jumpLink.link, options) }
        const command = proxy !== undefined && 'command' in proxy ? proxy.command : undefined
        return { ...common, ...(command !== undefined && { proxy: startProxyCommand(command) }) }
      }),
    )
  }
  const link = createHostLink(host.name, connect, {
    reconnectSeconds: options.reconnectSeconds ?? 60,
    refused: output => createShellStartError({ ...host, user: route?.user ?? host.user }, output),
  })
  const close = async (): Promise<void> => {
    await link.close()
    await jumpLink?.release()
    if (shared.isAnyLinkOpen()) return
    shared.privateFolder?.end()
    shared.privateFolder = undefined
  }
  return { ...link, close }
}

interface AcquiredLink {
  readonly link: HostLink
  readonly release: () => void | Promise<void>
}

/** A host of the playbook, or a jump host from OpenSSH's configuration. */
interface SshTarget {
  readonly key: string
  readonly host: Host
  /** The settings (user, port) that the ProxyJump entry for this jump host leaves unspecified. */
  readonly open?: readonly UnsetSshField[]
  /** The earlier jump hosts in the ProxyJump list, through which this jump host is reached. */
  readonly hops?: readonly JumpHop[]
}

function findPreviousHop(
  target: SshTarget,
  proxy: SshRoute['proxy'],
  jumpChain: readonly string[],
  options: SshOptions,
): SshTarget | undefined {
  if (target.host.jump !== undefined) {
    const jump = resolveJumpHost(target.host, jumpChain, options)
    return { key: jump.name, host: jump }
  }
  const hops = target.hops ?? (proxy !== undefined && 'hops' in proxy ? proxy.hops : [])
  const last = hops.at(-1)
  if (last === undefined) return undefined
  const text = hops
    .map(({ user, address, port }) => `${user ?? ''}@${address}:${String(port ?? '')}`)
    .join(',')
  const key = `ProxyJump ${text}`
  if (jumpChain.includes(key)) throw jumpCycleError(target.host.name, [...jumpChain, target.key, key])
  const earlier = hops.slice(0, -1)
  return {
    key,
    host: {
      name: `${last.address} (ProxyJump of ${jumpChain[0] ?? target.key})`,
      address: last.address,
      port: last.port ?? 22,
      user: last.user ?? localUserName(),
      roles: [],
      sudo: 'no',
    },
    open: [
      ...(last.user === undefined ? ['user' as const] : []),
      ...(last.port === undefined ? ['port' as const] : []),
    ],
    // As with `ssh -J`, each jump host is reached through the jump hosts listed before it.
    ...(earlier.length > 0 && { hops: earlier }),
  }
}

function resolveJumpHost(host: Host, visitedHosts: readonly string[], options: SshOptions): Host {
  const jumpName = host.jump ?? ''
  const jumpHost = options.host(jumpName)
  if (jumpHost === undefined) {
    const message = `${host.name} is to be reached through ${jumpName}, which is not a host of the playbook`
    throw new Unreachable(host.name, 'connect', message, 'Name a host of the playbook in "jump".')
  }
  if (jumpName === host.name || visitedHosts.includes(jumpName))
    throw jumpCycleError(host.name, [...visitedHosts, host.name, jumpName])
  return jumpHost
}

function jumpCycleError(host: string, jumpChain: readonly string[]): Unreachable {
  const text = `the jump hosts form a cycle: ${jumpChain.join(' through ')}`
  return new Unreachable(host, 'connect', text, 'Remove one "jump" (or ProxyJump) setting.')
}

async function openTunnel(
  host: Host,
  route: SshRoute,
  jumpName: string,
  jump: HostLink,
  { connectTimeoutSeconds: seconds }: SshOptions,
): Promise<Duplex> {
  const connection = await jump.connection()
  const opening = connection.forward(route.address, route.port)
  try {
    // Time out the tunnel request here, because the jump host would keep trying to connect for two minutes.
    const stream = await resultWithinTimeout(opening, seconds * 1000)
    if (stream !== undefined) return stream
    opening.then(lateStream => lateStream.destroy()).catch(() => undefined)
    throw new Error(`no answer within ${seconds} s`)
  } catch (error) {
    throw new Unreachable(
      host.name,
      'connect',
      `${host.name}: ${jumpName} could not connect to ${route.address}:${route.port}: ${errorMessage(error)}`,
      `Check the address as ${jumpName} sees it, and that its SSH server allows forwarding (AllowTcpForwarding).`,
    )
  }
}

function createShellStartError(host: Host, output: string): Unreachable {
  // Report a sudo error only if the output mentions sudo. In other cases, a login script probably ended the shell.
  if (host.sudo !== 'no' && /sudo/i.test(output)) return sudoRefusedError(host, output)
  return new Unreachable(
    host.name,
    'connect',
    `${host.name}: the login works, but the host does not start "sh"${output === '' ? '' : `: ${output}`}`,
    `Check the login shell of ${host.user} there, what its start-up files do (an "exit" in .bashrc), whether the password has expired, whether the home folder hangs (a file server that is off), and a forced command in authorized_keys.`,
  )
}
