import type { Duplex } from 'node:stream'
import type { Host } from '../../plan/step.ts'
import { createPrivateFolder, type PrivateFolder } from './askpass.ts'
import { type SshConnection, connectWithSsh2 } from './connection.ts'
import { type HandshakeLimiter, createHandshakeLimiter } from './handshakeLimit.ts'
import { sshHome } from './home.ts'
import { createHostLink, type HostLink } from '../protocol/link.ts'
import { localUserName } from './localUser.ts'
import { openControlMaster } from './master.ts'
import type { UnsetSshField, SshOptions } from './options.ts'
import { startProxyCommand } from './proxy.ts'
import { createRemoteSession } from '../protocol/remote.ts'
import { type Connect, Unreachable } from '../session.ts'
import { sudoRefusedError } from './sudo.ts'
import { type HostKeyStore, createHostKeyStore } from './trust.ts'
import { readHostSshConfig, type JumpHop, type SshRoute, resolveRoute } from './route.ts'

/**
 * Creates the function that opens SSH sessions. All sessions of a host share one connection, which is re-established
 * when lost and closed with the last session. The host key is verified before any secret is sent. A sudo failure
 * surfaces on the first request.
 */
export function connectSsh(options: SshOptions): Connect {
  const links = new Map<string, { readonly link: HostLink; users: number }>()

  /** @param via the hosts already on the jump chain, used to detect cycles */
  const acquire = (target: SshTarget, via: readonly string[]): AcquiredLink => {
    let entry = links.get(target.key)
    if (entry === undefined) {
      entry = { link: createTargetLink(target, via, shared), users: 0 }
      links.set(target.key, entry)
    }
    const held = entry
    held.users += 1
    let released = false
    return {
      link: held.link,
      release() {
        if (released) return undefined
        released = true
        held.users -= 1
        if (held.users > 0) return undefined
        if (links.get(target.key) === held) links.delete(target.key)
        return held.link.close()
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
    room: undefined,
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
  readonly acquire: (target: SshTarget, via: readonly string[]) => AcquiredLink
  readonly isAnyLinkOpen: () => boolean
  /** The folder for OpenSSH's control sockets. Created on first use and removed with the last link. */
  room: PrivateFolder | undefined
}

/** Creates the link to one host. Connecting acquires the link to its jump host, and closing releases that link. */
function createTargetLink(target: SshTarget, via: readonly string[], shared: SharedSshState): HostLink {
  const { options, home, limitHandshakes, trust, acquire } = shared
  const { host } = target
  const config = target.open === undefined ? options : { ...options, open: { [host.name]: target.open } }
  let jumpLink: AcquiredLink | undefined
  let route: SshRoute | undefined
  const connectWithOpenSsh = async (): Promise<SshConnection> => {
    const room = (shared.room ??= createPrivateFolder())
    const next = host.jump === undefined ? undefined : findPreviousHop(target, undefined, via, options)
    if (next !== undefined) jumpLink ??= acquire(next, [...via, target.key])
    const through = await jumpLink?.link.connection()
    const ssh = await readHostSshConfig(host, options)
    return limitHandshakes(next === undefined ? host.address : `through ${next.host.name}`, () =>
      openControlMaster(host, options, {
        room,
        home,
        config: ssh,
        ...(through !== undefined && { through }),
      }),
    )
  }
  const connect = async (): Promise<SshConnection> => {
    if (options.transport === 'openssh') return connectWithOpenSsh()
    // Start loading ssh2 now, while `ssh -G` runs in another process.
    void import('ssh2').catch(() => undefined)
    route ??= await resolveRoute(host, config, home)
    const { proxy, ...found } = route
    const decided: SshRoute = found
    const next = findPreviousHop(target, proxy, via, options)
    const name = next?.host.name ?? route.address
    if (next !== undefined) {
      jumpLink ??= acquire(next, [...via, target.key])
      // Connect to the jump host before taking a handshake slot. Otherwise waiting hosts could occupy all slots.
      await jumpLink.link.connection()
    }
    return limitHandshakes(next === undefined ? name : `through ${name}`, () =>
      connectWithSsh2(host, decided, config, async () => {
        const common = { trust, home, isJumpHost: via.length > 0 }
        if (jumpLink !== undefined)
          return { ...common, through: await openTunnel(host, decided, name, jumpLink.link, options) }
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
    shared.room?.end()
    shared.room = undefined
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
  /** For a jump host: the settings that its ProxyJump entry omits. */
  readonly open?: readonly UnsetSshField[]
  /** For a jump host: the preceding jump hosts, which override its own proxy configuration. */
  readonly hops?: readonly JumpHop[]
}

/** Returns the jump host through which the target is reached, or undefined for a direct connection. */
function findPreviousHop(
  target: SshTarget,
  proxy: SshRoute['proxy'],
  via: readonly string[],
  options: SshOptions,
): SshTarget | undefined {
  if (target.host.jump !== undefined) {
    const jump = resolveJumpHost(target.host, via, options)
    return { key: jump.name, host: jump }
  }
  const hops = target.hops ?? (proxy !== undefined && 'hops' in proxy ? proxy.hops : [])
  const last = hops.at(-1)
  if (last === undefined) return undefined
  const text = hops
    .map(({ user, address, port }) => `${user ?? ''}@${address}:${String(port ?? '')}`)
    .join(',')
  const key = `ProxyJump ${text}`
  if (via.includes(key)) throw jumpCycleError(target.host.name, [...via, target.key, key])
  const earlier = hops.slice(0, -1)
  return {
    key,
    host: {
      name: `${last.address} (ProxyJump of ${via[0] ?? target.key})`,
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
    // As with `ssh -J`, the first jump host uses its own configuration and later jump hosts use the preceding hops.
    ...(earlier.length > 0 && { hops: earlier }),
  }
}

function resolveJumpHost(host: Host, visitedHosts: readonly string[], options: SshOptions): Host {
  const name = host.jump ?? ''
  const jump = options.host(name)
  if (jump === undefined) {
    throw new Unreachable(
      host.name,
      'connect',
      `${host.name} is to be reached through ${name}, which is not a host of the playbook`,
      'Name a host of the playbook in "jump".',
    )
  }
  if (name === host.name || visitedHosts.includes(name))
    throw jumpCycleError(host.name, [...visitedHosts, host.name, name])
  return jump
}

function jumpCycleError(host: string, via: readonly string[]): Unreachable {
  const text = `the jump hosts form a cycle: ${via.join(' through ')}`
  return new Unreachable(host, 'connect', text, 'Take one "jump" (or ProxyJump) away.')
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
  let timer: NodeJS.Timeout | undefined
  // Use a timeout, because the jump host would otherwise keep trying to connect for two minutes.
  const timeout = new Promise<undefined>(resolve => (timer = setTimeout(resolve, seconds * 1000, undefined)))
  try {
    const stream = await Promise.race([opening, timeout])
    if (stream !== undefined) return stream
    opening.then(
      lateStream => lateStream.destroy(),
      () => undefined,
    )
    throw new Error(`no answer within ${String(seconds)} s`)
  } catch (error) {
    throw new Unreachable(
      host.name,
      'connect',
      `${host.name}: ${jumpName} could not connect to ${route.address}:${String(route.port)}: ${error instanceof Error ? error.message : String(error)}`,
      `Check the address as ${jumpName} sees it, and that its SSH server allows forwarding (AllowTcpForwarding).`,
    )
  } finally {
    clearTimeout(timer)
  }
}

function createShellStartError(host: Host, output: string): Unreachable {
  // sudo always prints a message when it refuses. Without that message, the cause is a login script or forced command.
  if (host.sudo !== 'no' && /sudo/i.test(output)) return sudoRefusedError(host, output)
  return new Unreachable(
    host.name,
    'connect',
    `${host.name}: the login works, but the host does not start "sh"${output === '' ? '' : `: ${output}`}`,
    `Check the login shell of ${host.user} there, what its start-up files do (an "exit" in .bashrc), whether the password has expired, whether the home folder hangs (a file server that is off), and a forced command in authorized_keys.`,
  )
}
