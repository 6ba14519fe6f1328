import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { emptyStores } from '../../../src/simulated/faults/damage.ts'
import { getBlobStoreId, getSimulatedDtr } from '../../../src/simulated/state/dtr.ts'
import {
  getSimulatedStore,
  listSimulatedImages,
  setSimulatedStore,
} from '../../../src/simulated/state/storage.ts'
import { getOsState } from '../../../src/os/bareHost.ts'
import { getMutableSimulatedHostState } from '../../../src/steps/kinds/simulatedState.ts'
import { installForTest, rewritePlaybook, type Operated, type Screen } from './operated.ts'
import { listStore } from '../../support/folders.ts'
import { acceptOpenRegistry } from '../../support/openRegistry.ts'

const EXPORT = 'nfs://198.51.100.40/export/registry'
const BUCKET = 'https://s3.example.com/images'
const NFS = `{ kind: nfs, url: "${EXPORT}" }`
const S3 = '{ kind: s3, bucket: images, region: r, endpoint: "https://s3.example.com" }'
const BACKUP =
  'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { copy: true }, keep: 1 }\n'
const ACCEPT = acceptOpenRegistry({ code: 'RB1123', reason: 'they are gone' })
const digestOf = (word: string): string => `sha256:${Buffer.from(word).toString('hex').padEnd(64, '0')}`

async function succeed(site: Operated, command: string): Promise<Screen> {
  const screen = await site.type(`runbook ${command} ${site.topology.name}.yml`)
  expect(screen.code, screen.text).toBe(0)
  return screen
}

async function expectLoss(site: Operated, text: RegExp): Promise<readonly string[]> {
  const status = await site.type(`runbook status ${site.topology.name}.yml`)
  expect(status.text).toMatch(/^\S+: DATA LOST\. Gone: images\..*RB1123/)
  expect(status.text).not.toContain('No client can get')
  expect(status.text).toMatch(text)
  expect(status.code).toBe(18)
  return site.adviseByHand()
}

describe('a loss in the open registry', () => {
  const installOn = (storage: string, more = '') =>
    installForTest(
      'own',
      `runbook: 1
name: own
hosts: { r1: 192.0.2.1, r2: 192.0.2.2 }
${acceptOpenRegistry()}registry: { hosts: [r1, r2], version: '2.8', secret: "env:REGISTRY_SECRET" }
storage: ${storage}
${more}`,
    )
  const push = (
    { simulation }: Operated,
    tags: readonly string[],
    content = 'first',
    store = EXPORT,
  ): void => {
    const images = Object.fromEntries(tags.map(tag => [tag, digestOf(content)]))
    setSimulatedStore(simulation, store, {
      files: { ...getSimulatedStore(simulation, store).files, ...images },
    })
  }
  const listImages = ({ simulation }: Operated) =>
    Object.fromEntries(listSimulatedImages(getSimulatedStore(simulation, EXPORT)))

  async function backUpAndWipe(): Promise<Operated> {
    const site = await installOn(NFS, BACKUP)
    push(site, ['app:1', 'app:2', 'app:latest'])
    await succeed(site, 'backup create --backup good --yes')
    emptyStores(site.simulation)
    return site
  }

  it('outlasts pushes, apply and backups, and ends by a restore that overwrites no newer tag', async () => {
    const site = await backUpAndWipe()
    push(site, ['app:2', 'app:3', 'app:latest'], 'second')
    const restore = ['runbook restore own.yml --backup good']
    expect(await expectLoss(site, /1 of 3 tags of backup good cannot be pulled: app:1/)).toEqual(restore)
    expect((await succeed(site, 'apply --yes')).text).toContain('warning[RB1122]')
    await succeed(site, 'backup create --backup later --yes')
    expect(listStore(join(site.folder, 'backups'))).toEqual(['good', 'later'])
    await succeed(site, 'restore --backup later')
    expect(await expectLoss(site, /this is recorded in backup later/)).toEqual(restore)

    expect((await succeed(site, 'restore')).text).toContain(
      '3 of 3 tags can be pulled (compared with backup good)',
    )
    const second = digestOf('second')
    expect(listImages(site)).toEqual({
      'app:1': digestOf('first'),
      'app:2': second,
      'app:3': second,
      'app:latest': second,
    })
    expect((await site.type('runbook status own.yml --verbose')).text).not.toMatch(/RB112[23]/)
  })

  it('ends when clients have pushed every tag of the backup again', async () => {
    const site = await backUpAndWipe()
    push(site, ['app:1'])
    await succeed(site, 'apply --yes')
    push(site, ['app:2', 'app:latest'])
    expect((await succeed(site, 'status --verbose')).text).toContain(
      'every tag of backup good can be pulled again',
    )
    expect((await succeed(site, 'backup create --yes')).text).not.toContain('is marked')
    expect((await succeed(site, 'status --verbose')).text).not.toMatch(/RB112[23]/)
  })

  it('marks a backup that has no list of tags, which then replaces no older backup set', async () => {
    const site = await backUpAndWipe()
    push(site, ['app:3'])
    rewritePlaybook(site, text => text.replace('secret:', 'users: { ann: "env:NOT_SET" }, secret:'))
    expect((await succeed(site, 'backup create --backup later --yes')).text).toContain(
      'backup later is marked',
    )
    expect(listStore(join(site.folder, 'backups'))).toEqual(['good', 'later'])
  })

  it('is shown by status once a backup was marked, although the storage was not wiped', async () => {
    const site = await installOn(NFS, BACKUP)
    push(site, ['app:1', 'app:2', 'app:3'])
    await succeed(site, 'backup create --backup good --yes')
    for (const round of ['second', 'third']) {
      for (const tag of ['app:1', 'app:2'])
        Reflect.deleteProperty(getSimulatedStore(site.simulation, EXPORT).files, tag)
      await succeed(site, `backup create --backup ${round} --yes`)
      await expectLoss(site, new RegExp(`this is recorded in backup ${round}`))
      await succeed(site, 'restore')
      expect(Object.keys(listImages(site))).toHaveLength(3)
    }
  })

  it.each([
    ['an export', NFS, EXPORT],
    ['a bucket that only the registry can read', S3, BUCKET],
  ])('is named without a backup until a person accepts it: %s', async (_, storage, store) => {
    const site = await installOn(storage)
    emptyStores(site.simulation)
    push(site, ['app:3'], 'first', store)
    await expectLoss(site, /storage was wiped/)
    await succeed(site, 'apply --yes')
    for (const host of ['r1', 'r2']) {
      site.reinstall([host])
      await succeed(site, 'apply --yes')
    }
    expect(await expectLoss(site, /storage was wiped/)).toEqual(['runbook explain RB1123'])
    rewritePlaybook(site, text => text.replace(acceptOpenRegistry(), ACCEPT))
    expect((await succeed(site, 'apply --yes')).text).toMatch(
      /the loss of images is accepted.* delete the tags .* Only then delete the entry/,
    )
    rewritePlaybook(site, text => text.replace(ACCEPT, acceptOpenRegistry()))
    await succeed(site, 'status')
  })

  it('is seen while no member runs or has the export mounted', async () => {
    const site = await installOn(NFS)
    emptyStores(site.simulation)
    for (const host of ['r1', 'r2']) {
      Object.assign(getOsState(site.simulation, host).services['docker-registry'] ?? {}, { active: false })
      Reflect.deleteProperty(
        getMutableSimulatedHostState(site.simulation, host).mounts,
        '/srv/docker-registry',
      )
    }
    await succeed(site, 'apply --yes')
    await expectLoss(site, /storage was wiped/)
  })

  it.each([
    ['has another name', (text: string) => text.replace('name: own', 'name: other')],
    [
      'moves its images',
      (text: string) => text.replace('/registry', '/new').replace('secret:', 'moveImages: true, secret:'),
    ],
  ])('is not made up for a playbook that %s', async (_, change) => {
    const site = await installOn(NFS)
    rewritePlaybook(site, change)
    expect((await site.type('runbook plan own.yml')).text).not.toContain('RB1122')
  })
})

it("a wipe of DTR's storage is not hidden by apply, nor by more new tags than the sample has", async () => {
  const site = await installForTest('dtr-ha', BACKUP)
  const push = (tags: readonly string[]): void => {
    const dtr = getSimulatedDtr(site.simulation)
    if (!dtr) throw new Error('no DTR is installed')
    const stores = [getBlobStoreId(site.simulation, dtr, Object.keys(dtr.members)[0] ?? '')]
    for (const tag of tags) dtr.tags[tag] = { digest: digestOf(tag), stores }
  }
  push(['a/old:1'])
  await succeed(site, 'backup create --backup good --yes')
  emptyStores(site.simulation)
  await succeed(site, 'apply --yes')
  push(Array.from({ length: 20 }, (_, i) => `b/new:${i}`))
  expect(await expectLoss(site, /a\/old:1 \(a layer is missing\)/)).toEqual([
    'runbook restore dtr-ha.yml --backup good',
  ])
  await succeed(site, 'restore')
  expect((await site.type('runbook status dtr-ha.yml --verbose')).text).not.toMatch(/RB112[23]/)
})

it("a loss of DTR's tags does not end by a backup that cannot read the list of the last good backup set", async () => {
  const site = await installForTest('dtr-ha', BACKUP)
  const dtr = () => getSimulatedDtr(site.simulation) ?? expect.fail('no DTR is installed')
  const stores = [getBlobStoreId(site.simulation, dtr(), Object.keys(dtr().members)[0] ?? '')]
  dtr().tags['team/app:1'] = { digest: digestOf('first'), stores }
  await succeed(site, 'backup create --backup good --yes')
  Reflect.deleteProperty(dtr().tags, 'team/app:1')
  await succeed(site, 'backup create --backup second --yes')
  writeFileSync(join(site.folder, 'backups/good/inventory.txt'), 'cut off')
  expect((await succeed(site, 'backup create --backup third --yes')).text).toContain('backup third is marked')
  expect(listStore(join(site.folder, 'backups'))).toEqual(['good', 'second', 'third'])
})
