import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { whyMissing } from '../support/programs.ts'
import { until } from './command.ts'
import { findLostImages, pushImages } from './dtrClient.ts'
import { labDown } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { typeCommand } from './operator.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { awaitNodesDown, deleteHosts } from './otherSite.ts'
import { describeRegistryTakeover } from './registryTakeover.ts'
import { raiseExample, type Site } from './shipped.ts'
import { expectNothingLeft, installAndTakeOverDtr, useRelease } from './takeover.ts'

const reason = (await whyNoLab()) ?? whyMissing('minio', 'mc', 'restic')
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

describe.skipIf(reason !== undefined).each([
  ['0.7.0', '5ce17c4f'],
  ['0.6.0', '18ebe913'],
  ['0.5.0', '86ba71fe'],
])('a cluster that %s has built', (_, commit) => {
  const runRelease = useRelease(commit)

  describe('with DTR', () => {
    let site: Site
    stopAtFirstFailure()

    beforeAll(async () => {
      site = await raiseExample('dtr-ha.yml', { spare: ['d4'] })
    })
    afterAll(async () => {
      await labDown()
      site.discard()
    })

    test('is brought up to date, and no pull fails', () => installAndTakeOverDtr(site, runRelease))

    test('loses a replica, and repair replaces it by a host that takes part in the quorum', async () => {
      const client = site.lab.host('w1')
      const pushedBefore = await pushImages(site, 'w1', ['1', '2'], ['before'])
      await deleteHosts(site, ['d2'])
      await awaitNodesDown(site, 'm1', 1)
      site.remove('hosts.d2')
      site.addHost('d4', { site: 'b' })
      site.set('dtr.replicas', ['d1', 'd4', 'd3'])
      const { code, printed } = await typeCommand(site, `runbook repair ${site.file} --give-up d2`)
      expect(code, printed).toBe(0)
      expect(await findLostImages(client, pushedBefore)).toEqual([])
      expect(await site.done('status', site.file)).toContain('3 of 3 replicas')
      await expectNothingLeft(site)

      // Only one of the original replicas is left now, so DTR has a quorum only if the new one is a member.
      await deleteHosts(site, ['d1'])
      await awaitNodesDown(site, 'm1', 1)
      const isServed = async () => (await findLostImages(client, pushedBefore)).length === 0 || undefined
      await until('pulls without d1', 120_000, isServed, 2000)
      const pushedAfter = await pushImages(site, 'w1', ['1'], ['after'])
      expect(await findLostImages(client, [...pushedBefore, ...pushedAfter])).toEqual([])
    })
  })

  describeRegistryTakeover(runRelease)
})
