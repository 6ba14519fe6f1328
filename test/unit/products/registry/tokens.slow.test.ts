import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { testImageFact } from '../../../../src/products/registry/facts.ts'
import { testImage } from '../../../../src/products/registry/image.ts'
import { pushByTokenScript, readByTokenScript } from '../../../../src/products/registry/scripts.ts'
import { bench } from '../../procedures/sh.ts'
import { Members, missing } from './real.ts'
import { startTokenServer, type TokenServer } from './tokenServer.ts'

if (missing !== undefined) process.stdout.write(`a registry with a token server is not tried: ${missing}\n`)

describe.skipIf(missing !== undefined)('a real registry with a token server', () => {
  const members = new Members()
  const sh = bench()
  const login = (password: string) => `user = ${JSON.stringify(`runbook:${password}`)}\n`
  const own = 'pass"word $1'
  const { tag, config, configDigest, manifest, digest } = testImage('site', 'r1')
  let server: TokenServer
  let at: readonly string[]

  beforeAll(async () => {
    server = await startTokenServer(own)
    await members.write('r1', { change: ({ users: _, ...spec }) => ({ ...spec, tokenServer: server.spec }) })
    await members.start('r1')
    at = [String(members.ports.get('r1')), 'https']
  })
  afterAll(async () => {
    sh.done()
    await members.done()
    await server.done()
  })

  const push = (realm: string, password: string) =>
    sh.run(
      pushByTokenScript,
      [...at, tag, config, configDigest, manifest, realm, server.spec.service],
      login(password),
    )
  const observe = async (password: string, port = at[0] ?? '') => {
    const words = [port, 'https', digest, configDigest, server.spec.realm, server.spec.service]
    const exit = await sh.run(members.on('r1', readByTokenScript), words, login(password))
    return testImageFact.parse({ ...exit, code: exit.code ?? undefined }, {})
  }

  it('accepts and serves the test image for a client with a token', async () => {
    expect((await members.ask('r1', 'GET', '/v2/')).status).toBe(401)
    expect(await observe(own)).toBe('absent')
    expect(await push(server.spec.realm, own)).toMatchObject({ code: 0 })
    expect(await observe(own)).toBe('whole')
    expect(new Set(server.given)).toEqual(new Set(['repository:runbook/check:pull,push']))
  })

  it('could not be told of where the server gives no token, and is down where it does not answer', async () => {
    expect(await observe('other')).toBeUndefined()
    expect(await push(server.spec.realm, 'other')).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/no token from http/) as string,
    })
    expect(await observe(own, '1')).toBe('down')
  })

  it('is given no password for another server than the playbook has', async () => {
    const before = server.given.length
    const elsewhere = server.spec.realm.replace('/token', '/other')
    expect(await push(elsewhere, own)).toMatchObject({
      code: 22,
      stderr: expect.stringMatching(/does not refer clients to the token server/) as string,
    })
    expect(server.given).toHaveLength(before)
  })
})
