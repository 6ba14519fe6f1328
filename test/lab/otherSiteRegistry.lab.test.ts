import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { whyMissing } from '../support/programs.ts'
import { labDown } from './harness.ts'
import { machineAddress } from './layout.ts'
import { whyNoLab } from './machine.ts'
import { type Minio, startMinio } from './minio.ts'
import { typeCommand } from './operator.ts'
import {
  backUp,
  deleteControllerState,
  deleteHosts,
  keepOnlyCopyOfRepository,
  useFileServer,
  useHosts,
} from './otherSite.ts'
import { RegistryClient } from './registryClient.ts'
import { pushImage } from './registryRequests.ts'
import { useRestic } from './restic.ts'
import { raiseExample, type Site } from './shipped.ts'

const reason = (await whyNoLab()) ?? whyMissing('minio', 'mc', 'restic')
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

describe.skipIf(reason !== undefined)(
  'one edit and one repair bring every tag of the open registry back',
  () => {
    let site: Site
    let client: RegistryClient
    let minio: Minio
    let backupName: string

    async function expectRepair(): Promise<void> {
      const { code, printed } = await typeCommand(site, `runbook repair ${site.file} --restore ${backupName}`)
      expect(code, printed).toBe(0)
      expect(printed).toContain('6 of 6 tags')
      expect(await client.findLost()).toEqual([])
      await pushImage(client.access)
    }

    beforeAll(async () => {
      const hosts = { without: ['r3', 'lb2'], spare: ['nfs', 'n1', 'b1'] }
      site = await raiseExample('registry-ha.yml', { quick: true, unused: true, ...hosts })
      minio = await startMinio(machineAddress(site.lab.layout), ['restic', 'copy'])
      useHosts(site, ['r1', 'r2'], 'lb1', 'nfs')
      site.set('backup', { to: { directory: 'backups' } })
      useRestic(site, minio)
      await site.done('apply', site.file, '--yes')
      client = new RegistryClient(site)
      for (let i = 0; i < 6; i++) client.acknowledged.push(await pushImage(client.access))
      backupName = await backUp(site)
    })
    afterAll(async () => {
      minio.stop()
      await labDown()
      site.discard()
    })

    test('onto another file server, while the mounts of the dead one hang', async () => {
      await deleteHosts(site, ['nfs'])
      await site.lab.host('r1').must('sleep 5')
      useFileServer(site, 'lb1')
      await expectRepair()
    })

    test("onto fewer and other hosts, from a copy of the repository, without the controller's folder", async () => {
      await keepOnlyCopyOfRepository(site, minio)
      await deleteHosts(site, ['r1', 'r2', 'lb1'])
      deleteControllerState(site)
      useHosts(site, ['n1'], 'b1')
      await expectRepair()
    })
  },
)
