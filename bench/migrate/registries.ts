import { createHash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { Agent, createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { dirname, join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { OCI_IMAGE, type RealRegistry } from '../../test/unit/adapters/imageCopy/real.ts'

const getRoot = ({ dir }: RealRegistry): string => join(dir, 'images/docker/registry/v2')
const hash = (bytes: Buffer): string => createHash('sha256').update(bytes).digest('hex')

/** Writes images straight into a registry's storage. Each has a shared layer and one of its own. */
export function writeImages(
  registry: RealRegistry,
  names: readonly string[],
  tags: readonly string[],
  layerBytes: number,
): void {
  const write = (path: string, content: string | Buffer): void => {
    mkdirSync(dirname(join(getRoot(registry), path)), { recursive: true })
    writeFileSync(join(getRoot(registry), path), content)
  }
  const writeBlob = (mediaType: string, bytes: Buffer) => {
    const hex = hash(bytes)
    write(`blobs/sha256/${hex.slice(0, 2)}/${hex}/data`, bytes)
    return { mediaType, digest: `sha256:${hex}`, size: bytes.length }
  }
  const writeLayer = (bytes: number) => {
    const raw = randomBytes(bytes)
    return {
      id: `sha256:${hash(raw)}`,
      blob: writeBlob('application/vnd.oci.image.layer.v1.tar+gzip', gzipSync(raw, { level: 0 })),
    }
  }
  const shared = writeLayer(4096)
  for (const name of names)
    for (const tag of tags) {
      const both = [shared, writeLayer(layerBytes)]
      const settings = {
        architecture: 'amd64',
        os: 'linux',
        rootfs: { type: 'layers', diff_ids: both.map(({ id }) => id) },
      }
      const config = writeBlob(
        'application/vnd.oci.image.config.v1+json',
        Buffer.from(JSON.stringify(settings)),
      )
      const layers = both.map(({ blob }) => blob)
      const { digest } = writeBlob(
        OCI_IMAGE,
        Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType: OCI_IMAGE, config, layers })),
      )
      const link = (path: string, to: string): void =>
        write(`repositories/${name}/${path.replace(':', '/')}/link`, to)
      for (const blob of [config, ...layers]) link(`_layers/${blob.digest}`, blob.digest)
      for (const path of [`revisions/${digest}`, `tags/${tag}/current`, `tags/${tag}/index/${digest}`])
        link(`_manifests/${path}`, digest)
    }
}

/** Reads a repository's tags from a registry's storage, in the form of DTR's API. */
export function readTags(registry: RealRegistry, repository: string) {
  const folder = join(getRoot(registry), 'repositories', repository, '_manifests/tags')
  return readdirSync(folder).map(name => ({
    name,
    digest: readFileSync(join(folder, name, 'current/link'), 'utf8'),
  }))
}

/** Starts a proxy that counts and delays requests, and that serves DTR's lists of the given repositories below /dtr. */
export async function startCounter(registry: RealRegistry, names: readonly string[], delayMs: number) {
  const agent = new Agent({ keepAlive: true })
  let requests = 0
  const server = createServer((message, response) => {
    requests++
    const { method, url: path = '', headers } = message
    const [isDtr, name] = /^\/dtr(?:\/(.+)\/(?:tags|manifests))?\?/.exec(path) ?? []
    const repositories = isDtr && names.map(full => ({ namespace: dirname(full), name: full.split('/')[1] }))
    setTimeout(() => {
      if (isDtr)
        return void response.end(
          JSON.stringify(name === undefined ? { repositories } : readTags(registry, name)),
        )
      const passed = request(
        { host: '127.0.0.1', port: registry.port, method, path, headers, agent },
        answer => answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
      )
      message.pipe(passed.once('error', () => response.destroy()))
    }, delayMs)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  return {
    port,
    host: `127.0.0.1:${port}`,
    countRequests: () => requests,
    close() {
      server.close().closeAllConnections()
      agent.destroy()
    },
  }
}
