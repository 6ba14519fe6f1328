// Lists the named volumes and bind mounts of the stacks. A volume's "decision" is its entry under `volumes` in the playbook,
// which says how it is backed up.
import { getOwn } from '../../plan/collections.ts'
import type { DatabaseName, StackSpec, VolumeDecision } from '../../playbook/stacks.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { ServiceSpec } from '../stacks/compose/spec.ts'
import { findValidStack, listStackSecrets } from '../stacks/declared.ts'
import { explainUnfitFolder, isFolder, mayHoldData, nameMount } from './folders.ts'

export interface VolumeUser {
  readonly stack: StackSpec
  /** The service's key in the Compose files. */
  readonly key: string
  readonly spec: ServiceSpec
}

export interface Volume {
  /** The volume's name in Docker, such as 'shop_orders', or the host path of a bind mount. */
  readonly name: string
  /**
   * The stack that configures this volume in the playbook. If no stack does, it is the first stack that mounts the volume.
   * `key` is the volume's name in that stack's Compose files.
   */
  readonly stack: StackSpec
  readonly key: string
  readonly decision: VolumeDecision | undefined
  readonly users: readonly VolumeUser[]
  /**
   * Set if the volume cannot be treated as a plain folder on a single node. It gives the reason, such as 'has
   * a driver or its options'.
   */
  readonly whyNotLocal: string | undefined
  /** True if Docker creates the volume as an empty folder whenever a task starts on a node that does not have the volume yet. */
  readonly isCreatedEmpty: boolean
  /** True if runbook keeps track of which node has the volume's data. */
  readonly isTracked: boolean
}

const volumesByStacks = new WeakMap<readonly StackSpec[], readonly Volume[]>()

export function listVolumes(topology: Topology): readonly Volume[] {
  const { stacks = [] } = topology
  return volumesByStacks.getOrInsertComputed(stacks, () => {
    const mounts = stacks.flatMap(stack => listMounts(topology, stack))
    return [...Map.groupBy(mounts, ({ name }) => name).values()].flatMap(group => toVolume(group) ?? [])
  })
}

type Mount = ReturnType<typeof listMounts>[number]

function toVolume(mounts: readonly Mount[]): Volume | undefined {
  const mountWithBackupPolicy = mounts.find(({ decision }) => decision)
  const mainMount = mountWithBackupPolicy ?? mounts[0]
  const isWorthListing = mountWithBackupPolicy !== undefined || mounts.some(({ holdsData }) => holdsData)
  if (!mainMount || !isWorthListing) return undefined
  const { name, stack, key, decision } = mainMount
  const services = [...new Map(mounts.map(({ user: service }) => [service.spec.Name, service])).values()]
  const whyNotLocal = explainUnfitFolder(name) ?? explainWhyNotOnOneNode(mounts)
  const isTracked = !whyNotLocal && hasOneCopyWorthKeeping(mainMount, services)
  const isCreatedEmpty = mounts.every(({ external, hasDriver }) => !external && !hasDriver)
  return { name, stack, key, decision, users: services, whyNotLocal, isCreatedEmpty, isTracked }
}

function hasOneCopyWorthKeeping({ decision: policy, external }: Mount, services: Volume['users']): boolean {
  // A volume's data is not always on a single node. An external volume or a bind mount may be on a network share, and several
  // replicas may each have a copy. Such a volume is tracked only if the playbook backs it up.
  const hasOneCopy = !external && services.every(({ spec }) => (spec.Mode.Replicated?.Replicas ?? 1) <= 1)
  return !policy?.disposable && (hasOneCopy || isBackedUp(policy))
}

function explainWhyNotOnOneNode(mounts: readonly Mount[]): string | undefined {
  if (mounts.some(({ hasDriver }) => hasDriver)) return 'has a volume driver or driver options'
  const isTemplate = (name: string): boolean => name.includes('{{')
  const hasCopyPerTask = mounts.some(({ name, user: { spec } }) => isTemplate(name) || spec.Mode.Global)
  return hasCopyPerTask ? 'has a separate copy for each task' : undefined
}

function listMounts(topology: Topology, stack: StackSpec) {
  const compose = stack.files.length > 0 && findValidStack(topology, stack)
  if (!compose) return []
  return compose.services.flatMap(({ name: service, spec }) =>
    (spec.TaskTemplate.ContainerSpec.Mounts ?? []).flatMap(mount => {
      const name = nameMount(mount)
      const volume = isFolder(name)
        ? { name, key: name, external: true }
        : compose.volumes.find(declared => declared.name === name)
      if (!volume) return []
      const { Name: driver = 'local', Options: options } = mount.VolumeOptions?.DriverConfig ?? {}
      return {
        ...volume,
        stack,
        decision: getOwn(stack.volumes ?? {}, volume.key),
        holdsData: mayHoldData(mount),
        hasDriver: driver !== 'local' || options !== undefined,
        user: { stack, key: service, spec },
      }
    }),
  )
}

export function isDatabaseServer(name: DatabaseName | undefined): name is Exclude<DatabaseName, 'sqlite'> {
  return name !== undefined && name !== 'sqlite'
}

export const isBackedUp = (decision: VolumeDecision | undefined): boolean =>
  (decision?.database ?? decision?.copy ?? decision?.dump) !== undefined

/**
 * Placeholder for "belongs to no stack".
 * A swarm config that records a volume's node gets this owner in order to survive `docker stack rm`.
 */
export const NO_STACK = '-'

/**
 * Returns the stack that owns the swarm config in which the volume's node is saved. Removing that stack also removes the config.
 * A volume that is backed up gets no owner, so that the config survives `docker stack rm` just as the data does.
 */
export function getHostRecordOwner({ decision, stack }: Volume): string {
  const mustOutliveStackRm = isBackedUp(decision)
  return mustOutliveStackRm ? NO_STACK : stack.name
}

/** Lists the volumes whose node runbook keeps track of. With `--only`, lists just the volumes of the selected services. */
export function listTrackedVolumes(topology: Topology): readonly Volume[] {
  const selections = topology.only?.stacks
  const isSelected = ({ stack, key }: VolumeUser): boolean =>
    !selections ||
    selections.some(({ name, services }) => name === stack.name && (!services || services.includes(key)))
  return listVolumes(topology).filter(({ isTracked, users }) => isTracked && users.some(isSelected))
}

/**
 * Returns the service whose container runs the volume's dump and load commands. Undefined unless exactly one service qualifies.
 */
export function findDumpingService({ users, decision, stack }: Volume): VolumeUser | undefined {
  const replicated = users.filter(service => service.stack === stack && service.spec.Mode.Replicated)
  const chosenKey = decision?.service
  const candidates = chosenKey === undefined ? replicated : replicated.filter(({ key }) => key === chosenKey)
  return candidates.length === 1 ? candidates[0] : undefined
}

/** Returns the name under which the volume appears in backups and in `runbook status`. */
export const nameVolumeData = ({ name }: Volume): string => `volume ${name}`

export const getVolumePlaybookPath = ({ stack, key, decision: playbookEntry }: Volume): readonly string[] =>
  playbookEntry ? ['stacks', stack.name, 'volumes', key] : ['stacks', stack.name]

/** Lists the playbook secrets that are visible in the container in which a volume's `dump`, `load` and `count` commands run. */
export function listDumpSecrets(topology: Topology, volume: Volume): readonly string[] {
  return listStackSecrets(topology, findDumpingService(volume)?.stack ?? volume.stack)
}

/** Lists the volumes that are backed up by a dump, each with the full name of the service that runs its database. */
export function listDatabases(topology: Topology) {
  return listVolumes(topology).flatMap(volume => {
    const server =
      (volume.decision?.dump ?? volume.decision?.database) ? findDumpingService(volume) : undefined
    return server ? { volume: volume.name, service: server.spec.Name } : []
  })
}
