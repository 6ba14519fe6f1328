import { describe, expect, it } from 'vitest'
import { forecastPlan } from '../../../src/plan/forecast.ts'
import { plainStyle } from '../../../src/views/layout.ts'
import { renderPlanText } from '../../../src/views/text.ts'
import { bare, built, half, plan, report } from './sample.ts'

const finding = {
  finding: {
    code: 'RB0312',
    severity: 'warning' as const,
    message: 'the group has three members; five would survive the loss of two at once, which three do not',
    path: ['group', 'members'],
    help: 'use five members where two sites can fail together',
  },
  place: 'site.yml:41:5',
}

const everything = { commands: true }

describe('planText', () => {
  it.each([
    ['bare', report(bare)],
    ['half', report(half, { findings: [finding] })],
    ['built', report(built)],
    ['unseen', report(new Map())],
    ['offline', report(bare, { level: 'offline' })],
  ])('draws %s as the golden file has it', async (name, one) => {
    await expect(renderPlanText(one)).toMatchFileSnapshot(`../../support/golden/plan-${name}.txt`)
  })

  it('says that nothing was changed only if no run follows', () => {
    expect(renderPlanText(report(bare), plainStyle, { isDryRun: true })).toContain('nothing was changed')
    expect(renderPlanText(report(bare))).not.toContain('nothing was changed')
  })

  it('keeps to 80 columns', () => {
    for (const facts of [bare, half, built]) {
      for (const line of renderPlanText(report(facts, { findings: [finding] }), plainStyle, everything).split(
        '\n',
      ))
        expect(line.length).toBeLessThanOrEqual(80)
    }
  })

  it('keeps to a terminal that is narrower, but for what cannot be broken', () => {
    for (const facts of [bare, half, built]) {
      const text = renderPlanText(
        report(facts, { findings: [finding] }),
        { ...plainStyle, columns: 50 },
        everything,
      )
      for (const line of text.split('\n')) if (line.length > 50) expect(line).toMatch(/^ *\S+$/)
    }
  })

  it('says what it comes to in the first line', () => {
    expect(renderPlanText(report(built)).split('\n')[0]).toBe(
      'site: no changes, all 5 steps are already done',
    )
    expect(renderPlanText(report(bare))).toMatch(/^site: 4 changes \(\+1 if needed\) on 4 hosts/)
  })

  it('does not say that nothing is to change where the playbook is refused', () => {
    const refused = { ...finding, finding: { ...finding.finding, severity: 'error' as const } }
    expect(renderPlanText(report(built, { findings: [refused] })).split('\n')[0]).toBe(
      'site: refused (RB0312), all 5 steps are already done',
    )
    expect(renderPlanText(report(built, { findings: [finding] }))).toMatch(/^site: no changes,/)
  })

  it('says of a step without a goal that it runs every time, and counts it', () => {
    const opaque = {
      ...plan,
      steps: plan.steps.map((step, i) => (i === 0 ? { ...step, goal: [], opaque: true as const } : step)),
    }
    const text = renderPlanText({ ...report(built), plan: opaque, forecasts: forecastPlan(opaque, built) })
    expect(text.replaceAll(/\s+/g, ' ')).toMatch(/^site: 1 change on 1 host/)
    expect(text.replaceAll(/\s+/g, ' ')).toContain('[runs every time]')
  })

  it('splits a timeline that is too wide into tables', () => {
    const quorums = Array.from({ length: 7 }, (_, i) => ({
      ...plan.quorums[0],
      name: `group nr ${i}`,
      voters: plan.quorums[0]?.voters ?? [],
    }))
    const wide = { ...plan, quorums }
    const text = renderPlanText(
      report(half, { plan: wide, forecasts: forecastPlan(wide, half) }),
      plainStyle,
      everything,
    )
    for (const line of text.split('\n')) expect(line.length).toBeLessThanOrEqual(80)
    for (const { name } of quorums) expect(text).toContain(name)
    const long = {
      ...plan,
      quorums: quorums.slice(0, 2).map(one => ({ ...one, name: `${one.name}, a long name` })),
    }
    expect(
      renderPlanText(
        report(half, { plan: long, forecasts: forecastPlan(long, half) }),
        plainStyle,
        everything,
      ),
    ).toContain('group nr 0, a long name  group nr 1, a long name')
  })

  it('prints each shell program once, at the end, and tells programs of the same name apart', () => {
    const [first] = plan.steps
    if (first === undefined) throw new Error('the sample has lost its steps')
    const steps = ['a', 'b', 'c'].map(word => ({
      ...first,
      id: `say@${word}`,
      goal: [],
      opaque: true as const,
      run: [
        {
          exec: { argv: ['sh', '-c', word === 'c' ? 'reboot' : 'set -u\necho "$1"', 'runbook-say', word] },
          timeoutSeconds: 5,
        },
      ],
    }))
    const several = { ...plan, steps }
    const shown = { ...report(bare), plan: several, forecasts: forecastPlan(several, bare) }
    expect(renderPlanText(shown)).not.toContain('runbook-say')
    const text = renderPlanText(shown, plainStyle, everything)
    expect(text.match(/set -u/g)).toHaveLength(1)
    expect(text).toMatch(
      /runbook-say a\n[^]*runbook-say b\n[^]*runbook-say\.2 c\n[^]*\nrunbook-say stands for this shell script/,
    )
    expect(text).toContain('runbook-say.2 stands for this shell script (sh -c):\n  reboot\n')
  })

  it('tells a new file from a file whose old content could not be read', () => {
    const words = (present: ReadonlyMap<string, null>): string =>
      renderPlanText(report(half, { present })).replaceAll(/\s+/g, ' ')
    expect(words(new Map())).toContain('writes /etc/gate.conf (the old content was not read)')
    expect(words(new Map([['gate:/etc/gate.conf', null]]))).not.toContain('not read')
  })

  it('is the same text every time and shows references, never values', () => {
    expect(renderPlanText(report(half))).toBe(renderPlanText(report(new Map([...half].reverse()))))
    expect(renderPlanText(report(bare), plainStyle, everything)).toContain('secret://env:GROUP_TOKEN')
  })
})
