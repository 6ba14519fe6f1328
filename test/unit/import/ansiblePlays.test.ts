import { beforeAll, describe, expect, it } from 'vitest'
import { type ImportedPlays, importPlays } from '../../../src/import/ansible/convert/plays.ts'
import { SECRET_NOT_COPIED } from '../../../src/import/ansible/secretValues.ts'
import type { PlaybookFiles } from '../../../src/import/ansible/task.ts'
import { renderDraft } from '../../../src/playbook/draft.ts'
import type { CustomStep } from '../../../src/playbook/generated/schema.gen.ts'
import { loadStepTools } from '../../../src/steps/language/interpreters.ts'
import { createExampleHosts } from '../../support/exampleHosts.ts'
import { placeholder } from './importFiles.ts'

beforeAll(loadStepTools)

const files: { readonly [path: string]: string } = {
  'files/motd': 'hello\n',
  'files/site': '',
  'files/a.tgz': '',
  'files/ann.pub': 'ssh-ed25519 AAAA ann\n',
  'templates/plain.j2': 'no Jinja\n',
  'templates/now.j2': '{{ lookup("pipe", "date") }}\n',
  'tasks/more.yml': '- name: Inner\n  file: path={{ base }}/inner state=absent\n',
  'vars/hidden.yml': '$ANSIBLE_VAULT;1.1;AES256\n6231\n',
  'one/defaults.yml': 'size: 1\n',
  'one/tasks.yml': '- shell: one {{ size }}\n',
  'two/defaults.yml': 'size: 2\n',
  'two/tasks.yml': '- shell: two {{ size }}\n',
  'tasks/self.yml': '- import_tasks: self.yml\n',
}

const beside: PlaybookFiles = {
  find(name, kind) {
    const path = [`${kind}/${name.replace(/\/$/, '')}`, name].find(one => Object.hasOwn(files, one))
    return path === undefined ? undefined : { path, isFolder: path === 'files/site', mode: '0644' }
  },
  part: (role, part) => [`${role}/${part}.yml`].find(path => Object.hasOwn(files, path)),
  read: path => files[path],
}

const options = { name: 'site', head: [], beside, hosts: createExampleHosts() }

function made(text: string, ...groups: readonly string[]): ImportedPlays {
  const all = importPlays(text, { ...options, hosts: createExampleHosts(...groups) })
  if ('message' in all) throw new Error(`${all.line}: ${all.message}`)
  return all
}

/** A play with these tasks on all hosts. */
function play(tasks: string, more = ''): ImportedPlays {
  const vars =
    'vars: { base: /srv, port: 80, live: true, tags: [a, b], db_password: hunter2, words: "two words" }'
  const indented = tasks.trim().replaceAll(/^/gm, '    ')
  return made(`- hosts: all\n  become: yes\n  ${vars}\n${more}  tasks:\n${indented}\n`)
}

function stepsOf({ draft }: ImportedPlays): readonly CustomStep[] {
  return draft.playbook.steps ?? []
}

/** Why each step is none yet. */
function whys({ draft }: ImportedPlays): readonly string[] {
  return draft.remarks.flatMap(({ text, original }) =>
    original === undefined ? [] : [text.replace('not translated: ', '')],
  )
}

describe('a task becomes a step', () => {
  it.each<readonly [string, object]>([
    [
      'copy: src=motd dest=/etc/ mode=0644',
      { file: { path: '/etc/motd', source: 'files/motd', mode: '0644' } },
    ],
    [
      'copy: { content: "{{ base }}\\n", dest: /x, mode: 0600, owner: ann }',
      { file: { path: '/x', content: '${{ endLines(vars.base, 1) }}', mode: '0600', owner: 'ann' } },
    ],
    [
      'copy: { content: "pw={{ db_password }}", dest: /x }',
      { file: { path: '/x', content: 'pw=${{ secret("env:DB_PASSWORD") }}' } },
    ],
    [
      'template: { src: plain.j2, dest: /x, mode: "0644", validate: "visudo -cf %s" }',
      {
        file: {
          path: '/x',
          source: 'templates/plain.j2',
          mode: '0644',
          validate: { argv: ['visudo', '-cf', '${{ file }}'] },
        },
      },
    ],
    [
      'ansible.builtin.file: { path: /x, state: link, src: y, force: yes }',
      { file: { path: '/x', state: 'link', target: 'y' } },
    ],
    [
      'apt: { name: [a, b=1.2-3], install_recommends: no, update_cache: yes }',
      { package: { names: ['a', 'b=1.2-3'] } },
    ],
    ['dnf: name="a, b" state=latest', { package: { names: ['a', 'b'], state: 'latest' } }],
    [
      'apt: { name: "{{ tags }}", state: absent }',
      { package: { names: ['${{ vars.tags }}'], state: 'absent' } },
    ],
    ['apt: name=a', { package: { names: ['a'], recommends: true } }],
    [
      'deb822_repository: { name: Our_Tools, uris: "https://a.example.org", suites: [b], signed_by: "https://a.example.org/key" }',
      {
        packageSource: {
          name: 'our-tools',
          url: 'https://a.example.org',
          suites: ['b'],
          keyUrl: 'https://a.example.org/key',
        },
      },
    ],
    ['apt: upgrade=dist', { package: { upgrade: 'all' } }],
    ['service: { name: cron, state: started, enabled: yes }', { service: { name: 'cron' } }],
    ['file: { path: /x, mode: "0600" }', { permissions: { path: '/x', mode: '0600' } }],
    [
      'lineinfile: { path: /x, regexp: "^pool ", line: pool a }',
      { line: { path: '/x', line: 'pool a', match: '^pool ', occurrence: 'last' } },
    ],
    [
      'copy: { dest: /x, content: "ann ALL=(ALL) NOPASSWD: ALL", mode: "0440" }',
      { file: { path: '/x', content: 'ann ALL=(ALL) NOPASSWD: ALL', mode: '0440' } },
    ],
    ['ufw: { rule: allow, port: 80, proto: tcp }', { firewall: { backend: 'ufw', ports: ['80/tcp'] } }],
    ['command: echo {{ words }}', { command: { argv: ['echo', '${{ words(toText(vars.words)) }}'] } }],
    ['shell: make\nregister: r\nfailed_when: r.rc > 1', { command: { shell: 'make', exits: [0, 1] } }],
    ['systemd: name=x state=stopped enabled=no', { service: { name: 'x', state: 'stopped' } }],
    [
      'user: { name: ann, uid: 2001, groups: "a,b", append: yes, password: "{{ db_password }}" }',
      { user: { name: 'ann', uid: 2001, password: '${{ secret("env:DB_PASSWORD") }}', groups: ['a', 'b'] } },
    ],
    ['group: { name: ops, gid: 2000 }', { group: { name: 'ops', gid: 2000 } }],
    [
      `authorized_key: { user: ann, key: "{{ lookup('file', 'ann.pub') }}" }`,
      { user: { name: 'ann', authorizedKeys: ['ssh-ed25519 AAAA ann'] } },
    ],
    [
      'cron: { name: Back up, minute: 0, hour: "3", job: "/srv/backup +\\\\%F" }',
      { cron: { name: 'back-up', schedule: '0 3 * * *', command: '/srv/backup +%F' } },
    ],
    [
      'ansible.posix.sysctl: { name: vm.swappiness, value: "10" }',
      { sysctl: { name: 'vm.swappiness', value: 10 } },
    ],
    [
      'mount: { path: /data, src: /dev/sdb, fstype: ext4, state: mounted }',
      { mount: { path: '/data', source: '/dev/sdb', type: 'ext4' } },
    ],
    [
      'command: make -C {{ base }} "a b" creates=/srv/made',
      { command: { argv: ['make', '-C', '${{ vars.base }}', 'a b'] }, when: '!facts.path_exists' },
    ],
    [
      'shell: make > log\nargs: { chdir: /srv/it s, executable: /bin/bash, creates: log }\nbecome_user: ann',
      {
        command: {
          argv: ['env', '--chdir=/srv/it s', '/bin/bash', '-c', 'make > log'],
          creates: '/srv/it s/log',
          user: 'ann',
        },
      },
    ],
    ['command: id\nbecome: no', { command: { argv: ['id'], user: '${{ host.user }}' } }],
    [
      'git: { repo: "https://example.org/a.git", dest: /srv/a, version: v1.2 }',
      { git: { url: 'https://example.org/a.git', path: '/srv/a', version: 'v1.2' } },
    ],
    [
      'git: { repo: /srv/a.git, dest: /srv/a }',
      { git: { url: '/srv/a.git', path: '/srv/a', branch: 'HEAD' } },
    ],
    [
      `get_url: { url: "https://example.org/a.gz", dest: /srv/, mode: 0644, checksum: "sha256:${'a'.repeat(64)}" }`,
      {
        download: {
          url: 'https://example.org/a.gz',
          path: '/srv/a.gz',
          sha256: 'a'.repeat(64),
          mode: '0644',
        },
      },
    ],
    ['wait_for: port={{ port }} timeout=30', { waitFor: { port: '${{ vars.port }}', withinSeconds: 30 } }],
    ['hostname: name=w1', { system: { hostname: 'w1' } }],
    ['copy: { src: site/, dest: /srv/ }', { file: { path: '/srv', source: 'files/site' } }],
    [
      'copy: { src: site, dest: /srv, mode: 0600 }',
      { file: { path: '/srv/site', source: 'files/site', mode: '0600' } },
    ],
    [
      'unarchive: { src: a.tgz, dest: /srv/a/ }',
      { file: { path: '/srv/a', source: 'files/a.tgz', extract: '.' } },
    ],
    ['ping:\n', {}],
    ['apt: update_cache=yes\n', {}],
  ])('%s', (task, step) => {
    const all = play(`- name: It\n${task.replaceAll(/^/gm, '  ')}`)
    expect(whys(all)).toEqual([])
    expect(stepsOf(all)).toEqual(Object.keys(step).length === 0 ? [] : [{ name: 'It', ...step }])
  })
})

describe('what has no counterpart is no step, and says why', () => {
  it.each([
    [
      'copy: { src: motd, dest: /x, mode: 644 }',
      "mode 644 without quotes is a different number to Ansible: quote it, as in '0644'",
    ],
    ['lineinfile: { path: /x, line: a, mode: u+x }', "mode 'u+x' depends on the current mode of the file"],
    ['copy: { src: none, dest: /x }', "'none' was not found"],
    ['copy: { src: motd, dest: /x, follow: yes }', "'follow: true' has no runbook equivalent"],
    ['copy: { src: motd, dset: /x }', "'dest' is missing"],
    ['copy: src=motd dest=/x colour=red', "'colour' has no runbook equivalent"],
    ['template: { src: now.j2, dest: /x }', "the lookup 'pipe'"],
    [
      `authorized_key: { user: ann, key: "{{ lookup('file', 'motd') }}" }`,
      `'motd' contains more than public keys, and ${SECRET_NOT_COPIED}`,
    ],
    [
      'lineinfile: { path: /x, regexp: "^(?!#)a", line: a }',
      "the pattern '^(?!#)a' is not valid RE2, which has no look-around or back references",
    ],
    [
      'command: ls $HOME',
      "the command has '$' or '~', which Ansible expands on the host: write the full path",
    ],
    [
      'command: "mysql --password=hunter2"',
      'secrets are not imported: refer to the secret where it is used, as in ${{ secret("env:NAME") }}',
    ],
    [
      'shell: id\nwhen: ansible_mounts',
      "'ansible_mounts' is an Ansible variable without a runbook equivalent",
    ],
    ['shell: id\nwith_lines: ls', "'with_lines'"],
    ['docker_plugin: { name: x }', "the module 'docker_plugin'"],
    ['', 'the task names no module'],
    ['copy: { src: motd, dest: /x }\nfile: path=/y', "the task names two modules, 'copy' and 'file'"],
  ])('%s', (task, why) => {
    const all = play(`- name: It\n${task.replaceAll(/^/gm, '  ')}`)
    expect(whys(all)).toEqual([why])
    expect(stepsOf(all)[0]).toEqual(placeholder('It'))
  })
})

it('shows beside it what was written, without secrets', () => {
  const all = play(`- name: Account of the database
  mongodb_user:
    name: app   # the program
    password: hunter2
    token: "{{ db_password }}"
    key: !vault |
      $ANSIBLE_VAULT;1.1;AES256
      6231336539
    login: user=root password=hunter2
    other: user={{ base }} password={{ db_password }} priv=all`)
  expect(renderDraft(all.draft, 'x.json')).toContain(`  # TODO not translated: the module 'mongodb_user'
  #   name: Account of the database
  #   mongodb_user:
  #     name: app   # the program
  #     password: (hidden)
  #     token: "{{ db_password }}"
  #     key: !vault (hidden)
  #     login: user=root password=(hidden)
  #     other: user={{ base }} password={{ db_password }} priv=all
  - name: Account of the database
`)
  expect(JSON.stringify(all)).not.toMatch(/hunter2|6231336539/)
})

describe('around tasks', () => {
  it('loops, and names what tells the items apart', () => {
    const all = play(`
- name: Links
  file: { path: "/a/{{ item.from }}", src: "{{ item.to }}", state: link }
  loop: [{ from: x, to: y }, { from: z, to: y }]
- name: Tags
  group: name={{ one }}
  with_items: "{{ tags }}"
  loop_control: { loop_var: one, label: x }`)
    expect(stepsOf(all)).toEqual([
      {
        name: 'Links ${{ item.from }}',
        forEach: [
          { from: 'x', to: 'y' },
          { from: 'z', to: 'y' },
        ],
        file: { path: '/a/${{ item.from }}', state: 'link', target: '${{ item.to }}' },
      },
      { name: 'Tags', forEach: '${{ vars.tags }}', group: { name: '${{ item }}' } },
    ])
  })

  it('has handlers follow the steps that notify them, once each time they run', () => {
    const handlers = `  handlers:
    - name: Restart web
      service: { name: web, state: restarted }
      listen: web changed
    - name: Unused
      shell: id\n`
    const all = play(
      `
- name: One
  group: name=a
  notify: Restart web
- name: Two
  group: name=b
  notify: [web changed]
- meta: flush_handlers
- name: Three
  docker_plugin: name=x
  notify: web changed`,
      handlers,
    )
    expect(stepsOf(all).map(({ name, onChange }) => [name, onChange])).toEqual([
      ['One', undefined],
      ['Two', undefined],
      ['Restart web', ['One', 'Two']],
      ['Three', undefined],
      ['Restart web (2)', ['Three']],
    ])
  })

  it('follows the changes that a condition asks for', () => {
    const all = play(`
- name: Settings
  copy: { src: motd, dest: /x, mode: "0644" }
  register: settings
- name: Keys
  copy: { src: motd, dest: /y, mode: "0644" }
  register: keys
- name: Restart it
  service: { name: web, state: restarted }
  when: [settings is changed or keys.changed, live]
- name: Both
  shell: id
  when: [settings.changed, keys.changed]
- name: A file
  copy: { src: motd, dest: /z, mode: "0644" }
  when: keys.changed`)
    expect(stepsOf(all).slice(2)).toEqual([
      {
        name: 'Restart it',
        when: 'vars.live',
        onChange: ['Settings', 'Keys'],
        risk: 'interrupts',
        command: { argv: ['systemctl', 'restart', 'web'] },
      },
      placeholder('Both'),
      placeholder('A file'),
    ])
  })

  it('carries conditions over', () => {
    const when = (text: string): string | undefined => stepsOf(play(`- shell: id\n  when: ${text}`))[0]?.when
    expect(when('live')).toBe('vars.live')
    expect(when('not live and port > 80')).toBe('!vars.live && vars.port > 80')
    expect(when('[live, port == 80]')).toBe('vars.live && vars.port == 80')
    expect(when(`"'a' in tags or base == '/srv'"`)).toBe('"a" in vars.tags || vars.base == "/srv"')
    expect(when("ansible_distribution != 'Ubuntu'")).toBe('vars.ansible_distribution != "Ubuntu"')
    expect(when("ansible_facts['distribution_major_version'] | int >= 12")).toBe(
      'toInt(machine.release.split(".")[0]) >= 12',
    )
    expect(when('inventory_hostname == "w1"')).toBe('host.name == "w1"')
    expect(when(`"base.startswith('/srv')"`)).toBe('vars.base.startsWith("/srv")')
    expect(when("ansible_os_family == 'Debian' or ansible_os_family == 'FreeBSD'")).toBe(
      'vars.ansible_os_family == "Debian"',
    )
    expect(stepsOf(play("- pkgng: name=x\n  when: ansible_os_family == 'FreeBSD'"))).toEqual([])
    expect(when('base is defined')).toBeUndefined()
    expect(when('other is defined')).toBe('has(vars.other)')
  })

  it('takes blocks and other files apart, with what they say', () => {
    const all = play(`
- when: live
  become_user: ann
  block:
    - name: A
      shell: id
    - name: More
      import_tasks: more.yml
      when: port == 80
      become_user: root`)
    expect(stepsOf(all)).toEqual([
      { name: 'A', when: 'vars.live', command: { shell: 'id', user: 'ann' } },
      {
        name: 'Inner',
        when: 'vars.live && vars.port == 80',
        file: { path: '${{ vars.base }}/inner', state: 'absent' },
      },
    ])
  })

  it('leaves out what runs only if somebody asks for its tags', () => {
    const all = play('- shell: id\n  tags: [never, debug]\n- block: [{ shell: id }]\n  tags: never')
    expect(stepsOf(all)).toEqual([])
    expect(all.reportEntries.map(({ text }) => text)).toContain(
      "the task has the tag 'never', so it does not run",
    )
  })

  it('refuses the tasks of a block or another file where what is said of it has no counterpart', () => {
    expect(whys(play('- import_tasks: more.yml\n  port: 2222'))).toEqual([
      "'port': runbook uses one SSH port per host",
    ])
  })

  it('gives a role what it is called with, whatever another one has under that name', () => {
    const all = made(`- hosts: all
  become: yes
  roles: [one, two, { role: two, size: 3 }]`)
    expect(all.draft.playbook.vars).toEqual({ size: 1, size_2: 2, size_3: 3 })
    const shells = stepsOf(all).map(({ steps }) => steps?.[0]?.command)
    expect(shells).toEqual([
      { shell: 'one ${{ vars.size }}' },
      { shell: 'two ${{ vars.size_2 }}' },
      { shell: 'two ${{ vars.size_3 }}' },
    ])
  })

  it('ends where a file includes itself', () => {
    expect(whys(play('- import_tasks: self.yml'))).toEqual(["'tasks/self.yml' includes itself"])
  })

  it('asks for values that nobody sets', () => {
    const all = play('- group: name={{ team }}')
    expect(all.draft.playbook.vars).toEqual({ team: null })
    expect(all.draft.remarks).toContainEqual(expect.objectContaining({ path: ['vars', 'team'], todo: true }))
  })
})

describe('plays', () => {
  it('are groups, with their hosts and how many at once', () => {
    const all = made(
      `- import_playbook: none.yml
- name: Web
  hosts: web,db
  serial: 30%
  max_fail_percentage: 10
  tasks: [{ group: name=a }]
- hosts: web:!old
  tasks: [{ group: name=b }]
- hosts: localhost
  tasks: [{ group: name=c }]`,
      'web',
      'db',
    )
    expect(stepsOf(all)).toEqual([
      placeholder('Play on hosts'),
      {
        name: 'Web',
        hosts: ['web', 'db'],
        atOnce: '30%',
        mayFail: '10%',
        steps: [{ name: 'group name=a', group: { name: 'a' } }],
      },
      { name: 'Play on web:!old', hosts: ['web1'], steps: [{ name: 'group name=b', group: { name: 'b' } }] },
      { name: 'Play on localhost', steps: [placeholder('group name=c')] },
    ])
    expect(whys(all)).toEqual([
      "'none.yml' cannot be read",
      'this runs on localhost, but runbook runs steps only over SSH',
    ])
    expect(all.draft.playbook.hosts).toEqual({
      web1: { address: 'web1.invalid', roles: ['web'] },
      db1: { address: 'db1.invalid', roles: ['db'] },
    })
  })

  it('take turns only by a number or a share', () => {
    expect(whys(made('- hosts: all\n  serial: some\n  tasks: [{ shell: id }]'))).toEqual([
      "'serial' must be a number or a percentage",
    ])
  })

  it('take what stands in an encrypted file from the environment', () => {
    const all = made(`- hosts: all
  become: true
  vars_files: [hidden.yml]
  tasks:
  - copy: { content: "{{ token }}", dest: /x, mode: "0600" }`)
    expect(stepsOf(all)[0]?.file).toEqual({ path: '/x', content: '${{ secret("env:TOKEN") }}', mode: '0600' })
    expect(all.draft.remarks.map(({ text }) => text)).toContain(
      'secrets are read from the environment: TOKEN',
    )
  })

  it('come from any editor', () => {
    const text =
      '\uFEFF---\r\n- hosts: all\r\n  tasks:\r\n  - name: A\r\n    shell: |\r\n      id\r\n      who\r\n'
    expect(stepsOf(made(text))).toMatchObject([{ name: 'A', command: { argv: ['sh', '-c', 'id\nwho'] } }])
    expect(importPlays('- apt: name=x\n', options)).toMatchObject({
      message: expect.stringContaining('this file has tasks') as string,
    })
    expect(importPlays('- hosts: all\n  vars:\n    a: {{ b }}\n', options)).toEqual({
      line: 3,
      message: "a value that begins with '{{' must be put in quotes",
    })
    expect(importPlays('- hosts: all\n\ttasks: []\n', options)).toMatchObject({
      line: 2,
    })
  })
})
