// Converts service specs to the form in which plans store and compare them. Every value that may hold a
// password is replaced by a short hash, called a mark. Masking known secrets would not be enough, because a
// running service may have a password that runbook does not know.
import { digest } from '../../plan/canonical.ts'
import { mapValues } from '../../plan/collections.ts'
import { compareValues } from './compose/service.ts'
import { dropUnset, normalizeSpec, type ServiceSpec, type Texts } from './compose/spec.ts'

export interface ComparableService {
  /** Its image has no digest. */
  readonly spec: ServiceSpec
  /** The digest of `spec`. */
  readonly fingerprint: string
  /** The image's digest, or ''. */
  readonly digest: string
}

export function markValue(value: unknown): string {
  return digest([value]).slice(0, 8)
}

/** @param mark replaces a possibly secret value, for example with its hash. Environment entries are passed as `NAME=value`. */
export function toComparableService(
  service: ServiceSpec,
  mark: (value: unknown) => string,
  networkNames?: Texts,
): ComparableService {
  const { Labels: labels = {}, TaskTemplate: task, ...rest } = normalizeSpec(service, networkNames)
  const { Image, Env, Labels = {}, Mounts, Secrets, Configs, ...others } = task.ContainerSpec
  const [name = '', imageDigest = ''] = Image.split('@')
  const markMembers = (members: object) => mapValues({ ...members }, value => mark(value))
  const ContainerSpec = {
    ...markMembers(others),
    Image: name,
    Env: Env?.map(entry => `${entry.split('=')[0] ?? ''}=${mark(entry)}`),
    Labels: markMembers(Labels),
    Mounts: Mounts?.map(({ Type, Source, Target, ReadOnly, ...options }) => {
      return { ...markMembers(options), Type, Source, Target, ReadOnly }
    }),
    // Sort again: Docker sorts by the names in the swarm, which have a version suffix such as `_v2` that the names here lack.
    Secrets: Secrets?.toSorted((a, b) => compareValues(a.SecretName, b.SecretName)),
    Configs: Configs?.toSorted((a, b) => compareValues(a.ConfigName, b.ConfigName)),
  }
  const LogDriver = task.LogDriver && markMembers(task.LogDriver)
  const spec = dropUnset({
    ...rest,
    Labels: markMembers(labels),
    TaskTemplate: { ...task, ContainerSpec, LogDriver },
  })
  return { spec, fingerprint: digest(spec).slice(0, 12), digest: imageDigest }
}

/** Maps each named volume that the services mount to the hash of its driver and options. */
export function hashVolumeDrivers(specs: readonly ServiceSpec[], hash: (value: unknown) => string): Texts {
  const mounts = specs.flatMap(spec => normalizeSpec(spec).TaskTemplate.ContainerSpec.Mounts ?? [])
  return Object.fromEntries(
    mounts.flatMap(({ Type, Source, VolumeOptions }) =>
      Type === 'volume' && Source ? [[Source, hash(VolumeOptions?.DriverConfig ?? {})]] : [],
    ),
  )
}

/** Returns the spec with the digest appended to the image name again, for showing differences to the user. */
export function withDigest({ spec, digest: imageDigest }: ComparableService): ServiceSpec {
  const { Image } = spec.TaskTemplate.ContainerSpec
  return imageDigest === '' ? spec : changeContainer(spec, { Image: `${Image}@${imageDigest}` })
}

export const getImageWithDigest = (service: ComparableService): string =>
  withDigest(service).TaskTemplate.ContainerSpec.Image

/** Returns the spec with a new replica count. The spec is unchanged if no count is given, or if the service is not replicated. */
export function changeReplicas(spec: ServiceSpec, Replicas: number | undefined): ServiceSpec {
  if (Replicas === undefined || !spec.Mode.Replicated) return spec
  return { ...spec, Mode: { Replicated: { Replicas } } }
}

export function changeContainer(spec: ServiceSpec, members: object): ServiceSpec {
  const ContainerSpec = { ...spec.TaskTemplate.ContainerSpec, ...members }
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate, ContainerSpec } }
}
