import { Unreachable } from '../session.ts'
import type { HostKeyRejection } from './trust.ts'

/** The server closed the connection before its SSH banner, as sshd does above MaxStartups. Safe to retry. */
export class DroppedBeforeBanner extends Unreachable {}

/** The phases of connecting, in order: TCP connection, banner and key exchange, authentication, ready. */
export type ConnectPhase = 'connect' | 'banner' | 'auth' | 'ready'

/** The state of a connection attempt, used to build error messages. */
export interface ConnectAttempt {
  readonly host: string
  /** The host as shown in messages, such as 'm1 (root@192.0.2.1:22)'. */
  readonly where: string
  readonly phase: ConnectPhase
  readonly connectTimeoutSeconds: number
  readonly distrust?: HostKeyRejection | undefined
  readonly tried: readonly string[]
  readonly offered: readonly string[]
  /** True if the server accepted one authentication method and requires a second. */
  readonly wantsMore?: boolean
  /** Keys that could not be used, each with the reason. */
  readonly unusable: readonly string[]
  /** The first bytes that the server sent. */
  readonly greeting?: string
}

export function connectTimeoutError({
  host,
  where,
  phase,
  connectTimeoutSeconds,
}: ConnectAttempt): Unreachable {
  const after = `within ${String(connectTimeoutSeconds)} s`
  const [reason, help] =
    phase === 'connect'
      ? [`no TCP connection ${after}`, CONNECT_HELP.connect]
      : phase === 'banner'
        ? [`connected, but the SSH server did not finish its greeting ${after}`, CONNECT_HELP.banner]
        : [`the login did not end ${after}`, CONNECT_HELP.slowLogin]
  return new Unreachable(host, 'timeout', `${where}: ${reason}`, help)
}

/** Converts a connection error into a message with advice, depending on the phase in which the error occurred. */
export function explainConnectError(
  error: Error & { readonly level?: string; readonly code?: string | number },
  attempt: ConnectAttempt,
): Unreachable {
  const { host, where, phase, distrust } = attempt
  if (distrust !== undefined)
    return new Unreachable(host, 'hostkey', `${where}: ${distrust.message}`, distrust.help)
  if (
    error.level === 'client-authentication' ||
    (phase === 'auth' && /authentication/i.test(error.message))
  ) {
    return loginRefusedError(attempt, error.level === 'client-authentication' ? '' : error.message)
  }
  if (phase === 'connect') {
    const why = CONNECT_ERRORS[String(error.code)] ?? error.message
    return new Unreachable(host, 'connect', `${where}: no connection: ${why}`, CONNECT_HELP.connect)
  }
  if (phase === 'auth') {
    const reason = `the connection broke during the login: ${error.message}`
    return new Unreachable(host, 'connect', `${where}: ${reason}`, CONNECT_HELP.brokenLogin)
  }
  if (/no matching/i.test(error.message))
    return new Unreachable(
      host,
      'connect',
      `${where}: no SSH connection: ${error.message}`,
      CONNECT_HELP.algorithms,
    )
  if (
    hasNotAllowedNotice(attempt.greeting) ||
    /before handshake/.test(error.message) ||
    error.code === 'ECONNRESET'
  )
    return droppedBeforeBannerError(host, where, attempt.greeting)
  return new Unreachable(
    host,
    'connect',
    `${where}: no SSH connection: ${error.message}`,
    CONNECT_HELP.banner,
  )
}

export function loginRefusedError(
  {
    host,
    where,
    tried,
    offered,
    wantsMore,
    unusable,
  }: Pick<ConnectAttempt, 'host' | 'where' | 'tried' | 'offered' | 'wantsMore' | 'unusable'>,
  serverText: string,
): Unreachable {
  const ways = tried.length === 0 ? 'no key or password was available' : `tried ${tried.join(', ')}`
  const takes = offered.length === 0 ? '' : `; the server takes ${offered.join(', ')}`
  const notes = unusable.length === 0 ? '' : `; not usable: ${unusable.join('; ')}`
  const why = serverText === '' ? '' : ` (${serverText})`
  if (wantsMore === true)
    return new Unreachable(
      host,
      'auth',
      `${where}: the server accepted the first authentication method and requires a second one (${offered.join(', ')})${why}: ${ways}${notes}`,
      CONNECT_HELP.secondWay,
    )
  return new Unreachable(
    host,
    'auth',
    `${where}: the login was refused${why}: ${ways}${takes}${notes}`,
    CONNECT_HELP.auth,
  )
}

export function droppedBeforeBannerError(
  host: string,
  where: string,
  serverText?: string,
): DroppedBeforeBanner {
  return hasNotAllowedNotice(serverText)
    ? new DroppedBeforeBanner(
        host,
        'connect',
        `${where}: the server says "Not allowed at this time"`,
        CONNECT_HELP.penalty,
      )
    : new DroppedBeforeBanner(
        host,
        'connect',
        `${where}: the server hung up before its greeting`,
        CONNECT_HELP.turnedAway,
      )
}

/** OpenSSH 9.8 and later send this text instead of a banner when dropping a connection (sshd.c, drop_connection). */
function hasNotAllowedNotice(serverText = ''): boolean {
  return serverText.includes('Not allowed at this time')
}

const CONNECT_ERRORS: { readonly [code: string]: string } = {
  ECONNREFUSED: 'nothing listens there (connection refused)',
  // macOS 15 also reports EHOSTUNREACH if the terminal lacks permission to use the local network.
  EHOSTUNREACH:
    process.platform === 'darwin'
      ? 'no route to the host, or macOS keeps this terminal from the local network (System Settings, Privacy & Security, Local Network)'
      : 'no route to the host',
  ENETUNREACH: 'no route to its network',
  ENOTFOUND: 'the name is not known',
  EAI_AGAIN: 'the name could not be looked up',
  ETIMEDOUT: 'no answer',
}

export const CONNECT_HELP = {
  connect:
    'Check the address and port in the playbook, that the host is up, and that no firewall is in between.',
  banner:
    'Check that an SSH server listens on this port (it may be hung or out of memory), and that it takes modern algorithms.',
  algorithms:
    "The server accepts none of the built-in SSH client's algorithms; it may require post-quantum key exchange. In the playbook, set ssh.transport: openssh.",
  slowLogin: "Check the host's name service and PAM; a login that waits for DNS is the usual cause.",
  brokenLogin:
    "Try again. If it stays so, the server's log says why it hung up (an account that is locked, a login that crashes).",
  turnedAway:
    'The SSH server limits how many may log in at once (MaxStartups), or its log says why it hung up. Try again.',
  penalty:
    'The SSH server blocks an address for a while after failed or broken logins (PerSourcePenalties, from OpenSSH 9.8), or too many log in at once (MaxStartups). Wait some minutes; its log says which.',
  secondWay:
    "Set the second factor as this host's password in the playbook: 'password: prompt:Code' asks you once, 'password: cmd:PROGRAM' takes what a program prints.",
  auth: 'Check user and identityFile in the playbook, and ~/.ssh/authorized_keys on the host.',
}
