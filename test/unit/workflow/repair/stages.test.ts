import { expect, it } from 'vitest'
import type { Repair } from '../../../../src/compile/repair.ts'
import type { StatusReport } from '../../../../src/views/status.ts'
import { identifyFailedStage, isRepaired } from '../../../../src/workflow/repair/stages.ts'

const report = (more: object) =>
  ({ verdict: 'at risk', unreachable: {}, advice: [], ...more }) as unknown as StatusReport
const advising = (...repairs: Repair[]) => ({ advice: repairs.map(repair => ({ repair })) })

it.each([
  [true, 'a backup is due', advising({ verb: 'backup create' })],
  [true, 'm3 is silent', { unreachable: { m3: '' } }],
  [false, 'another host is silent too', { unreachable: { m2: '', m3: '' } }],
  [false, 'clients are not served', { verdict: 'down', unreachable: { m3: '' } }],
  [false, 'their state is unknown', { verdict: 'cannot tell', unreachable: { m3: '' } }],
  [false, 'a run holds the hosts', { verdict: 'ok', run: { state: 'resumable' } }],
  [false, 'more than a backup is due', advising({ verb: 'converge' }, { verb: 'backup create' })],
])('a repair that has given up m3 is done: %s, if %s', (isDone, _, state) => {
  expect(isRepaired(report(state), ['m3'])).toBe(isDone)
})

it.each<[Repair, number]>([
  [{ verb: 'restore', set: 'monday' }, 2],
  [{ verb: 'converge' }, 1],
])('once some data is back, a failed %j has %i tries', (repair, tries) => {
  const identify = (state: string) => identifyFailedStage({ say: '', repair }, report({ data: [{ state }] }))
  expect(new Set(['lost', 'present'].map(identify)).size).toBe(tries)
})
