import { expect, it } from 'vitest'
import type { RegistryRequest } from '../../../../src/adapters/imageCopy/connection.ts'
import { createDtrApi } from '../../../../src/adapters/imageCopy/dtrApi.ts'
import { createTokenHandlingClient } from '../../../../src/adapters/imageCopy/login.ts'
import { createStatusCheckingRequester } from '../../../../src/adapters/imageCopy/requests.ts'
import type { RegistryResponse } from '../../../../src/adapters/imageCopy/response.ts'
import { createSteadyClock } from '../../../../src/adapters/terminal/steadyClock.ts'

const url = 'https://registry.invalid'

/** A client with a login, whose requests are only noted. The registry's answer is a status and its headers. */
async function connect(answer: (call: RegistryRequest) => readonly [number, Record<string, string>?]) {
  const sent: RegistryRequest[] = []
  const call = (request: RegistryRequest) => {
    sent.push(request)
    const [status, headers] = answer(request)
    const body = { text: () => Promise.resolve('{"token":"t"}'), dump: () => Promise.resolve() }
    return Promise.resolve({ status, headers: new Headers(headers), body } as unknown as RegistryResponse)
  }
  const registry = { url, members: [], login: { username: 'ann', password: 'secret' } }
  const options = { clock: createSteadyClock(), maxConnections: 1 }
  const client = await createTokenHandlingClient({ call, close: () => Promise.resolve() }, registry, options)
  const request = createStatusCheckingRequester(client, url, () => undefined)
  return { sent, request, get: (at: string) => request('', { method: 'GET', at }, [200]) }
}

it('sends no password to a token service without TLS', async () => {
  const challenge = { 'www-authenticate': 'Bearer realm="http://registry.invalid/token"' }
  const { get, sent } = await connect(({ at }) => (at === '/v2/' ? [401, challenge] : [200]))
  await expect(get('/v2/app/tags/list')).rejects.toThrow('not an https URL')
  expect(sent).toHaveLength(1)
})

it('follows a redirect out of TLS only for a blob, and leaves the login behind', async () => {
  const location = 'http://bucket.invalid/data'
  const { get, sent } = await connect(({ at }) => (at === location ? [200] : [307, { location }]))
  await expect(get('/v2/app/manifests/1')).rejects.toThrow('answers 307')
  await get('/v2/app/blobs/sha256:1')
  expect(sent.at(-1)).toEqual({ method: 'GET', at: location })
})

it('creates a repository in DTR as private', async () => {
  const { request, sent } = await connect(({ method }) => [method === 'POST' ? 201 : 404])
  await createDtrApi({ request, warn: () => undefined }, '/api').prepare('team/app')
  expect(sent.at(-1)).toMatchObject({ at: '/api/team', json: { name: 'app', visibility: 'private' } })
})
