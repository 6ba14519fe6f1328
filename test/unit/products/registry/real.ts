import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { createHash, randomBytes } from 'node:crypto'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { request as plainRequest } from 'node:http'
import { Agent, request } from 'node:https'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { createSecureContext } from 'node:tls'
import { renderRegistryConfig, renderSecretsEnvFile } from '../../../../src/products/registry/config.ts'
import { registryPaths } from '../../../../src/products/registry/paths.ts'
import { setUsersScript } from '../../../../src/products/registry/scripts.ts'
import { renderUnit } from '../../../../src/products/registry/unit.ts'
import type { Value } from '../../../../src/plan/step.ts'
import type { RegistrySpec, Topology } from '../../../../src/playbook/topology.ts'
import { loadPlaybook } from '../../../../src/playbook/read.ts'
import { whyMissing } from '../../../support/programs.ts'

const files = new URL('../../../../playbooks/files/', import.meta.url)
const ca = readFileSync(new URL('registry-ca.pem', files))
const LOGIN = { alice: 'al"ice $1', ci: 'ci' }

/** Why real registries cannot run here; undefined: they can. */
export const missing = whyMissing('docker-registry', 'curl', 'perl')

/** Spares a program in Go a third of its processor time: it seldom collects garbage, and no idle thread looks for work. */
export const THRIFTY_GO = { GOGC: '800', GOMAXPROCS: '1' }

/** The worked example with its images in a folder of this machine. */
export function playbookOn(folder: string): { readonly topology: Topology; readonly spec: RegistrySpec } {
  const { topology } = loadPlaybook(
    new URL('../../../../playbooks/registry-ha.yml', import.meta.url).pathname,
  )
  if (!topology?.registry) throw new Error('registry-ha has a registry')
  const spec = { ...topology.registry, uid: process.getuid?.() ?? 0 }
  return { topology: { ...topology, registry: spec, storage: { kind: 'path', path: folder } }, spec }
}

interface WriteOptions {
  /** What it signs uploads with. */
  readonly secret?: string
  readonly isReadOnly?: boolean
  /** Default: the folder `images`. */
  readonly storage?: Topology['storage']
  /** What differs from the playbook. */
  readonly change?: (spec: RegistrySpec) => RegistrySpec
}

const same = (spec: RegistrySpec): RegistrySpec => spec

/** Real registries on loopback, each with the files that a host would get, started as its unit says. */
export class Members {
  readonly dir = mkdtempSync(join(tmpdir(), 'runbook-registry-'))
  readonly images = join(this.dir, 'images')
  readonly ports = new Map<string, number>()
  private readonly running = new Map<string, ChildProcess>()
  /** Those that speak no TLS. */
  private readonly plain = new Set<string>()
  /** Each request has a connection of its own, which resumes the last TLS session. */
  private readonly agent = new Agent({ secureContext: createSecureContext({ ca }) })

  constructor() {
    mkdirSync(this.images)
  }

  /** Text with a host's paths, as one of our scripts, with those of its folder here. */
  on(host: string, text: string): string {
    const own = join(this.dir, host)
    return text
      .replaceAll(dirname(registryPaths.config), `${own}/etc`)
      .replaceAll(dirname(registryPaths.unit), `${own}/units`)
      .replaceAll(registryPaths.running, `${own}/run`)
      .replace("addr: ':5000'", `addr: '127.0.0.1:${String(this.ports.get(host))}'`)
  }

  /** Writes its files. */
  async write(host: string, options: WriteOptions = {}): Promise<void> {
    const { secret = 'shared by all', isReadOnly = false, change = same } = options
    const { topology: onFolder, spec: usual } = playbookOn(this.images)
    const topology = { ...onFolder, storage: options.storage ?? onFolder.storage }
    const spec = change(usual)
    if (spec.certificates === undefined) this.plain.add(host)
    if (!this.ports.has(host)) this.ports.set(host, await freePort())
    for (const folder of ['etc', 'run', 'units']) mkdirSync(join(this.dir, host, folder), { recursive: true })
    const put = (path: string, text: string): void => {
      writeFileSync(this.on(host, path), this.on(host, text))
    }
    put(registryPaths.certificate, readFileSync(new URL('registry-cert.pem', files), 'utf8'))
    put(registryPaths.key, readFileSync(new URL('registry-key.pem', files), 'utf8'))
    put(registryPaths.secrets, resolveValue(renderSecretsEnvFile(topology, spec), secret))
    put(registryPaths.config, resolveValue(renderRegistryConfig(topology, spec, isReadOnly), secret))
    put(registryPaths.tokenCertificates, ca.toString())
    put(registryPaths.image, 'sha256:0 2.8.2\n')
    put(registryPaths.unit, renderUnit(topology, spec, host))
    writeFileSync(join(this.images, `.runbook-${topology.name}.${host}`), '')
    const words = [this.on(host, registryPaths.users), ...Object.keys(LOGIN)]
    execFileSync('sh', ['-c', setUsersScript, 'x', ...words], {
      input: Object.values(LOGIN)
        .map(one => `${one}\n`)
        .join(''),
    })
  }

  /** Does what systemd does with its unit, and Docker with an image of the program that is here. */
  async start(host: string): Promise<void> {
    const unit = readFileSync(this.on(host, registryPaths.unit), 'utf8')
    for (const [, line = ''] of unit.matchAll(/^ExecStartPre=\+?(\/.*)$/gm)) execFileSync('sh', ['-c', line])
    const line = /^ExecStart=(.*)$/m
      .exec(unit)?.[1]
      ?.replace(/^\S+docker run .* (?=serve )/, 'docker-registry ')
    const [program = '', ...words] = line?.split(' ') ?? []
    const secrets = readFileSync(this.on(host, registryPaths.secrets), 'utf8').matchAll(/^(\w+)=(".*")$/gm)
    const isProgram = unit.includes('\nEnvironmentFile=')
    const env = Object.fromEntries(
      [...secrets].map(([, name = '', text = '']) => [name, String(JSON.parse(text))] as const),
    )
    const own = isProgram ? env : { PATH: process.env['PATH'] }
    this.running.set(host, spawn(program, words, { env: { ...own, ...THRIFTY_GO }, stdio: 'ignore' }))
    for (let tries = 0; tries < 100; tries += 1) {
      // A token server's clients have to ask there first.
      if ([200, 401].includes((await this.ask(host, 'GET', '/v2/').catch(() => undefined))?.status ?? 0))
        return
      await new Promise(resolve => setTimeout(resolve, 50))
    }
    throw new Error(`the registry ${host} does not answer`)
  }

  async stop(host: string, signal: 'SIGKILL' | 'SIGTERM' = 'SIGKILL'): Promise<void> {
    const child = this.running.get(host)
    this.running.delete(host)
    if (!child || child.exitCode !== null || child.signalCode !== null) return
    await new Promise(resolve => {
      child.once('exit', resolve)
      child.kill(signal)
    })
  }

  async done(): Promise<void> {
    await Promise.all([...this.running.keys()].map(host => this.stop(host)))
    rmSync(this.dir, { recursive: true, force: true })
  }

  ask(
    host: string,
    method: string,
    path: string,
    { body, type, password = LOGIN.alice }: { body?: string | Buffer; type?: string; password?: string } = {},
  ): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const sent = (this.plain.has(host) ? plainRequest : request)(
        {
          ...{ host: '127.0.0.1', port: this.ports.get(host), method, path },
          agent: !this.plain.has(host) && this.agent,
          servername: 'registry.example.com',
          headers: {
            accept: MANIFEST,
            authorization: `Basic ${Buffer.from(`alice:${password}`).toString('base64')}`,
            ...(type !== undefined && { 'content-type': type }),
            ...(body !== undefined && { 'content-length': Buffer.byteLength(body) }),
          },
        },
        answer => {
          const parts: Buffer[] = []
          answer.on('data', (part: Buffer) => parts.push(part))
          answer.on('error', reject)
          answer.on('end', () => {
            const { location = '' } = answer.headers
            resolve({ status: answer.statusCode ?? 0, location, body: Buffer.concat(parts) })
          })
        },
      )
      sent.on('error', reject)
      sent.end(body)
    })
  }

  /** The next member each time, as a balancer deals them; one that does not take connections is passed over. */
  async inTurn(
    ...what: [method: string, path: string, more?: Parameters<Members['ask']>[3]]
  ): Promise<Answer> {
    const hosts = [...this.ports.keys()]
    this.turn += 1
    const first = this.turn % hosts.length
    for (const host of [...hosts.slice(first), ...hosts.slice(0, first)]) {
      try {
        return await this.ask(host, ...what)
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ECONNREFUSED') throw error
      }
    }
    throw new Error('no member takes connections')
  }
  private turn = 0

  /** Pushes an image of one layer, each request through the next member. Answers its digest, or with which code it was refused. */
  async push(name: string, layer = randomBytes(2000)): Promise<string | number> {
    const config = JSON.stringify({ architecture: 'amd64', os: 'linux', author: name })
    for (const blob of [layer, Buffer.from(config)]) {
      const begun = await this.inTurn('POST', `/v2/${name}/blobs/uploads/`)
      if (begun.status !== 202) return begun.status
      const { pathname, search } = new URL(begun.location, 'https://registry.example.com')
      const path = `${pathname}${search}&digest=${digestOf(blob)}`
      const ended = await this.inTurn('PUT', path, { body: blob, type: 'application/octet-stream' })
      if (ended.status !== 201) return ended.status
    }
    const manifest = JSON.stringify({
      schemaVersion: 2,
      mediaType: MANIFEST,
      config: part('application/vnd.docker.container.image.v1+json', Buffer.from(config)),
      layers: [part('application/vnd.docker.image.rootfs.diff.tar.gzip', layer)],
    })
    const put = await this.inTurn('PUT', `/v2/${name}/manifests/1`, { body: manifest, type: MANIFEST })
    return put.status === 201 ? digestOf(manifest) : put.status
  }

  /** Whether a member gives an image whole, by its digest. */
  async hasWhole(host: string, name: string, digest: string): Promise<boolean> {
    const { status, body } = await this.ask(host, 'GET', `/v2/${name}/manifests/${digest}`)
    if (status !== 200 || digestOf(body) !== digest) return false
    const { config, layers } = JSON.parse(body.toString()) as {
      readonly config: { readonly digest: string }
      readonly layers: readonly { readonly digest: string }[]
    }
    const blobs = await Promise.all(
      [config, ...layers].map(async one => {
        const blob = await this.ask(host, 'GET', `/v2/${name}/blobs/${one.digest}`)
        return blob.status === 200 && digestOf(blob.body) === one.digest
      }),
    )
    return blobs.every(Boolean)
  }
}

export interface Answer {
  readonly status: number
  readonly location: string
  readonly body: Buffer
}

const MANIFEST = 'application/vnd.docker.distribution.manifest.v2+json'

function part(mediaType: string, blob: Buffer): object {
  return { mediaType, size: blob.length, digest: digestOf(blob) }
}

export function digestOf(blob: Buffer | string): string {
  return `sha256:${createHash('sha256').update(blob).digest('hex')}`
}

/** A value with this text for every secret. */
export function resolveValue(value: Value, secret: string): string {
  if (typeof value === 'string') return value
  if ('join' in value) return value.join.map(one => resolveValue(one, secret)).join('')
  return 'json' in value ? JSON.stringify(resolveValue(value.json, secret)) : secret
}

export function freePort(): Promise<number> {
  return new Promise((resolve, reject) => {
    const server = createServer()
    server.once('error', reject)
    server.listen(0, '127.0.0.1', () => {
      const address = server.address()
      server.close(() => {
        resolve(typeof address === 'object' && address ? address.port : 0)
      })
    })
  })
}
