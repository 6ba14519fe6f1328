import { expect, it, vi } from 'vitest'
import type { CanaryContext } from '../../../../src/drills/engine/canaries.ts'
import type { DrillState } from '../../../../src/drills/engine/state.ts'
import { verifyCanaryWrites } from '../../../../src/drills/engine/verifyWrites.ts'
import { exit } from '../../../../src/os/exit.ts'
import { createRedact } from '../../../../src/run/redact.ts'

it.each([
  [true, { ok: true }],
  [false, { ok: false, detail: 'absent' }],
  [null, { ok: false, detail: 'timeout' }],
  [null, undefined],
])('a test write is recorded as there: %s, if its check gives %j', async (there, result) => {
  const record = vi.fn<CanaryContext['record']>()
  const context = {
    clientCanary: () => ({ host: 'w1', command: { argv: ['find'] }, timeoutSeconds: 1, read: () => result }),
    runtime: { redact: createRedact() },
    sessions: { to: () => Promise.resolve({ probe: () => Promise.resolve([exit(0)]) }) },
    record,
  }
  const write = { service: 'write', tag: 'first' }
  const state = { written: [write], found: new Set() }
  await verifyCanaryWrites(context as unknown as CanaryContext, state as unknown as DrillState)
  expect(record.mock.calls).toEqual([[{ kind: 'found', ...write, there }]])
})
