import { exit } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'
import type { Simulation, PendingCommand } from '../../simulator/simulation.ts'
import { isEngineUp, ensureEngineState, readEngineState } from '../state/docker.ts'
import { getSimulatedDtr } from '../state/dtr.ts'
import {
  findCurrentOrFormerMember,
  getLastDatabaseWriteMs,
  getLastDatabaseWriteSeconds,
} from '../state/dtrWrites.ts'
import { splitImageTag, deleteKeysWhere } from '../state/ucp.ts'
import { fatalExit, successExit } from '../ucp/logText.ts'
import {
  runReplicaContainers,
  COMMAND_DURATION_MS,
  replicaVersionLabel,
  removeContainersAndVolumes,
} from './replica.ts'

/** Simulates DTR's `emergency-repair`, which drops all replicas but one. Only `--prune` deletes their volumes. */
export function simulateEmergencyRepair(
  image: string,
  flags: ReadonlyMap<string, string>,
  simulation: Simulation,
): Exit | PendingCommand {
  const id = flags.get('--existing-replica-id') ?? ''
  const dtr = getSimulatedDtr(simulation)
  const member = findCurrentOrFormerMember(simulation, id)
  if (!flags.has('--yes')) return fatalExit('cannot prompt for a confirmation, the input device is not a TTY')
  if (!dtr || !member || !isEngineUp(simulation, member.host)) return fatalExit(`Replica ${id} was not found`)
  if (readEngineState(simulation, member.host).volumes[`dtr-rethink-${id}`] === undefined)
    return fatalExit(`Volumes of replica ${id} were not found on ${member.host}`)
  const version = replicaVersionLabel(simulation, id, member.host)
  const [, installerVersion] = splitImageTag(image)
  if (version !== '' && version !== installerVersion)
    return fatalExit(`The bootstrapper is ${installerVersion}, the replica ${id} is ${version}`)
  return {
    tookMs: COMMAND_DURATION_MS['emergency-repair'],
    finish: current => {
      const repairedDtr = getSimulatedDtr(current)
      const survivor = findCurrentOrFormerMember(current, id)
      if (!repairedDtr || !survivor) return fatalExit(`Replica ${id} was not found`)
      const lastWriteMs = getLastDatabaseWriteMs(current, id)
      for (const host of Object.keys(current.hosts).filter(other => isEngineUp(current, other))) {
        const { containers, volumes } = ensureEngineState(current, host)
        const belongsToOtherReplica = (name: string): boolean =>
          /^dtr-[a-z-]+-[0-9a-f]{12}$/.test(name) && !name.endsWith(`-${id}`)
        deleteKeysWhere(containers, belongsToOtherReplica)
        if (flags.has('--prune')) deleteKeysWhere(volumes, belongsToOtherReplica)
      }
      for (const otherId of Object.keys(repairedDtr.members))
        if (otherId !== id) keepReplicaForEmergencyRepair(current, otherId)
      runReplicaContainers(current, survivor.host, id, image, installerVersion)
      Reflect.deleteProperty(survivor, 'downFromMs')
      Reflect.deleteProperty(survivor, 'unwrittenFromMs')
      Object.assign(repairedDtr, { members: { [id]: survivor }, version: installerVersion, image })
      // Image tags pushed after the surviving DTR replica's last database write are lost with the dropped replicas.
      for (const [tag, { pushedMs }] of Object.entries(repairedDtr.tags))
        if (pushedMs !== undefined && pushedMs > lastWriteMs) Reflect.deleteProperty(repairedDtr.tags, tag)
      return successExit('Beginning Docker Trusted Registry emergency repair')
    },
  }
}

export function keepReplicaForEmergencyRepair(simulation: Simulation, id: string): void {
  const member = getSimulatedDtr(simulation)?.members[id]
  const volume = member && readEngineState(simulation, member.host).volumes[`dtr-rethink-${id}`]
  if (!volume) return
  const frozenAtLastWrite = { ...member, unwrittenFromMs: getLastDatabaseWriteMs(simulation, id) }
  Object.assign(volume, { formerMember: frozenAtLastWrite })
}

export function simulateReadLastDatabaseWriteTime(simulation: Simulation, host: string, id: string): Exit {
  if (readEngineState(simulation, host).volumes[`dtr-rethink-${id}`] === undefined)
    return exit(0, 'none=1\nend=1\n')
  return exit(0, `written=${getLastDatabaseWriteSeconds(simulation, host, id)}\nend=1\n`)
}

export function simulateReplicaWipe(simulation: Simulation, host: string, id: string): Exit {
  const belongsToReplica = (name: string): boolean => new RegExp(`^dtr-[a-z-]+-${id}$`).test(name)
  removeContainersAndVolumes(ensureEngineState(simulation, host), belongsToReplica)
  return exit(0)
}
