import { createHmac } from 'node:crypto'
import { afterAll, describe, expect, it } from 'vitest'
import { renderRegistryConfig } from '../../../../src/products/registry/config.ts'
import type { RegistrySpec, StorageSpec } from '../../../../src/playbook/topology.ts'
import { createRedact } from '../../../../src/run/redact.ts'
import { example } from '../dtr/onSimulator.ts'
import { Members, missing } from './real.ts'

const SECRETS = ['#4f1d8b7b0a9c', "@%#{abc\"$x` \\of '30' ", 'null', '0123e4', '{ä: 😀}\t\f\nsecond line\\']

it.each(SECRETS)('masks %j when it is quoted once and twice', secret => {
  const redact = createRedact()
  redact.add(secret)
  const once = JSON.stringify(secret)
  expect(redact.text(once)).toMatch(/^"‹masked› ?"$/)
  expect(redact.text(JSON.stringify(once))).toMatch(/^"\\"‹masked› ?\\*"+$/)
})

describe('the configuration for an object store', () => {
  const { registry } = example('registry-ha')
  const s3 = {
    kind: 's3',
    bucket: 'images',
    region: 'eu-central-1',
    rootDirectory: '',
    secure: true,
    skipVerify: false,
    v4auth: true,
  } as const
  const own = { ...s3, endpoint: 'https://minio.example.com' }
  const configOf = (storage: StorageSpec, more: Partial<RegistrySpec> = {}): unknown =>
    registry && renderRegistryConfig({ name: 'test', storage }, { ...registry, ...more })

  it('redirects clients only to Amazon, unless the playbook decides', () => {
    const off = 'redirect: { disable: true }'
    expect(configOf(s3)).not.toContain(off)
    expect(configOf(own)).toContain(off)
    expect(configOf(s3, { redirect: false })).toContain(off)
    expect(configOf(own, { redirect: true })).not.toContain(off)
  })

  it('names the endpoint of a region that the driver does not know', () => {
    expect(configOf(s3)).not.toContain('regionendpoint')
    expect(configOf({ ...s3, region: 'eu-south-2' })).toContain(
      'regionendpoint: "https://s3.eu-south-2.amazonaws.com"',
    )
  })
})

describe.skipIf(missing !== undefined)('a real registry', () => {
  const members = new Members()
  afterAll(() => members.done())

  async function beginUpload(host: string, options: Parameters<Members['write']>[1]): Promise<string> {
    await members.write(host, options)
    await members.start(host)
    return (await members.ask(host, 'POST', '/v2/app/blobs/uploads/')).location
  }

  it.each(SECRETS.map((secret, i) => [secret, `r${i}`]))(
    'signs uploads with exactly %j',
    async (secret, host) => {
      const location = new URL(await beginUpload(host, { secret }), 'https://registry.example.com')
      const state = Buffer.from(location.searchParams.get('_state') ?? '', 'base64url')
      expect(state.subarray(0, 32)).toEqual(createHmac('sha256', secret).update(state.subarray(32)).digest())
    },
  )

  const withoutTls = ({ certificates: _, ...spec }: RegistrySpec): RegistrySpec => spec
  const withUrl = (spec: RegistrySpec): RegistrySpec => ({ ...withoutTls(spec), isUrlStated: true })

  it.each([
    ['tls', (spec: RegistrySpec) => spec, /^\/v2\/app\//],
    ['plain', withoutTls, /^\/v2\/app\//],
    ['stated', withUrl, /^https:\/\/registry\.example\.com\/v2\/app\//],
  ])('sends an upload on by a relative URL, or to the stated one: %s', async (host, change, expected) => {
    expect(await beginUpload(host, { change })).toMatch(expected)
  })
})
