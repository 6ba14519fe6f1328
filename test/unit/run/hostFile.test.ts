import { text } from 'node:stream/consumers'
import { expect, it } from 'vitest'
import type { Session } from '../../../src/hosts/session.ts'
import { openHostFile } from '../../../src/run/hostFile.ts'

function openFileThatSends(output: string) {
  const stream: Session['stream'] = (_, sink) => {
    sink.write(Buffer.from(output))
    return Promise.resolve({ code: 0, stdout: '', stderr: '' })
  }
  const session = { stream } as Session
  return openHostFile('/a', { host: 'h1', session, timeoutSeconds: 1, stop: new AbortController().signal })
}

it('passes on exactly the bytes that were asked for, or fails', async () => {
  expect(await text(openFileThatSends('abc').read(0, 3))).toBe('abc')
  await expect(openFileThatSends('abcd').read(0, 3)[Symbol.asyncIterator]().next()).rejects.toThrow(
    'more than',
  )
  await expect(text(openFileThatSends('ab').read(0, 3))).rejects.toThrow('the file shrank')
})

it('takes no other text for a size or a digest', async () => {
  await expect(openFileThatSends('-1\n').size()).rejects.toThrow('expected a size or digest')
  await expect(openFileThatSends('there').sha256(1)).rejects.toThrow('expected a size or digest')
})
