import { Unreachable, DroppedBeforeBanner } from '../session.ts'
import { hasPostQuantumKex } from './algorithms.ts'
import type { HostKeyRejection } from './trust.ts'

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
  /** SSH keys that could not be used, each with the reason. */
  readonly unusable: readonly string[]
  /** The first bytes that the server sent. */
  readonly greeting?: string
  /** The text that the server showed during the login. */
  readonly notice?: string
}

const MAX_NOTICE_CHARS = 300

/**
 * Formats the text that the server showed during the login, for an error message. Keeps the end of a long text, because the
 * reason for a refusal (such as the content of /run/nologin) comes after the general banner.
 */
export function quoteNotice({ notice = '' }: Pick<ConnectAttempt, 'notice'>): string {
  const text = notice.trim().replaceAll(/\s+/g, ' ').slice(-MAX_NOTICE_CHARS)
  return text === '' ? '' : `; the server said: "${text}"`
}

export function connectTimeoutError(attempt: ConnectAttempt): Unreachable {
  const { host, where: hostLabel, phase, connectTimeoutSeconds } = attempt
  const timeoutError = (problem: string, help: string): Unreachable =>
    new Unreachable(host, 'timeout', `${hostLabel}: ${problem} within ${connectTimeoutSeconds} s`, help)
  if (phase === 'connect') return timeoutError('no TCP connection', CONNECT_HELP.connect)
  if (phase === 'banner')
    return timeoutError(
      'connected, but the SSH server did not finish sending its banner',
      CONNECT_HELP.banner,
    )
  return timeoutError('the login did not finish', CONNECT_HELP.slowLogin)
}

export function explainConnectError(
  error: Error & { readonly level?: string; readonly code?: string | number },
  attempt: ConnectAttempt,
): Unreachable {
  const { host, where, phase, distrust } = attempt
  if (distrust !== undefined)
    return new Unreachable(host, 'hostkey', `${where}: ${distrust.message}`, distrust.help)
  if (error.level === 'client-authentication') return loginRefusedError(attempt, '')
  if (phase === 'auth' && /authentication/i.test(error.message))
    return loginRefusedError(attempt, error.message)
  const connectError = (problem: string, help: string): Unreachable =>
    new Unreachable(host, 'connect', `${where}: ${problem}`, help)
  if (phase === 'connect') {
    const reason = CONNECT_ERRORS[String(error.code)] ?? error.message
    return connectError(`no connection: ${reason}`, CONNECT_HELP.connect)
  }
  if (phase === 'auth')
    return connectError(
      `the connection broke during the login: ${error.message}${quoteNotice(attempt)}`,
      CONNECT_HELP.brokenLogin,
    )
  if (/no matching key exchange/i.test(error.message) && !hasPostQuantumKex())
    return connectError(`no SSH connection: ${error.message}`, CONNECT_HELP.postQuantum)
  if (/no matching/i.test(error.message))
    return connectError(`no SSH connection: ${error.message}`, CONNECT_HELP.algorithms)
  const wasDropped = /before handshake/.test(error.message) || error.code === 'ECONNRESET'
  if (wasDropped || hasNotAllowedNotice(attempt.greeting))
    return droppedBeforeBannerError(host, where, attempt.greeting)
  return connectError(`no SSH connection: ${error.message}`, CONNECT_HELP.banner)
}

export function loginRefusedError(
  attempt: Omit<ConnectAttempt, 'phase' | 'connectTimeoutSeconds'>,
  serverText: string,
): Unreachable {
  const { host, where, tried, offered, wantsMore, unusable } = attempt
  const triedMethods = tried.length === 0 ? 'no key or password was available' : `tried ${tried.join(', ')}`
  const acceptedMethods = offered.length === 0 ? '' : `; the server accepts ${offered.join(', ')}`
  const unusableKeys = unusable.length === 0 ? '' : `; not usable: ${unusable.join('; ')}`
  const serverReason = serverText === '' ? '' : ` (${serverText})`
  const problem = wantsMore
    ? `the server accepted the first authentication method and requires a second one (${offered.join(', ')})${serverReason}: ${triedMethods}${unusableKeys}`
    : `the login was refused${serverReason}: ${triedMethods}${acceptedMethods}${unusableKeys}`
  const help = wantsMore ? CONNECT_HELP.secondWay : CONNECT_HELP.auth
  return new Unreachable(host, 'auth', `${where}: ${problem}${quoteNotice(attempt)}`, help)
}

export function droppedBeforeBannerError(host: string, hostLabel: string, serverText?: string): Unreachable {
  const [problem, help] = hasNotAllowedNotice(serverText)
    ? ['the server says "Not allowed at this time"', CONNECT_HELP.penalty]
    : ['the server closed the connection before its SSH banner', CONNECT_HELP.turnedAway]
  return new DroppedBeforeBanner(host, 'connect', `${hostLabel}: ${problem}`, help)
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
      ? 'no route to the host, or macOS denies this terminal access to the local network (System Settings, Privacy & Security, Local Network)'
      : 'no route to the host',
  ENETUNREACH: "no route to the host's network",
  ENOTFOUND: 'the host name was not found',
  EAI_AGAIN: 'the DNS lookup of the host name failed',
  ETIMEDOUT: 'no answer',
}

export const CONNECT_HELP = {
  connect:
    'Check the address and port in the playbook, that the host is up, and that no firewall is in between.',
  banner:
    'Check that an SSH server listens on this port (it may be hung or out of memory), and that it accepts modern algorithms.',
  algorithms:
    "The server accepts none of the built-in SSH client's algorithms. In the playbook, set ssh.transport: openssh.",
  postQuantum:
    "The server may require the post-quantum key exchange mlkem768x25519-sha256, which this Node.js lacks because its OpenSSL is older than 3.5. Use a Node.js from nodejs.org, or runbook's single executable. For this or any other key exchange, you can also set ssh.transport: openssh in the playbook, if this machine's ssh can log in.",
  slowLogin: "Check the host's name service and PAM; a login that waits for DNS is the usual cause.",
  brokenLogin:
    "Try again. If it fails again, check the server's log (for an expired or locked account, or a login that crashes).",
  turnedAway:
    'Try again: the SSH server may limit simultaneous logins (MaxStartups). Otherwise check its log.',
  penalty:
    'Either the SSH server has blocked this address after failed or aborted logins (PerSourcePenalties, from OpenSSH 9.8), or there are too many logins at once (MaxStartups). Its log shows which. Wait a few minutes.',
  secondWay:
    "Set the second factor as this host's password in the playbook: 'password: prompt:Code' asks you once, 'password: cmd:PROGRAM' uses a program's output.",
  auth: 'Check user and identityFile in the playbook, and ~/.ssh/authorized_keys on the host.',
}
