import { setTimeout as sleep } from 'node:timers/promises'
import { type DatabaseConnection, createDatabaseConnection, type Dbos } from './dbos.ts'

/** The class of the PostgreSQL advisory locks that live workers hold. */
const WORKER_LOCK_CLASS = 0x72756e62
const POLL_INTERVAL_MS = 2000
/** A worker counts as dead only after several missed polls, because a database restart disconnects all workers briefly. */
const MAX_MISSED_POLLS = 3

/**
 * Holds an advisory lock to show that this worker is alive, and reassigns the workflows of dead workers. TCP keepalives
 * detect a vanished machine within a minute. If a worker is wrongly declared dead, host leases still prevent concurrent
 * changes.
 */
export async function watchWorkers(
  url: string,
  workerId: string,
  { DBOS }: Dbos,
  log: (text: string) => void,
): Promise<never> {
  for (;;) {
    const connection = createDatabaseConnection(url)
    try {
      await connection.connect()
      await connection.query('SET tcp_keepalives_idle = 20')
      await connection.query('SET tcp_keepalives_interval = 10')
      await connection.query('SET tcp_keepalives_count = 4')
      await tryWorkerLock(connection, workerId)
      const missed = new Map<string, number>()
      for (;;) {
        await sleep(POLL_INTERVAL_MS)
        await connection.query('SELECT 1')
        const others = new Set<string>()
        for (const { executorId } of await listPendingWorkflows(DBOS))
          if (executorId !== undefined && executorId !== workerId) others.add(executorId)
        for (const other of missed.keys()) if (!others.has(other)) missed.delete(other)
        for (const other of others) {
          if (!(await tryWorkerLock(connection, other))) missed.delete(other)
          else {
            try {
              const count = (missed.get(other) ?? 0) + 1
              missed.set(other, count)
              if (count >= MAX_MISSED_POLLS) await resumeWorkflowsOf(other, DBOS, log)
            } finally {
              await connection.query('SELECT pg_advisory_unlock($1, hashtext($2))', [
                WORKER_LOCK_CLASS,
                other,
              ])
            }
          }
        }
      }
    } catch {
      // The database is unreachable. DBOS already logs the error, so just reconnect.
      await connection.end().catch(() => undefined)
      await sleep(POLL_INTERVAL_MS)
    }
  }
}

async function tryWorkerLock(connection: DatabaseConnection, worker: string): Promise<boolean> {
  const { rows } = await connection.query('SELECT pg_try_advisory_lock($1, hashtext($2)) AS got', [
    WORKER_LOCK_CLASS,
    worker,
  ])
  return rows[0]?.['got'] === true
}

const listPendingWorkflows = (DBOS: Dbos['DBOS'], executorId?: string) =>
  DBOS.listWorkflows({
    status: 'PENDING',
    loadInput: false,
    loadOutput: false,
    ...(executorId !== undefined && { executorId }),
  })

/** Call only while holding the dead worker's lock, so that two workers do not take over the same workflows. */
async function resumeWorkflowsOf(
  deadWorker: string,
  DBOS: Dbos['DBOS'],
  log: (text: string) => void,
): Promise<void> {
  for (const { workflowID, queueName } of await listPendingWorkflows(DBOS, deadWorker)) {
    log(`${workflowID} is resumed: its worker ${deadWorker} is gone\n`)
    await DBOS.resumeWorkflow(workflowID, queueName === undefined ? {} : { queueName })
  }
}
