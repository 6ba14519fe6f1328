import { describe, expect, it } from 'vitest'
import { waits, writtenPlaybooks } from './written.ts'

const head = `runbook: 1
name: toy
hosts:
  a: { address: 198.51.100.1 }
  b: { address: 198.51.100.2 }
vars: { major: 1, secret: of the caller }
`
const exporter = `vars: { version: , port: 9100, url: "http://localhost:\${{ vars.port }}/" }
steps:
  - name: Unit
    template: { source: unit.liquid, path: "/etc/unit-\${{ vars.version }}" }
  - name: Answers
    waitFor: { http: { url: "\${{ vars.url }}" } }
`
const files = {
  'exporter.steps.yml': exporter,
  'unit.liquid': '{{ vars.version }}:{{ vars.port }} on {{ host.name }}',
}

describe('uses', () => {
  const { planned, told } = writtenPlaybooks(head)
  const use = (more: string): string => `steps: [{ uses: exporter.steps.yml, ${more} }]\n`

  it('takes steps from a file, with its defaults and what it is given', async () => {
    const steps = await planned(use('hosts: [a], with: { version: "${{ vars.major }}.8" }'), files)
    expect(steps.map(({ id, title, section }) => `${section}: ${title} (${id})`)).toEqual([
      'exporter: exporter: Unit on a (step.template@a:exporter.unit)',
      'exporter: exporter: Answers on a (step.waitFor@a:exporter.answers)',
    ])
    expect(steps[0]?.run[0]).toMatchObject({ content: '1.8:9100 on a' })
    expect(steps[1]?.goal[0]).toMatchObject({ args: { url: 'http://localhost:9100/' } })
  })

  it('lets a step follow the services, unless the file runs as a batch', async () => {
    const inner = {
      's.yml': `services: { db: { healthy: a, needs: one } }
steps: [{ name: Tables, after: services, command: { shell: make, unless: made } }]
`,
    }
    const steps = await planned('steps: [{ uses: s.yml }]\n', inner)
    expect(steps.at(-1)?.needs).toEqual(['service.wait@a:db', 'service.wait@b:db'])
    expect(await told('steps: [{ uses: s.yml, atOnce: 1 }]\n', inner)).toEqual([
      expect.stringContaining('RB0224'),
    ])
  })

  it('names the secrets that it is given, also where the machine has to be known first', async () => {
    const secret = 'steps: [{ hosts: [a], uses: s.yml, with: { key: \'${{ secret("env:KEY") }}\' } }]\n'
    const inner = `vars: { key: }
steps: [{ name: x, file: { path: /x, content: "\${{ vars.key }}" } }, { name: y, file: { path: "/\${{ machine.hostname }}", content: "\${{ vars.key }}" } }]
`
    const [known, open] = await planned(secret, { 's.yml': inner })
    expect(known?.run[0]).toMatchObject({ content: { secret: 'env:KEY' } })
    expect(open?.requires[0]).toMatchObject({ args: { secrets: [{ secret: 'env:KEY' }] } })
  })

  it('has all keys of a group, and hands an item on', async () => {
    const more =
      'name: "Exporter ${{ item }}", forEach: [x, y], atOnce: 1, when: host.name == "a" || item == "y", with: { version: "${{ item }}" }'
    const observation = waits(await planned(use(more), files))
    expect(Object.keys(observation).sort()).toEqual(
      [
        'a:exporter-x.unit',
        'a:exporter-x.answers',
        'a:exporter-y.unit',
        'a:exporter-y.answers',
        'b:exporter-y.unit',
        'b:exporter-y.answers',
      ].sort(),
    )
  })

  it('may be used twice, each with names of its own, and within another file and folder', async () => {
    const outer = 'steps: [{ name: Inner, uses: exporter.steps.yml, with: { version: 2 } }]\n'
    const steps = `steps: [{ name: One, hosts: [a], uses: exporter.steps.yml, with: { version: 1 } }, { name: Two, hosts: [a], uses: outer.yml }]\n`
    expect(Object.keys(waits(await planned(steps, { ...files, 'outer.yml': outer })))).toEqual([
      'a:one.unit',
      'a:one.answers',
      'a:two.inner.unit',
      'a:two.inner.answers',
    ])
  })

  it.each([
    [use('with: {}'), {}, ["toy.yml:7:17 RB0226 exporter.steps.yml needs 'version'; add it under 'with'"]],
    [
      use('with: { version: 1, prot: 2 }'),
      {},
      ["toy.yml:7:63 RB0226 exporter.steps.yml has no 'prot'; did you mean 'port'?"],
    ],
    [
      'steps: [{ uses: exporter.steps.yml, with: { version: 1 } }, { uses: exporter.steps.yml, with: { version: 2 } }]\n',
      {},
      [
        "toy.yml:7:63 RB0902 an earlier 'uses' is also called 'exporter', so their steps would have the same names; give this 'uses' a different 'name'",
      ],
    ],
    [
      'steps: [{ name: A, steps: [{ name: X, uses: exporter.steps.yml, with: { version: 1 } }] }, { name: X, uses: exporter.steps.yml, with: { version: 2 } }]\n',
      {},
      ["toy.yml:7:100 RB0902 an earlier 'uses' is also called 'X'"],
    ],
    [
      'steps: [{ uses: outer.yml }]\n',
      {
        'outer.yml':
          'steps: [{ uses: exporter.steps.yml, with: { version: 1 } }, { uses: exporter.steps.yml, with: { version: 2 } }]\n',
      },
      ["outer.yml:1:63 RB0902 an earlier 'uses' is also called 'exporter'"],
    ],
    [
      'steps: [{ uses: no.yml }]\n',
      {},
      [
        "toy.yml:7:17 RB0204 file 'no.yml' does not exist; paths are relative to the playbook, not to where runbook is started",
      ],
    ],
    [
      'steps: [{ uses: a.yml }]\n',
      { 'a.yml': 'steps: [{ uses: b.yml }]\n', 'b.yml': 'steps: [{ uses: a.yml }]\n' },
      ["b.yml:1:17 RB0225 a.yml uses b.yml, which uses a.yml; break the cycle: remove one of these 'uses'"],
    ],
    [
      'steps: [{ uses: a.yml }]\n',
      { 'a.yml': 'stps: []\nsteps:\n  - name: x\n    file: { pth: /x }\n' },
      [
        "a.yml:1:1 RB0122 unknown key 'stps' in a.yml; did you mean 'steps'?",
        "a.yml:4:13 RB0122 unknown key 'pth' in 'steps[0].file'; did you mean 'path'?",
      ],
    ],
    [
      'steps: [{ uses: a.yml }]\n',
      { 'a.yml': 'steps:\n  - name: x\n    file: { path: /x, content: "${{ vars.secret }}" }\n' },
      ["a.yml:3:32 RB0905 'vars.secret' (dyn) cannot be evaluated on a: No such key: secret"],
    ],
    [
      'steps: [{ hosts: [a], pause: { message: x } }]\n',
      {},
      ["toy.yml:7:11 RB0123 'steps[0]' has no 'name'"],
    ],
  ])('%s is refused where the mistake stands', async (steps, more, words) => {
    const observed = await told(steps, { ...files, ...more })
    for (const [i, word] of words.entries()) expect(observed[i] ?? 'nothing').toContain(word)
    expect(observed).toHaveLength(words.length)
  })

  it('has names of its own for what follows a change, and is one to those around it', async () => {
    const inner =
      'steps:\n  - { name: File, file: { path: "/${{ vars.f }}", content: x } }\n  - { name: App, service: { name: app, state: restarted }, onChange: [File] }\nvars: { f: }\n'
    const steps = `steps:
  - { name: File, hosts: [a], file: { path: /own, content: x } }
  - { name: Used, hosts: [a], uses: i.yml, with: { f: one } }
  - { name: Web, hosts: [a], service: { name: web, state: restarted }, onChange: [Used] }
`
    const made = await planned(steps, { 'i.yml': inner })
    const followers = (id: string): number => made.find(step => step.id === id)?.leaves?.length ?? 0
    expect(['step.file@a:file', 'step.file@a:used.file', 'step.service@a:used.app'].map(followers)).toEqual([
      0, 2, 1,
    ])
    expect(await told(steps.replace('[Used]', '[App]'), { 'i.yml': inner })).toEqual([
      expect.stringContaining("RB0917 no step before this one is called 'App'"),
    ])
  })
})
