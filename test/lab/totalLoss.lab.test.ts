import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { labDown } from './harness.ts'
import { sampleImage } from './images.ts'
import { whyNoLab } from './machine.ts'
import { followAdvice, typeCommand } from './operator.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { adminPassword, registryName } from './playbook.ts'
import { loseEverything, raiseExample, type Site } from './shipped.ts'
import { get } from './vendor.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const example = 'dtr-ha.yml'
const login = `export DOCKER_CONFIG=/tmp/loss; docker login -u admin --password-stdin ${registryName} >/dev/null`
const TAGS = ['app', 'web'].flatMap(name => ['1', '2', '3'].map(tag => `admin/${name}:${tag}`))

describe.skipIf(reason !== undefined)(
  'DTR loses all its disks and its storage beside a backup',
  { timeout: 3_000_000 },
  () => {
    let site: Site
    /** The images that the client pushed, each as `REPOSITORY:TAG DIGEST`. */
    const pushed: string[] = []
    stopAtFirstFailure()

    async function backUp(): Promise<void> {
      const { code, printed } = await typeCommand(site, `runbook backup create ${example}`)
      expect(code).toBe(0)
      expect(printed).toContain('6 of 6 tags can be pulled')
      const sets = join(site.directory, 'backups')
      const inventory = readFileSync(
        join(sets, readdirSync(sets).sort().at(-1) ?? '', 'inventory.txt'),
        'utf8',
      )
      expect(inventory.match(/(?<=^ok ).*/gm)?.sort()).toEqual(pushed)
    }

    /** Follows the advice, then pulls every image through the balancer, by its digest and by its tag. */
    async function expectImagesBack(): Promise<void> {
      const typed = await followAdvice(site)
      expect(typed.map(({ command }) => command).join()).toContain('runbook restore')
      for (const [tag = '', digest = ''] of pushed.map(line => line.split(' '))) {
        const [byTag, byDigest] = [tag, tag.replace(/:.*/, `@${digest}`)].map(
          name => `${registryName}/${name}`,
        )
        const pull = `docker pull ${byDigest} >/dev/null && docker pull ${byTag} && docker rmi -f ${byTag} ${byDigest} >/dev/null`
        expect(await site.lab.host('w1').must(`${login} && ${pull}`, adminPassword)).toContain(digest)
      }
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
      for (const name of ['app', 'web'])
        await get(
          site.lab,
          `https://${registryName}/api/v0/repositories/admin`,
          `-u 'admin:${adminPassword}' -d '{"name":"${name}"}'`,
        )
      for (const tag of TAGS) {
        const build = `docker commit --message ${tag} "$(docker create ${sampleImage} none)" ${registryName}/${tag} >/dev/null`
        const said = await site.lab
          .host('w2')
          .must(`${login} && ${build} && docker push ${registryName}/${tag}`, adminPassword)
        pushed.push(`${tag} ${/sha256:\w{64}/.exec(said)?.[0] ?? ''}`)
      }
      await backUp()
      expect(await site.done('status', example)).toMatch(/own images +d1 +6 of 6 tags/)
    })

    test('one of three replicas survives with its engine off', async () => {
      await loseEverything(site, { d3: 'docker docker.socket' })
      await expectImagesBack()
    })

    test('no host survives', async () => {
      await loseEverything(site)
      await expectImagesBack()
    })

    test('the only replica, after an emergency repair, survives with its engine off', async () => {
      await Promise.all(['d1', 'd2'].map(host => site.lab.host(host).kill()))
      const repair = await typeCommand(site, `runbook recover dtr-majority-loss ${example} --without d1,d2`)
      expect(repair.printed).toContain('6 of 6 tags can be pulled (compared with set')
      await backUp()
      await loseEverything(site, { d3: 'docker docker.socket' })
      await expectImagesBack()
    })
  },
)
