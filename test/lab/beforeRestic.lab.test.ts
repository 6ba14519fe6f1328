import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { getRecordPath } from '../../src/diagnosis/record.ts'
import { whyMissing } from '../support/programs.ts'
import { sleep } from './command.ts'
import { labDown } from './harness.ts'
import { machineAddress } from './layout.ts'
import { whyNoLab } from './machine.ts'
import { type Minio, startMinio } from './minio.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { RegistryClient } from './registryClient.ts'
import { pushImage } from './registryRequests.ts'
import { useRestic } from './restic.ts'
import { outputOf } from './run.ts'
import { loseEverything, raiseExample, type Site } from './shipped.ts'
import { expectNothingLeft, planChanges, takeOverDtr, useRelease } from './takeover.ts'

const reason = (await whyNoLab()) ?? whyMissing('minio', 'mc', 'restic')
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

describe.skipIf(reason !== undefined)('a cluster that 0.4.0 has built', () => {
  const runRelease = useRelease('0779a06d')

  test('with DTR is brought up to date, and no pull fails', () => takeOverDtr(runRelease))

  describe('with the open registry, and has backed up,', () => {
    const readOnHost = (host: string, path: string) => site.lab.host(host).must(`cat ${path}`)
    let site: Site
    let minio: Minio
    let client: RegistryClient
    let imagesInOldSet: readonly string[]
    stopAtFirstFailure()

    async function type(line: string, expectedCode = 0): Promise<string> {
      const { code, out, err } = await site.run([...line.split(' '), site.file])
      console.info(`$ runbook ${line}\n${out}${err}`)
      expect(code, out + err).toBe(expectedCode)
      return (out + err).replaceAll(/\s+/g, ' ')
    }

    async function expectNoRequestFails(name: string, work: () => Promise<unknown>): Promise<void> {
      const { pushes, pulls } = await client.during(name, work)
      expect(pushes.tried).toBeGreaterThan(0)
      expect({ ...pushes.reasons, ...pulls.reasons }).toEqual({})
    }

    beforeAll(async () => {
      site = await raiseExample('registry-ha.yml', { quick: true, release: 'bookworm' })
      minio = await startMinio(machineAddress(site.lab.layout), ['restic'])
      site.set('backup', { to: { directory: 'backups' } })
      outputOf(await runRelease(site, 'apply', '--yes'))
      client = new RegistryClient(site, 2)
      for (let i = 0; i < 6; i++) client.acknowledged.push(await pushImage(client.access))
      imagesInOldSet = [...client.acknowledged]
      outputOf(await runRelease(site, 'backup', 'create', '--yes', '--backup', 'old'))
    })
    afterAll(async () => {
      minio.stop()
      await labDown()
      console.info(client.table())
      site.discard()
    })

    test('is healthy, and its first apply only reloads HAProxy', () =>
      expectNoRequestFails('status and apply', async () => {
        expect(await planChanges(site)).toEqual(['loadBalancer.configure'])
        await site.done('apply', site.file, '--yes')
        await expectNothingLeft(site)
      }))

    test('gets a record that 0.4.0 does not follow', async () => {
      expect(await readOnHost('r1', getRecordPath('registry-ha'))).toContain('runbook.record/2')
      const { out, err } = await runRelease(site, 'plan')
      expect(out + err).toContain('RB1282')
    })

    test('gets a member back by repair, while an edit waits', async () => {
      const before = await readOnHost('lb1', '/etc/haproxy/haproxy.cfg')
      site.set('loadBalancer.kind', 'nginx')
      await site.lab.host('r2').must('systemctl stop docker-registry && rm /etc/docker/registry/config.yml')
      await sleep(10_000)
      await expectNoRequestFails('repair', async () => {
        expect(await type('status', 18)).toContain('next: runbook repair')
        expect(await type('repair --yes')).toContain('A playbook edit is waiting')
        expect(await type('status')).toContain('3 of 3 members')
      })
      expect(await readOnHost('lb1', '/etc/haproxy/haproxy.cfg')).toBe(before)
      site.set('loadBalancer.kind', 'haproxy')
    })

    test('is backed up with restic, into a set that 0.4.0 refuses to restore', async () => {
      useRestic(site, minio)
      await expectNoRequestFails('a backup with restic', () => type('backup create --yes --backup new'))
      expect(await type('backup list')).toContain('added to restic')
      site.remove('backup.restic')
      const refused = await runRelease(site, 'restore', '--backup', 'new', '--yes-name', 'registry-ha')
      expect(refused.code, refused.out + refused.err).toBe(12)
      useRestic(site, minio)
    })

    test('loses all hosts and its storage, and comes back from the set of 0.4.0', async () => {
      await loseEverything(site)
      expect(await type('restore --backup old --yes-name registry-ha')).toContain('6 of 6 tags')
      expect(await client.findLost(imagesInOldSet)).toEqual([])
    })
  })
})
