import type { Simulation } from '../../simulator/simulation.ts'
import { readEngineState } from './docker.ts'
import { getSimulatedDtr, hostUnixTime, type SimulatedDtrMember, listStoppedReplicaIds } from './dtr.ts'

type DatabaseVolume = { formerMember?: SimulatedDtrMember }

/** An emergency repair needs only a replica's volumes, so it also works on a replica that the others have removed. */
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

/** Returns Unix time, as the host's clock has it. */
export function getLastDatabaseWriteSeconds(simulation: Simulation, host: string, id: string): number {
  const secondsAgo = Math.round((simulation.clockMs - getLastDatabaseWriteMs(simulation, id)) / 1000)
  return hostUnixTime(simulation, host) - secondsAgo
}
