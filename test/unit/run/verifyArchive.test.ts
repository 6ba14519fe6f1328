import { createHash } from 'node:crypto'
import { expect, it } from 'vitest'
import type { ArchiveCriteria } from '../../../src/plan/step.ts'
import { DamagedFileError, type StoredRecord, StoreError } from '../../../src/run/store.ts'
import { verifyArchive } from '../../../src/run/verifyArchive.ts'

const recordOf = (text: string) =>
  ({ bytes: text.length, sha256: createHash('sha256').update(text).digest('hex') }) as StoredRecord

function verify(text: string, known: StoredRecord | undefined, criteria: object, error?: Error) {
  async function* get() {
    yield await Promise.resolve(Buffer.from(text))
    if (error) throw error
  }
  const proof: ArchiveCriteria = { form: 'text', atLeast: 0, entries: [], ...criteria }
  return verifyArchive({ get, opened: bytes => bytes }, { name: 'file', proof, known })
}

it.each<[string, Partial<ArchiveCriteria>, string[]]>([
  ['a\nb\n', { atLeast: 2, entries: ['a', 'b'] }, []],
  ['a\nb\n', { atLeast: 3 }, ['file has 2 files, but should have at least 3']],
  ['a\nb\n', { entries: ['a', 'c'] }, ['file has no file that matches c']],
  ['{"a":"b"}', { form: 'json', entries: ['a', 'b'] }, ['file has no file that matches b']],
  ['null', { form: 'json', entries: ['a'] }, ['file has no file that matches a']],
  ['{"a":', { form: 'json' }, ['file is corrupt: it is not valid JSON']],
])('checks %j against %j although its checksum is right', async (text, criteria, wrong) => {
  expect(await verify(text, recordOf(text), criteria)).toMatchObject({ wrong })
})

it.each([
  ['has no stored checksum', undefined],
  ['is truncated', recordOf('abcd')],
  ['is corrupt', recordOf('abd')],
])('refuses a dump that %s', async (problem, known) => {
  expect((await verify('abc', known, { form: 'bytes' })).wrong).toEqual([expect.stringContaining(problem)])
})

it.each([
  ['a broken connection', true, StoreError],
  ['damage', false, DamagedFileError],
])('a file whose read ends with %s is not verified, and may be whole: %s', async (why, mayBeWhole, Cause) => {
  const wrong = [`file could not be read back: ${why}`]
  const result = await verify('abc', recordOf('abc'), {}, new Cause(why, ''))
  expect(result).toMatchObject({ wrong, isUnread: true, mayBeWhole })
})
