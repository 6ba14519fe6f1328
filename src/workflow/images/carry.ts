import { createHash } from 'node:crypto'
import { PassThrough, type Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { RegistryError } from '../../run/images.ts'
import { each } from './each.ts'
import { adviceOnRefusal, digestOf, type Part, partsOf } from './manifest.ts'
import type { Registry } from './registry.ts'

/** Layers of one image at once. */
const LAYERS = 3
/** An upload that broke is begun again so often. */
const TRIES = 4
/** Where so many layers are is remembered, to mount them in other repositories. */
const REMEMBERED = 50_000
/** Lists may name lists; nobody nests them deeper. */
const DEEPEST = 4

/** The first registry does not have all of an image, so nobody can pull it. */
export class NotWhole extends Error {
  override readonly name = 'NotWhole'
}

/** Brings images over one by one. */
export interface Carrier {
  /**
   * Sends what the other registry misses of an image, then its manifest.
   * @throws NotWhole, RegistryError
   */
  readonly image: (repository: string, reference: string, digest: string) => Promise<void>
  readonly sentBytes: () => number
}

export function carrier(from: Registry, into: Registry): Carrier {
  let sent = 0
  /** Repositories that can be pushed to. */
  const prepared = new Map<string, Promise<void>>()
  /** By digest: the repository that has the layer, when it is there. */
  const places = new Map<string, Promise<string | undefined>>()

  const prepare = (repository: string): Promise<void> => {
    const known = prepared.get(repository) ?? into.prepare(repository)
    prepared.set(repository, known)
    return known
  }
  const blob = async (repository: string, part: Part): Promise<void> => {
    const { digest } = part
    const before = places.get(digest)
    const coming = (async () => {
      // Another image may be sending it now.
      const place = await before
      if (place === repository || (await into.hasBlob(repository, digest))) return repository
      if (place !== undefined && (await into.mount(repository, digest, place))) return repository
      await send(repository, part)
      return repository
    })()
    places.delete(digest)
    places.set(
      digest,
      coming.catch(() => undefined),
    )
    const [oldest] = places.keys()
    if (places.size > REMEMBERED && oldest !== undefined) places.delete(oldest)
    await coming
  }
  const send = async (repository: string, { digest, isForeign }: Part): Promise<void> => {
    for (let left = TRIES - 1; ; left--) {
      const given = await from.blob(repository, digest)
      if (given === null) {
        if (isForeign) return
        throw new NotWhole(`${from.host} does not have its layer ${digest}`)
      }
      const measured = hashed(given.body)
      try {
        await into.upload(repository, digest, measured.body, given.bytes)
        sent += measured.bytes()
        return
      } catch (error) {
        given.body.destroy()
        const broken = measured.broken()
        // The other registry refuses what does not have its digest; here it is known who is to blame.
        if (measured.isWhole(given.bytes) && digest.startsWith('sha256:') && measured.digest() !== digest)
          throw new NotWhole(`${from.host} gives other bytes for ${digest} than were pushed`)
        if (left > 0 && (broken !== undefined || mayPass(error))) continue
        if (broken === undefined) throw error
        throw new RegistryError(
          `${from.host} broke off while it gave ${digest}: ${broken.message}`,
          'its log says why; then give the same command again',
        )
      }
    }
  }
  const image = async (repository: string, reference: string, digest: string, depth = 0): Promise<void> => {
    const manifest = await from.manifest(repository, digest)
    if (manifest === null) throw new NotWhole(`${from.host} does not have its manifest ${digest}`)
    if (digest.startsWith('sha256:') && digestOf(manifest.bytes) !== digest)
      throw new NotWhole(`${from.host} gives another manifest for ${digest} than was pushed`)
    const parts = partsOf(manifest)
    if (parts === undefined || depth > DEEPEST)
      throw new RegistryError(
        `its manifest ${digest} (${manifest.type}) cannot be read`,
        'push the image again',
      )
    await prepare(repository)
    // What a registry has a manifest of, it has whole.
    if ((await into.digestOf(repository, digest)) === null) {
      for (const one of parts.manifests) await image(repository, one.digest, one.digest, depth + 1)
      await each(parts.blobs, LAYERS, part => blob(repository, part))
    }
    await into.put(repository, reference, { ...manifest, digest }).catch((error: unknown) => {
      const advice = adviceOnRefusal(manifest)
      if (advice === undefined || !(error instanceof RegistryError)) throw error
      const { message, status = 0 } = error
      throw [400, 415, 500].includes(status)
        ? new RegistryError(`${message}; ${advice}`, 'then give the same command again', { status })
        : error
    })
  }
  return { image, sentBytes: () => sent }
}

/** Another try may do better: the connection broke, the upload was forgotten, or the registry had a fault. */
function mayPass(error: unknown): boolean {
  if (!(error instanceof RegistryError)) return false
  const { status = 0 } = error
  return status === 0 || status >= 500 || [401, 404, 408, 416, 429].includes(status)
}

/** The same bytes, measured on their way. */
function hashed(given: Readable): {
  readonly body: Readable
  readonly bytes: () => number
  readonly digest: () => string
  readonly isWhole: (expected: number | undefined) => boolean
  /** Why they ended too early; undefined: it was not for them. */
  readonly broken: () => Error | undefined
} {
  const hash = createHash('sha256')
  let bytes = 0
  let isEnded = false
  let broken: Error | undefined
  given.once('error', (error: Error) => {
    broken = error
  })
  const body = new PassThrough()
  pipeline(
    given,
    async function* (pieces: AsyncIterable<Buffer>) {
      for await (const piece of pieces) {
        hash.update(piece)
        bytes += piece.length
        yield piece
      }
      isEnded = true
    },
    body,
  ).catch(() => undefined)
  return {
    body,
    bytes: () => bytes,
    digest: () => `sha256:${hash.copy().digest('hex')}`,
    isWhole: expected => isEnded && (expected === undefined || expected === bytes),
    broken: () => broken,
  }
}
