import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { readRecentDurations } from '../../../../src/workflow/runs/durations.ts'
import { createRunFolder } from '../../../../src/workflow/runs/runFolder.ts'
import { digest } from '../../../../src/plan/canonical.ts'
import { openJournal } from '../../../../src/run/journal.ts'
import { renderPlanJson } from '../../../../src/views/json.ts'
import { renderPlanMarkdown } from '../../../../src/views/markdown.ts'
import { renderPlanHtml } from '../../../../src/views/html.ts'
import { renderPlanText } from '../../../../src/views/text.ts'
import { bare, plan, report } from '../../views/sample.ts'
import { createTempFolder } from '../../../support/tempFolder.ts'

const runsDir = createTempFolder()

/** A run of the sample in which each join took so many seconds. */
function keep(day: number, joinSeconds: number): string {
  const startMs = Date.UTC(2026, 0, day)
  const at = (seconds: number): string => new Date(startMs + seconds * 1000).toISOString()
  const origin = {
    format: 'runbook.run/1' as const,
    playbook: '/site.yml',
    named: 'site.yml',
    ssh: { knownHostsFiles: [], hostKeys: 'strict' as const, connectTimeoutSeconds: 10 },
  }
  const folder = createRunFolder(runsDir, plan, origin, startMs)
  const journal = openJournal(folder.journal)
  const steps = plan.steps.filter(step => step.kind === 'group.join')
  const run = { run: folder.id, plan: digest(plan), name: 'site', steps: plan.steps.length }
  journal.append({ at: at(0), kind: 'run-started', ...run, resumed: false })
  steps.forEach((step, i) => {
    journal.append({ at: at(i * joinSeconds), kind: 'step-started', step: step.id, attempt: 1 })
    journal.append({ at: at((i + 1) * joinSeconds), kind: 'step-done', step: step.id, how: 'changed' })
  })
  journal.append({ at: at(9999), kind: 'run-ended', outcome: 'stopped' })
  journal.close()
  return folder.journal
}

describe('the estimate', () => {
  it('is the catalog’s where nothing has run yet', () => {
    expect(readRecentDurations(join(runsDir, 'none'))).toEqual({})
    expect(renderPlanText(report(bare))).toContain('about 3 min (up to 9 min)')
    expect(renderPlanText(report(bare), undefined, { commands: true })).not.toContain('earlier runs')
  })

  it('is by what such steps took in the runs kept here, and says so', () => {
    keep(1, 6)
    const torn = keep(2, 12)
    const paces = readRecentDurations(runsDir)
    // 60 seconds are typical in the catalog; six were seen, three of 6 s and three of 12 s.
    expect(paces).toEqual({ 'group.join': { p50: 0.1, p90: 0.2, steps: 6 } })
    const learnt = { ...report(bare), paces }
    expect(renderPlanText(learnt).replaceAll(/\s+/g, ' ')).toContain('about 1 min (up to 2 min)')
    expect(renderPlanText(learnt)).toMatch(/ node-2, node-3\n/)
    for (const form of [
      renderPlanText(learnt, undefined, { commands: true }),
      renderPlanMarkdown(learnt, { detail: 'commands', playbook: 'x' }),
      renderPlanHtml(learnt, 'x'),
    ])
      expect(form).toContain('The time of 3 steps is estimated from earlier runs here.')
    const { estimate } = JSON.parse(renderPlanJson(learnt)) as { estimate: unknown }
    expect(estimate).toMatchObject({ p50Seconds: 43, p90Seconds: 106, learnt: 3 })
    // A run that cannot be read says nothing, and stops nobody.
    appendFileSync(torn, '{"kind":"nonsense"}\n')
    expect(readRecentDurations(runsDir)).toEqual({ 'group.join': { p50: 0.1, p90: 0.1, steps: 3 } })
  })
})
