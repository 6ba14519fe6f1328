// The things around the tasks. `npm run suite external/ansible-projects` compares them with Ansible itself.
import { describe, expect, it } from 'vitest'
import { BUILT_IN_ROLES } from '../../../src/playbook/references.ts'
import { importFiles } from './importFiles.ts'

const HOSTS = '[nodes]\na\nb\nc\n[manager]\nc\na\n[worker]\nb\n[all:vars]\nansible_user=deploy\n'

function importPlay(keys: string, files: object = {}, flags: object = {}) {
  return importFiles({ 'hosts.ini': HOSTS, 'site.yml': `- { ${keys} }`, ...files }, flags)
}

/** Lists the commands that tasks become on the host `a`, where they run as root. */
function listCommands(tasks: string, files: object = {}): readonly string[] {
  return importPlay(`hosts: a, become: yes, tasks: [${tasks}]`, files).expand().effects
}

describe('a task runs as', () => {
  const SETTINGS = { 'ansible.cfg': '[privilege_escalation]\nbecome = True\nbecome_user = app' }

  it.each([
    ['app app', '', SETTINGS],
    ['deploy deploy', 'become: no,', SETTINGS],
    ['deploy deploy', 'become_user: app,', {}],
    ['root deploy', 'become: yes,', { 'host_vars/a.yml': 'ansible_become: false' }],
    [
      'db app',
      'become_user: app,',
      { 'group_vars/manager.yml': 'ansible_become: yes', 'host_vars/c.yml': 'ansible_become_user: db' },
    ],
    ['root root', 'become: no, vars: { ansible_become: true },', {}],
    ['ops ops', 'vars: { ansible_user: ops },', {}],
    [
      'root root',
      'remote_user: root,',
      { 'hosts.ini': '[manager]\nc\na', 'ansible.cfg': '[defaults]\nremote_user=deploy' },
    ],
    ['ann ann', 'remote_user: ann,', { 'hosts.ini': '[manager]\nc\na' }],
  ])('%s with %s %o', (users, keys, files) => {
    const { effects } = importPlay(
      `hosts: manager, serial: 1, ${keys} tasks: [{ command: id }]`,
      files,
    ).expand()
    expect(effects.map(effect => /-u (\w+)/.exec(effect)?.[1] ?? 'root').join(' ')).toBe(users)
  })
})

describe('a play', () => {
  it.each([
    ['c a', 'hosts: manager, serial: 1', ''],
    ['c', 'hosts: manager', 'run_once: yes'],
    ['c b', 'hosts: "manager:worker", serial: 2', 'run_once: yes'],
    ['b', 'hosts: "all:!manager"', ''],
    ['c', 'hosts: "manager[0]"', ''],
    ['b c', 'hosts: "nodes[1:]"', ''],
    ['c b a', 'hosts: all, serial: [1, 1], order: reverse_sorted', ''],
    ['b', `hosts: "{{ target | default('worker') }}"`, ''],
  ])('runs on %s with %s %s', (hosts, keys, taskKeys) => {
    const { effects } = importPlay(`${keys}, tasks: [{ command: id, ${taskKeys} }]`).expand()
    expect(effects.map(effect => effect[0]).join(' ')).toBe(hosts)
  })

  it("sees groups by Ansible's names and in its order, also those named like runbook's own roles", () => {
    const line = "echo {{ groups.manager | join('+') }} {{ group_names | join('+') }}"
    expect(listCommands(`{ command: "${line}" }`)).toEqual(['a: echo c+a manager+nodes'])
  })

  it.each(BUILT_IN_ROLES)('runs on a group called %s', group => {
    const files = { 'hosts.ini': `b\n[${group}]\na`, [`group_vars/${group}.yml`]: 'word: ours' }
    expect(
      importPlay(`hosts: ${group}, tasks: [{ command: "echo {{ word }}" }]`, files).expand().effects,
    ).toEqual(['a: echo ours'])
  })

  it('finds files beside its own playbook, and those of ansible.cfg from the current folder', () => {
    const files = {
      'ansible.cfg': '[defaults]\nroles_path = shared\ninventory = hosts.ini',
      'top/site.yml': '- { import_playbook: sub/one.yml, vars: { y: imported } }',
      'top/group_vars/all.yml': 'z: top',
      'top/sub/one.yml': '- { hosts: a, become: yes, vars_files: [x.yml], roles: [app] }',
      'top/sub/x.yml': 'x: beside',
      'shared/app/defaults/main.yml': 'z: default',
      'shared/app/tasks/main.yml': '- { template: { src: lb/main.j2, dest: /x.conf, mode: "0644" } }',
      'shared/app/templates/lb/main.j2': "{{ x }} {% include 'part.j2' %}",
      'shared/app/templates/lb/part.j2': '{{ y }} {{ z }}',
    }
    const { expand } = importPlay('', files, { file: 'top/site.yml', inventory: undefined })
    expect(expand().effects).toContain('a: beside imported default')
  })

  it('sees the variables of a role that an included role has imported, below those of its own roles', () => {
    const files = {
      'roles/one/tasks/main.yml': '- import_role: { name: early }',
      'roles/early/vars/main.yml': '{ x: early, z: early }',
      'roles/two/vars/main.yml': 'x: two',
      'roles/two/tasks/main.yml': '- include_role: { name: inner }',
      'roles/inner/tasks/main.yml': '- command: echo {{ x }} {{ z }}',
    }
    expect(listCommands('{ include_role: { name: one } }, { include_role: { name: two } }', files)).toEqual([
      'a: echo two early',
    ])
  })

  it('that is refused has each of its tasks counted, and so has a block', () => {
    const { tasks } = importFiles({
      'site.yml': `- { hosts: localhost, roles: [app, missing], tasks: [{ command: id }, { debug: }] }
- { hosts: w1, tasks: [{ command: id }, { throttle: 1, block: [{ command: id }, { import_role: { name: other } }] }] }`,
      'roles/app/tasks/main.yml': '[{ command: id }, { command: id }]',
      'roles/other/tasks/main.yml': '[{ command: id }, { command: id }]',
    })
    expect(tasks).toEqual({ translated: 1, left: 7, unreadFiles: 1 })
  })
})

describe('a task', () => {
  it.each([
    [
      String.raw`command: 'docker volume create \ --name one "a \ b"'`,
      String.raw`docker volume create --name one a \ b`,
    ],
    [String.raw`shell: 'docker volume create \ --name one'`, 'sh -c docker volume create --name one'],
    [`command: "docker top --format '{{ '{{' }}.Names{{ '}}' }}'"`, 'docker top --format {{.Names}}'],
    [`command: "{% raw %}docker top --format '{{ .ID }}'{% endraw %}"`, 'docker top --format {{ .ID }}'],
    [
      'community.docker.docker_network: { name: back, driver: overlay }',
      'docker network create --driver overlay back',
    ],
    [
      'docker_stack: { name: shop, compose: [/a.yml], prune: yes }',
      'docker stack deploy --prune --compose-file /a.yml shop',
    ],
    ['docker_image: { name: web, tag: "1", source: pull }', 'docker pull web:1'],
  ])('%s', (task, command) => {
    expect(listCommands(`{ ${task} }`)).toEqual([`a: ${command}`])
  })

  it('keeps its tags, retries, rescue and always', () => {
    const task =
      '{ name: Try, command: id, register: r, until: r.rc == 0, retries: "{{ n }}", delay: 10, tags: "b,c" }'
    const block = `{ name: All, block: [${task}], rescue: [{ name: Undo, command: id }], always: [{ name: End, command: id }] }`
    expect(importPlay(`hosts: all, tags: a, vars: { n: 60 }, tasks: [${block}]`).steps).toMatchObject([
      {
        steps: [{ name: 'Try', tags: ['a', 'b', 'c'], retries: 60, retryDelaySeconds: 10 }],
        rescue: [{ name: 'Undo', tags: ['a'] }],
        always: [{ name: 'End' }],
      },
    ])
  })

  it('copies into a folder that is known by its name, and doubts another', () => {
    const copy = (dest: string) =>
      importPlay(`hosts: all, tasks: [{ copy: { src: a.conf, dest: ${dest} } }]`, { 'a.conf': '' })
    expect(copy('/etc/nginx/conf.d').steps).toMatchObject([{ file: { path: '/etc/nginx/conf.d/a.conf' } }])
    expect(copy('/srv/app').reportEntries.join()).toContain("'dest' is treated as a file")
  })

  it.each([
    ['ucp', 'shell: "docker run --rm {{ image }} install --admin-password {{ password }}"'],
    ['dtr', 'command: docker run --rm mirantis/dtr:2.9.0 join --ucp-node b'],
    ['swarm', 'docker_swarm: { state: join }'],
    ['stacks', 'docker_stack: { name: shop, compose: [/srv/shop.yml] }'],
    ['stacks', 'shell: cd /srv && docker stack deploy -c shop.yml shop'],
  ])('that does the work of %s leads to that section', (section, task) => {
    const { todos } = importPlay(`hosts: manager, vars: { image: "docker/ucp:3.2.6" }, tasks: [{ ${task} }]`)
    expect(todos.join('\n')).toMatch(new RegExp(`'${section}:'.*runbook init --from ssh://`))
  })
})

describe('a result', () => {
  const importTasks = (...tasks: readonly string[]) =>
    importPlay(`hosts: all, become: yes, tasks: [${tasks.join()}]`)

  it('that decides on several steps is read once', () => {
    const { playbook, steps } = importTasks(
      '{ name: Folder, command: mkdir /x }',
      '{ name: Look, command: ls /x, register: r }',
      `{ when: "r.stdout == ''", block: [{ command: touch /x/a }, { command: touch /x/b }] }`,
    )
    expect(steps[1]).toMatchObject({
      name: 'Look',
      command: { argv: expect.arrayContaining(['ls']) as unknown },
    })
    expect(playbook.facts).toEqual({
      r_stdout: { argv: ['cat', expect.stringMatching(/stdout$/)], after: 'Look' },
    })
  })

  it('of any command is kept if it is used, and the plan still sees what the command deletes', () => {
    const remove = '{ name: Remove, command: rm -v /srv/x, register: r }'
    expect(importTasks(remove).steps).toEqual([{ name: 'Remove', command: { argv: ['rm', '-v', '/srv/x'] } }])
    const { playbook, load } = importTasks(
      remove,
      `{ shell: "echo {{ hostvars[groups.manager[0]].r.stdout }}" }`,
    )
    expect(playbook.facts).toMatchObject({ r_stdout_c: { host: 'c', after: 'Remove' } })
    expect(load().findings).toEqual([])
    expect(load().selectedEntries[0]?.steps[0]?.risk).toBe('irreversible')
  })

  it('becomes an argument of a script, and is refused where it would run as code', () => {
    const use = (script: string) => importTasks('{ command: make, register: r }', `{ shell: "${script}" }`)
    expect(use('echo {{ r.stdout }} >/a').steps[1]).toMatchObject({
      command: { argv: ['sh', '-c', 'echo "${1}" >/a', 'sh', '${{ facts.r_stdout }}'] },
    })
    for (const script of ['rm -r /srv/{{ r.stdout }}', 'ssh db echo {{ r.stdout }}'])
      expect(use(script).load().findings).toMatchObject([{ code: 'RB0968' }])
  })

  it('can be tested by a filter, as before Ansible 2.9', () => {
    const { steps } = importTasks(
      '{ command: docker info, register: r, ignore_errors: yes }',
      '{ command: id, when: r|failed }',
    )
    expect(steps).toMatchObject([{ when: 'facts.r_rc != 0' }])
  })

  it('decides whether its own task has failed', () => {
    const { steps } = importTasks(
      `{ name: Make, command: make, register: r, failed_when: "'error' in r.stderr" }`,
    )
    expect(steps).toMatchObject([{ name: 'Make' }, { when: 'facts.r_stderr.contains("error")' }])
  })

  it.each([
    ['command: make', 'file: { path: "/{{ r.stdout }}", state: directory }', 'known only during the run'],
    ['command: make, no_log: yes', 'shell: "echo {{ r.stdout }}"', 'the result of an earlier task'],
    ['command: docker swarm init', 'shell: "echo {{ r.stdout }}"', 'a swarm secret'],
  ])('of %s is refused in %s', (first, second, why) => {
    expect(importTasks(`{ ${first}, register: r }`, `{ ${second} }`).left).toEqual([
      expect.stringContaining(why),
    ])
  })
})

it("shows the variables of a role that an included role imports to the latter's dependencies", () => {
  const files = {
    'roles/app/meta/main.yml': 'dependencies: [base]',
    'roles/app/tasks/main.yml': '- import_role: { name: late }',
    'roles/base/tasks/main.yml': '- command: echo {{ v }}',
    'roles/base/defaults/main.yml': 'v: base',
    'roles/late/vars/main.yml': 'v: late',
  }
  expect(listCommands('include_role: { name: app }', files)).toEqual(['a: echo late'])
})

it.each([
  ['a', 'late'],
  ['b', 'none'],
])(
  'shows the variables of a role that a file imports only once a host has included it: %s',
  (host, observed) => {
    const files = { 'a.yml': '- import_role: { name: late }', 'roles/late/vars/main.yml': 'v: late' }
    const include = `{ include_tasks: a.yml, when: "inventory_hostname == '${host}'" }`
    expect(listCommands(`${include}, command: "echo {{ v | default('none') }}"`, files)).toEqual([
      `a: echo ${observed}`,
    ])
  },
)

it.each([
  ['before', (use: string, role: string) => `${use}, ${role}`],
  ['after', (use: string, role: string) => `${role}, ${use}`],
])("keeps an included role's default from a task %s it, where other hosts have the variable", (_, order) => {
  const files = {
    'host_vars/b.yml': 'v: own',
    'roles/app/tasks/main.yml': '- command: echo app {{ v }}',
    'roles/app/defaults/main.yml': 'v: usual',
  }
  const tasks = order(`command: "echo {{ v | default('none') }}"`, 'include_role: { name: app }')
  expect(listCommands(tasks, files).toSorted()).toEqual(['a: echo app usual', 'a: echo none'])
})

it.each([
  ['include_tasks', []],
  ['import_tasks', ['a: id']],
])("weighs the tag 'always' of %s against a task's 'never'", (kind, commands) => {
  expect(
    listCommands(`{ ${kind}: a.yml, tags: always }`, {
      'a.yml': '- { command: id, tags: never }\n- command: ls',
    }),
  ).toEqual([...commands, 'a: ls'])
})

it.each([
  ['become: no, tasks: [import_role: { name: app }]', '${{ host.user }}'],
  ['tasks: [import_role: { name: app }]', undefined],
  ['become: no, roles: [app]', undefined],
])("weighs a dependency's 'become' against a play with %s", (keys, user) => {
  const { steps } = importPlay(`hosts: all, ${keys}`, {
    'ansible.cfg': '[privilege_escalation]\nbecome = False',
    'roles/app/meta/main.yml': 'dependencies: [{ role: base, become: yes }]',
    'roles/base/tasks/main.yml': '- command: id',
  })
  expect(steps[0]?.steps?.[0]?.command).toEqual({ argv: ['id'], user })
})

it("knows a group's first host where the inventory names another one earlier", () => {
  const include = '{ include_tasks: a.yml, when: "inventory_hostname == groups.web[0]" }'
  const { expand } = importPlay(`hosts: all, become: yes, tasks: [${include}]`, {
    'hosts.ini': '[db]\nc\n[web]\nb\nc',
    'a.yml': '- { command: id, run_once: yes }',
  })
  expect(expand().effects).toEqual(['b: id'])
})

it('lets include_vars of an earlier play win over a file of vars_files whose name is a template', () => {
  const first = '- { hosts: a, become: yes, tasks: [{ include_vars: early.yml }] }'
  const second = `- { hosts: a, become: yes, vars_files: ["{{ stem }}.yml"], tasks: [{ command: "echo {{ v }}" }] }`
  const { expand } = importFiles({
    'hosts.ini': `${HOSTS}stem=late\n`,
    'site.yml': `${first}\n${second}`,
    'early.yml': 'v: early',
    'late.yml': 'v: late',
  })
  expect(expand().effects).toEqual(['a: echo early'])
})

it.each([
  ['a block', 'block: [{ command: id, vars: { v: 1 } }]'],
  ['an import', 'import_tasks: a.yml'],
])("asks the condition of %s with the task's own variables", (_, outer) => {
  const files = { 'a.yml': '- { command: id, vars: { v: 1 } }' }
  expect(listCommands(`{ ${outer}, when: v is defined }`, files)).toEqual(['a: id'])
})
