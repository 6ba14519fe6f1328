import { describe, expect, it } from 'vitest'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'
import { renderPlanMarkdown } from '../../../src/views/markdown.ts'
import { buildPicture, buildPlanPicture, type Picture } from '../../../src/views/picture.ts'
import { renderMermaid } from '../../../src/views/pictureMermaid.ts'
import { renderPictureSvg, WIDTHS } from '../../../src/views/pictureSvg.ts'
import { renderPrintableRunbook } from '../../../src/views/printableRunbook.ts'
import { getPlanReport } from '../../../src/workflow/plans/planFile.ts'
import { changes, planOf } from '../../e2e/changes/changes.ts'
import { captureIo } from '../../e2e/cli/captureIo.ts'
import { typed } from '../../e2e/cli/readLine.ts'
import { half, report } from './sample.ts'

const listMarks = ({ front, zones }: Picture): readonly string[] =>
  [front ?? [], zones]
    .flat()
    .flatMap(({ boxes }) => boxes.filter(({ tone }) => tone !== undefined))
    .map(({ name, details }) => `${name} ${details.at(-1)}`)

describe('the picture of a cluster', () => {
  it('marks who joins, who leaves and where changes run', async () => {
    const change = changes.find(({ name }) => name === 'replace-a-replica')
    if (change === undefined) throw new Error('the change is gone')
    const picture = buildPlanPicture(getPlanReport(await planOf(change)))
    expect(listMarks(picture)).toEqual([
      'lb1 runs 1 change',
      'd1 runs 1 change',
      'd4 joins DTR database',
      'm1 runs 2 changes',
      'd3 leaves DTR database',
    ])
    expect(picture.zones.map(({ title, isServed, usesStorage }) => [title, isServed, usesStorage])).toEqual([
      ['site a', true, true],
      ['site b', true, true],
      ['site c', true, false],
      ['other hosts', false, false],
    ])
  })

  it.each([
    ['', /\nflowchart TB\n[^]*registry.example.com[^]*lb2[^]*site c[^]*storage \(nfs\)[^]*z2-->s/],
    [' --format svg', /^<svg [^]*registry.example.com[^]*site c[^]*export\/registry/],
  ])('is printed by graph%s', async (flags, expected) => {
    const captured = captureIo(findPackageRoot())
    expect(await typed(`graph playbooks/registry-ha.yml${flags}`.split(' '), captured.io)).toBe(0)
    expect(captured.out).toMatch(expected)
  })

  it('stays small for 500 hosts', () => {
    const hosts = Array.from({ length: 500 }, (_, i) => ({ name: `w${i + 1}`, roles: ['worker'] }))
    const picture = buildPicture(hosts, undefined, new Map([['w500', { tone: 'lost', text: 'gone' }]]))
    expect(picture.zones[0]?.boxes.map(({ name }) => name)).toEqual(['w1 to w499', 'w500'])
  })

  it('keeps names as text, and within the width of a phone', () => {
    const picture = buildPicture([{ name: `"]<b>\`${'x'.repeat(90)}`, roles: [] }], undefined)
    expect(renderMermaid(picture)).toContain('["#34;#93;#60;b#62;#96;xx')
    expect(renderPictureSvg(picture, WIDTHS.narrow)).toMatch(/width="360"[^]*&lt;b&gt;`x{20,40}\.\.\.</)
  })
})

it('begins the comment of a refused plan with the reason, and does not suggest applying it', () => {
  const finding = { code: 'RB0804', severity: 'error', message: 'the reason', path: [] } as const
  const refused = { ...report(half), findings: [{ finding }] }
  const text = renderPlanMarkdown(refused, { playbook: 'site.yml', saved: 'plan.json' })
  expect(text.split('\n')[1]).toBe('- 🔴 error RB0804: the reason')
  expect(text).not.toContain('runbook apply')
})

it('keeps the names of steps as text in the runbook on paper', () => {
  const { plan, ...rest } = report(half)
  const steps = plan.steps.map(step => ({ ...step, title: 'Set <b>port</b> in *.conf and *.ini' }))
  const text = renderPrintableRunbook({ ...rest, plan: { ...plan, steps } }, new Map())
  expect(text).toContain('Set &lt;b&gt;port&lt;/b&gt; in \\*.conf and \\*.ini')
  expect(text).not.toContain('<b>')
})
