import { expect, it } from 'vitest'
import { Fenced } from '../../../../src/hosts/agent/lease.ts'
import type { Session } from '../../../../src/hosts/session.ts'
import type { CanaryRequest } from '../../../../src/plan/drill.ts'
import { runCanaryOnce } from '../../../../src/drills/engine/canaries.ts'
import { createRedact } from '../../../../src/run/redact.ts'
import type { Runtime } from '../../../../src/run/runtime.ts'

it('a client that somebody else has taken over says nothing of the service, and breaks no drill', async () => {
  const line: CanaryRequest = {
    host: 'w1',
    command: { argv: ['push'] },
    timeoutSeconds: 1,
    read: () => ({ ok: false }),
  }
  const session = { exec: () => Promise.reject(new Fenced('w1')) } as unknown as Session
  const place = {
    runtime: { redact: createRedact() } as Runtime,
    sessions: { to: () => Promise.resolve(session), closeAll: () => Promise.resolve() },
  }
  expect(await runCanaryOnce(line, place, 'drill.canary-push.0')).toBeUndefined()
})
