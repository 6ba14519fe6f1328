import { ask, type Fact, type Question } from '../../plan/fact.ts'
import type { Check, HostName } from '../../plan/step.ts'
import { nginxPaths } from './nginxConfig.ts'
import type { ExternalSpec, ManagedSpec, Pool } from './pools.ts'
import { haproxyState } from './scripts.ts'

/** State of a server as the balancer reports it. 'none' means that the server has no health check. */
export type ServerState = 'up' | 'down' | 'drain' | 'maint' | 'none'

/** Identifies the configuration that a running balancer has loaded. */
type Loaded = { readonly description: string }

/** Server states by pool and host. */
export type Servers = { readonly [pool: string]: { readonly [host: HostName]: ServerState } }

/** Address and port of each server, by pool and host. Servers whose name has never resolved are missing. */
type Endpoints = {
  readonly [pool: string]: { readonly [host: HostName]: { readonly address: string; readonly port: number } }
}

type RunningHaproxy = Loaded & {
  readonly servers: Servers
  readonly endpoints?: Endpoints
  /** Number of restarts, present only during a crash loop. The description and servers are then empty. */
  readonly restarts?: number
}

export const haproxy: Fact<RunningHaproxy> = {
  name: 'loadBalancer.haproxy',
  subject: (_, host) => `HAProxy on ${host}`,
  about:
    'What the running HAProxy has loaded, from its runtime socket: {description, servers: {pool: {host: up|down|drain|maint|none}}, endpoints: {pool: {host: {address, port}}}}. While it keeps crashing: {restarts} and no servers. null: no HAProxy of ours runs.',
  scope: 'cluster',
  probe: () => ({ argv: ['sh', '-c', haproxyState, 'runbook-haproxy-state'] }),
  reason: (running, host) =>
    running?.restarts === undefined
      ? undefined
      : `HAProxy on ${host} keeps crashing; journalctl -u haproxy there says why`,
  parse: exit => {
    const restarts = /^Restarts: (\d+)$/m.exec(exit.stdout)?.[1]
    if (restarts !== undefined) return { description: '', servers: {}, restarts: Number(restarts) }
    if (exit.code === 3) return null
    // A dead process has left its socket file behind.
    if (exit.code === 1 && /Connection refused/.test(exit.stderr)) return null
    return exit.code === 0 ? readHaproxy(exit.stdout) : undefined
  },
}

/** Parses the output of `show info;show stat`. Returns undefined if either part is missing. */
export function readHaproxy(text: string): RunningHaproxy | undefined {
  const description = /^description: ?(.*)$/im.exec(text)?.[1]?.trim() ?? ''
  const lines = text.split('\n')
  const headerIndex = lines.findIndex(line => line.startsWith('# pxname,'))
  if (headerIndex < 0 || !/^Name: HAProxy/m.test(text)) return undefined
  const columns = (lines[headerIndex] ?? '').slice(2).split(',')
  const status = columns.indexOf('status')
  const servers: Record<string, Record<string, ServerState>> = {}
  const endpoints: Record<string, Endpoints[string]> = {}
  for (const line of lines.slice(headerIndex + 1)) {
    if (line === '') break
    const cells = line.split(',')
    const [pool, server] = cells
    if (!pool || !server || cells.length <= status) return undefined
    servers[pool] = { ...servers[pool], [server]: stateOf(cells[status] ?? '') }
    const [, address, port] = /^\[?(.+?)\]?:(\d+)$/.exec(cells[columns.indexOf('addr')] ?? '') ?? []
    if (address !== undefined)
      endpoints[pool] = { ...endpoints[pool], [server]: { address, port: Number(port) } }
  }
  return { description, servers, endpoints }
}

/** Maps a status such as 'UP 1/3', 'MAINT (via x/y)' or 'no check' to a server state. */
function stateOf(status: string): ServerState {
  const word = status.split(' ')[0]?.toLowerCase() ?? ''
  return word === 'up' || word === 'down' || word === 'drain' || word === 'maint'
    ? word
    : word === 'nolb'
      ? 'drain'
      : 'none'
}

export const nginx: Fact<Loaded> = {
  name: 'loadBalancer.nginx',
  subject: (_, host) => `NGINX on ${host}`,
  about: 'Which configuration the running NGINX has loaded: {description}. null: nothing of ours answers.',
  scope: 'host',
  probe: () => ({ argv: ['curl', '-sS', '--max-time', '5', `http://127.0.0.1:${nginxPaths.statusPort}/`] }),
  parse: exit => {
    if (exit.code === 7) return null
    // HAProxy's status frontend for keepalived uses the same port.
    if (exit.code === 0 && exit.stdout.includes('Service ready.')) return null
    const found = /^(runbook [0-9a-f]{16})\s*$/.exec(exit.stdout)
    return exit.code === 0 && found?.[1] !== undefined ? { description: found[1] } : undefined
  },
}

export const external: Fact<{ readonly [host: HostName]: true }> = {
  name: 'loadBalancer.external',
  about:
    "Members of args {product} according to the playbook's own `list` command, args {argv}: {host: true}.",
  scope: 'cluster',
  probe: args => {
    const { argv, product } = args as { readonly argv: readonly string[]; readonly product: string }
    return { argv: named('list', product, '', argv) }
  },
  parse: exit => {
    if (exit.code !== 0) return undefined
    const names = exit.stdout
      .split('\n')
      .map(line => line.trim())
      .filter(line => line !== '')
    return Object.fromEntries(names.map(name => [name, true] as const))
  },
}

export const facts: readonly Fact[] = [haproxy, nginx, external]

export function askHaproxy(host: HostName) {
  return ask(haproxy, host)
}

/** Builds the query for the configuration that a balancer program has loaded. The answer is null if the program is not running. */
export function askBalancer(kind: ManagedSpec['kind'], host: HostName): Question<Loaded> {
  return ask<Loaded>(kind === 'haproxy' ? haproxy : nginx, host)
}

export function askOther({ kind }: ManagedSpec, host: HostName): Question<Loaded> {
  return askBalancer(kind === 'haproxy' ? 'nginx' : 'haproxy', host)
}

/** Builds a check that all servers of the pools, or just those on `onlyHost`, are in the given state. */
export function serversAre(balancer: HostName, pools: readonly Pool[], state: ServerState, onlyHost?: HostName): Check {
  const servers = Object.fromEntries(
    pools.map(pool => [
      pool.name,
      Object.fromEntries(
        pool.servers.filter(server => onlyHost === undefined || server.host === onlyHost).map(server => [server.host, state]),
      ),
    ]),
  )
  return { ...askHaproxy(balancer), is: { servers } }
}

/** Wraps a command from the playbook with a label that identifies it in plans and simulations. The command runs unchanged. */
export function named(
  verb: 'add' | 'remove' | 'list',
  product: string,
  member: string,
  argv: readonly string[],
): readonly string[] {
  return ['sh', '-c', 'shift 2; exec "$@"', `runbook-balancer-${verb}`, product, member, ...argv]
}

/** Replaces {product}, {host}, {address} and {port} in a command from the playbook. */
export function filled(
  argv: readonly string[],
  values: { readonly [name: string]: string | number },
): readonly string[] {
  return argv.map(word =>
    word.replaceAll(/\{(product|host|address|port)\}/g, (placeholder, name: string) =>
      String(values[name] ?? placeholder),
    ),
  )
}

export function askMembers({ host, list }: ExternalSpec, product: string) {
  return ask(external, host, { argv: filled(list, { product }), product })
}

/** Builds a check that the external balancer lists `member` for the product. */
export function listed(spec: ExternalSpec, product: string, member: HostName): Check {
  return { ...askMembers(spec, product), is: { [member]: true } }
}
