import { resolve } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import { RUNS_DIR } from '../../adapters/terminal/options.ts'
import { lookUpAnswer } from '../../plan/fact.ts'
import { type StackObservation, observeStacks } from '../../procedures/apply/stacks/observation.ts'
import { stacks } from '../../procedures/catalog/stacks.ts'
import { findPreviousRelease } from '../../products/stacks/releases.ts'
import type { Advice } from '../../views/status.ts'
import { replayJournal } from '../runs/openCommands.ts'
import { isRollbackAdvised } from '../runs/rollbackAdvice.ts'
import { loadRun } from '../runs/runFolder.ts'
import type { StatusContext } from './observeCluster.ts'

/** Time after a release during which a crash is blamed on the release. */
const RECENT_RELEASE_MS = 3_600_000

/**
 * If a deployment has broken a stack, advises rolling it back, because `runbook apply` would just deploy the same version again.
 */
export function adviseRollbackOfRelease(context: StatusContext): Advice | undefined {
  const { playbook, observation, io } = context
  const { topology, file } = playbook
  const isAnyStackUnhealthy = stacks
    .healthy(topology)
    .some(check => lookUpAnswer(check, observation.facts) === false)
  if (!isAnyStackUnhealthy) return undefined
  const say = 'roll back to the previous release'
  const failedRun = findFailedRunToRollBack(context)
  if (failedRun) return { say, next: [formatCommand({ verb: 'rollback', subject: failedRun })] }
  for (const stack of observeStacks(topology, observation.facts)) {
    const crashed = findServiceCrashingSinceRelease(
      stack,
      io.clock.now(),
      context.diagnosis.crashingDatabase?.service,
    )
    if (!crashed) continue
    const logs = formatCommand({ verb: 'logs', subject: `${stack.spec.name}_${crashed.name}`, file })
    const rollback = formatCommand({ verb: 'rollback', flags: { stack: stack.spec.name, f: file } })
    return { say: `${say}. \`${logs}\` shows why ${crashed.name} has crashed`, next: [rollback] }
  }
  return undefined
}

/**
 * Returns the id of the last run if it failed to deploy a stack, and should be rolled back.
 * A later playbook edit may have fixed the problem. In that case, only a run that used `--set` is returned.
 */
function findFailedRunToRollBack({ playbook, io }: StatusContext): string | undefined {
  try {
    const lastRun = loadRun(resolve(io.cwd, RUNS_DIR), undefined)
    const { name, inventory } = playbook.topology
    if (lastRun.plan.name !== name || lastRun.origin.inventory !== inventory) return undefined
    const { inputs, set: setFlags } = lastRun.origin
    const mayEditHaveFixedIt = inputs?.playbook !== playbook.digest && setFlags === undefined
    if (mayEditHaveFixedIt) return undefined
    return isRollbackAdvised(lastRun, replayJournal(lastRun)) ? lastRun.at.id : undefined
  } catch (error) {
    if (error instanceof CommandError) return undefined
    throw error
  }
}

/** Finds a service that started to crash after a recent release. Skips services that `runbook apply` might fix. */
function findServiceCrashingSinceRelease(
  { spec, releases, services }: StackObservation,
  nowMs: number,
  crashingDatabase?: string,
) {
  const [newest, ...earlier] = releases ?? []
  const canRollBack = newest?.outcome === 'done' && !newest.returnsTo && findPreviousRelease(releases ?? [])
  if (!canRollBack) return undefined
  if (nowMs - Date.parse(newest.at) > RECENT_RELEASE_MS) return undefined
  return services.find(({ name, progress, difference }) => {
    const image = newest.images[name]
    const mayBeFixedByApply = Boolean(difference?.changes.length)
    if (image === undefined || !progress || mayBeFixedByApply) return false
    const isImageNew = image !== earlier.find(({ images }) => name in images)?.images[name]
    if (`${spec.name}_${name}` === crashingDatabase) return isImageNew
    const hasCrashed = progress.restarted !== undefined || progress.error?.includes('non-zero exit')
    return progress.state === 'crash-looping' || (isImageNew && hasCrashed)
  })
}
