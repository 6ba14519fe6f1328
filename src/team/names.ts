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
