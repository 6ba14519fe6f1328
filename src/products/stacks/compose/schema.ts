// The schema of Compose file formats 3.0 to 3.13. Violations are reported with the same messages as in the Docker CLI.
import { isObject } from '../../../plan/check.ts'
import { getOwn } from '../../../plan/collections.ts'
import { type Path, Refusal } from './refusal.ts'
import { isDuration } from './shortSyntax.ts'

type Type = 'string' | 'integer' | 'number' | 'boolean' | 'null' | 'mapping' | 'list'
/**
 * The allowed keys of a mapping. `init 3.7+` means that the key `init` needs format 3.7 or later.
 * `x-` stands for all extension keys, and `*` for any other key.
 */
type Keys = { readonly [key: string]: Shape }

interface Shape {
  /** No types: anything. */
  readonly types: readonly Type[]
  readonly keys?: Keys
  readonly required?: readonly string[]
  readonly items?: Shape
  readonly isUnique?: boolean
  /** Checks a text, and returns what is wrong with it. */
  readonly check?: (text: string) => string | false
}

const of = (...types: Type[]): Shape => ({ types })
const map = (keys: Keys, ...required: string[]): Shape => ({ types: ['mapping'], keys, required })
const list = (items: Shape): Shape => ({ types: ['list'], items })
const set = (items: Shape): Shape => ({ ...list(items), isUnique: true })
const either = (a: Shape, b: Shape): Shape => ({ ...a, ...b, types: [...a.types, ...b.types] })
const all = (shape: Shape, names: string): Keys =>
  Object.fromEntries(names.split(', ').map(name => [name, shape]))

const [any, text, integer, number, flag] = [of(), of('string'), of('integer'), of('number'), of('boolean')]
const duration: Shape = { ...text, check: value => !isDuration(value) && "Does not match format 'duration'" }
const words = either(text, list(text))
const pairs = either(map({ '*': of('string', 'number', 'null') }), set(text))
const options = map({ '*': of('string', 'number') })
const orNull = (shape: Shape): Shape => either(shape, of('null'))
const fileReferences = list(
  either(text, map({ ...all(text, 'source, target, uid, gid'), mode: number, '*': any })),
)
const update = map({
  parallelism: integer,
  ...all(duration, 'delay, monitor'),
  failure_action: text,
  max_failure_ratio: number,
  'order 3.4+': {
    ...text,
    check: value =>
      !/^(start|stop)-first$/.test(value) && 'must be one of the following: "start-first", "stop-first"',
  },
})

const deploy = map({
  ...all(text, 'mode, endpoint_mode 3.2+'),
  replicas: integer,
  labels: pairs,
  ...all(update, 'update_config, rollback_config 3.7+'),
  resources: map({
    limits: map({ cpus: text, memory: text, 'pids 3.9+': integer }),
    reservations: map({
      ...all(text, 'cpus, memory'),
      'generic_resources 3.5+': list(map({ discrete_resource_spec: map({ kind: text, value: number }) })),
    }),
  }),
  restart_policy: map({ condition: text, ...all(duration, 'delay, window'), max_attempts: integer }),
  placement: map({
    constraints: list(text),
    'preferences 3.3+': list(map({ spread: text })),
    'max_replicas_per_node 3.8+': integer,
  }),
})

const longPort = map({ ...all(text, 'mode, protocol'), ...all(integer, 'target, published') })
const longVolume = map(
  {
    ...all(text, 'type, source, target, consistency'),
    read_only: flag,
    bind: map({ propagation: text, '*': any }),
    volume: map({ nocopy: flag, '*': any }),
    'tmpfs 3.6+': map({ size: integer, '*': any }),
  },
  'type',
)
const attachment = map({
  aliases: set(text),
  'driver_opts 3.13+': options,
  ...all(text, 'ipv4_address, ipv6_address'),
})
const buildKeys = {
  ...all(text, 'context, dockerfile, network 3.4+, target 3.4+'),
  ...all(pairs, 'args, labels 3.3+, extra_hosts 3.9+'),
  'cache_from 3.2+': set(text),
  'shm_size 3.5+': of('integer', 'string'),
  '* 3.11+': any,
}

const service = (minor: number): Shape =>
  map({
    ...all(text, 'image, hostname, user, working_dir, stop_signal, restart, isolation 3.5+, container_name'),
    ...all(text, 'cgroupns_mode 3.9+, cgroup_parent, ipc, userns_mode'),
    ...all(text, 'domainname, mac_address, network_mode'),
    ...all(flag, 'init 3.7+, privileged, read_only, stdin_open, tty'),
    ...all(set(text), 'cap_add, cap_drop, depends_on, devices, external_links, links, security_opt'),
    ...all(either(text, set(text)), 'dns, dns_search, env_file, tmpfs'),
    ...all(words, 'command, entrypoint'),
    ...all(pairs, 'environment, extra_hosts, labels, sysctls'),
    ...all(fileReferences, 'secrets 3.1+, configs 3.3+'),
    build: either(text, map(buildKeys)),
    'credential_spec 3.3+': map(all(text, 'config 3.8+, file, registry')),
    deploy: orNull(deploy),
    expose: set(of('string', 'number')),
    healthcheck: map({
      disable: flag,
      test: words,
      retries: number,
      ...all(duration, 'interval, timeout, start_period 3.4+, start_interval 3.12+'),
    }),
    logging: map({ driver: text, options: map({ '*': of('string', 'number', 'null') }) }),
    networks: either(set(text), map({ '*': orNull(attachment) })),
    'oom_score_adj 3.13+': integer,
    pid: orNull(text),
    ports: set(minor < 2 ? of('string', 'number') : either(of('number', 'string'), longPort)),
    shm_size: of('number', 'string'),
    stop_grace_period: duration,
    ulimits: map({ '*': either(integer, map({ soft: integer, hard: integer }, 'soft', 'hard')) }),
    volumes: minor < 2 ? set(text) : list(either(text, longVolume)),
    'x- 3.7+': any,
  })

const shared = { external: either(flag, map({ name: text })), labels: pairs, 'x- 3.7+': any }
const network = map({
  ...shared,
  ...all(text, 'name 3.5+, driver'),
  ...all(flag, 'internal, attachable 3.2+'),
  driver_opts: options,
  ipam: map({ driver: text, config: list(map({ subnet: text })) }),
})
const volume = map({ ...shared, ...all(text, 'name 3.4+, driver'), driver_opts: options })
const config = { ...shared, ...all(text, 'name 3.5+, file, template_driver 3.8+') }

/** Lists what Docker refuses in a file of version 3.`minor`. */
export function checkSchema(file: unknown, minor: number): Refusal[] {
  const keysWithMinimumVersions = map({
    version: text,
    services: map({ '*': service(minor) }),
    networks: map({ '*': orNull(network) }),
    volumes: map({ '*': orNull(volume) }),
    'secrets 3.1+': map({ '*': map({ ...config, 'driver 3.8+': text, 'driver_opts 3.8+': options }) }),
    'configs 3.3+': map({ '*': map(config) }),
    'x- 3.4+': any,
  })
  return check(file, keysWithMinimumVersions, [], minor)
}

function check(value: unknown, shape: Shape, path: Path, minor: number): Refusal[] {
  const problem = (reason: string, at = path) => [new Refusal(`${path.join('.') || '(root)'} ${reason}`, at)]
  const { types, keys = {}, items = any } = shape
  if (types.length === 0) return []
  if (!types.some(type => hasType(value, type)))
    return problem(`must be a ${types.join(', ').replace(/, (\w+)$/, ' or $1')}`)
  const reason = typeof value === 'string' && shape.check?.(value)
  if (typeof reason === 'string') return problem(reason)
  if (Array.isArray(value)) {
    const texts = shape.isUnique === true ? value.map(item => JSON.stringify(item)) : []
    const again = texts.findIndex((item, index) => texts.indexOf(item) < index)
    const first = texts.indexOf(texts[again] ?? '')
    if (again >= 0) return problem(`array items[${first},${again}] must be unique`, [...path, again])
    return value.flatMap((item, index) => check(item, items, [...path, index], minor))
  }
  if (!isObject(value)) return []
  const missing = shape.required?.find(key => !(key in value))
  if (missing !== undefined) return problem(`${missing} is required`)
  return Object.entries(value).flatMap(([key, member]) => {
    const names = [key, ...(key.startsWith('x-') ? ['x-'] : []), '*']
    const known = Object.keys(keys).find(one => names.includes(one.split(' ')[0] ?? '')) ?? ''
    const memberShape = getOwn(keys, known)
    const since = Number(/ 3\.(\d+)\+$/.exec(known)?.[1] ?? 0)
    const isBadName = path.length === 1 && !/^[\w.-]+$/.test(key)
    if (memberShape !== undefined && since <= minor && !isBadName)
      return check(member, memberShape, [...path, key], minor)
    const hint = since > minor ? ` (it needs version 3.${since})` : ''
    return problem(`Additional property ${key} is not allowed${hint}`, [...path, key])
  })
}

function hasType(value: unknown, type: Type): boolean {
  if (type === 'integer') return Number.isInteger(value)
  if (type === 'mapping') return isObject(value)
  if (type === 'list') return Array.isArray(value)
  return type === 'null' ? value === null : typeof value === type
}
