import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { drillRun } from '../../../src/cli/commands/drill.ts'
import { getAnswer } from '../../../src/drills/answers.ts'
import { checkDrill, loadValidDrill } from '../../../src/drills/load.ts'
import { buildDrillPlanReport, renderDrillPlan } from '../../../src/drills/report/planText.ts'
import { buildDrillReport } from '../../../src/drills/report/report.ts'
import { plainStyle } from '../../../src/views/layout.ts'
import { captureIo } from '../../e2e/cli/captureIo.ts'
import { drills, io, rehearse } from './onSimulator.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

const folder = createTempFolder()

const stopManager = `
  - fault: { faults: [{ do: stop-engine, on: { host: m3 } }] }
  - detect: { by: monitor }
  - verify: { soak: 1m, groups: majority }
  - recover: { recipe: undo }`

function writeDrill(head: string, phases = stopManager): string {
  const path = join(folder, 'own.yml')
  const cluster = join(drills, '../dtr-ha.yml')
  writeFileSync(path, `drill: 1\nname: own\ncluster: ${cluster}\n${head}\nphases:${phases}\n`)
  return path
}

const guardQuorum = (name: string) => `guards: { abortWhen: [{ quorum: ${name}, below: 3, for: 5s }] }`

describe('the names in a drill', () => {
  it.each([
    ['Managers', 'swarm raft'],
    ['Swarm-Raft', 'swarm raft'],
    ['etcd', 'UCP etcd'],
    ['auth', 'UCP auth store'],
    ['dtr', 'DTR database'],
    ['RethinkDB', 'DTR database'],
  ])('take %s for %s', async (written, quorum) => {
    const file = writeDrill(guardQuorum(written))
    expect(await checkDrill(file)).toEqual([])
    expect((await loadValidDrill(file, io)).drill.abortWhen).toMatchObject([{ quorum }])
  })

  it('let a guard on swarm fire', async () => {
    const { events } = await rehearse(writeDrill(guardQuorum('swarm')))
    expect(events.at(-1)).toMatchObject({
      outcome: 'aborted',
      detail: 'swarm managers: fewer than 3 are healthy for 5 s',
    })
  })

  it.each([
    [guardQuorum('swram'), 'swarm raft, UCP etcd, UCP auth store, DTR database'],
    [guardQuorum('ucp'), 'UCP etcd, UCP auth store'],
    [guardQuorum('"-"'), 'swarm raft'],
    ['guards: { abortWhen: [{ canary: metadata }] }', 'canaries.metadata'],
    ['objectives: { rto: { metadata: 1m } }', 'canaries.metadata'],
    ['objectives: { rpo: { metadata: 1m } }', 'canaries.metadata'],
  ])('give a warning for %s, and the drill still opens', async (head, help) => {
    const file = writeDrill(head)
    expect(await checkDrill(file)).toMatchObject([
      { severity: 'warning', line: 4, help: expect.stringContaining(help) as string },
    ])
    let printed = ''
    await loadValidDrill(file, { ...io, err: text => void (printed += text) })
    expect(printed).toContain(help)
  })
})

it('notices the second fault by its own effects, and says that the figures span both', async () => {
  const cutStorage = `
  - fault: { faults: [{ do: cut-storage, on: { role: dtr } }] }
  - detect: { by: monitor }
  - recover: { recipe: undo }
  - verify: {}`
  const { of, events } = await rehearse(writeDrill('', cutStorage + stopManager))
  expect(events.flatMap(event => (event.kind === 'detected' ? event.detail : []))).toEqual([
    expect.stringMatching(/^pu\w+ fails/),
    expect.stringMatching(/2 healthy, should be 3$/),
  ])
  const source = { id: 'x', tool: '0', drill: of.drill, identity: of.identity, hosts: {}, journal: '' }
  expect(buildDrillReport(source, events).findings).toEqual([expect.stringContaining('has 2 fault phases')])
  const plan = renderDrillPlan(buildDrillPlanReport(of.drill, events, new Map()), plainStyle)
  expect(plan).toContain('has 2 fault phases')
  const timedOut = events.map(event =>
    event.kind === 'fault' && event.state === 'undone' && event.host === 'm3'
      ? { ...event, by: 'timer' as const, at: new Date(Date.parse(event.at) - 1000).toISOString() }
      : event,
  )
  expect(buildDrillReport(source, timedOut).faults.at(-1)).toMatchObject({ host: 'm3', early: true })
})

it('asks one question at a time, and proposes the person whose role it is', async () => {
  const phases = `${stopManager}
  - detect: { by: human, prompt: Who got paged? }
  - declare: {}
  - declare: { approve: [operator] }
  - manual: { prompt: Look, assignee: quinn }`
  const { drill } = await loadValidDrill(writeDrill('roles: { lead: sam, operator: kim }', phases), io)
  const asked: string[] = []
  const question = (text: string) => (asked.push(text), Promise.resolve(''))
  const names = []
  for (const phase of drill.phases.slice(-4))
    names.push((await getAnswer(phase, drill, new Map(), { ...io, interactive: true, question })).by)
  expect(names).toEqual(['kim', 'sam', 'kim', 'quinn'])
  expect(asked[0]).toMatch(/Who got paged\?\nanswer: $/)
})

it('ends with durations as in the table, what each measures, and one path', async () => {
  let printed = ''
  const print = (text: string) => void (printed += text)
  const file = writeDrill('objectives: { rto: { redundancy: 1m } }')
  await drillRun(
    { file, yes: false, drillsDir: 'drills' },
    { ...captureIo(folder).io, out: print, err: print },
  )
  expect(printed).toMatch(/RTO redundancy was \dm \d\ds; the target was 1m 00s/)
  expect(printed).toMatch(/detection .* from the fault until it was noticed/)
  expect(printed).toMatch(/\nreport: drills\/[^/]+\/report\.html\n[^/]*$/)
})

it('counts a manager that is cut off from the others as down', async () => {
  const cutOff = stopManager.replace(
    'stop-engine, on: { host: m3 }',
    'partition, on: { host: m3 }, from: { hosts: [m1, m2] }',
  )
  const { events } = await rehearse(writeDrill(guardQuorum('swarm'), cutOff))
  expect(events.at(-1)).toMatchObject({
    outcome: 'aborted',
    detail: 'swarm managers: fewer than 3 are healthy for 5 s',
  })
})

it('waits for slow test clients before the fault', async () => {
  const file = writeDrill('canaries: { pull: 90s, push: 120s }', '\n  - verify: {}')
  expect((await rehearse(file)).events.at(-1)).toMatchObject({ outcome: 'done' })
})

it.each([
  [0, { outcome: 'done' }],
  [12, { outcome: 'failed', detail: "'failed' should be 0, and ann answered 12" }],
])('judges a manual phase in which %i tests have failed', async (failed, ending) => {
  const file = writeDrill('', '\n  - manual: { prompt: Test, expect: { passed: integer, failed: 0 } }')
  const answers = new Map([['manual', { by: 'ann', answer: { passed: 3, failed } }]])
  expect((await rehearse(file, undefined, undefined, { answers })).events.at(-1)).toMatchObject(ending)
})
