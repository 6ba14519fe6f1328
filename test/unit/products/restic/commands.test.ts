import { expect, it } from 'vitest'
import type { BackupSet } from '../../../../src/products/backupSets/backupSet.ts'
import { buildResticCommand, formatTags } from '../../../../src/products/restic/commands.ts'

const ours = { set: 'one', cluster: 'shop', swarm: { clusterId: 'ours' } }

it.each([{ set: 'two' }, { cluster: 'other' }, { swarm: { clusterId: 'theirs' } }])(
  'a backup with %j has other tags, so that pruning spares its snapshots',
  difference => {
    expect(formatTags({ ...ours, ...difference } as BackupSet)).not.toBe(formatTags(ours as BackupSet))
  },
)

it("the keys of a repository's bucket count as secrets, which a dump command does not get", () => {
  const restic = { repository: '/backups', password: { secret: 'env:A' }, env: { KEY: { secret: 'env:B' } } }
  const { env } = buildResticCommand({ ...restic, options: [], mayDelete: false, folder: '/a' }, 'open', [])
  expect(env?.['RB_RESTIC_SECRETS']).toBe('KEY RESTIC_REPOSITORY RESTIC_PASSWORD')
})
