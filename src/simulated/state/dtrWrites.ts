import type { Simulation } from '../../simulator/simulation.ts'
import { readEngineState } from './docker.ts'
import { getSimulatedDtr, hostUnixTime, type SimulatedDtrMember, listStoppedReplicaIds } from './dtr.ts'

type DatabaseVolume = { formerMember?: SimulatedDtrMember }

/**
 * Finds a DTR replica by id, even if it was removed from the cluster and just its database volume is left. DTR's
 * `emergency-repair` works on such a replica too, because it needs nothing but the volumes.
 */
export function findCurrentOrFormerMember(
  simulation: Simulation,
  id: string,
): SimulatedDtrMember | undefined {
  const volumes = Object.keys(simulation.hosts).map(
    host => readEngineState(simulation, host).volumes[`dtr-rethink-${id}`] as DatabaseVolume | undefined,
  )
  return (
    getSimulatedDtr(simulation)?.members[id] ?? volumes.find(volume => volume?.formerMember)?.formerMember
  )
}

export function getLastDatabaseWriteMs(simulation: Simulation, id: string): number {
  const dtr = getSimulatedDtr(simulation)
  const member = findCurrentOrFormerMember(simulation, id)
  if (!dtr || !member) return 0
  const { unwrittenFromMs: frozenAtMs, downFromMs: stoppedAtMs = Infinity } = member
  if (frozenAtMs !== undefined) return frozenAtMs
  const stopTimesMs = listStoppedReplicaIds(simulation, dtr)
    .map(stoppedId => dtr.members[stoppedId]?.downFromMs ?? 0)
    .sort((a, b) => a - b)
  const stopsThatCostQuorum = Math.ceil(Object.keys(dtr.members).length / 2)
  const quorumLostMs = stopTimesMs[stopsThatCostQuorum - 1] ?? simulation.clockMs
  return Math.min(stoppedAtMs, quorumLostMs)
}

/** Returns the time of the last write to a DTR replica's database, in Unix seconds according to the host's clock. */
export function getLastDatabaseWriteSeconds(simulation: Simulation, host: string, id: string): number {
  const secondsAgo = Math.round((simulation.clockMs - getLastDatabaseWriteMs(simulation, id)) / 1000)
  return hostUnixTime(simulation, host) - secondsAgo
}
