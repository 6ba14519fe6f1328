import { sha256Hex } from '../../plan/canonical.ts'
import type { HostName } from '../../plan/step.ts'

/** An image without layers, used to test that a registry host can write to the storage and that the other hosts can read it. */
export interface TestImage {
  readonly tag: string
  readonly config: string
  readonly configDigest: string
  readonly manifest: string
  readonly digest: string
}

/** Builds a registry host's test image. The content is deterministic, so repeated runs add nothing to the storage. */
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
  return `sha256:${sha256Hex(text)}`
}
