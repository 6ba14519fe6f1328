import { copyFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { whyMissing } from '../support/programs.ts'
import { must } from './command.ts'
import { labDown } from './harness.ts'
import { machineAddress } from './layout.ts'
import { whyNoLab } from './machine.ts'
import { type Minio, startMinio } from './minio.ts'
import { followAdvice, typeCommand } from './operator.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { RegistryClient } from './registryClient.ts'
import { pushImage } from './registryRequests.ts'
import { loseEverything, raiseExample, type Site } from './shipped.ts'
import { diskOf } from './storage.ts'

const reason = (await whyNoLab()) ?? whyMissing('minio', 'mc')
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const example = 'registry-ha.yml'

describe.skipIf(reason !== undefined).each(['a folder', 'MinIO'])(
  'the open registry on %s loses everything beside a backup',
  storage => {
    let site: Site
    let client: RegistryClient
    let minio: Minio | undefined
    stopAtFirstFailure()

    /** Gives the host that takes the snapshots MinIO's client. */
    async function installClient({ clientUrl }: Minio): Promise<void> {
      const host = site.lab.host('lb1')
      copyFileSync((await must(['sh', '-c', 'command -v mc'])).trim(), host.path('/usr/local/lib/mc'))
      await host.must(
        'cat >/usr/local/bin/mc && chmod +x /usr/local/bin/mc',
        `#!/bin/sh\nMC_HOST_lab=${clientUrl} exec /usr/local/lib/mc "$@"\n`,
      )
    }

    async function lose(survivors?: { readonly [host: string]: string }): Promise<void> {
      await loseEverything(site, survivors)
      if (!minio) return
      await minio.mc('rm', '--recursive', '--force', 'lab/images')
      await installClient(minio)
    }

    async function expectImagesBack(): Promise<void> {
      const typed = await followAdvice(site)
      expect(typed.map(({ printed }) => printed).join()).toContain(
        '6 of 6 tags can be pulled (compared with backup',
      )
      expect(await client.findLost()).toEqual([])
    }

    beforeAll(async () => {
      site = await raiseExample(example, { quick: true, release: 'bookworm' })
      site.set('backup', { to: { directory: 'backups' } })
      if (storage !== 'MinIO') return
      minio = await startMinio(machineAddress(site.lab.layout), ['images', 'snapshots'])
      Object.assign(site.env, { S3_KEY: minio.accessKey, S3_SECRET: minio.secretKey })
      const keys = { accessKey: 'env:S3_KEY', secretKey: 'env:S3_SECRET' }
      site.set('storage', {
        kind: 's3',
        bucket: 'images',
        region: 'us-east-1',
        endpoint: minio.endpoint,
        secure: false,
        ...keys,
      })
      const [bucket, copy] = ['lab/images', 'lab/snapshots/{set}']
      const mirror = ['mc', 'mirror', '--quiet', '--overwrite', '--remove']
      site.set('backup.images', {
        snapshot: { host: 'lb1', command: [...mirror, bucket, copy], restore: [...mirror, copy, bucket] },
      })
      await installClient(minio)
    })
    afterAll(async () => {
      minio?.stop()
      await labDown()
      site.discard()
    })

    test('a client pushes six tags, which the backup lists', async () => {
      await site.done('apply', example, '--yes')
      client = new RegistryClient(site)
      for (let i = 0; i < 6; i++) client.acknowledged.push(await pushImage(client.access))
      expect((await typeCommand(site, `runbook backup create ${example}`)).printed).toContain(
        '6 of 6 tags can be pulled',
      )
    })

    test('only the storage is emptied', async () => {
      if (minio) await minio.mc('rm', '--recursive', '--force', 'lab/images/docker')
      else rmSync(join(diskOf(site.lab.layout), 'export/registry/docker'), { recursive: true })
      await expectImagesBack()
    })

    // A snapshot cannot be added to newer images.
    if (storage === 'a folder')
      test('the storage is emptied, and a push and an apply come before anybody looks', async () => {
        rmSync(join(diskOf(site.lab.layout), 'export/registry/docker'), { recursive: true })
        const newer = await pushImage(client.access)
        await site.done('apply', example, '--yes')
        client.acknowledged.push(newer)
        await expectImagesBack()
        client.acknowledged.pop()
      })

    test('no host survives', async () => {
      await lose()
      await expectImagesBack()
    })

    // A survivor is treated alike on every storage.
    if (storage === 'MinIO') return

    test('one of three members survives with its registry off', async () => {
      await lose({ r3: 'docker-registry' })
      await expectImagesBack()
    })

    test('the only member survives with its registry off', async () => {
      site.set('registry.hosts', ['r3'])
      await site.done('apply', example, '--yes', '--prune')
      await lose({ r3: 'docker-registry' })
      await expectImagesBack()
    })
  },
)
