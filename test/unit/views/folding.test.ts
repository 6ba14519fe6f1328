import { describe, expect, it } from 'vitest'
import { forecastPlan } from '../../../src/plan/forecast.ts'
import type { Plan, Step } from '../../../src/plan/step.ts'
import { plainStyle } from '../../../src/views/layout.ts'
import type { PlacedFinding } from '../../../src/views/planReport.ts'
import { createShortLogView } from '../../../src/views/shortLog.ts'
import type { StatusReport } from '../../../src/views/status.ts'
import { renderStatusScreen } from '../../../src/views/statusScreen.ts'
import { renderPlanHeader, renderPlanText } from '../../../src/views/text.ts'
import { describePassedRestoreTrials } from '../../../src/workflow/backups/afterTrial.ts'
import { emptyStatus } from '../../support/statusReport.ts'
import { built, plan, report } from './sample.ts'

const numbers = (count: number): readonly number[] => Array.from({ length: count }, (_, i) => i + 1)

describe('many findings with one code', () => {
  const createFindings = (code: string, severity: 'error' | 'warning', count: number): PlacedFinding[] =>
    numbers(count).map(n => ({ finding: { code, severity, message: `${code} about s${n}`, path: [] } }))
  const findings = [
    ...createFindings('RB1', 'warning', 30),
    ...createFindings('RB2', 'warning', 4),
    ...createFindings('RB3', 'error', 6),
  ]
  const countShown = (text: string) =>
    ['RB1', 'RB2', 'RB3'].map(code => text.split(`${code} about`).length - 1)

  it('are counted after the first two, unless they are errors', () => {
    const many = report(built, { findings })
    for (const text of [renderPlanText(many, plainStyle, { folds: true }), renderPlanHeader(many)]) {
      expect(countShown(text)).toEqual([2, 4, 6])
      expect(text).toContain('warning[RB1] and 28 more with this code; --verbose lists them')
    }
    expect(countShown(renderPlanText(many))).toEqual([30, 4, 6])
  })
})

describe('many steps that do the same to different things', () => {
  const buildPlan = (count: number, more: Partial<Step> = {}): Plan => ({
    ...plan,
    quorums: [],
    steps: numbers(count).map((n): Step => {
      const host = `node-${1 + (n % 2)}`
      const own = {
        id: `copy:${n}`,
        title: `Copy volume v${n} on ${host}`,
        host,
        needs: [],
        goal: [],
        during: [],
      }
      return { ...(plan.steps[2] ?? expect.unreachable()), ...own, risk: 'none', ...more }
    }),
  })
  const listCopies = (shown: Plan, folds: boolean) => {
    const text = renderPlanText(
      report(built, { plan: shown, forecasts: forecastPlan(shown, built) }),
      plainStyle,
      { folds },
    )
    return text.match(/(?<=[+~] )Copy volume[^[\n]*\w/g)
  }

  it('share a line of the plan, unless they are few or cannot be undone', () => {
    expect(listCopies(buildPlan(50), true)).toEqual(['Copy volume v1, v2 and 48 more'])
    expect(listCopies(buildPlan(50), false)).toHaveLength(50)
    expect(listCopies(buildPlan(9), true)).toHaveLength(9)
    expect(listCopies(buildPlan(50, { risk: 'irreversible' }), true)).toHaveLength(50)
  })

  it('share a line with their notes, and one with other notes keeps its own', () => {
    const steps = buildPlan(50).steps.map((step, i) => ({
      ...step,
      title: `Deploy stack app${i + 1}: web`,
      notes: [i === 20 ? 'web: removed' : 'web: tasks restart'],
    }))
    const many = { ...buildPlan(0), steps }
    const shown = report(built, { plan: many, forecasts: forecastPlan(many, built) })
    expect(renderPlanText(shown, plainStyle, { folds: true }).match(/Deploy stack.*: web|web: .*/g)).toEqual([
      'Deploy stack app1, app2 and 47 more: web',
      'web: tasks restart',
      'Deploy stack app21: web',
      'web: removed',
    ])
  })

  it('share a line of the interruptions, except with --verbose', () => {
    const many = buildPlan(50, { risk: 'interrupts' })
    const shown = report(built, { plan: many, forecasts: forecastPlan(many, built) })
    expect(renderPlanHeader(shown).match(/interrupts: .*more/g)).toEqual([
      'interrupts: Copy volume v1, v2 and 48 more',
    ])
    expect(renderPlanText(shown).match(/interrupts: /g)).toHaveLength(50)
  })

  it('share a line of the log, and one that fails is named', () => {
    const [many, lines, at] = [buildPlan(50), [] as string[], '2026-01-01T00:00:00.000Z']
    const write = (text: string) => void lines.push(text.slice(9, -1))
    const view = createShortLogView(many, {
      write,
      subjects: new Map(),
      forecasts: [],
      endedEarlier: new Set(),
      fullLog: '',
    })
    for (const n of numbers(30)) view.show({ at, kind: 'step-done', step: `copy:${n}`, how: 'changed' })
    view.show({
      at,
      kind: 'step-failed',
      step: 'copy:31',
      failure: { why: 'fenced', host: 'node-2' } as never,
    })
    expect(lines).toEqual([
      '1-30  Copy volume v1, v2 and 28 more [node-1, node-2] 0s',
      '31    Copy volume v31 [node-2] FAILED after 0s',
    ])
  })
})

it('counts the parts that have passed a trial, and names those that are empty or have a warning', () => {
  const passed = { at: '', seconds: 1, count: '7 rows' }
  const results = new Map([
    ...numbers(50).map(n => [`volume v${n}`, passed] as const),
    ['volume empty', { ...passed, count: '0 rows' }],
    ['volume small', { ...passed, warning: 'the live one has more' }],
    ['volume broken', { ...passed, failure: 'cut off' }],
  ])
  expect(describePassedRestoreTrials(results).match(/^[^:;\n]+/gm)).toEqual([
    '50 parts of the backup were test-restored',
    'volume empty',
    'volume small',
  ])
})

describe('the data on the screen of status', () => {
  const show = (count: number, state: 'there' | 'lost', verbose = false): string => {
    const status: StatusReport = {
      ...emptyStatus,
      verdict: state === 'lost' ? 'data lost' : 'at risk',
      services: [{ name: 'shop', hasClients: true, state: 'down', detail: '', refused: 'use shop' }],
      data: numbers(count).map(n => ({ name: `volume shop_uploads${n}`, state, inBackup: 'no' })),
      backup: { is: 'fresh', set: 'good', ageSeconds: 60 },
    }
    const lines = renderStatusScreen(status, { command: 'runbook status', verbose })
    if (!verbose) expect(lines.filter(line => line.length > 80 || line.endsWith('...'))).toEqual([])
    return lines.join(' ').replaceAll(/ +/g, ' ')
  }

  it('takes a second line rather than being cut off', () => {
    expect(show(4, 'there')).toMatch(/present: .*uploads3, volume shop_uploads4 backup/)
  })

  it('is counted where it does not fit, and whole with --verbose', () => {
    expect(show(50, 'there')).toMatch(/present: .*uploads4 and 46 more backup does NOT cover .* and 4\d more/)
    expect(show(50, 'lost')).toContain('uploads3 and 47 more. Nobody can use shop.')
    expect(show(50, 'lost', true).match(/uploads50/g)).toHaveLength(3)
  })
})

it('shortens the row of a service with a long name, rather than cutting off what it can lose', () => {
  const members = { noun: 'member', up: 3, of: 3, spare: 2 }
  const name = 'registry.quayside.example:443'
  const services = [
    { name, state: 'served', detail: 'pulls and pushes work', hasClients: true, members },
  ] as const
  expect(renderStatusScreen({ ...emptyStatus, services }, { command: 'runbook status' })).toContain(
    `  ${name}  pulls and pushes work  3 of 3, 2 can fail`,
  )
})
