// Derives the desired state of a stack from its Compose files, including the secrets and configs that runbook
// creates for the stack.
import { dirname, isAbsolute, join } from 'node:path'
import { digest } from '../../plan/canonical.ts'
import { getOwn, mapValues } from '../../plan/collections.ts'
import { EXACT_FILE } from '../../plan/exactFile.ts'
import type { Value } from '../../plan/step.ts'
import type { StackSpec } from '../../playbook/stacks.ts'
import type { Topology } from '../../playbook/topology.ts'
import { assumeClient, LATEST_CLIENT, mayHaveLaterClient } from '../docker/client.ts'
import {
  changeContainer,
  type ComparableService,
  markValue,
  hashVolumeDrivers,
  toComparableService,
} from './comparable.ts'
import { readStack, type Stack, type StackObject, type StackService } from './compose/readStack.ts'
import { refuse } from './compose/refusal.ts'
import { filterByName, type ServiceSpec, type Texts } from './compose/spec.ts'

/** A secret or config that runbook creates itself. If `docker stack deploy` created it, its content could never be changed. */
export interface ManagedObject extends Pick<StackObject, 'key' | 'name' | 'labels' | 'templateDriver'> {
  readonly content: Value
}

type ObjectSettings = Pick<ManagedObject, 'name' | 'labels' | 'templateDriver'>

/** The desired state of a stack. With `--only`, it is limited to the selected services. */
export interface DeclaredStack {
  readonly version: string | undefined
  readonly client: number
  /** The services that `--only` leaves out of the Compose files, together with the secrets and configs that are then unused. */
  readonly omitted: { readonly [section: string]: readonly string[] }
  /** The non-secret variables. Variables are left out if all the services that use them are excluded by `--only`. */
  readonly variables: Texts
  readonly secretVariables: StackSpec['secretVariables']
  /**
   * The desired service specs. Secret names still lack their version suffix (such as `_v2`), and image tags
   * are not yet resolved to digests.
   */
  readonly services: readonly (StackService & { readonly comparable: ComparableService })[]
  /** The networks that the stack creates. */
  readonly networks: Stack['networks']
  /** For each named volume, a hash of its driver and driver options. */
  readonly volumes: Texts
  /** All hashes that stand in for values in the services' `comparable` specs and in `volumes`. */
  readonly marks: readonly string[]
  readonly secrets: readonly ManagedObject[]
  /** The configs to create. Each config's name ends with a hash of its content. */
  readonly configs: readonly ManagedObject[]
  /**
   * The networks, secrets and configs that must already exist in the swarm, such as `network proxy`.
   * Objects that an earlier stack in the playbook creates are not listed.
   */
  readonly external: readonly string[]
  /**
   * A swarm secret that serves only as a record: it says that this playbook deployed the stack, and with which registry logins.
   * Undefined if `--only` selects a part of the stack.
   */
  readonly receipt: ManagedObject | undefined
}

/**
 * A swarm allows 64 characters in the name of a secret or config. Leave room for the version number or hash that runbook appends.
 */
const MAX_NAME_LENGTH = 54

export function getStackFolder(stack: string): string {
  return `/var/lib/runbook/stacks/${stack}`
}

/** Returns the folder on the manager from which Docker's client reads the Compose files. */
export function getComposeFolder(stack: string): string {
  return `${getStackFolder(stack)}/files`
}

/** Returns the placeholder that replaces the value of a secret variable when the Compose files are parsed. */
export function formatPlaceholder(variable: string): string {
  return `‹secret:${variable}›`
}

export const splitAtPlaceholders = (text: string): readonly string[] => text.split(/‹secret:\w+›/)

const internedSpecsByFiles = new WeakMap<StackSpec['files'], Map<string, StackSpec>>()
const internedByCopy = new WeakMap<StackSpec, StackSpec>()

/**
 * Parsed Compose files are cached with the `StackSpec` object as the key, but planning makes many copies of that object. This
 * returns one shared object for all equivalent copies, so that they hit the cache.
 */
export function internAsParseCacheKey(spec: StackSpec): StackSpec {
  return internedByCopy.getOrInsertComputed(spec, () => {
    const irrelevantToParsing = { pins: undefined, keepsReleasedValues: undefined, release: undefined }
    const { files, ...settings } = { ...spec, ...irrelevantToParsing }
    const internedBySettings = internedSpecsByFiles.getOrInsertComputed(files, () => new Map())
    return internedBySettings.getOrInsertComputed(JSON.stringify(settings), () => spec)
  })
}

const variantsBySpec = new WeakMap<StackSpec, Map<string, StackSpec>>()

/**
 * Creates a modified `StackSpec` once per `key`, and returns the same object afterwards. This matters because parsed Compose
 * files are cached by object identity.
 */
export function internSpecVariant(spec: StackSpec, key: string, create: () => StackSpec): StackSpec {
  const variants = variantsBySpec.getOrInsertComputed(spec, () => new Map())
  return variants.getOrInsertComputed(key, create)
}

const readingsBySpec = new WeakMap<StackSpec, ReturnType<typeof readStack>>()

/**
 * Parses the Compose files by the rules of the Docker CLI on the manager. If the CLI's version is unknown, the engine's version
 * is tried first, and then the latest version.
 */
export function readComposeFiles({ docker }: Topology, spec: StackSpec): ReturnType<typeof readStack> {
  const readAsClient = (client: string) =>
    readStack({
      name: spec.name,
      files: spec.files,
      variables: {
        ...spec.variables,
        ...mapValues(spec.secretVariables, (_, key) => formatPlaceholder(key)),
      },
      readFile(path) {
        const file = getOwn(spec.namedFiles, path)
        return file && ('text' in file ? file.text : refuse(`env_file: ${file.unusable}`))
      },
      directory: getComposeFolder(spec.name),
      client,
    })
  return readingsBySpec.getOrInsertComputed(internAsParseCacheKey(spec), () => {
    const reading = readAsClient(spec.client ?? assumeClient(docker))
    if ('stack' in reading || spec.client !== undefined || !mayHaveLaterClient(docker)) return reading
    const latestReading = readAsClient(LATEST_CLIENT)
    return 'stack' in latestReading ? latestReading : reading
  })
}

export function findValidStack(topology: Topology, spec: StackSpec): Stack | undefined {
  const reading = readComposeFiles(topology, spec)
  return 'stack' in reading ? reading.stack : undefined
}

export function findNamedFile({ namedFiles }: StackSpec, path: string | undefined) {
  const named = getOwn(namedFiles, path ?? '')
  return named && 'text' in named ? named : undefined
}

const stacksBySpec = new WeakMap<StackSpec, DeclaredStack>()

/** @throws if the Compose files are invalid. Playbook validation normally reports that before this function is called. */
export function readDeclaredStack(topology: Topology, spec: StackSpec): DeclaredStack {
  return stacksBySpec.getOrInsertComputed(internAsParseCacheKey(spec), () => {
    const wholeStack = findValidStack(topology, spec)
    if (!wholeStack) throw new Error(`the Compose files of stack ${spec.name} are not valid`)
    const { stack, ...selection } = selectServices(spec, wholeStack)
    const { version, client, services, secrets, networks } = stack
    const configs = listManagedConfigs(spec, stack)
    const marks = new Set<string>()
    const mark = (value: unknown): string => {
      marks.add(markValue(value))
      return markValue(value)
    }
    return {
      ...selection,
      version,
      client,
      services: services.map(service => {
        const renamed = renameConfigs(service.spec, configs)
        return { ...service, spec: renamed, comparable: toComparableService(renamed, mark) }
      }),
      networks: networks.filter(({ external }) => !external),
      volumes: hashVolumeDrivers(
        services.map(service => service.spec),
        mark,
      ),
      marks: [...marks].sort(),
      secrets: secrets.flatMap(secret => {
        const content = getOwn(spec.secrets, secret.key) ?? referToFile(spec, secret.source)
        return content ? toManagedObject(secret, content) : []
      }),
      configs: [...configs.values()],
      external: listExternalObjects(topology, spec, stack),
      receipt: spec.selected ? undefined : buildUnusedSecretRecordingLogins(spec),
    }
  })
}

/**
 * Lists the playbook secrets, such as `env:DB_PASSWORD`, that a stack's containers can read from files or from their environment.
 */
export function listStackSecrets(topology: Topology, spec: StackSpec): readonly string[] {
  const contents = readDeclaredStack(topology, spec).secrets.map(({ content }) => content)
  const values = [...contents, ...Object.values(spec.secretVariables)]
  return values.filter(value => typeof value === 'object' && 'secret' in value).map(({ secret }) => secret)
}

function buildUnusedSecretRecordingLogins(stack: StackSpec): ManagedObject {
  const notInComposeFiles = ''
  const registryLogins = { join: ['logins\n', listLogins(stack)] }
  return { key: notInComposeFiles, name: `${stack.name}_runbook`, labels: {}, content: registryLogins }
}

/** Lists the secret names, config names and environment entries of the given services. */
function listUsedObjects(services: Stack['services']) {
  const containers = services.map(({ spec }) => spec.TaskTemplate.ContainerSpec)
  return {
    secrets: containers.flatMap(({ Secrets = [] }) => Secrets.map(secret => secret.SecretName)),
    configs: containers.flatMap(({ Configs = [] }) => Configs.map(config => config.ConfigName)),
    environment: containers.flatMap(({ Env = [] }) => Env),
  }
}

/** Removes everything from a stack that the services selected by `--only` do not need, including unused variables. */
function selectServices({ selected, variables, secretVariables }: StackSpec, wholeStack: Stack) {
  if (selected === undefined) return { stack: wholeStack, omitted: {}, variables, secretVariables }
  const services = wholeStack.services.filter(({ name }) => selected.includes(name))
  const used = listUsedObjects(services)
  const secrets = wholeStack.secrets.filter(({ name }) => used.secrets.includes(name))
  const configs = wholeStack.configs.filter(({ name }) => used.configs.includes(name))
  const isUsedBy = (users: Stack['services'], variable: string): boolean =>
    users.some(service => service.variables.includes(variable))
  return {
    stack: { ...wholeStack, services, secrets, configs },
    omitted: {
      services: wholeStack.services.filter(service => !services.includes(service)).map(({ name }) => name),
      secrets: wholeStack.secrets.filter(secret => !secrets.includes(secret)).map(({ key }) => key),
      configs: wholeStack.configs.filter(config => !configs.includes(config)).map(({ key }) => key),
    },
    // Drop only the variables of unselected services. A variable that no service uses may be needed elsewhere, as in `networks`.
    variables: filterByName(
      variables,
      name => isUsedBy(services, name) || !isUsedBy(wholeStack.services, name),
    ),
    secretVariables: filterByName(secretVariables, name =>
      used.environment.some(entry => entry.includes(formatPlaceholder(name))),
    ),
  }
}

export const BUILT_IN_NETWORKS = ['host', 'bridge', 'none']

function listNetworksOfEarlierStacks(topology: Topology, spec: StackSpec): readonly string[] {
  const { stacks = [] } = topology
  const position = stacks.findIndex(({ name }) => name === spec.name)
  return stacks.slice(0, position).flatMap(earlierStack => {
    const networks = findValidStack(topology, earlierStack)?.networks ?? []
    return networks.filter(({ external }) => !external).map(({ name }) => name)
  })
}

function listExternalObjects(topology: Topology, spec: StackSpec, stack: Stack): readonly string[] {
  const providedNetworks = [...BUILT_IN_NETWORKS, ...listNetworksOfEarlierStacks(topology, spec)]
  const used = listUsedObjects(stack.services)
  const networks = stack.networks.filter(({ name }) => !providedNetworks.includes(name))
  const secrets = stack.secrets.filter(
    ({ key, name }) => used.secrets.includes(name) && !getOwn(spec.secrets, key),
  )
  const configs = stack.configs.filter(({ name }) => used.configs.includes(name))
  return Object.entries({ network: networks, secret: secrets, config: configs }).flatMap(([kind, objects]) =>
    objects.filter(({ external }) => external).map(({ name }) => `${kind} ${name}`),
  )
}

function toManagedObject({ key, name, labels, templateDriver }: StackObject, content: Value): ManagedObject {
  return { key, name, labels, ...(templateDriver !== undefined && { templateDriver }), content }
}

function referToFile({ files }: StackSpec, path: string | undefined): Value | undefined {
  if (path === undefined) return undefined
  return { secret: `${EXACT_FILE}${isAbsolute(path) ? path : join(dirname(files[0]?.path ?? ''), path)}` }
}

/**
 * Returns the configs that runbook creates. The map's key is the name that `docker stack deploy` would give
 * the config, without a hash.
 */
function listManagedConfigs(spec: StackSpec, { configs }: Stack): ReadonlyMap<string, ManagedObject> {
  return new Map(
    configs.flatMap(config => {
      const named = findNamedFile(spec, config.source)
      if (named === undefined) return []
      const managed = toManagedObject(config, { file: named.file, sha256: named.sha256 })
      return [[config.name, { ...managed, name: nameConfigByContent(managed, named.sha256) }]]
    }),
  )
}

export function nameConfigByContent(config: ObjectSettings, sha256: string): string {
  return `${shortenName(config.name)}_${digest([identifyObject(config), sha256]).slice(0, 8)}`
}

export function isExactFile(content: Value): boolean {
  return typeof content === 'object' && 'secret' in content && content.secret.startsWith(EXACT_FILE)
}

function renameConfigs(spec: ServiceSpec, configs: ReadonlyMap<string, ManagedObject>): ServiceSpec {
  const Configs = spec.TaskTemplate.ContainerSpec.Configs?.map(config => ({
    ...config,
    ConfigName: configs.get(config.ConfigName)?.name ?? config.ConfigName,
  }))
  return changeContainer(spec, { Configs })
}

export function shortenName(name: string): string {
  return name.slice(0, MAX_NAME_LENGTH)
}

/**
 * Returns a hash of the name and settings of a secret or config, but not of its content. All versions of a
 * secret have the same hash.
 */
export function identifyObject({ name, labels, templateDriver = '' }: ObjectSettings): string {
  return digest([name, labels, templateDriver]).slice(0, 12)
}

/** Returns one line for each login, as `REGISTRY USER:PASSWORD`. */
export function listLogins({ logins }: StackSpec): Value {
  const pieces = Object.entries(logins).flatMap(([registry, { username, password }]) => {
    const server = registry === 'docker.io' ? 'https://index.docker.io/v1/' : registry
    return [`${server} ${username}:`, password, '\n']
  })
  return { join: pieces }
}
