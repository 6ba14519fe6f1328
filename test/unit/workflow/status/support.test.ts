import { describe, expect, it } from 'vitest'
import { downgradeAcceptedFindings } from '../../../../src/compile/accept.ts'
import type { ProductHealth } from '../../../../src/compile/product.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { reportSupportDates } from '../../../../src/workflow/status/support.ts'
import { playbook } from '../../../simulation/matrix/pairs.ts'

const topology = playbook(['d1', 'd2', 'd3'])
const runs = (product: string, ...versions: readonly string[]): ProductHealth => ({
  product,
  state: 'healthy',
  verdict: ['healthy'],
  versions,
  wanted: versions[0] ?? '',
})
const on = (day: string, health: ProductHealth, of: Topology = topology) =>
  reportSupportDates(of, [health], Date.parse(day))

describe('supportOf', () => {
  const msr = runs('DTR', '2.9.20')

  it.each([
    ['2026-09-01', '2.9 ends 2027-03-24', []],
    ['2026-12-20', '2.9 ends 2027-03-24: ends in 94 days', [['note', 'ends in 94 days, on 2027-03-24']]],
    ['2027-03-01', '2.9 ends 2027-03-24: ends in 23 days', [['warning', 'ends in 23 days']]],
    ['2030-03-24', '2.9 ends 2027-03-24: ENDED 1096 days ago', [['warning', 'ended on 2027-03-24']]],
  ])('speaks up in time: on %s', (day, detail, found) => {
    const { rows, findings } = on(day, msr)
    expect(rows).toEqual([
      {
        item: 'DTR support',
        state: 'ok',
        detail,
        endsAt: '2027-03-24T00:00:00Z',
        source: 'https://docs.mirantis.com/msr/2.9/release-notes/2-9-18/',
      },
    ])
    expect(findings.map(one => one.severity)).toEqual(found.map(([severity]) => severity))
    for (const [i, [, words = '']] of found.entries()) expect(findings[i]?.message).toContain(words)
  })

  it('names the later lines that do not end soon themselves, and who says so', () => {
    const [finding] = on('2026-12-20', runs('DTR', '2.7.6')).findings
    expect(finding?.help).toBe(
      'upgrade to 2.10: write the version into dtr.version, and `runbook plan FILE` shows the steps. The end-of-support date comes from https://docs.mirantis.com/docker-enterprise',
    )
  })

  it('says one thing for each line that runs', () => {
    const { rows, findings } = on('2026-12-20', runs('UCP', '3.0.4', '3.2.6', '3.2.8', '3.9.7'))
    expect(rows.map(row => row.detail.replace(/\d+ days/, 'x days'))).toEqual([
      '3.0: no date published; support for 3.1 ends 2020-11-06',
      '3.2 ends 2021-07-21: ENDED x days ago',
      '3.9: no date published',
    ])
    expect(findings.map(one => one.message)).toEqual([
      'support of UCP 3.0 ended on 2020-11-06 at the latest, like that of 3.1',
      'support of UCP 3.2 ended on 2021-07-21',
    ])
    expect(rows.filter(row => row.endsAt !== undefined)).toHaveLength(1)
  })

  it('takes the dates of the playbook, and a reason for staying', () => {
    const support = [{ product: 'dtr', line: '2.9', ends: '2029-01-01' }] as const
    expect(on('2026-12-20', msr, { ...topology, support })).toMatchObject({
      rows: [{ detail: '2.9 ends 2029-01-01', source: '`support` of the playbook' }],
      findings: [],
    })
    const accepts = [{ code: 'RB0818', reason: 'replaced in May' }]
    const accepting = { ...topology, accepts }
    expect(downgradeAcceptedFindings(accepting, on('2030-01-01', msr, accepting).findings)).toMatchObject([
      { severity: 'note', message: expect.stringContaining('replaced in May') as string },
    ])
  })

  it('does not take an engine without UCP for the vendor’s, unless the playbook gives a date', () => {
    const { ucp: _, ...alone } = topology
    const engine = runs('Docker Engine', '25.0.8')
    expect(on('2026-12-20', engine).rows).toHaveLength(1)
    expect(on('2026-12-20', engine, alone)).toEqual({ rows: [], findings: [] })
    const support = [{ product: 'docker', line: '25', ends: '2029-01-01' }] as const
    expect(on('2026-12-20', engine, { ...alone, support }).rows).toHaveLength(1)
  })
})
