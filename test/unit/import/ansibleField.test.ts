// What playbooks of public repositories do, above all those that build a swarm or install Docker Enterprise.
import { expect, it } from 'vitest'
import { importFiles } from './importFiles.ts'

const write = (content: string, more = ''): string =>
  `{ copy: { dest: /x, content: "${content}", mode: "0600" }, ${more} }`
const importTasks = (tasks: readonly string[], keys = '') =>
  importFiles({ 'site.yml': `- { hosts: w1, tasks: [${tasks.join(', ')}], ${keys} }` })

it('takes a password that nothing sets for a secret, so that no command line gets it', () => {
  const { playbook, left, todos } = importTasks([
    `shell: 'ucp install --admin-password "{{ UCP_PASSWORD }}"'`,
    write('{{ db_password }}'),
  ])
  expect(left).toEqual([expect.stringContaining('a secret would be visible')])
  expect(playbook.vars).toBeUndefined()
  expect(todos).toContain('secrets are read from the environment: DB_PASSWORD')
})

it('leaves such a password unset where a task asks whether it is', () => {
  expect(importTasks([write("{{ db_password | default('') }}.")]).expand().effects).toEqual(['w1: .'])
})

it('tells a reference with keys from a secret that is written out', () => {
  const join = (token: string) => importTasks([`shell: "join --token {{ ${token} }}"`]).left
  expect(join("hostvars['w1']['size']")).toEqual([])
  for (const token of ["'s3cret'", "['s3cret'] | first"])
    expect(join(token)).toEqual([expect.stringContaining('secrets are not imported')])
})

it("gives a task's output the name of its result", () => {
  const { left, playbook } = importTasks([
    '{ command: hostname, register: node, when: size > 1 }',
    '{ set_fact: { node: "{{ node.stdout }}" }, when: size > 1 }',
    write('{{ node }}', 'when: size > 1'),
  ])
  expect(left).toEqual([])
  expect(playbook.vars?.['node']).toMatch(/\? .*facts.*node_stdout.* : .*refuse/)
})

it("converts a task whose 'ignore_errors' only the host can tell, and says that it stops the run", () => {
  const { expand, todos } = importTasks([
    `{ command: up, ignore_errors: "{{ ansible_system_vendor == 'QEMU' }}" }`,
  ])
  expect(expand().effects).toEqual(['w1: up'])
  expect(todos.join()).toContain("'ignore_errors' depends on the host")
})

it("follows 'playbook_dir' and 'role_path' through variables", () => {
  const { expand, left } = importFiles({
    'site.yml':
      '- { hosts: w1, vars: { top: "{{ playbook_dir }}/conf", own: "{{ role_path }}/conf" }, roles: [app] }',
    'roles/app/tasks/main.yml': `- template: { src: "{{ top }}/a", dest: /a }\n- template: { src: "{{ own }}/a", dest: /b }`,
    'conf/a': 'top {{ size }}',
    'roles/app/conf/a': 'own {{ size }}',
  })
  expect(left).toEqual([])
  expect(expand().effects).toEqual(['w1: top 5', 'w1: own 5'])
})

it("takes a prompt's default, as Ansible does without a terminal", () => {
  const prompts = 'vars_prompt: [{ name: release, default: r1 }, { name: size, default: "7" }]'
  const { expand } = importTasks([write('{{ release }} {{ size }}')], prompts)
  expect(expand().effects).toEqual(['w1: r1 7'])
  expect(expand({ release: 'r2' }).effects).toEqual(['w1: r2 7'])
})

it("makes up a host for a pattern that ends in '*'", () => {
  const site = `- { hosts: "worker*", become: yes, tasks: [${write('a')}] }`
  expect(importFiles({ 'site.yml': site }, { inventory: undefined }).expand().effects).toEqual(['worker1: a'])
})

it("reads 'docker_host_info' from the engine", () => {
  const { playbook, left } = importTasks([
    '{ docker_host_info: , register: engine }',
    `{ command: up, when: "engine.host_info.Swarm.LocalNodeState != 'active'" }`,
  ])
  expect(left).toEqual([])
  expect(Object.values(playbook.facts ?? {})).toMatchObject([
    { argv: ['docker', 'info', '--format', '{{json .}}'] },
  ])
})

it('starts a container, and keeps the values of its environment out of the command line', () => {
  const { steps, expand } = importTasks([
    `docker_container: { name: db, image: "pg:{{ size }}", restart_policy: always, ports: ["1:2"], networks: [name: back],
      env: { PG_PASSWORD: s3cret, TZ: UTC }, labels: { a: b }, command: serve 'two words' }`,
  ])
  expect(expand().effects[0]).toContain(
    'db pg:5 --restart=always --network=back --publish=1:2 --label=a=b --env=PG_PASSWORD --env=TZ pg:5 serve two words',
  )
  expect(JSON.stringify(steps)).toContain('"env":{"PG_PASSWORD":"${{ secret(')
  expect(JSON.stringify(steps)).not.toContain('s3cret')
})

it.each(['detach: false', 'env: { DOCKER_HOST: x }', 'memory: 1g', 'networks: [{ name: a, aliases: [b] }]'])(
  'refuses a container with %s',
  more => expect(importTasks([`docker_container: { name: a, image: b, ${more} }`]).tasks.left).toBe(1),
)

it("passes on the variables in the line of an old 'include'", () => {
  const { expand } = importFiles({
    'site.yml': `- { hosts: w1, tasks: [include: "a.yml size={{ 1 + 1 }} word='a b'"] }`,
    'a.yml': `- ${write('{{ size }} {{ word }}')}`,
  })
  expect(expand().effects).toEqual(['w1: 2 a b'])
})

it.each(["lookup('env', 'HUB_PASSWORD') == ''", "not lookup('env', 'HUB_PASSWORD')"])(
  'says that it leaves out a task with the condition %s',
  when => {
    const { steps, todos } = importTasks([`{ name: Log out, command: docker logout, when: "${when}" }`])
    expect(steps).toEqual([])
    expect(todos).toContainEqual(
      expect.stringMatching(/the secret is assumed to be set and non-empty.*: Log out$/),
    )
  },
)
