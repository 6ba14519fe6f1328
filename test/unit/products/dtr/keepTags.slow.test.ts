import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createServer, type Server } from 'node:https'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { imageIntegrityFact, checkImagesScript } from '../../../../src/products/dtr/images.ts'
import { awaitRefusalScript } from '../../../../src/products/dtr/move.ts'
import { apiScript, switchStorageScript } from '../../../../src/products/dtr/scripts.ts'
import { testBench } from '../../procedures/testBench.ts'

const pem = (name: string) =>
  readFileSync(new URL(`../../../../playbooks/files/${name}.pem`, import.meta.url))
const LOGIN = `user = ${JSON.stringify('admin:p"a\\ss')}\n`
const sha = (text: string) => `sha256:${createHash('sha256').update(text).digest('hex')}`
const manifest = JSON.stringify({ config: { digest: sha('config') }, layers: [{ digest: sha('layer') }] })
const index = JSON.stringify({ manifests: [{ digest: sha(manifest) }, { digest: sha('attestation') }] })

/** A registry with two repositories, one of them without a tag, that keeps what is put. */
let server: Server
let port = ''
let settings = ''
let put: string[] = []
let failingMethod = ''
let uploadStatuses: number[] = []
let blobs = new Set<string>()
let tags: string[] = []

beforeAll(async () => {
  server = createServer({ key: pem('dtr-key'), cert: pem('dtr-cert') }, (request, response) => {
    let body = ''
    request.on('data', (data: Buffer) => (body += data.toString()))
    request.on('end', () => {
      const { pathname } = new URL(request.url ?? '/', 'https://x')
      const say = (code: number, text = '', headers = {}) => response.writeHead(code, headers).end(text)
      if (pathname === '/api/v0/admin/settings/registry') {
        if (request.method === failingMethod)
          return say(
            400,
            '{"errors":[{"code":"INVALID_SETTINGS","detail":"NoSuchBucket: secretkey=k4n4ry"}]}',
          )
        if (request.method === 'PUT') put.push(body)
        return say(request.method === 'PUT' ? 202 : 200, settings)
      }
      if (pathname === '/api/v0/repositories')
        return say(
          200,
          '{"repositories":[{"id":"1","namespace":"admin","namespaceType":"user","name":"app"},\n{"name":"none","namespace":"ops"}]}',
        )
      if (pathname === '/auth/token') return say(200, '{"token":"t"}')
      if (request.headers.authorization !== 'Bearer t')
        return say(401, '{}', {
          'WWW-Authenticate': 'Bearer realm="https://dtr.example.com/auth/token",service="dtr.example.com"',
        })
      if (pathname === '/v2/admin/app/blobs/uploads/') return say(uploadStatuses.shift() ?? 202)
      if (pathname === '/v2/admin/app/tags/list') return say(200, JSON.stringify({ name: 'admin/app', tags }))
      if (pathname === '/v2/ops/none/tags/list') return say(200, '{"name":"ops/none","tags":null}')
      // A push that is cut leaves its tag's link empty or missing. Distribution lists both tags, and answers 500 or 404.
      if (pathname === '/v2/admin/app/manifests/empty-link') return say(500)
      if (pathname === '/v2/admin/app/manifests/no-link') return say(404)
      // Pushed by `docker buildx`, whose lists a registry gives only to who accepts them.
      if (pathname === '/v2/admin/app/manifests/1.0')
        return /oci\.image\.index/.test(request.headers.accept ?? '') ? say(200, index) : say(404)
      if (pathname === `/v2/admin/app/manifests/${sha(manifest)}`) return say(200, manifest)
      return say(blobs.has(pathname.split('/').at(-1) ?? '') ? 200 : 404)
    })
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  port = String((server.address() as AddressInfo).port)
})
afterAll(() => {
  server.close()
})
beforeEach(() => {
  put = []
  failingMethod = ''
  tags = ['1.0', '2.0']
  blobs = new Set([sha('config'), sha('layer')])
})

const section = '{"delete":{"enabled":true},"s3":{"bucket":"b","secretkey":"a\\"b\\\\c%s"}}'

it.each([
  ['{"storage":{"filesystem":{"rootdirectory":"/storage"}}}', {}],
  [
    '{\n  "log": {"level": "info, {"},\n  "storage" : {"s3": {"secretkey": "x\\"}"}},\n  "keep_metadata": false,\n  "http": [1, {"storage": {}}]\n}',
    { log: { level: 'info, {' }, http: [1, { storage: {} }] },
  ],
])(
  'puts the settings back with another storage, the tags kept, and all else as it was: %s',
  async (given, rest) => {
    settings = given
    const one = testBench()
    const result = await one.run(switchStorageScript, [port], `${LOGIN}${section}\n`)
    expect(result).toMatchObject({ code: 0, stderr: '' })
    expect(put.map(text => JSON.parse(text) as unknown)).toEqual([
      { keep_metadata: true, storage: JSON.parse(section) as unknown, ...rest },
    ])
  },
)

it.each(['{"config":{"storage":{"filesystem":{}}}}', '{"storage":null}', '[]', 'nonsense'])(
  'changes nothing in settings of another form: %s',
  async given => {
    settings = given
    const one = testBench()
    const result = await one.run(switchStorageScript, [port], `${LOGIN}${section}\n`)
    expect(result.code).toBe(3)
    expect(result.stderr).toContain('nothing was changed')
    expect(put).toEqual([])
  },
)

it.each(['GET', 'PUT'])('prints only the codes of a failed %s of the storage settings', async method => {
  settings = '{"storage":{}}'
  failingMethod = method
  const one = testBench()
  const results = [
    await one.run(switchStorageScript, [port], `${LOGIN}${section}\n`),
    await one.run(apiScript, [method, port, '/api/v0/admin/settings/registry', '200 202'], LOGIN),
  ]
  for (const { code, stdout, stderr } of results) {
    expect(code).toBe(22)
    expect(stdout + stderr).not.toContain('k4n4ry')
    expect(stderr).toContain('HTTP 400 INVALID_SETTINGS NoSuchBucket')
  }
})

async function sampleImages() {
  const one = testBench()
  const result = await one.run(checkImagesScript, ['dtr.example.com', port, '3'], LOGIN)
  const answer = imageIntegrityFact.parse({ ...result, code: result.code ?? undefined }, undefined)
  return { answer, stderr: result.stderr }
}

it('tells of an image in each repository whether all of it is in the storage', async () => {
  expect((await sampleImages()).answer).toEqual({ images: { 'admin/app:1.0': true }, whole: true })
  blobs.delete(sha('layer'))
  expect((await sampleImages()).answer).toEqual({ images: { 'admin/app:1.0': false }, whole: false })
})

it.each(['empty-link', 'no-link'])('samples the next tag after one that a cut push left: %s', async torn => {
  tags = [torn, '1.0']
  expect((await sampleImages()).answer).toEqual({ images: { 'admin/app:1.0': true }, whole: true })
})

it('calls a repository incomplete if none of its tags has a manifest', async () => {
  tags = ['no-link', '2.0']
  expect((await sampleImages()).answer).toEqual({ images: { 'admin/app:no-link': false }, whole: false })
})

it('cannot tell, and names the tag, if no manifest is served and one fails', async () => {
  tags = ['empty-link', 'no-link']
  expect(await sampleImages()).toEqual({
    answer: undefined,
    stderr: 'status 500 for the manifest of admin/app:empty-link\n',
  })
})

it('waits until a replica refuses a push, and takes no other failure for that', async () => {
  uploadStatuses = [202, 502, 405]
  const one = testBench()
  expect(await one.run(awaitRefusalScript, ['dtr.example.com', port], LOGIN)).toMatchObject({ code: 0 })
  expect(uploadStatuses).toEqual([])
})
