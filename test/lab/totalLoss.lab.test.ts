import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { findLostImages, type PushedImage, pushImages } from './dtrClient.ts'
import { labDown } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { typeCommand } from './operator.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { loseEverything, raiseExample, type Site } from './shipped.ts'
import { until } from './command.ts'
import { quorumLost } from './vendor.ts'
import { listStore } from '../support/folders.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const example = 'dtr-ha.yml'

describe.skipIf(reason !== undefined)(
  'DTR loses replicas, a manager, and all its disks, while an upgrade waits',
  { timeout: 3_000_000 },
  () => {
    let site: Site
    let pushed: readonly PushedImage[]
    let isUpgradeWaiting = false
    stopAtFirstFailure()

    async function backUp(): Promise<void> {
      const { code, printed } = await typeCommand(site, `runbook backup create ${example}`)
      expect(code).toBe(0)
      expect(printed).toContain('6 of 6 tags can be pulled')
      const backupSets = join(site.directory, 'backups')
      const inventory = readFileSync(
        join(backupSets, listStore(backupSets).sort().at(-1) ?? '', 'inventory.txt'),
        'utf8',
      )
      expect(inventory.match(/(?<=^ok ).*/gm)?.sort()).toEqual(
        pushed.map(({ tag, digest }) => `${tag} ${digest}`),
      )
    }

    /** Types one `repair`, then pulls every image through the balancer, by its digest and by its tag. */
    async function repair(...flags: readonly string[]): Promise<string> {
      const { code, out, err } = await site.run(['repair', example, '--yes', ...flags])
      console.info(`${out}\n${err}`)
      expect(code).toBe(0)
      expect(err.includes('A playbook edit is waiting')).toBe(isUpgradeWaiting)
      expect(await findLostImages(site.lab.host('w1'), pushed)).toEqual([])
      const listImages = (host: string, name: string) =>
        site.lab.host(host).must(`docker ps --filter name=${name} --format '{{.Image}}'`)
      expect(await listImages('m3', 'ucp-controller')).toMatch(/:3\.2\.6$/m)
      expect(await listImages('d3', 'dtr-api')).toMatch(/:2\.7\.6$/m)
      return out + err
    }

    async function restoreWithSurvivor(): Promise<void> {
      await loseEverything(site, { d3: 'docker docker.socket' })
      await repair('--restore', listStore(join(site.directory, 'backups')).sort().at(-1) ?? '')
      expect(await site.run(['status', example, '--verbose']).then(({ out }) => out)).toContain(
        '3 of 3 replicas',
      )
    }

    beforeAll(async () => {
      site = await raiseExample(example)
      site.set('backup', { to: { directory: 'backups' }, images: { copy: true } })
    })
    afterAll(async () => {
      await labDown()
      site.discard()
    })

    test('a client pushes six tags, which status samples and the backup lists', async () => {
      await site.done('apply', example, '--yes')
      pushed = await pushImages(site, 'w2', ['1', '2', '3'])
      await backUp()
      expect(await site.done('status', example, '--verbose')).toMatch(/own images +d1 +6 of 6 tags/)
    })

    test('two of three replicas are destroyed: the survivor is repaired, and they join again', async () => {
      site.set('ucp.version', '3.2.7')
      site.set('dtr.version', '2.7.8')
      isUpgradeWaiting = true
      const destroy =
        'docker rm -f $(docker ps -aq -f name=dtr-); docker volume rm $(docker volume ls -q -f name=dtr-)'
      for (const host of ['d1', 'd2']) await site.lab.host(host).exec(destroy)
      await quorumLost(site.lab, 'd3')
      await repair()
      expect(await site.done('status', example, '--verbose')).toContain('3 of 3 replicas')
    })

    test('a manager is lost: it is given up only if the command names it', async () => {
      await site.lab.host('m1').kill()
      await until('a manager that the swarm misses', 120_000, async () => {
        const { out } = await site.lab.host('m2').exec('docker node ls')
        return /m1 +Down/.test(out) ? true : undefined
      })
      const refused = await site.run(['repair', example, '--yes'])
      expect(refused.code, refused.out + refused.err).toBe(19)
      await repair('--give-up', 'm1')
      const nodes = await site.lab.host('m2').must("docker node ls --format '{{.Hostname}}'")
      expect(nodes.trim().split('\n').sort()).toEqual(['d1', 'd2', 'd3', 'm2', 'm3', 'w1', 'w2'])
    })

    test('one of three replicas survives with its engine off', restoreWithSurvivor)

    test('the only replica, after an emergency repair, survives with its engine off', async () => {
      await Promise.all(['d1', 'd2'].map(host => site.lab.host(host).kill()))
      await quorumLost(site.lab, 'd3')
      expect(await repair('--give-up', 'd1,d2')).toContain('6 of 6 tags can be pulled (compared with backup')
      await backUp()
      await restoreWithSurvivor()
    })
  },
)
