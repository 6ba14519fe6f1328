import { expect, it } from 'vitest'
import type { Facts } from '../../../../src/plan/fact.ts'
import type { ValidPlaybook } from '../../../../src/workflow/observe/load.ts'
import { requireConsent } from '../../../../src/workflow/repair/consent.ts'
import type { Stage } from '../../../../src/workflow/repair/stages.ts'
import { captureIo } from '../../../e2e/cli/captureIo.ts'
import { bare, half, report } from '../../views/sample.ts'

/** Lists the questions before a later stage, whose plan is the sample's on hosts with these facts. */
async function listQuestions(facts: Facts): Promise<readonly string[]> {
  const questions: string[] = []
  const question = (text: string) => (questions.push(text.trim()), Promise.resolve('site'))
  const { io } = captureIo('/', { interactive: true, question })
  const stage: Stage = { say: 'add the members', repair: { verb: 'converge' } }
  const playbook = { file: 'site.yml', topology: { name: 'site' } } as ValidPlaybook
  const consent = { isUnattended: false, hasAgreedToRepair: true, givenUp: [], backupNames: [] }
  await requireConsent(stage, [], report(facts), playbook, consent, io)
  return questions
}

it('asks again before a later stage only if a step of it cannot be undone', async () => {
  expect(await listQuestions(half)).toEqual([])
  expect(await listQuestions(bare)).toEqual(['1 step cannot be undone. Type site to go on:'])
})
