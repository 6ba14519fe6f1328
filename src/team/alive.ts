import { setTimeout as sleep } from 'node:timers/promises'
import { CommandError } from '../adapters/terminal/exit.ts'
import { createDatabaseConnection, type Database, databaseUnreachableError, type Dbos } from './dbos.ts'
import { isPermanentFailure } from './tables.ts'

/** Namespace of the PostgreSQL advisory locks that workers hold to show that they are alive. */
const WORKER_LOCK_CLASS = 0x72756e62
const POLL_INTERVAL_MS = 2000
/** A worker counts as dead only after several missed polls, because a database restart disconnects all workers briefly. */
const MAX_MISSED_POLLS = 3

interface WorkerLock {
  readonly connection: Database
  readonly backendPid: unknown
}

const sharedSessionsError = (): CommandError =>
  new CommandError(
    'usage',
    'the team database is behind a pooler that shares sessions, such as PgBouncer in transaction mode. Workers use a session lock to show that they are alive, so the pooler would make dead workers look alive, and live workers dead',
    'connect the workers to PostgreSQL itself, or set pool_mode=session for this database',
  )

/**
 * Detects a connection pooler, which would break advisory locks.
 * @throws CommandError unless each connection keeps its own PostgreSQL session
 */
export async function requireNoConnectionPooler(url: string): Promise<void> {
  const connections = [createDatabaseConnection(url), createDatabaseConnection(url)]
  const backends = new Set<unknown>()
  const pairings = new Set<string>()
  try {
    for (const connection of connections) await connection.connect()
    // Query both connections in turn to detect a connection pooler, which would share or swap their server processes.
    for (const index of [0, 1, 0, 0, 1, 1, 0, 1]) {
      const backendPid = await readBackendPid(connections[index] as Database)
      backends.add(backendPid)
      pairings.add(JSON.stringify([index, backendPid]))
    }
  } catch (error) {
    throw databaseUnreachableError((error as Error).message)
  } finally {
    await Promise.allSettled(connections.map(connection => connection.end()))
  }
  if (backends.size !== 2 || pairings.size !== 2) throw sharedSessionsError()
}

async function readBackendPid(connection: Database): Promise<unknown> {
  return (await connection.query('SELECT pg_backend_pid() AS pid')).rows[0]?.['pid']
}

/** Takes the PostgreSQL lock that marks this worker as alive. If its machine dies, the lock is freed within a minute. */
export async function holdWorkerLock(url: string, workerId: string): Promise<WorkerLock> {
  const connection = createDatabaseConnection(url)
  try {
    await connection.connect()
    await connection.query(
      'SET tcp_keepalives_idle = 20; SET tcp_keepalives_interval = 10; SET tcp_keepalives_count = 4',
    )
    // Retry until the lock is free. It can be held briefly by this worker's old connection, or by another worker that is
    // checking whether this one is alive.
    while (!(await tryWorkerLock(connection, workerId))) await sleep(POLL_INTERVAL_MS / 10)
    return { connection, backendPid: await readBackendPid(connection) }
  } catch (error) {
    await connection.end().catch(() => undefined)
    throw error
  }
}

export async function countLiveWorkers(database: Database): Promise<number> {
  const { rows } = await database.query(
    `SELECT count(*) AS workers FROM pg_locks WHERE locktype = 'advisory' AND classid = $1 AND granted
       AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`,
    [WORKER_LOCK_CLASS],
  )
  return Number(rows[0]?.['workers'])
}

/**
 * Holds the database lock that shows this worker is alive, and takes over the workflows of dead workers. Mistaking a live
 * worker for dead is safe: hosts are locked during a run, so two workers cannot change them at once.
 * @throws if this worker can no longer hold its database lock
 */
export async function watchWorkers(
  url: string,
  workerId: string,
  firstLock: WorkerLock,
  { DBOS }: Dbos,
  log: (text: string) => void,
): Promise<never> {
  let lock: WorkerLock | undefined = firstLock
  const missedPolls = new Map<string, number>()
  for (;;) {
    await sleep(POLL_INTERVAL_MS)
    try {
      lock ??= await holdWorkerLock(url, workerId)
      if ((await readBackendPid(lock.connection)) !== lock.backendPid) throw sharedSessionsError()
      await takeOverFromDeadWorkers(lock.connection, workerId, missedPolls, DBOS, log)
    } catch (error) {
      if (error instanceof CommandError || isPermanentFailure(error)) throw error
      // The database is unreachable, which the workflow engine already logs. Close the connection so that it is reopened.
      await lock?.connection.end().catch(() => undefined)
      lock = undefined
      missedPolls.clear()
    }
  }
}

/**
 * Resumes the workflows of dead workers. A worker counts as dead once its database lock has been free for several polls in a
 * row.
 * @param missedPolls for each worker, the number of consecutive polls that found its lock free
 */
async function takeOverFromDeadWorkers(
  connection: Database,
  workerId: string,
  missedPolls: Map<string, number>,
  DBOS: Dbos['DBOS'],
  log: (text: string) => void,
): Promise<void> {
  const otherWorkers = new Set<string>()
  for (const { executorId } of await listPendingWorkflows(DBOS))
    if (executorId !== undefined && executorId !== workerId) otherWorkers.add(executorId)
  for (const otherWorker of missedPolls.keys())
    if (!otherWorkers.has(otherWorker)) missedPolls.delete(otherWorker)
  for (const otherWorker of otherWorkers) {
    if (!(await tryWorkerLock(connection, otherWorker))) {
      missedPolls.delete(otherWorker)
      continue
    }
    try {
      const count = (missedPolls.get(otherWorker) ?? 0) + 1
      missedPolls.set(otherWorker, count)
      if (count >= MAX_MISSED_POLLS) await resumeWorkflowsOf(otherWorker, DBOS, log)
    } finally {
      await connection.query('SELECT pg_advisory_unlock($1, hashtext($2))', [WORKER_LOCK_CLASS, otherWorker])
    }
  }
}

async function tryWorkerLock(connection: Database, worker: string): Promise<boolean> {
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

/** Takes over a dead worker's workflows. The caller must hold that worker's lock, so that only one takeover happens. */
async function resumeWorkflowsOf(
  deadWorker: string,
  DBOS: Dbos['DBOS'],
  log: (text: string) => void,
): Promise<void> {
  for (const { workflowID, queueName } of await listPendingWorkflows(DBOS, deadWorker)) {
    log(`resuming ${workflowID}, because its worker ${deadWorker} is gone\n`)
    await DBOS.resumeWorkflow(workflowID, queueName === undefined ? {} : { queueName })
  }
}
