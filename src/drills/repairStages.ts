import type { Io } from '../adapters/terminal/io.ts'
import type { HostName } from '../plan/step.ts'
import { monotonicMs } from '../run/runtime.ts'
import type { Connection } from '../workflow/observe/hostSessions.ts'
import type { ValidPlaybook } from '../workflow/observe/load.ts'
import { identifyAttempt, isSettled, listRepairStages, type Stage } from '../workflow/repair/stages.ts'
import { observeAgain, observeCluster, type StatusContext } from '../workflow/status/observeCluster.ts'
import { reportStatus } from '../workflow/status/statusReport.ts'
import { concernsFormerMachines } from '../compile/repair.ts'

/** How long to wait for an injected fault to show up in the cluster's status, or for the cluster to settle after a repair. */
const PATIENCE_MS = 120_000
const RETRY_INTERVAL_MS = 10_000

export interface StageSearch {
  readonly drillId: string
  /** The hosts that this drill phase treats as permanently lost. They are not contacted. */
  readonly lost: readonly HostName[]
  readonly isFirstStage: boolean
  /**
   * Ids (from `identifyAttempt`) of the repairs that this phase has already tried, so that no repair is repeated. `findNextStage`
   * adds each repair that it returns.
   */
  readonly attempts: Set<string>
}

/**
 * Diagnoses the cluster, and returns the stage that `runbook repair` would run next.
 * Returns undefined once the repair is finished.
 * @throws Error if there is nothing to repair before the first stage
 */
export async function findNextStage(
  written: ValidPlaybook,
  { drillId, lost, isFirstStage, attempts }: StageSearch,
  connection: Connection,
  io: Io,
): Promise<{ readonly stage: Stage; readonly context: StatusContext } | undefined> {
  const playbook = { ...written, without: lost }
  const { clock } = connection.runtime
  const deadlineMs = monotonicMs(clock) + PATIENCE_MS
  for (;;) {
    const observation = await observeAgain(playbook, connection, io)
    const context = await observeCluster(playbook, observation, connection, io)
    const report = await reportStatus(context, { ownRun: drillId })
    const stage = listRepairStages(report).find(
      one => !concernsFormerMachines(one.repair) && !attempts.has(identifyAttempt(one, report)),
    )
    if (stage) {
      attempts.add(identifyAttempt(stage, report))
      return { stage, context }
    }
    const isOverdue = monotonicMs(clock) >= deadlineMs
    if (!isFirstStage && (isOverdue || lost.length > 0 || isSettled(report))) return undefined
    if (isOverdue)
      throw new Error(`runbook repair finds nothing to do: ${report.advice[0]?.say ?? 'all is well'}`)
    await clock.sleep(RETRY_INTERVAL_MS)
  }
}
