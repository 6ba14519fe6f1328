import { describe, expect, it } from 'vitest'
import { compareSources, whyNoAnsible } from '../../external/ansible/compareJinja.ts'
import { importFiles } from './importFiles.ts'

/** A task that writes the text, so that the text is the effect of its step. */
const print = (text: string, more = ''): string =>
  `{ copy: { dest: /x, content: ${JSON.stringify(`is ${text}`)}, mode: "0644" }, ${more} }`

function importTasks(tasks: readonly string[], files: { readonly [path: string]: string } = {}) {
  const vars =
    '{ port: 80, people: [{ name: ann, keys: [a, b], on_duty: true }, { name: ben, keys: [c], on_duty: false }] }'
  return importFiles({ 'site.yml': `- hosts: w1\n  vars: ${vars}\n  tasks: [${tasks.join(', ')}]`, ...files })
}

function listTexts({ expand }: ReturnType<typeof importFiles>): readonly string[] {
  const { effects, codes } = expand()
  return [...codes, ...effects.map(effect => effect.replace('w1: is ', ''))]
}

describe('loops', () => {
  it.each([
    ['{{ item }}', 'with_sequence: start=2 end=3 format=n%d', ['n2', 'n3']],
    ['{{ item }}', 'with_sequence: "count={{ people | length }}"', ['1', '2']],
    ['{{ item.0 }}{{ item.1 }}', 'with_together: [[a, b], [1]]', ['a1', 'b']],
    ['{{ item.0 }}{{ item.1 }}', 'with_indexed_items: [a, b]', ['0a', '1b']],
    ['{{ i }}{{ item.name }}', 'loop: "{{ people }}", loop_control: { index_var: i }', ['0ann', '1ben']],
    ['{{ item.0.name }}{{ item.1 }}', `loop: "{{ people | subelements('keys') }}"`, ['anna', 'annb', 'benc']],
  ])('%s %s', (text, loop, texts) => {
    expect(listTexts(importTasks([print(text, loop)]))).toEqual(texts)
  })

  const overPeople = (more = ''): string =>
    `{ include_tasks: one.yml, loop: "{{ people }}", loop_control: { loop_var: person }, ${more} }`

  it("within a loop see the outer item, in values and in the outer loop's condition", () => {
    const inner = print('{{ person.name }} {{ home }} {{ item }}', `loop: "{{ person['keys'] }}"`)
    const files = { 'one.yml': `[{ set_fact: { home: "/home/{{ person.name }}" } }, ${inner}]` }
    expect(listTexts(importTasks([overPeople('when: person.on_duty')], files))).toEqual([
      'ann /home/ann a',
      'ann /home/ann b',
    ])
    expect(importTasks([overPeople(), print('{{ home }}')], files).reportEntries).toContain(
      "'home' is set inside a loop, and cannot be used after it",
    )
  })

  it('over files take those that match', () => {
    const { steps } = importTasks(
      ['{ copy: { src: "{{ item }}", dest: /etc/ }, with_fileglob: ["conf/*.cfg"] }'],
      {
        'files/conf/a.cfg': '',
        'files/conf/.b.cfg': '',
        'files/conf/c.txt': '',
      },
    )
    expect(steps[0]?.steps).toMatchObject([{ forEach: ['files/conf/a.cfg'], file: { path: '/etc/a.cfg' } }])
  })
})

describe('variables', () => {
  it('of a role come from a folder of files, from the roles that it needs, and reach the play by import_role', () => {
    const imported = importTasks(['{ import_role: { name: a } }', print('{{ one | default(0) }}')], {
      'roles/a/meta/main.yml': 'dependencies: [b]',
      'roles/a/defaults/main/first.yml': 'one: 1',
      'roles/a/tasks/main.yml': `[${print('{{ one }} {{ two | default(0) }}')}]`,
      'roles/b/defaults/main.yml': 'two: 2',
    })
    expect(listTexts(imported)).toEqual(['1 2', '1'])
  })

  it('from a named map fill only the names that are not defined', () => {
    const spread = `{ set_fact: { "{{ item.key }}": "{{ item.value }}" }, with_dict: "{{ os_vars }}", when: "not lookup('varnames', '^' + item.key + '$')" }`
    const tasks = [
      '{ include_vars: { file: os.yml, name: os_vars } }',
      spread,
      print('{{ port }} {{ unit }}'),
    ]
    expect(listTexts(importTasks(tasks, { 'vars/os.yml': '{ port: 1, unit: ssh }' }))).toEqual(['80 ssh'])
  })

  it('are read from YAML that only Ansible accepts', () => {
    const text = 'a: 1\nlist: [\n# first\n"x",\n"y" ]\nmap:\n  text: "one\n  two"\na: 2\n'
    const tasks = ['{ include_vars: more.yml }', print('{{ a }} {{ list }} {{ map.text }}')]
    expect(listTexts(importTasks(tasks, { 'vars/more.yml': text }))).toEqual(["2 ['x', 'y'] one two"])
  })

  it('keep the texts that only look like numbers', () => {
    const files = { 'vars/more.yml': 'list: [02:30, 08, 1e3, 1.5e3, 12:30, 017]' }
    const tasks = ['{ include_vars: more.yml }', print('{{ list }}')]
    expect(listTexts(importTasks(tasks, files))).toEqual(["['02:30', '08', '1e3', '1.5e3', 750, 15]"])
  })

  it('with numbers as keys get a remark', () => {
    const task = print('{{ ports | list }}', 'vars: { ports: { 443: a, 80: b } }')
    expect(importTasks([task]).reportEntries.join()).toContain("numeric keys of 'ports'")
  })

  it('from a missing file stop only the hosts that need it', () => {
    const { expand } = importTasks(['{ include_vars: old.yml, when: port == 1 }'])
    expect([expand().codes, expand({ port: 1 }).codes]).toEqual([[], ['RB0962']])
  })

  it('about another host are asked of that host', () => {
    const text =
      "{{ groups.web | map('extract', hostvars, ['ansible_default_ipv4', 'address']) | join(',') }}"
    expect(Object.values(importTasks([print(text)]).playbook.facts ?? {})).toMatchObject([
      { host: 'w1' },
      { host: 'w2' },
    ])
  })

  it("named like a method of Python's maps get a remark", () => {
    expect(importTasks([print('{{ people[0].keys }}')]).reportEntries.join()).toContain(
      "'.keys' is read as a key",
    )
  })
})

it('ends the play where a meta task says so', () => {
  const { expand } = importTasks([print('a'), '{ meta: end_host, when: port == 80 }', print('b')])
  expect([expand().effects.length, expand({ port: 81 }).effects.length]).toEqual([1, 2])
})

it("does not demand of a command the path under 'creates' that a later task writes", () => {
  const { steps } = importTasks(['{ command: iptables -F creates=/x }', print('a')])
  const [{ when, command } = {}] = steps[0]?.steps ?? []
  expect([when, command]).toEqual(['!facts.path_exists', { argv: ['iptables', '-F'] }])
})

it("remarks on the working folder of a command without 'chdir'", () => {
  const hasRemark = (line: string): boolean =>
    importTasks([`{ shell: ${line} }`])
      .reportEntries.join()
      .includes('runs in /,')
  expect([hasRemark('make'), hasRemark('make chdir=/srv')]).toEqual([true, false])
})

it('accepts an empty list of packages for another system', () => {
  const task = `{ apt: { name: "{{ none_yet }}" }, vars: { none_yet: [] }, when: "ansible_distribution == 'Ubuntu'" }`
  expect(importTasks([task]).expand().codes).toEqual([])
})

it.each([
  '{ file: { path: /x, state: directory, setype: public_content_t } }',
  '{ authorized_key: { user: ann, key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIB1aGDGYl5l0gvYmLzDNbYkBJsbGH1OVQpJBa9JTz+kw, path: /home/ann/.ssh/authorized_keys } }',
  '{ locale_gen: { name: nl_NL.UTF-8, state: absent } }',
  '{ apt: { name: optional }, ignore_errors: true }',
  '{ find: { paths: /etc, patterns: "a.*", use_regex: true }, register: found }',
  '{ command: make, async: 60, poll: 5 }',
  print(
    'a',
    `when: "ansible_selinux is defined and ansible_selinux != false and ansible_selinux.status == 'enabled'"`,
  ),
  print('a', 'when: ansible_facts.selinux and ansible_eth0.ipv4.address is defined'),
  print('{{ ansible_env.HOME }} {{ ansible_processor_cores }} {{ ansible_play_hosts }}'),
  print("{{ lookup('template', 'a.j2') }}"),
  print("{{ hostvars['w2']['ansible_' + device].ipv4.address }}", 'vars: { device: eth1 }'),
  `{ command: haproxy -v, register: r }, { set_fact: { v: "{{ r.stdout.split('/')[1] }}" } }, ${print('{{ v }}')}`,
  `{ shell: service ufw status, register: r, ignore_errors: true }, ${print('a', 'when: r.rc == 0')}`,
])('translates %s', task => {
  const { left, expand } = importTasks([task], { 'templates/a.j2': 'port {{ port }}\n' })
  expect([left, expand().codes]).toEqual([[], []])
})

const VARIABLES = {
  text: 'One\n\ntwo',
  path: '/a.b/c.tar.gz',
  port: 80,
  list: ['b', 'a', 'c'],
  map: { a: { x: 1 }, b: { x: 2 } },
  json: '{"a": [1, 2.0, null], "b": "\\u00e9"}',
}

it.skipIf(whyNoAnsible() !== undefined).each([
  [
    'template',
    [
      ...['', "'c'", "'cblock'", "'xml'", "'erlang'", "decoration='; '"].map(
        style => `{{ text | comment(${style}) }}`,
      ),
      "{{ '%s:%s' | format(path, port) }} {{ 'p%s' % port }} {{ '{}-{}'.format(port, 1) }} {{ '{1}{0}'.format(1, 2) }} {{ '=' * 3 }}",
      "{{ path | splitext | first }} {{ path | splitext | last }} {{ '.rc' | splitext | last }}{{ 'a.b/c' | splitext | first }}",
      "{{ path | hash }} {{ path | hash('sha256') }} {{ path | md5 }} {{ path | checksum }}",
      "x {{ (port / 32) | round }} {{ (port / 7) | round(2) }} {{ 0.125 | round(2) }} {{ (port / 7) | round(0, 'ceil') | int }} {{ port | round }}",
      'x {{ (json | from_json).a }} {{ (json | from_json).b }} {{ list | reverse | join }}',
      "{{ text | regex_replace('^T', 'x', ignorecase=true, multiline=true) }}",
      "x {{ map | combine({'c': 1}, {'a': {'y': 2}}, recursive=true) }} {{ ['b'] | map('extract', map, 'x') | list }}",
      '{% for a, b in list | zip([1, 2]) %}{{ a }}{{ b }}{% endfor %} {% for a, b in list | product([1, 2]) %}{{ a }}{{ b }}{% endfor %}',
      "x {{ ['a'] is subset(list) }} {{ list is superset(['z']) }} {{ port is integer }} {{ path is integer }} {{ '12'.isdigit() }}",
      '{% macro line(key, value, end=";") %}\n{% if value is defined %}{{ key }} {{ value }}{{ end }}\n{% endif %}\n{% endmacro %}\n{{ line("a", port) -}}\n{{ line("b", unset) }}{{ line("c") }}{{ line(value=1, key=2, end="") }}\n',
      '{% set top = 1 %}{% macro row(n) %}{% for x in list %}{{ n }}{{ top }}{{ one | default("-") }}{% endfor %}{% endmacro %}{% for one in list %}{{ row(loop.index) }}{% endfor %}',
      "{% set all = [] %}{% for one in list %}{% set _ = all.append(one ~ port) %}{% if all.append(1) %}{% endif %}{% endfor %}x {{ all | join(',') }}",
    ],
  ],
  [
    'when',
    [`"{{ list[0] }}" in list`, `'/a.{{ list[0] }}' in path and {{ port }} > 79`, `path == "{{ port }}"`],
  ],
] as const)('gives what Ansible gives for idioms in a %s', (kind, sources) => {
  const { ours, theirs } = compareSources(kind, sources, VARIABLES)
  expect(theirs).not.toContain(null)
  expect(ours).toEqual(theirs)
})
