import { createHash } from 'node:crypto'
import { copyFileSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { findProgram } from '../support/programs.ts'
import { must } from './command.ts'
import type { Minio } from './minio.ts'
import type { Site } from './shipped.ts'

export const resticPassword = '#restic "of" the $lab'

/** Lets a site back up into a folder on its hosts, or into MinIO's bucket `restic`. Hosts get this machine's restic as a file. */
export function useRestic(site: Site, target: string | Minio, options: readonly string[] = []): void {
  const file = 'files/restic'
  copyFileSync(findProgram('restic') ?? 'restic', join(site.directory, file))
  const sha256 = createHash('sha256')
    .update(readFileSync(join(site.directory, file)))
    .digest('hex')
  const common = { password: 'env:RESTIC_PASSWORD', program: { file, sha256 }, options }
  site.env['RESTIC_PASSWORD'] = resticPassword
  if (typeof target === 'string') {
    site.set('backup.restic', { repository: target, ...common })
    site.accept('RB0572', 'all folders of the lab are on one disk')
    return
  }
  Object.assign(site.env, { S3_KEY: target.accessKey, S3_SECRET: target.secretKey })
  const env = { AWS_ACCESS_KEY_ID: 'env:S3_KEY', AWS_SECRET_ACCESS_KEY: 'env:S3_SECRET' }
  site.set('backup.restic', { repository: `s3:${target.endpoint}/restic`, env, ...common })
}

/** Asks restic itself how many snapshots each part of a backup has, such as `images`. */
export async function countSnapshots(target: string | Minio): Promise<Record<string, number>> {
  const access =
    typeof target === 'string'
      ? { RESTIC_REPOSITORY: target }
      : {
          RESTIC_REPOSITORY: `s3:${target.endpoint}/restic`,
          AWS_ACCESS_KEY_ID: target.accessKey,
          AWS_SECRET_ACCESS_KEY: target.secretKey,
        }
  const env = { ...process.env, RESTIC_PASSWORD: resticPassword, ...access }
  const listing = await must(['restic', 'snapshots', '--json', '--no-lock', '--no-cache'], { env })
  const parts = (JSON.parse(listing) as { hostname: string }[]).map(({ hostname }) => basename(hostname))
  return Object.fromEntries(parts.map(part => [part, parts.filter(other => other === part).length]))
}

/** Returns the bytes that a host has sent or received over its cable. */
export async function countTraffic(site: Site, host: string, way: 'tx' | 'rx'): Promise<number> {
  const { out } = await site.lab.host(host).enter(['grep', 'eth0:', '/proc/net/dev'])
  const counters = out.trim().split(/[:\s]+/)
  return Number(counters[way === 'rx' ? 1 : 9])
}
