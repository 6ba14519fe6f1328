import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it } from 'vitest'
import { exit } from '../../../src/os/exit.ts'
import { resolveFolderStore } from '../../../src/simulated/state/registry.ts'
import { getSimulatedStore, setSimulatedStore } from '../../../src/simulated/state/storage.ts'
import { operate, type Operated } from './operated.ts'
import { acceptOpenRegistry } from '../../support/openRegistry.ts'

const EXPORT = 'nfs://198.51.100.40/export/registry'
const NFS = `{ kind: nfs, url: '${EXPORT}' }`
const FOLDER = '{ kind: path, path: /srv/images }'
const BUCKET =
  '{ kind: s3, bucket: images, region: r, endpoint: "https://s3.example.com", accessKey: "env:S3_KEY", secretKey: "env:S3_SECRET" }'
const CREATE = 'runbook backup create site.yml --yes --backup first'

let site: Operated
afterEach(() => site.close())

const playbookOn = (storage: string, hosts = 'r1'): string => `runbook: 1
name: site
hosts: { r1: 198.51.100.21, r2: 198.51.100.22 }
registry: { hosts: [${hosts}], version: '2.8', secret: env:REGISTRY_SECRET }
storage: ${storage}
backup: { to: { directory: backups }, images: { ${storage === BUCKET ? 'elsewhere: a replica' : 'copy: true'} } }
${acceptOpenRegistry({ code: 'RB0523', reason: 'the tests read the archives' })}`

/** @param unreadHost a member beside r2 whose mounts cannot be read after the edit */
async function applyThenEdit(applied: string, edited: string, unreadHost?: string): Promise<void> {
  const hosts = unreadHost && `${unreadHost}, r2`
  let isEdited = false
  site = await operate('site', playbookOn(applied, hosts), connect => async host => {
    const session = await connect(host)
    return {
      ...session,
      async probe(lines, options) {
        const exits = await session.probe(lines, options)
        const hidesMounts = isEdited && host.name === unreadHost
        return exits.map((one, i) =>
          hidesMounts && lines[i]?.argv[3] === 'runbook-step-mounts' ? exit(1) : one,
        )
      },
    }
  })
  const { code, text } = await site.type('runbook apply site.yml --yes')
  expect(code, text).toBe(0)
  writeFileSync(join(site.folder, 'site.yml'), playbookOn(edited, hosts))
  isEdited = true
}

const readFromSet = (file: string): string => readFileSync(join(site.folder, 'backups/first', file), 'utf8')

it.each([
  ['/srv/images', 'another folder', FOLDER, '{ kind: path, path: /srv/new }', '/srv/images'],
  ['local', 'an export', '{ kind: local }', NFS, '/var/lib/docker-registry'],
  ['/srv/images', 'a bucket', FOLDER, BUCKET, '/srv/images'],
  [EXPORT, 'a bucket', NFS, BUCKET, '/srv/docker-registry'],
])('copies and names %s while an edit to %s waits', async (name, _, applied, edited, folder) => {
  await applyThenEdit(applied, edited)
  const store = resolveFolderStore(site.simulation, 'r1', folder)
  const { files } = getSimulatedStore(site.simulation, store)
  setSimulatedStore(site.simulation, store, { files: { ...files, 'team/app:1': 'sha256:a1' } })
  const { code, text } = await site.type(CREATE)
  expect(code, text).toBe(0)
  expect(JSON.parse(readFromSet('set.json'))).toMatchObject({
    registry: { storage: name },
    images: { kind: 'copy' },
  })
  expect(readFromSet('images.tar')).toContain('team/app:1')
})

it('refuses to copy a folder while the images are still in a bucket', async () => {
  await applyThenEdit(BUCKET, FOLDER)
  const { code, text } = await site.type(CREATE)
  expect(text).toContain('RB0521')
  expect(code).toBe(12)
})

it('is made on a member whose mount can be read', async () => {
  await applyThenEdit(NFS, NFS.replace('.40', '.41'), 'r1')
  const { code, text } = await site.type(CREATE)
  expect(code, text).toBe(0)
  expect(JSON.parse(readFromSet('set.json'))).toMatchObject({ registry: { host: 'r2', storage: EXPORT } })
})
