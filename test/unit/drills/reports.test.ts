import { writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { createDrillFolder, readSavedDrill } from '../../../src/drills/folder.ts'
import { loadValidDrill } from '../../../src/drills/load.ts'
import { listFaultsRemainingAfterAutoUndo } from '../../../src/drills/rehearseFailures.ts'
import { buildDrillReport } from '../../../src/drills/report/report.ts'
import { buildSavedDrillReport } from '../../../src/drills/reports.ts'
import { createSimulatedRuntime } from '../../../src/drills/runSegment.ts'
import { createBareSimulation } from '../../../src/os/bareHost.ts'
import type { Event } from '../../../src/run/event.ts'
import { io } from './onSimulator.ts'
import { createTempFolder } from '../../support/tempFolder.ts'
import { formatSeconds } from '../../../src/drills/report/phrases.ts'
import { renderTrendChart } from '../../../src/drills/report/trend.ts'

const folder = createTempFolder()
const { drill, identity, playbook } = await loadValidDrill('lb-loss.yml', io)

it('reports a drill that was killed after a resume as not ended, and its phase as stopped', () => {
  const at = '2026-01-01T00:00:00.000Z'
  const phase = drill.phases[0]?.id ?? ''
  const start = [
    { at, kind: 'drill-started', by: 'ann' },
    { at, kind: 'phase-started', phase },
  ]
  const failure = [
    { at, kind: 'phase-ended', phase, outcome: 'failed' },
    { at, kind: 'drill-ended', outcome: 'failed', detail: 'old' },
  ]
  const source = { id: 'x', tool: '0', drill, identity, hosts: {}, journal: '' }
  const report = buildDrillReport(source, [...start, ...failure, ...start] as Event[])
  expect([report.outcome, report.outcomeDetail, report.phases[0]?.outcome]).toEqual([
    'not ended',
    undefined,
    'stopped',
  ])
})

it('links a report to the previous run of the drill with the same name', () => {
  const ids = ['loss', 'lb-loss', 'loss-2', 'loss'].map((name, i) => {
    const record = { drill: { ...drill, name }, identity, file: '', playbook: '', hosts: {} }
    const { id, journal } = createDrillFolder(folder, record, i * 1000)
    writeFileSync(journal, '')
    return id
  })
  expect(buildSavedDrillReport(readSavedDrill(folder, ids[3])).previous).toBe(ids[0])
})

it('does not take a host that gives no answer after a rehearsal for free of faults', async () => {
  const simulation = createBareSimulation(playbook.topology)
  Object.assign(simulation.hosts['m1'] ?? {}, { up: false })
  expect(await listFaultsRemainingAfterAutoUndo(createSimulatedRuntime(playbook, simulation))).toEqual([
    'm1: unknown, since the host does not answer',
  ])
})

it('rounds a fraction of a second', () => {
  expect(formatSeconds(0.8719999999999963)).toBe('0.872 s')
})

it('charts each run against the objective, and gives a failed run no bar', () => {
  const runs = (
    [
      [30, 'done'],
      [120, 'done'],
      [10, 'failed'],
    ] as const
  ).map(([seconds, outcome]) => ({
    id: 'run',
    startedAt: '2026-03-04',
    outcome,
    objectives: [{ objective: 'RTO pull', targetSeconds: 60, seconds, met: null }],
  }))
  const bars = [...renderTrendChart(runs, 600).matchAll(/<rect class="(\w+)".*?height="(\d+)"/g)]
  expect(bars.map(([, tone, height]) => `${tone} ${height}`)).toEqual(['good 20', 'bad 80'])
  expect(renderTrendChart(runs.slice(0, 1), 600)).toBe('')
})
