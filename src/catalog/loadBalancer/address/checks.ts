import { nginxPaths } from '../nginxConfig.ts'
import { type ProgramName, programs } from '../programs.ts'

/**
 * Renders keepalived's health check script. Without an argument, the script sends the balancer an HTTP request, since a hung process keeps its
 * ports open, and retries once. With a product as argument, it checks that a server of that product is reachable.
 */
export function renderCheckScript(kind: ProgramName): string {
  return `#!/bin/sh
# Written by runbook. Tells keepalived whether the balancer answers, or whether it reaches a member of the product "$1".
answers() {
  printf 'GET %s HTTP/1.0\\r\\n\\r\\n' "$1" | socat -T 1 - TCP:127.0.0.1:${nginxPaths.statusPort},connect-timeout=1 2>/dev/null | grep -q '^HTTP/1.* 200 '
}
[ $# -gt 0 ] || { answers / || { sleep 0.2; answers /; }; exit; }
${programs[kind].serverCheckScript}
`
}
