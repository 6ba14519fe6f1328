import { buffer } from 'node:stream/consumers'
import { expect, it } from 'vitest'
import type { Session } from '../../../src/hosts/session.ts'
import { captureOutput } from '../../../src/run/captureOutput.ts'
import type { Bytes } from '../../../src/run/store.ts'
import { bad, setting } from './scripted.ts'

it.each([
  ['whose end nobody saw', 'half', undefined, false, 'was interrupted'],
  ['that is empty', '', 0, false, 'has printed nothing'],
  ['after a stop request', 'all', 0, true, 'the run was stopped'],
])('stores no dump %s', async (_, text, code, isStopped, message) => {
  const stream: Session['stream'] = (_line, output) => {
    output.write(text)
    return Promise.resolve(bad(code))
  }
  const store = { put: (_name: string, bytes: Bytes) => buffer(bytes) }
  const parts = { session: { stream }, store, meter: { add: () => 0, end: () => 0 } }
  const stop = isStopped ? AbortSignal.abort() : new AbortController().signal
  const op = { capture: { argv: ['dump'] }, as: 'db.dump', timeoutSeconds: 9 }
  const stored = captureOutput(op as never, parts as never, { ...setting({}), stop } as never)
  await expect(stored).rejects.toThrow(message)
})
