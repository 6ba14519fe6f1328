import type { Database } from './dbos.ts'

/** Creates runbook's own PostgreSQL tables. The caller must hold the setup lock, so that two workers do not race. */
export async function createTables(database: Database): Promise<void> {
  await database.query(`
    CREATE SCHEMA IF NOT EXISTS runbook;
    CREATE TABLE IF NOT EXISTS runbook.timetable (
      id integer PRIMARY KEY CHECK (id = 1),
      content text NOT NULL
    );
    CREATE TABLE IF NOT EXISTS runbook.notices (
      id text PRIMARY KEY,
      content text,
      created_at timestamptz NOT NULL DEFAULT now(),
      due_at timestamptz DEFAULT now(),
      tries integer NOT NULL DEFAULT 0,
      sent_to text[] NOT NULL DEFAULT '{}',
      problem text
    );
    CREATE TABLE IF NOT EXISTS runbook.shown_plans (
      change text,
      login text,
      digest text NOT NULL,
      PRIMARY KEY (change, login)
    );
    CREATE INDEX IF NOT EXISTS notices_due ON runbook.notices (due_at) WHERE due_at IS NOT NULL`)
}

/** True for PostgreSQL's errors about a missing database, schema or table. @see https://postgresql.org/docs/current/errcodes-appendix.html */
export function isMissingTable(error: unknown): boolean {
  return ['3D000', '3F000', '42P01'].includes(getErrorCode(error))
}

/** True for errors that a retry cannot fix: a refused login, a missing permission, or missing tables. */
export function isPermanentFailure(error: unknown): boolean {
  return isMissingTable(error) || ['28000', '28P01', '42501'].includes(getErrorCode(error))
}

const getErrorCode = (error: unknown): string => (error as { readonly code?: string }).code ?? ''

/** Runs a query, and returns no rows if its table is missing, as in databases created by older versions of runbook. */
export async function readRowsIfTableExists(database: Database, query: string, values: unknown[] = []) {
  try {
    return (await database.query(query, values)).rows
  } catch (error) {
    if (isMissingTable(error)) return []
    throw error
  }
}
