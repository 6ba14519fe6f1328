// Expands the short syntax of a Compose service into the long syntax, and merges a service that is defined in several Compose
// files in the same way as the Docker CLI.
import { posix } from 'node:path'
import { isObject } from '../../../plan/check.ts'
import { getOwn, mapValues } from '../../../plan/collections.ts'
import { refuse, within } from './refusal.ts'
import {
  type ComposePort,
  type ComposeVolume,
  parseEnvFile,
  parsePorts,
  parseVolume,
  splitIntoShellWords,
} from './shortSyntax.ts'
import type { Texts } from './spec.ts'

type ByName<Value> = { readonly [name: string]: Value }
export type Pairs = readonly string[] | ByName<string | number | null>
type Words = string | readonly string[]
export type FileReference = Partial<Record<'source' | 'target' | 'uid' | 'gid', string> & { mode: number }>
export type ComposeUpdate = Partial<
  Record<'delay' | 'monitor' | 'failure_action' | 'order', string> &
    Record<'parallelism' | 'max_failure_ratio', number>
>
export interface ComposeResources {
  readonly cpus?: string
  readonly memory?: string
  readonly pids?: number
  readonly generic_resources?: readonly { discrete_resource_spec?: { kind?: string; value?: number } }[]
}
type Attachment = { readonly aliases?: readonly string[]; readonly driver_opts?: Pairs } | null

/** A service exactly as the Compose file defines it, after schema validation. */
export type WrittenService = Partial<
  Record<'image' | 'hostname' | 'user' | 'working_dir' | 'restart' | 'isolation', string> &
    Record<'stop_signal' | 'stop_grace_period', string> &
    Record<'init' | 'read_only' | 'stdin_open' | 'tty', boolean> &
    Record<'command' | 'entrypoint' | 'dns' | 'dns_search' | 'env_file', Words> &
    Record<'environment' | 'extra_hosts' | 'labels' | 'sysctls', Pairs> &
    Record<'cap_add' | 'cap_drop', readonly string[]> &
    Record<'secrets' | 'configs', readonly (string | FileReference)[]> & {
      credential_spec: Partial<Record<'config' | 'file' | 'registry', string>>
      healthcheck: Partial<
        Record<'interval' | 'timeout' | 'start_period' | 'start_interval', string> & {
          disable: boolean
          test: Words
          retries: number
        }
      >
      logging: { driver?: string; options?: Pairs } | undefined
      networks: readonly string[] | ByName<Attachment>
      oom_score_adj: number
      ports: readonly (string | number | ComposePort)[]
      ulimits: ByName<number | { soft: number; hard: number }>
      volumes: readonly (string | ComposeVolume)[]
      deploy: Partial<{
        mode: string
        endpoint_mode: string
        replicas: number
        labels: Pairs
        update_config: ComposeUpdate
        rollback_config: ComposeUpdate
        resources: { limits?: ComposeResources; reservations?: ComposeResources }
        restart_policy: { condition?: string; delay?: string; window?: string; max_attempts?: number }
        placement: {
          constraints?: string[]
          preferences?: { spread?: string }[]
          max_replicas_per_node?: number
        }
      }> | null
    }
>

export interface ExpansionContext {
  /** All environment variables that the Docker CLI runs with. */
  readonly variables: Texts
  /** The folder of the first Compose file on the host that deploys it. */
  readonly directory: string
  /** Reads an `env_file` by its path as written; undefined if there is none. */
  readFile(path: string): string | undefined
}

export type Service = ReturnType<typeof expandService>

export function expandService(written: WrittenService, context: ExpansionContext) {
  const { healthcheck, networks = [], deploy } = written
  const expandEach = <Item, Long>(key: string, items: readonly Item[] = [], expand: (item: Item) => Long) =>
    items.map((item, index) => within([key, index], () => expand(item)))
  const toCommand = (key: 'command' | 'entrypoint', words = written[key] ?? []) =>
    typeof words === 'string' ? within([key], () => splitIntoShellWords(words)) : words
  const toReference = (one: string | FileReference): FileReference =>
    typeof one === 'string' ? { source: one } : one
  return {
    ...written,
    command: toCommand('command'),
    entrypoint: toCommand('entrypoint'),
    dns: toList(written.dns),
    dns_search: toList(written.dns_search),
    environment: readEnvironment(written, context),
    extra_hosts: toEtcHostsLines(written.extra_hosts ?? []),
    labels: toTexts(written.labels),
    sysctls: toTexts(written.sysctls),
    secrets: written.secrets?.map(toReference) ?? [],
    configs: written.configs?.map(toReference) ?? [],
    healthcheck: healthcheck && {
      ...healthcheck,
      test: typeof healthcheck.test === 'string' ? ['CMD-SHELL', healthcheck.test] : (healthcheck.test ?? []),
    },
    networks: isList(networks)
      ? Object.fromEntries(networks.map(name => [name, null as Attachment]))
      : networks,
    ports: expandEach('ports', written.ports, port =>
      typeof port === 'object' ? [port] : parsePorts(String(port)),
    ).flat(),
    volumes: expandEach('volumes', written.volumes, one =>
      resolveSource(typeof one === 'string' ? parseVolume(one) : one, context),
    ),
    deploy: { ...deploy, labels: toTexts(deploy?.labels) },
  }
}

const toList = (words: Words | undefined) => (typeof words === 'string' ? [words] : words)
const isList = (value: unknown): value is readonly string[] => Array.isArray(value)

function listPairs(pairs: Pairs = []): (readonly [string, string | null])[] {
  if (!isList(pairs))
    return Object.entries(pairs).map(([name, value]) => [name, value === null ? null : `${value}`])
  return pairs.map(pair => {
    const equals = pair.indexOf('=')
    return equals < 0 ? [pair, null] : [pair.slice(0, equals), pair.slice(equals + 1)]
  })
}

export function toTexts(pairs: Pairs | undefined): Texts {
  return Object.fromEntries(listPairs(pairs).map(([name, value]) => [name, value ?? '']))
}

/**
 * Merges a service's `env_file` and `environment`. A variable with a missing or empty value takes its value
 * from the environment of the Docker CLI.
 */
function readEnvironment(written: WrittenService, context: ExpansionContext): ByName<string | null> {
  const lines = [written.env_file ?? []]
    .flat()
    .flatMap((path, index) =>
      within(['env_file', index], () =>
        parseEnvFile(context.readFile(path) ?? refuse(`open ${path}: no such file or directory`), path),
      ),
    )
  const fromFiles = listPairs(lines).filter(([name, value]) => value !== null || name in context.variables)
  const environment = Object.fromEntries([...fromFiles, ...listPairs(written.environment)])
  return mapValues(environment, (value, name) => value || (getOwn(context.variables, name) ?? value))
}

function toEtcHostsLines(extraHosts: Pairs): string[] {
  const entries = isList(extraHosts)
    ? extraHosts.map(entry => entry.replace('=', ':'))
    : listPairs(extraHosts)
        .flatMap(([name, address]) => (address === null ? [] : `${name}:${address}`))
        .sort()
  const hostEntry = /^(?<name>.*?):\[?(?<address>.*?)\]?$/
  return entries.filter(one => one.includes(':')).map(one => one.replace(hostEntry, '$<address> $<name>'))
}

function resolveSource(volume: ComposeVolume, { variables, directory }: ExpansionContext): ComposeVolume {
  if (volume.type !== 'bind') return volume
  if (!volume.source) refuse('invalid mount config for type "bind": field Source must not be empty')
  const path = volume.source.replace(/^~/, () => variables['HOME'] ?? '~')
  return { ...volume, source: /^(\/|\\\\|[a-z]:[\\/])/i.test(path) ? path : posix.resolve(directory, path) }
}

export const compareValues = <Value>(a: Value, b: Value): number => (a < b ? -1 : a > b ? 1 : 0)

/**
 * Merges a service from a later Compose file into the same service from an earlier file. If the earlier file lists ports,
 * volumes, secrets or configs, the merged list is sorted, even when the later file adds nothing to it.
 */
export function mergeServices(base: Service, later: Service, client: number): Service {
  const merged = mergeLikeDockerCli(base, later, client >= 23 ? ZERO_OVERRIDES : []) as Service
  const mergeList = <Key extends 'ports' | 'volumes' | 'secrets' | 'configs'>(
    key: Key,
    keyOf: (item: Service[Key][number]) => unknown,
  ): Service[Key][number][] => {
    if (base[key].length === 0) return later[key]
    const byKey = new Map(merged[key].map(item => [keyOf(item), item]))
    return [...byKey.values()].sort((a, b) => compareValues(keyOf(a), keyOf(b)))
  }
  const [driver, laterDriver] = [base.logging?.driver, later.logging?.driver]
  return {
    ...merged,
    labels: { ...base.labels, ...later.labels },
    deploy: { ...merged.deploy, labels: { ...base.deploy.labels, ...later.deploy.labels } },
    logging: driver && laterDriver && driver !== laterDriver ? later.logging : merged.logging,
    ports: mergeList('ports', port => port.published ?? 0),
    secrets: mergeList('secrets', secret => secret.source),
    configs: mergeList('configs', config => config.source),
    // Newer Docker CLIs have special merge rules for the following keys. Older CLIs simply concatenate the
    // lists, even if that joins two commands.
    ...(client >= 20 && {
      networks: mapValues(merged.networks, (one, name) => {
        const other = later.networks[name]
        return other ? { ...one, aliases: other.aliases ?? [] } : one
      }),
    }),
    ...(client >= 23 && {
      command: later.command.length > 0 ? later.command : base.command,
      entrypoint: later.entrypoint.length > 0 ? later.entrypoint : base.entrypoint,
      volumes: mergeList('volumes', volume => volume.target),
    }),
  }
}

/**
 * The keys for which a 0 in a later Compose file overrides the earlier file's value.
 * For other keys, a later 0, false or '' is ignored.
 */
const ZERO_OVERRIDES = ['replicas', 'parallelism', 'max_attempts', 'retries']

function mergeLikeDockerCli(base: unknown, override: unknown, keysAllowingZero: readonly string[]): unknown {
  if (isList(override)) return override.length === 0 ? base : [...(isList(base) ? base : []), ...override]
  if (base === undefined || base === null) return override
  const isOverrideZeroOrEmpty = !override
  if (isOverrideZeroOrEmpty) return base
  if (!isObject(base) || !isObject(override)) return override
  const mergeMember = (value: unknown, key: string): unknown =>
    keysAllowingZero.includes(key) ? value : mergeLikeDockerCli(getOwn(base, key), value, keysAllowingZero)
  return { ...base, ...mapValues(override, mergeMember) }
}
