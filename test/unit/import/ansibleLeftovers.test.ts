// An import leaves a playbook that can be validated and planned, whatever the project lacks or the import cannot convert.
import { expect, it } from 'vitest'
import { importFiles, placeholder } from './importFiles.ts'

const NO_INVENTORY = { inventory: undefined }
const write = (content: string, more = ''): string =>
  `{ copy: { dest: /x, content: "${content}", mode: "0600" }, become: yes, ${more} }`

it('makes up hosts for the groups that plays and expressions name, and gives them their group_vars', () => {
  const { playbook, expand, left } = importFiles(
    {
      'site.yml': `- { hosts: "app_nodes[1:]", tasks: [${write("{{ port }} {{ groups['db'][0] }}", 'run_once: yes')}] }`,
      'group_vars/app_nodes.yml': 'port: 81',
    },
    NO_INVENTORY,
  )
  expect(left).toEqual([])
  expect(Object.values(playbook.hosts).map(({ address }) => address)).toEqual(
    ['app-nodes1', 'app-nodes2', 'db1'].map(name => `${name}.invalid`),
  )
  expect(expand().effects).toEqual(['app-nodes2: 81 db1'])
})

it('refuses a play for which it can make up no host', () => {
  const { tasks } = importFiles({ 'site.yml': '- { hosts: "a:&b", tasks: [command: id] }' }, NO_INVENTORY)
  expect(tasks).toMatchObject({ translated: 0, left: 1 })
})

it.each([
  ['localhost', NO_INVENTORY],
  ['localhost', {}],
  ['all, connection: local', NO_INVENTORY],
])('takes a playbook that runs only on %s for one that sets up that machine', (hosts, flags) => {
  const { expand, todos } = importFiles(
    { 'site.yml': `- { hosts: ${hosts}, tasks: [${write('a')}] }` },
    flags,
  )
  expect(expand().effects).toEqual([expect.stringMatching(/^(localhost|server1): a$/)])
  expect(todos.join()).toContain("these plays run on Ansible's control node")
})

it.each([
  `- { hosts: localhost, tasks: [${write('a')}] }\n- { hosts: w1, tasks: [ping: ] }`,
  `- { hosts: web, connection: local, tasks: [${write('a')}] }`,
])('runs no local task on another host: %s', site => {
  expect(importFiles({ 'site.yml': site }).tasks).toMatchObject({ translated: 0, left: 1 })
})

it('converts a play whose file of variables is missing, behind a placeholder', () => {
  const { steps } = importFiles({
    'site.yml': `- { name: P, hosts: all, vars_files: [none.yml], tasks: [${write('a')}] }`,
  })
  expect(steps).toMatchObject([placeholder('P (vars_files)'), { file: { content: 'a' } }])
})

it.each([
  ['sudo: yes', undefined],
  ['sudo: yes, sudo_user: app', 'app'],
  ['sudo: no', '${{ host.user }}'],
])('follows %s where the inventory computes the login', (keywords, user) => {
  const { steps } = importFiles({
    'hosts.ini': `w1 ansible_user="{{ lookup('env', 'USER') }}"`,
    'site.yml': `- { hosts: all, ${keywords}, tasks: [command: id] }`,
  })
  expect(steps.map(({ command }) => command)).toEqual([{ argv: ['id'], user }])
})

it('prints a variable that has a secret within its text', () => {
  const { playbook, steps, load } = importFiles({
    'site.yml': `- hosts: all
  vars: { db_password: hunter2, n: 5, login: "app/{{ db_password }}/{{ n }}" }
  tasks: [${write('a {{ login }}')}, template: { src: t.j2, dest: /y }]`,
    't.j2': 'b {{ login }}',
  })
  expect(steps[0]).toMatchObject({
    file: { content: 'a app/${{ secret("env:DB_PASSWORD") }}/${{ vars.n }}' },
  })
  expect(playbook.vars).toEqual({ n: 5 })
  expect(load().findings).toEqual([])
})

it('settles groups that disagree on a variable whose winning value is computed', () => {
  const { playbook, expand } = importFiles({
    'hosts.ini': '[a]\nw1 v="{{ 1 + 1 }}x"\nw2\n[b]\nw1\nw3\n[a:vars]\nv=a\n[b:vars]\nv=b',
    'site.yml': `- { hosts: w1, tasks: [${write('{{ v }}')}] }`,
  })
  expect(playbook.hosts['w1']?.vars).toEqual({ v: '${{ 1 + 1 }}x' })
  expect(expand()).toEqual({ effects: ['w1: 2x'], codes: [] })
})

it("has ansible_play_hosts in the inventory's order, and play_hosts in the play's", () => {
  const task = write('{{ ansible_play_hosts[0] }} {{ play_hosts[0] }}', 'run_once: yes')
  const { expand } = importFiles({
    'site.yml': `- { hosts: web, order: reverse_inventory, tasks: [${task}] }`,
  })
  expect(expand().effects).toEqual(['w2: w1 w2'])
})

it.each([
  ['{ block: [command: id], rescue: [fail: { msg: oops }] }', 'w1: false oops'],
  [
    '{ docker_compose_v2: { project_src: /a, files: [b.yml], pull: always } }',
    'w1: env --chdir=/a docker compose --file=b.yml up --detach --pull always',
  ],
  [
    '{ docker_compose_v2: { project_src: /a, files: "{{ [1, 2] }}", state: absent } }',
    'w1: env --chdir=/a docker compose --file=1 --file=2 down',
  ],
  ['{ command: docker swarm join-token -q worker }', 'w1: false this task was not translated from Ansible'],
])('converts %s', (task, effect) => {
  const { effects, codes } = importFiles({ 'site.yml': `- { hosts: w1, tasks: [${task}] }` }).expand()
  expect([effects.at(-1), codes]).toEqual([effect, []])
})

it("knows whether a task with failed_when has failed, and the login's home", () => {
  const { steps } = importFiles({
    'hosts.ini': 'w1 ansible_user=ann',
    'site.yml': `- hosts: all
  tasks:
  - { command: grep a /b, register: r, failed_when: r.rc > 1, ignore_errors: yes }
  - { file: { path: ~/c, state: absent }, when: r.failed }`,
  })
  expect(steps).toMatchObject([{ when: 'facts.r_rc > 1', file: { path: '${{ facts.ansible_user_dir }}/c' } }])
})

it('says in words that a path may come from a vault', () => {
  const { left } = importFiles({
    'group_vars/all.yml': '$ANSIBLE_VAULT;1.1;AES256\n6231\n',
    'site.yml': '- { hosts: w1, tasks: [{ file: { path: "{{ folder }}", state: directory } }] }',
  })
  expect(left.at(-1)).toContain('it is a secret or may come from an encrypted file')
})
