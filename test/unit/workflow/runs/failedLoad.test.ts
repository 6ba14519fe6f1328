import { expect, it } from 'vitest'
import type { RunReport } from '../../../../src/views/summary.ts'
import type { StoredRun } from '../../../../src/workflow/runs/runFolder.ts'
import {
  adviseIfServiceLoadFailed,
  adviseIfVolumeRestoreFailed,
} from '../../../../src/workflow/runs/failedLoad.ts'

const script = (name: string, arg: string) => ({ exec: { argv: ['sh', '-c', '', name, arg] } })
const fill = (volume: string, service: string) => ({
  id: `restore:${volume}`,
  run: [script('runbook-volume-hold', service), script('runbook-volume-swap', volume)],
})

it.each([
  ['web', 1, /NAME --volume b --to new`.*now, run .*monday --volume c --to new`.*next: runbook resume 1$/],
  ['web', 2, /next: runbook restore .*monday --volume c --to new$/],
  ['db', 2, /NAME --volume b,c --to new`\. next: runbook backup list site.yml$/],
  ['db and web', 1, /NAME --volume b,c,d --to new`\. next: runbook resume 1$/],
])('advises on a volume of db that fails before one of %s, at attempt %i', (services, attempt, advice) => {
  const later = services.split(' and ').map((service, i) => fill('cd'.charAt(i), service))
  const plan = { steps: [fill('a', 'db'), fill('b', 'db'), ...later] }
  const origin = { named: 'site.yml', by: { verb: 'restore', set: 'monday', only: { to: 'new' } } }
  const steps = new Map<string, object>([
    ['restore:a', { state: 'done' }],
    ['restore:b', { state: 'failed', attempt, failure: { why: 'exit' } }],
  ])
  const report = { run: { steps }, next: 'runbook resume 1' } as unknown as RunReport
  expect(adviseIfVolumeRestoreFailed({ plan, origin } as unknown as StoredRun, report)?.join(' ')).toMatch(
    advice,
  )
})

it.each([
  [1, 'runbook resume 1'],
  [2, 'runbook backup list site.yml'],
])('advises another backup for a service whose load fails at attempt %i', (attempt, next) => {
  const plan = { steps: [{ id: 'service.load@db1:galera', kind: 'service.load', run: [] }] }
  const origin = { named: 'site.yml', by: { verb: 'restore', set: 'monday' } }
  const steps = new Map([['service.load@db1:galera', { state: 'failed', attempt, failure: { why: 'exit' } }]])
  const report = { run: { steps }, next: 'runbook resume 1' } as unknown as RunReport
  expect(adviseIfServiceLoadFailed({ plan, origin } as unknown as StoredRun, report)).toEqual([
    'If galera was closed to clients, it stays closed until a restore of it has finished.',
    expect.stringContaining('run `runbook restore site.yml --backup NAME --service galera`'),
    `next: ${next}`,
  ])
})
