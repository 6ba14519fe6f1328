import { createRequire } from 'node:module'
import type * as Sdk from '@dbos-inc/dbos-sdk'
import { findPackageRoot } from '../workflow/terminal/package.ts'
import { Quit } from '../workflow/terminal/exit.ts'

/** The DBOS workflow engine, an optional dependency that only team mode needs. */
export type Dbos = typeof Sdk

const DBOS_PACKAGE = '@dbos-inc/dbos-sdk'

/** @throws Quit with installation instructions if DBOS is not installed */
export function loadDbos(): Dbos {
  // Silence deprecation warnings that DBOS triggers in its PostgreSQL driver.
  process.noDeprecation = true
  try {
    // DBOS is not bundled, so load it from node_modules at run time.
    return createRequire(import.meta.url)(DBOS_PACKAGE) as Dbos
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'MODULE_NOT_FOUND') throw error
    throw new Quit(
      'usage',
      `team mode needs ${DBOS_PACKAGE}, which is not installed`,
      `npm install --no-save ${DBOS_PACKAGE}@5 in ${findPackageRoot()}, or beside a runbook that npm installed`,
    )
  }
}

/** The part of the `pg` client that team mode uses. */
export interface DatabaseConnection {
  connect(): Promise<void>
  query(text: string, values?: readonly unknown[]): Promise<{ readonly rows: readonly Row[] }>
  end(): Promise<void>
  on(event: 'error', listener: (error: Error) => void): void
}
type Row = { readonly [column: string]: unknown }

/** Creates an unconnected client, using the `pg` package that DBOS depends on. */
export function createDatabaseConnection(url: string): DatabaseConnection {
  const requireFromDbos = createRequire(createRequire(import.meta.url).resolve(DBOS_PACKAGE))
  const { Client } = requireFromDbos('pg') as { readonly Client: new (options: object) => DatabaseConnection }
  const client = new Client({ connectionString: url, keepAlive: true, connectionTimeoutMillis: 30_000 })
  // Without an error listener, a lost connection would crash the process. The next query reports the error.
  client.on('error', () => undefined)
  return client
}

export function databaseUnreachableError(message: string): Quit {
  return new Quit(
    'unreachable',
    `the database of the team does not answer: ${message}`,
    'only `runbook team` commands need the database; runbook team start starts the local database of this folder',
  )
}
