import { digest } from '../../plan/canonical.ts'
import type { HostName } from '../../plan/step.ts'
import { endpoint, type Pool } from './pools.ts'

/** Paths NGINX and we agree on, and the loopback port that tells which configuration is running. */
export const nginxPaths = {
  config: '/etc/nginx/nginx.conf',
  candidate: '/etc/nginx/nginx.conf.runbook',
  /** Last addresses of DNS names, and the `server` lines made of them. */
  names: '/etc/nginx/runbook-names',
  resolveNames: '/usr/local/sbin/runbook-nginx-names',
  statusPort: 8182,
} as const

/**
 * A whole nginx.conf with a `stream` block. Open-source NGINX checks streams only passively, so a
 * replica that takes connections and fails `/_ping` stays in; HAProxy is the better choice. `down` hosts get no new
 * connections. The loopback server answers with the digest of the configuration that is running.
 */
export function nginxConfig(
  cluster: string,
  pools: readonly Pool[],
  down: readonly HostName[] = [],
): { readonly text: string; readonly description: string } {
  const body = pools.map(pool => upstream(pool, down)).join('\n')
  const description = `runbook ${digest({ version: 1, cluster, body, head: head('') }).slice(0, 16)}`
  const text = `# Written by runbook for ${cluster}. Changes made here are replaced by the next apply.\n${head(description)}\nstream {\n${body}}\n`
  return { text, description }
}

function head(description: string): string {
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

/** True for a DNS name, which `nginxNames.ts` looks up in place of NGINX. */
export function isName(address: string): boolean {
  return !address.includes(':') && /[a-z]/i.test(address)
}

function upstream({ name, bind, port, servers, isSticky }: Pool, down: readonly HostName[]): string {
  // NGINX never pauses the only server of an upstream. A server by name has a placeholder beside it, so that has to be said.
  const maxFails = servers.length === 1 && servers.every(one => isName(one.address)) ? 0 : 2
  const options = (host: HostName) =>
    `max_fails=${maxFails} fail_timeout=30s${down.includes(host) ? ' down' : ''}`
  const lines = servers.map(one =>
    isName(one.address)
      ? `# resolve ${name} ${one.address} ${one.port} ${options(one.host)}`
      : `server ${endpoint(one.address, one.port)} ${options(one.host)};`,
  )
  // A pattern may match no file, and an upstream needs a server: so the configuration passes its test before any name is looked up.
  if (servers.some(one => isName(one.address)))
    lines.push(`include ${nginxPaths.names}/${name}[.]conf;`, 'server 127.0.0.1:1 down;')
  return `    upstream ${name} {
        ${isSticky ? 'hash $remote_addr consistent' : 'least_conn'};
        ${lines.join('\n        ')}
    }
    server {
        listen ${endpoint(bind, port)}${bind === '::' ? ' ipv6only=off' : ''};
        proxy_pass ${name};
        proxy_connect_timeout 5s;
        proxy_timeout 1h;
    }
`
}
