import type { ScheduledWorkflowFn } from '@dbos-inc/dbos-sdk'
import { Quit } from '../workflow/terminal/exit.ts'
import type { Io } from '../workflow/terminal/io.ts'
import type { Dbos } from './dbos.ts'
import {
  type ScheduleResult,
  haveProblemsChanged,
  runScheduledTask,
  sendNotification,
} from './scheduledTask.ts'
import { workflowNames } from './names.ts'
import { type Schedule, TEAM_FILE } from './settings.ts'

type ScheduleWorkflow = (at: Date, schedule: unknown) => Promise<ScheduleResult>

/** Creates the workflow for one occurrence of a schedule. Sends a notification if the problems differ from the last run. */
export function createScheduleWorkflow(
  { DBOS }: Dbos,
  command: readonly string[] | undefined,
  io: Io,
): ScheduleWorkflow {
  return async (_, context) => {
    const schedule = context as Schedule
    const id = DBOS.workflowID ?? ''
    const result = await DBOS.runStep(() => runScheduledTask(schedule, id, io), { name: workflowNames.look })
    const [last] = await DBOS.listWorkflows({
      scheduleName: schedule.name,
      status: 'SUCCESS',
      sortDesc: true,
      limit: 1,
      loadOutput: true,
    })
    if (!haveProblemsChanged(result, last?.output as ScheduleResult | undefined)) return result
    await DBOS.runStep(
      async () => {
        const problem =
          command === undefined ? undefined : await sendNotification(command, schedule, result, io)
        io.err(
          `${schedule.name}: ${result.wrong.length === 0 ? 'all is well again' : result.wrong.join('; ')}\n`,
        )
        if (problem !== undefined)
          io.err(`${schedule.name}: the notification could not be sent: ${problem}\n`)
      },
      { name: workflowNames.tell },
    )
    return result
  }
}

/** Replaces the schedules in the database with those from team.yml. @throws Quit on an invalid cron expression */
export async function applySchedules(
  { DBOS }: Dbos,
  tick: ScheduleWorkflow,
  schedules: readonly Schedule[],
): Promise<void> {
  const queueOf = ({ name }: Schedule): string => `schedule ${name}`
  for (const schedule of schedules) {
    await DBOS.registerQueue(queueOf(schedule), { globalConcurrency: 1 })
    try {
      await DBOS.applySchedules([
        {
          scheduleName: schedule.name,
          // The cast is needed because the workflow returns a result, which the next occurrence reads.
          workflowFn: tick as unknown as ScheduledWorkflowFn,
          schedule: schedule.at,
          context: schedule,
          cronTimezone: 'UTC',
          automaticBackfill: true,
          queueName: queueOf(schedule),
        },
      ])
    } catch (error) {
      throw new Quit(
        'invalid',
        `${TEAM_FILE}: 'at' of ${schedule.name}, '${schedule.at}', is not a valid cron expression: ${(error as Error).message}`,
        "as in a crontab: '*/15 * * * *' is every quarter of an hour",
      )
    }
  }
  for (const { scheduleName } of await DBOS.listSchedules())
    if (!schedules.some(({ name }) => name === scheduleName)) await DBOS.deleteSchedule(scheduleName)
}
