import { hostname } from 'node:os'
import { resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { exits } from '../workflow/terminal/exit.ts'
import type { Io } from '../workflow/terminal/io.ts'
import { watchWorkers } from './alive.ts'
import { createChangeWorkflow } from './change.ts'
import { stopAllChildren } from './child.ts'
import {
  databaseUnreachableError,
  type DatabaseConnection,
  createDatabaseConnection,
  type Dbos,
  loadDbos,
} from './dbos.ts'
import { writeMetrics } from './metrics.ts'
import { DBOS_APPLICATION, workflowNames } from './names.ts'
import { readTeamSettings } from './settings.ts'
import { createChangeStages } from './stages.ts'
import { applySchedules, createScheduleWorkflow } from './timetable.ts'

/** The version of the stored workflow format. Workers ignore workflows of other versions. */
const WORKFLOW_VERSION = '1'
/** Effectively unlimited, so that a workflow survives any number of worker crashes. */
const MAX_RECOVERY_ATTEMPTS = 1_000_000
const SETUP_LOCK_CLASS = 0x72756e63

/** Processes changes and schedules until SIGINT or SIGTERM. */
export async function runWorker(url: string, rulesFrom: string, io: Io): Promise<number> {
  const sdk = loadDbos()
  const { DBOS } = sdk
  const workerId = `${hostname()}-${process.pid}-${Date.now().toString(36)}`
  const log = (text: string): void => {
    io.err(text)
  }
  DBOS.registerWorkflow(createChangeWorkflow(sdk, createChangeStages(io, rulesFrom)), {
    name: workflowNames.change,
    maxRecoveryAttempts: MAX_RECOVERY_ATTEMPTS,
  })
  const settings = readTeamSettings(io)
  const tick = DBOS.registerWorkflow(createScheduleWorkflow(sdk, settings?.tell, io), {
    name: workflowNames.tick,
    maxRecoveryAttempts: MAX_RECOVERY_ATTEMPTS,
  })
  DBOS.setConfig({
    name: DBOS_APPLICATION,
    systemDatabaseUrl: url,
    applicationVersion: WORKFLOW_VERSION,
    executorID: workerId,
    logger: createWarningLogger(log),
  })
  await launchDbos(url, sdk)
  if (settings !== undefined) await applySchedules(sdk, tick, settings.schedules)
  void watchWorkers(url, workerId, sdk, log)
  if (settings?.metrics !== undefined) void writeMetrics(url, resolve(io.cwd, settings.metrics), io)
  log(`worker ${workerId} is ready; Ctrl-C ends it\n`)
  await new Promise<void>(resolve => {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, resolve)
  })
  log('stopping; another worker will continue the unfinished changes\n')
  await stopAllChildren()
  // Exit without shutting DBOS down, because a shutdown would mark the interrupted workflows as failed.
  process.exit(exits.ok)
}

/** Creates the tables and starts DBOS. A lock prevents two workers from creating the tables at the same time. */
async function launchDbos(url: string, { DBOS }: Dbos): Promise<void> {
  await createDatabaseIfMissing(url)
  const connection = createDatabaseConnection(url)
  await connection.connect().catch((error: unknown) => {
    throw databaseUnreachableError((error as Error).message)
  })
  try {
    // Poll instead of blocking on the lock, because creating an index waits for all queries, including blocked queries.
    while (!(await trySetupLock(connection))) await sleep(200)
    await DBOS.launch()
    await DBOS.registerQueue(workflowNames.changes, { partitionConcurrency: 1 })
  } finally {
    await connection.end()
  }
}

async function trySetupLock(connection: DatabaseConnection): Promise<boolean> {
  const { rows } = await connection.query('SELECT pg_try_advisory_lock($1, 0) AS got', [SETUP_LOCK_CLASS])
  return rows[0]?.['got'] === true
}

async function createDatabaseIfMissing(url: string): Promise<void> {
  const server = new URL(url)
  const name = decodeURIComponent(server.pathname.slice(1))
  server.pathname = '/postgres'
  const connection = createDatabaseConnection(server.href)
  try {
    await connection.connect()
    const { rows } = await connection.query('SELECT 1 FROM pg_database WHERE datname = $1', [name])
    if (rows.length === 0) await connection.query(`CREATE DATABASE "${name.replaceAll('"', '""')}"`)
  } catch {
    // The database may already exist, or permission may be missing. Connecting later reports any real problem.
  } finally {
    await connection.end()
  }
}

function createWarningLogger(log: (text: string) => void) {
  const logEntry = (entry: unknown): void => {
    log(`database: ${entry instanceof Error ? entry.message : String(entry)}\n`)
  }
  return { info: () => undefined, debug: () => undefined, warn: logEntry, error: logEntry }
}
