import { describe, expect, it } from 'vitest'
import * as validators from '../../../src/plan/stored.gen.js'
import { parseStored, type StoredKind } from '../../../src/plan/stored.ts'

const record = { format: 'runbook.kept/1', bytes: 3, sha256: 'a'.repeat(64) }
const withKey = (json: string): string => `${JSON.stringify(record).slice(0, -1)},"later":${json}}`

describe('parseStored', () => {
  it('keeps the keys that a later version has added', () => {
    expect(parseStored('fileRecord', withKey('[1]'))).toEqual({ content: { ...record, later: [1] } })
  })

  it.each([
    ['is not JSON', '{"format":'],
    ['is too large', withKey(`"${'x'.repeat(2 ** 25)}"`)],
    ['is nested too deeply, or has an infinite number', withKey('1e999')],
    ['is nested too deeply, or has an infinite number', withKey('['.repeat(20_000) + ']'.repeat(20_000))],
    ['does not have the expected form', 'null'],
    ["is missing 'sha256'", JSON.stringify({ ...record, sha256: undefined })],
    ["has an unexpected value at 'warnings/0'", JSON.stringify({ ...record, warnings: [{}] })],
  ])('says of a file that it %s', (problem, text) => {
    expect(parseStored('fileRecord', text)).toEqual({ problem })
  })

  it.each(Object.keys(validators) as StoredKind[])('refuses a bare value as %s', kind => {
    for (const text of ['', 'null', '7', '"x"']) expect(parseStored(kind, text).problem).toBeDefined()
  })
})
