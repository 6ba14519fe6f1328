import { readdirSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { createDtrApi } from '../../../src/adapters/imageCopy/dtrApi.ts'
import type { CheckedRequest } from '../../../src/adapters/imageCopy/requests.ts'
import { readDtrSettings } from '../../../src/workflow/migrate/readDtrSettings.ts'
import { buildSampleAnswer, calls, findCall, splitField } from './calls.ts'

const src = new URL('../../../src/', import.meta.url)
const read = (file: string): string => readFileSync(new URL(file, src), 'utf8')

/** Files that compose their paths. They are run instead of searched. */
const CLIENTS = ['adapters/imageCopy/dtrApi.ts', 'workflow/migrate/readDtrSettings.ts']
const VENDOR_PATH = /\/(?:api\/(?:v0|ucp|config)|enzi\/v0|auth\/log)[\w/$-]*/g
const ANY_LOCAL_PATH = /(?<=\$url|https:\/\/127\.0\.0\.1:\$\w+)\/(?!v2\/)[\w/$-]*/g

/** Lists the requests in a file's text. The method is undefined if it does not stand on the path's line. */
function listRequests(file: string, source = read(file)) {
  let text = source.replaceAll('\\\n', '').replaceAll(/\$\{[^}\n]*\}/g, '$$value')
  for (const [line, name = '', url = ''] of text.matchAll(/^(\w+)=(\S*\/api\/\S*)$/gm))
    text = text.replace(line, '').replaceAll(`$${name}`, () => url)
  const asksOnlyVendor = /^products\/(ucp|dtr|backupSets)\//.test(file)
  return text.split('\n').flatMap(line => {
    const paths = [
      ...(line.match(VENDOR_PATH) ?? []),
      ...((asksOnlyVendor && line.match(ANY_LOCAL_PATH)) || []),
    ]
    const method = line.includes('--upload-file') ? 'PUT' : /\b(POST|PUT|PATCH|DELETE)\b/.exec(line)?.[1]
    return paths.map(path => ({ file, method, path }))
  })
}

it('has a source for each call', () => {
  expect(calls.filter(call => (call.operation ?? call.elsewhere?.source) === undefined)).toEqual([])
})

it('has a row for each request in src', () => {
  const files = readdirSync(src, { recursive: true, encoding: 'utf8' })
  const searched = files.filter(file => /(?<!\.gen)\.(ts|sh)$/.test(file) && !CLIENTS.includes(file))
  const requests = searched.flatMap(file => listRequests(file))
  expect(requests.length).toBeGreaterThan(calls.length)
  expect(requests.filter(({ method, path }) => !findCall(method, path))).toEqual([])
})

it.each([
  'as_admin -X POST "$url/id/logout"',
  'as_admin -X DELETE "$url/api/ucp/backup/$id"',
  'all=$url/api/v0/repositories\ncurl "$all/$space/$name/events"',
])('would notice the new request %j', script => {
  const [request] = listRequests('products/ucp/new.sh', script)
  expect(request && !findCall(request.method, request.path)).toBe(true)
})

it.each([...CLIENTS, ...['clusterStatus', 'settings', 'blobLinks'].map(name => `products/dtr/${name}.ts`)])(
  'has each field that %s reads',
  file => {
    const known = calls.flatMap(call => Object.keys(call.reads)).flatMap(splitField)
    const readers =
      read(file).match(/\b(getProperty|getString|readText|readList)\((\([^()]*\)|[^()])*\)/g) ?? []
    const fields = readers.join().match(/(?<=')\w+(?=')/g) ?? []
    expect(fields).not.toEqual([])
    expect(fields.filter(field => !known.includes(field))).toEqual([])
  },
)

it("answers a migration's requests, over two pages each", async () => {
  const unreadPages = new Set<string>()
  const bodies: unknown[] = []
  const request: CheckedRequest = (_, { method, at, json }, expectedStatuses) => {
    const { pathname, searchParams } = new URL(at, 'https://dtr.invalid')
    const call = findCall(method, pathname)
    if (!call) throw new Error(`calls.yml lacks ${method} ${pathname}`)
    const status = pathname.endsWith('/absent') ? call.missing : call.status
    expect(expectedStatuses).toContain(status)
    expect(Object.keys(call.sends)).toEqual(expect.arrayContaining(Object.keys(json ?? {})))
    if (json) bodies.push(json)
    const isLastPage = !call.paging || searchParams.has(call.paging === 'body' ? 'start' : 'pageStart')
    unreadPages[isLastPage ? 'delete' : 'add'](pathname)
    const nextPageStart = isLastPage ? '' : 'next'
    const answer =
      call.paging === 'body' ? { ...buildSampleAnswer(call), nextPageStart } : buildSampleAnswer(call)
    const headers = new Headers(call.paging === 'header' ? { 'x-next-page-start': nextPageStart } : {})
    const text = () => Promise.resolve(JSON.stringify(answer))
    return Promise.resolve({ status, headers, body: { text, dump: text } } as never)
  }
  const settings = await readDtrSettings(request)
  expect(settings).toMatchObject({ unread: [], administrators: ['name', 'name'] })
  expect(settings.repositories[0]).toMatchObject({ name: 'namespace/name', promotions: ['targetRepository'] })
  const {
    list,
    vendor: _,
    ...methods
  } = createDtrApi({ request, warn: text => expect.fail(text) }, '/api/v0/repositories')
  for await (const name of list()) expect(name).toBe('namespace/name')
  for (const method of Object.values(methods)) await method('team/absent', '')
  expect([...unreadPages]).toEqual([])
  expect(bodies).toEqual([{ name: 'absent', visibility: 'private', enableManifestLists: true }])
})
