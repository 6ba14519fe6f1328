import { describe, expect, it } from 'vitest'
import { waits, writtenPlaybooks } from './written.ts'

const head = `runbook: 1
name: toy
hosts:
  a: { address: 198.51.100.1, roles: [web] }
  b: { address: 198.51.100.2, roles: [web] }
  c: { address: 198.51.100.3, roles: [web] }
  lb: { address: 198.51.100.4 }
`
const file = (name: string, more = ''): string =>
  `{ name: ${name}, ${more}file: { path: /${name}, content: x } }`

describe('groups', () => {
  const { planned, told } = writtenPlaybooks(head)

  it('are headings: their steps are those that they would be alone', async () => {
    const inner = `${file('one')}, ${file('two', 'hosts: [a, lb], ')}`
    const grouped = await planned(`steps: [{ name: All, hosts: [web], steps: [${inner}] }]\n`)
    const alone = await planned(`steps: [${file('one', 'hosts: [web], ')}, ${file('two', 'hosts: [a], ')}]\n`)
    expect(grouped).toEqual(alone.map(step => ({ ...step, section: 'All' })))
  })

  it('share a condition and a loop', async () => {
    const steps = `steps: [{ name: Sites, hosts: [web], when: host.name != "b", forEach: [x, y], steps: [${file('f').replace('/f', '"/${{ item }}"')}, { name: g, when: item == "y", file: { path: /g, content: "\${{ item }}" } }] }]\n`
    expect(Object.keys(waits(await planned(steps)))).toEqual([
      'a:f-x',
      'c:f-x',
      'a:f-y',
      'c:f-y',
      'a:g-y',
      'c:g-y',
    ])
  })

  it.each([
    ['1', [['a'], ['b'], ['c']]],
    ['2', [['a', 'b'], ['c']]],
    ['70%', [['a', 'b'], ['c']]],
    ['5%', [['a'], ['b'], ['c']]],
    ['9', [['a', 'b', 'c']]],
  ])('with atOnce %s go through all steps before the next hosts begin', async (atOnce, waves) => {
    const steps = `steps: [{ name: All, hosts: [web], atOnce: ${atOnce}, steps: [${file('one')}, ${file('two')}] }]\n`
    const observation = waits(await planned(steps))
    for (const [i, wave] of waves.entries())
      for (const host of wave) {
        expect(observation[`${host}:one`]).toEqual((waves[i - 1] ?? []).map(before => `${before}:two`))
        expect(observation[`${host}:two`]).toEqual([`${host}:one`])
      }
  })

  it('take turns also if their only step is a loop', async () => {
    const loop = '{ name: f, forEach: [x, y], file: { path: "/${{ item }}", content: x } }'
    const observation = waits(
      await planned(`steps: [{ name: All, hosts: [a, b], atOnce: 1, steps: [${loop}] }]\n`),
    )
    expect(observation).toEqual({ 'a:f-x': [], 'a:f-y': ['a:f-x'], 'b:f-x': ['a:f-y'], 'b:f-y': ['b:f-x'] })
  })

  it('ask once in each turn, and say in their heading how they go', async () => {
    const steps = `steps: [{ name: All, hosts: [web], atOnce: 2, steps: [{ name: ask, pause: { message: go? } }] }]\n`
    const made = await planned(steps)
    expect(waits(made)).toEqual({ 'a:ask': [], 'c:ask': ['a:ask'] })
    expect(made[0]?.section).toBe('All: 3 hosts, 2 at a time')
  })

  it('can be followed as a whole, and a loop item by item', async () => {
    const restart = (name: string, cause: string): string =>
      `{ name: ${name}, service: { name: chrony, state: restarted }, onChange: [${cause}] }`
    const sites = `{ name: Sites, hosts: [a], forEach: [x, y], steps: [{ name: conf, file: { path: "/\${{ item }}", content: x } }, ${restart('site', 'conf')}] }`
    const made = await planned(
      `steps: [${sites}, ${restart('all', 'Sites').replace('service', 'hosts: [a], service')}]\n`,
    )
    const left = Object.fromEntries(
      made.map(({ id, leaves = [] }) => [
        id.replace(/.*:/, ''),
        leaves.map(({ args }) => (args as { step: string }).step),
      ]),
    )
    expect(left).toEqual({
      'conf-x': ['toy/site-x@a', 'toy/all@a'],
      'conf-y': ['toy/site-y@a', 'toy/all@a'],
      'site-x': ['toy/all@a'],
      'site-y': ['toy/all@a'],
      all: [],
    })
  })

  it.each([
    ['1', 1],
    ['50%', 1],
    ['10%', 0],
  ])('may fail on %s of their hosts, and so may what is in them', async (mayFail, hosts) => {
    const inner = `{ name: Inner, steps: [${file('one')}] }, { name: Strict, mayFail: 0, steps: [${file('two')}] }`
    const made = await planned(
      `steps: [{ name: All, hosts: [web], mayFail: ${mayFail}, steps: [${inner}] }, ${file('three')}]\n`,
    )
    expect(made.filter(({ host }) => host === 'a').map(step => step.mayFail)).toEqual([
      { group: 'All', hosts },
      { group: 'Strict', hosts: 0 },
      undefined,
    ])
  })

  it('stand as a whole among the steps of products', async () => {
    const steps = `docker: { version: '19.03', install: { manager: apt, packages: [docker-ce] } }\nsteps: [{ name: All, before: docker, hosts: [web], steps: [${file('one')}] }]\n`
    const following = (await planned(steps)).filter(({ needs }) => needs.includes('step.file@a:one'))
    expect(following.map(({ kind }) => kind)).toContain('docker.install')
    for (const { needs } of following) expect(needs).toContain('step.file@c:one')
  })

  it.each([
    [`{ name: All, atOnce: 0, steps: [${file('one')}] }`, 'RB0126 '],
    [`{ name: All, atOnce: some, steps: [${file('one')}] }`, 'RB0125 '],
    [
      '{ name: All, atOnce: 1, pause: { message: go? } }',
      "RB0903 'atOnce' is only allowed together with 'steps'",
    ],
    [
      '{ name: All, mayFail: 1, pause: { message: go? } }',
      "RB0903 'mayFail' is only allowed together with 'steps'",
    ],
    [
      `{ name: All, pause: { message: go? }, steps: [${file('one')}] }`,
      "RB0901 'All' is a group of steps, so it cannot have 'pause'",
    ],
    [
      `{ name: All, steps: [${file('one', 'before: docker, ')}] }`,
      "RB0224 'before' must be set on the group, not on a step inside it",
    ],
    [
      `{ name: All, steps: [${file('one')}] }, ${file('one')}`,
      "RB0902 an earlier step is already called 'one'",
    ],
  ])('%s is refused', async (steps, words) => {
    const observed = await told(`steps: [${steps}]\n`)
    expect(observed).toHaveLength(1)
    expect(observed[0]).toContain(words)
  })
})
