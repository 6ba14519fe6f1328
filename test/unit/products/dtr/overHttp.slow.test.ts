import { readFileSync, writeFileSync } from 'node:fs'
import { createHash } from 'node:crypto'
import { createServer, type Server } from 'node:https'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { clusterFact, pingFact, settingsFact } from '../../../../src/products/dtr/facts.ts'
import {
  apiScript,
  clusterStatusScript,
  removeIfMemberScript,
  settingsScript,
  assertNotMemberScript,
} from '../../../../src/products/dtr/scripts.ts'
import { testImageFact, testTagFact } from '../../../../src/products/acceptance/facts.ts'
import {
  pullScript,
  pushScript,
  repositoryScript,
  tagScript,
} from '../../../../src/products/acceptance/scripts.ts'
import { testBench } from '../../procedures/testBench.ts'

const pem = (name: string) =>
  readFileSync(new URL(`../../../../playbooks/files/${name}.pem`, import.meta.url))
const PASSWORD = 'p"a\\ss wörd$(x)'
const LOGIN = `user = ${JSON.stringify(`admin:${PASSWORD}`)}\n`
const sha = (text: string) => `sha256:${createHash('sha256').update(text).digest('hex')}`
const config = '{"architecture":"amd64"}'
const layer = 'layer bytes\n'
const manifest = JSON.stringify({
  schemaVersion: 2,
  config: { digest: sha(config) },
  layers: [{ digest: sha(layer) }],
})

/** More blobs than one curl fetches. */
const manyLayers = ['', '1', '2', '3', '4', '5', 'x'.repeat(200_000)]
const largeManifest = JSON.stringify({ layers: manyLayers.map(text => ({ digest: sha(text) })) })

/** As `docker buildx` pushes an image: with a list of its platforms, which a registry gives only to who accepts lists. */
const index = JSON.stringify(
  { schemaVersion: 2, manifests: [{ digest: sha(manifest) }, { digest: sha('attestation') }] },
  undefined,
  2,
)

/** Every script with the real curl against a small registry that speaks TLS, tokens and the API. */
describe('our scripts against a registry', () => {
  let server: Server
  let port = ''
  const seen: string[] = []
  const blobs = new Map([config, layer, ...manyLayers].map(text => [sha(text), text]))
  const repositories = new Set<string>()
  const registry = () => `dtr.example.com`

  beforeAll(async () => {
    server = createServer({ key: pem('dtr-key'), cert: pem('dtr-cert') }, (request, response) => {
      let body = ''
      request.on('data', (data: Buffer) => (body += data.toString()))
      request.on('end', () => {
        const url = new URL(request.url ?? '/', 'https://x')
        const basic =
          request.headers.authorization === `Basic ${Buffer.from(`admin:${PASSWORD}`).toString('base64')}`
        seen.push(`${request.method} ${url.pathname} ${request.headers.host}`)
        const say = (code: number, text = '', headers = {}) => response.writeHead(code, headers).end(text)
        if (url.pathname === '/_ping') return say(200, '{"Error":"","Healthy":true}')
        if (url.pathname === '/auth/token') {
          if (!basic) return say(401, '{"details":"incorrect username or password"}')
          return say(
            200,
            `{\n "token": "tok-${url.searchParams.get('service') ?? ''}-${url.searchParams.get('scope') ?? ''}"}`,
          )
        }
        if (url.pathname.startsWith('/v2/')) {
          if (request.headers.authorization !== `Bearer tok-dtr.example.com-repository:admin/check:pull`) {
            const challenge = 'Bearer realm="https://dtr.example.com/auth/token",service="dtr.example.com"'
            return say(401, '{}', { 'WWW-Authenticate': challenge })
          }
          const name = url.pathname.split('/').at(-1) ?? ''
          if (url.pathname.includes('/manifests/')) {
            if (name === 'built' || name === sha(index))
              return /oci\.image\.index/.test(request.headers.accept ?? '')
                ? say(200, index, { 'Docker-Content-Digest': sha(index) })
                : say(404, '{}')
            if (name === 'large' || name === sha(largeManifest))
              return say(200, largeManifest, { 'Docker-Content-Digest': sha(largeManifest) })
            if (name !== 'proof' && name !== sha(manifest)) return say(404, '{}')
            return say(200, manifest, { 'Docker-Content-Digest': sha(manifest) })
          }
          const blob = blobs.get(name)
          return blob === undefined ? say(404, '{}') : say(200, blob)
        }
        if (!basic) return say(401, '{"errors":[{"code":"UNAUTHORIZED"}]}')
        if (url.pathname === '/api/v0/meta/cluster_status')
          return say(
            200,
            readFileSync(
              new URL('../../../support/fixtures/dtr/cluster_status.json', import.meta.url),
              'utf8',
            ),
          )
        if (url.pathname === '/api/v0/meta/settings')
          return say(200, '{"dtrHost":"dtr.example.com","nfsHost":"10.0.0.9","nfsPath":"/export"}')
        if (url.pathname === '/api/v0/admin/settings/registry')
          return say(200, '{\n  "storage": {"filesystem": {"rootdirectory": "/storage"}}\n}')
        if (url.pathname === '/api/v0/admin/settings/registry/simple')
          return say(body === '{"a":"b\\""}' ? 202 : 400, body)
        const repository = /^\/api\/v0\/repositories\/admin(?:\/(.+))?$/.exec(url.pathname)
        if (repository && request.method === 'POST') {
          repositories.add((JSON.parse(body) as { name: string }).name)
          return say(201, '{}')
        }
        if (repository) return say(repositories.has(repository[1] ?? '') ? 200 : 404, '{}')
        if (url.pathname === '/api/v0/repositories') return say(200, '{"repositories":[]}')
        return say(404, '{}')
      })
    })
    await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
    port = String((server.address() as AddressInfo).port)
  })
  afterAll(() => {
    server.close()
  })

  it('reads ping, cluster and settings with a password full of quotes', async () => {
    const one = testBench()
    const pinged = pingFact.probe({ port }).argv as string[]
    const answer = await one.run('exec "$@"', pinged)
    expect(pingFact.parse({ ...answer, code: answer.code ?? undefined }, { port })).toEqual({
      code: 200,
      healthy: true,
      database: true,
      error: '',
    })
    const status = await one.run(clusterStatusScript, [port], LOGIN)
    expect(clusterFact.parse({ ...status, code: status.code ?? undefined }, {})).toMatchObject({
      count: 3,
      ids: expect.any(Array) as unknown,
    })
    const wrong = await one.run(clusterStatusScript, [port], 'user = "admin:no"\n')
    expect(clusterFact.parse({ ...wrong, code: wrong.code ?? undefined }, {})).toEqual({ code: 401 })
    const set = await one.run(settingsScript, [port], LOGIN)
    expect(settingsFact.parse({ ...set, code: set.code ?? undefined }, {})).toEqual({
      host: 'dtr.example.com',
      replicas: {},
      certificate: '',
      authority: '',
      storage: { kind: 'nfs', url: 'nfs://10.0.0.9/export' },
      empty: true,
      createOnPush: false,
      readOnly: false,
    })
  })

  it('tells "nobody listens" from all else', async () => {
    const one = testBench()
    const gone = await one.run(clusterStatusScript, ['1'], LOGIN)
    expect(clusterFact.parse({ ...gone, code: gone.code ?? undefined }, {})).toBeNull()
    const none = await one.run(settingsScript, ['1'], LOGIN)
    expect(settingsFact.parse({ ...none, code: none.code ?? undefined }, {})).toBeNull()
  })

  it('knows a member, and says how to go on', async () => {
    const one = testBench()
    expect((await one.run(assertNotMemberScript, [port, 'ffffffffffff'], LOGIN)).code).toBe(0)
    const known = await one.run(assertNotMemberScript, [port, 'f2277ad178f7'], LOGIN)
    expect(known.code).toBe(3)
    expect(known.stderr).toContain('already knows replica f2277ad178f7')
    expect((await one.run(assertNotMemberScript, [port, 'ffffffffffff'], 'user = "admin:no"\n')).code).toBe(
      22,
    )
  })

  it('knows a member that is named behind one whose trouble has braces in it', async () => {
    const health = {
      aaaaaaaaaaaa: 'registry: {"errors":[{"code":"UNKNOWN"}]} \\',
      f2277ad178f7: 'OK',
    }
    const answer = JSON.stringify({ replica_health: health, gc_lock_holder: 'ffffffffffff' }, null, 1)
    const one = testBench({ curl: `cat "$BENCH/answer"` })
    writeFileSync(join(one.dir, 'answer'), `${answer}\n200`)
    for (const [id, code] of [
      ...Object.keys(health).map(id => [id, 3] as const),
      ['ffffffffffff', 0] as const,
    ])
      expect([id, (await one.run(assertNotMemberScript, ['443', id], LOGIN)).code]).toEqual([id, code])
  })

  it('has a member removed, is done with an id that nobody knows, and with a registry that cannot say does neither', async () => {
    const one = testBench()
    const leave = (id: string, login = LOGIN) =>
      one.run(removeIfMemberScript, [port, id, 'echo', 'removed', id], login)
    expect(await leave('f2277ad178f7')).toMatchObject({ code: 0, stdout: 'removed f2277ad178f7\n' })
    expect(await leave('ffffffffffff')).toMatchObject({ code: 0, stdout: '' })
    const untold = await leave('f2277ad178f7', 'user = "admin:no"\n')
    expect([untold.code, untold.stdout]).toEqual([22, ''])
    expect(untold.stderr).not.toBe('')
  })

  it('sends a body with secrets inside curl’s configuration', async () => {
    const one = testBench()
    const data = `${LOGIN}data = ${JSON.stringify('{"a":"b\\""}')}\n`
    const words = ['PUT', port, '/api/v0/admin/settings/registry/simple', '200 202']
    expect((await one.run(apiScript, words, data)).code).toBe(0)
    const refused = await one.run(apiScript, words, `${LOGIN}data = "{}"\n`)
    expect([refused.code, refused.stderr]).toEqual([22, expect.stringContaining('with HTTP 400 (')])
  })

  it('pulls by digest under the registry’s own name, and finds what is broken', async () => {
    const one = testBench()
    const pull = async (ref: string, login = LOGIN, repository = 'admin/check') => {
      const answer = await one.run(pullScript, [registry(), port, repository, ref], login)
      return testImageFact.parse({ ...answer, code: answer.code ?? undefined }, {})
    }
    expect(await pull('proof')).toEqual({ digest: sha(manifest), blobs: 2, whole: true })
    expect(await pull(sha(manifest))).toEqual({ digest: sha(manifest), blobs: 2, whole: true })
    expect(await pull('built')).toEqual({ digest: sha(index), blobs: 2, whole: true })
    expect(await pull('nothing')).toBeNull()
    expect(await pull('proof', LOGIN, 'admin/none')).toBeNull()
    expect(await pull('proof', 'user = "admin:no"\n')).toBeUndefined()
    blobs.set(sha(layer), 'other bytes')
    expect(await pull('proof')).toEqual({ whole: false, broken: sha(layer) })
    blobs.delete(sha(layer))
    expect(await pull('proof')).toEqual({ whole: false, broken: sha(layer) })
    blobs.set(sha(layer), layer)
    expect(seen.filter(line => line.includes('/v2/')).every(line => line.endsWith(' dtr.example.com'))).toBe(
      true,
    )
  })

  it('verifies every blob of an image with many layers', async () => {
    const one = testBench()
    const pull = async () =>
      (await one.run(pullScript, [registry(), port, 'admin/check', 'large'], LOGIN)).stdout
    expect(await pull()).toBe(`digest ${sha(largeManifest)} blobs 7\n`)
    for (const text of manyLayers) {
      blobs.set(sha(text), 'other bytes')
      expect(await pull()).toBe(`broken ${sha(text)}\n`)
      blobs.set(sha(text), text)
    }
  })

  it('fetches each part of an image once', async () => {
    const one = testBench()
    seen.length = 0
    await one.run(pullScript, [registry(), port, 'admin/check', 'proof'], LOGIN)
    const parts = [
      `manifests/proof`,
      `manifests/${sha(manifest)}`,
      ...[sha(config), sha(layer)].sort().map(digest => `blobs/${digest}`),
    ]
    expect(seen.filter(line => line.includes('/v2/admin/'))).toEqual(
      parts.map(part => `GET /v2/admin/check/${part} dtr.example.com`),
    )
  })

  it('tells whether a tag stands for the image that another replica has', async () => {
    const one = testBench()
    const ask = async (ref: string, ...than: readonly string[]) => {
      const answer = await one.run(tagScript, [registry(), port, 'admin/check', ref, ...than], LOGIN)
      return testTagFact.parse({ ...answer, code: answer.code ?? undefined }, {})
    }
    expect(await ask('proof')).toEqual({ digest: sha(manifest) })
    expect(await ask('proof', sha(manifest))).toEqual({ digest: sha(manifest), same: true })
    expect(await ask('proof', sha(index))).toEqual({ digest: sha(manifest), same: false })
    expect(await ask('nothing', sha(manifest))).toBeNull()
  })

  it('makes a repository once', async () => {
    const one = testBench()
    for (let time = 1; time <= 2; time++)
      expect((await one.run(repositoryScript, [port, 'admin', 'check'], LOGIN)).code).toBe(0)
    expect(seen.filter(line => line.startsWith('POST /api/v0/repositories'))).toHaveLength(1)
  })

  it('pushes with a login that is gone afterwards', async () => {
    const docker = `
echo "$@" >> $BENCH/said
case "$3 $4" in
  "login --username") cat > $BENCH/password; touch "$2/config.json" ;;
  "push "*) exit 5 ;;
esac
[ "$1" != import ] || cat > $BENCH/image.tar`
    const one = testBench({ docker })
    const { code } = await one.run(pushScript, ['dtr.example.com', 'admin/check', 'proof', 'admin'], PASSWORD)
    expect(code).toBe(5)
    const output = (await one.run('cat "$1/said"; cat "$1/password"; tar -tf "$1/image.tar"', [one.dir]))
      .stdout
    const dir = /--config (\S+) login/.exec(output)?.[1] ?? ''
    expect(output.replaceAll(dir, 'DIR').split('\n')).toEqual([
      '--config DIR login --username admin --password-stdin dtr.example.com',
      'import - dtr.example.com/admin/check:proof',
      '--config DIR push dtr.example.com/admin/check:proof',
      'rmi dtr.example.com/admin/check:proof',
      '--config DIR logout dtr.example.com',
      `${PASSWORD}runbook`,
      '',
    ])
    expect((await one.run('ls "$1"', [dir])).code).not.toBe(0)
  })
})
