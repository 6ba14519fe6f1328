import { expect, it } from 'vitest'
import { findRecordedImageLoss } from '../../../../src/diagnosis/imageLoss.ts'
import { factKey, factQuery } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'
import { lostImagesNoteFact } from '../../../../src/products/inventory/lossNote.ts'
import { writeImageLossRecord } from '../../../../src/workflow/observe/knownLoss.ts'
import { captureIo } from '../../../e2e/cli/captureIo.ts'
import { example } from '../../products/dtr/onSimulator.ts'

const topology = example('registry-ha')
const loss = { since: '2026', symptom: 'wiped' }
const keyOf = (host: string) => factKey(factQuery(lostImagesNoteFact, host, { name: topology.name }))
const observe = (...notes: Json[]) => new Map(notes.map((note, i) => [keyOf(`r${i + 1}`), note] as const))

it('keeps a loss open if another note of the same revision ends it', () => {
  expect(findRecordedImageLoss(topology, observe({ revision: 2 }, { revision: 2, loss }))).toEqual(loss)
})

it('ends a loss on the hosts whose note was read, and keeps the former storage', async () => {
  const written: unknown[] = []
  const to = (host: string) => ({
    write: (_: string, bytes: Buffer) => (written.push([host, JSON.parse(String(bytes))]), { code: 0 }),
  })
  const facts = observe({ revision: 2, loss, formerStorage: 'nfs://old' }, null)
  await writeImageLossRecord(
    topology,
    facts,
    { loss: undefined },
    { sessions: { to } } as never,
    captureIo('/').io,
  )
  const note = { format: 'runbook.loss/1', revision: 3, formerStorage: 'nfs://old' }
  expect(written).toEqual(['r1', 'r2'].map(host => [host, note]))
})
