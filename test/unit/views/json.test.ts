import { describe, expect, it } from 'vitest'
import { digest } from '../../../src/plan/canonical.ts'
import { createJsonLinesView } from '../../../src/views/jsonlines.ts'
import { renderPlanJson } from '../../../src/views/json.ts'
import { bare, events, half, plan, report } from './sample.ts'

describe('planDocument', () => {
  it('is the same bytes for the same input', () => {
    expect(renderPlanJson(report(half))).toBe(renderPlanJson(report(new Map([...half].reverse()))))
  })
  it('gives the digest and counts of the plan as JSON', () => {
    const document: unknown = JSON.parse(renderPlanJson(report(bare)))
    expect(document).toMatchObject({
      format: 'runbook.preview/1',
      digest: digest(plan),
      counts: { run: 4, hold: 0, depend: 1 },
    })
  })
})

describe('jsonLines', () => {
  it('writes every event as one line and names the format once', () => {
    let text = ''
    const view = createJsonLinesView(
      more => (text += more),
      () => {},
    )
    events.forEach(event => view.show(event))
    const lines = text
      .trimEnd()
      .split('\n')
      .map(line => JSON.parse(line) as Record<string, unknown>)
    expect(lines.map(({ format, ...event }) => [format, event])).toEqual(
      events.map((event, i) => [i === 0 ? 'runbook.events/1' : undefined, event]),
    )
  })
})
