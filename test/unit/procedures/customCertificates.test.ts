import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { checkCertificates } from '../../../src/products/customCertificates.ts'
import { platform } from '../products/ucp/topology.ts'

/** Certificates of a real authority with an intermediate one, made by openssl. */
const folder = mkdtempSync(join(tmpdir(), 'runbook-certificates-'))
afterAll(() => {
  rmSync(folder, { recursive: true })
})

const NAMES = 'subjectAltName=DNS:dtr.example.com,IP:10.0.0.11,IP:10.0.0.12,IP:10.0.0.13'

function issue(
  name: string,
  by: string | undefined,
  extensions: readonly string[],
  days = '30',
  hash = '-sha256',
): void {
  const at = (file: string): string => join(folder, file)
  const run = (...args: readonly string[]): void => void execFileSync('openssl', args, { stdio: 'pipe' })
  run('ecparam', '-genkey', '-name', 'prime256v1', '-noout', '-out', at(`${name}.key`))
  run('req', '-new', '-key', at(`${name}.key`), '-subj', `/CN=${name}`, '-out', at(`${name}.csr`))
  writeFileSync(at('extensions'), extensions.join('\n'))
  const signer =
    by === undefined
      ? ['-signkey', at(`${name}.key`)]
      : ['-CA', at(`${by}.pem`), '-CAkey', at(`${by}.key`), '-set_serial', '7']
  const made = ['-in', at(`${name}.csr`), '-out', at(`${name}.pem`), '-days', days, hash]
  run('x509', '-req', ...made, '-extfile', at('extensions'), ...signer)
}

beforeAll(() => {
  const authority = ['basicConstraints=critical,CA:TRUE']
  issue('root', undefined, authority)
  issue('between', 'root', authority)
  issue('server', 'between', [NAMES])
  issue('elsewhere', 'between', ['subjectAltName=DNS:other.example.com'])
  issue('dtr.example.com', 'root', ['basicConstraints=CA:FALSE'])
  issue('partly', 'root', ['subjectAltName=DNS:d*.example.com'])
  issue('weak', 'root', [NAMES], '30', '-sha1')
  issue('below', 'dtr.example.com', [NAMES])
  issue('client', 'between', [NAMES, 'extendedKeyUsage=clientAuth'])
})

const text = (...names: readonly string[]): string =>
  names.map(name => readFileSync(join(folder, name), 'utf8')).join('')

/** What is said of the registry's certificate. */
function listProblems(
  cert: string,
  key: string | undefined,
  ca = text('root.pem'),
  days = 1,
): readonly string[] {
  const { dtr } = platform()
  if (dtr === undefined) throw new Error('the platform has a registry')
  const certificates = {
    ca: { file: 'ca', sha256: '' },
    cert: { file: 'cert', sha256: '' },
    key: { secret: 'env:KEY' },
  }
  const files: { readonly [name: string]: string } = { ca, cert }
  return checkCertificates(
    platform({ dtr: { ...dtr, certificates } }),
    { file: name => files[name], secret: () => key },
    Date.now() + days * 86_400_000,
  ).map(({ code, message }) => `${code} ${message}`)
}

describe('certificates that a playbook brings', () => {
  it.each([
    [['dtr.example.com.pem'], /^RB0216 .*no subject alternative names/],
    [['partly.pem'], /^RB0216 /],
    [['weak.pem'], /^RB0215 .*SHA-1/],
    [['below.pem', 'dtr.example.com.pem'], /^RB0215 .*CA:TRUE/],
  ])('are judged as Go does: %s', (files, finding) => {
    expect(listProblems(text(...files), undefined)).toEqual([expect.stringMatching(finding)])
  })

  it('have nothing said of them where all is right, with or without the key at hand', () => {
    expect(listProblems(text('server.pem', 'between.pem'), text('server.key'))).toEqual([])
    expect(listProblems(text('server.pem', 'between.pem', 'root.pem'), undefined)).toEqual([])
    // Engines trust whatever is in the file of authorities.
    expect(listProblems(text('server.pem'), undefined, text('between.pem', 'root.pem'))).toEqual([])
  })

  it.each([
    [
      'an intermediate one is missing',
      () => listProblems(text('server.pem'), text('server.key')),
      "RB0215 the issuer of 'server', 'between', is neither next in the file nor in 'ca'",
    ],
    [
      'the own one is not the first',
      () => listProblems(text('between.pem', 'server.pem'), text('server.key')),
      "RB0215 the key's certificate is number 2 in the file",
    ],
    [
      'it is for clients only',
      () => listProblems(text('client.pem', 'between.pem'), text('client.key')),
      "RB0215 the extended key usage of 'client' does not allow use by a server",
    ],
    [
      'the key is that of another',
      () => listProblems(text('server.pem', 'between.pem'), text('root.key')),
      "RB0218 this private key does not belong to the certificate 'server'",
    ],
    [
      'the key is none',
      () => listProblems(text('server.pem', 'between.pem'), 'secret'),
      'RB0218 this is not a private key in PEM format',
    ],
    [
      'it is for another name',
      () => listProblems(text('elsewhere.pem', 'between.pem'), text('elsewhere.key')),
      'RB0216 the certificate is not for dtr.example.com, but for DNS:other.example.com',
    ],
    [
      'it has ended',
      () => listProblems(text('server.pem', 'between.pem'), text('server.key'), undefined, 40),
      "RB0217 'server' has been invalid since",
    ],
    [
      'it is not valid yet',
      () => listProblems(text('server.pem', 'between.pem'), text('server.key'), undefined, -3),
      "RB0217 'server' is not valid before",
    ],
    [
      'it is damaged',
      () => listProblems(text('server.pem').replace(/\n.{8}/, '\nAAAAAAAA'), undefined),
      'RB0215 certificate 1 of 1 is damaged',
    ],
  ])('are refused where %s', (_, found, expected) => {
    expect(found()[0]).toContain(expected)
  })

  it('tell an authority that was made anew under the old name', () => {
    const old = text('server.pem', 'between.pem')
    issue('root', undefined, ['basicConstraints=critical,CA:TRUE'])
    expect(listProblems(old, undefined)).toEqual([
      "RB0215 the signature of 'between' does not match the given CA certificate 'root'",
    ])
  })
})
