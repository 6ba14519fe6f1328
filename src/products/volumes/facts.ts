// Queries about volumes: which volumes exist on a node, and which swarm services use them.
import { scriptCommand } from '../../os/scriptCall.ts'
import { isProgramMissing, requireStringArg } from '../../os/text.ts'
import type { Exit } from '../../plan/exit.ts'
import { type Fact, factKey, factQuery } from '../../plan/fact.ts'
import type { HostName, Json } from '../../plan/step.ts'
import type { ReportBadFile } from '../../plan/stored.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { ServiceSpec, Texts } from '../stacks/compose/spec.ts'
import type { Service, Task } from '../stacks/judge.ts'
import { parseApiLines } from '../stacks/liveStack.ts'
import type { ApiNode } from '../stacks/nodes.ts'
import { formatListPath, listTaskPaths, printAnswersShortcut } from '../stacks/shortcuts.ts'
import { findDumpingService, getHostRecordOwner, listTrackedVolumes, type Volume } from './declared.ts'
import { mayHoldData, nameMount } from './folders.ts'
import { anonymousScript, copiesScript, RESTART_LABEL, VOLUME_RECORD_LABEL, usesScript } from './scripts.ts'

/** A volume as it exists on one node. `born` is the time at which it was created or replaced on that node, in Unix seconds. */
export type Copy = {
  readonly name: string
  readonly born: number
  readonly isFilled: boolean
  readonly isRestored?: true
  /** True if a restore could not confirm that the running service has the restored data. The next dump clears this flag. */
  readonly isUncounted?: true
}

export const copiesFact: Fact<readonly Copy[]> = {
  name: 'volume.copies',
  about:
    'Lists which of the given volumes exist on a host, args [names]: null without Docker, or [{name, born, isFilled, isRestored, isUncounted}].',
  scope: 'cluster',
  probe: args => scriptCommand(copiesScript, 'runbook-volume-copies', args as readonly string[]),
  parse(exit) {
    if (isProgramMissing(exit, 'docker')) return null
    if (exit.code !== 0) return undefined
    const lines = [...exit.stdout.matchAll(/^(\S+) (\d+) (filled|empty)( restored)?( uncounted)?$/gm)]
    return lines.map(([, name = '', born, state, restored, uncounted]) => ({
      name,
      born: Number(born),
      isFilled: state === 'filled',
      ...(restored !== undefined && { isRestored: true as const }),
      ...(uncounted !== undefined && { isUncounted: true as const }),
    }))
  },
}

/**
 * These caches speed up planning, which looks up the same query once per volume.
 * Reusing the query's arguments avoids building its long lookup key each time.
 */
const copiesArgsCache = new WeakMap<Topology, readonly string[]>()
const usageArgsCache = new WeakMap<Topology, VolumeUsageArgs>()

export function volumeCopiesQuery(topology: Topology, host: HostName) {
  const names = copiesArgsCache.getOrInsertComputed(topology, () =>
    listTrackedVolumes(topology).map(({ name }) => name),
  )
  return factQuery(copiesFact, host, names)
}

/**
 * The anonymous volumes that a service's tasks have had at one mount path.
 * `hasData` is true if the service still uses an anonymous volume there, and any of the volumes has been written to.
 */
type AnonymousVolume = {
  readonly stack: string
  readonly service: string
  readonly path: string
  readonly hasData: boolean
}

export const anonymousFact: Fact<readonly AnonymousVolume[]> = {
  name: 'volume.anonymous',
  about:
    "The anonymous volumes of the stacks' tasks on a host, args [stacks]: null without Docker, or [{stack, service, path, hasData}].",
  scope: 'cluster',
  volatile: true,
  probe: args => scriptCommand(anonymousScript, 'runbook-volume-anonymous', args as readonly string[]),
  parse(exit) {
    if (isProgramMissing(exit, 'docker')) return null
    if (exit.code !== 0) return undefined
    const lines = exit.stdout.matchAll(/^\S+ (\S+) (\S+) (current|earlier) (written|unwritten) (\/.*)$/gm)
    const volumes = [...lines].map(([, stack = '', service = '', task, state, path = '']) => ({
      place: { stack, service, path },
      isCurrent: task === 'current',
      isWritten: state === 'written',
    }))
    const byPlace = Map.groupBy(volumes, ({ place }) => `${place.service} ${place.path}`)
    return [...byPlace.keys()].sort().flatMap(key => {
      const group = byPlace.get(key) ?? []
      const hasData = group.some(({ isCurrent }) => isCurrent) && group.some(({ isWritten }) => isWritten)
      return group[0] ? { ...group[0].place, hasData } : []
    })
  },
}

export function anonymousQuery({ stacks = [] }: Topology, host: HostName) {
  const names = stacks.map(({ name }) => name)
  return factQuery(anonymousFact, host, names)
}

/**
 * The swarm's record of which node has a volume's data. A deployment saves just `host`.
 * A backup or restore also saves when the volume was created (`born`), and whether it had data (`wasFilled`).
 */
export type VolumeHostRecord = {
  readonly host: HostName
  /** The time at which this information was saved, in Unix seconds. */
  readonly since: number
  readonly born?: number
  readonly wasFilled?: boolean
  /** The id of the restore that filled the volume, if the data came from a backup. */
  readonly restore?: string
  /**
   * Nodes that had the volume, but were unreachable when it was restored onto another node. They may have
   * newer data than the backup.
   */
  readonly formerHosts?: readonly HostName[]
}

type VolumeUses = {
  /**
   * For each volume, `home` is its saved location, and `runsOn` lists the hosts on which a running or starting task mounts it.
   */
  readonly volumes: {
    readonly [name: string]: { readonly home: VolumeHostRecord | null; readonly runsOn: readonly HostName[] }
  }
  /** The services that runbook has stopped for a backup or restore, and whose restart has not been completed yet. */
  readonly held: readonly string[]
  /** For each deployed service, its placement constraints and a map from mount path to volume name. */
  readonly services?: {
    readonly [name: string]: { readonly constraints: readonly string[]; readonly mounts: Texts }
  }
  /**
   * The volumes whose node still has to be recorded, as lines `VOLUME STACK HOST`.
   * Only volumes in use on a single node are listed.
   */
  readonly unrecorded: string
}

type VolumeUsageArgs = {
  /** For each volume, the stack that owns the swarm config in which the volume's node is recorded. */
  readonly volumes: Texts
  readonly stacks: readonly string[]
}

interface ApiConfig {
  readonly CreatedAt: string
  readonly Version: { readonly Index: number }
  readonly Spec: { readonly Name: string; readonly Labels: Texts; readonly Data: string }
}

const [SWARM_WIDE_LISTS, LISTS_PER_STACK] = [2, 2]

export const countDockerApiLists = (stacks: readonly string[]): number =>
  SWARM_WIDE_LISTS + LISTS_PER_STACK * stacks.length

/**
 * Splits the output lines of `usesScript`: the nodes, the configs with the volume locations, and two lines
 * per stack (services, tasks).
 */
export function splitDockerApiLists<Answer>([nodes, configs, ...servicesAndTasks]: readonly Answer[]) {
  const services = servicesAndTasks.filter((_, i) => i % 2 === 0)
  const tasks = servicesAndTasks.filter((_, i) => i % 2 === 1)
  return { nodes, configs, services, tasks }
}

function parseRecordsServicesAndTasks(exit: Exit, args: Json | undefined) {
  const answers = parseApiLines(exit, countDockerApiLists((args as VolumeUsageArgs).stacks))
  if (!answers) return answers
  const { nodes, configs, services, tasks } = splitDockerApiLists(answers)
  const readyNodes = (nodes as unknown as ApiNode[]).filter(({ Status }) => Status?.State === 'ready')
  return {
    configs: (configs as unknown as ApiConfig[]).toSorted((a, b) => b.Version.Index - a.Version.Index),
    services: services.flat() as unknown as Service[],
    /** The tasks that are starting or running on a reachable node. */
    tasks: (tasks.flat() as unknown as Task[]).flatMap(task => {
      const host = readyNodes.find(({ ID }) => ID === task.NodeID)?.Description?.Hostname
      return host && ['preparing', 'starting', 'running'].includes(task.Status.State) ? { ...task, host } : []
    }),
  }
}

const FORMER_HOST_FIELD = ' former='

/** Formats the ` former=HOST` fields at the end of a volume's saved location. `parseHostRecord` parses them. */
export const formatFormerHostsOfVolumeRecord = (hosts: readonly HostName[] = []): string =>
  hosts.map(host => FORMER_HOST_FIELD + host).join('')

/** Matches `HOST [BORN STATE [RESTORE]]`, and words that a later version may add. */
const VOLUME_HOST_RECORD = /^(\w[\w.-]*)(?: (\d{1,15})(?: (\w+)(?: (\S+)(?: .*)?)?)?)?$/
const FORMER_HOSTS = /(?<= former=)\w[\w.-]*/g

/**
 * @throws Error if the config is malformed. Ignoring it would be unsafe, since the volume's service could then start on any node.
 */
function parseHostRecord({ CreatedAt, Spec }: ApiConfig, report?: ReportBadFile): VolumeHostRecord {
  const line = Buffer.from(Spec.Data, 'base64').toString().trim()
  const formerHosts = line.match(FORMER_HOSTS) ?? []
  const [, host, volumeCreatedAt, state, restore] =
    VOLUME_HOST_RECORD.exec(line.split(FORMER_HOST_FIELD)[0] ?? '') ?? []
  if (host === undefined) {
    report?.(`config ${Spec.Name}`, 'does not have the expected form')
    throw new Error(`config ${Spec.Name} is damaged`)
  }
  return {
    host,
    since: Math.floor(Date.parse(CreatedAt) / 1000),
    ...(volumeCreatedAt !== undefined && { born: Number(volumeCreatedAt), wasFilled: state === 'filled' }),
    ...(restore !== undefined && { restore }),
    ...(formerHosts.length > 0 && { formerHosts }),
  }
}

const isHeld = ({ Labels }: ServiceSpec): boolean => Labels?.[RESTART_LABEL] !== undefined

export function readConstraintsAndMounts({ TaskTemplate: { Placement, ContainerSpec } }: ServiceSpec) {
  const mounts = (ContainerSpec.Mounts ?? []).flatMap(mount =>
    mayHoldData(mount) ? [[mount.Target ?? '', nameMount(mount)] as const] : [],
  )
  return { constraints: Placement?.Constraints ?? [], mounts: Object.fromEntries(mounts) }
}

export const volumeUsageFact: Fact<VolumeUses> = {
  name: 'volume.uses',
  subject: () => "the swarm's record of the volumes",
  about:
    "Which nodes store and use the stacks' volumes, args {volumes, stacks}. Returns null if the host is not a manager, or {volumes: {name: {home, runsOn}}, held, services, unrecorded}. home: the swarm's record of the volume, null or {host, since, born, wasFilled, restore, formerHosts}. held: the services that runbook has stopped.",
  scope: 'cluster',
  probe(args) {
    const { stacks } = args as VolumeUsageArgs
    const paths = ['nodes', formatListPath('configs', VOLUME_RECORD_LABEL), ...stacks.flatMap(listTaskPaths)]
    return {
      ...scriptCommand(usesScript, 'runbook-volume-uses', stacks),
      shortcut: printAnswersShortcut(paths),
    }
  },
  parse(exit, args, _masked, report) {
    const swarm = parseRecordsServicesAndTasks(exit, args)
    if (!swarm) return swarm
    const volumes = Object.entries((args as VolumeUsageArgs).volumes).map(([name, stack]) => {
      const record = swarm.configs.find(({ Spec }) => Spec.Labels[VOLUME_RECORD_LABEL] === name)
      const mountingTasks = swarm.tasks.filter(({ Spec }) =>
        Spec.ContainerSpec.Mounts?.some(mount => nameMount(mount) === name),
      )
      const runsOn = [...new Set(mountingTasks.map(({ host }) => host))].sort()
      return { name, stack, home: record ? parseHostRecord(record, report) : null, runsOn }
    })
    return {
      volumes: Object.fromEntries(volumes.map(({ name, home, runsOn }) => [name, { home, runsOn }])),
      held: swarm.services.flatMap(({ Spec }) => (isHeld(Spec) ? Spec.Name : [])).sort(),
      services: Object.fromEntries(
        swarm.services.map(({ Spec }) => [Spec.Name, readConstraintsAndMounts(Spec)]),
      ),
      unrecorded: volumes
        .filter(({ home: hostRecord, runsOn }) => !hostRecord && runsOn.length === 1)
        .map(({ name, stack, runsOn }) => `${name} ${stack} ${runsOn.join()}\n`)
        .join(''),
    }
  },
}

function buildVolumeUsageArgs(topology: Topology): VolumeUsageArgs {
  const volumes = listTrackedVolumes(topology)
  return {
    volumes: Object.fromEntries(volumes.map(volume => [volume.name, getHostRecordOwner(volume)])),
    stacks: [...new Set(volumes.flatMap(({ users }) => users.map(({ stack }) => stack.name)))],
  }
}

export function volumeUsageQuery(topology: Topology, manager: HostName) {
  const args = usageArgsCache.getOrInsertComputed(topology, () => buildVolumeUsageArgs(topology))
  return factQuery(volumeUsageFact, manager, args)
}

export const straysFact: Fact<readonly string[]> = {
  name: 'volume.strays',
  subject: () => 'the nodes of the services with volumes',
  about:
    'An error message for each volume whose service runs on a node that does not have the data. Takes the args of `volume.uses` and {homes: {name: host}}. Null if the host is not a manager.',
  scope: 'cluster',
  probe: args => volumeUsageFact.probe(args),
  parse(exit, args) {
    const uses = volumeUsageFact.parse(exit, args)
    if (!uses) return uses
    return Object.entries((args as { readonly homes: Texts }).homes).flatMap(([name, volumeHost]) => {
      const { runsOn = [] } = uses.volumes[name] ?? {}
      if (runsOn.length === 0 || runsOn.includes(volumeHost)) return []
      return `the data of volume ${name} is on ${volumeHost}, but its service now runs on ${runsOn.join(', ')}. Give the service the constraint node.hostname == ${volumeHost}, and apply`
    })
  },
  reason: answer => answer?.[0],
  findDeadEnd: (check, facts) => (facts.get(factKey(check)) as readonly string[] | null | undefined)?.[0],
}

export function strayServicesQuery(topology: Topology, manager: HostName, volumeHosts: Texts) {
  return factQuery(straysFact, manager, { ...buildVolumeUsageArgs(topology), homes: volumeHosts })
}

export const heldFact: Fact<{ readonly isStopped: boolean; readonly isReleased: boolean }> = {
  name: 'volume.held',
  subject: args => (args as { readonly services: readonly string[] }).services.join(', '),
  about:
    'Whether runbook has stopped these services, with the args of `volume.uses` and {services}: null on a host that is not a manager, or {isStopped, isReleased}. Both are true for a service that does not exist.',
  scope: 'cluster',
  probe: args => volumeUsageFact.probe(args),
  parse(exit, args) {
    const swarm = parseRecordsServicesAndTasks(exit, args)
    if (!swarm) return swarm
    const { services: names } = args as { readonly services: readonly string[] }
    const services = swarm.services.filter(({ Spec }) => names.includes(Spec.Name))
    const isStopped = ({ ID, Spec }: Service): boolean =>
      isHeld(Spec) && !Spec.Mode.Replicated?.Replicas && !swarm.tasks.some(task => task.ServiceID === ID)
    return { isStopped: services.every(isStopped), isReleased: !services.some(({ Spec }) => isHeld(Spec)) }
  },
}

export function heldQuery(topology: Topology, manager: HostName, services: readonly string[]) {
  return factQuery(heldFact, manager, { ...buildVolumeUsageArgs(topology), services })
}

export const loaderFact: Fact<{ readonly running: string }> = {
  name: 'volume.loader',
  subject: (_, host) => `the copy of the service that loads a dump on ${host}`,
  about:
    "The container that uses the new volume during a restore, args {staging}: {running}, which is the container's id or ''.",
  scope: 'cluster',
  volatile: true,
  picks: { running: 'cat' },
  probe: args =>
    scriptCommand('docker ps --quiet --filter "volume=$1"', 'runbook-volume-running', [
      requireStringArg(args, 'staging'),
    ]),
  parse: ({ code, stdout }) => (code === 0 ? { running: stdout.trim() } : undefined),
}

type DumperArgs = VolumeUsageArgs & { readonly service: string }

export const dumpingServiceFact: Fact<{ readonly replicas: string }> = {
  name: 'volume.dumper',
  subject: args => `service ${(args as DumperArgs).service}`,
  about:
    "The deployed service that loads a volume's dump, with the args of `volume.uses` and {service}: null if there is none, or {replicas}.",
  scope: 'cluster',
  volatile: true,
  probe: args => volumeUsageFact.probe(args),
  parse(exit, args) {
    const swarm = parseRecordsServicesAndTasks(exit, args)
    if (!swarm) return swarm
    const spec = swarm.services.find(({ Spec }) => Spec.Name === (args as DumperArgs).service)?.Spec
    return spec ? { replicas: String(spec.Mode.Replicated?.Replicas ?? 1) } : null
  },
}

export function dumpingServiceQuery(topology: Topology, manager: HostName, volume: Volume) {
  const service = findDumpingService(volume)?.spec.Name ?? ''
  return factQuery(dumpingServiceFact, manager, { ...buildVolumeUsageArgs(topology), service })
}
