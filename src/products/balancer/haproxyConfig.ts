import { digest } from '../../plan/canonical.ts'
import { STATUS_PORT } from './nginxConfig.ts'
import type { HealthCheck, Pool } from './pool.ts'
import { formatEndpoint, isMainPool } from './pools.ts'

/** HAProxy's file paths. The folder of the socket and state file exists in Debian's and Red Hat's packages, and survives a reboot. */
export const haproxyPaths = {
  config: '/etc/haproxy/haproxy.cfg',
  candidate: '/etc/haproxy/haproxy.cfg.runbook',
  socket: '/var/lib/haproxy/runbook.sock',
  state: '/var/lib/haproxy/runbook.state',
} as const

/**
 * Renders a complete haproxy.cfg. It must suit every release from 1.8 on, since HAProxy may not be installed yet.
 * - Health checks use tcp-check, because the releases disagree on how `option httpchk` sends a Host header.
 * - The tunnel timeout is an hour, since DTR needs idle connections kept for more than ten minutes.
 * - Listeners and server states survive a reload. The `description` line tells runbook which configuration is loaded.
 * - A refused connection is retried on another server, since DTR restarts replicas without notice during an upgrade.
 * - Connections to a server end when it is taken out. A host without power closes none, and its clients would wait for an hour.
 * - At its start, HAProxy uses the last known address of each DNS name. Asking a dead DNS server could make the start time out.
 * @param statusFrontend an extra section for the end of the file
 */
export function renderHaproxyConfig(
  cluster: string,
  pools: readonly Pool[],
  statusFrontend = '',
): { readonly text: string; readonly description: string } {
  const body = `${renderHealthCheckComment(pools)}\n${pools.map(renderPoolSections).join('\n')}${statusFrontend}`
  const configDigest = digest({ version: 1, cluster, body, head: renderGlobalSections('') })
  const description = `runbook ${configDigest.slice(0, 16)}`
  return {
    text: `# Written by runbook for ${cluster}. Changes made here are replaced by the next apply.\n${renderGlobalSections(description)}\n${body}`,
    description,
  }
}

const DEFAULT_HEALTH_CHECK: HealthCheck = { path: '/_ping', answers: [200], isPlain: false }

function renderHealthCheckComment(pools: readonly Pool[]): string {
  const checks =
    pools.length === 0 ? [DEFAULT_HEALTH_CHECK] : pools.map(pool => pool.check ?? DEFAULT_HEALTH_CHECK)
  const sentences = checks.map(check => `GET ${check.path} has to answer ${formatStatusCodes(check)}`)
  return `# Checks: ${[...new Set(sentences)].join(', ')}. Sent by tcp-check, since releases of HAProxy disagree on "option httpchk" with a Host header.`
}

function formatStatusCodes({ answers }: HealthCheck): string {
  return answers.join(' or ')
}

function renderGlobalSections(description: string): string {
  return `global
    description ${description}
    log /dev/log local0
    user haproxy
    group haproxy
    stats socket ${haproxyPaths.socket} mode 600 level admin expose-fd listeners
    stats timeout 30s
    server-state-file ${haproxyPaths.state}

defaults
    mode tcp
    log global
    option tcplog
    option dontlognull
    retries 1
    option redispatch
    timeout connect 5s
    timeout client 50s
    timeout server 50s
    timeout tunnel 1h
    load-server-state-from-file global
    default-server init-addr last,libc,none
`
}

/**
 * Timing of HAProxy's health checks. A server is marked as down after seven failed checks in a row.
 * - If the server refuses the connection or returns an error, each check fails at once. The server is down within two seconds.
 * - If the connection or the TLS handshake hangs, each check lasts as long as `inter`. The seventh check then begins after
 *   seven seconds, so a shorter stall has no effect, and a dead host is marked as down within nine seconds.
 * A separate setting, `timeout check`, limits just the wait for the response. It is shorter for the open-source registry, which
 * needs no work to answer a check, and may run without TLS.
 */
const CHECK_TIMING = 'inter 1s fastinter 150ms fall 7 rise 2'

function renderPoolSections(pool: Pool): string {
  const { name, bind, port, clientName, servers, isSticky, check: health = DEFAULT_HEALTH_CHECK } = pool
  const lines = servers.map(server => {
    const check = server.checkPort === server.port ? 'check' : `check port ${server.checkPort}`
    const isPlain = server.scheme === undefined ? health.isPlain : server.scheme === 'http'
    return `    server ${server.host} ${formatEndpoint(server.address, server.port)} ${check}${isPlain ? '' : ' check-ssl verify none'}`
  })
  // HAProxy 3.3 and later refuse a frontend that has the same name as a backend.
  return `frontend ${name}_in
    bind ${formatEndpoint(bind, port)}
    default_backend ${name}

backend ${name}
    ${isSticky ? 'balance source\n    hash-type consistent' : 'balance leastconn'}
    option tcp-check
    tcp-check send GET\\ ${health.path}\\ HTTP/1.1\\r\\nHost:\\ ${clientName}\\r\\nConnection:\\ close\\r\\n\\r\\n
    tcp-check comment "GET ${health.path} answers ${formatStatusCodes(health)}"
    tcp-check expect rstring ^HTTP/1..\\ ${health.answers.length === 1 ? formatStatusCodes(health) : `(${health.answers.join('|')})`}
    timeout check ${pool.product === 'registry' ? '1s' : '2s'}
    default-server ${CHECK_TIMING} on-marked-down shutdown-sessions
${lines.join('\n')}
`
}

/**
 * Renders the local HTTP endpoint at which keepalived checks HAProxy's health.
 * The root path always answers 200. A product's path, such as `/dtr`, answers 200 only if a server of that product is up.
 */
export function renderHaproxyStatusFrontend(pools: readonly Pool[]): string {
  const answer200 = 'http-request deny deny_status 200'
  const poolStatusRules = pools
    .filter(isMainPool)
    .map(({ name, product }) => `    ${answer200} if { path /${product} } { nbsrv(${name}) gt 0 }\n`)
  return `
frontend runbook_alive
    bind 127.0.0.1:${STATUS_PORT}
    mode http
    option httplog
    monitor-uri /
    http-request set-log-level silent
${poolStatusRules.join('')}`
}
