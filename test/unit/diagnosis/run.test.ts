import { expect, it } from 'vitest'
import { formatCommand } from '../../../src/adapters/terminal/formatCommand.ts'
import { adviseOnRun, judgeRun, type RunEvidence } from '../../../src/diagnosis/run.ts'

const silent = { silentHosts: ['m1'] }

it.each<[RunEvidence, string, string | undefined]>([
  [{}, 'resumable', 'resume r'],
  [{ running: '', ...silent }, 'running', undefined],
  [{ finished: '', overtaken: '' }, 'finished', 'resume r'],
  [{ replaced: '', finished: '' }, 'replaced', 'abandon r'],
  [{ givenUp: '' }, 'toAbandon', 'abandon r'],
  [{ lostData: '', rebuilt: '', isNewPlanAccepted: true }, 'toAbandon', 'abandon r'],
  [{ newerCopy: { host: 'm2', why: '' } }, 'resumedElsewhere', 'resume site.yml --from-host m2'],
  [{ rebuilt: '', isNewPlanAccepted: true }, 'outdated', 'resume r --replan'],
  [{ rebuilt: '', isNewPlanAccepted: false }, 'toAbandon', 'abandon r'],
  [{ rebuilt: '', isNewPlanAccepted: false, ...silent }, 'waiting', undefined],
  [{ rebuilt: '', namedRestore: { isDataBack: true } }, 'toAbandon', 'abandon r'],
  [{ overtaken: '', namedRestore: { isDataBack: false } }, 'toAbandon', 'abandon r'],
  [{ finished: '', otherVersion: '' }, 'outdated', 'resume r --replan'],
  [silent, 'waiting', undefined],
  [{ ...silent, givenUp: 'a recovery is due' }, 'toAbandon', 'abandon r'],
  [{ withoutCopy: '' }, 'withoutCopy', undefined],
  [{ withoutCopy: '', ...silent }, 'waiting', undefined],
  [{ unreadable: '' }, 'unknown', undefined],
  [{ drill: { hasJournal: true, hasActiveFaults: true } }, 'drill', 'drill resume r'],
  [{ drill: { hasJournal: false, hasActiveFaults: true } }, 'drill', 'drill stop site.yml'],
  [{ drill: { hasJournal: false, hasActiveFaults: false } }, 'drill', undefined],
])('a run with the signs %j is %s, and the next command is %s', (signs, is, next) => {
  const state = judgeRun(signs)
  const command = adviseOnRun(state, { id: 'r', file: 'site.yml' })
  expect([state.is, command && formatCommand(command)]).toEqual([is, next && `runbook ${next}`])
})
