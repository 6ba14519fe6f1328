/** Runs the lab's stand-ins for the two APIs on loopback. Their engine, databases and registry are replaced, so they reach nothing. */
import { existsSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { BACK_UP_UCP_BY_API } from '../../../src/products/backupSets/scripts.ts'
import type { ContainerSpec } from '../../lab/standin/common/engine.ts'
import { makeAuthority } from '../../lab/standin/common/pem.ts'
import type * as Wire from '../../lab/standin/common/wire.ts'
import { answer as answerAsDtr } from '../../lab/standin/dtr/api.ts'
import { handle as answerAsUcp } from '../../lab/standin/ucp/controller.ts'
import { type ClusterState, newAccount, newToken } from '../../lab/standin/ucp/state.ts'
import { freshToml, withRegistry } from '../../lab/standin/ucp/toml.ts'
import { testBench } from '../procedures/testBench.ts'
import { type Call, calls, listValues, listWrongFields, splitField } from './calls.ts'

vi.mock('../../lab/standin/common/wire.ts', async original => {
  const json = (_: unknown, path: string) => Promise.resolve(backends[path])
  const call = (_: unknown, path: string) =>
    Promise.resolve({
      status: 200,
      text: JSON.stringify(backends[path]),
      headers: { 'docker-content-digest': 'sha256:1' },
    })
  return { ...(await original<typeof Wire>()), json, call, open: undefined }
})
vi.mock('../../lab/standin/ucp/authStore.ts', () => ({ authStoreWorks: () => Promise.resolve() }))
vi.mock('../../lab/standin/common/engine.ts', async original => ({
  ...(await original<object>()),
  localEngine: {},
  runOnce: (_engine: unknown, _name: string, { HostConfig }: ContainerSpec) => {
    const folder = HostConfig?.Binds?.at(-1)?.split(':')[0] ?? ''
    if (existsSync(folder)) writeFileSync(`${folder}/ucp.tar`, 'archive')
    return Promise.resolve({ code: 0 })
  },
}))

const keys = makeAuthority('stand-in')
const toml = withRegistry(freshToml(443, '192.168.0.0/16'), { hostAddress: 'dtr', caBundle: '' })
const names = ['app', ...'bcdefghijkl'.split('')]
const repository = (name: string) => ({
  id: name,
  namespace: 'admin',
  name,
  visibility: 'private',
  shortDescription: '',
})
const backends: Record<string, object> = {
  '/info': { Name: 'm1' },
  '/configs': [{ Spec: { Name: 'com.docker.ucp.config-1', Data: btoa(toml) } }],
  '/v2/admin/app/tags/list': { tags: names },
  '/status': {
    quorum: true,
    members: [
      { id: 'a', connected: true },
      { id: 'b', connected: false },
    ],
  },
  '/read': {
    settings: {
      dtrHost: 'dtr',
      ucpUrl: 'https://ucp.invalid',
      createRepositoryOnPush: false,
      readOnlyRegistry: false,
    },
    secrets: { web: { ...keys, ca: keys.cert }, token: keys },
    replicas: { a: { node: 'd1', HTTPPort: 80, HTTPSPort: 443 } },
    repositories: Object.fromEntries(names.map(name => [`admin/${name}`, repository(name)])),
    accounts: Object.fromEntries(names.slice(1).map(name => [name, { isOrg: true }])),
    health: {},
    tokens: {},
  },
}
const state = { admin: newAccount('admin', 'secret'), tokenKey: 'key', clientAuthority: keys } as ClusterState
const server = createServer(keys, (message, response) => {
  const question = {
    state,
    message,
    response,
    method: message.method,
    path: message.url,
    fault: () => undefined,
  }
  const isForDtr = message.headers.authorization?.startsWith('Basic') === true
  const answered = isForDtr ? answerAsDtr(message, response) : answerAsUcp(question as never)
  answered.catch((error: unknown) => response.writeHead(500).end(String(error)))
})
const getPort = () => String((server.address() as AddressInfo).port)
beforeAll(() => new Promise<void>(done => void server.listen(0, '127.0.0.1', done)))
afterAll(() => {
  server.close().closeAllConnections()
})

const wire = await vi.importActual<typeof Wire>('../../lab/standin/common/wire.ts')

async function ask({ product, method, path, sends }: Call, template = path): Promise<Wire.Answer> {
  const authorization =
    product === 'UCP' ? `Bearer ${newToken(state, 'admin')}` : `Basic ${btoa('admin:secret')}`
  const target = { url: `https://127.0.0.1:${getPort()}`, insecure: true, headers: { authorization } }
  let at = template.replace('{namespace}', 'admin').replace('{name}', 'app')
  if (at.includes('{backup}')) {
    const body = { noPassphrase: true, hostPath: '/none' }
    at = at.replace(
      '{backup}',
      (await wire.json<{ backupId: string }>(target, '/api/ucp/backup', { body })).backupId,
    )
  }
  const body = path.endsWith('toml') ? toml : sends
  return wire.call(target, at, { method, ...(method !== 'GET' && { body }) })
}

const imitated = calls.filter(call => call.imitated?.includes('stand-in'))

it.each(imitated)('answers $title', async call => {
  const { status, text } = await ask(call)
  expect(status, text).toBe(call.status)
  expect(listWrongFields(call, text)).toEqual([])
  if (call.missing)
    expect((await ask(call, call.path.replace(/\{\w+\}(?!.*\{)/, 'absent'))).status).toBe(call.missing)
})

it.each(imitated.filter(call => call.paging))('pages $title', async call => {
  const [field = ''] = Object.keys(call.reads)
  const count = ({ text }: Wire.Answer) => listValues(JSON.parse(text), splitField(field)).length
  const [size, start] = call.paging === 'body' ? ['limit', 'start'] : ['pageSize', 'pageStart']
  const findNext = ({ text, headers }: Wire.Answer) =>
    String(
      call.paging === 'body'
        ? listValues(JSON.parse(text), ['nextPageStart'])
        : (headers['x-next-page-start'] ?? ''),
    )
  const first = await ask(call)
  const second = await ask(call, `${call.path}?${start}=${findNext(first)}`)
  const whole = await ask(call, `${call.path}?${size}=500`)
  expect([first, second, whole].map(count)).toEqual([10, 2, 12])
  expect([second, whole].map(findNext)).toEqual(['', ''])
})

it('answers no call that the table does not compare', async () => {
  for (const call of calls.filter(call => !imitated.includes(call)))
    expect((await ask(call)).status, call.title).toBe(404)
})

it("gives runbook's script a backup of UCP", async () => {
  const host = testBench({ chown: '' })
  const request = JSON.stringify({ noPassphrase: true, fileName: 'ucp.tar', hostPath: `${host.dir}/ucp` })
  const stdin = `{"username":"admin","password":"secret"}\n${request}\n`
  expect(await host.run(BACK_UP_UCP_BY_API, [getPort(), host.dir], stdin)).toMatchObject({
    code: 0,
    stderr: '',
  })
  expect(existsSync(`${host.dir}/ucp.tar`)).toBe(true)
})
