import { createRequire } from 'node:module'
import { isSea } from 'node:sea'
import { compileFunction } from 'node:vm'
import type * as Sdk from '@dbos-inc/dbos-sdk'
import { findPackageRoot, readShippedFile } from '../adapters/terminal/package.ts'
import { CommandError } from '../adapters/terminal/exit.ts'

/** The DBOS workflow engine, an optional dependency that only team mode needs. */
export type Dbos = typeof Sdk

const DBOS_PACKAGE = '@dbos-inc/dbos-sdk'

let embeddedPackages: Record<string, unknown> | undefined

/** Loads an optional dependency of team mode, from node_modules or from inside the single-file executable. */
function loadOptionalPackage(name: typeof DBOS_PACKAGE | 'pg'): unknown {
  const nodeRequire = createRequire(import.meta.url)
  const isSingleExecutable = isSea()
  if (!isSingleExecutable) return createRequire(nodeRequire.resolve(DBOS_PACKAGE))(name)
  if (embeddedPackages === undefined) {
    const module = { exports: {} }
    const evaluateBundle = compileFunction(readShippedFile('team-packages.js').toString(), [
      'module',
      'require',
    ])
    evaluateBundle.call(undefined, module, nodeRequire)
    embeddedPackages = module.exports
  }
  return embeddedPackages[name]
}

/** @throws CommandError with installation instructions if DBOS is not installed */
export function loadDbos(): Dbos {
  // Silence deprecation warnings that DBOS triggers in its PostgreSQL driver.
  process.noDeprecation = true
  try {
    return loadOptionalPackage(DBOS_PACKAGE) as Dbos
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'MODULE_NOT_FOUND') throw error
    throw new CommandError(
      'usage',
      `team mode needs ${DBOS_PACKAGE}, which is not installed`,
      `run npm install --no-save ${DBOS_PACKAGE}@5.3 in ${findPackageRoot()}, or in the npm project where you installed runbook`,
    )
  }
}

/** The methods of a PostgreSQL client or pool (package `pg`) that runbook uses. */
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

export function createDatabaseConnection(url: string): DatabaseConnection {
  return createPostgresClient('Client', url)
}

/** Creates a PostgreSQL pool of size one, which unlike a plain client reconnects after losing its connection. */
export function createDatabasePool(url: string): Database {
  return createPostgresClient('Pool', url)
}

function createPostgresClient(kind: 'Client' | 'Pool', url: string): DatabaseConnection {
  const pg = loadOptionalPackage('pg') as {
    readonly [name in typeof kind]: new (options: object) => DatabaseConnection
  }
  const limits = { connectionTimeoutMillis: TIMEOUT_MS, query_timeout: TIMEOUT_MS, max: 1 }
  const client = new pg[kind]({ connectionString: url, keepAlive: true, ...limits })
  // Ignore connection errors here, so that they do not crash the process. The next database query reports them.
  client.on('error', () => undefined)
  return client
}

export function databaseUnreachableError(message: string): CommandError {
  return new CommandError(
    'unreachable',
    `the team database does not answer: ${message}`,
    'only `runbook team` commands need the database; runbook team start starts the local database of this folder',
  )
}
