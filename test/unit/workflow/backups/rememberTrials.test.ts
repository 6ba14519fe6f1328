import { expect, it, onTestFinished, vi } from 'vitest'
import { type Store, StoreError } from '../../../../src/run/store.ts'
import { rememberTrials } from '../../../../src/workflow/backups/rememberTrials.ts'
import { loadValidPlaybook } from '../../../../src/workflow/observe/load.ts'
import { captureIo } from '../../../e2e/cli/captureIo.ts'
import { operate } from '../../../e2e/cli/operated.ts'
import { connectSimulatedCluster } from '../../../support/simulatedCluster.ts'

it('does not overwrite a note of trials that cannot be read, and warns', async () => {
  const site = await operate('volumes', '')
  onTestFinished(site.close)
  const captured = captureIo(site.folder)
  const io = connectSimulatedCluster(site.simulation, captured.io, { speedFactor: 5000 })
  const put = vi.fn<Store['put']>()
  const store = { text: () => Promise.reject(new StoreError('timed out', '')), put } as unknown as Store
  const playbook = await loadValidPlaybook('volumes.yml', io)
  const trials = { 'volume shop_orders': { at: '2026-01-01T00:00:00Z', seconds: 1 } }
  await rememberTrials({ store, playbook }, 'first', trials, io)
  expect(put).not.toHaveBeenCalled()
  expect(captured.err).toContain('could not record this test restore of backup first: timed out')
})
