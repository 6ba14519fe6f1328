import { expect, it } from 'vitest'
import type { Run } from '../../../../src/run/fold.ts'
import { createNextCommandSuggesterForFailedRun } from '../../../../src/workflow/runs/outdated.ts'
import { withoutStepsDoneBy } from '../../../../src/workflow/runs/rollbackAttempts.ts'
import type { StoredRun } from '../../../../src/workflow/runs/runFolder.ts'
import { join } from '../../../support/toy.ts'
import { planOf } from '../../run/scripted.ts'
import { formatCommand } from '../../../../src/adapters/terminal/formatCommand.ts'

/** How a run differs from an `apply` whose first command has failed once. */
interface Ending {
  readonly step?: object
  readonly origin?: object
  readonly failure?: object
  readonly attempt?: number
  readonly run?: object
  readonly resumed?: { readonly isOutdated?: boolean; readonly isAccepted?: boolean }
}

const timeout = { why: 'goal-not-met' }
const wait = { run: [{ await: [] }] }
const release = { undoAdvised: true, run: [{ exec: { argv: [] } }, { await: [] }, { exec: { argv: [] } }] }
const restore = { by: { verb: 'restore' } }
const unread = { origin: { by: { verb: 'backup' } }, failure: { why: 'interrupted', archive: 'unread' } }
const held = { outcome: 'stopped', held: [{ step: 'web.join@a' }] }
const edited = { isOutdated: true }

it.each<[string, string, Ending]>([
  ['a release that does not come up', 'rollback', { step: release, failure: timeout }],
  ['a release that reports its failure', 'rollback', { step: release, failure: { op: 2 } }],
  ['a release that was never deployed', 'resume', { step: release }],
  ['a release within a restore', 'resume', { step: release, failure: timeout, origin: restore }],
  ['a release in doubt', 'resume', { step: release, failure: timeout, run: { outcome: 'in-doubt' } }],
  ['an archive that could not be read', 'resume', unread],
  ['an archive that could not be read twice', 'backup create', { ...unread, attempt: 2 }],
  [
    'the same in a trial',
    '--replan',
    { ...unread, attempt: 2, origin: { by: { verb: 'backup', trial: {} } } },
  ],
  ['a wait in vain', 'status', { step: wait, failure: timeout }],
  ["a playbook's own wait", 'resume', { step: { ...wait, kind: 'step.waitFor' }, failure: timeout }],
  ['a wait within a restore', 'resume', { step: wait, failure: timeout, origin: restore }],
  ['an unlock in vain', 'status', { step: { kind: 'docker.unlock' }, failure: timeout }],
  ['a service that does not start', 'resume', { step: { kind: 'volume.start' } }],
  ['a service that does not start twice', 'status', { step: { kind: 'volume.start' }, attempt: 2 }],
  ['a step that cannot begin', 'resume', { failure: { why: 'diverged' } }],
  ['the same in a new plan', 'status', { failure: { why: 'diverged' }, origin: { winds: ['earlier'] } }],
  ['a step held back', 'resume', { run: held }],
  ['a step held back again', 'apply', { run: held, resumed: {} }],
  ['an edit whose plan could not be tried', 'apply', { resumed: edited }],
  ['an edit whose plan is refused', 'status', { resumed: { ...edited, isAccepted: false } }],
  ['an edit during a restore', '--replan', { resumed: edited, origin: restore }],
  ['an edit with a step in doubt', 'resume', { resumed: edited, run: { outcome: 'in-doubt' } }],
  ['an edit during a rollback', 'resume', { resumed: edited, step: { id: 'undo:a' } }],
  ['a rollback that fails twice', 'status', { step: { id: 'undo:a' }, attempt: 2 }],
])('after %s, the advice is %s', async (_, advice, { failure, attempt = 1, resumed, ...ending }) => {
  const step = { ...join('a', []), ...ending.step }
  const origin = { named: 'site.yml', playbook: '/site/site.yml', ...ending.origin }
  const started = { at: { id: 'run', folder: '/site/run', journal: '' }, plan: planOf(step), origin }
  const steps = new Map([
    [step.id, { state: 'failed', attempt, failure: { why: 'exit', op: 0, lastLines: [], ...failure } }],
  ])
  const tryNewPlan = () => Promise.resolve({ isAccepted: resumed?.isAccepted, newPlan: undefined })
  const suggest = createNextCommandSuggesterForFailedRun(
    started as unknown as StoredRun,
    '/site',
    resumed && { isOutdated: false, ...resumed, tryNewPlan },
  )
  const next = await suggest({ outcome: 'failed', steps, ...ending.run } as unknown as Run)
  expect(next && formatCommand(next)).toEqual(
    advice === 'resume' ? undefined : expect.stringContaining(` ${advice}`),
  )
})

it('a repeated rollback leaves out what any attempt has finished, and nothing that was only begun', () => {
  const plan = planOf(...['a', 'b', 'c'].map(host => join(host, [])))
  const attempts = ['a', 'b'].map(host => {
    const events = [
      ...plan.steps.map(({ id }) => ({ kind: 'step-started', step: id, attempt: 1 })),
      { kind: 'step-done', step: `web.join@${host}`, how: 'changed' },
    ]
    return { at: { id: host }, plan, past: { events } } as unknown as StoredRun
  })
  expect(withoutStepsDoneBy(attempts, plan).steps).toMatchObject([{ host: 'c' }])
})
