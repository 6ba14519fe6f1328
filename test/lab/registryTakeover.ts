import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { haproxyPaths } from '../../src/products/balancer/haproxyConfig.ts'
import { until } from './command.ts'
import { labDown } from './harness.ts'
import { machineAddress } from './layout.ts'
import { type Minio, startMinio } from './minio.ts'
import { typeCommand } from './operator.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { deleteHosts, useHosts } from './otherSite.ts'
import { RegistryClient } from './registryClient.ts'
import { pushImage } from './registryRequests.ts'
import { useRestic } from './restic.ts'
import { outputOf } from './run.ts'
import { raiseExample, type Site } from './shipped.ts'
import { expectNothingLeft, planChanges, type RunRelease } from './takeover.ts'

/** A release installs the open-source registry and backs it up with restic. This version takes it over, repairs it and restores it. */
export function describeRegistryTakeover(runRelease: RunRelease): void {
  describe('with the open-source registry, and has backed up with restic,', () => {
    let site: Site
    let minio: Minio
    let client: RegistryClient
    let imagesInOldSet: readonly string[]
    stopAtFirstFailure()

    beforeAll(async () => {
      const hosts = { without: ['r3', 'lb2'], spare: ['nfs', 'r4', 'n1', 'b1'] }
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

    async function expectNoRequestFails(name: string, work: () => Promise<unknown>): Promise<void> {
      const { pushes, pulls } = await client.during(name, work)
      expect(pushes.tried).toBeGreaterThan(0)
      expect({ ...pushes.reasons, ...pulls.reasons }).toEqual({})
    }

    async function loseMember(name: string): Promise<void> {
      await deleteHosts(site, [name])
      await until(`the balancer to drop ${name}`, 60_000, async () => {
        const states = await site.lab.host('lb1').must(`echo show stat | socat - ${haproxyPaths.socket}`)
        return new RegExp(`,${name},.*,DOWN,`).test(states) || undefined
      })
    }

    test('is healthy, its first apply only reloads HAProxy, and no request fails', () =>
      expectNoRequestFails('status and apply', async () => {
        expect(await planChanges(site)).toEqual(['loadBalancer.configure'])
        await site.done('apply', site.file, '--yes')
        await expectNothingLeft(site)
      }))

    test('loses a member, and repair replaces it by a host that serves every image on its own', async () => {
      await loseMember('r2')
      site.remove('hosts.r2')
      site.addHost('r4')
      site.set('registry.hosts', ['r1', 'r4'])
      await expectNoRequestFails('repair', async () => {
        const { code, printed } = await typeCommand(site, `runbook repair ${site.file} --give-up r2`)
        expect(code, printed).toBe(0)
      })
      expect(await site.done('status', site.file)).toContain('2 of 2 members')
      await expectNothingLeft(site)

      await loseMember('r1')
      client.acknowledged.push(await pushImage(client.access))
      expect(await client.findLost()).toEqual([])
    })

    test("loses its hosts and its file server, and comes back on other machines from the release's backup", async () => {
      await deleteHosts(site, ['r4', 'lb1', 'nfs'])
      useHosts(site, ['n1'], 'b1')
      const { code, printed } = await typeCommand(site, `runbook repair ${site.file} --restore old`)
      expect(code, printed).toBe(0)
      expect(printed).toContain('6 of 6 tags')
      expect(await client.findLost(imagesInOldSet)).toEqual([])
      await pushImage(client.access)
    })
  })
}
