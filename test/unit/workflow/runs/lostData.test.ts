import { expect, it } from 'vitest'
import { explainLostData, type ObservedPlaybook } from '../../../../src/workflow/runs/lostData.ts'
import type { StoredRun } from '../../../../src/workflow/runs/runFolder.ts'
import { captureIo } from '../../../e2e/cli/captureIo.ts'
import { join } from '../../../support/toy.ts'
import { planOf } from '../../run/scripted.ts'

const moved = [{ code: 'RB1057', path: ['storage'], severity: 'error' }]

it.each<
  [
    string,
    string | undefined,
    { verb?: string; step?: object; severity?: string; digest?: string; findings?: object[] },
  ]
>([
  ['a backup on one of its hosts', 'gone', {}],
  ['a backup on other hosts', undefined, { step: join('w2', []) }],
  ['a backup that accepts the loss', undefined, { severity: 'warning' }],
  ['a restore that has put its images back', 'gone', { verb: 'restore' }],
  [
    'a restore that has yet to fetch them',
    undefined,
    { verb: 'restore', step: { run: [{ await: [] }, { fetch: {} }] } },
  ],
  ['a restore that has yet to unpack them', undefined, { verb: 'restore', step: { risk: 'irreversible' } }],
  ['another irreversible run', 'gone', { verb: 'collect', step: { risk: 'irreversible' } }],
  ['a migration', undefined, { verb: 'migrate' }],
  ['a reset', undefined, { verb: 'reset' }],
  ['a run whose storage was edited', 'cannot tell', { digest: 'edited', findings: moved }],
  ['a run with another edit', 'gone', { digest: 'edited' }],
  ['a run that moves the storage itself', 'gone', { findings: moved }],
])('if the registry has lost its images, the objection to resuming %s is: %s', async (_, words, given) => {
  const { verb = 'backup', step, severity = 'error', digest = 'original', findings = [] } = given
  const plan = planOf(join('w1', []), { ...join('r2', []), ...step })
  const origin = { by: { verb }, inputs: { playbook: 'original' } }
  const run = { at: { id: 'run' }, plan, origin, past: { events: [] } } as unknown as StoredRun
  const playbook = { digest, topology: { registry: { hosts: ['r1', 'r2'] }, backup: {} } }
  const losses = [{ data: { is: 'lost', part: 'openRegistry' }, finding: { severity, message: 'gone' } }]
  const observed = { playbook, observation: { findings, losses } } as unknown as ObservedPlaybook
  expect(await explainLostData(run, captureIo('.').io, observed)).toEqual(
    words && expect.stringContaining(words),
  )
})
