import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { simulateEngineStop } from '../../../src/simulated/state/docker.ts'
import { getBlobStoreId, getSimulatedDtr } from '../../../src/simulated/state/dtr.ts'
import { getOsState } from '../../../src/os/bareHost.ts'
import {
  getSimulatedStore,
  listSimulatedImages,
  setSimulatedStore,
} from '../../../src/simulated/state/storage.ts'
import {
  installForTest,
  operateInstalled,
  operateOnce,
  rewritePlaybook,
  succeed,
  type Operated,
  type Screen,
} from './operated.ts'
import { interceptCommands } from './wrapSessions.ts'
import { listStore } from '../../support/folders.ts'
import { acceptOpenRegistry } from '../../support/openRegistry.ts'

const TAGS = ['team/app:1', 'team/app:2', 'team/web:1']
const digestOf = (tag: string): string => `sha256:${Buffer.from(tag).toString('hex').padEnd(64, '0')}`
const IMAGES = Object.fromEntries(TAGS.map(tag => [tag, digestOf(tag)]))

/** Types `status` and then each `next:`, until `status` says that all is well. Returns the screens of what was advised. */
async function followAdvice(site: Operated): Promise<readonly (Screen & { readonly command: string })[]> {
  const status = `runbook status ${site.topology.name}.yml`
  const screens = []
  for (let command = status; screens.length < 16;) {
    const screen = await site.type(command)
    if (command === status && screen.code === 0 && screen.text.includes('Drift: none')) return screens
    screens.push({ ...screen, command })
    const advice = command === status ? await site.adviseByHand() : screen.next
    command = advice.find(next => !/^runbook (plan|explain)/.test(next)) ?? status
  }
  throw new Error(
    `the advice does not end:\n${screens.map(({ command, text }) => `${command}\n${text.slice(-900)}`).join('\n')}`,
  )
}

describe('the images of DTR', { timeout: 240_000 }, () => {
  const BACKUP =
    'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { copy: true }, keep: 1 }\n'
  const dtrOf = ({ simulation }: Operated) => {
    const dtr = getSimulatedDtr(simulation)
    if (!dtr) throw new Error('no DTR is installed')
    return dtr
  }
  const push = (site: Operated, tags: readonly string[]): void => {
    const dtr = dtrOf(site)
    const store = getBlobStoreId(site.simulation, dtr, Object.keys(dtr.members)[0] ?? '')
    for (const tag of tags) dtr.tags[tag] = { digest: digestOf(tag), stores: [store] }
  }
  const listPullable = (site: Operated) => TAGS.filter(tag => (dtrOf(site).tags[tag]?.stores.length ?? 0) > 0)
  const loseLayers = (site: Operated, tags = Object.keys(dtrOf(site).tags)): void => {
    for (const tag of tags) Object.assign(dtrOf(site).tags[tag] ?? {}, { stores: [] })
  }
  const installAndBackUp = async (name: string): Promise<Operated> => {
    const copy = await operateOnce(`${name} with three tags in the backup set 'good'`, async () => {
      const site = await operateInstalled(name, BACKUP)
      push(site, TAGS)
      const { text } = await succeed(site, `runbook backup create ${name}.yml --backup good --yes`)
      expect(text).toContain('backup good: 3 of 3 tags can be pulled')
      return site
    })
    onTestFinished(copy.close)
    return copy
  }

  it.each([
    ['the only replica', 'minimal', 'd1'],
    ['one of three replicas', 'dtr-ha', 'd3'],
  ])('come back after a total loss that %s survives with its engine off', async (_, name, survivor) => {
    const site = await installAndBackUp(name)
    const { simulation } = site
    loseLayers(site)
    site.reinstall(Object.keys(simulation.hosts).filter(host => host !== survivor))
    for (const key of ['ucp', 'storage']) Reflect.deleteProperty(simulation.shared, key)
    simulateEngineStop(simulation, survivor)
    Object.assign(getOsState(simulation, survivor).services['docker'] ?? {}, {
      active: false,
      enabled: false,
    })
    const screens = await followAdvice(site)
    expect(listPullable(site)).toEqual(TAGS)
    expect(screens.map(({ command }) => command).join()).not.toMatch(/resume|backup create.*restore/)
  })

  it('are missed by status and by a backup, which marks its set and prunes nothing', async () => {
    const site = await installAndBackUp('minimal')
    loseLayers(site, ['team/app:2'])
    const status = await site.type('runbook status minimal.yml --verbose')
    expect(status.text).toContain(
      '1 of 3 tags that were tested cannot be pulled: team/app:2 (a layer is missing)',
    )
    expect(status.text).not.toMatch(/DTR healthy/)
    expect(status).toMatchObject({
      code: 18,
      next: ['runbook repair minimal.yml', 'runbook restore minimal.yml --backup good'],
    })

    const backup = await succeed(site, 'runbook backup create minimal.yml --backup later --yes')
    expect(backup.text).toContain(
      'backup later is marked as suspect, because 1 of 3 tags cannot be pulled: team/app:2',
    )
    expect(listStore(join(site.folder, 'backups'))).toEqual(['good', 'later'])
    expect((await site.type('runbook backup list minimal.yml')).text).toContain('marked: 1 of 3 tags')

    const restore = await succeed(site, 'runbook restore minimal.yml')
    expect(restore.text).toContain('the newer backup later is used only with --backup')
    expect(restore.text).toContain('3 of 3 tags can be pulled (compared with backup good)')
    loseLayers(site, ['team/web:1'])
    await succeed(site, 'runbook restore minimal.yml')
    expect(listPullable(site)).toEqual(TAGS)
  })

  it('come back from two backup sets if DTR is lost after a backup that lacks layers', async () => {
    const site = await installAndBackUp('minimal')
    loseLayers(site, ['team/app:2'])
    push(site, ['team/new:1'])
    await succeed(site, 'runbook backup create minimal.yml --backup later --yes')
    site.reinstall(['d1'])
    const screens = await followAdvice(site)
    expect(screens.map(({ command }) => command).join()).toMatch(/--backup later.*--backup good/)
    expect(listPullable(site)).toEqual(TAGS)
    expect(dtrOf(site).tags['team/new:1']?.stores).toHaveLength(1)
  })

  it('are said to be unchecked if there are none and the backup store cannot be read', async () => {
    const site = await installAndBackUp('minimal')
    for (const tag of TAGS) Reflect.deleteProperty(dtrOf(site).tags, tag)
    rmSync(join(site.folder, 'backups'), { recursive: true })
    writeFileSync(join(site.folder, 'backups'), '')
    const { text } = await site.type('runbook status minimal.yml --verbose')
    expect(text.replaceAll(/\s+/g, ' ')).toMatch(/RB1124.*cannot tell whether it had any.*backups/)
  })

  it('fail a restore that cannot bring them back, which status then does not advise again', async () => {
    const site = await installAndBackUp('minimal')
    push(site, ['team/new:1'])
    loseLayers(site, ['team/new:1'])
    const restore = await site.type('runbook restore minimal.yml')
    expect(restore.text).toContain(
      'can be pulled (compared with backup good), but images of other tags are missing',
    )
    expect(restore.text).toContain('team/new:1: a layer is missing, and the backup does not have it')
    expect((await site.type('runbook status minimal.yml')).text.replaceAll(/\s+/g, ' ')).toContain(
      'after a restore, team/new:1 (a layer is missing) cannot be pulled',
    )
    expect(restore.code).toBe(15)
    expect((await site.type('runbook status minimal.yml')).next).toEqual(['runbook explain RB1123'])
  })

  it('are compared with the backup after an emergency repair', async () => {
    const site = await installAndBackUp('dtr-ha')
    site.reinstall(['d1', 'd2'])
    Reflect.deleteProperty(dtrOf(site).tags, 'team/web:1')
    const { code, text } = await site.type('runbook recover dtr-majority-loss dtr-ha.yml --yes-name dtr-ha')
    expect(text).toContain(
      '2 of 3 tags can be pulled (compared with backup good) team/web:1: the tag is gone',
    )
    expect(code).toBe(15)
  })

  it('are not asked for after a reset, but after the next loss', async () => {
    const site = await installAndBackUp('minimal')
    await succeed(site, 'runbook reset minimal.yml --yes-name minimal')
    expect((await succeed(site, 'runbook apply minimal.yml --yes')).text).toContain('warning[RB1120]')
    expect((await site.type('runbook status minimal.yml')).text).not.toContain('RB1123')
    await succeed(site, 'runbook backup create minimal.yml --yes')
    site.reinstall(['m1', 'd1'])
    expect((await site.type('runbook apply minimal.yml --yes')).text).toContain(
      'a safety rule refused the plan: RB1120',
    )
  })
})

describe('the images of the open registry', () => {
  const EXPORT = 'nfs://198.51.100.40/export/registry'
  const BUCKET = 'https://s3.example.com/images'
  const S3 =
    '{ kind: s3, bucket: images, region: r, endpoint: "https://s3.example.com", accessKey: "env:S3_KEY", secretKey: "env:S3_SECRET" }'
  const NFS = `{ kind: nfs, url: "${EXPORT}" }`
  const SNAPSHOT = '{ snapshot: { host: r1, command: [echo, take], restore: [echo, put-back] } }'
  const playbookOn = (storage: string, images: string): string => `runbook: 1
name: own
hosts: { r1: { address: 192.0.2.1 }, r2: { address: 192.0.2.2 } }
${acceptOpenRegistry()}registry: { hosts: [r1, r2], version: '2.8', secret: "env:REGISTRY_SECRET" }
storage: ${storage}
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: ${images}, keep: 1 }
`
  const put = ({ simulation }: Operated, store: string, files: { readonly [name: string]: string }): void =>
    setSimulatedStore(simulation, store, {
      files: { ...getSimulatedStore(simulation, store).files, ...files },
    })
  const wipe = ({ simulation }: Operated, store: string): void =>
    setSimulatedStore(simulation, store, { files: {} })
  const listTags = ({ simulation }: Operated, store: string) =>
    listSimulatedImages(getSimulatedStore(simulation, store)).map(([tag]) => tag)

  /** Installs and backs up a registry with images, whose snapshot commands keep and replace the whole store. */
  async function installAndBackUp(storage: string, store: string, images: string): Promise<Operated> {
    let snapshot = { files: {} }
    const site: Operated = await installForTest(
      'own',
      playbookOn(storage, images),
      interceptCommands(line => {
        if (line.argv[0] !== 'echo') return undefined
        if (line.argv[1] === 'take') snapshot = getSimulatedStore(site.simulation, store)
        else setSimulatedStore(site.simulation, store, snapshot)
        return { code: 0, stdout: '', stderr: '' }
      }),
    )
    put(site, store, IMAGES)
    await succeed(site, 'runbook backup create own.yml --backup good --yes')
    return site
  }

  it('fail a restore if the bucket is empty and the backup set keeps them elsewhere', async () => {
    const site = await installAndBackUp(S3, BUCKET, '{ elsewhere: the replica bucket in Dublin }')
    wipe(site, BUCKET)
    const restore = await site.type('runbook restore own.yml')
    expect(restore.text).toMatch(/0 of 3 tags can be pulled.*storage is empty.*the replica bucket in Dublin/)
    expect(restore.text).not.toContain('make a new backup')
    expect(restore.code).toBe(15)
    const status = await site.type('runbook status own.yml')
    expect(status.text).toContain('the registry has no images, but had 3 tags when backup good was made')
    expect(status.code).toBe(18)
  })

  it("are advised back by the playbook's command for a snapshot, not by the backup set's", async () => {
    const site = await installAndBackUp(NFS, EXPORT, SNAPSHOT)
    writeFileSync(join(site.folder, 'own.yml'), playbookOn(NFS, SNAPSHOT.replace('put-back', 'reviewed')))
    wipe(site, EXPORT)
    put(site, EXPORT, { 'team/new:1': digestOf('new') })
    await site.type('runbook apply own.yml --yes')
    expect((await site.type('runbook status own.yml')).text).toContain('run on r1: echo reviewed')
  })

  it('are not replaced by a snapshot if only the members were lost', async () => {
    const site = await installAndBackUp(S3, BUCKET, SNAPSHOT)
    put(site, BUCKET, { 'team/new:1': digestOf('new') })
    site.reinstall(['r1', 'r2'])
    const restore = await site.type('runbook restore own.yml')
    expect(restore.text).toContain('a safety rule refused the plan: RB0536')
    expect(listTags(site, BUCKET)).toContain('team/new:1')
  })

  it.each([
    ['an export that new members have not mounted yet', NFS, EXPORT],
    ['a bucket that only the registry can read', S3.replace(/, accessKey.*"/, ''), BUCKET],
  ])('are replaced by a snapshot only if they are gone from %s', async (_, storage, store) => {
    const site = await installAndBackUp(storage, store, SNAPSHOT)
    put(site, store, { 'team/new:1': digestOf('new') })
    site.reinstall(['r1', 'r2'])
    await succeed(site, 'runbook restore own.yml')
    expect(listTags(site, store)).toContain('team/new:1')
    site.reinstall(['r1', 'r2'])
    wipe(site, store)
    expect((await succeed(site, 'runbook restore own.yml')).text).toContain('3 of 3 tags can be pulled')
  })

  it('come back from a snapshot if the bucket was emptied below running members', async () => {
    const site = await installAndBackUp(S3, BUCKET, SNAPSHOT)
    wipe(site, BUCKET)
    await followAdvice(site)
    expect(listTags(site, BUCKET)).toEqual(TAGS)
  })

  it('mark every backup set while most of them are gone, until the playbook accepts that', async () => {
    const site = await installAndBackUp(NFS, EXPORT, '{ copy: true }')
    const { files } = getSimulatedStore(site.simulation, EXPORT)
    const kept = Object.entries(files).filter(([name]) => !name.startsWith('team/app'))
    setSimulatedStore(site.simulation, EXPORT, { files: Object.fromEntries(kept) })
    for (const backupName of ['second', 'third']) {
      const { text } = await succeed(site, `runbook backup create own.yml --backup ${backupName} --yes`)
      expect(text).toContain(
        `backup ${backupName} is marked as suspect, because 2 of 3 tags of backup good are gone: team/app:1, team/app:2`,
      )
    }
    // A controller may die between the set and its assessment.
    rmSync(join(site.folder, 'backups/third/assessment.json'))
    expect((await site.type('runbook backup verify own.yml')).text).toContain('backup good is complete')
    rewritePlaybook(site, text =>
      text.replace(acceptOpenRegistry(), acceptOpenRegistry({ code: 'RB1123', reason: 'the team has left' })),
    )
    await succeed(site, 'runbook backup create own.yml --backup fourth --yes')
    expect(listStore(join(site.folder, 'backups'))).toEqual(['fourth'])
  })

  it('need not exist for a second backup, which needs no password of a user either', async () => {
    const site = await installForTest(
      'registry-ha',
      'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }\n',
    )
    await succeed(site, 'runbook backup create registry-ha.yml --yes')
    rewritePlaybook(site, text => text.replace('env:ALICE_PASSWORD', 'env:NOT_SET'))
    const { text } = await succeed(site, 'runbook backup create registry-ha.yml --backup second --yes')
    expect(text).toContain('the backup will have no list of tags, because the secret env:NOT_SET is missing')
    put(site, EXPORT, IMAGES)
    await succeed(site, 'runbook backup create registry-ha.yml --backup third --yes')
    rewritePlaybook(site, text => text.replace('env:NOT_SET', 'env:ALICE_PASSWORD'))
    wipe(site, EXPORT)
    const restore = await succeed(site, 'runbook restore registry-ha.yml')
    expect(restore.text).toContain("3 of 3 tags can be pulled (using the registry's own tag list)")
  })
})
