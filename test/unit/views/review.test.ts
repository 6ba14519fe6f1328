import { execFileSync } from 'node:child_process'
import { describe, expect, it } from 'vitest'
import { comparePlans } from '../../../src/plan/difference.ts'
import { factKey } from '../../../src/plan/fact.ts'
import { forecastPlan } from '../../../src/plan/forecast.ts'
import { PENDING_MARKERS_FACT } from '../../../src/plan/markers.ts'
import type { Plan } from '../../../src/plan/step.ts'
import { renderPlanBash } from '../../../src/views/bash.ts'
import {
  renderPlanDiffJson,
  renderPlanDiffMarkdown,
  renderPlanDiffText,
} from '../../../src/views/difference.ts'
import { listFileChanges } from '../../../src/views/fileChange.ts'
import { showFileContent } from '../../../src/views/secretFile.ts'
import { renderChangeCountsForGitlab } from '../../../src/views/gitlab.ts'
import { renderPlanHtml } from '../../../src/views/html.ts'
import { renderPlanJunit } from '../../../src/views/junit.ts'
import { renderMarkdownWithinBudget, renderPlanMarkdown } from '../../../src/views/markdown.ts'
import { renderPrintableRunbook, type FactDefinitions } from '../../../src/views/printableRunbook.ts'
import { renderPlanSarif } from '../../../src/views/sarif.ts'
import { bare, built, half, plan, report } from './sample.ts'

const origin = { playbook: 'site.yml', places: { 'node-1': 'site.yml:5:3' }, tool: '1.0.0' }
const questions: FactDefinitions = new Map(
  ['package', 'group.node', 'gate.members'].map(name => [
    name,
    { about: name, probe: () => ({ argv: ['ask', name, "it's"] }) },
  ]),
)
const gate = plan.steps.at(-1)
if (gate === undefined) throw new Error('the sample has lost its steps')
const finding = {
  finding: { code: 'RB0001', severity: 'error' as const, message: 'a <b> | @all `x`', path: [] },
  place: 'site.yml:3:2',
}

describe('planMarkdown', () => {
  it.each(['commands', 'changes', 'titles'] as const)('shows %s as the golden file has it', async detail => {
    const text = renderPlanMarkdown(report(half, { findings: [finding] }), {
      detail,
      playbook: 'site.yml',
      saved: 'plan.json',
    })
    await expect(text).toMatchFileSnapshot(`../../support/golden/plan-half-${detail}.md`)
  })

  it('says in one line that nothing changes', () => {
    expect(renderPlanMarkdown(report(built), { playbook: 'site.yml' })).toMatch(
      /^### ⚪ runbook plan · site: no changes, all 5 steps are already done\n/,
    )
  })

  it('lets no name of a playbook mention anybody, open a tag or break a table', () => {
    const text = renderPlanMarkdown(report(half, { findings: [finding] }), {
      playbook: 'site.yml',
    })
    expect(text).toContain('a &lt;b&gt; \\| @&#8203;all \\`x\\`')
  })

  it('lets no path of a playbook become Markdown', () => {
    const run = [{ write: '/etc/x` @all **fine** `', content: 'a', mode: '0644' }]
    const many: Plan = { ...plan, steps: [{ ...gate, needs: [], run }] }
    const text = renderPlanMarkdown(report(bare, { plan: many, forecasts: forecastPlan(many, bare) }), {
      playbook: 'site.yml',
    })
    expect(text).toContain('/etc/x\\` @&#8203;all \\*\\*fine\\*\\* \\`')
  })

  it('says what changed since the last push', () => {
    const previous: Plan = { ...plan, steps: plan.steps.slice(1) }
    expect(renderPlanMarkdown(report(half), { playbook: 'site.yml', previous })).toContain(
      '+ `package.present@node-1` added',
    )
    expect(renderPlanMarkdown(report(half), { playbook: 'site.yml', previous: plan })).toContain(
      'the same plan',
    )
  })

  it.each([3, 50, 500])('fits under every limit with %i hosts and cuts nothing', hosts => {
    const steps = Array.from({ length: hosts }, (_, i) => ({
      ...gate,
      id: `gate.config@gate-${i}`,
      risk: 'interrupts' as const,
      run: [{ write: '/etc/gate.conf', content: 'line\n'.repeat(200), mode: '0644' }],
    }))
    const many: Plan = { ...plan, steps: [...plan.steps, ...steps] }
    const one = report(bare, { plan: many, forecasts: forecastPlan(many, bare) })
    for (const budget of [60_000, 900_000, 30_000, 140_000]) {
      const text = renderMarkdownWithinBudget(one, { playbook: 'site.yml', detail: 'commands' }, budget)
      expect(text.length).toBeLessThanOrEqual(budget)
      expect(text.match(/<details>/g)?.length ?? 0).toBe(text.match(/<\/details>/g)?.length ?? 0)
      for (const diff of text.match(/```diff\n[^]*?\n```/g) ?? [])
        expect(diff.match(/\+line/g)?.length ?? 1).toBeOneOf([1, 200])
    }
  })
})

describe('fileChanges', () => {
  it('is a unified diff against what is there', () => {
    const [change] = listFileChanges(gate, new Map([['gate:/etc/gate.conf', 'old\n']]))
    expect(change).toMatchObject({ added: 1, removed: 1 })
    expect(change?.diff).toContain('-old\n+members')
  })

  it('hides what looks like a secret, on both sides, and never what a reference stands for', () => {
    const step = {
      ...gate,
      run: [
        {
          write: '/etc/x',
          mode: '0644',
          content: { join: ['password = hunter3\nuser = me\nkey: ', { secret: 'env:K' }, '\n'] },
        },
      ],
    }
    const [change] = listFileChanges(
      step,
      new Map([['gate:/etc/x', 'password = hunter2\nhttp://u:pw9@h/\n']]),
    )
    expect(change?.diff).not.toMatch(/hunter|pw9/)
    expect(change?.diff).toContain('‹secret env:K›')
  })

  it('names each secret of a text that is encoded as a whole', () => {
    const encoded = { join: [{ secret: 'env:USER' }, ':', { secret: 'env:K' }] }
    expect(showFileContent({ encoded, as: 'base64' })).toBe('‹secret env:USER + ":" + env:K | base64›')
  })

  it('says when the current content could not be read', () => {
    expect(listFileChanges(gate, new Map())[0]?.note).toMatch(/not read/)
    expect(listFileChanges(gate, new Map([['gate:/etc/gate.conf', null]]))[0]?.note).toBeUndefined()
  })
})

describe('reports for machines', () => {
  it('GitLab counts creations, updates and deletions', () => {
    expect(JSON.parse(renderChangeCountsForGitlab(report(half)))).toEqual({ create: 0, update: 2, delete: 0 })
    expect(JSON.parse(renderChangeCountsForGitlab(report(bare)))).toEqual({ create: 4, update: 1, delete: 0 })
  })

  it('SARIF has a result at the line of each finding and risk', () => {
    const sarif = JSON.parse(renderPlanSarif(report(bare, { findings: [finding] }), origin)) as {
      version: string
      runs: { results: { ruleId: string; ruleIndex: number; level: string; locations: unknown[] }[] }[]
    }
    expect(sarif.version).toBe('2.1.0')
    expect(sarif.runs[0]?.results.map(one => [one.level, one.ruleId]).slice(0, 2)).toEqual([
      ['error', 'RB0001'],
      ['warning', 'risk.irreversible'],
    ])
    expect(sarif.runs[0]?.results[1]?.locations).toEqual([
      {
        physicalLocation: { artifactLocation: { uri: 'site.yml' }, region: { startLine: 5, startColumn: 3 } },
      },
    ])
  })

  it('JUnit fails on errors, skips what holds and is well-formed', () => {
    const xml = renderPlanJunit(report(half, { findings: [finding] }), origin)
    expect(xml).toContain('tests="1" failures="1"')
    expect(xml).toContain('tests="5" failures="0" errors="0" skipped="3"')
    expect(xml).not.toMatch(/&(?!amp;|lt;|gt;|quot;)|<b>/)
  })
})

describe('planHtml', () => {
  it('needs nothing from outside and escapes what it is given', async () => {
    const html = renderPlanHtml(report(half, { findings: [finding] }), 'site.yml')
    expect(html).not.toMatch(/<script|<link|@import|\b(?:src|href)="(?!#)|url\(|<b>/)
    expect(html.replaceAll('http://www.w3.org/2000/svg', '')).not.toMatch(/https?:\/\//)
    expect(html).toContain('prefers-color-scheme:dark')
    await expect(html).toMatchFileSnapshot('../../support/golden/plan-half.html')
  })
})

describe('for hands', () => {
  it('the paper form asks before and after each step', () => {
    const paper = renderPrintableRunbook(report(half), questions)
    expect(paper).toContain("ask group.node 'it'\\''s'")
    expect(paper).toMatch(/Done when:[^]*- \[ \] `group.node@node-2 is/)
  })

  it('the paper form says in a sentence that a rescue or a pending step is needed', () => {
    const check = { fact: PENDING_MARKERS_FACT, host: gate.host, is: null }
    const rescue = { ...gate, id: 'rescue', cleanup: { group: 'g', part: 'rescue' } } as const
    const changed = { ...plan, steps: [{ ...gate, goal: [check] }, rescue] }
    const facts = new Map([[factKey(check), { cause: 'R7' }]])
    const paper = renderPrintableRunbook(report(facts, { plan: changed, forecasts: [] }), questions)
    expect(paper.match(/^Needed .*/gm)).toEqual([
      'Needed since run R7: run its "Done when" checks first.',
      'Needed only after a failure or Ctrl-C: run its "Done when" checks first.',
    ])
  })

  it('the script is bash, names its secrets and bounds what it waits for', () => {
    const script = renderPlanBash(report(bare), questions)
    expect(execFileSync('bash', ['-n'], { input: script }).toString()).toBe('')
    expect(script).toContain(': "${GROUP_TOKEN:?set it to the secret env:GROUP_TOKEN}"')
    expect(script).toContain('judge until node-1 120 ')
  })
})

describe('the difference of two plans', () => {
  const between = comparePlans({ ...plan, steps: plan.steps.slice(1) }, plan)
  it('is said as text, Markdown and JSON', () => {
    expect(renderPlanDiffText(between)).toContain('+ package.present@node-1')
    expect(renderPlanDiffMarkdown(between)).toContain('- added `package.present@node-1`')
    expect(JSON.parse(renderPlanDiffJson(between))).toMatchObject({
      format: 'runbook.plan-diff/1',
      same: false,
    })
    expect(renderPlanDiffText(comparePlans(plan, plan))).toMatch(/^the same plan/)
  })
})
