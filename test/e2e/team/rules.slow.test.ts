import { describe, expect, it } from 'vitest'
import { requirePlanSeen } from '../../../src/cli/commands/teamApprove.ts'
import { digest } from '../../../src/plan/canonical.ts'
import type { Facts } from '../../../src/plan/fact.ts'
import { createSavedPlan, serializeSavedPlan } from '../../../src/plan/saved.ts'
import { requireValidCron } from '../../../src/team/settings.ts'
import { findLastDueTime, parseCron } from '../../../src/team/cron.ts'
import { mergeTimetable, type Timetable } from '../../../src/team/timetable.ts'
import { countApprovals } from '../../../src/workflow/approvals/approvals.ts'
import { captureIo } from '../cli/captureIo.ts'
import { bare, half, plan } from '../../unit/views/sample.ts'

const savedPlan = (facts: Facts) =>
  createSavedPlan({
    ...{ tool: '1', playbook: 'site.yml', level: 'live', findings: [], places: {}, present: {}, facts },
    plan: { ...plan, from: { ...plan.from, facts: digest(Object.fromEntries(facts)) } },
  })

describe('times of a schedule', () => {
  // 1 January 2026 is a Thursday.
  const daysOfJanuary = (expression: string): number[] => {
    const [next, days] = [parseCron(expression), [] as number[]]
    for (let due = next(Date.UTC(2025, 11, 31, 23)); due < Date.UTC(2026, 1); due = next(due))
      days.push(new Date(due).getUTCDate())
    return days
  }

  it.each([
    ['30 4 1,15 * 5', [1, 2, 9, 15, 16, 23, 30]],
    ['0 30 4 1 jan mon', [1, 5, 12, 19, 26]],
    ['30 4 */2 * 5', [9, 23]],
    ['30 4 15 * *', [15]],
    ['@weekly', [4, 11, 18, 25]],
    // Stored schedules may use these extensions.
    ['30 4 30-2 * *', [1, 2, 30, 31]],
    ['30 4 * january monday', [5, 12, 19, 26]],
    ['30 4 L-3 * *', [28]],
    ['30 4 2,L-3 * mon', [2, 5, 12, 19, 26, 28]],
    ['*/90 4 15 * *', [15]],
    ['30 4 * * fri-sun', [2, 3, 4, 9, 10, 11, 16, 17, 18, 23, 24, 25, 30, 31]],
    ['30 4 3W,LW * ?', [2, 30]],
    ['30 4 ? * 5#2,7L', [9, 25]],
    ['30 4 * * 6-1/2', [3, 5, 10, 12, 17, 19, 24, 26, 31]],
  ])("'%s' is due as in a crontab", (expression, days) => {
    expect(daysOfJanuary(expression)).toEqual(days)
  })

  it.each(['* * * *', '60 * * * *', '*/0 * * * *', '0 0 30 2 *', '0 0 1-15W * *', '0 0 * * 8', '0 0 * x *'])(
    "'%s' is refused",
    expression => expect(() => requireValidCron(expression, 'at')).toThrow('is not a valid cron expression'),
  )

  it('that were missed yield only the newest, and none from before the schedule', () => {
    const [since, now] = [Date.UTC(2020, 0, 1), Date.UTC(2026, 0, 5, 9, 0, 0, 500)]
    expect(findLastDueTime(parseCron('0 2 * * *'), since, now)).toBe(Date.UTC(2026, 0, 5, 2))
    expect(findLastDueTime(parseCron('* * * * * *'), since, now)).toBe(now - 500)
    expect(findLastDueTime(parseCron('0 2 * * *'), Date.UTC(2026, 0, 5, 3), now)).toBeUndefined()
  })
})

describe('the timetable', () => {
  const schedule = (name: string) => ({ name, at: '@daily', does: 'drift' as const, file: 'site.yml' })
  const commit = (atSeconds: number) => ({
    commit: { hash: String(atSeconds), atSeconds },
    isSameOrNewerThan: (other: { readonly atSeconds: number }) => atSeconds >= other.atSeconds,
  })
  const namesOf = ({ schedules }: Timetable): string[] => schedules.map(({ name }) => name)
  const both = [schedule('drift'), schedule('backup')]

  it('is that of the newest commit', () => {
    const stored = mergeTimetable({ schedules: [] }, both, commit(2), 100).timetable
    for (const source of [commit(1), { folder: 'b' }]) {
      const { timetable, remarks } = mergeTimetable(stored, [schedule('drift')], source, 200)
      expect(timetable).toEqual(stored)
      expect(remarks.join()).toContain('stay active (drift, backup)')
    }
    const newer = mergeTimetable(stored, [schedule('drift')], commit(3), 200)
    expect(newer.timetable.schedules).toEqual([{ ...schedule('drift'), sinceMs: 100 }])
    expect(newer.remarks.join()).toContain('no longer in team.yml: backup')
  })

  it('keeps what a folder has added to the committed schedules, until that folder or a newer commit drops it', () => {
    const offer = (stored: Timetable, atSeconds: number, folder: string, added: string[]) =>
      mergeTimetable(
        stored,
        both,
        { ...commit(atSeconds), local: { folder, schedules: added.map(schedule) } },
        200,
      ).timetable
    const stored = offer({ schedules: [] }, 2, 'a', ['extra'])
    expect(namesOf(offer(stored, 2, 'b', []))).toEqual(['drift', 'backup', 'extra'])
    expect(namesOf(offer(stored, 1, 'b', ['more']))).toEqual(['drift', 'backup', 'more', 'extra'])
    expect(namesOf(offer(stored, 3, 'a', ['extra']))).toEqual(['drift', 'backup', 'extra'])
    expect(namesOf(offer(stored, 2, 'a', []))).toEqual(['drift', 'backup'])
    expect(namesOf(offer(stored, 3, 'b', []))).toEqual(['drift', 'backup'])
    expect(offer(stored, 1, 'b', ['drift']).schedules).toEqual(stored.schedules)
  })

  it('loses an uncommitted schedule only through the folder that defined it', () => {
    const stored = mergeTimetable({ schedules: [] }, both, { folder: 'a' }, 100).timetable
    const offer = (folder: string) => mergeTimetable(stored, [schedule('drift')], { folder }, 200).timetable
    expect(namesOf(offer('b'))).toEqual(['drift', 'backup'])
    expect(namesOf(offer('a'))).toEqual(['drift'])
  })
})

describe('team approve', () => {
  const [first, second] = [savedPlan(bare), savedPlan(half)]
  const replaced = { id: 'c', approvals: [], plans: [first, second].map(serializeSavedPlan) }

  it('refuses a script that does not name the current plan of a change that has had two', async () => {
    const { io } = captureIo('/')
    for (const named of [undefined, first.digest.slice(0, 12)])
      await expect(requirePlanSeen(replaced, second, 'ann', named, io)).rejects.toMatchObject({
        exit: 'stale',
      })
    await requirePlanSeen(replaced, second, 'ann', second.digest.slice(0, 12), io)
    await requirePlanSeen({ ...replaced, plans: replaced.plans.slice(1) }, second, 'ann', undefined, io)
  })

  it('takes the plan that was last shown to this login for the one that a script has read', async () => {
    const approve = (shownDigest: string, named?: string) =>
      requirePlanSeen({ ...replaced, shownDigest }, second, 'ann', named, captureIo('/').io)
    await approve(second.digest)
    await expect(approve(first.digest)).rejects.toMatchObject({ exit: 'stale' })
    await expect(approve(second.digest, first.digest)).rejects.toMatchObject({ exit: 'stale' })
  })

  it('shows a person what has changed, and then asks', async () => {
    const answers = ['', 'y']
    const captured = captureIo('/', {
      interactive: true,
      question: () => Promise.resolve(answers.shift() ?? ''),
    })
    await expect(requirePlanSeen(replaced, second, 'ann', undefined, captured.io)).rejects.toThrow(
      'nothing was signed',
    )
    expect(captured.err).toMatch(
      new RegExp(`has replaced plan ${first.digest.slice(0, 12)}:\nhosts that changed: gate, node-1`),
    )
    await requirePlanSeen(replaced, second, 'ann', undefined, captured.io)
    expect(answers).toEqual([])
  })

  it('does not let the requester be the only approver, under any of their names', () => {
    const people = {
      ann: 'ssh-ed25519 AAAA laptop',
      root: 'ssh-ed25519 AAAA server',
      bob: 'ssh-ed25519 BBBB',
    }
    const rules = { people, approvals: { changes: { count: 1, of: ['ann', 'bob'] } } }
    const unmet = (reviewers: string[], selfApproval = false) =>
      countApprovals(
        { ...rules, selfApproval },
        undefined,
        first,
        { cwd: '/' },
        { reviewers, requesters: ['root'] },
      ).unmet
    expect(unmet(['ann']).join()).toContain('ann asked for this change')
    expect(unmet(['ann', 'bob'])).toEqual([])
    expect(unmet(['ann'], true)).toEqual([])
  })

  it('counts the requester where a rule names nobody else, unless the rules forbid that', () => {
    const people = { ann: 'ssh-ed25519 AAAA', root: 'ssh-ed25519 AAAA', bob: 'ssh-ed25519 BBBB' }
    const unmet = (of: string[], more = {}) =>
      countApprovals(
        { people, approvals: { changes: { count: 1, of } }, ...more },
        undefined,
        first,
        { cwd: '/' },
        { reviewers: ['ann'], requesters: ['root'] },
      ).unmet
    expect([unmet(['ann']), unmet(['ann', 'root'])]).toEqual([[], []])
    expect(unmet(['ann', 'bob'])).toHaveLength(1)
    expect(unmet(['ann'], { selfApproval: false })).toHaveLength(1)
  })
})
