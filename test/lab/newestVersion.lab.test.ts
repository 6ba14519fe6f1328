import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { whyMissing } from '../support/programs.ts'
import { labDown } from './harness.ts'
import { machineAddress } from './layout.ts'
import { whyNoLab } from './machine.ts'
import { type Minio, startMinio } from './minio.ts'
import { typeCommand } from './operator.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { deleteHosts, useHosts } from './otherSite.ts'
import { RegistryClient } from './registryClient.ts'
import { pushImage } from './registryRequests.ts'
import { useRestic } from './restic.ts'
import { outputOf } from './run.ts'
import { raiseExample, type Site } from './shipped.ts'
import { expectNothingLeft, planChanges, takeOverDtr, useRelease } from './takeover.ts'

const reason = (await whyNoLab()) ?? whyMissing('minio', 'mc', 'restic')
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

describe.skipIf(reason !== undefined)('a cluster that 0.5.0 has built', () => {
  const runRelease = useRelease('86ba71fe')

  test('with DTR is brought up to date, and no pull fails', () => takeOverDtr(runRelease))

  describe('with the open registry, and has backed up with restic,', () => {
    let site: Site
    let minio: Minio
    let client: RegistryClient
    let imagesInOldSet: readonly string[]
    stopAtFirstFailure()

    beforeAll(async () => {
      const hosts = { without: ['r3', 'lb2'], spare: ['nfs', 'n1', 'b1'] }
      site = await raiseExample('registry-ha.yml', { quick: true, unused: true, ...hosts })
      minio = await startMinio(machineAddress(site.lab.layout), ['restic'])
      useHosts(site, ['r1', 'r2'], 'lb1', 'nfs')
      site.set('backup', { to: { directory: 'backups' } })
      useRestic(site, minio)
      outputOf(await runRelease(site, 'apply', '--yes'))
      client = new RegistryClient(site, 2)
      for (let i = 0; i < 6; i++) client.acknowledged.push(await pushImage(client.access))
      imagesInOldSet = [...client.acknowledged]
      outputOf(await runRelease(site, 'backup', 'create', '--yes', '--backup', 'old'))
    })
    afterAll(async () => {
      minio.stop()
      await labDown()
      site.discard()
    })

    test('is healthy, its first apply changes nothing, and no request fails', async () => {
      const { pushes, pulls } = await client.during('status and apply', async () => {
        expect(await planChanges(site)).toEqual([])
        await expectNothingLeft(site)
      })
      expect(pushes.tried).toBeGreaterThan(0)
      expect({ ...pushes.reasons, ...pulls.reasons }).toEqual({})
    })

    test('loses its hosts and its file server, and comes back on other machines from the set of 0.5.0', async () => {
      await deleteHosts(site, ['r1', 'r2', 'lb1', 'nfs'])
      useHosts(site, ['n1'], 'b1')
      const { code, printed } = await typeCommand(site, `runbook repair ${site.file} --restore old`)
      expect(code, printed).toBe(0)
      expect(printed).toContain('6 of 6 tags')
      expect(await client.findLost(imagesInOldSet)).toEqual([])
      await pushImage(client.access)
    })
  })
})
