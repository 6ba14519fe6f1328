// The parts of the Engine API's `ServiceSpec` that a Compose file can set. Durations are in nanoseconds.
import { canonicalJson } from '../../../plan/canonical.ts'
import { getOwn } from '../../../plan/collections.ts'

export type Texts = { readonly [name: string]: string }

export interface ServiceSpec {
  readonly Name: string
  readonly Labels?: Texts
  readonly TaskTemplate: TaskSpec
  readonly Mode: {
    readonly Replicated?: { readonly Replicas?: number }
    readonly ReplicatedJob?: { readonly MaxConcurrent?: number; readonly TotalCompletions?: number }
    readonly Global?: object
    readonly GlobalJob?: object
  }
  readonly UpdateConfig?: UpdateConfig
  readonly RollbackConfig?: UpdateConfig
  readonly EndpointSpec?: { readonly Mode?: string; readonly Ports?: readonly Port[] }
}

interface TaskSpec {
  readonly ContainerSpec: {
    readonly Image: string
    readonly User?: string
    readonly Env?: readonly string[]
    readonly Labels?: Texts
    readonly Mounts?: readonly Mount[]
    readonly Secrets?: readonly {
      readonly SecretID?: string
      readonly SecretName: string
      readonly File?: FileTarget
    }[]
    readonly Configs?: readonly {
      readonly ConfigID?: string
      readonly ConfigName: string
      readonly File?: FileTarget
    }[]
    readonly Healthcheck?: {
      readonly Test?: readonly string[]
      readonly Interval?: number
      readonly StartPeriod?: number
    }
    readonly [other: string]: unknown
  }
  readonly Resources?: { readonly Limits?: Resources; readonly Reservations?: Resources }
  readonly RestartPolicy?: { readonly Condition?: string; readonly MaxAttempts?: number }
  readonly Placement?: Placement
  readonly Networks?: readonly { readonly Target: string; readonly Aliases?: readonly string[] }[]
  readonly LogDriver?: object
  readonly ForceUpdate?: number
}

export interface Placement {
  readonly Constraints?: readonly string[]
  readonly Preferences?: readonly { readonly Spread: { readonly SpreadDescriptor?: string } }[]
  readonly MaxReplicas?: number
}

export interface Resources {
  readonly NanoCPUs?: number
  readonly MemoryBytes?: number
  readonly Pids?: number
}

export interface UpdateConfig {
  /** 0 means all tasks at once. */
  readonly Parallelism?: number
  readonly Delay?: number
  readonly FailureAction?: string
  readonly Monitor?: number
  readonly MaxFailureRatio?: number
  readonly Order?: string
}

export interface Port {
  readonly Protocol: string
  readonly TargetPort?: number
  readonly PublishedPort?: number
  readonly PublishMode: string
}

export interface Mount {
  readonly Type: string
  readonly Source?: string
  readonly Target?: string
  readonly ReadOnly?: boolean
  readonly VolumeOptions?: {
    readonly NoCopy?: boolean
    readonly DriverConfig?: { readonly Name?: string; readonly Options?: Texts }
  }
}

interface FileTarget {
  readonly Name: string
  readonly UID: string
  readonly GID: string
  readonly Mode?: number
}

/**
 * Prefix of the placement constraint that runbook adds to pin a service to a node. This constraint never
 * comes from a Compose file.
 */
export const PIN = 'NODE.HOSTNAME=='
export const STACK_LABEL = 'com.docker.stack.namespace'
/** The service label in which the Docker CLI saves the image name as written in the Compose file. */
export const IMAGE_LABEL = 'com.docker.stack.image'

/** Compares two values as JSON. The order of keys is ignored, and undefined equals null. */
export const isSameJson = (a: unknown, b: unknown): boolean =>
  canonicalJson(a ?? null) === canonicalJson(b ?? null)

export function filterByName<Item>(items: Readonly<Record<string, Item>>, test: (name: string) => boolean) {
  return Object.fromEntries(Object.entries(items).filter(([name]) => test(name)))
}

/**
 * Fields of a spec that are maps of strings. An empty map is equivalent to a missing map, but an entry with the value '' is kept.
 */
const FREE_FORM_MAP_KEYS = new Set(['Labels', 'Options', 'DriverOpts', 'Sysctls'])
/** Fields of a spec for which the swarm distinguishes 0 or false from an unset value. */
const PATHS_WHERE_ZERO_MATTERS = /\.(Init|StopGracePeriod|Replicas|RestartPolicy\.(Delay|Window))$/

/** A value in which any member may be undefined. */
type DeepOptional<Value> = Value extends readonly (infer Item)[]
  ? readonly DeepOptional<Item>[]
  : Value extends object
    ? { readonly [Key in keyof Value]?: DeepOptional<Value[Key]> | undefined }
    : Value

/**
 * Drops the values that a swarm does not store: 0, false, and empty strings, lists and maps.
 * Other empty objects are kept, because the swarm distinguishes them from missing objects.
 */
export function dropUnset(spec: DeepOptional<ServiceSpec>): ServiceSpec {
  return dropWhatSwarmOmits(spec) as ServiceSpec
}

function dropWhatSwarmOmits(value: unknown, path = ''): unknown {
  if (Array.isArray(value)) return value.map(item => dropWhatSwarmOmits(item))
  if (typeof value !== 'object' || value === null) return value
  const kept = new Map<string, unknown>()
  for (const [key, member] of Object.entries(value as Record<string, unknown>)) {
    if (member === undefined || member === null) continue
    if (FREE_FORM_MAP_KEYS.has(key)) {
      if (Object.keys(member).length > 0) kept.set(key, member)
      continue
    }
    const hasContent = Array.isArray(member) ? member.length > 0 : Boolean(member)
    const memberPath = `${path}.${key}`
    if (hasContent || PATHS_WHERE_ZERO_MATTERS.test(memberPath))
      kept.set(key, dropWhatSwarmOmits(member, memberPath))
  }
  return Object.fromEntries(kept)
}

/**
 * Normalizes a service spec for comparison, by keeping only what a Compose file can set.
 * @param spec from `GET /services`. `docker service inspect` will not do: it fills in defaults, which can hide a change.
 * @param networkNames maps network IDs to names, since a running service refers to its networks by ID
 */
export function normalizeSpec(spec: ServiceSpec, networkNames: Texts = {}): ServiceSpec {
  const { ContainerSpec: container, Placement, Networks } = spec.TaskTemplate
  const TaskTemplate = {
    ...spec.TaskTemplate,
    ContainerSpec: {
      ...container,
      Secrets: container.Secrets?.map(one => ({ ...one, SecretID: undefined })),
      Configs: container.Configs?.map(one => ({ ...one, ConfigID: undefined })),
    },
    Placement: {
      ...Placement,
      Constraints: Placement?.Constraints?.filter(one => !one.startsWith(PIN)),
      Platforms: undefined,
    },
    Networks: Networks?.map(one => ({ ...one, Target: getOwn(networkNames, one.Target) ?? one.Target })),
    ForceUpdate: undefined,
    Runtime: undefined,
  }
  const { [IMAGE_LABEL]: _, ...Labels } = spec.Labels ?? {}
  return dropUnset({ ...spec, Labels, TaskTemplate })
}
