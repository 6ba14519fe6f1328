// Reads a stack's Compose files as `docker stack deploy` does, to tell beforehand what it will do or why it will refuse.
import { isObject } from '../../../plan/check.ts'
import { getOwn } from '../../../plan/collections.ts'
import { convertService, type Declared, findDeclared, type Scope, type Section, SECTIONS } from './convert.ts'
import { interpolate, type Lookup } from './interpolate.ts'
import { type ApiNetwork, convertNetwork } from './network.ts'
import { parseComposeYaml, type ParsedYaml } from './parseYaml.ts'
import { type Path, Refusal, refuse, within } from './refusal.ts'
import { checkSchema } from './schema.ts'
import {
  expandService,
  mergeServices,
  type Service,
  type ExpansionContext,
  toTexts,
  type WrittenService,
} from './service.ts'
import type { ServiceSpec, Texts } from './spec.ts'
import { namesOneAddress } from './shortSyntax.ts'

export interface StackSource extends ExpansionContext {
  readonly name: string
  readonly files: readonly { readonly path: string; readonly text: string }[]
  /**
   * The version of the Docker CLI, such as '26.1.5'. If it is not given, a file is valid if Docker 27 or Docker 28 accepts it.
   */
  readonly client?: string
}

interface Place {
  readonly file: string
  readonly line: number
}

export interface ComposeProblem extends Place {
  readonly message: string
}

/** A secret, config or network. `key` is its name in the Compose file, and `name` is its name in the swarm. */
export interface StackObject extends Place {
  readonly key: string
  readonly name: string
  readonly external: boolean
  /** The path of the file with the secret's or config's content, as written in the Compose file. */
  readonly source?: string
  readonly labels: Texts
  readonly driver?: string
  readonly templateDriver?: string
}

export interface StackService extends Place {
  /** The service's name in the Compose file, without the stack prefix: `web`, not `shop_web`. */
  readonly name: string
  readonly spec: ServiceSpec
  /** The variables that the service's definition uses. */
  readonly variables: readonly string[]
  /** The position of the service's `image` value: the Compose file, and the character offsets in that file. */
  readonly imageAt: { readonly file: string; readonly start: number; readonly end: number }
}

export interface Stack {
  /** The `version` key of the Compose files. Docker requires the same version in all files of a stack. */
  readonly version?: string
  /** The Docker CLI version for which the files were parsed, as a number such as 29.03 for 29.3. */
  readonly client: number
  readonly services: readonly StackService[]
  readonly volumes: readonly StackObject[]
  readonly secrets: readonly StackObject[]
  readonly configs: readonly StackObject[]
  /** The networks that at least one service uses. */
  readonly networks: readonly (StackObject & { readonly wanted: ApiNetwork })[]
  /** The keys that have no effect in a swarm. */
  readonly ignored: readonly ComposeProblem[]
  /**
   * Ports that the Compose file binds to one IP address, such as `127.0.0.1:80:80`.
   * A swarm publishes them on all addresses anyway.
   */
  readonly exposedPorts: readonly ComposeProblem[]
  /** Variables without a value or a default, which Docker silently replaces with nothing. */
  readonly unsetVariables: readonly string[]
}

type Reading = { readonly stack: Stack } | { readonly problems: readonly ComposeProblem[] }
type ComposeFile = Partial<Pick<Scope, Section>> & {
  readonly services?: { readonly [name: string]: WrittenService }
}

const IGNORED = new Set(
  `build cgroupns_mode cgroup_parent container_name depends_on devices domainname expose external_links ipc links
   mac_address network_mode pid privileged security_opt shm_size tmpfs userns_mode`.split(/\s+/),
)
/** Compose keys that older Docker CLIs ignore, each with the first CLI version that supports it. */
const IGNORED_BEFORE: { readonly [key: string]: number } = {
  sysctls: 19,
  cap_add: 20,
  cap_drop: 20,
  ulimits: 20,
}
/** Pairs of a Docker CLI version and the newest Compose format that it reads. For example, Docker 27 reads format 3.13. */
const NEWEST_FORMATS = [
  [27, 13],
  [25, 12],
  [24, 11],
  [23, 10],
  [20, 9],
  [19, 8],
] as const
const FORBIDDEN: { readonly [key: string]: string } = {
  extends: 'Support for `extends` is not implemented yet',
  volume_driver: 'Set the driver in the top-level `volumes`',
  volumes_from: 'Define the volume in the top-level `volumes`, and name it in each service',
  ...Object.fromEntries(
    ['cpu_quota', 'cpu_shares', 'cpuset', 'mem_limit', 'memswap_limit'].map(key => [
      key,
      'Set resource limits using deploy.resources',
    ]),
  ),
}

/** Returns a client's version as a number: 20.1 for 20.10, and 29.03 for 29.3. */
export function toClientNumber(version: string): number {
  const [major = 0, minor = 0] = version.match(/\d+/g)?.map(Number) ?? []
  return major + minor / 100
}

export function readStack(source: StackSource): Reading {
  if (source.client) return readAsClient(source, toClientNumber(source.client))
  const [defaultDockerCli, fallbackDockerCli] = [28, 27]
  const reading = readAsClient(source, defaultDockerCli)
  if ('stack' in reading) return reading
  const fallbackReading = readAsClient(source, fallbackDockerCli)
  return 'stack' in fallbackReading ? fallbackReading : reading
}

function readAsClient(source: StackSource, client: number): Reading {
  const parsed: (ParsedYaml & { readonly path: string })[] = []
  const [services, unset] = [new Map<string, Service>(), new Set<string>()]
  const scope: Scope = { stack: source.name, client, networks: {}, volumes: {}, secrets: {}, configs: {} }
  const ignored: ComposeProblem[] = []
  const exposedPorts: ComposeProblem[] = []
  const isIgnored = (key: string): boolean => IGNORED.has(key) || client < (getOwn(IGNORED_BEFORE, key) ?? 0)
  const variablesByService = new Map<unknown, Set<string>>()
  const lookup: Lookup = (name, hasDefault, [section, service]) => {
    if (section === 'services') variablesByService.getOrInsertComputed(service, () => new Set()).add(name)
    if (!hasDefault && !Object.hasOwn(source.variables, name)) unset.add(name)
    return getOwn(source.variables, name)
  }
  /** Returns the file and line in which a key is first defined. If no file has the key, falls back to its parent key. */
  const locate = (path: Path, files = parsed): Place => {
    const file = files.find(({ value }) => getAt(value, path) !== undefined)
    if (file === undefined) return locate(path.slice(0, -1), files)
    return { file: file.path, line: file.findKey(path).line }
  }
  let reading: string | undefined
  const toProblem = ({ message, at }: Refusal): ComposeProblem => ({
    ...(typeof at === 'number'
      ? { file: reading ?? '', line: at }
      : locate(at, reading === undefined ? parsed : parsed.slice(-1))),
    message,
  })

  try {
    for (const { path, text } of source.files) {
      reading = path
      const yaml = parseComposeYaml(text, client)
      parsed.push({ ...yaml, path })
      const keys = listServiceKeys(yaml.value)
      const minor = checkVersion(yaml.value['version'], parsed[0]?.value['version'], client, keys)
      const file = interpolate(yaml.value, lookup) as ComposeFile
      const refusals = checkSchema(file, minor)
      if (refusals.length > 0) return { problems: refusals.map(toProblem) }
      for (const [name, written] of Object.entries(file.services ?? {})) {
        const used = Object.fromEntries(Object.entries(written).filter(([key]) => !isIgnored(key)))
        const service = within(['services', name], () => expandService(used, source))
        for (const port of [getAt(written, ['ports'])].flat().filter(namesOneAddress)) {
          const message = `service ${name} would publish ${port} on every address of the nodes`
          exposedPorts.push(toProblem(new Refusal(message, ['services', name, 'ports'])))
        }
        const earlier = services.get(name)
        services.set(name, earlier === undefined ? service : mergeServices(earlier, service, client))
      }
      for (const section of SECTIONS) {
        for (const [key, declared] of Object.entries(file[section] ?? {}))
          within([section, key], () => checkDeclared(section, key, declared ?? {}))
        scope[section] = { ...scope[section], ...file[section] }
      }
      for (const [name, key] of keys.filter(([, key]) => isIgnored(key)))
        ignored.push(
          toProblem(new Refusal(`a swarm ignores ${key} of service ${name}`, ['services', name, key])),
        )
    }
    reading = undefined

    const listObjects = (section: Section, keys = Object.keys(scope[section])): StackObject[] =>
      [...new Set(keys)].sort().map(key => {
        const declared = findDeclared(scope, section, key)
        const { name, external = false, file, labels, driver, template_driver } = declared
        return {
          key,
          name,
          external: external !== false,
          labels: toTexts(labels),
          ...(file !== undefined && external === false && { source: file }),
          ...(driver !== undefined && { driver }),
          ...(template_driver !== undefined && { templateDriver: template_driver }),
          ...locate([section, key]),
        }
      })
    const converted = [...services.keys()].sort().map(name => {
      const spec = within(['services', name], () =>
        convertService(name, services.get(name) as Service, scope),
      )
      const image = ['services', name, 'image']
      const last = parsed.findLast(({ value }) => getAt(value, image))
      const { start = 0, end = 0 } = last?.findKey(image) ?? {}
      const variables = [...(variablesByService.get(name) ?? [])]
      const imageAt = { file: last?.path ?? '', start, end }
      return { name, spec, variables, imageAt, ...locate(['services', name]) }
    })
    const usedNetworks = [...services.values()]
      .map(({ networks }) => Object.keys(networks))
      .flatMap(keys => (keys.length > 0 ? keys : 'default'))
    const version = parsed[0]?.value['version']
    return {
      stack: {
        ...(typeof version === 'string' && { version }),
        client,
        services: converted,
        volumes: listObjects('volumes'),
        secrets: listObjects('secrets'),
        configs: listObjects('configs'),
        networks: listObjects('networks', usedNetworks).map(network => ({
          ...network,
          wanted: convertNetwork(findDeclared(scope, 'networks', network.key), source.name),
        })),
        ignored,
        exposedPorts,
        unsetVariables: [...unset].sort(),
      },
    }
  } catch (error) {
    if (error instanceof Refusal) return { problems: [toProblem(error)] }
    throw error
  }
}

function getAt(value: unknown, path: Path): unknown {
  return path.reduce((inner, key) => (inner as { [key: string]: unknown } | null | undefined)?.[key], value)
}

function listServiceKeys({ services }: ParsedYaml['value']): (readonly [service: string, key: string])[] {
  return Object.entries(isObject(services) ? services : {}).flatMap(([name, service]) =>
    Object.keys(isObject(service) ? service : {}).map(key => [name, key] as const),
  )
}

/**
 * Validates a Compose file's `version`, and rejects keys that format 3 no longer supports. Returns the minor version.
 * The checks run in the same order as Docker's.
 */
function checkVersion(
  written: unknown,
  first: unknown,
  client: number,
  keys: ReturnType<typeof listServiceKeys>,
): number {
  const newest = NEWEST_FORMATS.find(([since]) => client >= since)?.[1] ?? 7
  const [version = '', expected = ''] = [written, first].map(one => {
    if (one === undefined) return client >= 23 ? `3.${newest}` : '1.0'
    const text = typeof one === 'string' ? one : JSON.stringify(one)
    return text === '3' ? `3.${client >= 23 ? newest : 0}` : text
  })
  if (version !== expected)
    refuse(`version mismatched between two composefiles : ${expected} and ${version}`, ['version'])
  for (const [name, key] of keys) {
    const help = getOwn(FORBIDDEN, key)
    if (help) refuse(`Compose file contains unsupported options: ${key}: ${help}`, ['services', name, key])
  }
  const minor = Number(/^3\.([1-9]?\d)$/.exec(version)?.[1])
  const hint = written === undefined ? ` (Docker before 23 needs a line such as version: '3.${newest}')` : ''
  return minor <= newest ? minor : refuse(`unsupported Compose file version: ${version}${hint}`, ['version'])
}

function checkDeclared(section: Section, key: string, declared: Declared): void {
  const [kind, { external = false, name, driver, file }] = [section.slice(0, -1), declared]
  if (typeof external === 'object' && external.name && name)
    refuse(`${kind} ${key}: ${kind}.external.name and ${kind}.name conflict; only use ${kind}.name`)
  if (section === 'secrets' && external === false && driver && file)
    refuse(`secret ${key}: secret.driver and secret.file conflict; only use secret.driver`)
  const conflict = (['driver', 'driver_opts', 'labels'] as const).find(
    one => Object.keys(declared[one] ?? {}).length > 0,
  )
  if (section === 'volumes' && external !== false && conflict !== undefined)
    refuse(`conflicting parameters "external" and "${conflict}" specified for volume "${key}"`, [conflict])
}
