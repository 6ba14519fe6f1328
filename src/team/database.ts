import { join } from 'node:path'
import { fetchAndMaskSecrets } from '../adapters/secrets/secrets.ts'
import { CommandError } from '../adapters/terminal/exit.ts'
import type { Io } from '../adapters/terminal/io.ts'
import { sha256Hex } from '../plan/canonical.ts'
import { readLocalPostgresUrl, startLocalPostgres } from './postgres.ts'
import { TEAM_DIR } from './stages.ts'

const DATABASE_VARIABLE = 'RUNBOOK_TEAM_DATABASE'

/**
 * Returns the URL of the team's database. Defaults to the local PostgreSQL server of the current folder.
 * @param databaseFlag the value of `--database`: a URL, or a secret reference such as `env:NAME`
 * @throws CommandError if there is no database, or if the flag contains a password
 */
export async function resolveDatabaseUrl(databaseFlag: string | undefined, io: Io): Promise<string> {
  const url = (await configuredDatabaseUrl(databaseFlag, io)) ?? readLocalPostgresUrl(localPostgresFolder(io))
  if (url !== undefined) return url
  throw new CommandError(
    'usage',
    'no team database is set up for this folder',
    `create one with runbook team start, or name an existing database with --database env:NAME, or in ${DATABASE_VARIABLE}`,
  )
}

export async function resolveOrStartDatabase(databaseFlag: string | undefined, io: Io): Promise<string> {
  const configuredUrl = await configuredDatabaseUrl(databaseFlag, io)
  if (configuredUrl !== undefined) return configuredUrl
  const { url, stop: stopCommand } = await startLocalPostgres(localPostgresFolder(io))
  io.err(
    `database: using this folder's local PostgreSQL server, which keeps running after the worker exits. To stop it, ${stopCommand}\n`,
  )
  return url
}

/** Returns PostgreSQL's data folder. Root gets a system folder, because the postgres user cannot enter root's home. */
function localPostgresFolder({ cwd }: Io): string {
  if (process.getuid?.() !== 0) return join(cwd, TEAM_DIR, 'postgres')
  return join('/var/lib/runbook-team', sha256Hex(cwd).slice(0, 16))
}

async function configuredDatabaseUrl(databaseFlag: string | undefined, io: Io): Promise<string | undefined> {
  const reference =
    databaseFlag ?? ((io.env[DATABASE_VARIABLE] ?? '') === '' ? undefined : `env:${DATABASE_VARIABLE}`)
  if (reference === undefined) return undefined
  const isUrl = /^postgres(ql)?:\/\//.test(reference)
  const url = isUrl
    ? reference
    : (await fetchAndMaskSecrets([reference], { env: io.env, folder: io.cwd }))(reference)
  if (!URL.canParse(url) || !/^postgres(ql)?:$/.test(new URL(url).protocol))
    throw new CommandError(
      'usage',
      'the team database setting must be a URL like postgresql://user@host/name',
      'pass the variable or file that contains the URL: --database env:NAME',
    )
  if (isUrl && hasPassword(new URL(url)))
    throw new CommandError(
      'usage',
      'a password on the command line can be seen by everybody on this machine',
      `put the URL into a variable: --database env:${DATABASE_VARIABLE}`,
    )
  return url
}

/** True if a PostgreSQL URL contains a password, either after the user name or as a query parameter. */
function hasPassword({ password, searchParams }: URL): boolean {
  return password !== '' || searchParams.has('password') || searchParams.has('sslpassword')
}
