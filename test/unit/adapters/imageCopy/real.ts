import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { digestOf, freePort, THRIFTY_GO } from '../../products/registry/real.ts'
import { whyMissing } from '../../../support/programs.ts'

/** Why real registries cannot run here; undefined: they can. */
export const missing = whyMissing('docker-registry')

export const IMAGE = 'application/vnd.docker.distribution.manifest.v2+json'
export const LIST = 'application/vnd.docker.distribution.manifest.list.v2+json'
export const OCI_IMAGE = 'application/vnd.oci.image.manifest.v1+json'
export const OCI_INDEX = 'application/vnd.oci.image.index.v1+json'

/** A real registry on loopback that anybody may push to, with images in a folder of its own. */
export class RealRegistry {
  readonly dir = mkdtempSync(join(tmpdir(), 'runbook-images-'))
  port = 0
  private child: ChildProcess | undefined

  get url(): string {
    return `http://127.0.0.1:${String(this.port)}`
  }

  /** @param more sections of its configuration */
  async start(more: object = {}): Promise<void> {
    this.port ||= await freePort()
    const config = join(this.dir, 'config.json')
    writeFileSync(
      config,
      JSON.stringify({
        version: 0.1,
        log: { level: 'error', accesslog: { disabled: true } },
        storage: { filesystem: { rootdirectory: join(this.dir, 'images') }, delete: { enabled: true } },
        http: { addr: `127.0.0.1:${String(this.port)}`, secret: 'x', relativeurls: true },
        ...more,
      }),
    )
    const env = { ...process.env, ...THRIFTY_GO }
    this.child = spawn('docker-registry', ['serve', config], { env, stdio: 'ignore' })
    for (let tries = 0; tries < 200; tries++) {
      const answer = await fetch(`${this.url}/v2/`).catch(() => undefined)
      await answer?.body?.cancel()
      if (answer !== undefined) return
      await new Promise(resolve => setTimeout(resolve, 25))
    }
    throw new Error('the registry does not answer')
  }

  async stop(): Promise<void> {
    const { child } = this
    this.child = undefined
    if (!child || child.exitCode !== null) return
    await new Promise(resolve => {
      child.once('exit', resolve)
      child.kill('SIGKILL')
    })
  }

  async done(): Promise<void> {
    await this.stop()
    rmSync(this.dir, { recursive: true, force: true })
  }

  async blob(repository: string, bytes: Buffer): Promise<string> {
    const digest = digestOf(bytes)
    const begun = await fetch(`${this.url}/v2/${repository}/blobs/uploads/`, { method: 'POST' })
    const at = new URL(begun.headers.get('location') ?? '', this.url)
    at.searchParams.set('digest', digest)
    const headers = { 'content-type': 'application/octet-stream' }
    const put = await fetch(at, { method: 'PUT', body: new Uint8Array(bytes), headers })
    if (put.status !== 201) throw new Error(`${String(put.status)} ${await put.text()}`)
    return digest
  }

  async manifest(repository: string, reference: string, type: string, manifest: object): Promise<string> {
    const body = JSON.stringify(manifest)
    const put = await fetch(
      `${this.url}/v2/${repository}/manifests/${reference === '' ? digestOf(body) : reference}`,
      { method: 'PUT', body, headers: { 'content-type': type } },
    )
    if (put.status !== 201) throw new Error(`${String(put.status)} ${await put.text()}`)
    return digestOf(body)
  }

  /** An image of these layers. @param reference '' for one without a tag @returns its digest */
  async push(
    repository: string,
    reference: string,
    { layers = [randomBytes(3000)], type = IMAGE }: { layers?: readonly Buffer[]; type?: string } = {},
  ): Promise<string> {
    const config = Buffer.from(JSON.stringify({ architecture: 'amd64', os: 'linux', author: reference }))
    for (const one of [config, ...layers]) await this.blob(repository, one)
    return this.manifest(repository, reference, type, {
      schemaVersion: 2,
      mediaType: type,
      config: described('application/vnd.docker.container.image.v1+json', config),
      layers: layers.map(layer => described('application/vnd.docker.image.rootfs.diff.tar.gzip', layer)),
    })
  }

  /** Two images without tags, and a list of them. @param layers those of the second image */
  async pushList(
    repository: string,
    reference: string,
    list = LIST,
    layers = [randomBytes(3000)],
  ): Promise<string> {
    const type = list === LIST ? IMAGE : OCI_IMAGE
    const images = [
      await this.push(repository, '', { type }),
      await this.push(repository, '', { type, layers }),
    ] as const
    const manifests = await Promise.all(
      images.map(async (digest, i) => {
        const { headers } = await this.head(repository, digest)
        const size = Number(headers.get('content-length'))
        const platform = { architecture: i === 0 ? 'amd64' : 'arm64', os: 'linux' }
        return { mediaType: type, digest, size, platform }
      }),
    )
    return this.manifest(repository, reference, list, { schemaVersion: 2, mediaType: list, manifests })
  }

  head(repository: string, reference: string): Promise<Response> {
    return fetch(`${this.url}/v2/${repository}/manifests/${reference}`, {
      method: 'HEAD',
      headers: { accept: [IMAGE, LIST, OCI_IMAGE, OCI_INDEX].join(', ') },
    })
  }

  /** Digest of a tag; null: it has none of the name. */
  async digest(repository: string, reference: string): Promise<string | null> {
    const { status, headers } = await this.head(repository, reference)
    return status === 200 ? headers.get('docker-content-digest') : null
  }

  /** Whether a client could pull all of it: every part comes, with the bytes of its digest. */
  async isWhole(repository: string, reference: string): Promise<boolean> {
    const accept = [IMAGE, LIST, OCI_IMAGE, OCI_INDEX].join(', ')
    const answer = await fetch(`${this.url}/v2/${repository}/manifests/${reference}`, { headers: { accept } })
    if (answer.status !== 200) return false
    const given = (await answer.json()) as {
      readonly manifests?: readonly { readonly digest: string }[]
      readonly config?: { readonly digest: string }
      readonly layers?: readonly { readonly digest: string }[]
    }
    const inner = await Promise.all((given.manifests ?? []).map(one => this.isWhole(repository, one.digest)))
    const blobs = [...(given.config ? [given.config] : []), ...(given.layers ?? [])]
    const outer = await Promise.all(
      blobs.map(async ({ digest }) => {
        const blob = await fetch(`${this.url}/v2/${repository}/blobs/${digest}`)
        return blob.status === 200 && digestOf(Buffer.from(await blob.arrayBuffer())) === digest
      }),
    )
    return [...inner, ...outer].every(Boolean)
  }
}

function described(mediaType: string, blob: Buffer): object {
  return { mediaType, size: blob.length, digest: digestOf(blob) }
}
