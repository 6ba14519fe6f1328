import type { Exit } from '../../plan/fact.ts'
import type { Estate, PendingCommand } from '../../twin/estate.ts'
import { isEngineUp, ensureEngineState, peekEngine } from '../docker/estate.ts'
import { exit } from '../os/model.ts'
import {
  formatLog,
  fatalExit,
  createReplicaContainers,
  COMMAND_DURATION_MS,
  replicaVersionLabel,
} from './modelReplica.ts'
import { hostUnixTime, isReplicaRunning, twinDtr } from './state.ts'

/** Simulates `emergency-repair`: keeps one replica and drops the others. Their volumes stay unless `--prune` is set. */
export function simulateEmergencyRepair(
  image: string,
  flags: ReadonlyMap<string, string>,
  estate: Estate,
): Exit | PendingCommand {
  const id = flags.get('--existing-replica-id') ?? ''
  const dtr = twinDtr(estate)
  const member = dtr?.members[id]
  if (!flags.has('--yes')) return fatalExit('cannot prompt for a confirmation, the input device is not a TTY')
  if (!dtr || !member || !isEngineUp(estate, member.host)) return fatalExit(`Replica ${id} was not found`)
  if (peekEngine(estate, member.host).volumes[`dtr-rethink-${id}`] === undefined)
    return fatalExit(`Volumes of replica ${id} were not found on ${member.host}`)
  const version = replicaVersionLabel(estate, id, member.host)
  const wanted = image.slice(image.lastIndexOf(':') + 1)
  if (version !== '' && version !== wanted)
    return fatalExit(`The bootstrapper is ${wanted}, the replica ${id} is ${version}`)
  return {
    tookMs: COMMAND_DURATION_MS['emergency-repair'],
    finish: current => {
      const after = twinDtr(current)
      const kept = after?.members[id]
      if (!after || !kept) return fatalExit(`Replica ${id} was not found`)
      const unwrittenFromMs = getLastDatabaseWriteMs(current, id)
      for (const host of Object.keys(current.hosts).filter(other => isEngineUp(current, other))) {
        const { containers, volumes } = ensureEngineState(current, host)
        const others = (name: string): boolean =>
          /^dtr-[a-z-]+-[0-9a-f]{12}$/.test(name) && !name.endsWith(`-${id}`)
        for (const name of Object.keys(containers)) if (others(name)) Reflect.deleteProperty(containers, name)
        for (const name of Object.keys(volumes))
          if (flags.has('--prune') && others(name)) Reflect.deleteProperty(volumes, name)
      }
      createReplicaContainers(current, kept.host, id, image, wanted)
      Reflect.deleteProperty(kept, 'downFromMs')
      Reflect.deleteProperty(kept, 'unwrittenFromMs')
      after.members = { [id]: kept }
      // Tags pushed after the surviving replica's last database write are lost with the dropped replicas.
      for (const [tag, { pushedMs }] of Object.entries(after.tags))
        if (pushedMs !== undefined && pushedMs > unwrittenFromMs) Reflect.deleteProperty(after.tags, tag)
      return exit(0, '', formatLog([['info', 'Beginning Docker Trusted Registry emergency repair']]))
    },
  }
}

/** Returns the simulated time of a member's last write: when it stopped or quorum was lost, whichever came first. */
export function getLastDatabaseWriteMs(estate: Estate, id: string): number {
  const dtr = twinDtr(estate)
  const member = dtr?.members[id]
  if (!dtr || !member) return 0
  if (member.unwrittenFromMs !== undefined) return member.unwrittenFromMs
  const stopTimesMs = Object.entries(dtr.members)
    .flatMap(([other, { host, downFromMs }]) =>
      isReplicaRunning(estate, other, host) ? [] : [downFromMs ?? 0],
    )
    .sort((a, b) => a - b)
  const memberCount = Object.keys(dtr.members).length
  // The database stopped accepting writes when the majority was lost.
  const quorumLostMs = stopTimesMs[Math.ceil(memberCount / 2) - 1] ?? estate.clockMs
  return Math.min(member.downFromMs ?? quorumLostMs, quorumLostMs)
}

/** Simulates `lastWriteScript`, which prints the time of a replica's last database write. */
export function simulateLastWriteScript(estate: Estate, host: string, id: string): Exit {
  if (peekEngine(estate, host).volumes[`dtr-rethink-${id}`] === undefined) return exit(0, 'none=1\nend=1\n')
  const secondsAgo = Math.round((estate.clockMs - getLastDatabaseWriteMs(estate, id)) / 1000)
  return exit(0, `written=${hostUnixTime(estate, host) - secondsAgo}\nend=1\n`)
}

/** Simulates `wipeScript`, which deletes a replica's containers and volumes. */
export function simulateReplicaWipe(estate: Estate, host: string, id: string): Exit {
  const { containers, volumes } = ensureEngineState(estate, host)
  for (const objectsByName of [containers, volumes])
    for (const name of Object.keys(objectsByName))
      if (new RegExp(`^dtr-[a-z-]+-${id}$`).test(name)) Reflect.deleteProperty(objectsByName, name)
  return exit(0)
}
