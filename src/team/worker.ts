import { hostname } from 'node:os'
import { resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { exits } from '../workflow/terminal/exit.ts'
import type { Io } from '../workflow/terminal/io.ts'
import { watchWorkers } from './alive.ts'
import { changeOf } from './change.ts'
import { stopAll } from './child.ts'
import { awayFrom, type Connection, connectionTo, type Dbos, loadDbos } from './dbos.ts'
import { writeMetrics } from './metrics.ts'
import { APPLICATION, names } from './names.ts'
import { readSettings } from './settings.ts'
import { stagesIn } from './stages.ts'
import { applySchedules, tickOf } from './timetable.ts'

/** The version of the stored workflow format. Workers ignore workflows of other versions. */
const FORM = '1'
/** Effectively unlimited, so that a workflow survives any number of worker crashes. */
const MANY = 1_000_000
const MAKING = 0x72756e63

/** Processes changes and schedules until SIGINT or SIGTERM. */
export async function work(url: string, rulesFrom: string, io: Io): Promise<number> {
  const sdk = loadDbos()
  const { DBOS } = sdk
  const workerId = `${hostname()}-${process.pid}-${Date.now().toString(36)}`
  const log = (text: string): void => {
    io.err(text)
  }
  DBOS.registerWorkflow(changeOf(sdk, stagesIn(io, rulesFrom)), {
    name: names.change,
    maxRecoveryAttempts: MANY,
  })
  const settings = readSettings(io)
  const tick = DBOS.registerWorkflow(tickOf(sdk, settings?.tell, io), {
    name: names.tick,
    maxRecoveryAttempts: MANY,
  })
  DBOS.setConfig({
    name: APPLICATION,
    systemDatabaseUrl: url,
    applicationVersion: FORM,
    executorID: workerId,
    logger: loggerTo(log),
  })
  await launch(url, sdk)
  if (settings !== undefined) await applySchedules(sdk, tick, settings.schedules)
  void watchWorkers(url, workerId, sdk, log)
  if (settings?.metrics !== undefined) void writeMetrics(url, resolve(io.cwd, settings.metrics), io)
  log(`worker ${workerId} is ready; Ctrl-C ends it\n`)
  await new Promise<void>(resolve => {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, resolve)
  })
  log('stopping; another worker will continue the unfinished changes\n')
  await stopAll()
  // Exit without shutting DBOS down, because a shutdown would mark the interrupted workflows as failed.
  process.exit(exits.ok)
}

/** Creates the tables and starts DBOS. A lock prevents two workers from creating the tables at the same time. */
async function launch(url: string, { DBOS }: Dbos): Promise<void> {
  await makeDatabase(url)
  const connection = connectionTo(url)
  await connection.connect().catch((error: unknown) => {
    throw awayFrom((error as Error).message)
  })
  try {
    // Poll instead of blocking on the lock, because creating an index waits for all queries, including blocked queries.
    while (!(await tryLock(connection))) await sleep(200)
    await DBOS.launch()
    await DBOS.registerQueue(names.changes, { partitionConcurrency: 1 })
  } finally {
    await connection.end()
  }
}

async function tryLock(connection: Connection): Promise<boolean> {
  const { rows } = await connection.query('SELECT pg_try_advisory_lock($1, 0) AS got', [MAKING])
  return rows[0]?.['got'] === true
}

async function makeDatabase(url: string): Promise<void> {
  const server = new URL(url)
  const name = decodeURIComponent(server.pathname.slice(1))
  server.pathname = '/postgres'
  const connection = connectionTo(server.href)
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

function loggerTo(log: (text: string) => void) {
  const logEntry = (entry: unknown): void => {
    log(`database: ${entry instanceof Error ? entry.message : String(entry)}\n`)
  }
  return { info: () => undefined, debug: () => undefined, warn: logEntry, error: logEntry }
}
