import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { sleep, until } from './command.ts'
import { findLostImages, type PushedImage, pushImages } from './dtrClient.ts'
import { labDown } from './harness.ts'
import { storageMount } from './layout.ts'
import { whyNoLab } from './machine.ts'
import { expectExit } from './operator.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { registryName } from './playbook.ts'
import { RegistryClient } from './registryClient.ts'
import { pullImage, pushImage } from './registryRequests.ts'
import { raiseExample, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const NEEDS_ATTENTION = 18

let site: Site
const on = (host: string, line: string): Promise<string> => site.lab.host(host).must(line)
const status = (code: number): Promise<string> => expectExit(site, code, `status ${site.file}`)
const repair = (code: number): Promise<string> => expectExit(site, code, `repair ${site.file} --yes`)

async function takeDown(): Promise<void> {
  await labDown()
  site.discard()
}

describe.skipIf(reason !== undefined)('a replica of DTR without its share', () => {
  const pushed: PushedImage[] = []
  stopAtFirstFailure()
  beforeAll(async () => {
    site = await raiseExample('dtr-ha.yml', { without: ['m2', 'm3', 'w1', 'w2'], quick: true, unused: true })
    site.set('ucp.managers', ['m1'])
    site.set('ucp.workers', [])
    await site.done('apply', site.file, '--yes')
    pushed.push(...(await pushImages(site, 'm1', ['1'], ['before'])))
    // From here on, nothing mounts the share on d3 by itself.
    await on('d3', 'rm /etc/systemd/system/docker.service.d/storage.conf && systemctl daemon-reload')
  })
  afterAll(takeDown)

  /** Has Docker on m1 reach the registry's name at this host. It reads /etc/hosts again after five seconds. */
  async function sendClientTo(host: string): Promise<void> {
    const line = `${site.lab.host(host).address} ${registryName}`
    await on(
      'm1',
      `others=$(cat /etc/hosts) && printf '%s\\n' '${line}' "$(echo "$others" | sed 's/ ${registryName}//')" >/etc/hosts`,
    )
    await sleep(6000)
  }

  const isServing = async (): Promise<boolean> =>
    (await site.lab.host('d3').exec('curl -skf https://127.0.0.1/_ping')).code === 0
  const awaitServing = () => until('d3', 120_000, async () => (await isServing()) || undefined, 1000)

  const listRunning = () => on('d3', "docker ps --format '{{.Names}}'")
  const mountShare = () =>
    on('d3', `systemctl start "$(systemd-escape --path --suffix=mount ${storageMount})"`)
  const restartWithoutShare = () =>
    on('d3', `umount -l ${storageMount} && docker restart $(docker ps -q --filter name=dtr-registry-)`)

  async function expectGuardToStopReplica(): Promise<void> {
    const isStopped = async () => {
      const { code, out } = await site.lab
        .host('d3')
        .exec("test -e /etc/runbook/share-guard.stopped && docker ps --format '{{.Names}}'")
      return (code === 0 && !/dtr-(registry|nginx)/.test(out)) || undefined
    }
    await until('the guard', 120_000, isStopped, 1000)
    expect(await listRunning()).toContain('dtr-rethinkdb')
  }

  /** Starts the registry's container on the folder beneath the mount, as on a host without the guard, and pushes an image to it. */
  async function pushToLocalDisk(repository: string): Promise<void> {
    await on('d3', 'systemctl stop runbook-share-guard')
    await restartWithoutShare()
    await sendClientTo('d3')
    await awaitServing()
    pushed.push(...(await pushImages(site, 'm1', ['1'], [repository])))
    await on('d3', `test -d ${storageMount}/docker/registry/v2/repositories/admin/${repository}`)
    await on('d1', `test ! -e ${storageMount}/docker/registry/v2/repositories/admin/${repository}`)
  }

  async function expectAllImagesAt(hosts: readonly string[]): Promise<void> {
    for (const host of hosts) {
      await sendClientTo(host)
      expect(await findLostImages(site.lab.host('m1'), pushed), host).toEqual([])
    }
  }

  test('is named, is taken out, and returns with its image once the share is in /etc/fstab', async () => {
    await pushToLocalDisk('unmounted')
    expect(await findLostImages(site.lab.host('m1'), pushed)).toEqual([
      expect.stringContaining('admin/before'),
    ])
    expect(await status(NEEDS_ATTENTION)).toMatch(
      /^dtr-ha: DOWN. Clients that reach d3 cannot pull from dtr.lab. d3 \S+ has not mounted the shared storage/,
    )

    expect(await repair(NEEDS_ATTENTION)).toContain('Add the shared storage to /etc/fstab on d3')
    expect(await isServing()).toBe(false)
    expect(await on('d3', `ls -A ${storageMount}`)).toMatch(/^docker\s*$/)

    const entry = `${site.lab.host('lb1').address}:/export/dtr ${storageMount} nfs rw,sync,actimeo=0 0 0`
    await on('d3', `echo '${entry}' >>/etc/fstab`)
    await repair(0)
    await expectAllImagesAt(['d1', 'd2', 'd3'])
  })

  test('is restarted if the share was mounted after its start', async () => {
    await pushToLocalDisk('late')
    await mountShare()
    expect(await status(NEEDS_ATTENTION)).toMatch(/^dtr-ha: DOWN. [^:]* d3 \S+ still uses its own disk/)
    await repair(0)
    await expectAllImagesAt(['d1', 'd2', 'd3'])
  })

  test('does not serve after a boot without the share, and starts by itself once that is mounted', async () => {
    await on('d3', "sed -i 's/ rw,sync/ noauto,rw,sync/' /etc/fstab && sync")
    await site.lab.host('d3').kill()
    await site.lab.host('d3').start()
    await expectGuardToStopReplica()
    expect(await status(NEEDS_ATTENTION)).toMatch(
      /^dtr-ha: AT RISK. [^:]* d3 \S+ has not mounted the shared storage/,
    )

    await mountShare()
    await awaitServing()
    await expectAllImagesAt(['d3'])
    expect(await repair(0)).not.toContain('Stage')
  })

  test('does not serve after a restart of its container without the share', async () => {
    await restartWithoutShare()
    await expectGuardToStopReplica()
    await repair(0)
    await expectAllImagesAt(['d3'])
  })
})

describe.skipIf(reason !== undefined)('a member of the open-source registry without its share', () => {
  const folder = '/srv/docker-registry'
  const pushed: string[] = []
  const reach = (host: string) => ({
    ...new RegistryClient(site).access,
    address: site.lab.host(host).address,
    port: 5000,
  })
  stopAtFirstFailure()
  beforeAll(async () => {
    site = await raiseExample('registry-ha.yml', { without: ['r3'], quick: true, unused: true })
    site.set('registry.hosts', ['r1', 'r2'])
    await site.done('apply', site.file, '--yes')
    pushed.push(await pushImage(reach('r1')))
  })
  afterAll(takeDown)

  async function expectAllImages(): Promise<void> {
    for (const host of ['r1', 'r2'])
      for (const digest of pushed) await expect(pullImage(reach(host), digest)).resolves.toBeUndefined()
  }

  test('is named, and returns with its image', async () => {
    await on('r1', `umount -l ${folder} && chown 5000:5000 ${folder}`)
    pushed.push(await pushImage(reach('r1')))
    await expect(pullImage(reach('r2'), pushed[1] ?? '')).rejects.toThrow('404')
    expect(await status(NEEDS_ATTENTION)).toMatch(
      /^registry-ha: DOWN. Clients that reach r1 cannot pull from \S+ r1 \S+ has not mounted the shared storage/,
    )
    await repair(0)
    await expectAllImages()
  })

  test('does not start without it', async () => {
    await on('r2', `systemctl stop docker-registry && umount ${folder} && sed -i '\\|${folder}|d' /etc/fstab`)
    const { code } = await site.lab
      .host('r2')
      .exec('systemctl daemon-reload; systemctl start docker-registry')
    expect(code).not.toBe(0)
    await repair(0)
    await expectAllImages()
  })
})
