import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freePort } from '../unit/hosts/sshd.ts'
import { command, must, until } from './command.ts'

export interface Minio {
  readonly endpoint: string
  readonly accessKey: string
  readonly secretKey: string
  /** The value of `MC_HOST_lab`, by which MinIO's client finds this server as `lab`. */
  readonly clientUrl: string
  /** Runs MinIO's client. */
  mc(...words: string[]): Promise<string>
  stop(): void
}

/**
 * Starts MinIO on this machine, with its files in a temporary folder. Each server needs a port of its own: whatever its address,
 * it also listens on loopback, where it shares the port with any other MinIO.
 */
export async function startMinio(address: string, buckets: readonly string[]): Promise<Minio> {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-minio-'))
  const [accessKey, secretKey] = ['lab-images', 'lab-secret-key']
  const authority = `${address}:${String(await freePort())}`
  const clientUrl = `http://${accessKey}:${secretKey}@${authority}`
  const env = {
    ...process.env,
    ...{
      MINIO_ROOT_USER: accessKey,
      MINIO_ROOT_PASSWORD: secretKey,
      MINIO_BROWSER: 'off',
      MINIO_UPDATE: 'off',
    },
    ...{ HOME: folder, MC_HOST_lab: clientUrl },
  }
  const server = spawn('minio', ['server', '--address', authority, join(folder, 'data')], {
    env,
    stdio: 'ignore',
  })
  const stop = (): void => {
    server.kill('SIGKILL')
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
  }
  const makeBuckets = ['mc', 'mb', '--ignore-existing', ...buckets.map(name => `lab/${name}`)]
  await until(
    'MinIO',
    60_000,
    async () => ((await command(makeBuckets, { env })).code === 0 ? true : undefined),
    500,
  ).catch((error: unknown) => {
    stop()
    throw error
  })
  const mc = (...words: string[]) => must(['mc', ...words], { env })
  return { endpoint: `http://${authority}`, accessKey, secretKey, clientUrl, mc, stop }
}
