import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { findLostImages, type PushedImage, pushImages } from './dtrClient.ts'
import { labDown } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { followAdvice, typeCommand } from './operator.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { loseEverything, raiseExample, type Site } from './shipped.ts'
import { quorumLost } from './vendor.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const example = 'dtr-ha.yml'

describe.skipIf(reason !== undefined)(
  'DTR loses all its disks and its storage beside a backup',
  { timeout: 3_000_000 },
  () => {
    let site: Site
    let pushed: readonly PushedImage[]
    stopAtFirstFailure()

    async function backUp(): Promise<void> {
      const { code, printed } = await typeCommand(site, `runbook backup create ${example}`)
      expect(code).toBe(0)
      expect(printed).toContain('6 of 6 tags can be pulled')
      const backupSets = join(site.directory, 'backups')
      const inventory = readFileSync(
        join(backupSets, readdirSync(backupSets).sort().at(-1) ?? '', 'inventory.txt'),
        'utf8',
      )
      expect(inventory.match(/(?<=^ok ).*/gm)?.sort()).toEqual(
        pushed.map(({ tag, digest }) => `${tag} ${digest}`),
      )
    }

    /** Follows the advice, then pulls every image through the balancer, by its digest and by its tag. */
    async function expectImagesBack(): Promise<void> {
      const typed = await followAdvice(site)
      expect(typed.map(({ command }) => command).join()).toContain('runbook restore')
      expect(await findLostImages(site.lab.host('w1'), pushed)).toEqual([])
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

    test('one of three replicas survives with its engine off', async () => {
      await loseEverything(site, { d3: 'docker docker.socket' })
      await expectImagesBack()
    })

    test('the only replica, after an emergency repair, survives with its engine off', async () => {
      await Promise.all(['d1', 'd2'].map(host => site.lab.host(host).kill()))
      await quorumLost(site.lab, 'd3')
      const repair = await typeCommand(site, `runbook recover dtr-majority-loss ${example} --without d1,d2`)
      expect(repair.printed).toContain('6 of 6 tags can be pulled (compared with set')
      await backUp()
      await loseEverything(site, { d3: 'docker docker.socket' })
      await expectImagesBack()
    })
  },
)
