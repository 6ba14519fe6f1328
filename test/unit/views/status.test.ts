import { describe, expect, it } from 'vitest'
import type { ProductHealth } from '../../../src/compile/product.ts'
import type { ServiceReport } from '../../../src/compile/endpoint.ts'
import { getMachineState, renderStatusJson, type StatusReport } from '../../../src/views/status.ts'
import { renderStatusLine } from '../../../src/views/statusMonitoring.ts'
import { countScreenLines, emptyStatus, showStatus } from '../../support/statusReport.ts'

const ghost: ProductHealth = {
  product: 'group',
  state: 'degraded',
  verdict: ['ghost', 'even'],
  versions: ['3.1', '3.2'],
  wanted: '3.2',
  allows: ['start', 'remove-failed', 'destroy', 'backup'],
}

const group: ServiceReport = {
  ...{ name: 'group', hasClients: true, state: 'served', detail: 'answers' },
  members: { noun: 'node', up: 2, of: 3, spare: 0 },
}

const atRisk: StatusReport = {
  ...emptyStatus,
  verdict: 'at risk',
  state: 'degraded',
  services: [group],
  data: [{ name: 'orders', state: 'there', inBackup: 'no' }],
  backup: { is: 'fresh', set: 'good', ageSeconds: 25_000 },
  causes: [{ problem: 'no answer', hosts: ['node-2'], address: '192.0.2.2', seconds: 200 }],
  advice: [{ say: 'apply the playbook', next: ['runbook plan site.yml'] }],
  next: ['runbook plan site.yml'],
  health: [ghost],
  drift: [
    { step: 'group.join@node-2', title: 'Join node-2', will: 'run' },
    {
      step: 'group.whole@node-1',
      title: 'Wait until the group is whole again and everybody has a vote',
      will: 'depend',
    },
  ],
  findings: [
    { code: 'RB0999', severity: 'warning', message: 'node-2 is not what it was', help: 'look at it' },
  ],
  rows: [
    { item: 'group', state: 'ok', detail: '3.2, leader node-1' },
    { item: 'node', host: 'node-1', state: 'ok', detail: 'ready' },
    {
      item: 'node',
      host: 'node-2',
      state: 'degraded',
      detail: 'down since a while, and a long story about why that is which does not fit',
    },
    { item: 'gate', host: 'gate', state: 'absent', detail: 'not configured' },
  ],
  quorums: { group: { up: 2, members: 3, spare: 0 } },
}

describe('the screen of status', () => {
  it('has its tables only with --verbose, as the golden file has them', async () => {
    const report = { ...atRisk, unreachable: { 'node-3': 'no answer within 10 s' } }
    const text = showStatus(report, { verbose: true })
    for (const line of text.split('\n')) expect(line.length).toBeLessThanOrEqual(80)
    await expect(text).toMatchFileSnapshot('../../support/golden/status.txt')
    expect(showStatus(report)).not.toContain('PRODUCT')
  })

  const many = <T>(make: (i: number) => T): T[] => Array.from({ length: 40 }, (_, i) => make(i))
  const crowded: StatusReport = {
    ...atRisk,
    services: many(i => ({ ...group, name: `stack number-${i}` })),
    data: many(i => ({ name: `volume number-${i}`, state: 'unknown', inBackup: 'no' })),
    freeze: { by: 'ann', since: atRisk.at, reason: 'a long story '.repeat(30) },
    run: { id: 'r1', interrupted: true, by: 'bob@pc', since: atRisk.at, state: 'resumable', advice: '' },
  }

  it('keeps to 15 lines when all is well, and shows a freeze', () => {
    const { run: _, ...withoutRun } = crowded
    const text = showStatus({ ...withoutRun, verdict: 'ok', causes: [] })
    expect(countScreenLines(text)).toBeLessThanOrEqual(15)
    expect(text).toMatch(/^site: ok\n\nFrozen by ann since 2026-01-01 00:00 UTC/)
  })

  it('keeps to 20 lines in an incident, with the service that is down and the advice whole', () => {
    const command = `runbook recover dc-loss site.yml --without ${many(i => `h${i}`).join(',')}`
    const text = showStatus(
      {
        ...crowded,
        verdict: 'down',
        services: [...crowded.services, { ...group, name: 'last', state: 'down', refused: 'order' }],
        causes: many(i => ({ problem: `problem ${i} ${'and so on '.repeat(i)}`, hosts: [] })),
        advice: [
          { say: 'bring them back '.repeat(8), next: [] },
          { say: `${'give them up '.repeat(12)}at last`, next: [command], givesUp: ['h1'] },
        ],
      },
      { mayWatch: true },
    )
    expect(countScreenLines(text)).toBeLessThanOrEqual(20)
    expect(text).toMatch(/^site: DOWN\. Nobody can order\.[^]*Run r1 .* is unfinished[^]*\n {2}last /)
    expect(text).toContain(`last.\nnext: ${command}\n`)
  })

  it('says once that a host could not be asked', () => {
    const rows = [...atRisk.rows, { item: 'node', host: 'node-3', state: 'unknown' as const, detail: '' }]
    const text = showStatus({ ...atRisk, rows, unreachable: { 'node-3': 'no answer' } }, { verbose: true })
    expect(text.match(/node-3/g)).toHaveLength(1)
  })
})

it.each([
  ['degraded', atRisk],
  ['lost', { ...atRisk, health: [{ ...ghost, state: 'lost' as const }], unreachable: { x: 'gone' } }],
  ['unknown', { ...atRisk, unreachable: { x: 'gone' } }],
  ['unknown', { ...atRisk, rows: [{ item: 'a', state: 'unknown' as const, detail: '' }] }],
  [
    'absent',
    { ...atRisk, rows: [{ item: 'a', state: 'absent' as const, detail: '' }], health: [], quorums: {} },
  ],
  [
    'ok',
    {
      ...atRisk,
      health: [],
      rows: atRisk.rows.slice(0, 2),
      quorums: { group: { up: 3, members: 3, spare: 1 } },
    },
  ],
  ['degraded', { ...atRisk, health: [], rows: atRisk.rows.slice(0, 2) }],
  ['degraded', { ...atRisk, rows: atRisk.rows.slice(0, 2), quorums: {} }],
])('the machines are %s', (state, report) => expect(getMachineState(report)).toBe(state))

it('status has one line where nothing may be drawn', () => {
  expect(renderStatusLine(atRisk)).toBe(
    '2026-01-01T00:00:00.000Z site: degraded; group ghost and even; group 2/3; 1 change needed to match the playbook; 1 step could not be checked; for clients: at risk',
  )
})

it('status says the same as JSON', () => {
  expect(JSON.parse(renderStatusJson(atRisk))).toMatchObject({
    format: 'runbook.status/1',
    state: 'degraded',
    verdict: 'at risk',
  })
})
