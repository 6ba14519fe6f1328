import { resolve } from 'node:path'
import type { ValidPlaybook } from '../observe/load.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { SavedPlan } from '../../plan/saved.ts'
import type { Observation } from '../observe/observation.ts'
import { type HostsRead, requireReachable } from '../observe/readHosts.ts'
import { applyCommand, planFor } from '../planning/planFor.ts'
import { lookAtHosts } from '../observe/look.ts'
import { readCurrentFiles, type ShowFiles } from '../plans/currentFiles.ts'
import { readRecentDurations } from '../runs/durations.ts'
import { buildSavedPlan } from '../plans/planFile.ts'
import { checkRepeatedSteps } from '../runs/repeatedSteps.ts'

/** Plans a playbook against the real hosts, without changing them. The plan may have errors. */
export async function planAgainstHosts(
  playbook: ValidPlaybook,
  runsDir: string,
  io: Io,
  mergedCommit?: string,
): Promise<{ readonly saved: SavedPlan; readonly observation: Observation; readonly showFiles: ShowFiles }> {
  const { hosts: opened, optionalHosts } = await planFor(applyCommand, lookAtHosts(playbook, 'look', io))
  await using hosts = opened
  const observation = await checkRepeatedSteps(
    hosts.observation,
    playbook,
    hosts.sessions,
    { runsDir, mergedCommit },
    io,
  )
  requireReachable(observation, optionalHosts, playbook)
  return { observation, ...(await buildLivePlan(playbook, { ...hosts, observation }, runsDir, io)) }
}

/**
 * Converts a plan into the format in which plans are saved. Also reads the current text of each file that the plan would change
 * on the hosts.
 */
export async function buildLivePlan(
  playbook: ValidPlaybook,
  { observation, runtime, sessions, hostKeys }: HostsRead,
  runsDir: string,
  io: Io,
) {
  const showFiles = await readCurrentFiles(observation, runtime, sessions)
  const present = showFiles('anybody')
  const at = new Date(io.clock.now()).toISOString()
  const paces = readRecentDurations(resolve(io.cwd, runsDir))
  return { saved: buildSavedPlan(playbook, observation, 'live', { present, at, hostKeys, paces }), showFiles }
}
