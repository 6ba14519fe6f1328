import { expect, it } from 'vitest'
import type { BackupSet } from '../../../../src/products/backupSets/backupSet.ts'
import { formatTags } from '../../../../src/products/restic/commands.ts'

const ours = { set: 'one', cluster: 'shop', swarm: { clusterId: 'ours' } }

it.each([{ set: 'two' }, { cluster: 'other' }, { swarm: { clusterId: 'theirs' } }])(
  'a backup set with %j has other tags, so that pruning spares its snapshots',
  difference => {
    expect(formatTags({ ...ours, ...difference } as BackupSet)).not.toBe(formatTags(ours as BackupSet))
  },
)
