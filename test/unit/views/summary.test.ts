import { describe, expect, it } from 'vitest'
import { computeQuorumMargins } from '../../../src/plan/quorum.ts'
import { compareRunWithPlan } from '../../../src/run/fidelity.ts'
import { plainStyle } from '../../../src/views/layout.ts'
import { renderRunSummary, renderStageSummary } from '../../../src/views/summary.ts'
import { built, events, half, plan, runOf } from './sample.ts'

const meaning = (): string => 'another member is ill; a join waits until all are well'

describe('summaryText', () => {
  it.each([
    [
      'failed',
      {
        run: runOf(events),
        tookSeconds: 81,
        quorums: computeQuorumMargins(plan.quorums, half),
        meaning,
        next: 'runbook resume 01RUN',
      },
    ],
    [
      'interrupted',
      {
        run: runOf([
          ...events.slice(0, 9),
          { at: '2026-01-02T15:06:00.000Z', kind: 'run-ended', outcome: 'stopped' },
        ]),
        tookSeconds: 75,
        next: 'runbook resume 01RUN',
      },
    ],
    [
      'done',
      {
        run: runOf([
          ...events.slice(0, 1),
          ...plan.steps.map(step => ({
            at: '2026-01-02T15:06:00.000Z',
            kind: 'step-done' as const,
            step: step.id,
            how: 'already' as const,
          })),
          { at: '2026-01-02T15:06:00.000Z', kind: 'run-ended', outcome: 'done' },
        ]),
        tookSeconds: 2,
        quorums: computeQuorumMargins(plan.quorums, built),
        next: 'runbook status site.yml',
      },
    ],
  ])('sums up a run that is %s as the golden file has it', async (name, report) => {
    await expect(renderRunSummary({ plan, ...report })).toMatchFileSnapshot(
      `../../support/golden/summary-${name}.txt`,
    )
  })

  it('says of a planned change that had nothing left to do that it was no longer needed', () => {
    const at = '2026-01-02T15:06:00.000Z'
    const ends = plan.steps.map(({ id }) => ({ at, kind: 'step-done', step: id, how: 'already' }) as const)
    const run = runOf([...events.slice(0, 1), ...ends, { at, kind: 'run-ended', outcome: 'done' }])
    const forecasts = plan.steps.map(
      ({ id }, i) => ({ step: id, will: i === 0 ? 'run' : 'hold', lowest: {}, margins: {} }) as const,
    )
    const fidelity = compareRunWithPlan(plan, [], forecasts)
    const text = renderRunSummary({ plan, run, fidelity, tookSeconds: 2, next: '' })
    expect(text).toBe('site: done, 0 changes, 1 no longer needed, 2s\n')
    expect(renderRunSummary({ plan, run, fidelity, tookSeconds: 2, next: '', isVerbose: true })).toMatch(
      /as planned: 0 of (\d+) \(\1 no longer needed\)/,
    )
  })

  it('counts the commands if the run has differed from its plan', () => {
    const run = runOf([
      ...events.slice(0, 1),
      { at: '2026-01-02T15:06:00.000Z', kind: 'run-ended', outcome: 'done' },
    ])
    const asPlanned = compareRunWithPlan(plan, [])
    const effect = { step: 'a', op: 0, host: 'node-1', shown: 'true' }
    const render = (change: object) =>
      renderRunSummary({ plan, run, fidelity: { ...asPlanned, ...change }, tookSeconds: 2, next: '' })
    expect(render({})).not.toContain('as planned')
    expect(render({ planned: 1, missing: [effect] })).toContain('as planned: 0 of 1 (1 not run)')
    expect(render({ unplanned: [effect] })).toContain('(1 not in the plan)')
    expect(render({ repeated: 1 })).toContain('(1 started again)')
  })

  it('advises to repeat the repair, not to resume, after a failure in a stage', () => {
    const failure = {
      why: 'unobservable',
      host: 'node-1',
      detail: 'no answer',
      help: 'look, then resume',
    } as const
    const at = '2026-01-02T15:06:00.000Z'
    const failed = { at, kind: 'step-failed', step: plan.steps[0]?.id ?? '', failure } as const
    const run = runOf([...events.slice(0, 1), failed, { at, kind: 'run-ended', outcome: 'failed' }])
    const report = { plan, run, tookSeconds: 2, next: '' }
    expect(renderStageSummary(report, plainStyle)).toContain('help: look, then repeat the repair')
    expect(renderRunSummary(report)).toContain('help: look, then resume')
  })

  it('does not call a majority lost of which nobody could tell', () => {
    const quorums = { 'UCP etcd': { up: 0, members: 3, spare: -2, untold: 3 } }
    const text = renderRunSummary({ plan, run: runOf(events), tookSeconds: 1, quorums, meaning, next: '' })
    expect(text).toContain(
      "Is the cluster safe? The state of UCP's settings database (etcd) is unknown; check with `runbook status`.",
    )
    expect(text).not.toContain('lost')
  })

  it('names what safety held back, and for the sake of which group', () => {
    const held = [{ step: 'group.upgrade@node-2', quorum: 'group', up: 2, members: 3 }]
    const ended = {
      at: '2026-01-02T15:06:00.000Z',
      kind: 'run-ended' as const,
      outcome: 'stopped' as const,
      held,
    }
    const text = renderRunSummary({
      plan,
      run: runOf([...events.slice(0, 1), ended]),
      tookSeconds: 1,
      next: '',
    })
    expect(text).toContain('held back: group.upgrade@node-2 would take group (2 of 3 up) below its quorum')
  })

  it('calls nothing safe that does not exist', () => {
    const none = { group: { up: 0, members: 0, spare: 0 } }
    const text = renderRunSummary({ plan, run: runOf(events), tookSeconds: 1, quorums: none, next: '' })
    expect(text).toContain('Is the cluster safe? No quorum exists yet.\n')
    expect(text).not.toContain('0/0')
  })

  it('does not call a cluster safe while one group has no members', () => {
    const quorums = { swarm: { up: 3, members: 3, spare: 1 }, DTR: { up: 0, members: 0, spare: 0 } }
    const text = renderRunSummary({ plan, run: runOf(events), tookSeconds: 1, quorums, next: '' })
    expect(text).toContain('Is the cluster safe? NO, without members: DTR\n')
  })

  it('shows the last 15 lines and says when a majority is lost', () => {
    const lost = { group: { up: 1, members: 3, spare: -1 } }
    const text = renderRunSummary({ plan, run: runOf(events), tookSeconds: 1, quorums: lost, next: '' })
    expect(text).toContain('| line 6\n')
    expect(text).not.toContain('| line 5\n')
    expect(text).toContain('NO, quorum lost: group')
  })
})
