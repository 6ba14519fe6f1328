import { expect, it } from 'vitest'
import { createDrillLogger } from '../../../src/drills/report/lines.ts'

it("logs a phase's title as one line of text", () => {
  let log = ''
  const title = 'a\u001B[31m\nforged'
  createDrillLogger(text => (log += text))({
    kind: 'phase-started',
    at: '2027-01-01T00:00:00Z',
    phase: 'p',
    title,
  })
  expect(log).toBe('00:00:00 == p: a\\x1b[31m\\nforged\n')
})

it.each([
  { results: [false, false, true, true], lines: ['fails: refused', 'works again'] },
  { results: [true, null, true, false, true, true], lines: ['works', 'fails: refused', 'works again'] },
])("logs each change of a service's status once: $results", ({ results, lines }) => {
  const logged: string[] = []
  const log = createDrillLogger(text => logged.push(text))
  const at = '2027-01-01T00:00:00Z'
  for (const [seq, ok] of results.entries())
    log({ kind: 'canary', at, service: 'pull', seq, startedAt: at, ok, detail: 'refused' })
  expect(logged).toEqual(lines.map(line => `00:00:00    pull ${line}\n`))
})

it('counts healthy members against the size before the drill, and does not call running members stopped', () => {
  const logged: string[] = []
  const log = createDrillLogger(text => logged.push(text.slice(9).trim()))
  for (const [up, members] of [
    [3, 3],
    [0, 3],
    [1, 3],
    [1, 1],
  ] as const)
    log({ kind: 'quorums', at: '2027-01-01T00:00:00Z', groups: { 'DTR database': { up, members } } })
  expect(logged).toEqual([
    'DTR database: 3 of 3 healthy',
    'DTR database: down, no member can serve',
    'DTR database: 1 healthy, should be 3',
  ])
})

it('logs steps by their titles, and faults by their hosts', () => {
  const logged: string[] = []
  const log = createDrillLogger(text => logged.push(text.slice(9).trim()))
  const at = '2027-01-01T00:00:00Z'
  const steps = [
    { step: 'drill.stop@d1', host: 'd1', title: 'Stop DTR on d1' },
    { step: 'restore.dtr@d1', host: 'd1', title: 'Restore replica d1a2' },
  ]
  log({ kind: 'planned', at, phase: 'p', plan: '', steps })
  for (const step of ['drill.stop@d1', 'restore.dtr@d1', 'drill.undo@d1:id'])
    log({ kind: 'step-done', at, step, how: 'changed' })
  log({ kind: 'fault', at, fault: 'id', host: 'd1', state: 'on', by: 'drill' })
  log({ kind: 'fault', at, fault: 'id', host: 'd1', state: 'undone', by: 'timer' })
  expect(logged).toEqual([
    'done: Stop DTR on d1',
    'done: Restore replica d1a2 [d1]',
    'the fault on d1 is active',
    'the fault on d1 was undone by its timer',
  ])
})
