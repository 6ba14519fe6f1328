import { randomBytes } from 'node:crypto'
import { Readable } from 'node:stream'
import { formatPushScope } from './login.ts'
import { computeManifestDigest } from './manifest.ts'
import type { Registry } from './registry.ts'
import { discardBody } from './requests.ts'

/**
 * Uploads a small random blob and calls `observe`, which can test where the blob is visible. Because the blob is random, no
 * other registry can already have it, and it reveals nothing. Afterwards we try to delete the blob. If that fails, the
 * registry's garbage collection removes it.
 */
export async function withProbeBlob<T>(
  registry: Registry,
  repository: string,
  observe: (digest: string) => Promise<T>,
): Promise<T> {
  const bytes = randomBytes(32)
  const digest = computeManifestDigest(bytes)
  await registry.upload(repository, digest, Readable.from([bytes]), bytes.length)
  try {
    return await observe(digest)
  } finally {
    const call = { method: 'DELETE', at: `/v2/${repository}/blobs/${digest}`, waitMs: 0 } as const
    await discardBody(registry.request(formatPushScope(repository), call, [202])).catch(() => undefined)
  }
}
