import { scriptCommand } from '../../os/scriptCall.ts'
import { getProperty, parseJson, requireStringArg, stringOrEmpty } from '../../os/text.ts'
import { getOwn } from '../../plan/collections.ts'
import type { Exit } from '../../plan/exit.ts'
import { type Fact, factQuery, type TypedQuery } from '../../plan/fact.ts'
import type { Check, HostName, Json, Value } from '../../plan/step.ts'
import type { StackSpec } from '../../playbook/stacks.ts'
import type { Topology } from '../../playbook/topology.ts'
import { isNotSwarmManager } from '../dockerMessages.ts'
import {
  changeContainer,
  changeReplicas,
  type ComparableService,
  markValue,
  hashVolumeDrivers,
  toComparableService,
} from './comparable.ts'
import { type ApiNetwork, type NetworkSettings, readNetworkSettings } from './compose/network.ts'
import { compareValues } from './compose/service.ts'
import { PIN, type ServiceSpec, STACK_LABEL, type Texts } from './compose/spec.ts'
import {
  internAsParseCacheKey,
  formatPlaceholder,
  identifyObject,
  isExactFile,
  nameConfigByContent,
  readDeclaredStack,
  splitAtPlaceholders,
} from './declared.ts'
import { findPin, listTemporaryConstraints } from './pin.ts'
import { ownedScript, servicesScript } from './scripts.ts'
import { imitateServicesScript } from './shortcuts.ts'

export type LiveStack = Json & {
  /**
   * The deployed services. Up-to-date secrets are named without their version suffix (such as `_v2`), as in the desired specs.
   */
  readonly services: { readonly [name: string]: ComparableService }
  /** Deployed services that are not in the Compose files. */
  readonly extra: readonly string[]
  /** Secrets and configs that are missing or have outdated content, as `secret NAME` or `config NAME`. */
  readonly missing: readonly string[]
  /** Secrets and configs that runbook has created, but that the stack no longer needs, as `secret NAME` or `config NAME`. */
  readonly old: readonly string[]
  /** The outdated secrets and configs that no service of the stack uses any more. */
  readonly unused: readonly string[]
  /**
   * Existing configs from `docker stack deploy` that can be reused, because they have the desired content.
   * Maps the name that runbook would have chosen to the existing name.
   */
  readonly adoptedConfigs?: Texts
  readonly pins?: { readonly [service: string]: { readonly constraint: string } | null }
  /** The settings of the stack's own networks, as they exist in the swarm. */
  readonly networks?: { readonly [name: string]: NetworkSettings }
  /** For each named volume that the services mount, a hash of its driver and driver options. */
  readonly volumes?: Texts
}

type ServicesArgs = {
  readonly stack: string
  readonly services: readonly string[]
  /**
   * The secrets that the stack should have.
   * Without `--only`, the first secret just records that this playbook deployed the stack.
   */
  readonly secrets: readonly { readonly id: string; readonly name: string; readonly content: Value }[]
  readonly configs: readonly string[]
  /** The hashes of all values in the desired specs, separated by spaces. */
  readonly marks: string
  readonly variables: StackSpec['secretVariables']
  /** The desired environment entries that contain a secret variable, such as `DB_PASSWORD=‹secret:password›`. */
  readonly templates: readonly string[]
  /** True if the values of the secrets are not available. Whatever value is deployed then counts as correct. */
  readonly lacksSecrets?: true
  /** For each autoscaled service, the replica count to report in place of the actual count. */
  readonly replicas?: { readonly [name: string]: number }
  /** If set, the `old` list in the result includes only these secrets and configs. */
  readonly among?: readonly string[]
}

export function toVariablesEnv(variables: { readonly [name: string]: Value }): { [name: string]: Value } {
  return Object.fromEntries(Object.entries(variables).map(([name, value]) => [`RUNBOOK_VAR_${name}`, value]))
}

/** Parses the Engine API's answers, one in each line. Returns null on a host that is no manager. */
export function parseApiLines(exit: Exit, count: number): readonly (readonly Json[])[] | null | undefined {
  const lines = exit.stdout.split('\n', count).map(parseJson)
  const stderr = `${exit.stderr}${stringOrEmpty(getProperty(lines[0], 'message'))}`
  if (isNotSwarmManager({ ...exit, stderr })) return null
  const isWhole = exit.code === 0 && lines.length === count && lines.every(Array.isArray)
  return isWhole ? (lines as (readonly Json[])[]) : undefined
}

export const servicesFact: Fact<LiveStack> = {
  name: 'stack.services',
  subject: args => `the services of stack ${requireStringArg(args, 'stack')}`,
  about:
    "A stack's services, secrets and configs, compared with the playbook, args {stack} and the desired state. Returns null if the host is not a manager, or {services: {name: {spec, fingerprint, digest}}, extra, missing, old, unused, adoptedConfigs, pins, networks, volumes}. Possible passwords in a spec are masked. extra: services that are not in the playbook. missing: secrets and configs that must be created. old: secrets and configs that are no longer wanted, limited by the arg `among`. unused: old secrets and configs that no service uses. pins: for each service, null or the {constraint} by which runbook pins it to a node. isAmidOutage: true if a service has a temporary constraint for a node's outage.",
  scope: 'cluster',
  isSettled: answer => answer !== null,
  probe(args) {
    const { stack, secrets, configs, variables, lacksSecrets } = args as ServicesArgs
    const comparable = lacksSecrets ? [] : secrets
    const lines = comparable.map(
      ({ id, name, content }) => `${id} ${name} ${isExactFile(content) ? 'x' : ''}`,
    )
    return {
      ...scriptCommand(servicesScript, 'runbook-stack-services', [stack, ...Object.keys(variables)]),
      env: {
        ...Object.fromEntries(secrets.map(({ id, content }) => [`SECRET_${id}`, content])),
        ...toVariablesEnv(variables),
        WANTED_SECRETS: lines.join('\n'),
        WANTED_CONFIGS: configs.join('\n'),
      },
      shortcut: imitateServicesScript(stack, Object.keys(variables), { secrets: comparable, configs }),
    }
  },
  parse(exit, args) {
    const answers = parseApiLines(exit, 2)
    if (!answers) return answers
    return describeLiveStack(answers, exit.stdout.split('\n'), args as ServicesArgs) as unknown as LiveStack
  },
}

/**
 * Returns a map from network ID to name. The swarm's `host` and `bridge` networks are read from separate lines of the script's
 * output, because Docker's network list omits them.
 */
export function readNetworkNames(listedNetworks: readonly Json[], scriptOutput: readonly string[]): Texts {
  const [_serviceList, _networkList, hostNetwork, bridgeNetwork] = scriptOutput
  const builtInNetworks = [hostNetwork, bridgeNetwork].flatMap(json => json ?? []).map(parseJson)
  const allNetworks = [...listedNetworks, ...builtInNetworks]
  return Object.fromEntries(
    allNetworks.map(network => [getProperty(network, 'Id'), getProperty(network, 'Name')]),
  ) as Texts
}

function describeLiveStack(
  [services = [], networks = []]: readonly (readonly Json[])[],
  lines: readonly string[],
  args: ServicesArgs,
) {
  const listRows = (kind: string): string[][] =>
    lines.filter(line => line.startsWith(`${kind} `)).map(line => line.split(' ').slice(1))
  const networkNames = readNetworkNames(networks, lines)
  const secrets = listRows('secret').map(([name = '', id, verdict]) => {
    const wanted =
      verdict === 'same' || args.lacksSecrets ? args.secrets.find(secret => secret.id === id) : undefined
    return { name, id, wanted: wanted?.name }
  })
  const nameSecret = (name: string): string => {
    const managedSecret = secrets.find(secret => secret.name === name)
    if (managedSecret) return managedSecret.wanted ?? `${name} (old content)`
    return args.secrets.some(secret => secret.name === name) ? `${name} (unknown content)` : name
  }
  const configs = listRows('config').map(([name = '']) => name)
  const lackingConfigs = args.configs.filter(name => !configs.includes(name))
  const adoptedConfigs = matchExistingConfigsByContent(listRows('unmanaged'), lackingConfigs)
  const toManagedName = (name: string): string =>
    Object.keys(adoptedConfigs).find(managed => adoptedConfigs[managed] === name) ?? name
  const mark = createValueHasher(args, listRows('variable'))
  const specs = services.map(one => getProperty(one, 'Spec') as unknown as ServiceSpec)
  const getShortName = ({ Name }: ServiceSpec): string => Name.replace(`${args.stack}_`, '')
  const comparableServices = specs.map(spec => {
    const { Secrets, Configs } = spec.TaskTemplate.ContainerSpec
    const renamed = changeContainer(spec, {
      Secrets: Secrets?.map(one => ({ ...one, SecretName: nameSecret(one.SecretName) })),
      Configs: Configs?.map(one => ({ ...one, ConfigName: toManagedName(one.ConfigName) })),
    })
    const name = getShortName(spec)
    const scaled = changeReplicas(renamed, getOwn(args.replicas ?? {}, name))
    return [name, toComparableService(scaled, mark, networkNames)] as const
  })
  const old = [
    ...secrets.flatMap(({ name, id, wanted }) =>
      wanted || id === args.secrets[0]?.id ? [] : `secret ${name}`,
    ),
    ...configs.flatMap(name => (args.configs.includes(name) ? [] : `config ${name}`)),
  ]
    .filter(object => args.among?.includes(object) ?? true)
    .sort()
  const used = specs.flatMap(({ TaskTemplate: { ContainerSpec: container } }) => [
    ...(container.Secrets ?? []).map(one => `secret ${one.SecretName}`),
    ...(container.Configs ?? []).map(one => `config ${one.ConfigName}`),
  ])
  return {
    services: Object.fromEntries(comparableServices),
    extra: comparableServices.flatMap(([name]) => (args.services.includes(name) ? [] : name)).sort(),
    missing: [
      ...args.secrets.flatMap(({ name }) =>
        secrets.some(one => one.wanted === name) ? [] : `secret ${name}`,
      ),
      ...lackingConfigs.filter(name => !Object.hasOwn(adoptedConfigs, name)).map(name => `config ${name}`),
    ],
    ...(Object.keys(adoptedConfigs).length > 0 && { adoptedConfigs }),
    ...(specs.flatMap(listTemporaryConstraints).length > 0 && { isAmidOutage: true }),
    old,
    unused: old.filter(object => !used.includes(object)),
    pins: Object.fromEntries(
      specs.map(spec => {
        const host = findPin(spec)
        return [getShortName(spec), host === undefined ? null : { constraint: PIN + host }]
      }),
    ),
    networks: Object.fromEntries(
      (networks as unknown as readonly (ApiNetwork & { readonly Name: string })[])
        .filter(({ Labels }) => Labels?.[STACK_LABEL] === args.stack)
        .map(network => [network.Name, readNetworkSettings(network)]),
    ),
    volumes: hashVolumeDrivers(
      specs.toSorted((a, b) => compareValues(a.Name, b.Name)),
      mark,
    ),
  }
}

/**
 * Parses an output line that was split at spaces. It has the SHA-256 of a config's content, followed by the
 * config's spec as JSON.
 */
function parseConfigRow([contentSha256 = '', ...jsonWords]: readonly string[]) {
  const { Name: name, Labels } = JSON.parse(jsonWords.join(' ')) as { Name: string; Labels: Texts }
  const { [STACK_LABEL]: _, ...labels } = Labels
  return { name, labels, contentSha256 }
}

/**
 * Finds existing configs that can be reused, because they have the same name, labels and content as a desired config. Returns a
 * map from the desired name, which ends with a hash, to the existing name.
 */
function matchExistingConfigsByContent(rows: readonly string[][], wantedNames: readonly string[]): Texts {
  // A config can be reused whatever its template driver is, so try both drivers.
  // `docker stack deploy` would not change it either.
  const possibleTemplateDrivers = ['', 'golang']
  const existingByWantedName = rows.map(parseConfigRow).flatMap(({ name, labels, contentSha256 }) =>
    possibleTemplateDrivers
      .map(templateDriver => nameConfigByContent({ name, labels, templateDriver }, contentSha256))
      .filter(nameByContent => wantedNames.includes(nameByContent))
      .map(wantedName => [wantedName, name] as const),
  )
  return Object.fromEntries(existingByWantedName)
}

/**
 * Returns a function that hides a deployed service's values, which may be secret, but keeps them comparable with the plan.
 * An expected value becomes the same hash as in the plan. Any other value becomes the word 'other'.
 */
function createValueHasher(
  { marks, templates, lacksSecrets }: ServicesArgs,
  encodedSecrets: readonly string[][],
) {
  const dropFinalNewline = (text: string): string => text.slice(0, -1)
  const insertSecret = (text: string, [name = '', base64 = '']: readonly string[]): string =>
    text.replaceAll(formatPlaceholder(name), () => dropFinalNewline(Buffer.from(base64, 'base64').toString()))
  const expectedHashes = new Set(marks.split(' '))
  const templatesByValue = new Map<unknown, string>(
    templates.map(text => [encodedSecrets.reduce(insertSecret, text), text]),
  )
  return (value: unknown): string => {
    const template = lacksSecrets
      ? templates.find(text => fitsTemplate(value, text))
      : templatesByValue.get(value)
    const hash = markValue(template ?? value)
    return expectedHashes.has(hash) ? hash : 'other'
  }
}

/**
 * True if `value` could be `template` with its secrets filled in. Only the fixed text at the start and at the end is compared.
 */
function fitsTemplate(value: unknown, template: string): boolean {
  const [start = '', ...rest] = splitAtPlaceholders(template)
  return typeof value === 'string' && value.startsWith(start) && value.endsWith(rest.at(-1) ?? '')
}

const argsCache = new WeakMap<StackSpec, ServicesArgs>()

export function servicesQuery(topology: Topology, spec: StackSpec, manager: HostName): TypedQuery<LiveStack> {
  const args = argsCache.getOrInsertComputed(internAsParseCacheKey(spec), () => {
    const { services, secrets, configs, receipt, marks, secretVariables } = readDeclaredStack(topology, spec)
    const placeholders = Object.keys(secretVariables).map(formatPlaceholder)
    const scaled = services.filter(({ name }) => spec.keep?.replicas?.includes(name))
    return {
      stack: spec.name,
      services: services.map(({ name }) => name),
      secrets: [...(receipt ? [receipt] : []), ...secrets].map(one => ({
        id: identifyObject(one),
        name: one.name,
        content: spec.lacksSecrets ? '' : one.content,
      })),
      configs: configs.map(({ name }) => name),
      marks: marks.join(' '),
      variables: spec.lacksSecrets ? {} : secretVariables,
      ...(spec.lacksSecrets && { lacksSecrets: true as const }),
      ...(scaled.length > 0 && {
        replicas: Object.fromEntries(scaled.map(one => [one.name, one.spec.Mode.Replicated?.Replicas ?? 1])),
      }),
      templates: services
        .flatMap(service => service.spec.TaskTemplate.ContainerSpec.Env ?? [])
        .filter(entry => placeholders.some(placeholder => entry.includes(placeholder))),
    }
  })
  return factQuery(servicesFact, manager, args as Json)
}

/**
 * Returns a check that the given secrets and configs have been removed.
 * Objects that became outdated after planning, such as a rotated secret, do not fail the check.
 */
export function buildObjectsGoneCheck(services: TypedQuery<LiveStack>, among: readonly string[]): Check {
  return { ...services, args: { ...(services.args as ServicesArgs), among } as Json, is: { old: [] } }
}

export const formerStacksFact: Fact<readonly string[]> = {
  name: 'stack.former',
  about:
    'The names of the stacks that a playbook has deployed and no longer lists, args {playbook, listed}, read on a manager; null on a host that is not a manager.',
  scope: 'cluster',
  probe: args => scriptCommand(ownedScript, 'runbook-stack-owned', [requireStringArg(args, 'playbook')]),
  parse(exit, args) {
    const answers = parseApiLines(exit, 1)
    if (!answers) return answers
    const names = answers
      .flat()
      .map(secret => stringOrEmpty(['Spec', 'Labels', STACK_LABEL].reduce(getProperty, secret)))
    const listed = getProperty(args, 'listed') as readonly string[]
    return [...new Set(names)].filter(name => !listed.includes(name)).sort()
  },
}

export function formerStacksQuery({ name, stacks = [] }: Topology, manager: HostName) {
  return factQuery(formerStacksFact, manager, { playbook: name, listed: stacks.map(stack => stack.name) })
}
