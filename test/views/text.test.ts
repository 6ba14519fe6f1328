import { describe, expect, it } from 'vitest'
import { forecastPlan } from '../../src/plan/preview.ts'
import { noPaint } from '../../src/views/layout.ts'
import { renderPlanText } from '../../src/views/text.ts'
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

describe('planText', () => {
  it.each([
    ['bare', report(bare)],
    ['half', report(half, { findings: [finding] })],
    ['built', report(built)],
    ['unseen', report(new Map())],
    ['offline', report(bare, { level: 'offline' })],
  ])('draws %s as the golden file has it', async (name, one) => {
    await expect(renderPlanText(one)).toMatchFileSnapshot(`../golden/plan-${name}.txt`)
  })

  it('keeps to 80 columns', () => {
    for (const facts of [bare, half, built]) {
      for (const line of renderPlanText(report(facts, { findings: [finding] })).split('\n'))
        expect(line.length).toBeLessThanOrEqual(80)
    }
  })

  it('keeps to a terminal that is narrower, but for what cannot be broken', () => {
    for (const facts of [bare, half, built]) {
      const text = renderPlanText(report(facts, { findings: [finding] }), { ...noPaint, columns: 50 })
      for (const line of text.split('\n')) if (line.length > 50) expect(line).toMatch(/^ *\S+$/)
    }
  })

  it('says what it comes to in the first line', () => {
    expect(renderPlanText(report(built)).split('\n')[0]).toBe('site: no changes, all 5 steps already hold')
    expect(renderPlanText(report(bare))).toMatch(/^site: 4 steps to run, 1 may run/)
  })

  it('does not say that nothing is to change where the playbook is refused', () => {
    const refused = { ...finding, finding: { ...finding.finding, severity: 'error' as const } }
    expect(renderPlanText(report(built, { findings: [refused] })).split('\n')[0]).toBe(
      'site: refused (RB0312), all 5 steps already hold',
    )
    expect(renderPlanText(report(built, { findings: [finding] }))).toMatch(/^site: no changes,/)
  })

  it('says of a step without a goal that it runs every time, and counts it', () => {
    const opaque = {
      ...plan,
      steps: plan.steps.map((step, i) => (i === 0 ? { ...step, goal: [], opaque: true as const } : step)),
    }
    const text = renderPlanText({ ...report(built), plan: opaque, outlooks: forecastPlan(opaque, built) })
    expect(text.replaceAll(/\s+/g, ' ')).toMatch(/^site: 1 step to run.*1 opaque \(runs every time\)/)
    expect(text.replaceAll(/\s+/g, ' ')).toContain('opaque: runs every time]')
  })

  it('splits a timeline that is too wide into tables', () => {
    const quorums = Array.from({ length: 7 }, (_, i) => ({
      ...plan.quorums[0],
      name: `group nr ${i}`,
      voters: plan.quorums[0]?.voters ?? [],
    }))
    const wide = { ...plan, quorums }
    const text = renderPlanText(report(half, { plan: wide, outlooks: forecastPlan(wide, half) }))
    for (const line of text.split('\n')) expect(line.length).toBeLessThanOrEqual(80)
    for (const { name } of quorums) expect(text).toContain(name)
    const long = {
      ...plan,
      quorums: quorums.slice(0, 2).map(one => ({ ...one, name: `${one.name}, a long name` })),
    }
    expect(renderPlanText(report(half, { plan: long, outlooks: forecastPlan(long, half) }))).toContain(
      'group nr 0, a long name  group nr 1, a long name',
    )
  })

  it('writes a script out once, also where it gets other words each time', () => {
    const [first] = plan.steps
    if (first === undefined) throw new Error('the sample has lost its steps')
    const script = 'set -u\necho "$1"\necho end'
    const steps = ['a', 'b', 'c'].map(word => ({
      ...first,
      id: `say@${word}`,
      goal: [],
      opaque: true as const,
      run: [{ exec: { argv: ['sh', '-c', script, 'say', word] }, timeoutSeconds: 5 }],
    }))
    const several = { ...plan, steps }
    const text = renderPlanText({ ...report(bare), plan: several, outlooks: forecastPlan(several, bare) })
    expect(text.match(/set -u/g)).toHaveLength(1)
    expect(text).toContain("sh -c '(3 lines, as in step 1)' say b")
    expect(text).toContain("sh -c '(3 lines, as in step 1)' say c")
  })

  it('writes the same commands out once', () => {
    const [first, ...rest] = plan.steps
    if (first === undefined) throw new Error('the sample has lost its steps')
    const run = [...first.run, ...first.run]
    const twice = {
      ...plan,
      steps: [
        { ...first, run },
        { ...first, id: 'package.present@node-2', host: 'node-2', goal: [], run },
        ...rest,
      ],
    }
    const text = renderPlanText(report(bare, { plan: twice, outlooks: forecastPlan(twice, bare) }))
    expect(text).toContain('the same commands as step 1, on node-2')
    expect(text.match(/apt-get install -y group=3.2/g)).toHaveLength(2)
  })

  it('shows the same change of a file once', () => {
    const [first] = plan.steps
    if (first === undefined) throw new Error('the sample has lost its steps')
    const write = { write: '/etc/motd', content: 'hello\n', mode: '0644' }
    const on = (host: string, content = write.content): typeof first => ({
      ...first,
      id: `file@${host}`,
      host,
      goal: [],
      run: [{ ...write, content }],
    })
    const files = { ...plan, steps: [on('node-1'), on('node-2'), on('node-3', 'other\n')] }
    const present = new Map(['node-1', 'node-2', 'node-3'].map(host => [`${host}:/etc/motd`, null]))
    const text = renderPlanText(report(bare, { plan: files, outlooks: forecastPlan(files, bare), present }))
    expect(text.match(/\+hello/g)).toHaveLength(1)
    expect(text).toContain('the same change as in step 1')
    expect(text).toContain('+other')
  })

  it('is the same text every time and shows references, never values', () => {
    expect(renderPlanText(report(half))).toBe(renderPlanText(report(new Map([...half].reverse()))))
    expect(renderPlanText(report(bare))).toContain('secret://env:GROUP_TOKEN')
  })
})
