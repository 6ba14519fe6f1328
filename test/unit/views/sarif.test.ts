import { readFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'
import { Ajv, type ValidateFunction } from 'ajv'
import { beforeAll, describe, expect, it } from 'vitest'
import { products } from '../../../src/procedures/catalog/products.ts'
import type { Io } from '../../../src/adapters/terminal/io.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { getPlanReport, buildSavedPlan } from '../../../src/workflow/plans/planFile.ts'
import { compilePlanOffline } from '../../../src/workflow/observe/observation.ts'
import { renderPlanSarif } from '../../../src/views/sarif.ts'
import { bare, built, half, report } from './sample.ts'

const io = { cwd: process.cwd(), env: {}, err: () => undefined } as unknown as Io
let fits: ValidateFunction
beforeAll(() => {
  const { id, ...schema } = JSON.parse(
    gunzipSync(readFileSync('test/support/fixtures/sarif/sarif-2.1.0-rtm.5.json.gz'))
      .toString()
      .replace(/"\$schema": "[^"]*",/, ''),
  ) as { readonly id: string }
  const ajv = new Ajv({ strict: false, unicodeRegExp: false })
  ajv.addFormat('uri', text => URL.canParse(text))
  ajv.addFormat('uri-reference', text => URL.canParse(text, 'file:///x/'))
  ajv.addFormat('date-time', text => !Number.isNaN(Date.parse(text)))
  fits = ajv.compile({ ...schema, $id: id })
})

const faults = (text: string): unknown => (fits(JSON.parse(text)) ? [] : fits.errors)

describe('SARIF is what the schema of SARIF 2.1.0 allows', () => {
  it.each(['dtr-ha', 'dtr-5-s3', 'minimal', 'msr-2.9-mke-3', 'multi-site', 'steps'])(
    'for the playbook %s',
    async name => {
      const playbook = await loadValidPlaybook(`playbooks/${name}.yml`, io)
      const saved = buildSavedPlan(
        playbook,
        compilePlanOffline(playbook.topology, playbook.digest, products),
        'offline',
      )
      const origin = { playbook: saved.playbook, places: saved.places, tool: saved.tool }
      expect(faults(renderPlanSarif(getPlanReport(saved), origin))).toEqual([])
    },
  )

  it('with findings of every severity, odd paths and texts, and with nothing to say', () => {
    const findings = (['error', 'warning', 'note'] as const).map(severity => ({
      finding: {
        code: `RB000${severity.length}`,
        severity,
        message: 'ä "quoted" <b>\n',
        path: [],
        help: 'x',
      },
      place: 'a folder/sité #1.yml:3:2',
    }))
    const origin = { playbook: 'a folder/sité #1.yml', places: {}, tool: '1.0.0' }
    for (const facts of [bare, built, half])
      for (const some of [findings, []])
        expect(faults(renderPlanSarif(report(facts, { findings: some }), origin))).toEqual([])
  })

  it('with a fingerprint that GitHub reads, and that stays when lines move', () => {
    const prints = (places: { readonly [step: string]: string }): string[] =>
      (
        JSON.parse(renderPlanSarif(report(bare), { playbook: 'x.yml', places, tool: '1.0.0' })) as {
          runs: { results: { partialFingerprints: { primaryLocationLineHash: string } }[] }[]
        }
      ).runs.flatMap(run => run.results.map(one => one.partialFingerprints.primaryLocationLineHash))
    const first = prints({ 'node-1': 'x.yml:5:3' })
    expect(first.length).toBeGreaterThan(1)
    expect(new Set(first).size).toBe(first.length)
    for (const print of first) expect(print).toMatch(/^[0-9a-f]{16}:1$/)
    expect(prints({ 'node-1': 'x.yml:9:3' })).toEqual(first)
  })

  it('which refuses what it does not allow', () => {
    const text = renderPlanSarif(report(bare), { playbook: 'x.yml', places: {}, tool: '1.0.0' })
    expect(faults(text.replace('"level": "warning"', '"level": "fatal"'))).not.toEqual([])
    expect(faults(text.replace('"columnKind"', '"columns"'))).not.toEqual([])
  })
})
