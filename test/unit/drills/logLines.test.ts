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
