import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import { splitPathResults, parseAsMergeableStatQuery } from '../../../../src/hosts/protocol/pathAnswers.ts'
import { createRemoteSession } from '../../../../src/hosts/protocol/remote.ts'
import { buildPathProbe, type PathProbeType } from '../../../../src/plan/pathProbe.ts'
import { localLink, SHELLS } from '../localShell.ts'
import { createTempFolder } from '../../../support/tempFolder.ts'

const folder = createTempFolder()
const names = ['file', 'empty', 'folder', 'link', 'dangling', 'nothing', 'file/below', 'a b', "it's", 'b\\c']
const questions: readonly PathProbeType[] = ['there', 'path', 'file']
const line = (asks: PathProbeType, name: string) => ({
  argv: buildPathProbe(asks, join(folder, name)),
  env: {},
})

beforeAll(() => {
  for (const name of ['file', 'a b', "it's", 'b\\c']) writeFileSync(join(folder, name), `${name}\n`)
  writeFileSync(join(folder, 'empty'), '')
  mkdirSync(join(folder, 'folder'), { mode: 0o750 })
  symlinkSync(join(folder, 'file'), join(folder, 'link'))
  symlinkSync(join(folder, 'nowhere'), join(folder, 'dangling'))
})

describe.each(SHELLS)('under %s', (_, command) => {
  it('questions about paths that are put together are answered as each by itself', async () => {
    const session = createRemoteSession(localLink(command), () => undefined)
    const lines = names.flatMap(name => questions.map(asks => line(asks, name)))
    const odd = { argv: ['echo', 'another question'], env: {} }
    const options = { timeoutMs: 10_000 }
    const [first, ...together] = await session.probe([odd, ...lines], options)
    expect(first?.stdout).toBe('another question\n')
    const alone = await Promise.all(lines.map(async one => (await session.probe([one], options))[0]))
    expect(together).toEqual(alone)
    await session.close()
  })
})

it('what is not said for certain is left open', () => {
  const asked = (asks: PathProbeType) => ({ asks, path: '/x' })
  const all = questions.map(asked)
  const open = [undefined, undefined, undefined]
  expect(splitPathResults(all, { stdout: '', stderr: '' })).toEqual(open)
  expect(
    splitPathResults(all, { stdout: '', stderr: "stat: cannot statx '/x': Permission denied\n" }),
  ).toEqual(open)
  expect(splitPathResults(all, { stdout: 'regular file|644|root|ro', stderr: '' })).toEqual(open)
  // A file whose text could not be read has no digest, and is no folder.
  expect(splitPathResults(all, { stdout: 'regular file|644|root|root|/x\n', stderr: '' })[2]).toBeUndefined()
  expect(parseAsMergeableStatQuery({ argv: buildPathProbe('path', "/it's"), env: {} })).toBeUndefined()
  expect(parseAsMergeableStatQuery({ argv: ['stat', '/x'], env: {} })).toBeUndefined()
})
