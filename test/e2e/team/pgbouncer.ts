import { spawn } from 'node:child_process'
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { findFreePort } from '../../../src/team/postgres.ts'

const env = { PATH: `${process.env['PATH'] ?? ''}:/usr/sbin` }

/** Starts PgBouncer on loopback in front of a server. @param more lines for its configuration */
export async function startPgBouncer(serverUrl: string, mode: string, ...more: readonly string[]) {
  const url = new URL(serverUrl)
  const port = await findFreePort()
  const folder = mkdtempSync(join(tmpdir(), 'runbook-pgbouncer-'))
  chmodSync(folder, 0o755)
  const lines = [
    ...['[databases]', `* = host=127.0.0.1 port=${url.port} user=${url.username} password=${url.password}`],
    ...['[pgbouncer]', 'listen_addr=127.0.0.1', `listen_port=${port}`, 'unix_socket_dir=', 'auth_type=any'],
    ...[`pool_mode=${mode}`, 'default_pool_size=60', 'server_login_retry=1', ...more],
  ]
  writeFileSync(join(folder, 'pgbouncer.ini'), `${lines.join('\n')}\n`)
  const user = process.getuid?.() === 0 ? ['-u', 'postgres'] : []
  const child = spawn('pgbouncer', [...user, join(folder, 'pgbouncer.ini')], {
    env,
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  await new Promise<void>((resolve, reject) => {
    let log = ''
    child.once('error', reject).once('exit', () => reject(new Error(log)))
    child.stderr.on('data', (chunk: Buffer) => {
      if ((log = log.slice(-1000) + chunk.toString()).includes('process up')) resolve()
    })
  })
  url.port = String(port)
  return {
    url: url.href,
    end(): void {
      child.kill('SIGKILL')
      rmSync(folder, { recursive: true, force: true })
    },
  }
}
