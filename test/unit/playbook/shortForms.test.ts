import { Ajv2020 } from 'ajv/dist/2020.js'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { formatInlineYaml } from '../../../src/playbook/inlineYaml.ts'
import { readPlaybook } from '../../../src/playbook/read.ts'
import { playbookSchema } from '../../../src/playbook/schemaAt.ts'
import { checkPlaybookText } from '../../../src/workflow/observe/load.ts'

const HEAD = 'runbook: 1\nname: t\n'
const withSteps = (steps: string) =>
  `${HEAD}hosts: { a: { address: 192.0.2.1, roles: [web] } }\nsteps: [${steps}]\n`
const withCluster = (hosts: string, replicas: string, frontend: string) => `${HEAD}hosts: ${hosts}
docker: { version: '19.03' }
ucp: { version: 3.2.6, managers: [m1], adminPassword: 'env:P' }
dtr: { version: 2.7.6, replicas: ${replicas} }
loadBalancer: { kind: haproxy, hosts: [lb1], dtr: ${frontend} }
storage: { kind: local }
`
const describeErrors = async (text: string) =>
  (await checkPlaybookText(text)).diagnostics
    .filter(({ severity }) => severity === 'error')
    .map(({ line, column, code, message, help }) => `${line}:${column} ${code} ${message}; ${help ?? ''}`)

describe('short forms', () => {
  const isAllowedInEditors = new Ajv2020({ strict: false }).compile(playbookSchema)

  it.each([
    [
      withCluster('{ m1: 192.0.2.1, d1: d1.example.com, lb1: 192.0.2.3 }', '[d1]', 'dtr.example.com'),
      withCluster(
        '{ m1: { address: 192.0.2.1 }, d1: { address: d1.example.com }, lb1: { address: 192.0.2.3 } }',
        '[{ host: d1 }]',
        '{ name: dtr.example.com }',
      ),
    ],
    [
      withSteps('{ name: s, user: ann }').replace('[web]', 'web'),
      withSteps('{ name: s, user: { name: ann } }'),
    ],
    ...[
      ['package: nginx', 'package: { names: [nginx] }'],
      ['package: [nginx, curl=8.1]', 'package: { names: [nginx, curl=8.1] }'],
      ['package: { names: nginx }', 'package: { names: [nginx] }'],
      ['hosts: web, service: nginx', 'hosts: [web], service: { name: nginx }'],
      ['group: ops', 'group: { name: ops }'],
      ['command: make, onChange: first', 'command: { shell: make }, onChange: [first]'],
      ['command: make name=x', 'command: { shell: make name=x }'],
      ['steps: [{ name: inner, pause: Look }]', 'steps: [{ name: inner, pause: { message: Look } }]'],
    ].map(forms =>
      forms.map(form => withSteps(`{ name: first, system: { timezone: UTC } }, { name: s, ${form} }`)),
    ),
  ])('mean the same as the long ones: %s', async (short = '', long = '') => {
    expect(await describeErrors(short)).toEqual([])
    expect((await checkPlaybookText(short)).digest).toBe((await checkPlaybookText(long)).digest)
    expect(isAllowedInEditors(parse(short))).toBe(true)
  })

  it('work in step files', () => {
    const read = () => Buffer.from('steps: [{ name: s, package: nginx }]')
    const { topology } = readPlaybook(withSteps('{ uses: web.steps.yml }'), 'p.yml', read)
    expect(topology?.steps?.[0]?.steps?.[0]?.actions).toMatchObject([{ names: ['nginx'] }])
  })

  it('may be computed', async () => {
    expect(
      await describeErrors(withSteps('{ name: s, forEach: [git, curl], package: "${{ item }}" }')),
    ).toEqual([])
  })

  it.each([
    [`${HEAD}hosts:\n  a: root@192.0.2.1\nsteps: []`, /^4:6 RB0125 'hosts.a.address' has an invalid format/],
    [withSteps('{ name: s, package: name=nginx state=present }'), /RB0121 .* as in \{ names: \[chrony\] \}$/],
    [withSteps('{ name: s, user: ann, command: id }'), /RB0901/],
    [withCluster('{ m1: a, d1: b, lb1: c }', '[d2]', 'x.example'), /^6:35 RB0201/],
    [
      withCluster('{ m1: a, d1: b, lb1: c }', '[d1]', 'x.example').replace('3.2.6', '3.7'),
      /Full product version \(X\.Y\.Z\).*'3.2.6'$/,
    ],
    ['- hosts: all\n  tasks: []', /an Ansible playbook, `runbook import/],
    ['- { name: task, apt: { name: nginx } }', /`runbook import/],
    ['all:\n  hosts: { a: }', /an Ansible inventory; `runbook import/],
  ])('have their errors where they are written: %s', async (text, expected) => {
    expect(await describeErrors(text)).toContainEqual(expect.stringMatching(expected))
  })
})

it('formats inline YAML that reads back as the same value', async () => {
  const text = fc.oneof(
    fc.string(),
    fc.string({ unit: fc.constantFrom(...'0189.ex:_ -#,ayn~'.split('')), maxLength: 5 }),
  )
  await fc.assert(
    fc.property(fc.array(text), text, (list, key) => {
      const value = { list, [key]: 1 }
      expect(parse(formatInlineYaml(value), { stringKeys: true })).toEqual(value)
    }),
    { numRuns: 500 },
  )
})
