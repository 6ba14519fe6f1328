// Finds the volumes that simulated tasks use. Tasks are not stored but computed from the service specs, and so are their volumes.
// A volume is added to the stored state the first time that a command acts on it.
import { mayHoldData, nameMount } from '../products/volumes/folders.ts'
import type { Simulation } from '../simulator/simulation.ts'
import { listTasks } from './stackTasks.ts'
import {
  type EngineState,
  ensureEngineState,
  findHostByHostname,
  getSwarms,
  readEngineState,
  type SimulatedSwarm,
} from './state/docker.ts'
import type { SimulatedService } from './state/stacks.ts'

type SimulatedVolume = EngineState['volumes'][string]

/** Creates a volume with a single file, `setup`. That file imitates how a database initializes an empty volume. */
export const newVolume = (bornMs: number): SimulatedVolume => ({
  driver: 'local',
  options: {},
  files: { setup: '' },
  bornMs,
})

export function listVolumeUses(simulation: Simulation) {
  return Object.values(getSwarms(simulation)).flatMap(swarm => {
    const services = Object.values(swarm.stacks ?? {}).flatMap(stack => Object.values(stack.services))
    const withMounts = services.filter(({ spec }) => spec.TaskTemplate.ContainerSpec.Mounts)
    return withMounts.flatMap(service => listVolumesMountedByTasksOfService(service, swarm, simulation))
  })
}

function listVolumesMountedByTasksOfService(
  service: SimulatedService,
  swarm: SimulatedSwarm,
  simulation: Simulation,
) {
  return listTasks(service, swarm, simulation).flatMap(({ NodeID = '', Status: { State }, Spec }) => {
    const node = swarm.nodes[NodeID]
    if (!node || !['starting', 'running'].includes(State)) return []
    const host = findHostByHostname(simulation, node.hostname, node)
    if (!host) return []
    const createdMs = inferWhenTaskCreatedItsVolumes(service, node, readEngineState(simulation, host))
    const dataMounts = Spec.ContainerSpec.Mounts?.filter(mayHoldData) ?? []
    const isServing = State === 'running'
    return dataMounts.map(mount => ({ name: nameMount(mount), host, bornMs: createdMs, service, isServing }))
  })
}

function inferWhenTaskCreatedItsVolumes(
  { createdMs: serviceCreatedMs = 0 }: SimulatedService,
  { joinedMs: nodeJoinedMs }: SimulatedSwarm['nodes'][string],
  { volumeRemovedMs: lastVolumeDeletionMs = 0 }: EngineState,
): number {
  return Math.max(serviceCreatedMs, nodeJoinedMs, lastVolumeDeletionMs)
}

export function findVolume(simulation: Simulation, host: string, name: string): SimulatedVolume | undefined {
  const stored = readEngineState(simulation, host).volumes[name]
  if (stored) return stored
  const mountByTask = listVolumeUses(simulation).find(use => use.host === host && use.name === name)
  return mountByTask && newVolume(mountByTask.bornMs)
}

export function letVolumesOutliveTheirTasks(simulation: Simulation): void {
  for (const { host, name, bornMs } of listVolumeUses(simulation))
    ensureEngineState(simulation, host).volumes[name] ??= newVolume(bornMs)
}

/** Returns the files in a volume, or undefined if no running task has the volume mounted. */
export function openVolumeThroughItsService(
  simulation: Simulation,
  name: string,
): { [path: string]: string } | undefined {
  const servingTask = listVolumeUses(simulation).find(task => task.name === name && task.isServing)
  if (!servingTask) return undefined
  letVolumesOutliveTheirTasks(simulation)
  keepTaskNextToItsData(servingTask.service, servingTask.host)
  return findVolume(simulation, servingTask.host, name)?.files
}

function keepTaskNextToItsData(service: SimulatedService, host: string): void {
  service.firstOn = host
}
