import { randomBytes } from 'node:crypto'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { listBrokenTags, parseInventory } from '../../../../src/products/inventory/inventory.ts'
import { inventoryScript } from '../../../../src/products/inventory/script.ts'
import { findProgram } from '../../../support/programs.ts'
import { missing, OCI_INDEX, RealRegistry } from '../../adapters/imageCopy/real.ts'
import { json, tokenAuth, TokenFront } from '../../adapters/imageCopy/tokenFront.ts'
import { digestOf } from '../registry/real.ts'
import { bench } from '../../procedures/sh.ts'

/** The script waits for a push to end before it calls a tag broken. Nobody pushes meanwhile here. */
const NO_WAIT = { sleep: '' }
const LOGIN = 'user = "admin:pass word"\n'
const readExample = (name: string): string =>
  readFileSync(new URL(`../../../../playbooks/files/${name}`, import.meta.url), 'utf8')

describe.skipIf(missing !== undefined)('the inventory of a real registry', () => {
  const sh = bench(NO_WAIT)
  const registry = new RealRegistry()
  const rootdirectory = join(registry.dir, 'images')
  const digests = new Map<string, string>()
  const layer = randomBytes(2000)

  const take = async (args: readonly string[], extent = 'all', after = '', shell = sh) => {
    const [catalog = 'v2', url = '', name = '', realm = '', service = ''] = args
    const { stdout, stderr } = await shell.run(
      inventoryScript,
      [catalog, url, name, realm, service, extent, after],
      LOGIN,
    )
    expect(stderr).toBe('')
    return parseInventory(stdout)
  }
  const loseBlob = (digest: string): void => {
    const hex = digest.slice('sha256:'.length)
    rmSync(join(rootdirectory, 'docker/registry/v2/blobs/sha256', hex.slice(0, 2), hex), { recursive: true })
  }
  const listPushed = () => [...digests].map(([tag, digest]) => ({ tag, digest }))

  beforeAll(() =>
    // With this cache the registry answers HEAD for a layer that is gone.
    registry.start({ storage: { filesystem: { rootdirectory }, cache: { blobdescriptor: 'inmemory' } } }),
  )
  afterAll(async () => {
    sh.done()
    await registry.done()
  })

  it("is empty while the registry has only runbook's test images", async () => {
    await registry.push('runbook/check', 'r1')
    await registry.push('admin/runbook-check', 'proof')
    expect(await take(['v2', registry.url], 'sample')).toEqual({ tags: [], isWhole: true })
  })

  it('lists every tag with its digest', async () => {
    digests.set('a/manifests/blobs:1', await registry.push('a/manifests/blobs', '1'))
    digests.set('team/app:1.0', await registry.push('team/app', '1.0', { layers: [layer] }))
    digests.set('team/app:empty', await registry.push('team/app', 'empty', { layers: [Buffer.alloc(0)] }))
    digests.set('team/multi:latest', await registry.pushList('team/multi', 'latest', OCI_INDEX))
    const { tags = [], isWhole } = (await take(['v2', registry.url])) ?? {}
    expect(tags).toHaveLength(digests.size)
    expect(tags).toEqual(expect.arrayContaining(listPushed()))
    expect(isWhole).toBe(true)
  })

  it('goes on behind a repository for a later page', async () => {
    const page = await take(['v2', registry.url], 'page', 'team/app')
    expect(page?.tags?.map(({ tag }) => tag)).toEqual(['team/multi:latest'])
  })

  it('lists one repository alone, and nothing of one that is not there', async () => {
    const { tags = [] } = (await take(['v2', registry.url], 'repository', 'team/app')) ?? {}
    expect(tags.map(({ tag }) => tag).sort()).toEqual(['team/app:1.0', 'team/app:empty'])
    expect(await take(['v2', registry.url], 'repository', 'team')).toEqual({ tags: [], isWhole: true })
  })

  it.for(['tokens', 'DTR'])('logs in for %s, and follows the pages of its repositories', async kind => {
    const [front, guarded] = [new TokenFront(), new RealRegistry()]
    onTestFinished(async () => {
      front.done()
      await guarded.done()
    })
    const tls = { cert: readExample('registry-cert.pem'), key: readExample('registry-key.pem') }
    await front.start(kind === 'DTR' ? { tls } : {})
    await guarded.start({ storage: { filesystem: { rootdirectory } }, ...tokenAuth(front.url) })
    front.registryPort = guarded.port
    front.repositories.push('team/app', 'team/untouched', 'a/manifests/blobs', 'team/multi')
    const args =
      kind === 'DTR'
        ? ['dtr', front.url, front.member]
        : ['v2', guarded.url, '', `${front.url}/auth/token`, 'front']
    if (kind === 'tokens') {
      expect(await take(args)).toEqual({
        unlisted: expect.stringContaining('HTTP 401') as string,
        isDenied: true,
      })
      front.createsOnPush = true
    }
    expect((await take(args))?.tags).toEqual(expect.arrayContaining(listPushed()))
    front.instead = (_, response) => {
      json(response, 500, {})
      return true
    }
    expect(await take(args)).toEqual({ unlisted: 'the registry answers HTTP 500', isDenied: false })
  })

  /** Takes the inventory with the storage at hand. Returns its tags, and the number of layers that the registry was asked for. */
  async function takeWithStorage(answerForLayers = 'cat') {
    const [log, file] = [join(registry.dir, 'requests'), join(registry.dir, 'inventory.txt')]
    rmSync(log, { force: true })
    const shell = bench({
      ...NO_WAIT,
      curl: `tee -a ${log} | ${findProgram('curl') ?? ''} "$@" | case $* in *0-0*) ${answerForLayers} ;; *) cat ;; esac`,
    })
    onTestFinished(() => shell.done())
    const storage = [rootdirectory, String(process.getuid?.())]
    await shell.run(inventoryScript, ['v2', registry.url, '', '', '', 'all', '', file, ...storage], LOGIN)
    const { tags = [] } = parseInventory(readFileSync(file, 'utf8')) ?? {}
    return { tags, layerRequests: readFileSync(log, 'utf8').match(/\/blobs\/sha256:/g)?.length }
  }

  it('pulls one layer of each repository if the storage has the others, and all if the registry refuses one', async () => {
    expect(await takeWithStorage()).toEqual({
      tags: (await take(['v2', registry.url]))?.tags,
      layerRequests: 3,
    })
    const { tags } = await takeWithStorage("sed 's/.*/500 0/'")
    expect(listBrokenTags({ tags })).toHaveLength(digests.size)
  })

  it.for(['data', 'link'])('finds a layer whose %s is empty or gone in the storage', async kind => {
    const hex = digestOf(layer).slice('sha256:'.length)
    const folder =
      kind === 'data' ? `blobs/sha256/${hex.slice(0, 2)}` : 'repositories/team/app/_layers/sha256'
    const file = join(rootdirectory, 'docker/registry/v2', folder, hex, kind)
    const content = readFileSync(file)
    onTestFinished(() => writeFileSync(file, content))
    for (const spoil of [() => writeFileSync(file, ''), () => rmSync(file)]) {
      spoil()
      const { tags } = await takeWithStorage()
      expect(tags).toEqual((await take(['v2', registry.url]))?.tags)
      if (kind === 'data') expect(listBrokenTags({ tags })).toMatchObject([{ tag: 'team/app:1.0' }])
    }
  })

  it('names the tags that lack a layer, or the image of one platform', async () => {
    loseBlob(digestOf(layer))
    const index = await fetch(`${registry.url}/v2/team/multi/manifests/latest`, {
      headers: { accept: OCI_INDEX },
    })
    const { manifests } = (await index.json()) as { manifests: { digest: string }[] }
    loseBlob(manifests[1]?.digest ?? '')
    for (const extent of ['all', 'sample']) {
      const { tags = [] } = (await take(['v2', registry.url], extent)) ?? {}
      expect(
        listBrokenTags({ tags })
          .map(({ tag, fault }) => `${tag}: ${fault ?? ''}`)
          .sort(),
      ).toEqual(['team/app:1.0: a layer is missing', 'team/multi:latest: a manifest is missing'])
      expect(tags).toHaveLength(digests.size)
    }
  })

  it('checks more tags and repositories than one token covers, and samples a few of them', async () => {
    const manifest = await fetch(`${registry.url}/v2/team/app/manifests/empty`, {
      headers: { accept: 'application/vnd.docker.distribution.manifest.v2+json' },
    }).then(response => response.json() as Promise<{ mediaType: string }>)
    for (let i = 0; i < 210; i++) await registry.manifest('team/app', `n${i}`, manifest.mediaType, manifest)
    for (let i = 0; i < 21; i++) await registry.push(`many/r${i}`, '1')
    expect((await take(['v2', registry.url]))?.tags).toHaveLength(digests.size + 231)
    const sample = await take(['v2', registry.url], 'sample')
    expect([sample?.tags?.length, sample?.isWhole]).toEqual([8, false])
  })

  it('finds the one missing among many layers, which it pulls side by side', async () => {
    const layers = Array.from({ length: 60 }, () => randomBytes(10))
    for (const [i, tag] of ['a', 'b', 'c'].entries())
      await registry.push('wide/app', tag, { layers: layers.slice(20 * i, 20 * i + 20) })
    loseBlob(digestOf(layers[30] ?? layer))
    const { tags = [] } = (await take(['v2', registry.url], 'page', 'team/multi')) ?? {}
    expect(Object.fromEntries(tags.map(({ tag, fault }) => [tag, fault]))).toStrictEqual({
      'wide/app:a': undefined,
      'wide/app:b': 'a layer is missing',
      'wide/app:c': undefined,
    })
  })

  let usualPage: ReturnType<typeof take> | undefined
  it.for(['busybox awk', 'mawk', 'gawk'])('is the same with %s', async (awk, { skip }) => {
    const found = await sh.run(`command -v ${awk.split(' ')[0] ?? ''}`, [])
    skip(found.code !== 0, `${awk} is not installed`)
    const other = bench({ ...NO_WAIT, awk: `exec ${awk} "$@"` })
    onTestFinished(() => other.done())
    usualPage ??= take(['v2', registry.url], 'page', 'team/app')
    expect(await take(['v2', registry.url], 'page', 'team/app', other)).toEqual(await usualPage)
  })

  it('says that it could not list a registry that does not answer', async () => {
    await registry.stop()
    expect(await take(['v2', registry.url])).toEqual({
      unlisted: 'the registry does not answer',
      isDenied: false,
    })
  })
})
