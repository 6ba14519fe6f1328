import { generateKeyPairSync, randomBytes, sign } from 'node:crypto'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { renderRegistryConfig } from '../../../../src/products/registry/config.ts'
import { createImageCopier } from '../../../../src/adapters/imageCopy/copyImages.ts'
import { createSteadyClock } from '../../../../src/adapters/terminal/steadyClock.ts'
import { example } from '../../products/dtr/onSimulator.ts'
import { IMAGE, missing, RealRegistry } from './real.ts'

if (missing !== undefined) process.stdout.write(`old manifests are not copied: ${missing}\n`)

/** A manifest of schema 1, signed as engines before 1.10 did. */
function signedManifest(name: string, blobSum: string): string {
  const history = [{ v1Compatibility: JSON.stringify({ id: 'a'.repeat(64) }) }]
  const payload = JSON.stringify(
    { schemaVersion: 1, name, tag: '1', architecture: 'amd64', fsLayers: [{ blobSum }], history },
    null,
    3,
  )
  const encode = (text: string): string => Buffer.from(text).toString('base64url')
  const formatLength = payload.length - 2
  const header = encode(
    JSON.stringify({ formatLength, formatTail: encode('\n}'), time: '2016-01-01T00:00:00Z' }),
  )
  const { publicKey, privateKey: key } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const signature = sign('sha256', Buffer.from(`${header}.${encode(payload)}`), {
    key,
    dsaEncoding: 'ieee-p1363',
  })
  const signatures = [
    {
      header: { jwk: publicKey.export({ format: 'jwk' }), alg: 'ES256' },
      signature: signature.toString('base64url'),
      protected: header,
    },
  ]
  return `${payload.slice(0, formatLength)},\n   "signatures": ${JSON.stringify(signatures)}\n}`
}

describe.skipIf(missing !== undefined)('images of schema 1, and with foreign layers', () => {
  const [old, ours, strict] = [new RealRegistry(), new RealRegistry(), new RealRegistry()]
  const copyInto = (target: RealRegistry) =>
    createImageCopier(createSteadyClock())({
      copy: { url: old.url, members: [`127.0.0.1:${old.port}`] },
      into: { url: target.url, members: [`127.0.0.1:${target.port}`] },
      also: [],
      except: [],
    })

  async function put(repository: string, type: string, body: string): Promise<void> {
    const answer = await fetch(`${old.url}/v2/${repository}/manifests/1`, {
      method: 'PUT',
      headers: { 'content-type': type },
      body,
    })
    expect(`${answer.status} ${await answer.text()}`).toBe('201 ')
  }

  beforeAll(async () => {
    const topology = example('registry-ha')
    const config = topology.registry && renderRegistryConfig(topology, topology.registry)
    const { validation, compatibility } = parse(typeof config === 'string' ? config : '') as Record<
      string,
      unknown
    >
    await Promise.all([
      old.start({ validation, compatibility }),
      ours.start({ validation, compatibility }),
      strict.start(),
    ])
    const signed = signedManifest('team/old', await old.blob('team/old', randomBytes(100)))
    await put('team/old', 'application/vnd.docker.distribution.manifest.v1+prettyjws', signed)
    const digest = await old.blob('team/windows', Buffer.from('{}'))
    const layer = {
      mediaType: 'application/vnd.docker.image.rootfs.foreign.diff.tar.gzip',
      ...{
        size: 1,
        digest: `sha256:${'b'.repeat(64)}`,
        urls: ['https://mcr.microsoft.com/v2/windows/blobs/b'],
      },
    }
    const image = { mediaType: 'application/vnd.docker.container.image.v1+json', size: 2, digest }
    await put(
      'team/windows',
      IMAGE,
      JSON.stringify({ schemaVersion: 2, mediaType: IMAGE, config: image, layers: [layer] }),
    )
  })
  afterAll(() => Promise.all([old, ours, strict].map(registry => registry.done())))

  it('arrive with their digests in a registry that runbook configures', async () => {
    expect(await copyInto(ours)).toMatchObject({ copied: 2, compared: 2, failed: [], broken: [] })
  })

  it('fail with advice where the registry refuses them', async () => {
    const { failed, broken } = await copyInto(strict)
    expect(broken).toEqual([])
    expect(JSON.stringify(failed)).toContain('schema 1')
    expect(JSON.stringify(failed)).toContain('registry.foreignLayers')
  })
})
