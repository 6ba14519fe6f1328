import { expect, it } from 'vitest'
import { importFiles } from './importFiles.ts'

const PASSWORD = 'Zq7made9up'
const URL = `postgres://shop:${PASSWORD}@db/shop`
const WRITE = '{ copy: { dest: /x, content: "a {{ url }}", mode: "0600" } }'
const play = (task: string, keys = ''): string => `- { hosts: w1, tasks: [${task}], ${keys} }`

function importWithoutPassword(files: { readonly [path: string]: string }) {
  const imported = importFiles(files)
  expect(imported.everything).not.toContain(PASSWORD)
  return imported
}

it.each([
  ['group_vars', { 'group_vars/all.yml': `url: ${URL}` }],
  ['host_vars', { 'host_vars/w1.yml': `url: "https://api/?token=${PASSWORD}"` }],
  ['the inventory', { 'hosts.ini': `w1 ansible_user=root url=https://ghp_${PASSWORD}0123456789@git/x` }],
  ["a play's vars", { 'site.yml': play(WRITE, `vars: { url: "amqp://a:b/c@${PASSWORD}@mq" }`) }],
  ['set_fact', { 'site.yml': play(`{ set_fact: { url: "${URL}" } }, ${WRITE}`) }],
  [
    "a role's defaults",
    {
      'site.yml': '- { hosts: w1, roles: [r] }',
      'roles/r/defaults/main.yml': `url: redis://:${PASSWORD}@cache`,
      'roles/r/tasks/main.yml': `- ${WRITE}`,
    },
  ],
])('takes a URL with a password in %s for a secret', (_, files) => {
  const { todos } = importWithoutPassword({ 'site.yml': play(WRITE), ...files })
  expect(todos).toContain('secrets are read from the environment: URL')
})

it.each([
  ['an argument', `{ git: { repo: "${URL}", dest: /x } }`, ''],
  ['a condition', `{ command: up, when: "size == '${URL}'" }`, ''],
  ['a loop', `{ copy: { dest: /x, content: "{{ item }}" }, loop: ["${URL}"] }`, ''],
  ['a variable with Jinja', WRITE, `url: "postgres://{{ who | default('a') }}:${PASSWORD}@{{ size }}"`],
  ["a map's key", WRITE, `url: { "${URL}": 1 }`],
  ['a template', '{ template: { src: a.j2, dest: /x } }', ''],
])('makes a placeholder of a task with such a URL in %s', (_, task, vars) => {
  const { tasks, left } = importWithoutPassword({
    'site.yml': play(task),
    'group_vars/all.yml': vars,
    'templates/a.j2': `size {{ size }}\nstore postgres://{{ size }}:${PASSWORD}@db\n`,
  })
  expect(tasks.left).toBe(1)
  expect(left.at(-1)).toContain('secrets are not imported')
})

it('hides it in names and remarks, and names a copied file that has one', () => {
  const { todos } = importWithoutPassword({
    'site.yml': `- { name: "Use ${URL}", hosts: w1, tasks: [{ name: "Ask ${URL}", command: up }, { copy: { src: a, dest: /a } }] }`,
    'files/a': URL,
  })
  expect(todos.join()).toContain("a URL in 'a' contains a password")
})

it('keeps URLs whose password is a variable or an example, and those without one', () => {
  const { left, playbook } = importFiles({
    'site.yml': play('{ template: { src: a.j2, dest: /x } }'),
    'group_vars/all.yml':
      'image: docker://hub:5000/a@sha256:12\nrepo: ssh://git@git:22/a\nlocal: http://[::1]:80/@a',
    'templates/a.j2':
      '# proxy http://user:password@proxy\nstore postgres://a:{{ db_password }}@db:{{ size }}/a@b\n',
  })
  expect(left).toEqual([])
  expect(Object.keys(playbook.vars ?? {})).toEqual(['image', 'repo', 'local'])
})
