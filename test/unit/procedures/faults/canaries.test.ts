import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer, type Server } from 'node:https'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { buildCanaries } from '../../../../src/procedures/faults/canaries.ts'
import { canaryScript } from '../../../../src/procedures/faults/canaryScript.ts'
import { clientScript } from '../../../../src/products/registry/client.ts'
import { quote } from '../../../../src/plan/quote.ts'
import { example } from '../../products/dtr/onSimulator.ts'
import { bench } from '../sh.ts'

const LOGIN = 'user = "admin:secret"\n'
const host = bench()
let server: Server
let address = ''
let certificate = ''
let logins = 0

beforeAll(async () => {
  const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out cert'
  const subject = ['-subj', '/CN=registry', '-addext', 'subjectAltName=IP:127.0.0.1']
  execFileSync('openssl', [...request.split(' '), ...subject], { cwd: host.dir, stdio: 'ignore' })
  certificate = readFileSync(join(host.dir, 'cert'), 'utf8')
  server = createServer(
    { key: readFileSync(join(host.dir, 'key')), cert: certificate },
    (request, response) => {
      if (request.headers.authorization) logins += 1
      response.end('{}')
    },
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  address = `127.0.0.1:${(server.address() as AddressInfo).port}`
})
beforeEach(() => {
  logins = 0
})
afterAll(() => {
  server.close()
  host.done()
})

const prepare = (env = '') =>
  host.run(`${env}\n${canaryScript}`, ['prepare', address, 'admin/runbook-drill', '-'], LOGIN)

it('sends no password to a registry whose certificate the host cannot verify', async () => {
  const { code, stderr } = await prepare()
  expect({ code, logins }).toEqual({ code: 60, logins: 0 })
  expect(stderr.trim().split('\n').at(-1)).toContain(`/etc/docker/certs.d/${address}/ca.crt`)
})

it("trusts the playbook's CA on a host that has none", async () => {
  const topology = example('registry-ha')
  expect(buildCanaries(topology, 'lb1')?.prepare.command.env).toEqual({
    REGISTRY_CA: topology.registry?.certificates?.ca,
  })
  const { code } = await prepare(`REGISTRY_CA=${quote(certificate)}`)
  expect({ code, logins }).toEqual({ code: 0, logins: 1 })
})

it('sends no password of `status` to a token server whose certificate the host cannot verify', async () => {
  const args = [`https://${address}`, 'registry', '', '', 'no', `https://${address}/token`, 'registry']
  expect((await host.run(clientScript, args, LOGIN)).stdout).toContain('no token from')
  expect(logins).toBe(0)
})
