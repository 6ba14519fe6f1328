import { MOVED, isMain, type ManagedSpec, type Pool } from '../pools.ts'
import { nginxPaths } from '../nginxConfig.ts'

/**
 * Renders the loopback frontend that keepalived polls: `/` returns 200 while HAProxy is alive, `/PRODUCT` while a server of that product is
 * up.
 */
export function haproxyStatusFrontend(pools: readonly Pool[]): string {
  const members = pools
    .filter(isMain)
    .map(
      ({ name, product }) =>
        `    http-request deny deny_status 200 if { path /${product} } { nbsrv(${name}) gt 0 }\n`,
    )
  return `
frontend runbook_alive
    bind 127.0.0.1:${nginxPaths.statusPort}
    mode http
    option httplog
    monitor-uri /
    http-request set-log-level silent
${members.join('')}`
}

const ASK_HAPROXY = 'answers "/$1"'

/** NGINX has no health checks, so the script itself connects to the servers: to the first one, and to all others at once if that fails. */
const CONNECT_TO_UPSTREAM = `case $1 in dtr) pools='dtr_https ${MOVED}' ;; ucp) pools=ucp_https ;; *) pools=$1 ;; esac
set -- $(for pool in $pools; do
  sed -n "/^ *upstream $pool {/,/}/p" ${nginxPaths.config}
  ! grep -q "# resolve $pool " ${nginxPaths.config} || cat "${nginxPaths.names}/$pool.conf"
done | awk '$1 == "server" && $NF != "down;" { print $2 }')
connects() { socat -u /dev/null "TCP:$1,connect-timeout=0.8" 2>/dev/null; }
[ $# -gt 0 ] || exit 1
connects "$1" || { shift; for server; do connects "$server" && echo yes & done | grep -q yes; }`

/**
 * Renders keepalived's health check script. Without an argument, the script sends the balancer an HTTP request, since a hung process keeps its
 * ports open, and retries once. With a product as argument, it checks that a server of that product is reachable.
 */
export function checkScript(kind: ManagedSpec['kind']): string {
  return `#!/bin/sh
# Written by runbook. Tells keepalived whether the balancer answers, or whether it reaches a member of the product "$1".
answers() {
  printf 'GET %s HTTP/1.0\\r\\n\\r\\n' "$1" | socat -T 1 - TCP:127.0.0.1:${nginxPaths.statusPort},connect-timeout=1 2>/dev/null | grep -q '^HTTP/1.* 200 '
}
[ $# -gt 0 ] || { answers / || { sleep 0.2; answers /; }; exit; }
${kind === 'haproxy' ? ASK_HAPROXY : CONNECT_TO_UPSTREAM}
`
}
