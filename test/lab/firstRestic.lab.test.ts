import { describe, test } from 'vitest'
import { whyMissing } from '../support/programs.ts'
import { whyNoLab } from './machine.ts'
import { describeRegistryTakeover } from './registryTakeover.ts'
import { takeOverDtr, useRelease } from './takeover.ts'

const reason = (await whyNoLab()) ?? whyMissing('minio', 'mc', 'restic')
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

describe.skipIf(reason !== undefined)('a cluster that 0.5.0 has built', () => {
  const runRelease = useRelease('86ba71fe')

  test('with DTR is brought up to date, and no pull fails', () => takeOverDtr(runRelease))

  describeRegistryTakeover(runRelease)
})
