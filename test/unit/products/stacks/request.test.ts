import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { exit } from '../../../../src/os/exit.ts'
import { requestFact } from '../../../../src/products/stacks/request.ts'

const FILES = join(import.meta.dirname, '../../../../playbooks/files')

/** Runs the client with the real curl, whose settings lead every name to a server on the loopback address. */
async function request(name: string, trustsCa: boolean) {
  const [cert, key] = ['cert', 'key'].map(part => readFileSync(join(FILES, `registry-${part}.pem`)))
  const server = createServer({ cert, key }, (_, response) => response.end()).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const home = mkdtempSync(join(tmpdir(), 'runbook-client-'))
  onTestFinished(() => {
    server.close()
    rmSync(home, { recursive: true })
  })
  const { port } = server.address() as AddressInfo
  const ca = trustsCa ? `cacert = "${join(FILES, 'registry-ca.pem')}"\n` : ''
  writeFileSync(join(home, '.curlrc'), `connect-to = "::127.0.0.1:${port}"\n${ca}`)
  const args = { stack: 'shop', request: `https://${name}/` }
  const [program = '', ...words] = requestFact.probe(args).argv as readonly string[]
  const env = { PATH: process.env['PATH'], CURL_HOME: home }
  const { stdout } = await promisify(execFile)(program, words, { env })
  return requestFact.parse(exit(0, stdout), args)
}

it('verifies the certificate of a public name, and says what is wrong with it', async () => {
  const refusal = { works: false, why: expect.stringMatching(/^curl: \(60\)/) as string }
  expect(await request('registry.example.com', true)).toEqual({ works: true })
  expect(await request('registry.example.com', false)).toEqual(refusal)
  expect(await request('other.example.com', true)).toEqual(refusal)
})

it.each(['127.0.0.1', '[::1]', 'localhost', 'shop.internal'])('takes any certificate at %s', async name => {
  expect(await request(name, false)).toEqual({ works: true })
})
