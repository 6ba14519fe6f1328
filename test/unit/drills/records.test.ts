import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { expect, it } from 'vitest'
import { readDrill } from '../../../src/drills/file/read.ts'
import { resolveDrill } from '../../../src/drills/file/resolve.ts'
import { renderChaosToolkitJournal } from '../../../src/drills/report/chaosToolkit.ts'
import { renderDrillCsv, renderDrillJunit, renderDrillSummary } from '../../../src/drills/report/formats.ts'
import { renderDrillHtml } from '../../../src/drills/report/html.ts'
import { renderDrillMarkdown } from '../../../src/drills/report/markdown.ts'
import { buildDrillReport } from '../../../src/drills/report/report.ts'
import { buildInTotoStatement } from '../../../src/drills/statement.ts'
import { loadPlaybook } from '../../../src/playbook/read.ts'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'
import type { Event } from '../../../src/run/event.ts'
import { plainStyle } from '../../../src/views/layout.ts'

const keys = `analysis: Impact analysis 2026, scenario 4
suppliers: [Example Hosting Ltd, Example Storage Ltd]
shortcomings:
  - { what: Nobody knew where the backups are, owner: platform, due: 2026-06-30 }
`
const plain = `drill: 1
name: d
cluster: x.yml
phases: [{ recover: { recipe: apply } }]
`

function reportFrom(text: string, events: readonly Event[] = []) {
  const { topology } = loadPlaybook(join(findPackageRoot(), 'playbooks/dtr-ha.yml'))
  const { file, diagnostics } = readDrill(text, 'd.yml')
  expect(diagnostics).toEqual([])
  if (file === undefined || topology === undefined) throw new Error('not read')
  const { drill } = resolveDrill(file, topology, ['apply'])
  const identity = { file: 'a'.repeat(64), playbook: 'b'.repeat(64) }
  return buildDrillReport(
    { id: 'd-1', tool: '0', drill, identity, hosts: {}, journal: 'c'.repeat(64) },
    events,
  )
}

it('carries analysis, suppliers and shortcomings from the file of a drill into every report', () => {
  const report = reportFrom(plain + keys)
  const records = {
    analysis: 'Impact analysis 2026, scenario 4',
    suppliers: ['Example Hosting Ltd', 'Example Storage Ltd'],
    shortcomings: [{ what: 'Nobody knew where the backups are', owner: 'platform', due: '2026-06-30' }],
  }
  expect(report).toMatchObject(records)
  const schema = readFileSync(join(findPackageRoot(), 'schemas/drill-report.schema.json'), 'utf8')
  const validate = new Ajv2020({ strict: false }).compile(JSON.parse(schema) as object)
  expect(validate(report), JSON.stringify(validate.errors)).toBe(true)
  for (const text of [renderDrillMarkdown(report), renderDrillHtml(report, [])]) {
    expect(text).toContain('Impact analysis 2026, scenario 4')
    expect(text).toContain('Example Hosting Ltd, Example Storage Ltd')
    expect(text).toMatch(/Nobody knew where the backups are.*platform.*2026-06-30/)
  }
  expect(buildInTotoStatement(report, '')).toMatchObject({
    predicate: { configuration: [{ name: 'drill', annotations: records }, { name: 'playbook' }] },
  })
})

it('says nothing of them where the file does not', () => {
  const report = reportFrom(plain)
  expect(Object.keys(report)).not.toContain('shortcomings')
  expect(renderDrillMarkdown(report)).not.toContain('Shortcomings')
  expect(JSON.stringify(buildInTotoStatement(report, ''))).not.toMatch(/analysis|suppliers|shortcomings/)
})

it.each([
  ['mode: rehearse', 'monitor', true, 'rehearsal on simulated hosts', 'own polling'],
  ["mode: live\ntitle: '[sandbox] d'", 'monitor', true, 'sandbox, on simulated hosts', 'own polling'],
  ['mode: live', 'carol', false, 'on the cluster itself', 'carol'],
])(
  'says in every format what a drill ran on, and who detected: %j',
  (lines, by, simulated, setting, detector) => {
    const detected = { kind: 'detected', at: '2026-01-01T00:00:00Z', by, detail: '' } as Event
    const report = reportFrom(`${plain}${lines}\n`, [detected])
    const statement = buildInTotoStatement(report, '')
    for (const text of [
      JSON.stringify(report),
      JSON.stringify(statement),
      renderDrillSummary(report, plainStyle).replaceAll(/\s+/g, ' '),
      renderDrillMarkdown(report),
      renderDrillHtml(report, []),
      renderDrillJunit(report),
      renderDrillCsv(report),
      renderChaosToolkitJournal(report, []),
    ]) {
      expect(text).toContain(setting)
      expect(text).toContain(detector)
    }
    expect(statement).toMatchObject({ predicate: { configuration: [{ annotations: { simulated } }, {}] } })
  },
)

it('asks for owner and date of a shortcoming', () => {
  const codes = (one: string): readonly string[] =>
    readDrill(`${plain}shortcomings: [${one}]\n`, 'd.yml').diagnostics.map(({ code }) => code)
  expect(codes('{ what: x, owner: y, due: 2026-06-30 }')).toEqual([])
  expect(codes('{ what: x, due: 2026-06-30 }')).toHaveLength(1)
  expect(codes('{ what: x, owner: y, due: soon }')).toHaveLength(1)
})

it('gives the HTML report the headings of the Markdown report, without its empty tables', () => {
  const report = reportFrom(plain + keys)
  const listHeadings = (text: string, pattern: RegExp) =>
    [...text.matchAll(pattern)].map(([, title]) => title)
  const inMarkdown = listHeadings(renderDrillMarkdown(report), /^## (.*)$/gm)
  const inHtml = listHeadings(renderDrillHtml(report, []), /<h2>(.*?)<\/h2>/g)
  expect(inHtml.filter(title => inMarkdown.includes(title))).toEqual([
    'Findings',
    'Phases',
    'Shortcomings of earlier drills',
    'Provenance',
  ])
})
