import { execFileSync } from 'node:child_process'
import { chmodSync, existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { startLocalPostgres } from '../../../src/team/postgres.ts'
import { whyMissing } from '../../support/programs.ts'
import { startPgBouncer } from './pgbouncer.ts'

/** A PostgreSQL server for tests, as `runbook team start` makes it. */
export interface TestServer {
  readonly url: string
  /** Stops it at once, as a crash does. */
  stop(): void
  start(): Promise<void>
  end(): void
}

/** Why no server can be started here; undefined when one can. */
export const noServer = existsSync('/usr/lib/postgresql') ? undefined : whyMissing('initdb')

/** With RUNBOOK_TEAM_POOLER=session, the server is behind PgBouncer. */
export async function testServer(): Promise<TestServer> {
  const server = await startServer()
  const mode = process.env['RUNBOOK_TEAM_POOLER']
  if (mode === undefined) return server
  const pooler = await startPgBouncer(server.url, mode)
  return {
    ...server,
    url: pooler.url,
    end() {
      pooler.end()
      server.end()
    },
  }
}

async function startServer(): Promise<TestServer> {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-postgres-'))
  chmodSync(folder, 0o711)
  const { url, stop } = await startLocalPostgres(join(folder, 'postgres'))
  const command = `${stop.replace(/^as the user postgres: /, '')} -m immediate -w`
  const halt = (): void => {
    const words = stop.startsWith('as ')
      ? ['su', 'postgres', '-s', '/bin/sh', '-c', command]
      : ['sh', '-c', command]
    execFileSync(words[0] ?? '', words.slice(1), { cwd: '/', stdio: 'ignore' })
  }
  return {
    url,
    stop: halt,
    async start() {
      await startLocalPostgres(join(folder, 'postgres'))
    },
    end() {
      try {
        halt()
      } finally {
        rmSync(folder, { recursive: true, force: true })
      }
    },
  }
}
