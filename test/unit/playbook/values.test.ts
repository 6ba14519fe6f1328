import { describe, expect, it } from 'vitest'
import { readPlaybook } from '../../../src/playbook/read.ts'

const head = `runbook: 1
name: toy
docker: { version: '19.03' }
hosts:
  a: { address: 198.51.100.1, roles: [web], vars: { own: a } }
  b: { address: 198.51.100.2, roles: [web, db] }
  c: { address: 198.51.100.3, varsFiles: [c.json] }
`
const files: { readonly [name: string]: string } = {
  'one.yml': 'base: /one\nusers:\n  - name: ann\n',
  'two.yml': 'base: /two # wins over one.yml\nport: 1\n',
  'c.json': '{\n\t"own": { "of": ["c"] }\n}\n',
  'empty.yml': '# nothing yet\n',
  'list.yml': '- a\n',
  'broken.yml': 'a: 1\nb: [\n',
}
const read = (name: string) => {
  const text = files[name]
  return text === undefined ? 'missing' : Buffer.from(text)
}
const load = (rest: string, ...given: readonly string[]) =>
  readPlaybook(head + rest, 'site/toy.yml', read, () => [], given)
const listDiagnostics = (rest: string, ...given: readonly string[]) =>
  load(rest, ...given)
    .diagnostics.filter(({ severity }) => severity !== 'note')
    .map(
      ({ file, line, column, code, message, help }) =>
        `${file}:${line}:${column} ${code} ${message}; ${help ?? ''}`,
    )

describe('values', () => {
  it('stand for all hosts, a later file over an earlier one and `vars` over all', () => {
    const { topology, diagnostics } = load('varsFiles: [one.yml, two.yml, empty.yml]\nvars: { port: 80 }\n')
    expect(diagnostics.filter(({ severity }) => severity === 'error')).toEqual([])
    expect(topology?.vars).toEqual({ base: '/two', port: 80, users: [{ name: 'ann' }] })
  })

  it('of a host win over those of its roles, and both over the rest; nothing is put together', () => {
    const { topology } = load(
      'vars: { own: { x: 1 }, port: 1 }\nroles: { web: { vars: { own: web, port: 80 } } }\n',
    )
    expect(topology?.vars).toEqual({ own: { x: 1 }, port: 1 })
    expect(topology?.hostVars).toEqual({
      a: { own: 'a', port: 80 },
      b: { own: 'web', port: 80 },
      c: { own: { of: ['c'] } },
    })
  })

  it('given with --set win over all, of the type that they replace', () => {
    const rest = "vars: { release: '1', port: 80, list: [], left: }\n"
    const { topology } = load(rest, 'release=1.10', 'port=81', 'own=x', 'list=[a, b]', 'left=a=b')
    expect(topology?.vars).toEqual({ release: '1.10', port: 81, own: 'x', list: ['a', 'b'], left: 'a=b' })
    expect(topology?.hostVars).toBeUndefined()
    expect(load(rest, 'left=x').digest).not.toBe(load(rest, 'left=y').digest)
  })

  it.each([
    [
      'roles: { web: { vars: { port: 80 } }, db: { vars: { port: 5432 } } }',
      "site/toy.yml:8:59 RB0221 b is in web and db, and both set 'port' (80 and 5432); set it on b: hosts: { b: { vars: { port: … } } }",
    ],
    [
      'roles: { wbe: { vars: { port: 80 } } }',
      "site/toy.yml:8:10 RB0220 no host has the role 'wbe'; did you mean 'web'?",
    ],
    [
      'vars: { port: }',
      "site/toy.yml:8:15 RB0222 'port' has no value; write it here, or give it with --set port=VALUE",
    ],
    [
      'varsFiles: [list.yml]',
      "site/toy.yml:8:13 RB0205 'list.yml' is not a map of variables, as in 'port: 80'; give each value a name",
    ],
    [
      'varsFiles: [no.yml]',
      "site/toy.yml:8:13 RB0204 file 'no.yml' does not exist; paths are relative to the playbook, not to where runbook is started",
    ],
  ])('%s is told with its place', (rest, words) => {
    expect(listDiagnostics(`${rest}\n`)).toEqual([words])
  })

  it('that are no YAML are told in their own file', () => {
    const [only = '', ...more] = listDiagnostics('varsFiles: [broken.yml]\n')
    expect(more).toEqual([])
    expect(only).toMatch(/^site\/broken\.yml:\d:\d+ RB0106 /)
  })

  it('that --set names and nobody has are refused, with the nearest name', () => {
    expect(listDiagnostics('vars: { release: r1 }\n', 'relase=r2')).toEqual([
      "site/toy.yml:8:1 RB0223 --set relase: no variable has that name; did you mean 'release'?",
    ])
  })

  it('are no tie where the host says itself, or both say the same', () => {
    const same = 'roles: { web: { vars: { port: 80, own: 1 } }, db: { vars: { port: 80 } } }\n'
    expect(listDiagnostics(same)).toEqual([])
    expect(listDiagnostics(same.replace('80 } } }', '81 } } }'), 'port=1')).toEqual([])
  })
})
