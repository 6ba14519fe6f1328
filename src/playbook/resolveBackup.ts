import { mapValues } from '../plan/collections.ts'
import type { StoreAddress } from '../plan/step.ts'
import type { BackupSection, BackupTarget, Bucket, ResticSection } from './generated/schema.gen.ts'
import type { ReadLocal } from './localFile.ts'
import type { Path } from './placed.ts'
import type { HashLocalFile } from './resolveProducts.ts'
import type { ResticSpec } from './restic.ts'
import type { BackupSpec } from './topology.ts'

export function buildBackupSpec(
  section: BackupSection,
  hashLocalFile: HashLocalFile,
  read: ReadLocal,
): BackupSpec {
  const { encrypt, images, restic, spool = '/var/lib/runbook/backup' } = section
  const ageEncryption = encrypt && {
    recipients: encrypt.recipients ?? [],
    identity: { secret: encrypt.identity },
  }
  return {
    store: {
      ...getBackupDestination(section.to, hashLocalFile),
      ...(ageEncryption !== undefined && { age: ageEncryption }),
    },
    maxAgeSeconds: (section.maxAgeHours ?? 24) * 3600,
    ...(section.keep !== undefined && { keep: section.keep }),
    ...(section.trial === true && { isTried: true }),
    ...(section.swarmHost !== undefined && { swarmHost: section.swarmHost }),
    ...(section.stopEngine === false && { omitsRaftLog: true }),
    ...(section.replica !== undefined && { replicaHost: section.replica }),
    ...(section.passphrase !== undefined && { passphrase: { secret: section.passphrase } }),
    spool,
    ...(restic && { restic: buildResticSpec(restic, spool, read) }),
    ...(images?.copy === true && { images: { kind: 'copy' } }),
    ...(images?.snapshot !== undefined && { images: { kind: 'snapshot', ...images.snapshot } }),
    ...(images?.elsewhere !== undefined && { images: { kind: 'elsewhere', where: images.elsewhere } }),
  }
}

function buildResticSpec(section: ResticSection, spool: string, read: ReadLocal): ResticSpec {
  const { repository, password, env = {}, options = [], prune = true, program } = section
  const { url = '', file, sha256 = '' } = program ?? {}
  const isSecretReference = /^(env|file|age|cmd|prompt):/.test(repository)
  return {
    repository: isSecretReference ? { secret: repository } : repository,
    password: { secret: password },
    env: mapValues(env, secret => ({ secret })),
    options,
    mayDelete: prune,
    folder: `${spool}/.restic`,
    ...(program && {
      program: file === undefined ? { url, sha256 } : { file, sha256, bytes: read.size?.(file) },
    }),
  }
}

function getBackupDestination(
  { directory, host, s3 }: BackupTarget,
  hashLocalFile: HashLocalFile,
): StoreAddress {
  if (directory !== undefined) return { directory }
  if (host !== undefined) return { host: host.name, path: host.path }
  return s3 === undefined
    ? { directory: 'backups' }
    : buildS3StoreAddress(s3, ['backup', 'to', 's3'], hashLocalFile)
}

export function buildS3StoreAddress(section: Bucket, path: Path, hashLocalFile: HashLocalFile): StoreAddress {
  const { endpoint, region, bucket, accessKey, secretKey, sessionToken, ca } = section
  const prefix = (section.prefix ?? '').replace(/^\/+|\/+$/g, '')
  return {
    s3: {
      endpoint,
      region,
      bucket,
      prefix: prefix === '' ? '' : `${prefix}/`,
      accessKey: { secret: accessKey },
      secretKey: { secret: secretKey },
      ...(sessionToken !== undefined && { sessionToken: { secret: sessionToken } }),
      ...(ca !== undefined && { ca: hashLocalFile(ca, 'certificate', [...path, 'ca']) }),
    },
  }
}
