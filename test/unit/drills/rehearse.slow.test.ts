import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { afterAll, describe, expect, it } from 'vitest'
import { getSimulatedDtr } from '../../../src/simulated/state/dtr.ts'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'
import { drillPlan } from '../../../src/cli/commands/drillPlan.ts'
import { drillRun } from '../../../src/cli/commands/drill.ts'
import { cacheByText } from '../../../src/plan/cached.ts'
import type { Drill, Phase } from '../../../src/plan/drill.ts'
import type { Event } from '../../../src/run/event.ts'
import { computeDrillMetrics, evaluateObjectives } from '../../../src/drills/engine/metrics.ts'
import { renderChaosToolkitJournal } from '../../../src/drills/report/chaosToolkit.ts'
import { renderDrillCsv, renderDrillJunit } from '../../../src/drills/report/formats.ts'
import { renderDrillHtml } from '../../../src/drills/report/html.ts'
import { renderDrillMarkdown } from '../../../src/drills/report/markdown.ts'
import type { DrillPlanReport } from '../../../src/drills/report/planText.ts'
import { buildDrillReport } from '../../../src/drills/report/report.ts'
import { drills, io, rehearse } from './onSimulator.ts'

const folder = mkdtempSync(join(tmpdir(), 'runbook-drill-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

const catalogue = readdirSync(drills).filter(name => name.endsWith('.yml'))
/** The tests that only read an undisturbed rehearsal share it. */
const rehearseOnce = cacheByText(file => rehearse(file))

describe('the catalogue of drills, rehearsed', () => {
  it('has the drills whose recipes there are', () => {
    expect(catalogue.length).toBeGreaterThanOrEqual(10)
  })

  it.each(catalogue)('%s comes to its end, meets its objectives, leaves no fault behind', async name => {
    const { of, events, outcome } = await rehearseOnce(name)
    const ended = events.at(-1)
    expect(ended?.kind === 'drill-ended' ? ended.detail : '').toBeUndefined()
    expect(outcome).toBe('done')
    for (const verdict of evaluateObjectives(computeDrillMetrics(events, of.drill), of.drill))
      expect(verdict.met, verdict.objective).toBe(true)
    const on = new Set(events.flatMap(one => (one.kind === 'fault' && one.state === 'on' ? [one.fault] : [])))
    for (const one of events) if (one.kind === 'fault' && one.state === 'undone') on.delete(one.fault)
    expect([...on]).toEqual([])
  })

  it('a host is given up before its managers miss it: it is removed all the same', async () => {
    const { events, outcome } = await rehearse('ucp-manager-loss.yml', undefined, drill => ({
      ...drill,
      phases: drill.phases.filter(phase => phase.kind !== 'declare'),
    }))
    expect(outcome).toBe('done')
    const at = (kind: string): number => Date.parse(events.find(one => one.kind === kind)?.at ?? '')
    expect(at('detected') - at('fault')).toBeLessThan(15_000)
    expect(events.filter(one => one.kind === 'step-done' && one.step.startsWith('ucp.strike@'))).toHaveLength(
      1,
    )
  })

  it('a loss shows late: whether a recipe fits is asked again until the hosts have missed what is lost', async () => {
    const { events } = await rehearse('dtr-node-loss.yml', undefined, drill => ({
      ...drill,
      phases: drill.phases
        .filter(phase => phase.kind !== 'declare')
        // Nobody gives the host up, so that its managers have to miss it first.
        .map(phase => (phase.kind === 'recover' ? { ...phase, hosts: [] } : phase)),
    }))
    const ended = events.find(one => one.kind === 'phase-ended' && one.phase === 'recover')
    // Then the recipe fits: the engine is started, and the replica comes back with it.
    expect(ended).toMatchObject({ outcome: 'done' })
  })

  it('the node of a manager that lost its data looks alive for a while: it is waited for, and no other machine', async () => {
    const { outcome, events } = await rehearse('ucp-manager-loss.yml', undefined, drill => ({
      ...drill,
      phases: drill.phases.flatMap((phase): readonly Phase[] => {
        if (phase.kind === 'recover') return [{ ...phase, hosts: [] }]
        if (phase.kind !== 'fault') return phase.kind === 'verify' ? [phase] : []
        return [{ ...phase, faults: phase.faults.map(one => ({ ...one, do: 'lose-data' as const })) }]
      }),
    }))
    expect([outcome, events.at(-1)]).toEqual(['done', expect.objectContaining({ kind: 'drill-ended' })])
  })

  it('the case of dockerpac/dr: 14 actions and 5 checkpoints, 320 minutes on paper, in the plan and in the run', async () => {
    let out = ''
    await drillPlan({ file: 'dc-loss.yml', json: false }, { ...io, out: text => void (out += text) })
    expect(out).toContain('14 actions, 5 checkpoints, 5h 20m planned')
    expect(out).toContain('== point of no return')
    expect(out.match(/== checkpoint: /g)).toHaveLength(5)
    expect(out).toMatch(
      /after +swarm managers +UCP's settings database \(etcd\) +DTR database\n +UCP's user database\n/,
    )
  })

  it('tells what is up when a phase has ended, and not some time before', async () => {
    let out = ''
    await drillPlan({ file: 'dtr-majority-loss.yml', json: true }, { ...io, out: text => void (out += text) })
    const { phases } = JSON.parse(out) as DrillPlanReport
    const after = Object.fromEntries(phases.map(({ kind, groups }) => [kind, groups['DTR database']?.up]))
    expect(after).toMatchObject({ fault: 0, recover: 1, failback: 3, verify: 3 })
  })
})

describe('what a rehearsal measures', () => {
  it('an outage of known length, to within one period of the canary', async () => {
    const { of, events } = await rehearseOnce('storage-loss.yml')
    const { services } = computeDrillMetrics(events, of.drill)
    const struck = events.find(one => one.kind === 'op-started')?.at ?? ''
    const back = events.findLast(one => one.kind === 'fault' && one.state === 'undone')?.at ?? ''
    const outageSeconds = (Date.parse(back) - Date.parse(struck)) / 1000
    expect(outageSeconds).toBeGreaterThan(300)
    for (const { service, rtoSeconds } of services) {
      const period = of.drill.canaries.everySeconds[service] ?? 0
      // A try that began just before gives up three seconds later; the next one begins at its time.
      expect(rtoSeconds, service).toBeGreaterThanOrEqual(outageSeconds - 1)
      expect(rtoSeconds, service).toBeLessThanOrEqual(outageSeconds + period + 4)
    }
  })

  it('lost writes, exactly: which, how many, how far back', async () => {
    const LOST = 4
    // People take five minutes before anything is broken, so that there is something to lose.
    const first = { id: 'on-call', title: 'Wait', kind: 'manual', prompt: '', expect: {} } as const
    const { of, events } = await rehearse(
      'storage-loss.yml',
      (event, simulation) => {
        // While the storage is away, the newest images that were written before are lost for good.
        if (event.kind !== 'phase-started' || event.phase !== 'storage') return
        const { tags } = getSimulatedDtr(simulation) ?? { tags: {} }
        const ours = Object.keys(tags).filter(tag => tag.includes('runbook-drill:'))
        for (const tag of ours.slice(-LOST)) Reflect.deleteProperty(tags, tag)
      },
      drill => ({ ...drill, phases: [first, ...drill.phases] }),
    )
    const figures = computeDrillMetrics(events, of.drill)
    const [images] = figures.losses
    const written = events.flatMap(one =>
      one.kind === 'canary' && one.service === 'push' && one.ok === true && one.at <= (figures.faultAt ?? '')
        ? [one]
        : [],
    )
    expect(written.length).toBeGreaterThan(LOST + 1)
    expect(images?.lost).toEqual(written.slice(-LOST).map(one => one.tag))
    const newest = written.at(-LOST - 1)?.at ?? ''
    expect(images?.rpoSeconds).toBe((Date.parse(figures.faultAt ?? '') - Date.parse(newest)) / 1000)
    expect(images?.unknown).toBe(0)
  })

  it('a restore: what was pushed after the metadata was archived is lost, all of it and nothing else', async () => {
    const { of, events } = await rehearseOnce('dtr-total-loss.yml')
    const figures = computeDrillMetrics(events, of.drill)
    const [images] = figures.losses
    const at = (kind: 'op-started' | 'op-ended'): string =>
      events.find(one => one.kind === kind && one.step.startsWith('backup.dtr@') && one.op === 1)?.at ?? ''
    const before = events.flatMap(one =>
      one.kind === 'canary' && one.service === 'push' && one.ok === true && one.at <= (figures.faultAt ?? '')
        ? [one]
        : [],
    )
    const lost = images?.lost ?? []
    expect(lost.length).toBeGreaterThan(1)
    expect(lost).toEqual(before.slice(-lost.length).map(one => one.tag))
    // The archive is of a moment within the command that makes it.
    const newestKept = before.at(-lost.length - 1)?.at ?? ''
    const oldestLost = before.at(-lost.length)?.at ?? ''
    expect(newestKept > '' && newestKept <= at('op-ended')).toBe(true)
    expect(oldestLost >= at('op-started')).toBe(true)
    expect(images?.unknown).toBe(0)
  })

  it('an answer that is missing is told before anything is done: exit 19', async () => {
    const args = { file: 'dc-loss.yml', yes: true, drillsDir: folder }
    await expect(drillRun(args, io)).rejects.toMatchObject({ exit: 'unanswered' })
    expect(readdirSync(folder)).toEqual([])
  })

  it('a rule that is broken for long enough ends it: the faults are undone and nothing else is done', async () => {
    const { events, outcome } = await rehearse('storage-loss.yml', undefined, drill => ({
      ...drill,
      abortWhen: [{ canary: 'pull', forSeconds: 60 }],
    }))
    expect(outcome).toBe('aborted')
    const at = (kind: string): number => Date.parse(events.find(one => one.kind === kind)?.at ?? '')
    expect(at('aborted') - at('op-started')).toBeGreaterThan(60_000)
    expect(at('aborted') - at('op-started')).toBeLessThan(90_000)
    expect(events.filter(one => one.kind === 'fault' && one.state === 'undone')).toHaveLength(3)
    expect(events.some(one => one.kind === 'phase-started' && one.phase === 'recover')).toBe(false)
  })
})

describe('the report of a drill', () => {
  const schema = (name: string) =>
    new Ajv2020({ strict: false }).compile(
      JSON.parse(readFileSync(join(findPackageRoot(), 'schemas', `${name}.schema.json`), 'utf8')) as object,
    )

  it('fits its schema, as do its events, and has a form for everybody', async () => {
    const { of, events } = await rehearseOnce('ucp-manager-loss.yml')
    const fits = schema('events')
    for (const event of events) expect(fits(event), JSON.stringify([event, fits.errors])).toBe(true)
    const title = 'Loss <script>alert(1)</script> & "more"'
    const drill = { ...of.drill, title }
    const digest = 'a'.repeat(64)
    const { hosts } = of.playbook.topology
    const report = buildDrillReport(
      { id: 'x', tool: '0', drill, identity: of.identity, hosts, journal: digest },
      events,
    )
    const whole = schema('drill-report')
    expect(whole(JSON.parse(JSON.stringify(report))), JSON.stringify(whole.errors)).toBe(true)
    expect(report).toMatchObject({ passed: true, outcome: 'done', findings: [] })
    const html = renderDrillHtml(report, events)
    expect(html).not.toMatch(/<script|https?:\/\/(?!www\.w3\.org\/2000\/svg)|<link|<img|url\(/)
    expect(html.match(/<svg /g)).toHaveLength(8) // Four charts, each wide and narrow.
    expect(html).toContain('this report is supporting evidence')
    expect(html.toLowerCase()).not.toContain('compliant')
    expect(renderDrillMarkdown(report)).toContain(
      '# Rehearsal: Loss &lt;script&gt;alert(1)&lt;/script&gt; &amp; "more"',
    )
    expect(renderDrillJunit(report)).toMatch(/tests="11" failures="0" skipped="0"/)
    expect(renderDrillCsv(report).trim().split('\n')).toHaveLength(2)
    const withVolumes = { ...report, figures: { ...report.figures, dataRpoSeconds: 75 } }
    expect(renderDrillCsv(withVolumes)).toMatch(/,rpo_data_s,simulated,setting,detected_by\n.*,75,true,/)
    expect(renderDrillCsv({ ...report, by: '=cmd()' })).toContain("'=cmd()")
  })

  it('is a journal of Chaos Toolkit too, also where it was cut short', async () => {
    // Transcribed from its reference of journals and experiments; a journal that its own tutorial prints fits it.
    const journal = new Ajv2020({ strict: false }).compile(
      JSON.parse(
        readFileSync(
          join(findPackageRoot(), 'test/support/fixtures', 'chaostoolkit', 'journal.schema.json'),
          'utf8',
        ),
      ) as object,
    )
    const { of, events } = await rehearseOnce('storage-loss.yml')
    const { hosts } = of.playbook.topology
    const source = {
      id: 'x',
      tool: '0',
      drill: of.drill,
      identity: of.identity,
      hosts,
      journal: 'a'.repeat(64),
    }
    const struck = events.findIndex(one => one.kind === 'detected')
    for (const [some, status, met, undone] of [
      [events, 'completed', true, 3],
      [events.slice(0, struck), 'interrupted', false, 0],
      [events.slice(0, 1), 'interrupted', undefined, 0],
    ] as const) {
      const made = JSON.parse(renderChaosToolkitJournal(buildDrillReport(source, some), some)) as {
        readonly rollbacks: readonly unknown[]
      }
      expect(journal(made), JSON.stringify(journal.errors)).toBe(true)
      expect(made).toMatchObject({
        status,
        steady_states:
          met === undefined ? {} : { before: { steady_state_met: true }, after: { steady_state_met: met } },
      })
      expect(made.rollbacks).toHaveLength(undone)
      expect(journal({ ...made, status: 'done' })).toBe(false)
    }
  })

  it('tells a fault that nobody is known to have undone, and phases that were not reached', async () => {
    const { of, events } = await rehearseOnce('dtr-replica-loss.yml')
    const cut = events.slice(
      0,
      events.findIndex(one => one.kind === 'phase-started' && one.phase === 'recover'),
    )
    const { hosts } = of.playbook.topology
    const source = {
      id: 'x',
      tool: '0',
      drill: of.drill,
      identity: of.identity,
      hosts,
      journal: 'a'.repeat(64),
    }
    const report = buildDrillReport({ ...source, drill: { ...of.drill, mode: 'live' } }, cut)
    expect(report).toMatchObject({ outcome: 'not ended', passed: false })
    expect(report.findings.join('\n')).toMatch(/may still be active/)
    // A rehearsal's faults end with its simulated hosts.
    expect(buildDrillReport(source, cut).findings.join('\n')).not.toMatch(/may still be active/)
    expect(report.findings.join('\n')).toMatch(/phase recover: not executed/)
  })

  it('tells that its controller was killed or stopped, when, and who went on with it', async () => {
    const { of, events } = await rehearseOnce('dtr-replica-loss.yml')
    const { hosts } = of.playbook.topology
    const source = { id: 'x', tool: '0', drill: of.drill, identity: of.identity, hosts, journal: '' }
    const cut = events.findIndex(one => one.kind === 'phase-started' && one.phase === 'recover')
    const [begun] = events
    const last = events[cut - 1]
    if (begun?.kind !== 'drill-started' || last === undefined) throw new Error('it did not begin')
    const later = new Date(Date.parse(last.at) + 90_000).toISOString()
    const again: Event = { ...begun, at: later, by: 'bob', resumed: true }
    const stopped: Event = { at: last.at, kind: 'drill-ended', outcome: 'stopped' }
    const findings = (...between: readonly Event[]) =>
      buildDrillReport(source, [...events.slice(0, cut), ...between, ...events.slice(cut)]).findings
    expect(findings()).toEqual([])
    expect(findings(again)).toEqual([
      `its controller was killed or lost after ${last.at}; bob resumed it at ${later}, and nothing was measured for 1m 30s`,
    ])
    expect(findings(stopped, again)).toEqual([
      `it was stopped at ${last.at}; bob resumed it at ${later}, and nothing was measured for 1m 30s`,
    ])
  })
})

describe('a drill whose recovery is `repair`', () => {
  const withRepair = (drill: Drill): Drill => ({
    ...drill,
    phases: drill.phases.map(phase => ('recipe' in phase ? { ...phase, recipe: 'repair' } : phase)),
  })

  it.each([
    ['dtr-majority-loss.yml', ['dtr.repair', 'ucp.strike', 'dtr.join']],
    ['registry-total-loss.yml', ['restore.images']],
  ])('%s runs the stages that the hosts call for', async (name, kinds) => {
    const { events, outcome } = await rehearse(name, undefined, withRepair)
    expect(outcome, JSON.stringify(events.at(-1))).toBe('done')
    const done = events.flatMap(event =>
      event.kind === 'step-done' && event.how === 'changed' ? event.step : [],
    )
    expect(done.map(step => step.replace(/@.*/, ''))).toEqual(expect.arrayContaining(kinds))
  })
})
