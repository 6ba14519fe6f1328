import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { openCanaryScript } from '../../../../src/procedures/faults/canaryScript.ts'
import { quote } from '../../../../src/plan/quote.ts'
import { Members, missing } from '../../products/registry/real.ts'
import { startTokenServer, type TokenServer } from '../../products/registry/tokenServer.ts'
import { bench } from '../sh.ts'

if (missing !== undefined) process.stdout.write(`real registries are not tried: ${missing}\n`)

const ca = readFileSync(new URL('../../../../playbooks/files/registry-ca.pem', import.meta.url), 'utf8')
const script = `REGISTRY_CA=${quote(ca)}\n${openCanaryScript}`
/** The real curl, which finds the name in the example's certificate on loopback. */
const curl = `PATH=\${PATH#*:} exec curl --noproxy '*' --connect-to registry.example.com::127.0.0.1: "$@"`

describe.skipIf(missing !== undefined)('a client of a real open registry', () => {
  const members = new Members()
  const sh = bench({ curl })
  beforeAll(async () => {
    await members.write('r1')
    await members.start('r1')
  })
  afterAll(async () => {
    sh.done()
    await members.done()
  })
  const client = (verb: string, ...words: readonly string[]) =>
    sh.run(
      script,
      [verb, `registry.example.com:${String(members.ports.get('r1'))}`, 'runbook-drill/images', ...words],
      'user = "alice:al\\"ice $1"\n',
    )

  it('pushes, pulls and finds images', async () => {
    expect(await client('prepare', '-')).toMatchObject({ code: 0 })
    const { code, stdout, stderr } = await client('push', 'drill-1')
    expect(code, stderr).toBe(0)
    const digest = /^digest (sha256:[0-9a-f]{64})$/m.exec(stdout)?.[1] ?? ''
    expect(await members.hasWhole('r1', 'runbook-drill/images', digest)).toBe(true)
    expect(await client('pull', digest)).toMatchObject({ code: 0, stdout: `digest ${digest}\n` })
    expect(await client('find', 'drill-1', digest)).toMatchObject({ code: 0 })
    expect(await client('find', 'drill-2', digest)).toMatchObject({ code: 3, stdout: 'absent\n' })
  })

  it('makes a repository by the first image in it', async () => {
    expect(await client('have', 'drill-7')).toMatchObject({ code: 3, stdout: 'absent\n' })
    expect(await client('make', 'drill-7')).toMatchObject({ code: 0 })
    expect(await client('have', 'drill-7')).toMatchObject({ code: 0 })
  })

  it('says what it was told where it may not log in, and that nobody answers', async () => {
    const words = ['push', `registry.example.com:${String(members.ports.get('r1'))}`, 'a/b', 'x']
    const refused = await sh.run(script, words, 'user = "alice:wrong"\n')
    expect(refused.code).toBe(22)
    await members.stop('r1')
    const gone = await client('pull', `sha256:${'a'.repeat(64)}`)
    expect(gone).toMatchObject({ code: 7, stderr: expect.stringContaining('connect') as string })
  })
})

describe.skipIf(missing !== undefined)('a client of a registry with a token server', () => {
  const members = new Members()
  const sh = bench({ curl })
  let server: TokenServer
  beforeAll(async () => {
    server = await startTokenServer('secret')
    await members.write('r1', { change: ({ users: _, ...spec }) => ({ ...spec, tokenServer: server.spec }) })
    await members.start('r1')
  })
  afterAll(async () => {
    sh.done()
    await members.done()
    await server.done()
  })

  it('gives its password to the server that the playbook names, and to no other', async () => {
    const words = [
      'push',
      `registry.example.com:${String(members.ports.get('r1'))}`,
      'runbook-drill/images',
      'drill-1',
    ]
    const push = (realm: string) => sh.run(`REALM=${realm}\n${script}`, words, 'user = "runbook:secret"\n')
    const { code, stderr } = await push(server.spec.realm)
    expect(code, stderr).toBe(0)
    const before = server.given.length
    expect(await push('http://127.0.0.1:1/token')).toMatchObject({
      code: 4,
      stderr: expect.stringMatching(/tokens come from/) as string,
    })
    expect(server.given).toHaveLength(before)
  })
})
