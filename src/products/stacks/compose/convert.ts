// Converts a Compose service to the spec that `docker stack deploy` would create. The result is used only for comparisons.
import { getOwn } from '../../../plan/collections.ts'
import { parseConstraint } from './placement.ts'
import { type Path, refuse, within } from './refusal.ts'
import {
  compareValues,
  type ComposeResources,
  type ComposeUpdate,
  type Pairs,
  type Service,
  toTexts,
} from './service.ts'
import {
  type ComposeVolume,
  normalizeImage,
  parseBytes,
  parseNanoCpus,
  toNanoseconds,
} from './shortSyntax.ts'
import { dropUnset, IMAGE_LABEL, type ServiceSpec, STACK_LABEL } from './spec.ts'

/** A top-level network, volume, secret or config in a Compose file. */
export interface Declared {
  readonly name?: string
  readonly external?: boolean | { readonly name?: string }
  readonly file?: string
  readonly driver?: string
  readonly template_driver?: string
  readonly driver_opts?: Pairs
  readonly labels?: Pairs
  readonly internal?: boolean
  readonly attachable?: boolean
  readonly ipam?: { readonly config?: readonly { readonly subnet?: string }[] }
}
export const SECTIONS = ['networks', 'volumes', 'secrets', 'configs'] as const
export type Section = (typeof SECTIONS)[number]
export type Scope = Record<Section, { readonly [key: string]: Declared | null }> & {
  readonly stack: string
  readonly client: number
}

/**
 * Looks up the top-level network, volume, secret or config that a service refers to. The result's `name` is the name in the
 * swarm, such as `shop_data`.
 */
export function findDeclared(scope: Scope, section: Section, key = ''): Declared & { readonly name: string } {
  const declared = getOwn(scope[section], key)
  if (declared === undefined && !(section === 'networks' && key === 'default'))
    refuse(`undefined ${section.slice(0, -1)} "${key}"`)
  const { name, external = false } = declared ?? {}
  const externalName = typeof external === 'object' ? external.name : undefined
  return { ...declared, name: name || externalName || (external === false ? `${scope.stack}_${key}` : key) }
}

export function convertService(name: string, service: Service, scope: Scope): ServiceSpec {
  const { deploy, logging, image = '' } = service
  const { placement = {}, resources = {} } = deploy
  const Name = `${scope.stack}_${name}`
  if (!/^[a-z\d]([\w-]*[a-z\d])?$/i.test(Name)) refuse('name must be valid as a DNS name component')
  if (Name.length > 63) refuse('name must be 63 characters or fewer')
  placement.constraints?.forEach((one, index) =>
    within(['deploy', 'placement', 'constraints', index], () => parseConstraint(one)),
  )
  return dropUnset({
    Name,
    Labels: { ...deploy.labels, [STACK_LABEL]: scope.stack, [IMAGE_LABEL]: image },
    TaskTemplate: {
      ContainerSpec: convertContainer(service, scope),
      Resources: {
        Limits: within(['deploy', 'resources', 'limits'], () => convertResources(resources.limits)),
        Reservations: within(['deploy', 'resources', 'reservations'], () =>
          convertResources(resources.reservations),
        ),
      },
      RestartPolicy: convertRestartPolicy(service),
      Placement: {
        Constraints: placement.constraints,
        Preferences: placement.preferences?.map(({ spread }) => ({ Spread: { SpreadDescriptor: spread } })),
        MaxReplicas: placement.max_replicas_per_node,
      },
      Networks: convertNetworks(name, service, scope),
      LogDriver: logging && { Name: logging.driver, Options: toTexts(logging.options) },
    },
    Mode: within(['deploy'], () => convertMode(deploy, scope.client)),
    UpdateConfig: within(['deploy', 'update_config'], () => convertUpdate(deploy.update_config)),
    RollbackConfig: within(['deploy', 'rollback_config'], () => convertUpdate(deploy.rollback_config)),
    EndpointSpec: convertEndpoint(service, scope.client),
  })
}

function convertContainer(service: Service, scope: Scope) {
  const { dns, dns_search, credential_spec: credentials, ulimits = {} } = service
  const [added, dropped] = [listCapabilities(service.cap_add), listCapabilities(service.cap_drop)]
  const Mounts = service.volumes.map((one, index) =>
    within(['volumes', index], () => convertMount(one, scope)),
  )
  refuseRepeated(['volumes'], Mounts, ({ Target = '' }) => `duplicate mount point: ${Target}`)
  const hasDns = [dns, dns_search].some(list => list && (list.length > 0 || scope.client < 29))
  const runtimeConfig = credentials?.config && findDeclared(scope, 'configs', credentials.config).name
  return {
    Image: within(['image'], () =>
      normalizeImage(service.image || refuse('image reference must be provided: no image specified')),
    ),
    Labels: { ...service.labels, [STACK_LABEL]: scope.stack },
    Command: service.entrypoint,
    Args: service.command,
    Hostname: service.hostname,
    Env: Object.entries(service.environment)
      .map(([name, value]) => (value === null ? name : `${name}=${value}`))
      .sort(),
    Dir: service.working_dir,
    User: service.user,
    Privileges: {
      CredentialSpec: Object.values(credentials ?? {}).some(Boolean)
        ? { Config: runtimeConfig, File: credentials?.file, Registry: credentials?.registry }
        : undefined,
    },
    Init: service.init,
    StopSignal: service.stop_signal,
    TTY: service.tty,
    OpenStdin: service.stdin_open,
    ReadOnly: service.read_only,
    Mounts,
    StopGracePeriod: toNanoseconds(service.stop_grace_period),
    Healthcheck: convertHealthcheck(service.healthcheck),
    Hosts: service.extra_hosts,
    DNSConfig: hasDns ? { Nameservers: dns, Search: dns_search } : undefined,
    Secrets: convertFiles('secrets', service, scope).map(({ name, File }) => ({ SecretName: name, File })),
    Configs: [
      ...convertFiles('configs', service, scope).map(({ name, File }) => ({ ConfigName: name, File })),
      ...(runtimeConfig ? [{ ConfigName: runtimeConfig, Runtime: {} }] : []),
    ].sort((a, b) => compareValues(a.ConfigName, b.ConfigName)),
    Isolation: /^(process|hyperv)$/.exec(service.isolation?.toLowerCase() ?? '')?.[0] ?? 'default',
    Sysctls: service.sysctls,
    CapabilityAdd: added,
    CapabilityDrop: dropped.filter(name => !added.includes(name)),
    Ulimits: Object.entries(ulimits)
      .sort(([a], [b]) => compareValues(a, b))
      .map(([Name, limit]) => {
        const { soft, hard } = typeof limit === 'number' ? { soft: limit, hard: limit } : limit
        return { Name, Soft: soft, Hard: hard }
      }),
    OomScoreAdj: service.oom_score_adj,
  }
}

/**
 * Rejects duplicates in a list. `giveReason` returns the error message for an item, and two items are
 * duplicates if their messages are equal.
 */
function refuseRepeated<Item>(path: Path, items: readonly Item[], giveReason: (item: Item) => string): void {
  const seen = new Set<string>()
  for (const [index, reason] of items.map(giveReason).entries()) {
    if (seen.has(reason)) refuse(reason, [...path, index])
    seen.add(reason)
  }
}

/**
 * Returns `word` if it is one of `choices`, and rejects the Compose file otherwise. An unset `word` defaults to the first choice.
 */
function choose(what: string, word: string | undefined, choices: readonly string[], key: string): string {
  const chosen = word || (choices[0] ?? '')
  return choices.includes(chosen)
    ? chosen
    : refuse(`${what}: "${chosen}" (expected ${choices.join(', ')})`, [key])
}

function listCapabilities(written: readonly string[] = []): string[] {
  const names = written.map(name => name.trim().toUpperCase())
  return names.includes('ALL')
    ? ['ALL']
    : [...new Set(names.map(name => name.replace(/^(CAP_)?/, 'CAP_')))].sort()
}

function convertMount(volume: ComposeVolume, scope: Scope) {
  const { source, bind, tmpfs } = volume
  const Type = volume.type || 'volume'
  if (!['volume', 'bind', 'tmpfs', 'npipe', 'cluster', 'image'].includes(Type))
    refuse('volume type must be volume, bind, tmpfs, npipe, or cluster')
  if (Type === 'tmpfs' && source) refuse('invalid tmpfs source, source must be empty')
  for (const other of ['volume', 'bind', 'tmpfs'] as const)
    if (volume[other] !== undefined && other !== (Type === 'npipe' ? 'bind' : Type))
      refuse(`${other} options are incompatible with type ${Type}`)
  const mount = {
    Type,
    Source: source,
    Target: volume.target,
    ReadOnly: volume.read_only,
    BindOptions: bind?.propagation ? { Propagation: bind.propagation } : undefined,
    TmpfsOptions: tmpfs && { SizeBytes: tmpfs.size },
  }
  if (!source || (Type !== 'volume' && Type !== 'cluster') || source.startsWith('group:')) return mount
  const { name, external, labels, driver, driver_opts } = findDeclared(scope, 'volumes', source)
  if (Type === 'cluster') return { ...mount, Source: name }
  const own = {
    Labels: { ...toTexts(labels), [STACK_LABEL]: scope.stack },
    DriverConfig: driver || driver_opts ? { Name: driver, Options: toTexts(driver_opts) } : undefined,
  }
  const options = { NoCopy: volume.volume?.nocopy, Subpath: volume.volume?.subpath }
  return { ...mount, Source: name, VolumeOptions: external ? options : { ...options, ...own } }
}

function convertFiles(section: 'secrets' | 'configs', service: Service, scope: Scope) {
  const files = service[section].map(({ source = '', target, uid, gid, mode = 0o444 }, index) => ({
    name: within([section, index], () => findDeclared(scope, section, source).name),
    File: { Name: target || source, UID: uid || '0', GID: gid || '0', Mode: mode },
  }))
  const kind = section.slice(0, -1)
  refuseRepeated([section], files, ({ File }) => `duplicate ${kind} target ${File.Name} not allowed`)
  return files.sort((a, b) => compareValues(a.name, b.name))
}

function convertHealthcheck(check: Service['healthcheck']) {
  if (check === undefined) return undefined
  if (check.disable === true)
    return check.test.length > 0
      ? refuse("test and disable can't be set at the same time", ['healthcheck'])
      : { Test: ['NONE'] }
  return {
    Test: check.test,
    Interval: toNanoseconds(check.interval),
    Timeout: toNanoseconds(check.timeout),
    StartPeriod: toNanoseconds(check.start_period),
    StartInterval: toNanoseconds(check.start_interval),
    Retries: check.retries,
  }
}

function convertResources(resources: ComposeResources | undefined) {
  if (resources === undefined) return undefined
  const { cpus, memory, pids, generic_resources } = resources
  const NanoCPUs = cpus ? within(['cpus'], () => parseNanoCpus(cpus)) : 0
  const MemoryBytes = memory === undefined ? 0 : within(['memory'], () => parseBytes(memory))
  if (NanoCPUs !== 0 && NanoCPUs < 1e6)
    refuse(`invalid cpu value ${NanoCPUs / 1e9}: Must be at least 0.001`, ['cpus'])
  if (MemoryBytes !== 0 && MemoryBytes < 4 * 1024 ** 2)
    refuse(`invalid memory value ${MemoryBytes}: Must be at least 4MiB`, ['memory'])
  const GenericResources = generic_resources?.map(({ discrete_resource_spec: one }) => ({
    DiscreteResourceSpec: { Kind: one?.kind, Value: one?.value },
  }))
  return { NanoCPUs, MemoryBytes, Pids: pids, GenericResources }
}

/**
 * Converts a service's restart policy.
 * Without `deploy.restart_policy`, the Docker CLI uses the `restart` key, even though it warns that it ignores that key.
 */
function convertRestartPolicy({ restart = '', deploy: { restart_policy: policy } }: Service) {
  if (policy !== undefined)
    return {
      Condition: within(['deploy', 'restart_policy'], () =>
        choose('invalid RestartCondition', policy.condition, ['any', 'on-failure', 'none'], 'condition'),
      ),
      Delay: toNanoseconds(policy.delay),
      MaxAttempts: policy.max_attempts,
      Window: toNanoseconds(policy.window),
    }
  const [word, attempts = 0] = restart.split(':')
  const policies = ['no', 'always', 'unless-stopped', 'on-failure']
  const name = choose('unknown restart policy', word, policies, 'restart')
  if (name === 'no') return undefined
  return name === 'on-failure' ? { Condition: name, MaxAttempts: Number(attempts) } : { Condition: 'any' }
}

function convertNetworks(name: string, { networks }: Service, scope: Scope) {
  return Object.entries(Object.keys(networks).length > 0 ? networks : { default: null })
    .map(([key, attachment]) => {
      const Target = within(['networks', key], () => findDeclared(scope, 'networks', key).name)
      const isBuiltIn = /^(host|bridge|none|default)$/.test(Target)
      const Aliases = [...(attachment?.aliases ?? []), ...(isBuiltIn ? [] : [name])]
      return { Target, Aliases, DriverOpts: toTexts(attachment?.driver_opts) }
    })
    .sort((a, b) => compareValues(a.Target, b.Target))
}

function convertMode(
  { mode, replicas, update_config }: Service['deploy'],
  client: number,
): ServiceSpec['Mode'] {
  // Swarm jobs exist since Engine 20.10, but the CLI deploys them only since 23: https://github.com/docker/cli/pull/2907
  if (client < 23 && mode?.endsWith('-job'))
    refuse(`Unknown mode: ${mode} (before Docker 23, use restart_policy: { condition: none })`, ['mode'])
  const modes = ['replicated', 'global', 'replicated-job', 'global-job']
  const chosen = choose('Unknown mode', mode, modes, 'mode')
  if (chosen.startsWith('global') && replicas !== undefined)
    refuse('replicas can only be used with replicated or replicated-job mode', ['replicas'])
  if (chosen.endsWith('job') && update_config !== undefined)
    refuse('Jobs may not have an update config', ['update_config'])
  const count = replicas ?? 1
  if (count < 0) refuse(`replicas: ${count} overflows uint`, ['replicas'])
  if (chosen === 'replicated') return { Replicated: { Replicas: count } }
  if (chosen === 'replicated-job') return { ReplicatedJob: { MaxConcurrent: count, TotalCompletions: count } }
  return chosen === 'global' ? { Global: {} } : { GlobalJob: {} }
}

function convertUpdate(update: ComposeUpdate | undefined) {
  if (update === undefined) return undefined
  const { failure_action: action } = update
  const actions = ['pause', 'continue', 'rollback']
  return {
    Parallelism: update.parallelism ?? 1,
    Delay: toNanoseconds(update.delay),
    FailureAction: choose('unrecognized update failure action', action, actions, 'failure_action'),
    Monitor: toNanoseconds(update.monitor),
    MaxFailureRatio: update.max_failure_ratio,
    Order: update.order ?? 'stop-first',
  }
}

function convertEndpoint({ ports, deploy }: Service, client: number) {
  const Mode = within(['deploy'], () =>
    choose('invalid resolution mode', deploy.endpoint_mode?.toLowerCase(), ['vip', 'dnsrr'], 'endpoint_mode'),
  )
  const Ports = ports.map(({ protocol = '', target = 0, published = 0, mode }) => ({
    Protocol: /^(udp|sctp)$/i.test(protocol) ? protocol.toLowerCase() : 'tcp',
    TargetPort: target,
    PublishedPort: published,
    PublishMode: mode?.toLowerCase() === 'host' ? 'host' : 'ingress',
  }))
  if (Mode === 'dnsrr' && Ports.some(port => port.PublishMode === 'ingress'))
    refuse("port published with ingress mode can't be used with dnsrr mode", ['ports'])
  const published = Ports.filter(port => port.PublishedPort > 0)
  refuseRepeated(
    ['ports'],
    published,
    port => `duplicate published ports provided: ${port.PublishedPort}/${port.Protocol}`,
  )
  // Since 29.3, the Docker CLI also sorts ports that have the same published number. Older CLIs keep the file's order.
  if (client >= 29.03)
    Ports.sort(
      (a, b) =>
        a.TargetPort - b.TargetPort || compareValues(a.Protocol + a.PublishMode, b.Protocol + b.PublishMode),
    )
  return { Mode, Ports: Ports.sort((a, b) => a.PublishedPort - b.PublishedPort) }
}
