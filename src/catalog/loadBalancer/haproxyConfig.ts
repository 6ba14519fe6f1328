import { digest } from '../../plan/canonical.ts'
import { endpoint, type Health, type Pool } from './pools.ts'

/** Paths HAProxy and we agree on. /var/lib/haproxy exists in Debian's and Red Hat's package alike and survives a reboot. */
export const haproxyPaths = {
  config: '/etc/haproxy/haproxy.cfg',
  candidate: '/etc/haproxy/haproxy.cfg.runbook',
  socket: '/var/lib/haproxy/runbook.sock',
  state: '/var/lib/haproxy/runbook.state',
} as const

/**
 * A whole haproxy.cfg, the same text for every release from 1.8 on (see `haproxyReleases.ts`): a plan for a bare host shows it
 * before anybody knows which release that will get, and it still has to be read after the host's distribution was upgraded,
 * maybe twice. So `/_ping` is asked for by tcp-check: no way to give `option httpchk` a Host header is read by all of them.
 * What else differs from the manual's sample: a tunnel timeout of an hour, since DTR wants idle
 * connections kept for more than ten minutes; a check over TLS on every pool; a runtime socket that hands its listeners over
 * on reload; server states that survive a reload; a description that says which configuration the running process has read.
 * A server that refuses a connection hands it to another one, and one that fails its check is left out within about a second:
 * while DTR is upgraded or reconfigured its replicas restart in an order that nobody announces (see `steer`).
 * A DNS name starts with its last known address (`init-addr last`): waiting for a DNS server that is away can outlast systemd's start timeout.
 * @param alive a section of its own at the end
 */
export function haproxyConfig(
  cluster: string,
  pools: readonly Pool[],
  alive = '',
): { readonly text: string; readonly description: string } {
  const body = `${why(pools)}\n${pools.map(frontAndBack).join('\n')}${alive}`
  const description = `runbook ${digest({ version: 1, cluster, body, head: head('') }).slice(0, 16)}`
  return {
    text: `# Written by runbook for ${cluster}. Changes made here are replaced by the next apply.\n${head(description)}\n${body}`,
    description,
  }
}

const PING: Health = { path: '/_ping', answers: [200], isPlain: false }

/** For whoever reads the plan or the file, and for the digest. */
function why(pools: readonly Pool[]): string {
  const checks = pools.map(({ check = PING }) => `GET ${check.path} has to answer ${codes(check)}`)
  const all = checks.length === 0 ? [`GET ${PING.path} has to answer ${codes(PING)}`] : checks
  return `# Checks: ${[...new Set(all)].join(', ')}. Sent by tcp-check, since releases of HAProxy disagree on "option httpchk" with a Host header.`
}

function codes({ answers }: Health): string {
  return answers.join(' or ')
}

function head(description: string): string {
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
    timeout check 5s
    load-server-state-from-file global
    default-server init-addr last,libc,none
`
}

function frontAndBack({
  name,
  bind,
  port,
  clientName,
  servers,
  isSticky,
  check: health = PING,
}: Pool): string {
  const lines = servers.map(one => {
    const check = one.checkPort === one.port ? 'check' : `check port ${one.checkPort}`
    const isPlain = one.scheme === undefined ? health.isPlain : one.scheme === 'http'
    return `    server ${one.host} ${endpoint(one.address, one.port)} ${check}${isPlain ? '' : ' check-ssl verify none'}`
  })
  // A frontend with the name of a backend is refused from 3.3 on.
  return `frontend ${name}_in
    bind ${endpoint(bind, port)}
    default_backend ${name}

backend ${name}
    ${isSticky ? 'balance source\n    hash-type consistent' : 'balance leastconn'}
    option tcp-check
    tcp-check send GET\\ ${health.path}\\ HTTP/1.1\\r\\nHost:\\ ${clientName}\\r\\nConnection:\\ close\\r\\n\\r\\n
    tcp-check comment "GET ${health.path} answers ${codes(health)}"
    tcp-check expect rstring ^HTTP/1..\\ ${health.answers.length === 1 ? codes(health) : `(${health.answers.join('|')})`}
    default-server inter 1s fastinter 250ms fall 2 rise 2
${lines.join('\n')}
`
}
