import type { Simulation } from '../../simulator/simulation.ts'
import { readEngineState } from './docker.ts'
import { getSimulatedDtr, hostUnixTime, type SimulatedDtrMember, listStoppedReplicaIds } from './dtr.ts'

/** An emergency repair needs only a replica's volumes, so it also works on a replica that the others have removed. */
export function findCurrentOrFormerMember(
  simulation: Simulation,
  id: string,
): SimulatedDtrMember | undefined {
  const volumes = Object.keys(simulation.hosts).map(
    host =>
      readEngineState(simulation, host).volumes[`dtr-rethink-${id}`] as
        | { formerMember?: SimulatedDtrMember }
        | undefined,
  )
  return (
    getSimulatedDtr(simulation)?.members[id] ?? volumes.find(volume => volume?.formerMember)?.formerMember
  )
}

/** Returns when a simulated DTR replica last wrote to its database: when it stopped, or when quorum was lost. */
export function getLastDatabaseWriteMs(simulation: Simulation, id: string): number {
  const dtr = getSimulatedDtr(simulation)
  const member = findCurrentOrFormerMember(simulation, id)
  if (!dtr || !member) return 0
  const { unwrittenFromMs: presetLastWriteMs } = member
  if (presetLastWriteMs !== undefined) return presetLastWriteMs
  const stopTimesMs = listStoppedReplicaIds(simulation, dtr)
    .map(stoppedId => dtr.members[stoppedId]?.downFromMs ?? 0)
    .sort((a, b) => a - b)
  const memberCount = Object.keys(dtr.members).length
  // DTR's database stopped accepting writes at the moment when half of the replicas were down.
  const quorumLostMs = stopTimesMs[Math.ceil(memberCount / 2) - 1] ?? simulation.clockMs
  return Math.min(member.downFromMs ?? quorumLostMs, quorumLostMs)
}

/** Returns that time as the host's clock has it, in Unix time. */
export function getLastDatabaseWriteSeconds(simulation: Simulation, host: string, id: string): number {
  const secondsAgo = Math.round((simulation.clockMs - getLastDatabaseWriteMs(simulation, id)) / 1000)
  return hostUnixTime(simulation, host) - secondsAgo
}
