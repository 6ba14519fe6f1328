import { accessSync, constants, mkdirSync } from 'node:fs'
import { hostname } from 'node:os'
import { join, resolve } from 'node:path'
import { isSea } from 'node:sea'
import { setTimeout as sleep } from 'node:timers/promises'
import { exits, CommandError, formatCommandError } from '../adapters/terminal/exit.ts'
import type { Io } from '../adapters/terminal/io.ts'
import { holdWorkerLock, requireNoConnectionPooler, watchWorkers } from './alive.ts'
import { createChangeWorkflow } from './change.ts'
import { stopAllChildren } from '../adapters/terminal/childProcess.ts'
import { createDatabaseConnection, createDatabasePool, type Database, type Dbos, loadDbos } from './dbos.ts'
import { refreshMetricsFileForever } from './metrics.ts'
import { DBOS_APPLICATION, workflowNames } from './names.ts'
import { type NoticeTargets, openNoticeTargets } from './noticeTargets.ts'
import type { Notice } from '../adapters/notices/targets.ts'
import { buildChangeNotice } from './noticeTexts.ts'
import { enqueueNotice, sendDueNotices } from './notices.ts'
import { createScheduleStarter, createScheduleWorkflow } from './scheduler.ts'
import { findBranchCommit, readTeamSettings, TEAM_FILE, type TeamSettings } from './settings.ts'
import { createChangeStages, TEAM_DIR } from './stages.ts'
import { createTables, isPermanentFailure } from './tables.ts'
import { initTimetableFromLegacySchedules, mergeSchedulesIntoDatabase } from './timetable.ts'
import { ignoreOwnFolder } from '../adapters/terminal/gitignore.ts'

/** The version of the stored workflow format. Workers ignore workflows of other versions. */
const WORKFLOW_VERSION = '1'
/** Effectively unlimited, so that a workflow survives any number of worker crashes. */
const MAX_RECOVERY_ATTEMPTS = 1_000_000
const SETUP_LOCK_CLASS = 0x72756e63
const POLL_INTERVAL_MS = 1000
const CHECKOUT_POLL_INTERVAL_MS = 10_000

interface Configuration {
  readonly commit: string | undefined
  readonly settings: TeamSettings | undefined
  readonly targets: NoticeTargets
}

/**
 * Runs a team worker until a signal or a fatal error stops it. Then exits without shutting down the workflow engine
 * (DBOS), because a shutdown would mark the interrupted workflows as failed.
 */
export async function runWorker(url: string, branch: string, io: Io): Promise<never> {
  const sdk = loadDbos()
  requireUsableWorkerFolder(io.cwd)
  const configuration = await readWorkerConfiguration(branch, io)
  if (configuration.commit === undefined && branch !== 'HEAD')
    throw new CommandError(
      'usage',
      `the branch '${branch}' is not in this checkout`,
      'fetch it first, with `git fetch`',
    )
  await createDatabaseIfMissing(url)
  await requireNoConnectionPooler(url)
  const stopped = new Promise<void>(resolve => {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => resolve())
  })
  const failure = await Promise.race([
    stopped,
    processChangesAndSchedules(sdk, url, branch, configuration, io),
  ]).catch((error: unknown) =>
    error instanceof CommandError
      ? error
      : new CommandError('unreachable', `the team worker process has to stop: ${(error as Error).message}`),
  )
  if (failure) io.err(formatCommandError(failure))
  io.err('this worker process is stopping; another worker will continue its unfinished changes\n')
  await stopAllChildren()
  process.exit(failure ? exits[failure.exit] : exits.ok)
}

async function processChangesAndSchedules(
  sdk: Dbos,
  url: string,
  branch: string,
  initial: Configuration,
  io: Io,
): Promise<never> {
  const { DBOS } = sdk
  const workerId = `${hostname()}-${process.pid}-${Date.now().toString(36)}`
  const database = createDatabasePool(url)
  let current = initial
  const post = async (notice: Notice): Promise<void> => {
    if (current.targets.size > 0) await enqueueNotice(database, notice)
  }
  const stages = createChangeStages(io, branch)
  DBOS.registerWorkflow(
    createChangeWorkflow(sdk, stages, async event => {
      if (current.targets.size > 0) await post(buildChangeNotice(event))
    }),
    { name: workflowNames.change, maxRecoveryAttempts: MAX_RECOVERY_ATTEMPTS },
  )
  const scheduleWorkflow = DBOS.registerWorkflow(createScheduleWorkflow(sdk, post, io), {
    name: workflowNames.tick,
    maxRecoveryAttempts: MAX_RECOVERY_ATTEMPTS,
  })
  DBOS.setConfig({
    name: DBOS_APPLICATION,
    systemDatabaseUrl: url,
    applicationVersion: WORKFLOW_VERSION,
    executorID: workerId,
    logger: createDatabaseWarningLogger(io.err),
  })
  const lock = await holdWorkerLock(url, workerId)
  await launchDbos(url, sdk)
  await publishSchedules(database, initial, io)
  if (initial.settings?.metrics !== undefined)
    void refreshMetricsFileForever(url, resolve(io.cwd, initial.settings.metrics), io)
  io.err(`worker ${workerId} is ready; press Ctrl-C to stop it\n`)
  return Promise.race([
    watchWorkers(url, workerId, lock, sdk, io.err),
    repeatUntilFatalError(POLL_INTERVAL_MS, createScheduleStarter(sdk, database, scheduleWorkflow)),
    repeatUntilFatalError(POLL_INTERVAL_MS, () => sendDueNotices(database, current.targets, io.err)),
    repeatUntilFatalError(POLL_INTERVAL_MS, () => requireUsableWorkerFolder(io.cwd)),
    repeatUntilFatalError(CHECKOUT_POLL_INTERVAL_MS, async () => {
      requireUsableWorkerFolder(io.cwd)
      const updated = await reloadSettingsOnNewCommit(branch, current, post, io)
      if (updated.settings !== current.settings) await publishSchedules(database, updated, io)
      current = updated
    }),
  ])
}

async function repeatUntilFatalError(intervalMs: number, task: () => Promise<void> | void): Promise<never> {
  for (;;) {
    try {
      await task()
    } catch (error) {
      // Rethrow permanent errors. Retry the others silently, since the workflow engine already logs database outages.
      if (error instanceof CommandError || isPermanentFailure(error)) throw error
    }
    await sleep(intervalMs)
  }
}

/** Checks that the worker can start runbook and store its runs, since otherwise every change would fail. */
function requireUsableWorkerFolder(cwd: string): void {
  try {
    accessSync(isSea() ? process.execPath : (process.argv[1] ?? ''))
    accessSync(cwd)
    mkdirSync(join(cwd, TEAM_DIR), { recursive: true, mode: 0o700 })
    ignoreOwnFolder(join(cwd, TEAM_DIR))
    accessSync(join(cwd, TEAM_DIR), constants.W_OK)
  } catch (error) {
    throw new CommandError(
      'usage',
      `a team worker cannot use the folder ${cwd}: ${(error as Error).message}`,
      `start it again in the folder of the playbooks, as a user who may write to ${TEAM_DIR}`,
    )
  }
}

async function readWorkerConfiguration(branch: string, io: Io): Promise<Configuration> {
  const commit = findBranchCommit(branch, io.cwd)
  const settings = readTeamSettings(branch, io)
  return { commit, settings, targets: await openNoticeTargets(settings ?? {}, io) }
}

/** Reloads team.yml after a new commit. An invalid file is only reported, so that it cannot stop every worker. */
async function reloadSettingsOnNewCommit(
  branch: string,
  current: Configuration,
  post: (notice: Notice) => Promise<void>,
  io: Io,
): Promise<Configuration> {
  const commit = findBranchCommit(branch, io.cwd)
  if (commit === undefined || commit === current.commit) return current
  let diagnostics = ''
  const keepDiagnostics = (text: string): void => {
    diagnostics += text
    io.err(text)
  }
  try {
    return await readWorkerConfiguration(branch, {
      ...io,
      err: keepDiagnostics,
      coloured: { out: false, err: false },
    })
  } catch (error) {
    if (!(error instanceof CommandError)) throw error
    const subject = `${TEAM_FILE} of commit ${commit.slice(0, 12)} was rejected, so the previous settings stay in use`
    io.err(`${subject}: ${error.message}\n`)
    await post({
      id: `settings ${commit}`,
      event: 'settings',
      subject,
      body: `${diagnostics}${error.message}`,
    })
    return { ...current, commit }
  }
}

async function publishSchedules(database: Database, { settings }: Configuration, io: Io): Promise<void> {
  if (settings === undefined) return
  for (const logMessage of await mergeSchedulesIntoDatabase(database, settings.schedules, settings.source))
    io.err(`${logMessage}\n`)
}

/** Creates the database tables and starts the workflow engine (DBOS), under a lock so that workers do not race. */
async function launchDbos(url: string, sdk: Dbos): Promise<void> {
  const connection = createDatabaseConnection(url)
  await connection.connect()
  try {
    // Poll for the setup lock instead of waiting in a query. The worker that holds the lock may run CREATE INDEX, which
    // waits for open queries to finish, so the two workers would deadlock.
    while (!(await trySetupLock(connection))) await sleep(200)
    await createTables(connection)
    await sdk.DBOS.launch()
    await sdk.DBOS.registerQueue(workflowNames.changes, { partitionConcurrency: 1 })
    await initTimetableFromLegacySchedules(connection, sdk)
  } finally {
    await connection.end()
  }
}

async function trySetupLock(connection: Database): Promise<boolean> {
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
    // Ignore a failure to create the database: it may already exist, and connecting to it reports any real problem.
  } finally {
    await connection.end()
  }
}

function createDatabaseWarningLogger(log: (text: string) => void) {
  const logEntry = (entry: unknown): void => {
    log(`database: ${entry instanceof Error ? entry.message : String(entry)}\n`)
  }
  return { info: () => undefined, debug: () => undefined, warn: logEntry, error: logEntry }
}
