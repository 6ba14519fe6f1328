import { execFileSync, spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdirSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { Readable } from 'node:stream'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { verifyRegistryArchive } from '../../../src/run/verifyRegistryArchive.ts'

const hex = (text: string): string => createHash('sha256').update(text).digest('hex')
const named = (text: string): { readonly digest: string } => ({ digest: `sha256:${hex(text)}` })

let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'runbook-images-'))
})
afterEach(() => {
  rmSync(folder, { recursive: true, force: true })
})

const write = (path: string, text: string): void => {
  const at = join(folder, path)
  mkdirSync(dirname(at), { recursive: true })
  writeFileSync(at, text)
}
const blob = (text: string): void => {
  write(`v2/blobs/sha256/${hex(text).slice(0, 2)}/${hex(text)}/data`, text)
}
/** A manifest in a repository, under a tag where one is given. */
const manifest = (repository: string, of: object, tag?: string): string => {
  const text = JSON.stringify(of)
  const at = `v2/repositories/${repository}/_manifests`
  write(`${at}/revisions/sha256/${hex(text)}/link`, `sha256:${hex(text)}`)
  if (tag !== undefined) write(`${at}/tags/${tag}/current/link`, `sha256:${hex(text)}`)
  blob(text)
  return text
}
async function observe(): ReturnType<typeof verifyRegistryArchive> {
  const bytes = execFileSync('tar', ['-C', folder, '-cf', '-', 'v2/repositories', 'v2/blobs'])
  return verifyRegistryArchive(
    (async function* () {
      // Pieces that end anywhere.
      for (let at = 0; at < bytes.length; at += 1000)
        yield await Promise.resolve(bytes.subarray(at, at + 1000))
    })(),
  )
}

it('finds nothing wrong with images that are whole: plain, lists, the first schema, layers from elsewhere', async () => {
  for (const text of ['config', 'layer', 'old layer']) blob(text)
  const one = manifest('team/app', { config: named('config'), layers: [named('layer')] }, '1')
  manifest('team/app', { manifests: [named(one)] }, 'all')
  manifest('old', { schemaVersion: 1, fsLayers: [{ blobSum: named('old layer').digest }] }, 'v1')
  manifest('windows', { config: named('config'), layers: [{ ...named('theirs'), urls: ['https://x'] }] }, '1')
  expect(await observe()).toMatchObject({ wrong: [] })
})

it('names the tags that nobody could pull, and what they lack', async () => {
  blob('config')
  const short = manifest('team/app', { config: named('config'), layers: [named('gone')] }, '1')
  manifest('team/app', { manifests: [named(short)] }, 'all')
  write('v2/repositories/b/_manifests/tags/2/current/link', named('nothing').digest)
  const { wrong } = await observe()
  expect(wrong).toHaveLength(1)
  for (const words of [
    `team/app:1 is missing sha256:${hex('gone')}`,
    `team/app:all is missing sha256:${hex('gone')}`,
    `b:2 is missing sha256:${hex('nothing')}`,
  ])
    expect(wrong[0]).toContain(words)
})

it('takes tags as they were of which the registry itself lacked a part', async () => {
  manifest('team/app', { layers: [named('gone')] }, '1')
  manifest('team/app', { layers: [named('lost')] }, '2')
  write('v2/repositories/incomplete', 'v2/repositories/team/app/_manifests/tags/1\n')
  expect((await observe()).wrong[0]).toMatch(/could not be pulled: team\/app:2 is missing sha256:\w+;/)
})

it('does not take a manifest of another repository for its own', async () => {
  blob('config')
  const text = manifest('a', { config: named('config') }, '1')
  write('v2/repositories/b/_manifests/tags/1/current/link', named(text).digest)
  expect((await observe()).wrong[0]).toMatch(/pulled: b:1 is missing sha256:\w+;/)
})

it.each(['', '{"layers": [', 'null', '{"layers": [null]}'])(
  'warns of a tag whose manifest is %j, and keeps the other images restorable',
  async text => {
    write(`v2/repositories/a/_manifests/revisions/sha256/${hex(text)}/link`, named(text).digest)
    write('v2/repositories/a/_manifests/tags/1/current/link', named(text).digest)
    blob(text)
    expect(await observe()).toMatchObject({
      wrong: [],
      warnings: [expect.stringMatching(/damaged manifest: a:1;/)],
    })
  },
)

it('takes a link or a manifest above its limit for damaged, without reading it', async () => {
  manifest('big', { annotations: { text: 'x'.repeat(4 * 1024 * 1024) } }, '1')
  write('v2/repositories/link/_manifests/tags/2/current/link', 'x'.repeat(2000))
  const bytes = execFileSync('tar', ['-C', folder, '-cf', '-', 'v2/repositories', 'v2/blobs'], {
    maxBuffer: 2 ** 24,
  })
  expect(await verifyRegistryArchive(Readable.from([bytes]))).toMatchObject({
    wrong: [],
    warnings: [expect.stringContaining('damaged manifest: big:1, link:2;')],
  })
})

it('refuses a huge list of incomplete tags', async () => {
  write('incomplete', '')
  truncateSync(join(folder, 'incomplete'), 65 * 1024 * 1024)
  const { stdout } = spawn('tar', ['-C', folder, '-cf', '-', 'incomplete'])
  await expect(verifyRegistryArchive(stdout)).rejects.toThrow('its file incomplete is too large')
})
