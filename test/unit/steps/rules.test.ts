import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { collectFindings } from '../../../src/compile/compile.ts'
import { products } from '../../../src/procedures/catalog/products.ts'
import { expandSteps } from '../../../src/procedures/customSteps/expand.ts'
import { customStepsDocs } from '../../../src/findings/customSteps.ts'
import { checkPlaybook } from '../../../src/workflow/observe/load.ts'
import { machine } from './toy.ts'

const head = `runbook: 1
name: toy
hosts:
  m1: { address: 198.51.100.11 }
  d1: { address: 198.51.100.21 }
docker: { version: '19.03' }
ucp: { version: 3.2.6, managers: [m1], workers: [d1], adminPassword: env:P }
vars: { port: 8080 }
steps:
`

describe('custom steps that are wrong', () => {
  let folder = ''
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'steps-'))
  })
  afterAll(() => rmSync(folder, { recursive: true }))
  const check = async (steps: string) => {
    const path = join(folder, 'toy.yml')
    writeFileSync(path, head + steps)
    return checkPlaybook(path)
  }
  const listDiagnostics = async (steps: string): Promise<readonly string[]> =>
    (await check(steps)).diagnostics
      .filter(({ severity }) => severity !== 'note')
      .map(({ code, line, message }) => `${code}:${line} ${message}`)

  it('takes names in any script, each with an id of its own', async () => {
    const names = [
      'Запуск 1',
      'Стоп 1',
      'Настроить время',
      '配置时间',
      '時刻を合わせる',
      '시간 설정',
      'Café',
      'Cafe',
    ]
    const long = 'x'.repeat(60)
    const step = (name: string, i: number): string =>
      `  - { name: ${name}, file: { path: /x${i}, content: y } }\n`
    const idsOf = async (all: readonly string[]): Promise<readonly string[]> => {
      const { topology, diagnostics } = await check(all.map(step).join(''))
      expect(diagnostics.filter(one => one.severity === 'error')).toEqual([])
      if (topology === undefined) throw new Error('no playbook')
      return expandSteps(topology, new Map()).selectedEntries.map(({ steps }) => steps[0]?.id ?? '')
    }
    const ids = await idsOf([...names, `${long} one`, `${long} two`])
    expect(new Set(ids).size).toBe(names.length + 2)
    for (const id of ids) expect(id).toMatch(/^step\.file@d1:[a-z0-9]+(-[a-z0-9]+)*$/)
    // Those that were always taken keep their ids, alone as they had to be.
    expect(await idsOf(['Запуск 1', 'Café', 'Größe 2', `${long} one`])).toEqual(
      ['1', 'cafe', 'gro-e-2', long].map(slug => `step.file@d1:${slug}`),
    )
    expect(await listDiagnostics(['Запуск!', 'запуск'].map(step).join(''))).toEqual([
      "RB0902:11 the earlier step 'Запуск!' gets the same id, because only letters and digits count",
    ])
    expect(await listDiagnostics(step('—', 0))).toEqual([
      "RB0902:10 '—' has no letter or digit, so no step id can be made from it",
    ])
  })

  it.each([
    ['  - { name: a }\n', "RB0901:10 step 'a' does nothing"],
    [
      '  - { name: a, pause: { message: x }, service: { name: x } }\n',
      "RB0901:10 step 'a' has 2 actions: service, pause",
    ],
    [
      '  - { name: Do it, pause: { message: x } }\n  - { name: do-it, pause: { message: x } }\n',
      "RB0902:11 the earlier step 'Do it' gets the same id, because only letters and digits count",
    ],
    [
      '  - { name: Do it, pause: { message: x } }\n  - { name: Do it, pause: { message: x } }\n',
      "RB0902:11 an earlier step is already called 'Do it'",
    ],
    ['  - { name: a, file: { path: /x } }\n', "RB0903:10 a file needs exactly one of 'content' and 'source'"],
    [
      '  - { name: a, when: host.nam == "x", pause: { message: x } }\n',
      'RB0904:10 \'host.nam == "x"\' has a type error: No such key: nam',
    ],
    [
      '  - { name: a, when: host.name, pause: { message: x } }\n',
      "RB0904:10 'host.name' must be true or false, but gives string",
    ],
    [
      '  - { name: a, when: "${{ true }}", pause: { message: x } }\n',
      "RB0904:10 'when' is already an expression",
    ],
    [
      '  - { name: a, file: { path: /x, content: "${{ vars.prt }}" } }\n',
      "RB0904:10 'vars.prt' has a type error: No such key: prt",
    ],
    [
      '  - { name: a, file: { path: /x, content: "${{ host.site }}" } }\n',
      "RB0905:10 'host.site' (string) cannot be evaluated on d1",
    ],
    [
      '  - { name: a, command: { argv: [x, "${{ secret(\'env:P\') }}"], creates: /x } }\n',
      'RB0906:10 a secret is not allowed here, because others could see it',
    ],
    [
      '  - { name: a, command: { argv: [x], env: { P: "${{ secret(\'hunter2\') }}" }, creates: /x } }\n',
      'RB0906:10 secret() takes a reference, not the secret itself',
    ],
    [
      '  - { name: a, file: { path: /x, content: "port = {{ vars.port }}" } }\n',
      "RB0907:10 '{{ vars.port }}' is not an expression, so it would be used literally",
    ],
    [
      '  - name: a\n    file:\n      path: /x\n      content: "{{ .Names }} {{ port }}"\n',
      "RB0907:13 '{{ port }}' is not an expression, so it would be used literally",
    ],
    [
      '  - { name: a, forEach: [b], file: { path: "/{{ item }}", content: x } }\n',
      "RB0907:10 '{{ item }}' is not an expression",
    ],
    [
      '  - { name: a, command: { argv: [x, "{{host.name}}"], creates: /x } }\n',
      "RB0907:10 '{{host.name}}' is not an expression",
    ],
    ['  - { name: a, file: { path: x, content: y } }\n', "RB0907:10 'x' is not a plain absolute path"],
    [
      '  - { name: a, before: dtr, pause: { message: x } }\n',
      "RB0910:10 no product or kind of step is called 'dtr'",
    ],
    [
      '  - { name: a, after: ucp.jion, pause: { message: x } }\n',
      "RB0910:10 no product or kind of step is called 'ucp.jion'",
    ],
    [
      '  - name: a\n    after: ucp\n    before: docker\n    pause: { message: x }\n',
      "RB0911:12 'ucp' runs after 'docker', so no step can satisfy both 'after' and 'before'",
    ],
    [
      '  - { name: a, command: { argv: [x] } }\n',
      "RB0913:10 runbook cannot tell whether 'a' is needed: not idempotent, runs every time",
    ],
    [
      '  - { name: a, file: { path: /x, content: y } }\n  - { name: b, file: { path: /x, content: z } }\n',
      "RB0916:11 this step and 'a' write different content to /x",
    ],
    [
      '  - { name: a, file: { path: /x, content: a } }\n  - { name: b, line: { path: /x, line: b } }\n',
      "RB0916:11 this step edits /x, which 'a' overwrites",
    ],
    [
      '  - { name: a, line: { path: /x, line: a 1, match: ^a } }\n  - { name: b, line: { path: /x, line: b, match: "a|b" } }\n',
      "RB0916:10 'b' removes this step's line from /x",
    ],
    [
      '  - { name: a, file: { path: /x, content: y, mode: "0644" } }\n  - { name: b, file: { path: /x, content: y, mode: "0600" } }\n',
      "RB0916:11 this step sets the mode of /x to 0600, but 'a' sets it to 0644: each apply would change it twice",
    ],
    [
      '  - { name: a, file: { path: /x, state: directory, owner: a } }\n  - { name: b, file: { path: /x/, state: directory, owner: b } }\n',
      "RB0916:11 this step sets the owner of /x to b, but 'a' sets it to a",
    ],
    [
      '  - { name: a, file: { path: /x, state: link, target: a } }\n  - { name: b, file: { path: /x, state: link, target: b } }\n',
      "RB0916:11 this step sets the target of /x to b, but 'a' sets it to a",
    ],
    [
      '  - { name: a, file: { path: /x/y/z, content: y } }\n  - { name: b, file: { path: /x/y, state: absent } }\n',
      "RB0916:11 this step removes /x/y, but 'a' creates /x/y/z: each apply would do both",
    ],
    [
      '  - { name: a, file: { path: /x/y, state: absent } }\n  - { name: b, command: { argv: [x], creates: /x/y } }\n',
      "RB0916:10 this step removes /x/y, but 'b' creates /x/y",
    ],
    [
      '  - { name: a, file: { path: /x, content: a, validate: { argv: [cat] } } }\n',
      'RB0903:10 the validate command does not refer to the new file',
    ],
    [
      '  - { name: a, download: { path: /x, url: "https://x.example/a" } }\n',
      "RB0919:10 runbook cannot verify the file that 'a' downloads",
    ],
    ['  - { name: a, hosts: [dtr], pause: { message: x } }\n', "RB0914:10 step 'a' selects no host"],
  ])('%s', async (steps, expected) => {
    const observed = await listDiagnostics(steps)
    expect(observed).toHaveLength(1)
    expect(observed[0]).toContain(expected)
    expect(observed[0]).not.toContain('hunter2')
  })

  it('are none for texts that another program reads', async () => {
    const texts = [
      '{{.Names}}',
      '{{ item }}',
      '{{ inventory_hostname }}',
      '{{ host.uptime }}',
      '${{ "{{ port }}" }}',
    ]
    const steps = texts.map((text, i) => `  - { name: a${i}, file: { path: /x${i}, content: '${text}' } }\n`)
    expect(await listDiagnostics(steps.join(''))).toEqual([])
  })

  const gone = 'file: { path: /x/w, state: absent }'
  const there = 'file: { path: /x/w/y, content: y }'
  it.each([
    ['other hosts', `hosts: [m1], ${gone}`, `hosts: [d1], ${there}`],
    ['conditions of which one holds', `when: vars.port == 1, ${gone}`, `when: vars.port != 1, ${there}`],
    [
      'conditions that ask the machine',
      `when: machine.cpus > 1, ${gone}`,
      `when: machine.cpus < 2, ${there}`,
    ],
    [
      'conditions known only later',
      `when: facts.new == "yes", ${gone}`,
      `when: facts.new != "yes", ${there}`,
    ],
    ['what follows a change', there, `onChange: [a], command: { argv: [x], creates: /z }`],
    ['another path', `file: { path: /x/w/yy, state: absent }`, there],
    ['another path', `file: { path: /x/w, state: directory }`, there],
    ['the same again', there, there],
  ])('is no rival: %s', async (_, a, b) => {
    const facts = 'facts: { new: { argv: [x], after: First } }\n'
    const first = '  - { name: First, file: { path: /first, content: y } }\n'
    expect(await listDiagnostics(`${first}  - { name: a, ${a} }\n  - { name: b, ${b} }\n${facts}`)).toEqual(
      [],
    )
  })

  it('are all told in one go, with everything else that is wrong', async () => {
    const observed = await listDiagnostics(
      '  - { name: a, before: dtr, when: nope, command: { argv: ["${{ 1 + }}"] } }\n  - { name: b, hosts: [nobody], pause: { message: x } }\n',
    )
    expect(observed.map(one => one.slice(0, 6)).sort()).toEqual([
      'RB0201',
      'RB0904',
      'RB0904',
      'RB0910',
      'RB0913',
      'RB0914',
    ])
  })

  it('are not looked at while a variable has no name that expressions know', async () => {
    const path = join(folder, 'vars.yml')
    writeFileSync(path, `${head.replace('port: 8080', 'no-name: 1')}  - { name: a, pause: { message: x } }\n`)
    const { diagnostics } = await checkPlaybook(path)
    expect(diagnostics.filter(({ severity }) => severity === 'error')).toMatchObject([
      { code: 'RB0907', line: 8, message: "'no-name' cannot be the name of a variable" },
    ])
  })

  it.each([
    ['RB0916', 'file: { path: /tmp/x, content: x }', 'file: { path: /tmp/x, state: absent }'],
    ['RB0907', 'file: { path: /y, content: "{{ port }}" }'],
  ])('only warn of what may be meant so, and refused nobody before: %s', async (code, ...steps) => {
    const { diagnostics } = await check(steps.map((step, i) => `  - { name: s${i}, ${step} }\n`).join(''))
    expect(diagnostics.filter(({ severity }) => severity !== 'note')).toMatchObject([
      { code, severity: 'warning' },
    ])
  })

  it('may be accepted where they are a matter of judgement', async () => {
    const { diagnostics } = await check(
      '  - { name: a, command: { argv: [x] } }\naccept: [{ code: RB0913, reason: it only sends a mail }]\n',
    )
    expect(diagnostics.filter(({ code }) => code === 'RB0913')).toMatchObject([
      { severity: 'note', message: expect.stringContaining('it only sends a mail') as string },
    ])
    expect(diagnostics.map(({ code }) => code)).not.toContain('RB0210')
  })

  it('are told from what was seen, and an unseen host is not guessed at', async () => {
    const { topology } = await check('  - { name: a, when: machine.cpus > 2, pause: { message: x } }\n')
    if (topology === undefined) throw new Error('the playbook has errors')
    const observed = collectFindings(topology, products, new Map([['os.machine@m1', machine]]))
    expect(observed.filter(({ code }) => code === 'RB0909')).toMatchObject([
      { severity: 'error', path: ['steps', 0], host: 'd1' },
    ])
  })

  it('have a page each', () => {
    for (const [code, { why, fix }] of Object.entries(customStepsDocs)) {
      expect(code).toMatch(/^RB09\d\d$/)
      expect(why.length + fix.length).toBeGreaterThan(80)
    }
  })
})
