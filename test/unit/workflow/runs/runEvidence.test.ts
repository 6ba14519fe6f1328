import { expect, it } from 'vitest'
import type { Holder } from '../../../../src/run/leaseState.ts'
import type { Sessions } from '../../../../src/run/runtime.ts'
import { findLaterRun } from '../../../../src/workflow/runs/runEvidence.ts'
import type { StoredRun } from '../../../../src/workflow/runs/runFolder.ts'

const stopped = { at: { id: 'mine', folder: '/runs/mine' }, origin: {} } as StoredRun

/** Checks the resume of a run after which the host's audit log shows another run, with this last entry. */
function checkResume(ending: object, kind: object = {}): Promise<string | undefined> {
  const log = [
    { run: 'mine', did: 'began' },
    { run: 'other', did: 'began', ...kind },
    { run: 'other', ...kind, ...ending },
  ]
  const audit = (): Promise<string> => Promise.resolve(log.map(entry => JSON.stringify(entry)).join('\n'))
  const sessions: Sessions = {
    to: () => Promise.resolve({ audit } as never),
    closeAll: () => Promise.resolve(),
  }
  const lease = { host: 'h1', state: 'free', epoch: 2, holder: { run: 'other' } as Holder } as const
  return findLaterRun(stopped, [lease], sessions)
}

it('allows a resume after a run that never got all its locks, and after a completed backup', async () => {
  expect(await checkResume({ did: 'stepped back' })).toBeUndefined()
  expect(await checkResume({ did: 'released', result: 'ok' }, { backup: true })).toBeUndefined()
})

it('refuses a resume after any other run, and after a failed backup', async () => {
  const later = 'locked h1 after run mine stopped'
  expect(await checkResume({ did: 'released', result: 'ok' })).toContain(later)
  expect(await checkResume({ did: 'released', result: 'failed' }, { backup: true })).toContain(later)
})

it('refuses a resume after another run although the audit log is gone', async () => {
  const lease = { host: 'h1', state: 'free', epoch: 2, holder: { run: 'other' } as Holder } as const
  const sessions = { to: () => Promise.resolve({ audit: () => Promise.resolve('') }) }
  expect(await findLaterRun(stopped, [lease], sessions as never)).toContain('run other')
})
