import { exit } from '../../os/exit.ts'
import { CURL_CANNOT_CONNECT } from '../../os/text.ts'
import type { Exit } from '../../plan/exit.ts'
import type { Fact } from '../../plan/fact.ts'
import { nginxActivate } from './activation.ts'
import { isDnsName, renderNginxConfig, nginxPaths } from './nginxConfig.ts'
import { nameFiles } from './nginxNames.ts'
import { stripIpv6Brackets } from '../../plan/ip.ts'
import { MIGRATED_POOL } from './pools.ts'
import type { BalancerProgram, LoadedConfig } from './program.ts'

/** Script that prints NGINX's status page, then the upstreams and servers listed in nginx.conf. */
const STATUS_SCRIPT = `curl -sS --max-time 5 http://127.0.0.1:${nginxPaths.statusPort}/ || exit
[ ! -e ${nginxPaths.config} ] || sed -nE '/^ *(upstream|server|# resolve) /p' ${nginxPaths.config}`

/** The addresses or DNS names of the servers in nginx.conf, by pool. */
type Upstreams = { readonly [pool: string]: readonly string[] }

export const nginxFact: Fact<LoadedConfig & { readonly upstreams?: Upstreams }> = {
  name: 'loadBalancer.nginx',
  subject: (_, host) => `NGINX on ${host}`,
  about:
    'Which configuration the running NGINX has loaded, and the servers in its configuration file: {description, upstreams: {pool: [address]}}. null: no NGINX that runbook configured answers.',
  scope: 'host',
  probe: () => ({ argv: ['sh', '-c', STATUS_SCRIPT, 'runbook-nginx-status'] }),
  parse: exit => {
    if (exit.code === CURL_CANNOT_CONNECT) return null
    // This response comes from HAProxy, which uses the same status port, so NGINX is not running.
    if (exit.code === 0 && exit.stdout.includes('Service ready.')) return null
    const description = /^(runbook [0-9a-f]{16})\s*(\n|$)/.exec(exit.stdout)?.[1]
    if (exit.code !== 0 || description === undefined) return undefined
    return { description, upstreams: parseUpstreams(exit.stdout) }
  },
}

/** Matches an upstream server in nginx.conf: a `server` line with an IP address, or a `# resolve` comment with a DNS name. */
const SERVER_LINE = /^ *(?:server (\S+):\d+ max_fails|# resolve \S+ (\S+) )/gm

function parseUpstreams(config: string): Upstreams {
  const [, ...blocks] = config.split(/^ *upstream /m)
  return Object.fromEntries(
    blocks.map(block => [
      block.slice(0, block.indexOf(' ')),
      [...block.matchAll(SERVER_LINE)].map(([, address, name = '']) => stripIpv6Brackets(address ?? name)),
    ]),
  )
}

/**
 * Shell code that tests whether a pool has a reachable server, since NGINX has no active health checks.
 * Tries the first server, then all others in parallel.
 */
const CONNECT_TO_UPSTREAM = `case $1 in dtr) pools='dtr_https ${MIGRATED_POOL}' ;; ucp) pools=ucp_https ;; *) pools=$1 ;; esac
set -- $(for pool in $pools; do
  sed -n "/^ *upstream $pool {/,/}/p" ${nginxPaths.config}
  ! grep -q "# resolve $pool " ${nginxPaths.config} || cat "${nginxPaths.names}/$pool.conf"
done | awk '$1 == "server" && $NF != "down;" { print $2 }')
connects() { socat -u /dev/null "TCP:$1,connect-timeout=0.8" 2>/dev/null; }
[ $# -gt 0 ] || exit 1
connects "$1" || { shift; for server; do connects "$server" && echo yes & done | grep -q yes; }`

export const nginxProgram: BalancerProgram = {
  label: 'NGINX',
  packages: {
    debian: ['nginx', 'libnginx-mod-stream'],
    redHat: ['nginx', 'nginx-mod-stream'],
    forSharedAddress: ['keepalived', 'socat'],
  },
  paths: nginxPaths,
  renderConfig: ({ cluster, pools, down }) => ({
    ...renderNginxConfig(cluster, pools, down),
    files: pools.some(pool => pool.servers.some(server => isDnsName(server.address))) ? nameFiles : [],
  }),
  testCommand: ['nginx', '-t', '-c'],
  activateScript: nginxActivate,
  fact: nginxFact,
  runtime: null,
  alwaysUsesStatusPort: true,
  serverCheckScript: CONNECT_TO_UPSTREAM,
  simulateConfigTest: simulateNginxConfigTest,
}

/** Simulates `nginx -t`. Detects only unbalanced braces. */
function simulateNginxConfigTest(text: string, path: string): Exit {
  const hasMatchingBraces = text.split('{').length === text.split('}').length
  const detail = hasMatchingBraces
    ? `the configuration file ${path} syntax is ok`
    : `[emerg] unexpected end of file, expecting "}" in ${path}`
  const verdict = `configuration file ${path} test ${hasMatchingBraces ? 'is successful' : 'failed'}`
  return exit(hasMatchingBraces ? 0 : 1, '', `nginx: ${detail}\nnginx: ${verdict}\n`)
}
