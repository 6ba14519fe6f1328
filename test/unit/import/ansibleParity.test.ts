// Places where a step means something else than the task that it looks like.
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { importFiles } from './importFiles.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

const toPlaybook = (tasks: readonly string[]): string => `- { hosts: all, tasks: [${tasks.join(', ')}] }`
const importTasks = (...tasks: readonly string[]) => importFiles({ 'site.yml': toPlaybook(tasks) })
const write = (content: string): string => `{ copy: { dest: /etc/x, content: "${content}", mode: '0644' } }`

describe("'creates' and 'removes'", () => {
  const listGuards = (...tasks: readonly string[]) =>
    importTasks(...tasks).steps.map(({ when, command }) =>
      typeof command === 'object' && (command.creates ?? command.unless) !== undefined ? 'goal' : when,
    )

  it.each(['touch /opt/done creates=/opt/done', 'rm -rf /opt/old removes=/opt/old'])(
    'stays the goal of %s',
    line => {
      expect(listGuards(`{ command: ${line} }`)).toEqual(['goal'])
      expect(importTasks(`{ command: ${line} }`).todos.join()).not.toContain('only meant to skip the command')
    },
  )

  it.each([
    'shell: mysql < /tmp/dump.sql removes=/tmp/dump.sql',
    'shell: /opt/old/stop && rm /run/old.pid removes=/opt/old/stop',
  ])('only guards %s', task => {
    expect(listGuards(`{ ${task} }`)).toEqual(['facts.path_exists'])
  })

  it('is the goal of only the last command that shares it', () => {
    const tasks = ['test -d /opt/done', 'mkdir /opt/done'].map(
      line => `{ command: ${line} creates=/opt/done }`,
    )
    expect(listGuards(...tasks)).toEqual(['!facts.path_exists', 'goal'])
  })

  it.each([
    'command: warm-cache creates=/opt/done',
    'command: touch /opt/done.tmp creates=/opt/done',
    'unarchive: { src: /tmp/app.tgz, dest: /opt, remote_src: true, creates: /etc/opted-out }',
  ])('only skips %s', task => {
    expect(listGuards(`{ ${task} }`)).toEqual(['!facts.path_exists'])
  })

  it.each([
    "command: 'warm-cache {{ item }} creates=/opt/{{ item }}', loop: [a, b]",
    "command: 'cp {{ item }} /opt/done creates=/opt/done', loop: [a, b]",
  ])('has a remark where it may be a only meant to skip the command: %s', task => {
    const { todos } = importTasks(`{ ${task} }`)
    expect(todos).toContainEqual(expect.stringContaining("does not create the path under 'creates'"))
  })

  it('says that an archive which does not create the path is unpacked in every run', () => {
    const { todos } = importTasks(
      '{ unarchive: { src: /a.tgz, dest: /opt, remote_src: true, creates: /b, extra_opts: [--strip-components=1] } }',
    )
    expect(todos).toContainEqual(expect.stringContaining('unpacked in every run'))
  })

  describe('with the path in a variable', () => {
    const importWith = (path: string, task: string) => importTasks(`{ ${task}, vars: { v: '${path}' } }`)

    it.each([
      ['creates', 'made', '/srv/${{ vars.v }}'],
      ['removes', 'made', '/srv/${{ vars.v }}'],
      ['creates', '/made', '${{ vars.v }}'],
    ])("looks for '%s: %s' where Ansible does after 'chdir'", (key, path, expected) => {
      const { playbook } = importWith(path, `command: { cmd: build, ${key}: '{{ v }}', chdir: /srv }`)
      expect(playbook.facts?.['path_exists']?.argv?.at(-1)).toBe(expected)
    })

    it.each([
      ['made', "command: { cmd: build, creates: '{{ v }}' }", 'relative to an unknown folder'],
      ['/opt/app-*', "command: { cmd: build, creates: '{{ v }}' }", 'wildcards'],
      ['~/made', "command: { cmd: build, removes: '{{ v }}', chdir: /srv }", 'wildcards'],
      [
        'made',
        "unarchive: { src: /a.tgz, dest: /opt, remote_src: true, creates: '{{ v }}' }",
        'relative to an unknown folder',
      ],
    ])('leaves %s in %s to a person', (path, task, reason) => {
      expect(importWith(path, task).todos).toContainEqual(expect.stringContaining(reason))
    })
  })
})

describe('the exit code of a missing program', () => {
  const run = ([program = '', ...words]: readonly unknown[] = []): string =>
    spawnSync(String(program), words.map(String), { encoding: 'utf8' }).stdout.trim()
  const importProbe = (task: string) =>
    importTasks(`{ ${task}, register: r, failed_when: false }`, '{ command: fetch, when: r.rc == 2 }')

  it.each([
    ['command: /no/such/helm version', '2'],
    ['command: /no/such/helm version chdir=/', '2'],
    ['shell: /no/such/helm version', '127'],
    ['command: test -e /no/such/file', '1'],
  ])('is that of Ansible for %s', (task, code) => {
    expect(run(importProbe(task).playbook.facts?.['r_rc']?.argv)).toBe(code)
  })

  it.each([
    ['no-such-program', '2'],
    ["sh -c 'exit 127'", '127'],
  ])('is that of Ansible where a step keeps the result of %s', (line, code) => {
    const folder = createTempFolder(onTestFinished)
    const { command } = importProbe(`command: ${line}`).steps[0] ?? {}
    const argv = typeof command === 'object' ? command.argv : []
    run(argv?.map(word => word.replace(/^\/var\/lib\/runbook\/results\/.*/, folder)))
    expect(readFileSync(join(folder, 'rc'), 'utf8').trim()).toBe(code)
  })

  it("has a remark where 'failed_when' accepts it", () => {
    const hasRemark = (codes: string): boolean =>
      importTasks(`{ command: stop-old, register: r, failed_when: 'r.rc not in ${codes}' }`)
        .todos.join()
        .includes('missing program')
    expect([hasRemark('[0, 2]'), hasRemark('[0, 1]')]).toEqual([true, false])
  })
})

describe("'groups'", () => {
  const HOSTS = '[web]\nw2\nw1\n[db]\nd1\n[spare]\n[all:vars]\nansible_user=root\n'

  it.each([
    ["groups[which] | join(',')", 'w2,w1', 'w2,w0'],
    ["groups['web'] | join(',')", 'w2,w1', 'w2,w0'],
    ["groups['spare'] | join(',')", '', 'w0'],
    ["groups['all'] | join(',')", 'w2,w1,d1', 'w2,d1,w0'],
  ])('follows the hosts of the playbook in %s', (expression, imported, edited) => {
    const task = `{ copy: { dest: /etc/x, content: "<{{ ${expression} }}>" }, vars: { which: web } }`
    const { playbook, expand } = importFiles({ 'site.yml': toPlaybook([task]), 'hosts.ini': HOSTS })
    expect(expand().effects).toContain(`d1: <${imported}>`)
    delete playbook.hosts['w1']
    playbook.hosts['w0'] = { address: 'w0', roles: ['web', 'spare'] }
    expect(expand().effects).toContain(`d1: <${edited}>`)
  })

  it('says so where a list is too long to follow', () => {
    const files = {
      'site.yml': toPlaybook([write('{{ groups.web[0] }}')]),
      'hosts.ini': `[web]\n${'w'.repeat(200)}[1:10]\n`,
    }
    expect(importFiles(files).todos).toContainEqual(expect.stringContaining("'groups' lists the hosts"))
  })
})

it('says that the service manager is taken to be systemd', () => {
  const { todos } = importTasks(`{ command: rc-update, when: "ansible_facts.service_mgr != 'systemd'" }`)
  expect(todos).toContainEqual(expect.stringContaining("'ansible_service_mgr' is always"))
})

it("says that Ansible may repeat a 'run_once' that follows handlers", () => {
  const hasRemark = (notify: string): boolean =>
    importFiles({
      'site.yml': `- hosts: all
  pre_tasks: [{ command: a, when: size is defined, notify: [${notify}] }]
  tasks: [{ command: b, run_once: true }]
  handlers: [{ name: h, command: c }]`,
    }).todos.some(text => text.includes('may run the task on several hosts'))
  expect([hasRemark('h'), hasRemark('')]).toEqual([true, false])
})

it("converts 'run_once' and the date to `once` and the start time", () => {
  const { playbook } = importFiles({
    'site.yml': `- { hosts: all, tasks: [{ command: "mkdir /r/{{ ansible_date_time.date }}", run_once: true }] }`,
  })
  expect(JSON.stringify(playbook.steps)).toMatch(/"once":true.*startTime\(\\"%F/)
})

describe("lookup('env')", () => {
  // An unset variable gives an empty text in Ansible, which `default` replaces only if told to.
  it.each([
    ["lookup('env', 'ZONE') | default('a', true)", 'a'],
    ["lookup('env', 'ZONE') | d('a')", ''],
    ["lookup('env', 'ZONE') or 'a'", 'a'],
  ])('is optional in %s', (expression, unset) => {
    const { playbook, expand } = importTasks(write(`<{{ ${expression} }}>`))
    expect(playbook.vars).toMatchObject({ env_ZONE: '' })
    expect(expand().effects).toContain(`w1: <${unset}>`)
    expect(expand({ env_ZONE: 'b' }).effects).toContain('w1: <b>')
  })

  it('is asked for if any use has no fallback', () => {
    const uses = ["{{ lookup('env', 'ZONE') }}", "{{ lookup('env', 'ZONE') or 'a' }}"]
    for (const content of [uses.join(), uses.toReversed().join()])
      expect(importTasks(write(content)).playbook.vars).toMatchObject({ env_ZONE: null })
  })
})
