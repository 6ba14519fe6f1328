import { expect, it } from 'vitest'
import { reportSlowHostsDuring } from '../../../../src/workflow/observe/slowHosts.ts'
import { type Session, Unreachable } from '../../../../src/hosts/session.ts'
import type { Sessions } from '../../../../src/run/runtime.ts'

const answers = { probe: () => Promise.resolve([]) } as unknown as Session
const silent = { probe: () => new Promise(() => undefined) } as unknown as Session

it('names hosts that keep us waiting, and nobody when all answer', async () => {
  const sessions: Sessions = {
    to: host =>
      host === 'lb1'
        ? Promise.reject(new Unreachable(host, 'timeout', 'no answer', ''))
        : Promise.resolve(host === 'm2' ? silent : answers),
    closeAll: () => Promise.resolve(),
  }
  let output = ''
  const ask = (hosts: readonly string[]): Promise<unknown> =>
    reportSlowHostsDuring(
      sessions,
      text => void (output += text),
      watched =>
        Promise.race([
          Promise.allSettled(hosts.map(async host => (await watched.to(host)).probe([], { timeoutMs: 1 }))),
          new Promise(resolve => setTimeout(resolve, 100)),
        ]),
      20,
    )
  await ask(['m1', 'm3'])
  expect(output).toBe('')
  await ask(['m1', 'm2'])
  expect(output).toBe('waiting for an answer from m2\n')
  output = ''
  await ask(['lb1', 'm2'])
  expect(output).toBe('lb1 cannot be reached; waiting for an answer from m2\n')
})
