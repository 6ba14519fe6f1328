import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { buildCommit } from './buildCommit.ts'
import { sleep } from './command.ts'
import { labDown } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { pullEverySecond, pushForPulls, tell } from './pulls.ts'
import { RegistryClient } from './registryClient.ts'
import { outputOf } from './run.ts'
import { raiseExample, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

/**
 * A release installs DTR and the open registry, and this version takes each over under a client.
 * @param registryChanges the kinds of the steps that this version runs on that open registry
 */
export function describeTakeover(commit: string, registryChanges: readonly string[]): void {
  describe.skipIf(reason !== undefined)(`a cluster that ${commit} has built`, () => {
    let folder: string
    let site: Site

    beforeAll(async () => {
      folder = mkdtempSync(join(tmpdir(), 'runbook-release-'))
      await buildCommit(commit, folder)
    })
    afterEach(async () => {
      await labDown()
      site.discard()
    })
    afterAll(() => {
      rmSync(folder, { recursive: true, force: true })
    })

    async function applyWithRelease(): Promise<void> {
      outputOf(await site.run(['apply', site.file, '--yes'], { program: join(folder, 'dist/main.cjs') }))
    }

    /** Returns the kinds of the steps that this version would run. `status` must find the cluster healthy as it is. */
    async function planChanges(): Promise<readonly string[]> {
      console.info(await site.done('plan', site.file))
      const out = await site.done('status', site.file, '--json')
      const { drift } = JSON.parse(out) as { drift: readonly { step: string; will: string }[] }
      return [
        ...new Set(drift.filter(({ will }) => will === 'run').map(({ step }) => step.replace(/@.*/, ''))),
      ]
    }

    async function expectNothingLeft(): Promise<void> {
      expect(await site.done('apply', site.file, '--yes')).toMatch(/\b0 changes\b/)
      await site.done('status', site.file)
    }

    test('with DTR is brought up to date, and no pull fails', async () => {
      site = await raiseExample('dtr-ha.yml')
      await applyWithRelease()
      await pushForPulls(site.lab, 'w1')
      const { pulls, done: kinds } = await pullEverySecond(site.lab, 'w1', async () => {
        const planned = await planChanges()
        await site.done('apply', site.file, '--yes')
        return planned
      })
      expect(kinds.filter(kind => !['loadBalancer.configure', 'dtr.balanceLogins'].includes(kind))).toEqual(
        [],
      )
      console.info(kinds, tell('this version took over', pulls))
      await expectNothingLeft()
      expect(pulls.failed).toEqual([])
    })

    test('with the open registry is brought up to date, and no pull fails', async () => {
      // The releases need plain secrets, and the registry's account on the hosts.
      site = await raiseExample('registry-ha.yml', { unused: true, release: 'bookworm' })
      Object.assign(site.env, {
        REGISTRY_SECRET: 'f'.repeat(64),
        ALICE_PASSWORD: 'alice-1',
        CI_PASSWORD: 'ci-pass-2',
      })
      for (const host of ['r1', 'r2', 'r3'])
        await site.lab
          .host(host)
          .must(
            'groupadd --gid 5000 images && useradd --uid 5000 --gid 5000 --shell /usr/sbin/nologin images',
          )
      site.set('storage.options', 'nfsvers=4.1,hard')
      await applyWithRelease()
      const client = new RegistryClient(site)
      // The releases let NFS remember missing files for 30 s, so new images fail at times until the mount options have changed.
      await client.during('as the release left it', () => sleep(10_000))
      await sleep(31_000)
      client.isPushing = false
      const takeover = await client.during('this version takes over', async () => {
        expect(await planChanges()).toEqual(registryChanges)
        await site.done('apply', site.file, '--yes')
      })
      client.isPushing = true
      const afterwards = await client.during('afterwards', expectNothingLeft)
      console.info(client.table())
      expect(takeover.pulls.tried).toBeGreaterThan(20)
      expect({
        ...takeover.pulls.reasons,
        ...afterwards.pulls.reasons,
        ...afterwards.pushes.reasons,
      }).toEqual({})
      expect(await client.findLost()).toEqual([])
    })
  })
}
