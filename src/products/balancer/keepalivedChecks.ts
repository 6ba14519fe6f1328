import { STATUS_PORT } from './nginxConfig.ts'
import { type ProgramName, balancerPrograms } from './programs.ts'

/**
 * Renders keepalived's health check script. It sends the load balancer an HTTP request, since a hung process keeps its ports open.
 * Given a product name as argument, it checks instead that the load balancer reaches a server of that product.
 */
export function renderKeepalivedCheckScript(kind: ProgramName): string {
  const { serverCheckScript } = balancerPrograms[kind]
  return `#!/bin/sh
# Written by runbook. Tells keepalived whether the balancer answers, or whether it reaches a member of the product "$1".
answers() {
  printf 'GET %s HTTP/1.0\\r\\n\\r\\n' "$1" | socat -T 1 - TCP:127.0.0.1:${STATUS_PORT},connect-timeout=1 2>/dev/null | grep -q '^HTTP/1.* 200 '
}
[ $# -gt 0 ] || { answers / || { sleep 0.2; answers /; }; exit; }
${serverCheckScript}
`
}
