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
