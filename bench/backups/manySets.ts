import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { stringify } from 'yaml'
import { startMinio } from '../../test/lab/minio.ts'
import { listFilesOfBackups } from '../../test/support/manySets.ts'
import { say } from '../machine.ts'
import type { Measure } from './job.ts'

const SETS = 1000

/** Measures `backup list` in a folder, and in MinIO on loopback. */
export async function withManyBackups(folder: string, measure: Measure): Promise<void> {
  const write = (name: string, text: string): void => {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text, { mode: 0o600 })
  }
  const measureStore = (place: string, to: object): Promise<void> => {
    const cluster = {
      hosts: { m1: '198.51.100.11' },
      docker: { version: '26.1' },
      swarm: { managers: ['m1'] },
    }
    write('sets.yml', stringify({ runbook: 1, name: 'shop', ...cluster, backup: { to } }))
    return measure({
      title: `\`backup list\`, 1,000 sets in ${place}`,
      folder,
      words: ['backup', 'list', 'sets.yml'],
      isDone: output => output.match(/^ {2}complete/gm)?.length === SETS,
    })
  }
  for (const [name, text] of listFilesOfBackups(SETS)) write(`sets/${name}`, text)
  await measureStore('a folder', { directory: 'sets' })
  const minio = await startMinio('127.0.0.85', ['sets'])
  try {
    say('filling the bucket')
    await minio.mc('mirror', '--quiet', join(folder, 'sets'), 'lab/sets')
    write('access', minio.accessKey)
    write('secret', minio.secretKey)
    const keys = { accessKey: 'file:access', secretKey: 'file:secret' }
    await measureStore('MinIO', {
      s3: { endpoint: minio.endpoint, bucket: 'sets', region: 'us-east-1', ...keys },
    })
  } finally {
    minio.stop()
  }
}
