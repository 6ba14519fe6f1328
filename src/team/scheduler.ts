import type { Io } from '../adapters/terminal/io.ts'
import { findLastDueTime, parseCron } from './cron.ts'
import type { Database, Dbos } from './dbos.ts'
import { getScheduleQueue, workflowNames, lastFinishedRunQuery } from './names.ts'
import type { Notice } from '../adapters/notices/targets.ts'
import { buildScheduleNotice, type ScheduleResult } from './noticeTexts.ts'
import { haveProblemsChanged, runScheduledTask } from './scheduledTask.ts'
import { toSchedule, type Schedule } from './settings.ts'
import { readTimetable } from './timetable.ts'

type ScheduleWorkflow = (at: Date, schedule: Schedule) => Promise<ScheduleResult>

/** Creates the workflow that runs a scheduled task once, and notifies the team if the task's problems have changed. */
export function createScheduleWorkflow(
  { DBOS }: Dbos,
  post: (notice: Notice) => Promise<void>,
  io: Io,
): ScheduleWorkflow {
  return async (_, schedule) => {
    const id = DBOS.workflowID ?? ''
    const result = await DBOS.runStep(() => runScheduledTask(schedule, id, io), { name: workflowNames.look })
    const [last] = await DBOS.listWorkflows(lastFinishedRunQuery(schedule.name))
    if (!haveProblemsChanged(result, last?.output as ScheduleResult | undefined)) return result
    const reportProblems = (): Promise<void> => {
      io.err(
        `${schedule.name}: ${result.wrong.length === 0 ? 'all is well again' : result.wrong.join('; ')}\n`,
      )
      return post(buildScheduleNotice(id, schedule, result))
    }
    await DBOS.runStep(reportProblems, { name: workflowNames.tell })
    return result
  }
}

/**
 * Returns a function that starts each scheduled task that is due, unless the task is already running. A task that missed
 * several runs is started only once. Several workers can safely call the function at the same time.
 */
export function createScheduleStarter(
  { DBOS }: Dbos,
  database: Database,
  workflow: ScheduleWorkflow,
): () => Promise<void> {
  /** Caches each schedule's next due time, keyed by the schedule's JSON so that an edited schedule starts afresh. */
  const idleUntilMs = new Map<string, number>()
  return async () => {
    for (const stored of (await readTimetable(database))?.schedules ?? []) {
      const { name, at, sinceMs } = stored
      const [key, nowMs] = [JSON.stringify(stored), Date.now()]
      if (nowMs < (idleUntilMs.get(key) ?? 0)) continue
      const queueName = getScheduleQueue(name)
      if (!idleUntilMs.has(key)) await DBOS.registerQueue(queueName, { globalConcurrency: 1 })
      idleUntilMs.set(key, 0)
      const next = parseCron(at)
      const dueMs = findLastDueTime(next, sinceMs, nowMs)
      if (dueMs !== undefined) {
        const unfinished = await DBOS.listWorkflows({ queueName, status: ['ENQUEUED', 'PENDING'], limit: 1 })
        if (unfinished.length > 0) continue
        const due = new Date(dueMs)
        const workflowID = `sched-${name}-${due.toISOString()}`
        await DBOS.startWorkflow(workflow, { workflowID, queueName })(due, toSchedule(stored))
        await deleteOldRuns(DBOS, queueName)
      }
      idleUntilMs.set(key, next(nowMs))
    }
  }
}

/**
 * Number of past runs to keep per schedule. Without a limit, a task that runs every five minutes would add 105,000 runs a year.
 * Change requests are never deleted, because they are the record of who approved what.
 */
const KEPT_RUNS = 1000
const MAX_DELETED_AT_ONCE = 1000

export async function deleteOldRuns(DBOS: Dbos['DBOS'], queueName: string, kept = KEPT_RUNS): Promise<void> {
  const old = await DBOS.listWorkflows({
    queueName,
    status: ['SUCCESS', 'ERROR', 'CANCELLED', 'MAX_RECOVERY_ATTEMPTS_EXCEEDED'],
    sortDesc: true,
    offset: kept,
    limit: MAX_DELETED_AT_ONCE,
    loadInput: false,
    loadOutput: false,
  })
  if (old.length > 0) await DBOS.deleteWorkflows(old.map(({ workflowID }) => workflowID))
}
