import { describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { compareJinja, whyNoAnsible } from '../../external/ansible/compareJinja.ts'
import { importFiles } from './importFiles.ts'

const NOTIFYING =
  '  tasks: [{ name: Settings, copy: { dest: /etc/x, content: a, mode: "0644" }, notify: restart app }]\n'
const RESTART = { onChange: ['Settings'], command: { argv: ['systemctl', 'restart', 'app'] } }

describe('a handler', () => {
  it.each([
    ['of the play', '[{ name: restart app, service: name=app state=restarted }]'],
    ['from another file', '[{ import_tasks: more.yml }]'],
    ['with a variable in its name', '[{ name: "restart {{ unit }}", service: name=app state=restarted }]'],
    ['in a block', '[{ block: [{ name: restart app, service: name=app state=restarted }] }]'],
  ])('%s only restarts, and leaves the boot alone', (_, handlers) => {
    const { steps } = importFiles({
      'site.yml': `- hosts: all\n  vars: { unit: app }\n  handlers: ${handlers}\n${NOTIFYING}`,
      'more.yml': '- { name: restart app, service: name=app state=restarted }',
    })
    expect(steps).toMatchObject([{ name: 'Settings' }, RESTART])
  })

  it('that is missing gets a remark', () => {
    expect(importFiles({ 'site.yml': `- hosts: all\n${NOTIFYING}` }).reportEntries).toContainEqual(
      expect.stringContaining("is named 'restart app'"),
    )
  })
})

describe('values that change after the import', () => {
  const importPeople = () =>
    importFiles({
      'site.yml': `- hosts: w1
  vars: { people: [{ name: ann }] }
  tasks:
  - user: { name: "{{ item.name }}", state: "{{ item.state | default('present') }}", shell: "{{ item.shell | default(omit) }}" }
    loop: "{{ people }}"
  - copy: { dest: /x, content: "owner {{ owner | default('nobody') }}", mode: "0644" }`,
    })

  it('count, also under keys that no item had', () => {
    const { expand } = importPeople()
    expect(expand().effects.join()).not.toMatch(/--shell|userdel/)
    const { effects } = expand({
      owner: 'ben',
      people: [
        { name: 'ann', state: 'absent' },
        { name: 'ben', shell: '/bin/bash' },
      ],
    })
    expect(effects).toEqual(
      expect.arrayContaining(['w1: userdel ann', 'w1: usermod --shell /bin/bash ben', 'w1: owner ben']),
    )
  })

  it('are refused where no step was written for them', () => {
    expect(importPeople().expand({ people: [{ name: 'ann', state: 'gone' }] }).codes).toContain('RB0962')
  })
})

describe('variables', () => {
  const print = (name: string): string =>
    `[{ copy: { dest: /${name}, content: "${name} {{ size }}", mode: "0644" } }]`

  it("of a host beat the defaults of every role, and lose to a role's vars", () => {
    const { expand } = importFiles({
      'site.yml': '- { hosts: all, roles: [a, b] }\n- { hosts: all, roles: [c] }',
      ...Object.fromEntries(['a', 'b', 'c'].map(name => [`roles/${name}/tasks/main.yml`, print(name)])),
      'roles/a/defaults/main.yml': 'size: 1',
      'roles/b/defaults/main.yml': 'size: 2',
      'roles/c/vars/main.yml': 'size: 3',
    })
    expect(expand().effects).toEqual(['w1: a 5', 'w2: a 1', 'w1: b 5', 'w2: b 2', 'w1: c 3', 'w2: c 3'])
  })

  it('from set_fact hold from their task on, where its condition holds', () => {
    const { expand } = importFiles({
      'site.yml': `- hosts: all
  tasks:
  - { set_fact: { size: 1 }, when: size is not defined }
  - block: ${print('a')}
  - { set_fact: { size: "{{ size + 1 }}" }, when: inventory_hostname == "w2" }
  - block: ${print('b')}`,
    })
    expect(expand().effects).toEqual(['w1: a 5', 'w2: a 1', 'w1: b 5', 'w2: b 2'])
  })

  it('are secrets by name and value together', () => {
    const { playbook, reportEntries: output } = importFiles({
      'site.yml': `- hosts: w1
  vars: { password_max_days: 90, password_auth: "no", people: [{ name: ann, password: hunter2 }] }
  tasks:
  - copy: { dest: /x, content: "{{ password_max_days }} {{ password_auth }}", mode: "0644" }
  - { user: { name: "{{ item.name }}", password: "{{ item.password }}" }, loop: "{{ people }}" }`,
    })
    expect(playbook.vars).toEqual({
      password_max_days: 90,
      password_auth: 'no',
      people: [{ name: 'ann', password: '${{ secret("env:PEOPLE_0_PASSWORD") }}' }],
    })
    expect(JSON.stringify([playbook, output])).not.toContain('hunter2')
  })
})

describe('a registered command runs at planning time', () => {
  const isFact = (module: string, line: string): boolean => {
    const tasks = [
      { [module]: line, register: 'r', changed_when: false },
      { shell: 'id', when: 'r.stdout == "a"' },
    ]
    const vars = { path: '/etc/x', more: 'x; touch /etc/y', program: '/srv/deploy', java: '/opt/bin/java' }
    const { playbook } = importFiles({ 'site.yml': JSON.stringify([{ hosts: 'all', vars, tasks }]) })
    return Object.values(playbook.facts ?? {}).some(({ after }) => after === undefined)
  }

  it.each([
    'cat {{ path }} | grep "a|b" 2>/dev/null',
    'docker version',
    '{{ java }} -version 2>&1 | head -n 1',
    `php --version | awk -F . '{print $1"."$2}' | sed -e 's/^v//'`,
    'find /etc -name "*.conf" | sort -u',
  ])('if it is known to read: %s', line => {
    expect(isFact('shell', line)).toBe(true)
  })

  it.each([
    ...['touch version', 'mkdir -V', '/srv/deploy --version', '{{ program }} --version', 'make version'],
    ...[
      '/srv/migrate',
      'cat x >y',
      'cat x >/dev/null.old',
      'cat x; rm x',
      'echo "$(reboot)"',
      'cat {{ more }}',
    ],
    ...["cat x # it's\nrm x #'", 'sort -o x y', 'uniq x y', 'sed -i s/a/b/ x', "sed 's/a/b/w y' x"],
    ...[`awk '{ system("rm x") }'`, 'find /tmp -delete', 'find /tmp $OPTIONS', 'rpm -q --pipe reboot x'],
  ])('not otherwise: %s', line => {
    expect(isFact('shell', line)).toBe(false)
  })

  it("not if only the word after another program's -c looks harmless", () => {
    expect(isFact('command', 'tar -c cat -f /srv/x.tar')).toBe(false)
  })
})

it('copies and unpacks on the host as the user that the task becomes', () => {
  const { steps } = importFiles({
    'site.yml': `- hosts: all
  become: true
  become_user: ann
  tasks:
  - copy: { src: /a, dest: /b, remote_src: true }
  - unarchive: { src: /a.tgz, dest: /b, remote_src: true }`,
  })
  expect(steps).toMatchObject([{ command: { user: 'ann' } }, { command: { user: 'ann' } }])
})

it('keeps nested lists and nulls of the inventory', () => {
  const { playbook, expand } = importFiles({
    'group_vars/all.yml': 'pairs: [[a, 1], [], [b, null], null]',
    'site.yml': '- { hosts: w1, tasks: [{ copy: { dest: /x, content: "is {{ pairs }}", mode: "0644" } }] }',
  })
  expect(playbook.vars).toEqual({ pairs: [['a', 1], [], ['b', null], null] })
  expect(expand().effects).toEqual(["w1: is [['a', 1], [], ['b', None], None]"])
})

it('leaves the slashes in an expression alone when it takes a path apart', () => {
  const { expand } = importFiles({
    'site.yml': `- hosts: w1
  vars: { socket: /run/app/x.sock, url: "http://a" }
  tasks:
  - file: { path: "{{ socket | dirname }}", state: directory, owner: app }
  - copy: { dest: "/srv/{{ url | replace('http://', '') }}", content: "", mode: "0644", validate: "true %s" }`,
  })
  expect(expand().effects.join()).toMatch(/\/run\/app\b.*\/srv\/a\b/)
})

describe('a delegated task', () => {
  const importTask = (keys: string) =>
    importFiles({
      'site.yml': `- hosts: all\n  vars: { target: "{{ inventory_hostname }}", word: a }\n  tasks: [{ ${keys} }]`,
    })

  it('stays on its host if that is the delegate, until the value changes', () => {
    const { expand } = importTask('command: touch /x, delegate_to: "{{ target }}"')
    expect(expand().effects).toEqual(['w1: touch /x', 'w2: touch /x'])
    expect(expand({ target: 'w2' }).codes).toContain('RB0962')
  })

  it('runs once on another host of the play', () => {
    const { expand, reportEntries: output } = importTask('command: "touch /{{ word }}", delegate_to: w2')
    expect(expand().effects).toEqual(['w2: touch /a'])
    expect(output).toContain('the step runs once on w2, whereas Ansible runs the task once per host')
  })

  it.each([
    ['command: "touch /{{ inventory_hostname }}", delegate_to: w2', 'uses per-host values'],
    ['command: "touch /{{ size | default(1) }}", delegate_to: w2', 'uses per-host values'],
    ['command: touch /x, delegate_to: lb', 'outside the play'],
    ['local_action: command touch /x', 'runs on localhost'],
    ['command: "cat /{{ inventory_hostname }}", register: r, delegate_to: w2', 'uses per-host values'],
  ])('is not translated: %s', (keys, why) => {
    expect(importTask(keys).reportEntries.join()).toContain(why)
  })
})

it('prints YAML that has the data of the variable', () => {
  const config = { z: ['no', '010', 1, null], a: { 'b: c': 'x\ny', on: true } }
  const tasks = [{ copy: { dest: '/x', content: '{{ config | to_nice_yaml }}', mode: '0644' } }]
  const [effect = ''] = importFiles({
    'site.yml': JSON.stringify([{ hosts: 'w1', vars: { config }, tasks }]),
  }).expand().effects
  expect(parse(effect.replace('w1: ', ''), { version: '1.1' })).toEqual(config)
})

it('refuses a task whose expression would be too long for a playbook', () => {
  const when = Array.from({ length: 80 }, (_, i) => `size | default(0) != ${i}`)
  const { reportEntries: output } = importFiles({
    'site.yml': JSON.stringify([{ hosts: 'all', tasks: [{ shell: `id {{ [${when.join()}] }}` }] }]),
  })
  expect(output).toContain('an expression becomes longer than 2000 characters')
})

it('finds a role of a collection beside the playbook', () => {
  const { expand } = importFiles({
    'site.yml': '- { hosts: w1, roles: [acme.base.motd] }',
    'collections/ansible_collections/acme/base/roles/motd/tasks/main.yml': '- command: touch /x',
  })
  expect(expand().effects).toEqual(['w1: touch /x'])
})

it('has a placeholder for a task that is not translated only on the hosts that need it', () => {
  const { expand } = importFiles({
    'site.yml': '- hosts: all\n  vars: { wanted: false }\n  tasks: [{ zfs: name=x, when: wanted }]',
  })
  expect(expand()).toEqual({ effects: [], codes: [] })
  expect(expand({ wanted: true }).effects).toEqual(
    ['w1', 'w2'].map(host => `${host}: false this task was not translated from Ansible`),
  )
})

it.skipIf(whyNoAnsible() !== undefined).each(['when', 'string', 'template'] as const)(
  'gives what Ansible gives for a random %s',
  { timeout: 600_000 },
  kind => {
    const count = Number(process.env['CASES'] ?? 60)
    const tally = compareJinja(kind, count, process.env['SEED'] ?? '1')
    if (process.env['CASES'] !== undefined)
      process.stdout.write(`${kind}: ${JSON.stringify({ ...tally, silent: tally.silent.length })}\n`)
    expect(tally.silent).toEqual([])
    expect(tally.same).toBeGreaterThan(count * 0.8)
  },
)
