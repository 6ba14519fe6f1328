import { listOptionalHosts } from '../../compile/usedHosts.ts'
import { resolve } from 'node:path'
import { products } from '../../procedures/catalog/products.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { SavedPlan } from '../../plan/saved.ts'
import type { Observation } from '../observe/observation.ts'
import { readHosts, requireReachable } from '../observe/readHosts.ts'
import { warnOfUnseenCluster } from '../observe/unseen.ts'
import { readCurrentFiles, type ShowFiles } from '../plans/currentFiles.ts'
import { readRecentDurations } from './durations.ts'
import { buildSavedPlan } from '../plans/planFile.ts'
import { checkRepeatedSteps } from './repeatedSteps.ts'

/** Plans a playbook against the real hosts, without changing them. The plan may have errors. */
export async function planAgainstHosts(
  playbook: ValidPlaybook,
  runsDir: string,
  io: Io,
  mergedCommit?: string,
): Promise<{ readonly saved: SavedPlan; readonly observation: Observation; readonly showFiles: ShowFiles }> {
  const {
    observation: compiled,
    runtime,
    sessions,
    hostKeys,
  } = await readHosts(playbook, products, 'look', io)
  try {
    const withWarnings = warnOfUnseenCluster(compiled, playbook)
    const observation = await checkRepeatedSteps(
      withWarnings,
      playbook,
      sessions,
      { runsDir, mergedCommit },
      io,
    )
    const optionalHosts = [...listOptionalHosts(playbook.topology, observation.plan), ...playbook.without]
    requireReachable(observation, optionalHosts, playbook)
    const showFiles = await readCurrentFiles(observation, runtime, sessions)
    const present = showFiles('anybody')
    const at = new Date(io.clock.now()).toISOString()
    const paces = readRecentDurations(resolve(io.cwd, runsDir))
    const saved = buildSavedPlan(playbook, observation, 'live', { present, at, hostKeys, paces })
    return { observation, saved, showFiles }
  } finally {
    await sessions.closeAll()
  }
}
