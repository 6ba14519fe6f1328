import { expect, it } from 'vitest'
import { formatCommand } from '../../../src/adapters/terminal/formatCommand.ts'
import { adviseOnRun, findMissingWork, judgeRun, type RunSigns } from '../../../src/diagnosis/run.ts'
import { stepDefaults } from '../../../src/os/steps.ts'
import { factKey } from '../../../src/plan/fact.ts'
import type { Plan, Step } from '../../../src/plan/step.ts'

const silent = { silentHosts: ['m1'] }

it.each<[RunSigns, string, string | undefined]>([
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
  [silent, 'waiting', undefined],
  [{ ...silent, isRecoveryDue: true }, 'toAbandon', 'abandon r'],
  [{ isRecoveryDue: true }, 'resumable', 'resume r'],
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

it.each([
  ["a product's step", 'dtr.start', false, true],
  ["a product's step on the host of a step that has begun", 'dtr.start', true, false],
  ["one of the user's steps", 'step.service', false, false],
])('tells whether a run lacks %s that is due before its rest', (_, kind, hasBegun, isMissing) => {
  const check = { fact: 'os.service', host: 'd1', is: { active: true } }
  const due: Step = {
    ...stepDefaults,
    ...{
      id: 'due',
      kind: kind as Step['kind'],
      title: 'Due',
      section: 'Steps',
      host: 'd1',
      needs: [],
      goal: [check],
    },
    run: [{ exec: { argv: ['true'] }, timeoutSeconds: 1 }],
    withinSeconds: 1,
    takes: { p50Seconds: 1, p90Seconds: 1 },
  }
  const rest = { ...due, id: 'rest', needs: [due.id] }
  const plan = { steps: [due, rest], quorums: [] } as unknown as Plan
  const facts = new Map([[factKey(check), { active: false }]])
  expect(findMissingWork({ plan, facts }, [rest], hasBegun ? [rest] : []) !== undefined).toBe(isMissing)
})
