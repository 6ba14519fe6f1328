import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it } from 'vitest'
import { exit } from '../../../src/os/exit.ts'
import { readEngineState } from '../../../src/simulated/state/docker.ts'
import { resolveFolderStore } from '../../../src/simulated/state/registry.ts'
import {
  getSimulatedStore,
  listSimulatedImages,
  setSimulatedStore,
} from '../../../src/simulated/state/storage.ts'
import type { SimulationOptions } from '../../support/simulatedCluster.ts'
import { type Operated, operateInstalled, operateOnce } from './operated.ts'
import { interceptCommands, wrapSessions } from './wrapSessions.ts'
import { acceptOpenRegistry } from '../../support/openRegistry.ts'

let site: Operated
afterEach(() => site.close())

async function type(code: number, command: string): Promise<string> {
  const ended = await site.type(`runbook ${command}`)
  expect(ended.code, ended.text).toBe(code)
  return ended.text.replaceAll(/\s+/g, ' ')
}

const REGISTRY = `runbook: 1
name: site
hosts: { r1: 198.51.100.21 }
${acceptOpenRegistry()}registry: { hosts: [r1], version: '2.8', secret: env:REGISTRY_SECRET }
storage: { kind: path, path: /srv/images }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { copy: true } }
`
const getStoreName = () => resolveFolderStore(site.simulation, 'r1', '/srv/images')
const listImages = () =>
  Object.fromEntries(listSimulatedImages(getSimulatedStore(site.simulation, getStoreName())))
function setImages(images: { readonly [tag: string]: string }): void {
  const store = getSimulatedStore(site.simulation, getStoreName())
  const others = Object.entries(store.files).filter(([name]) => !(name in listImages()))
  setSimulatedStore(site.simulation, getStoreName(), {
    ...store,
    files: { ...Object.fromEntries(others), ...images },
  })
}
async function openRegistry(spoil?: SimulationOptions['spoil']): Promise<void> {
  site = await operateInstalled('site', REGISTRY, spoil)
}

it('restores one repository from the newest set that has it, and leaves other deleted tags deleted', async () => {
  await openRegistry()
  const others = { 'team/web:1': 'sha256:b1', 'team/web:2': 'sha256:b2', 'team/web:3': 'sha256:b3' }
  setImages({ ...others, 'team/app:1': 'sha256:a1', 'team/app:2': 'sha256:a2', 'team/app2:1': 'sha256:c1' })
  await type(0, 'backup create site.yml --yes --backup first')
  setImages(others)
  await type(0, 'backup create site.yml --yes --backup second')
  expect(await type(64, 'restore site.yml --repository team/ap')).toContain(
    "no backup has a tag in 'team/ap'",
  )
  setImages({ ...others, 'team/app:2': 'sha256:a3' })
  await type(64, 'restore site.yml --repository team/app --backup second')
  const text = await type(0, 'restore site.yml --repository team/app --backup first')
  expect(text).toContain(
    'team/app: 2 of 2 tags can be pulled; team/app:2 kept the image pushed after the backup',
  )
  expect(listImages()).toEqual({ ...others, 'team/app:1': 'sha256:a1', 'team/app:2': 'sha256:a3' })
  expect(await type(0, 'restore site.yml --repository team/app2')).toContain('Restore of backup first')
})

it('fails if a tag of the restored repository cannot be pulled', async () => {
  await openRegistry(
    interceptCommands(line => (line.argv[3] === 'runbook-restore-open-images' ? exit(0) : undefined)),
  )
  setImages({ 'team/app:1': 'sha256:a1', 'team/app:2': 'sha256:a2' })
  await type(0, 'backup create site.yml --yes')
  setImages({ 'team/app:1': 'sha256:a1' })
  expect(await type(15, 'restore site.yml --repository team/app')).toContain(
    '1 of 2 tags can be pulled, but not team/app:2',
  )
})

it.each(['', ' --repository team/app'])('fails `restore%s` if a tag gets no verdict', async flag => {
  let isOverloaded = false
  await openRegistry(
    wrapSessions(session => {
      const spoil = (text: string) =>
        isOverloaded ? text.replace(/^ok (team\/app:1 \S+)/m, 'broken $1 manifest 503') : text
      const probe: typeof session.probe = async (...args) =>
        (await session.probe(...args)).map(answer => ({ ...answer, stdout: spoil(answer.stdout) }))
      return { probe }
    }),
  )
  setImages({ 'team/app:1': 'sha256:a1', 'team/app:2': 'sha256:a2' })
  await type(0, 'backup create site.yml --yes')
  isOverloaded = true
  expect(await type(15, `restore site.yml${flag}`)).toMatch(/1 of 2 tags can be pulled.* team\/app:1/)
})

async function backUpImagesWithRestic(spoil?: SimulationOptions['spoil']): Promise<string> {
  const restic = 'restic: { repository: /mnt/restic, password: env:S3_SECRET }'
  site = await operateInstalled('site', REGISTRY.replace('backup: {', `backup: { ${restic},`), spoil)
  setImages({ 'team/app:1': 'sha256:a1' })
  return type(0, 'backup create site.yml --yes --backup first')
}

it('says how it has checked the layers beside restic, and checks only a repository that it has restored', async () => {
  const scopes: string[] = []
  const created = await backUpImagesWithRestic(
    wrapSessions(session => ({
      probe(lines, options) {
        for (const { argv } of lines)
          if (argv[3] === 'runbook-inventory') scopes.push(argv.slice(9, 13).join(' '))
        return session.probe(lines, options)
      },
    })),
  )
  setImages({})
  const restored = await type(0, 'restore site.yml')
  expect(scopes.at(-1)).toBe('page   /srv/images')
  for (const text of [created, restored]) {
    expect(text).toMatch(/1 of 1 tag found with all layers.*the other layers were checked in the storage/)
    expect(text).not.toContain('can be pulled')
  }
  setImages({})
  expect(await type(0, 'restore site.yml --repository team/app')).toContain('1 of 1 tag can be pulled')
  expect(scopes.at(-1)).toBe('repository team/app')
})

it('takes no repository from a snapshot that is known to be damaged', async () => {
  await backUpImagesWithRestic()
  const damage = {
    format: 'runbook.damage/1',
    files: { 'images.restic.json': 'it cannot be read completely' },
  }
  writeFileSync(join(site.folder, 'backups/first/damage.json'), JSON.stringify(damage))
  expect(await type(12, 'restore site.yml --repository team/app')).toContain('cannot be read completely')
})

it('warns of a note of damage that cannot be read, and goes on', async () => {
  await openRegistry()
  setImages({ 'team/app:1': 'sha256:a1' })
  await type(0, 'backup create site.yml --yes --backup first')
  mkdirSync(join(site.folder, 'backups/first/damage.json'))
  for (const command of ['status', 'restore'])
    expect
      .soft(await type(0, `${command} site.yml`))
      .toMatch(/warning: first\/damage.json in .* cannot be read .*runbook cannot use it/)
})

it('resumes a restore of lost images from restic that broke off before the first blob', async () => {
  let isCutOff = true
  await backUpImagesWithRestic(
    interceptCommands(line =>
      isCutOff && line.argv[3] === 'runbook-restic-fetch-file' ? exit(3) : undefined,
    ),
  )
  setSimulatedStore(site.simulation, getStoreName(), {
    ...getSimulatedStore(site.simulation, getStoreName()),
    files: {},
  })
  await type(15, 'restore site.yml')
  isCutOff = false
  await type(0, 'resume')
  expect(listImages()).toEqual({ 'team/app:1': 'sha256:a1' })
})

it('refuses images that turn out damaged while they download to a registry that runs', async () => {
  const file = () => join(site.folder, 'backups/first/images.tar')
  await openRegistry(
    interceptCommands(line => {
      if (line.argv[3] === 'runbook-restore-room') writeFileSync(file(), readFileSync(file()).fill('w', 0, 1))
      return undefined
    }),
  )
  setImages({ 'team/app:1': 'sha256:a1', 'team/app:2': 'sha256:a2' })
  await type(0, 'backup create site.yml --yes --backup first')
  setImages({ 'team/app:1': 'sha256:a1' })
  expect(await type(12, 'restore site.yml')).toMatch(/Add the missing tags.*is corrupt/)
})

it('points to restic in the plan once the last set is large', async () => {
  await openRegistry()
  expect(await type(0, 'backup create site.yml --yes --backup first')).not.toContain('restic')
  const record = join(site.folder, 'backups/first/images.tar.record.json')
  writeFileSync(record, readFileSync(record, 'utf8').replace(/"bytes": \d+/, '"bytes": 200000000000'))
  expect(await type(0, 'backup create site.yml --dry-run')).toContain(
    '(200.0 GB last time). With `backup.restic`',
  )
})

it('advises a new backup at once if the spool is too small', async () => {
  await openRegistry(
    interceptCommands((line, _, options) => {
      if (line.argv[3] !== 'runbook-backup-open-images') return undefined
      options.onLine('err', 'runbook: the images need 117 MB: name a larger disk as backup.spool')
      return exit(3)
    }),
  )
  expect(await type(15, 'backup create site.yml --yes')).toContain('next: runbook backup create site.yml')
})

const getVolumes = () => readEngineState(site.simulation, 'w2').volumes

/** Backs up a large volume. Returns the list of the scripts and uploads that follow. */
async function backUpLargeVolume(beforeScript?: (name: string) => void): Promise<string[]> {
  const calls: string[] = []
  const prepare = async () => {
    site = await operateInstalled('volumes', '')
    Object.assign(getVolumes()['shop_uploads']?.files ?? {}, { 'docs/a': 'A', video: 'v'.repeat(4_300_000) })
    await type(0, 'backup create volumes.yml --yes --backup first')
    return site
  }
  site = await operateOnce(
    'large volume',
    prepare,
    wrapSessions(session => {
      const take = session.take?.bind(session)
      return {
        exec(line, options) {
          const name = line.argv[3] ?? ''
          calls.push(name)
          beforeScript?.(name)
          return session.exec(line, options)
        },
        ...(take && { take: (...piece) => (calls.push('upload'), take(...piece)) }),
      }
    }),
  )
  return calls
}

it('restores a path beside its volume and stops nothing; a whole volume is downloaded once, before the stop', async () => {
  const calls = await backUpLargeVolume()
  await type(0, 'restore volumes.yml --volume uploads --path ./docs/')
  const beside = Object.entries(getVolumes()).filter(([name]) => name.startsWith('shop_uploads.restored-'))
  expect(beside.map(([, { files }]) => files)).toEqual([{ 'docs/a': 'A' }])
  expect(calls.splice(0)).not.toContain('runbook-volume-hold')
  expect(await type(12, 'restore volumes.yml --volume uploads --path docs')).toContain(
    `docker volume rm ${beside[0]?.[0] ?? ''}`,
  )
  expect(await type(15, 'restore volumes.yml --volume uploads --path doc')).toContain(
    'has no file or folder doc',
  )
  expect(await type(12, 'restore volumes.yml --volume orders --path base')).toContain(
    'the backup has a dump of it',
  )
  for (const flags of [
    '--path a',
    '--volume uploads --path ../a',
    '--volume uploads --path /',
    '--repository a',
  ])
    await type(64, `restore volumes.yml ${flags}`)
  calls.length = 0
  await type(0, 'restore volumes.yml --volume uploads')
  expect(calls.filter(call => /upload|hold/.test(call)).join()).toMatch(/^upload(,runbook-volume-hold)+$/)
})

it('does not replace a path that an earlier restore has put on another node', async () => {
  await backUpLargeVolume()
  const command = 'restore volumes.yml --volume uploads --path docs --to w1'
  await type(0, command)
  expect(await type(12, command)).toMatch(/an earlier restore has put it into volume \S+ on w1/)
})

function damageLargeVolume(): void {
  const folder = join(site.folder, 'backups/first')
  const file = join(folder, readdirSync(folder).find(name => name.endsWith('uploads.tar')) ?? '')
  writeFileSync(file, readFileSync(file).fill('w', 4_000_000, 4_000_001))
}

it('refuses a set in a folder whose large file is damaged, before any change', async () => {
  const calls = await backUpLargeVolume()
  damageLargeVolume()
  for (const flags of ['--dry-run', '--volume uploads'])
    expect(await type(12, `restore volumes.yml ${flags}`)).toContain('backup first cannot be restored')
  expect(calls).not.toContain('upload')
})

it('finds a large file damaged while it downloads, stops nothing, and refuses that set from then on', async () => {
  const calls = await backUpLargeVolume(script => {
    if (script === 'runbook-volume-prepare') damageLargeVolume()
  })
  expect(await type(12, 'restore volumes.yml --volume uploads')).toMatch(
    /was changed or cut short.*next: runbook (status|backup)/,
  )
  expect(calls).not.toContain('runbook-volume-hold')
  expect(await type(12, 'restore volumes.yml --volume uploads')).toContain('backup first cannot be restored')
})
