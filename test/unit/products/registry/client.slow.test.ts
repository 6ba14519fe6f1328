import { once } from 'node:events'
import { existsSync, readdirSync } from 'node:fs'
import { type AddressInfo, connect, createServer } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { clientFact, clientScript } from '../../../../src/products/registry/client.ts'
import { testImage } from '../../../../src/products/registry/image.ts'
import { runningFact, runningScript } from '../../../../src/products/registry/running.ts'
import { pushScript } from '../../../../src/products/registry/scripts.ts'
import { bench } from '../../procedures/sh.ts'
import { Members, missing } from './real.ts'

if (missing !== undefined) process.stdout.write(`the client of status is not tried: ${missing}\n`)

describe.skipIf(missing !== undefined)('the client of status, before real registries', () => {
  const members = new Members()
  const sh = bench({})
  const login = 'user = "alice:al\\"ice $1"\n'
  const image = testImage('registry-ha', 'r1')
  let pool: readonly string[] = []
  let connections = 0
  let onEmptyStorage: unknown
  const balancer = createServer(socket => {
    connections += 1
    const port = members.ports.get(pool[connections % pool.length] ?? '')
    socket.on('error', () => undefined)
    if (port === undefined) socket.destroy()
    else socket.pipe(connect(port, '127.0.0.1').on('error', () => undefined)).pipe(socket)
  })

  async function tryThrough(hosts: readonly string[], stdin = login, { digest, configDigest } = image) {
    pool = hosts
    const url = `https://127.0.0.1:${String((balancer.address() as AddressInfo).port)}`
    const args = [url, 'registry.example.com', digest, configDigest, 'yes']
    const exit = await sh.run(clientScript, args, stdin)
    return clientFact.parse({ ...exit, code: exit.code ?? undefined }, {})
  }

  beforeAll(async () => {
    await once(balancer.listen(0, '127.0.0.1'), 'listening')
    await members.write('r1')
    await members.write('r2')
    await members.write('odd', { secret: 'another secret' })
    await Promise.all(['r1', 'r2', 'odd'].map(host => members.start(host)))
    onEmptyStorage = {
      result: await tryThrough(['r1']),
      hasWritten: existsSync(join(members.images, 'docker')),
    }
    const { tag, config, configDigest, manifest } = image
    await sh.run(
      pushScript,
      [String(members.ports.get('r1')), 'https', tag, config, configDigest, manifest],
      login,
    )
  })
  afterAll(async () => {
    balancer.close()
    sh.done()
    await members.done()
  })

  it('pulls and uploads through several members, and leaves no upload behind', async () => {
    expect(await tryThrough(['r1', 'r2'])).toEqual({ pull: 'ok', push: 'ok' })
    expect(
      readdirSync(join(members.images, 'docker/registry/v2/repositories/runbook/check/_uploads')),
    ).toEqual([])
  })

  it('pushes without its test image only into a storage that has images', async () => {
    const pull = 'the test image is not in the storage (HTTP 404)'
    expect(onEmptyStorage).toEqual({ result: { pull }, hasWritten: false })
    expect(await tryThrough(['r1'], login, testImage('registry-ha', 'r9'))).toEqual({ pull, push: 'ok' })
  })

  it('tells members that disagree on the secret', async () => {
    expect(await tryThrough(['r1', 'odd'])).toEqual({
      pull: 'ok',
      push: 'the registry hosts have different values of registry.secret (HTTP 404)',
    })
  })

  it('tells a refused login, and a balancer without members', async () => {
    expect((await tryThrough(['r1'], 'user = "alice:wrong"\n'))?.pull).toBe(
      "the playbook's login is refused (HTTP 401)",
    )
    expect((await tryThrough([]))?.pull).toContain('the load balancer may have no healthy server')
  })

  it('reads the secret and the storage that a member runs with', async () => {
    const read = async (host: string) => {
      const line = `REGISTRY_HTTP_SECRET=${JSON.stringify(JSON.stringify('shared by all'))}\n`
      const exit = await sh.run(members.on(host, runningScript), [], line)
      return runningFact.parse({ ...exit, code: exit.code ?? undefined }, {})
    }
    const storage = `rootdirectory "${members.images}"`
    expect(await read('r1')).toEqual({
      port: members.ports.get('r1'),
      scheme: 'https',
      sameSecret: true,
      storage,
    })
    expect(await read('odd')).toMatchObject({ sameSecret: false })
    expect(await read('never-started')).toBeNull()
  })
})
