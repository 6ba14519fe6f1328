import { ask, type Fact, type Question } from '../../plan/fact.ts'
import type { Check, HostName } from '../../plan/step.ts'
import { nginxPaths } from './nginxConfig.ts'
import type { ExternalSpec, ManagedSpec, Pool } from './pools.ts'
import { haproxyState } from './scripts.ts'

/** State of one server as HAProxy's runtime socket tells it. 'none': it is not checked. */
export type ServerState = 'up' | 'down' | 'drain' | 'maint' | 'none'

/** What a balancer that runs now has loaded. */
type Loaded = { readonly description: string }

/** Servers by pool and host. */
export type Servers = { readonly [pool: string]: { readonly [host: HostName]: ServerState } }

/** Address and port to which the running process sends, by pool and host. A server whose name has never resolved is missing. */
type Endpoints = {
  readonly [pool: string]: { readonly [host: HostName]: { readonly address: string; readonly port: number } }
}

type RunningHaproxy = Loaded & {
  readonly servers: Servers
  readonly endpoints?: Endpoints
  /** Present only while it keeps crashing; it then has neither description nor servers. */
  readonly restarts?: number
}

export const haproxy: Fact<RunningHaproxy> = {
  name: 'loadBalancer.haproxy',
  subject: (_, host) => `HAProxy on ${host}`,
  about:
    'What the running HAProxy has loaded, from its runtime socket: {description, servers: {pool: {host: up|down|drain|maint|none}}, endpoints: {pool: {host: {address, port}}}}. While it keeps crashing: {restarts} and no servers. null: no HAProxy of ours runs.',
  scope: 'cluster',
  probe: () => ({ argv: ['sh', '-c', haproxyState, 'runbook-haproxy-state'] }),
  reason: (seen, host) =>
    seen?.restarts === undefined
      ? undefined
      : `HAProxy on ${host} keeps crashing; journalctl -u haproxy there says why`,
  parse: exit => {
    const restarts = /^Restarts: (\d+)$/m.exec(exit.stdout)?.[1]
    if (restarts !== undefined) return { description: '', servers: {}, restarts: Number(restarts) }
    if (exit.code === 3) return null
    // A socket left by a process that is gone.
    if (exit.code === 1 && /Connection refused/.test(exit.stderr)) return null
    return exit.code === 0 ? readHaproxy(exit.stdout) : undefined
  },
}

/** Reads `show info;show stat`. Undefined when either part is missing. */
export function readHaproxy(text: string): RunningHaproxy | undefined {
  const description = /^description: ?(.*)$/im.exec(text)?.[1]?.trim() ?? ''
  const lines = text.split('\n')
  const at = lines.findIndex(line => line.startsWith('# pxname,'))
  if (at < 0 || !/^Name: HAProxy/m.test(text)) return undefined
  const columns = (lines[at] ?? '').slice(2).split(',')
  const status = columns.indexOf('status')
  const servers: Record<string, Record<string, ServerState>> = {}
  const endpoints: Record<string, Endpoints[string]> = {}
  for (const line of lines.slice(at + 1)) {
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

/** 'UP', 'UP 1/3', 'DOWN', 'DRAIN', 'MAINT (via x/y)', 'no check' … */
function stateOf(status: string): ServerState {
  const word = status.split(' ')[0]?.toLowerCase() ?? ''
  return word === 'up' || word === 'down' || word === 'drain' || word === 'maint'
    ? word
    : word === 'nolb'
      ? 'drain'
      : 'none'
}

/** Asked by its loopback port. */
export const nginx: Fact<Loaded> = {
  name: 'loadBalancer.nginx',
  subject: (_, host) => `NGINX on ${host}`,
  about: 'Which configuration the running NGINX has loaded: {description}. null: nothing of ours answers.',
  scope: 'host',
  probe: () => ({ argv: ['curl', '-sS', '--max-time', '5', `http://127.0.0.1:${nginxPaths.statusPort}/`] }),
  parse: exit => {
    if (exit.code === 7) return null
    // A HAProxy of ours answers keepalived on the same port.
    if (exit.code === 0 && exit.stdout.includes('Service ready.')) return null
    const found = /^(runbook [0-9a-f]{16})\s*$/.exec(exit.stdout)
    return exit.code === 0 && found?.[1] !== undefined ? { description: found[1] } : undefined
  },
}

/** Members of one product in a balancer somebody else owns. */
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

/** The balancer of ours of this kind: null where none runs. */
export function askBalancer(kind: ManagedSpec['kind'], host: HostName): Question<Loaded> {
  return ask<Loaded>(kind === 'haproxy' ? haproxy : nginx, host)
}

/** The one that a host had before the playbook named the other kind. */
export function askOther({ kind }: ManagedSpec, host: HostName): Question<Loaded> {
  return askBalancer(kind === 'haproxy' ? 'nginx' : 'haproxy', host)
}

/** The running HAProxy has every pool's server in this state. */
export function serversAre(lb: HostName, pools: readonly Pool[], state: ServerState, only?: HostName): Check {
  const servers = Object.fromEntries(
    pools.map(pool => [
      pool.name,
      Object.fromEntries(
        pool.servers.filter(one => only === undefined || one.host === only).map(one => [one.host, state]),
      ),
    ]),
  )
  return { ...askHaproxy(lb), is: { servers } }
}

/**
 * A command of the playbook's own, under a name that says what it is for: readers of a plan and the twin know it by that.
 * The command runs as it is written.
 */
export function named(
  verb: 'add' | 'remove' | 'list',
  product: string,
  member: string,
  argv: readonly string[],
): readonly string[] {
  return ['sh', '-c', 'shift 2; exec "$@"', `runbook-balancer-${verb}`, product, member, ...argv]
}

/** The words of one of the playbook's own commands, with {product}, {host}, {address} and {port} filled in. */
export function filled(
  argv: readonly string[],
  words: { readonly [name: string]: string | number },
): readonly string[] {
  return argv.map(word =>
    word.replaceAll(/\{(product|host|address|port)\}/g, (whole, name: string) =>
      String(words[name] ?? whole),
    ),
  )
}

/** Who a product's members are. */
export function askMembers({ host, list }: ExternalSpec, product: string) {
  return ask(external, host, { argv: filled(list, { product }), product })
}

/** `member` is (or shall be) among a product's members. */
export function listed(spec: ExternalSpec, product: string, member: HostName): Check {
  return { ...askMembers(spec, product), is: { [member]: true } }
}
