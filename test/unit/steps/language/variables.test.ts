import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { expandSteps } from '../../../../src/procedures/customSteps/expand.ts'
import { factKey, type Facts } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'
import { checkPlaybook } from '../../../../src/workflow/observe/load.ts'
import { machine } from '../toy.ts'

const head = `runbook: 1
name: toy
hosts:
  a: { address: 198.51.100.1, vars: { base: /a, priority: 101 } }
  b: { address: 198.51.100.2, site: east }
`

describe('values in steps', () => {
  let folder = ''
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'values-'))
  })
  afterAll(() => rmSync(folder, { recursive: true }))
  const check = async (rest: string, files: { readonly [name: string]: string } = {}) => {
    for (const [name, text] of Object.entries({ ...files, 'toy.yml': head + rest }))
      writeFileSync(join(folder, name), text)
    return checkPlaybook(join(folder, 'toy.yml'))
  }
  const listDiagnostics = async (rest: string, files?: { readonly [name: string]: string }) =>
    (await check(rest, files)).diagnostics
      .filter(({ severity }) => severity !== 'note')
      .map(one => `${one.file.slice(folder.length + 1)}:${one.line}:${one.column} ${one.code} ${one.message}`)
  /** What a file on each host gets to say. */
  const contents = async (
    content: string,
    rest: string,
    facts: Facts = new Map(),
    files?: { readonly [name: string]: string },
  ) => {
    const { topology, diagnostics } = await check(
      `${rest}\nsteps: [{ name: x, file: { path: /x, content: '${content}' } }]\n`,
      files,
    )
    expect(diagnostics.filter(({ severity }) => severity === 'error')).toEqual([])
    if (topology === undefined) throw new Error('no playbook')
    return expandSteps(topology, facts).selectedEntries.flatMap(({ steps }) =>
      steps.flatMap(({ run }) => run.flatMap(op => ('write' in op ? [op.content] : []))),
    )
  }

  it('are made of others, for each host of its own', async () => {
    const vars = 'vars: { data: "${{ vars.base }}/data", base: /srv, deep: [{ at: "${{ vars.data }}" }] }'
    expect(await contents('${{ vars.deep[0].at }}', vars)).toEqual(['/a/data', '/srv/data'])
  })

  it('keep their type when they are another one as a whole', async () => {
    expect(await contents('${{ vars.next + 1 }}', 'vars: { port: 80, next: "${{ vars.port }}" }')).toEqual([
      '81',
      '81',
    ])
  })

  it('of other hosts are seen in expressions and templates', async () => {
    const observed = '${{ hosts.filter(h, h.name == "a")[0].vars.priority }}'
    expect(await contents(observed, 'vars: { priority: 1 }')).toEqual(['101', '101'])
    const step = 'steps: [{ name: x, template: { source: x.liquid, path: /x } }]\nvars: { priority: 1 }\n'
    const { topology } = await check(step, {
      'x.liquid': '{{ vars.priority }}{% for h in hosts %} {{ h.name }}={{ h.vars.priority }}{% endfor %}',
    })
    if (topology === undefined) throw new Error('no playbook')
    const [one] = expandSteps(topology, new Map()).selectedEntries
    expect(one?.steps.map(({ run }) => run[0])).toMatchObject([
      { content: '101 a=101 b=1' },
      { content: '1 a=101 b=1' },
    ])
  })

  it('may ask what the machine is, and are known once it is', async () => {
    const vars = "vars: { web: \"${{ machine.distribution == 'ubuntu' ? 'apache2' : 'httpd' }}\" }"
    const facts = new Map<string, Json>([[factKey({ fact: 'os.machine', host: 'a' }), machine]])
    const [onA, onB] = await contents('${{ vars.web }}', vars, facts)
    expect(onA).toBe('apache2')
    expect(onB).toMatchObject({ pick: 'vars.web' })
  })

  it('stay references where they are secrets, in templates too', async () => {
    const vars = 'vars: { users: [{ name: ann, key: \'${{ secret("env:KEY") }}\' }] }'
    expect(await contents('${{ vars.users[0].key }}', vars)).toEqual([
      { secret: 'env:KEY' },
      { secret: 'env:KEY' },
    ])
    const { topology } = await check(
      `steps: [{ name: x, template: { source: x.liquid, path: /x } }]\n${vars}\n`,
      {
        'x.liquid': 'key={{ vars.users[0].key }}',
      },
    )
    if (topology === undefined) throw new Error('no playbook')
    expect(expandSteps(topology, new Map()).selectedEntries[0]?.steps[0]?.run[0]).toMatchObject({
      content: { join: ['key=', { secret: 'env:KEY' }] },
    })
    expect(
      await listDiagnostics(
        `steps: [{ name: x, file: { path: '\${{ vars.users[0].key }}', content: x } }]\n${vars}\n`,
      ),
    ).toEqual(['toy.yml:6:34 RB0906 a secret is not allowed here, because others could see it'])
  })

  const use = "steps: [{ name: x, file: { path: /x, content: '${{ vars.base }}' } }]\n"
  it.each([
    [
      'vars: { base: "${{ vars.data }}", data: "${{ vars.base }}" }',
      ["toy.yml:6:41 RB0930 'base' needs 'data', which needs 'base'"],
    ],
    [
      'vars: { base: "${{ vars.data", data: 1 }',
      ["toy.yml:6:15 RB0904 '${{' without '}}' in '${{ vars.data'"],
    ],
    [
      'vars: { base: "${{ vars.dta }}", data: 1 }',
      ["toy.yml:6:15 RB0905 'vars.dta' (dyn) cannot be evaluated on b: No such key: dta"],
    ],
  ])('%s is told where it stands', async (vars, words) => {
    expect(await listDiagnostics(`${vars}\n${use}`)).toEqual(words)
  })

  it('are told in the file that they stand in', async () => {
    expect(
      await listDiagnostics(`varsFiles: [v.yml]\n${use}`, {
        'v.yml': '\nbase: ${{ vars.x + 1 }}\nx: ${{ vars.base }}\n',
      }),
    ).toEqual(["v.yml:3:4 RB0930 'base' needs 'x', which needs 'base'"])
  })
})
