import { digest } from '../../plan/canonical.ts'
import type { HostName } from '../../plan/step.ts'
import type { Pool } from './pool.ts'
import { formatEndpoint } from './pools.ts'

/** The loopback port at which either balancer program reports its state. */
export const STATUS_PORT = 8182

export const nginxPaths = {
  config: '/etc/nginx/nginx.conf',
  candidate: '/etc/nginx/nginx.conf.runbook',
  /** Folder with the last known addresses of DNS names and the `server` lines generated from them. */
  names: '/etc/nginx/runbook-names',
  resolveNames: '/usr/local/sbin/runbook-nginx-names',
  statusPort: STATUS_PORT,
} as const

/** Renders a complete nginx.conf. Hosts in `down` get no new connections. A loopback server reports the digest of the loaded configuration. */
export function renderNginxConfig(
  cluster: string,
  pools: readonly Pool[],
  drainedHosts: readonly HostName[] = [],
): { readonly text: string; readonly description: string } {
  const body = pools.map(pool => renderUpstream(pool, drainedHosts)).join('\n')
  const configDigest = digest({ version: 1, cluster, body, head: renderNginxPreamble('') })
  const description = `runbook ${configDigest.slice(0, 16)}`
  const text = `# Written by runbook for ${cluster}. Changes made here are replaced by the next apply.\n${renderNginxPreamble(description)}\nstream {\n${body}}\n`
  return { text, description }
}

function renderNginxPreamble(description: string): string {
  return `worker_processes auto;
pid /run/nginx.pid;
include /etc/nginx/modules-enabled/*.conf;
include /usr/share/nginx/modules/*.conf;

events {
    worker_connections 4096;
}

http {
    access_log off;
    server {
        listen 127.0.0.1:${nginxPaths.statusPort};
        location = / {
            return 200 "${description}\\n";
        }
    }
}
`
}

export function isDnsName(address: string): boolean {
  return !address.includes(':') && /[a-z]/i.test(address)
}

function renderUpstream(
  { name, bind, port, servers, isSticky }: Pool,
  drainedHosts: readonly HostName[],
): string {
  // Never mark a pool's only server as failed, since clients would have nowhere else to go.
  // That is NGINX's default, but a pool with a DNS name also has a dummy server (see below), so it needs max_fails=0.
  const maxFails = servers.length === 1 && servers.every(server => isDnsName(server.address)) ? 0 : 2
  // With a connect timeout of 4 s, two failed attempts take a dead server out of the pool within ten seconds.
  // If the pool has a single server, the timeout is longer, so that clients survive a short stall of that server.
  const connectSeconds = servers.length === 1 ? 10 : 4
  const options = (host: HostName) =>
    `max_fails=${maxFails} fail_timeout=30s${drainedHosts.includes(host) ? ' down' : ''}`
  const lines = servers.map(server =>
    isDnsName(server.address)
      ? `# resolve ${name} ${server.address} ${server.port} ${options(server.host)}`
      : `server ${formatEndpoint(server.address, server.port)} ${options(server.host)};`,
  )
  // Servers with DNS names go into an included file, which exists only once the names are resolved.
  // NGINX rejects a missing file and an empty pool, so include the file by a glob pattern and add a dummy server.
  if (servers.some(server => isDnsName(server.address)))
    lines.push(`include ${nginxPaths.names}/${name}[.]conf;`, 'server 127.0.0.1:1 down;')
  return `    upstream ${name} {
        ${isSticky ? 'hash $remote_addr consistent' : 'least_conn'};
        ${lines.join('\n        ')}
    }
    server {
        listen ${formatEndpoint(bind, port)}${bind === '::' ? ' ipv6only=off' : ''};
        proxy_pass ${name};
        proxy_connect_timeout ${connectSeconds}s;
        proxy_timeout 1h;
    }
`
}
