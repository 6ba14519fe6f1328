import { chmodSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import { readAndMaskSecrets, listSecretReferences } from '../../../../src/adapters/secrets/secrets.ts'
import { createTempFolder } from '../../../support/tempFolder.ts'

const folder = createTempFolder()
beforeAll(() => {
  const put = (name: string, text: string | Buffer, mode: number): void => {
    writeFileSync(join(folder, name), text)
    chmodSync(join(folder, name), mode)
  }
  put('good', 'pass\nword\r\n', 0o600)
  put('read-only', 'x', 0o400)
  put('open', 'x', 0o644)
  put('group', 'x', 0o640)
  put('empty', '\n', 0o600)
  put('marked', '\uFEFFpass', 0o600)
  put('utf16', Buffer.from('\uFEFFpass\r\n', 'utf16le'), 0o600)
  put('unmarked', Buffer.from('pass', 'utf16le'), 0o600)
  put('latin1', Buffer.from('pässword', 'latin1'), 0o600)
})

const read = (...references: string[]) =>
  readAndMaskSecrets(references, { env: { SET: 'value', EMPTY: '' }, folder })

describe('secretsIn', () => {
  it('finds every reference once, however deep', () => {
    expect(
      listSecretReferences([
        { a: { secret: 'env:B' }, b: [{ json: { secret: 'env:A' } }, { secret: 'env:B' }] },
        null,
        'env:C',
        undefined,
      ]),
    ).toEqual(['env:A', 'env:B'])
  })
})

describe('readAndMaskSecrets', () => {
  it('reads variables and files, without the last line end', () => {
    const secret = read('env:SET', 'file:good')
    expect([secret('env:SET'), secret('file:good'), secret(`file:${join(folder, 'read-only')}`)]).toEqual([
      'value',
      'pass\nword',
      'x',
    ])
  })

  it.each(['marked', 'utf16'])('reads a file with a byte order mark as it was typed: %s', name => {
    expect(read(`file:${name}`)(`file:${name}`)).toBe('pass')
  })

  it.each(['unmarked', 'latin1'])('refuses a file whose encoding is in doubt: %s', name => {
    expect(() => read(`file:${name}`)).toThrow(/is neither UTF-8 nor UTF-16 with a byte order mark/)
  })

  it('names all that are missing in one go, and what to do', () => {
    expect(() =>
      read(
        'env:SET',
        'env:NOT_SET',
        'env:EMPTY',
        'file:gone',
        'file:open',
        'file:group',
        'file:empty',
        'file:.',
        'vault:x',
      ),
    ).toThrow(
      expect.objectContaining({
        exit: 'unanswered',
        message: expect.stringMatching(
          /^8 secrets are missing\n.*NOT_SET is not set\n.*EMPTY is empty\n.*there is no file .*gone\n.*open is accessible to other users \(mode 0644\); restrict it with chmod 0600\n.*mode 0640.*\n.*empty is empty\n.*is not a regular file\n.*a secret reference must be env:NAME, file:PATH, age:PATH, cmd:COMMAND or prompt:QUESTION$/s,
        ) as string,
      }) as Error,
    )
  })

  it('never says what a secret is', () => {
    try {
      read('env:SET', 'file:good', 'env:NOT_SET')
      expect.unreachable()
    } catch (error) {
      expect(String(error)).not.toMatch(/value|pass/)
    }
  })
})

it('reads the file of a Compose secret byte for byte', () => {
  const secret = readAndMaskSecrets([], { env: {}, folder })
  expect(secret('bytes:good')).toBe('pass\nword\r\n')
  expect(secret('bytes:latin1')).toBe(
    `runbook-base64:${Buffer.from('pässword', 'latin1').toString('base64')}`,
  )
})

it('reads a Compose secret that others can read only if it holds nothing but certificates', () => {
  const certificate = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n'
  writeFileSync(join(folder, 'chain'), certificate.repeat(2), { mode: 0o644 })
  writeFileSync(join(folder, 'bundle'), certificate + certificate.replaceAll('CERTIFICATE', 'KEY'), {
    mode: 0o644,
  })
  const secret = readAndMaskSecrets([], { env: {}, folder })
  expect(secret('bytes:chain')).toBe(certificate.repeat(2))
  expect(() => secret('bytes:bundle')).toThrow('accessible to other users')
})
