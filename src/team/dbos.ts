import { createRequire } from 'node:module'
import { isSea } from 'node:sea'
import { compileFunction } from 'node:vm'
import type * as Sdk from '@dbos-inc/dbos-sdk'
import { findPackageRoot, readShippedFile } from '../workflow/terminal/package.ts'
import { Quit } from '../workflow/terminal/exit.ts'

/** The DBOS workflow engine, an optional dependency that only team mode needs. */
export type Dbos = typeof Sdk

const DBOS_PACKAGE = '@dbos-inc/dbos-sdk'

let embeddedPackages: Record<string, unknown> | undefined

/** Loads DBOS or its driver `pg`: from node_modules, or from the bundle that scripts/executable.mjs puts into the single executable. */
function requireTeamPackage(name: typeof DBOS_PACKAGE | 'pg'): unknown {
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
  try {
    return requireTeamPackage(DBOS_PACKAGE) as Dbos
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
  const { Client } = requireTeamPackage('pg') as {
    readonly Client: new (options: object) => DatabaseConnection
  }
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
