import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { OpenImageRegistry } from '../../../../src/run/images.ts'
import { createImageCopier } from '../../../../src/adapters/imageCopy/copyImages.ts'
import { createSteadyClock } from '../../../../src/adapters/terminal/steadyClock.ts'
import { Members, missing } from '../../products/registry/real.ts'
import { RealRegistry } from './real.ts'

const ca = readFileSync(new URL('../../../../playbooks/files/registry-ca.pem', import.meta.url), 'utf8')
const copyImages = createImageCopier(createSteadyClock(), 1000)

describe.skipIf(missing !== undefined)('members over TLS, with users', () => {
  const members = new Members()
  const plain = new RealRegistry()
  beforeAll(async () => {
    await plain.start()
    await plain.push('team/app', '1')
    for (const host of ['r1', 'r2']) {
      await members.write(host)
      await members.start(host)
    }
  })
  afterAll(async () => {
    await Promise.all([members.done(), plain.done()])
  })
  const into = (more: Partial<OpenImageRegistry> = {}): OpenImageRegistry => ({
    url: 'https://registry.example.com',
    members: ['r1', 'r2'].map(host => `127.0.0.1:${String(members.ports.get(host))}`),
    ca,
    login: { username: 'alice', password: 'al"ice $1' },
    ...more,
  })
  const copy = (): OpenImageRegistry => ({ url: plain.url, members: [`127.0.0.1:${String(plain.port)}`] })
  const none = { also: [], except: [] }

  it('are reached by their addresses and judged by the name of the registry; one that is down is passed over', async () => {
    await members.stop('r1')
    expect(await copyImages({ copy: copy(), into: into(), ...none })).toMatchObject({ copied: 1, failed: [] })
    const digest = (await plain.digest('team/app', '1')) ?? ''
    expect(await members.hasWhole('r2', 'team/app', digest)).toBe(true)
  })

  it.each([
    ['another name', { url: 'https://other.example.com' }, /other\.example\.com does not answer.*altnames/],
    ['another authority', { ca: undefined }, /does not answer.*certificate/],
    [
      'another password',
      { login: { username: 'alice', password: 'guess' } },
      /rejected the login of 'alice'/,
    ],
  ])('are refused with %s', async (_, more, says) => {
    const { ca: given, ...rest } = into()
    const changed = { ...rest, ...('ca' in more ? {} : { ca: given }), ...more } as OpenImageRegistry
    await expect(copyImages({ copy: copy(), into: changed, ...none })).rejects.toThrow(says)
  })
})
