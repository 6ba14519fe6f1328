// Tasks that only read become facts. These run here for real, and must choose the branch that Ansible takes.
import { spawnSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { getUntypedLanguage } from '../../../src/steps/language/expression.ts'
import { importFiles } from './importFiles.ts'

const importTasks = (...tasks: readonly string[]) =>
  importFiles({ 'site.yml': `- { hosts: all, tasks: [${tasks.join(', ')}] }` })

/** True if a task with this condition runs on this machine, after the lookup. */
function holdsAfter(lookup: string, condition: string): boolean {
  const { playbook, steps, left } = importTasks(
    `{ ${lookup}, register: r }`,
    `{ command: up, when: "${condition}" }`,
  )
  expect(left).toEqual([])
  const answers = Object.entries(playbook.facts ?? {}).map(([name, { argv = [], format }]) => {
    const [program = '', ...words] = argv.map(String)
    const { status, stdout } = spawnSync(program, words, { encoding: 'utf8' })
    // A fact that fails refuses the plan.
    expect(status, name).toBe(0)
    return [name, format === 'json' ? Number(stdout) : stdout.trim()] as const
  })
  const scope = {
    host: { name: 'w1', port: 22, roles: [] },
    hosts: [],
    roles: {},
    facts: Object.fromEntries(answers),
    vars: { size: 5 },
  }
  return steps.some(({ when = 'true' }) => getUntypedLanguage().evaluate(when, scope as never) === true)
}

const getent = (key: string): string => `getent: { database: passwd, key: ${key} }`
const slurp = (path: string): string => `slurp: { src: ${path} }`

it.each([
  ['r is succeeded', 'ignore_errors: true'],
  ['not r.failed', 'ignore_errors: true'],
  ['getent_passwd is defined', 'ignore_errors: true'],
  ['ansible_facts.getent_passwd is defined', 'failed_when: false'],
])('%s follows the account that getent finds, with %s', (condition, keyword) => {
  expect(holdsAfter(`${getent('root')}, ${keyword}`, condition)).toBe(true)
  expect(holdsAfter(`${getent('no-such-user')}, ${keyword}`, condition)).toBe(false)
})

it.each([
  ['r is not failed', 'ignore_errors: true'],
  ['r.content is defined', 'failed_when: false'],
  ["r.content | default('') != ''", 'ignore_errors: true'],
])('%s follows the file that slurp finds, with %s', (condition, keyword) => {
  expect(holdsAfter(`${slurp('/etc/passwd')}, ${keyword}`, condition)).toBe(true)
  expect(holdsAfter(`${slurp('/no/such/file')}, ${keyword}`, condition)).toBe(false)
})

it.each([
  `${slurp('/no/such/file')}, failed_when: false`,
  `${slurp('/no/such/file')}, ignore_errors: true, when: size > 9`,
  'command: cat /no/such/file, ignore_errors: true, when: size > 9',
  'getent: { database: passwd, key: no-such-user, fail_key: false }',
])('%s does not fail', lookup => {
  expect(holdsAfter(lookup, 'r is failed')).toBe(false)
})

it.each(['uri: { url: "http://app/health" }, delegate_to: localhost', 'docker_host_info: {}'])(
  'asks the host whether %s fails',
  lookup => {
    const { steps } = importTasks(
      `{ ${lookup}, register: r, ignore_errors: true }`,
      '{ command: up, when: r is failed }',
    )
    expect(steps).toMatchObject([{ when: 'facts.r_rc != 0' }])
  },
)

it('refuses the plan where the answer of a failed lookup is used', () => {
  expect(() => holdsAfter(`${slurp('/no/such/file')}, ignore_errors: true`, "r.content == ''")).toThrow(
    "the task that registers 'r' failed",
  )
})

it("fails where the 'failed_when' of a lookup holds", () => {
  const stat = 'stat: { path: /a }, register: r, failed_when'
  expect(importTasks(`{ ${stat}: not r.stat.exists }`).steps).toMatchObject([
    { when: '!facts.r_exists', command: { argv: ['env', '--chdir=/', 'false'] } },
  ])
  const ignored = importTasks(
    `{ ${stat}: r.stat.exists, ignore_errors: true }`,
    '{ command: up, when: r is failed }',
  )
  expect(ignored.steps).toMatchObject([{ when: 'facts.r_exists' }])
  expect(importTasks(`{ ${getent('ann')}, register: r, failed_when: r is succeeded }`).tasks.left).toBe(1)
})

it("says that a lookup's failure does not trigger 'rescue'", () => {
  const { todos } = importTasks(`{ block: [{ ${getent('ann')} }], rescue: [{ user: { name: ann } }] }`)
  expect(todos.join()).toContain("its failure does not trigger 'rescue'")
})
