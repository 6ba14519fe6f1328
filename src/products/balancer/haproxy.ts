import { exit } from '../../os/exit.ts'
import { scriptCommand, scriptOp } from '../../os/scriptCall.ts'
import type { Exit } from '../../plan/exit.ts'
import type { Fact } from '../../plan/fact.ts'
import { haproxyActivate } from './activation.ts'
import { renderHaproxyConfig, haproxyPaths, renderHaproxyStatusFrontend } from './haproxyConfig.ts'
import { findLineRejectedByHaproxy } from './haproxyReleases.ts'
import { startSteeringScript, stopSteeringScript, steeringLoopScript } from './haproxySteering.ts'
import type { BalancerProgram, RuntimeState, ServerState } from './program.ts'
import { haproxyWaitIdleScript, haproxySetStateScript, haproxyStateScript } from './scripts.ts'

export const haproxyFact: Fact<RuntimeState> = {
  name: 'loadBalancer.haproxy',
  subject: (_, host) => `HAProxy on ${host}`,
  about:
    'What the running HAProxy has loaded, from its runtime socket: {description, servers: {pool: {host: up|down|drain|maint|none}}, endpoints: {pool: {host: {address, port}}}}. While it keeps crashing: {restarts} and no servers. Null if no HAProxy that runbook configured is running.',
  scope: 'cluster',
  isSettled: running =>
    Object.values(running?.servers ?? {}).some(pool => Object.values(pool).includes('drain')),
  probe: () => scriptCommand(haproxyStateScript, 'runbook-haproxy-state', []),
  reason: (running, host) =>
    running?.restarts === undefined
      ? undefined
      : `HAProxy on ${host} keeps crashing; see journalctl -u haproxy there`,
  parse: exit => {
    const restarts = /^Restarts: (\d+)$/m.exec(exit.stdout)?.[1]
    if (restarts !== undefined) return { description: '', servers: {}, restarts: Number(restarts) }
    if (exit.code === 3) return null
    // "Connection refused" means that HAProxy has died and left its socket file behind.
    if (exit.code === 1 && /Connection refused/.test(exit.stderr)) return null
    return exit.code === 0 ? parseHaproxyState(exit.stdout) : undefined
  },
}

export const haproxyDowntimeFact: Fact<{ readonly [host: string]: number }> = {
  name: 'loadBalancer.downtime',
  about:
    'For how many seconds, at least, HAProxy has seen each server down: {host: seconds}. Used only by `status`.',
  scope: 'cluster',
  volatile: true,
  probe: args => haproxyFact.probe(args),
  parse({ code, stdout }) {
    if (code !== 0) return undefined
    const [columns = [], ...rows] = stdout
      .slice(stdout.indexOf('# pxname,'))
      .split('\n')
      .map(line => line.split(','))
    const [status, lastChange] = [columns.indexOf('status'), columns.indexOf('lastchg')]
    const down = rows.filter(cells => cells[status]?.startsWith('DOWN') && cells[lastChange])
    return Object.fromEntries(down.map(cells => [cells[1] ?? '', Number(cells[lastChange])]))
  },
}

/** Parses the output of HAProxy's `show info;show stat`. Returns undefined if the output of either command is missing. */
export function parseHaproxyState(text: string): RuntimeState | undefined {
  const description = /^description: ?(.*)$/im.exec(text)?.[1]?.trim() ?? ''
  const lines = text.split('\n')
  const headerIndex = lines.findIndex(line => line.startsWith('# pxname,'))
  if (headerIndex < 0 || !/^Name: HAProxy/m.test(text)) return undefined
  const columns = (lines[headerIndex] ?? '').slice(2).split(',')
  const status = columns.indexOf('status')
  const servers: Record<string, Record<string, ServerState>> = {}
  const endpoints: Record<string, NonNullable<RuntimeState['endpoints']>[string]> = {}
  for (const line of lines.slice(headerIndex + 1)) {
    if (line === '') break
    const cells = line.split(',')
    const [pool, server] = cells
    if (!pool || !server || cells.length <= status) return undefined
    servers[pool] = { ...servers[pool], [server]: parseHaproxyServerStatus(cells[status] ?? '') }
    const [, address, port] = /^\[?(.+?)\]?:(\d+)$/.exec(cells[columns.indexOf('addr')] ?? '') ?? []
    if (address !== undefined)
      endpoints[pool] = { ...endpoints[pool], [server]: { address, port: Number(port) } }
  }
  return { description, servers, endpoints }
}

/** Maps a status from HAProxy's `show stat`, such as 'UP 1/3', 'MAINT (via x/y)' or 'no check', to a server state. */
function parseHaproxyServerStatus(status: string): ServerState {
  const state = status.split(' ')[0]?.toLowerCase() ?? ''
  if (state === 'up' || state === 'down' || state === 'drain' || state === 'maint') return state
  const isExcludedFromBalancing = state === 'nolb'
  return isExcludedFromBalancing ? 'drain' : 'none'
}

export const haproxyProgram: BalancerProgram = {
  label: 'HAProxy',
  packages: { debian: ['haproxy', 'socat'], redHat: ['haproxy', 'socat'], forSharedAddress: ['keepalived'] },
  paths: haproxyPaths,
  renderConfig: ({ cluster, pools, hasSharedAddress }) =>
    renderHaproxyConfig(cluster, pools, hasSharedAddress ? renderHaproxyStatusFrontend(pools) : ''),
  testCommand: ['haproxy', '-c', '-f'],
  activateScript: haproxyActivate,
  fact: haproxyFact,
  runtime: {
    fact: haproxyFact,
    setState: (state, servers) =>
      scriptOp(haproxySetStateScript, 'runbook-haproxy-set', [state, ...servers], 30),
    waitUntilIdle: (servers, seconds) =>
      scriptOp(haproxyWaitIdleScript, 'runbook-haproxy-idle', [String(seconds), ...servers], seconds + 30),
    startSteering(servers, first, seconds) {
      const args = [String(seconds), first, ...servers]
      const start = scriptCommand(startSteeringScript, 'runbook-haproxy-steer', args)
      return { exec: { ...start, stdin: steeringLoopScript }, timeoutSeconds: 60 }
    },
    stopSteering: servers => scriptOp(stopSteeringScript, 'runbook-haproxy-steer-end', servers, 60),
  },
  alwaysUsesStatusPort: false,
  serverCheckScript: 'answers "/$1"',
  simulateConfigTest: simulateHaproxyConfigTest,
}

/** Simulates `haproxy -c`. Detects only directives that this HAProxy release rejects, and addresses without a port. */
function simulateHaproxyConfigTest(text: string, path: string, release: string): Exit {
  const rejected = findLineRejectedByHaproxy(text, release)
  if (rejected)
    return exit(1, '', `[ALERT] (1) : config : parsing [${path}:${rejected.number}] : ${rejected.why}\n`)
  const badLine = text.split('\n').find(line => /^\s*(server|bind)\s/.test(line) && !/:\d+/.test(line))
  return badLine === undefined
    ? exit(0, 'Configuration file is valid\n')
    : exit(1, '', `[ALERT] (1) : config : ${path}: '${badLine.trim()}' : invalid address\n`)
}
