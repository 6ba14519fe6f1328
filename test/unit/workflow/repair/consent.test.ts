import { expect, it } from 'vitest'
import type { Facts } from '../../../../src/plan/fact.ts'
import type { ValidPlaybook } from '../../../../src/workflow/observe/load.ts'
import { type Consent, requireConsent } from '../../../../src/workflow/repair/consent.ts'
import type { Stage } from '../../../../src/workflow/repair/stages.ts'
import { captureIo } from '../../../e2e/cli/captureIo.ts'
import { bare, half, report } from '../../views/sample.ts'

const playbook = { file: 'site.yml', topology: { name: 'site' } } as ValidPlaybook

/** Lists the questions before a later stage, whose plan is the sample's on hosts with these facts. */
async function listQuestions(facts: Facts): Promise<readonly string[]> {
  const questions: string[] = []
  const question = (text: string) => (questions.push(text.trim()), Promise.resolve('site'))
  const { io } = captureIo('/', { interactive: true, question })
  const stage: Stage = { say: 'add the members', repair: { verb: 'converge' } }
  const consent = { isUnattended: false, hasAgreedToRepair: true, givenUp: [], backupNames: [] }
  await requireConsent(stage, [], report(facts), playbook, consent, io)
  return questions
}

it('asks again before a later stage only if a step of it cannot be undone', async () => {
  expect(await listQuestions(half)).toEqual([])
  expect(await listQuestions(bare)).toEqual(['1 step cannot be undone. Type site to continue:'])
})

const giveUp: Stage = { say: '', repair: { verb: 'recover', recipe: 'dc-loss' }, givesUp: ['m2', 'm3'] }
const restore: Stage = { say: '', repair: { verb: 'restore', set: 'monday' } }
const closeRun: Stage = { say: '', repair: { verb: 'closeRun', run: '1' } }

/** Asks before the first of the stages. Without an answer, there is no terminal. */
function ask(stages: readonly [Stage, ...Stage[]], agreed: Partial<Consent>, answer?: string) {
  const { io } = captureIo('/', { interactive: !!answer, question: () => Promise.resolve(answer ?? '') })
  const consent = { isUnattended: !answer, hasAgreedToRepair: false, givenUp: [], backupNames: [], ...agreed }
  return requireConsent(stages[0], stages, undefined, playbook, consent, io).then(() => consent)
}

it.each<[string, Stage, Partial<Consent>, string?]>([
  ['a host that --give-up does not name', giveUp, { givenUp: ['m2'] }],
  ['another set than --restore names', restore, { backupNames: ['sunday'] }],
  ['a loss after a mere "y"', giveUp, {}, 'y'],
  ['a loss because an earlier stage was agreed to', restore, { hasAgreedToRepair: true }, 'n'],
  ['the end of a run after a "no"', closeRun, {}, 'no'],
])('does not go on to %s', async (_, stage, agreed, answer) => {
  await expect(ask([stage], agreed, answer)).rejects.toMatchObject({ exit: 'unanswered' })
})

it('tells a script the flags for all foreseen losses, and takes a typed name for one stage only', async () => {
  await expect(ask([giveUp, restore], { givenUp: ['m2'] })).rejects.toMatchObject({
    help: expect.stringMatching(/^bring m3 back.* --give-up m2,m3 --restore monday --yes$/) as string,
  })
  expect(await ask([giveUp, restore], {}, 'site')).toMatchObject({ givenUp: ['m2', 'm3'], backupNames: [] })
})

it.each(['restore.dtr', 'volume.restore'])(
  'names the loss of later data for %s beside images',
  async kind => {
    const steps = report(bare).plan.steps.map((step, i) => ({
      ...step,
      kind: i % 2 ? kind : 'restore.images',
    }))
    const planned = report(bare, { plan: { steps } as never })
    const consent = { isUnattended: true, hasAgreedToRepair: false, givenUp: [], backupNames: [] }
    const asked = requireConsent(restore, [], planned, playbook, consent, captureIo('/').io)
    await expect(asked).rejects.toThrow('later changes to the restored data are lost')
  },
)
