import { describe, expect, it } from 'vitest'
import { renderDrillSummary } from '../../../src/drills/report/formats.ts'
import { renderDrillHtml } from '../../../src/drills/report/html.ts'
import { renderDrillMarkdown } from '../../../src/drills/report/markdown.ts'
import { buildDrillReport } from '../../../src/drills/report/report.ts'
import type { Event } from '../../../src/run/event.ts'
import { plainStyle } from '../../../src/views/layout.ts'
import { rehearse } from './onSimulator.ts'

const { of, events } = await rehearse('dtr-majority-loss.yml')

function render(journal: readonly Event[]) {
  const source = { id: 'x', tool: '0', drill: of.drill, identity: of.identity, hosts: {}, journal: '' }
  const report = buildDrillReport(source, journal)
  return {
    report,
    html: renderDrillHtml(report, journal),
    md: renderDrillMarkdown(report),
    text: renderDrillSummary(report, plainStyle),
  }
}

const listMatches = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, match]) => match)
const indexOfPhase = (id: string) =>
  events.findIndex(event => event.kind === 'phase-started' && event.phase === id)
const stopBefore = (index: number): readonly Event[] => [
  ...events.slice(0, index),
  { kind: 'drill-ended', outcome: 'stopped', at: events[index]?.at } as Event,
]

describe('the report of a completed drill', () => {
  const { html, md, text } = render(events)

  it('begins with the result, the fault and what clients saw', () => {
    expect(html).toMatch(/every objective met<\/p>.*?<\/header>\s*<main><section><h2>What clients saw/s)
    expect(md).toMatch(
      /every objective met\*\*\n\nFault: Stop Docker Engine on d2; .*\n\n.*\n\n## What clients saw/,
    )
    expect(text).toMatch(/every objective met[^]*\nWhat clients saw\n +pull +\d+ of \d+ requests failed/)
    expect(text.indexOf('What clients saw')).toBeLessThan(text.indexOf('Objectives'))
  })

  it('names the events in words, in the order of time', () => {
    const timeline = /## Timeline\n\n([^#]*)/.exec(md)?.[1] ?? ''
    expect(listMatches(timeline, /^\| [\d:]+ \| .* \| (.*) \|$/gm).slice(0, 4)).toEqual([
      'fault injected',
      'fault detected',
      'first failed request',
      'recovery approved',
    ])
    expect(html).toContain('>all services back<')
    for (const page of [html, md]) expect(page).not.toMatch(/\bT[0-7]\b|:\d\d\.\d{3}Z/)
  })

  it('has round ticks on its time axis', () => {
    const [chart = ''] = listMatches(html, /<div class="wide">(.*?)<\/div>/gs)
    expect(listMatches(chart, /class="small tick"[^>]*>(.*?)</g).slice(0, 3)).toEqual(['0', '2 min', '4 min'])
  })

  it('gives each measurement once', () => {
    for (const page of [html, md, text]) expect(page.match(/RTO pull/g)).toHaveLength(1)
  })
})

it.each(['html', 'md', 'text'] as const)(
  'says in %s that a drill broke nothing if it was stopped before its fault',
  format => {
    const page = render(stopBefore(indexOfPhase('fault')))[format]
    expect(page).toContain('nothing was broken')
    expect(page).not.toMatch(/not known|>unknown|could not be measured/)
  },
)

it('does not say so once a fault may have been injected', () => {
  const firstCommand = events.findIndex(({ kind }) => kind === 'op-started')
  expect(render(stopBefore(firstCommand + 1)).text).not.toContain('nothing was broken')
  const killedWhileInjecting = events.slice(0, indexOfPhase('fault') + 1)
  expect(render(killedWhileInjecting).text).not.toContain('nothing was broken')
})
