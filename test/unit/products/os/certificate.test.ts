import { execFile, execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { servedCertificateFact } from '../../../../src/os/certificate.ts'
import type { Fact } from '../../../../src/plan/fact.ts'
import { isEndingSoon, type Validity } from '../../../../src/plan/limits.ts'
import { webCertificateFact as ofDtr } from '../../../../src/products/dtr/facts.ts'
import { webCertificateFact as ofUcp } from '../../../../src/products/ucp/facts.ts'

const DAY_MS = 86_400_000

it.each<[string, Fact<Validity>]>([
  ['curl', servedCertificateFact],
  ["UCP's openssl", ofUcp],
  ["DTR's openssl", ofDtr],
])('a certificate for 14 days that %s reads is near its end only in the last third', async (_, fact) => {
  const request =
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 14 -subj /CN=a -keyout -'
  const pem = execFileSync('openssl', request.split(' '), { stdio: 'pipe' })
  const server = createServer({ key: pem, cert: pem }, (__, response) => response.end()).listen(
    0,
    '127.0.0.1',
  )
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const args = { url: `https://127.0.0.1:${port}/`, port: String(port) }
  const [program = '', ...words] = fact.probe(args).argv as readonly string[]
  const validity = fact.parse({ code: 0, ...(await promisify(execFile)(program, words)) }, args)
  expect(validity).not.toMatchObject({ isEnding: true })
  const isEndingAfter = (days: number) => validity && isEndingSoon(validity, Date.now() + days * DAY_MS)
  expect([0, 9, 10, 15].map(isEndingAfter)).toEqual([false, false, true, true])
})
