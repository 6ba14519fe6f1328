import { expect, it } from 'vitest'
import { type StatusReport, renderStatusText } from '../../../../src/views/status.ts'
import { addUnfinishedRun } from '../../../../src/workflow/status/unfinishedRun.ts'

const report: StatusReport = {
  ...{ name: 'site', at: '', health: [], rows: [], quorums: {}, drift: [], findings: [], unreachable: {} },
  next: ['runbook apply site.yml'],
}

function heldBy(run: string, ageSeconds: number): StatusReport {
  const process = { table: 'elsewhere', pid: 1 }
  const record = JSON.stringify({ state: 'held', run, who: 'ann', from: 'desk', since: 'noon', process })
  const leases = new Map([['m1', { epoch: 1, nonce: '', ageSeconds, record }]])
  return addUnfinishedRun(report, { before: { atMs: 0, leases } }, 'site.yml', 'test/unit')
}

it('names a run that broke off, and advises only to resume it', () => {
  expect(renderStatusText(heldBy('workflow', 600))).toContain('Run workflow (ann@desk, noon) was interrupted')
  // The folder test/unit/workflow stands for a run that was begun on this machine.
  expect(heldBy('workflow', 600).next).toEqual(['runbook resume workflow'])
  expect(heldBy('begun-elsewhere', 600).next).toEqual(['runbook resume --from-host m1 site.yml'])
})

it('advises nothing while a run is at work', () => {
  expect(heldBy('workflow', 5)).toMatchObject({ run: { interrupted: false }, next: [] })
})
