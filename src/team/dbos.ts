import { createRequire } from 'node:module'
import { isSea } from 'node:sea'
import { compileFunction } from 'node:vm'
import type * as Sdk from '@dbos-inc/dbos-sdk'
import { findPackageRoot, readShippedFile } from '../workflow/terminal/package.ts'
import { Quit } from '../workflow/terminal/exit.ts'

/** The DBOS workflow engine, an optional dependency that only team mode needs. */
export type Dbos = typeof Sdk

const DBOS_PACKAGE = '@dbos-inc/dbos-sdk'
const CRON_MODULE = `${DBOS_PACKAGE}/internal/scheduler/crontab` as const

let embeddedPackages: Record<string, unknown> | undefined

/** Loads DBOS or its driver `pg`: from node_modules, or from the bundle that scripts/executable.mjs puts into the single executable. */
function requireTeamPackage(name: typeof DBOS_PACKAGE | typeof CRON_MODULE | 'pg'): unknown {
  const nodeRequire = createRequire(import.meta.url)
  if (!isSea()) return createRequire(nodeRequire.resolve(DBOS_PACKAGE))(name)
  if (embeddedPackages === undefined) {
    const module = { exports: {} }
    const run = compileFunction(readShippedFile('team-packages.js').toString(), ['module', 'require'])
    run.call(undefined, module, nodeRequire)
    embeddedPackages = module.exports
  }
  return embeddedPackages[name]
}

/** @throws Quit with installation instructions if DBOS is not installed */
export function loadDbos(): Dbos {
  // Silence deprecation warnings that DBOS triggers in its PostgreSQL driver.
  process.noDeprecation = true
  return requireInstalled(DBOS_PACKAGE) as Dbos
}

type CronMatcher = new (expression: string, timezone: string) => { nextWakeupTime(afterMs: number): Date }

/**
 * Loads DBOS's internal cron parser, which its main module does not export.
 * Another parser would reject some stored schedules.
 */
export function loadCronMatcher(): CronMatcher {
  return (requireInstalled(CRON_MODULE) as { readonly TimeMatcher: CronMatcher }).TimeMatcher
}

function requireInstalled(name: typeof DBOS_PACKAGE | typeof CRON_MODULE): unknown {
  try {
    return requireTeamPackage(name)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'MODULE_NOT_FOUND') throw error
    throw new Quit(
      'usage',
      `team mode needs ${name}, which is not installed`,
      `npm install --no-save ${DBOS_PACKAGE}@5.3 in ${findPackageRoot()}, or beside a runbook that npm installed`,
    )
  }
}

/** The part of a client or pool of `pg` that team mode uses. */
export interface Database {
  query(text: string, values?: readonly unknown[]): Promise<{ readonly rows: readonly Row[] }>
  end(): Promise<void>
  on(event: 'error', listener: (error: Error) => void): void
}
export interface DatabaseConnection extends Database {
  connect(): Promise<void>
}
type Row = { readonly [column: string]: unknown }

const TIMEOUT_MS = 30_000

/** Creates an unconnected client. */
export function createDatabaseConnection(url: string): DatabaseConnection {
  return createPgObject('Client', url)
}

/** Creates a pool of one connection, which is opened again after a loss. */
export function createDatabasePool(url: string): Database {
  return createPgObject('Pool', url)
}

function createPgObject(kind: 'Client' | 'Pool', url: string): DatabaseConnection {
  const pg = requireTeamPackage('pg') as {
    readonly [name in typeof kind]: new (options: object) => DatabaseConnection
  }
  const limits = { connectionTimeoutMillis: TIMEOUT_MS, query_timeout: TIMEOUT_MS, max: 1 }
  const created = new pg[kind]({ connectionString: url, keepAlive: true, ...limits })
  // Without an error listener, a lost connection would crash the process. The next query reports the error.
  created.on('error', () => undefined)
  return created
}

export function databaseUnreachableError(message: string): Quit {
  return new Quit(
    'unreachable',
    `the database of the team does not answer: ${message}`,
    'only `runbook team` commands need the database; runbook team start starts the local database of this folder',
  )
}
