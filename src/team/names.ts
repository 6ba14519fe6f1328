export const DBOS_APPLICATION = 'runbook'

/** Names of workflows, steps, messages and queues. These are stored in the database and must not change. */
export const workflowNames = {
  change: 'change',
  changes: 'changes',
  plan: 'plan',
  approvals: 'approvals',
  apply: 'apply',
  heard: 'heard',
  tick: 'tick',
  look: 'look',
  tell: 'tell',
} as const

export function getScheduleQueue(schedule: string): string {
  return `schedule ${schedule}`
}

export function lastFinishedRunQuery(schedule: string) {
  const queueName = getScheduleQueue(schedule)
  return { queueName, status: 'SUCCESS', sortDesc: true, limit: 1, loadOutput: true } as const
}
