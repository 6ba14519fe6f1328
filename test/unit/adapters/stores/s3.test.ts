import { randomBytes } from 'node:crypto'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, expect, it, vi } from 'vitest'
import { type Bytes, DamagedFileError } from '../../../../src/run/store.ts'
import { openStore } from '../../../../src/adapters/stores/open.ts'
import { chooseMultipartUploadPartSize } from '../../../../src/adapters/stores/s3.ts'
import { createS3Error } from '../../../../src/adapters/stores/s3Requests.ts'
import { bucket, type Trouble } from './bucket.ts'

const MIB = 1024 * 1024
const big = randomBytes(18 * MIB)
let server: Server
let objects: Map<string, Buffer>
let asked: string[]
/** The answer that the bucket gives to matching requests, in place of its own. */
let forced: readonly [request: RegExp, status: number, code: string] | undefined
/** Returns the body of a response of status 200, in place of the bucket's own. */
let answerInstead: ((request: string) => string | undefined) | undefined

/** A store whose bucket has the given troubles, each once for the first request that it is for. */
async function open(troubles: readonly (readonly [request: RegExp, Trouble])[], isLocked = false) {
  const left = [...troubles]
  objects = new Map()
  asked = []
  const trouble = (method: string, url: URL): Trouble => {
    const request = `${method} ${url.pathname}${url.search}`
    asked.push(request)
    const i = left.findIndex(([which]) => which.test(request))
    return i === -1 ? undefined : left.splice(i, 1)[0]?.[1]
  }
  const answer = bucket(objects, { trouble, isLocked })
  forced = undefined
  answerInstead = undefined
  server = createServer((request, response) => {
    const body = answerInstead?.(`${request.method} ${request.url}`)
    if (body !== undefined) return void request.resume().on('end', () => response.end(body))
    const [which, status = 0, code] = forced ?? []
    if (!which?.test(`${request.method} ${request.url}`)) return answer(request, response)
    request.resume().on('end', () => response.writeHead(status).end(`<Error><Code>${code}</Code></Error>`))
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const endpoint = `http://127.0.0.1:${String((server.address() as AddressInfo).port)}`
  const keys = { accessKey: { secret: 'A' }, secretKey: { secret: 'S' } }
  const s3 = { endpoint, region: 'eu-central-1', bucket: 'b', prefix: '', ...keys }
  const secret = (name: string): string => (name === 'A' ? 'access' : 'geheim/+=')
  const sessions = { to: () => Promise.reject(new Error('no host is needed')) } as never
  return openStore({ s3 }, { folder: '/', secret, sessions })
}
afterEach(() => {
  server.close()
  server.closeAllConnections()
})

async function* of(...given: readonly Uint8Array[]): Bytes {
  await Promise.resolve()
  yield* given
}
async function all(bytes: Bytes): Promise<Buffer> {
  const parts: Uint8Array[] = []
  for await (const piece of bytes) parts.push(piece)
  return Buffer.concat(parts)
}

it('reads a small file without WebCrypto and `fetch`, which would take most of its time', async () => {
  const spies = [vi.spyOn(crypto.subtle, 'sign'), vi.spyOn(globalThis, 'fetch')]
  const store = await open([])
  objects.set('set/a b.json', Buffer.from('{}'))
  expect(await store.text('set/a b.json')).toBe('{}')
  expect(spies.flatMap(spy => spy.mock.calls.length)).toEqual([0, 0])
  vi.restoreAllMocks()
})

it('reads a small file again after a lost connection and a SlowDown', async () => {
  const store = await open([
    [/^GET/, 'drop'],
    [/^GET/, 'slow-down'],
  ])
  await store.put('set/set.json', of(Buffer.from('{}')))
  expect(await store.text('set/set.json')).toBe('{}')
  expect(asked.filter(one => one.startsWith('GET'))).toHaveLength(3)
})

it('follows the redirect of a small file', async () => {
  const store = await open([
    [/^GET/, 'redirect'],
    [/^GET/, 'redirect'],
  ])
  objects.set('set/set.json', Buffer.from('{}'))
  expect(await store.text('set/set.json')).toBe('{}')
})

it('goes on with an upload after lost connections and two seconds of SlowDown, without sending what is there', async () => {
  const store = await open([
    [/partNumber=2/, 'drop'],
    [/partNumber=3/, 'slow-down'],
    [/partNumber=3/, 'slow-down'],
  ])
  await store.put('set/big.tar', of(big))
  expect(objects.get('set/big.tar')?.equals(big)).toBe(true)
  expect(asked.filter(one => one.includes('partNumber=1&'))).toHaveLength(1)
})

it('knows that a file was put together although the answer was lost', async () => {
  const store = await open([[/^POST .*uploadId=/, 'done-and-drop']])
  await store.put('set/big.tar', of(big))
  expect(objects.get('set/big.tar')?.equals(big)).toBe(true)
})

it('takes no shorter object for the file that was put together', async () => {
  const store = await open([[/^POST .*uploadId=/, 'done-and-drop']])
  objects.set('set/big.tar', big.subarray(0, MIB))
  vi.spyOn(objects, 'set').mockReturnValue(objects)
  await expect(store.put('set/big.tar', of(big))).rejects.toThrow('NoSuchUpload')
})

it('goes on with a download where it broke off', async () => {
  const store = await open([
    [/^GET/, 'break-half-way'],
    [/^GET/, 'break-half-way'],
  ])
  objects.set('set/big.tar', big)
  expect((await all(store.get('set/big.tar'))).equals(big)).toBe(true)
  expect(asked).toHaveLength(3)
})

it('writes into a bucket with Object Lock, in one piece and in parts', async () => {
  const store = await open([], true)
  await store.put('set/small.json', of(Buffer.from('{}')))
  await store.put('set/big.tar', of(big))
  expect([...objects.keys()]).toEqual(['set/small.json', 'set/big.tar'])
})

const TIB = 1024 * 1024 * MIB
function listPartSizes(total: number, expected: number): readonly number[] {
  const sizes: number[] = []
  for (let cut = 0; cut < total; cut += sizes.at(-1) ?? 0)
    sizes.push(chooseMultipartUploadPartSize(sizes.length, expected))
  return sizes
}

it.each([0.02, 0.5, 2, 5, 20, 48.7])(
  'cuts %f TiB into at most 10,000 equal parts, each within the stated memory',
  size => {
    const sizes = listPartSizes(size * TIB * 1.001, size * TIB)
    expect([sizes.length <= 10_000, new Set(sizes).size]).toEqual([true, 1])
    expect(sizes[0]).toBeLessThanOrEqual(Math.max(8 * MIB, (size * TIB) / 8500))
    expect(sizes[0]).toBeLessThanOrEqual(5 * 1024 * MIB)
  },
)

it('refuses a file that is too large for S3 before it uploads a part', async () => {
  const store = await open([])
  await expect(store.put('set/big.tar', of(big), () => 49 * TIB)).rejects.toThrow('10,000 parts')
  expect(asked.filter(one => !one.startsWith('GET'))).toEqual([])
})

it('takes a file of 3 TiB that was expected to be small', () => {
  const sizes = listPartSizes(3 * TIB, 1000)
  expect(sizes.length).toBeLessThanOrEqual(10_000)
  expect([sizes[0], Math.max(...sizes) < 5 * 1024 * MIB]).toEqual([8 * MIB, true])
})

it('sends a part above 8 MiB as a stream, and again after a lost connection', async () => {
  const store = await open([[/partNumber=1/, 'drop']], true)
  await store.put('set/big.tar', of(big.subarray(0, 5), big.subarray(5)), () => 0.09 * TIB)
  expect(objects.get('set/big.tar')?.equals(big)).toBe(true)
  expect(asked.filter(one => one.includes('partNumber'))).toHaveLength(3)
})

it('unescapes the names of folders once, also numeric references', async () => {
  const store = await open([])
  const names = ['a&lt;b', "ann's", 'c<d']
  for (const name of names) objects.set(`${name}/x`, Buffer.from(''))
  expect(await store.folders()).toEqual(names)
})

it('lists folders by pages of keys, and skips the rest of a large one', async () => {
  const store = await open([])
  const names = [...Array.from({ length: 30 }, (_, i) => `a${10 + i}`), 'big', 'big0', 'z']
  for (const name of names) objects.set(`${name}/x`, Buffer.from(''))
  for (let i = 0; i < 5000; i++) objects.set(`big/${i}`, Buffer.from(''))
  for (let i = 0; i < 1500; i++) objects.set(`file${i}`, Buffer.from(''))
  expect(await store.folders()).toEqual(names)
  expect(asked).toHaveLength(3)
})

it.each([
  [404, 'NoSuchBucket'],
  [403, 'AccessDenied'],
])('takes a file neither for missing nor for damaged if the store answers %i %s', async (status, code) => {
  const store = await open([])
  forced = [/^GET/, status, code]
  await expect(store.text('set/set.json')).rejects.toThrow(code)
  await expect(all(store.get('set/a.tar'))).rejects.not.toBeInstanceOf(DamagedFileError)
})

it('fails and aborts an upload whose completion reports an error with status 200', async () => {
  const store = await open([])
  forced = [/^POST .*uploadId=/, 200, 'InvalidPart']
  await expect(store.put('set/big.tar', of(big.subarray(0, 9 * MIB)))).rejects.toThrow(
    'upload was not completed',
  )
  expect(asked.at(-1)).toMatch(/^DELETE .*uploadId=/)
})

const formatPage = (keys: readonly string[], rest: string): string =>
  `<ListBucketResult>${keys.map(key => `<Contents><Key>${key}</Key></Contents>`).join('')}${rest}</ListBucketResult>`
const TRUNCATED = '<IsTruncated>true</IsTruncated>'
const EMPTY_TOKEN = '<NextContinuationToken></NextContinuationToken>'

it.each(['', EMPTY_TOKEN])(
  'goes on after the last key of a truncated page with the token "%s"',
  async token => {
    const store = await open([])
    for (const name of ['new/x', 'a/x']) objects.set(name, Buffer.from(''))
    answerInstead = request =>
      request.includes('start-after') ? undefined : formatPage(['a/x'], TRUNCATED + token)
    expect(await store.folders()).toEqual(['a', 'new'])
  },
)

it('ends a listing whose last page has an empty token', async () => {
  const store = await open([])
  answerInstead = () => formatPage(['a/x'], `<IsTruncated>false</IsTruncated>${EMPTY_TOKEN}`)
  expect(await store.folders()).toEqual(['a'])
})

let pageCount = 0
const formatToken = (token: string | number) =>
  `${TRUNCATED}<NextContinuationToken>${token}</NextContinuationToken>`
it.each([
  ['the same page without a token', () => formatPage(['a/x'], TRUNCATED), 'incomplete'],
  ['neither a key nor a token', () => formatPage([], TRUNCATED), 'incomplete'],
  ['the same token', () => formatPage(['a/x'], formatToken('t')), 'incomplete'],
  ['new tokens for the same page', () => formatPage(['a/x'], formatToken(pageCount++)), 'incomplete'],
  ['half a page', () => formatPage(['a/x'], '').slice(0, -5), 'incomplete'],
  ['a web page', () => '<!DOCTYPE html><html><title>Console</title></html>', 'not an S3 response'],
  ['nothing', () => '', 'not an S3 response'],
])('fails a listing and a removal if the store keeps answering with %s', async (_, answer, reason) => {
  const store = await open([])
  answerInstead = answer
  await expect(store.folders()).rejects.toThrow(reason)
  await expect(store.remove('a')).rejects.toThrow(reason)
})

it('takes a web page neither for a file nor for the receipt of one', async () => {
  const store = await open([])
  answerInstead = () => '<html><title>Console</title></html>'
  const error = { help: expect.stringContaining('console') as string }
  await expect(store.text('a/set.json')).rejects.toMatchObject(error)
  await expect(store.put('a/set.json', of(Buffer.from('{}')))).rejects.toMatchObject(error)
})

it('completes an upload again after an empty answer', async () => {
  const store = await open([])
  const answers = [' \n']
  answerInstead = request => (/^POST .*uploadId=/.test(request) ? answers.pop() : undefined)
  await store.put('set/big.tar', of(big))
  expect(objects.get('set/big.tar')?.equals(big)).toBe(true)
})

it.each([
  ['403 AccessDenied User: a is not authorized to perform: kms:GenerateDataKey on resource: k', 'KMS key'],
  ['403 AccessDenied Cannot upload files, storage cap exceeded.', 'a cap on its storage'],
  [
    '403 AccessDenied User: a is not authorized to perform: s3:PutObject with an explicit deny',
    'a policy forbids',
  ],
  ['403 AccessDenied Access Denied', 's3:ListBucket'],
  ['403 InvalidObjectState', 'restore-object'],
])('advises on "%s"', (reason, advice) => {
  expect(createS3Error('it failed', reason).help).toContain(advice)
})
