import { createHash } from 'node:crypto'
import type { HostName } from '../../plan/step.ts'

/** An image without layers, which shows that a member can write, and that others see it. */
export interface TestImage {
  readonly tag: string
  readonly config: string
  readonly configDigest: string
  readonly manifest: string
  readonly digest: string
}

/** That of one member. The same each time, so that nothing is pushed twice. */
export function testImage(cluster: string, host: HostName): TestImage {
  const config = JSON.stringify({
    architecture: 'amd64',
    os: 'linux',
    author: `runbook ${cluster} ${host}`,
    rootfs: { type: 'layers', diff_ids: [] },
  })
  const configDigest = digestOf(config)
  const manifest = JSON.stringify({
    schemaVersion: 2,
    mediaType: 'application/vnd.docker.distribution.manifest.v2+json',
    config: {
      mediaType: 'application/vnd.docker.container.image.v1+json',
      size: Buffer.byteLength(config),
      digest: configDigest,
    },
    layers: [],
  })
  return { tag: host.toLowerCase(), config, configDigest, manifest, digest: digestOf(manifest) }
}

export function digestOf(text: string): string {
  return `sha256:${createHash('sha256').update(text).digest('hex')}`
}
