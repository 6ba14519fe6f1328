import type { Draw } from './draw.ts'
import { drawAttributes, drawFile } from './fileCases.ts'
import {
  type Arguments,
  callModule,
  type Case,
  FOLDER,
  printTask,
  type Subjects,
  writeFile,
} from './subject.ts'

/** Files beside the playbook. */
export const PLAYBOOK_FILES: { readonly [path: string]: string } = {
  'files/plain': 'plain {{ text }}\n',
  'templates/page.j2':
    '{{ ansible_managed | comment }}\n{% for port in [22, 80] %}\n  {% if port > 22 %}\nport {{ port }}\n  {% endif %}\n{% endfor %}\n',
  'templates/facts.j2': `${'os_family distribution distribution_release distribution_major_version architecture pkg_mgr userspace_bits python.version.minor all_ipv4_addresses system kernel processor_vcpus memtotal_mb'
    .split(' ')
    .map(name => `{{ ansible_${name} }}`)
    .join('\n')}\n`,
  'files/run.sh': '#!/bin/sh\nprintf "[%s]" "$@" >>/srv/case/made\n',
  'vars/Debian.yml': 'by_system: "debian {{ 1 + 1 }}"\n',
  'vars/RedHat.yml': 'by_system: redhat\n',
}

const path = `${FOLDER}/f`

/** Archives and a repository in /tmp, which a web server offers on the sandbox's loopback. */
export const WITH_DOWNLOADS = {
  prepare: `mkdir -p /tmp/www/app/bin; cd /tmp/www; echo a >app/a; echo b >app/bin/b; chmod 750 app/bin/b; echo '{"tag": "v1"}' >latest
tar -czf app.tgz --owner=daemon app; python3 -m zipfile -c app.zip app; busybox httpd -p 127.0.0.1:8000
cd app; git() { command git -c user.name=a -c user.email=a "$@"; }
git init -qb main; git add .; git commit -qm one; git tag v1.0; git branch old; echo c >a; git commit -qam two`,
}
export const URL = 'http://127.0.0.1:8000'

function drawWrite(draw: Draw, module: string, source: Arguments): Case {
  const dest = 'content' in source ? path : draw.pick(path, path, path, `${FOLDER}/`)
  const options = draw.someKeys(15, { force: [false], validate: ['test -s %s'] })
  return callModule(module, { dest, ...source, ...drawAttributes(draw, 45), ...options }, ...drawFile(draw))
}

function drawKeywords(draw: Draw): Case {
  const edit = { lineinfile: { path, line: 'a', create: true } }
  const log = draw.pick<Arguments[]>(
    { shell: `echo ran >>${FOLDER}/log` },
    { file: { path: `${FOLDER}/old`, state: 'absent' } },
  )
  const entries = [{ n: 'a', group: 'adm' }, { n: 'b', state: 'absent' }, { n: 'c' }]
  const grep = { command: `grep -q ${draw.pick('a', 'b')} ${path}`, failed_when: false, changed_when: false }
  const optionalKeys = {
    state: "{{ item.state | default('present') }}",
    group: '{{ item.group | default(omit) }}',
  }
  const play = draw.pick<Omit<Case, 'setup'>[]>(
    {
      tasks: [
        { ...log, when: false, register: 'r' },
        printTask("{{ r is defined }} {{ r is skipped }} {{ r.stdout | default('none') }}"),
      ],
    },
    { tasks: [{ ...edit, notify: 'r' }], handlers: [{ ...log, listen: 'r' }] },
    {
      tasks: [
        { ...edit, register: 'r' },
        { ...log, when: 'r is changed' },
      ],
    },
    {
      tasks: [
        edit,
        { stat: { path }, register: 'r' },
        { ...printTask(''), when: 'r.stat.exists and r.stat.size < 3' },
      ],
    },
    { tasks: [edit, { ...grep, register: 'r' }, { ...printTask(''), when: 'r.rc == 0' }] },
    { tasks: [{ lineinfile: { path, line: '{{ item.n }}', create: true, ...optionalKeys }, loop: entries }] },
    {
      tasks: [
        {
          shell: `touch ${FOLDER}/g; exit 2`,
          args: { creates: `${FOLDER}/g` },
          register: 'r',
          failed_when: 'r.rc not in [0, 2]',
        },
      ],
    },
    {
      tasks: [{ ...printTask('{{ item.0.n }}{{ item.1 }}'), with_subelements: [[{ n: 'a', s: [1] }], 's'] }],
    },
    {
      vars: { target: '{{ inventory_hostname }}' },
      tasks: [{ block: [edit], delegate_to: '{{ target }}', run_once: true }],
    },
    {
      vars: { extra: { A: 1, B: 'b c' } },
      tasks: [{ shell: `echo "$A$B" >${path}`, environment: '{{ extra }}' }],
    },
    {
      vars: { a: 1, b: 'x' },
      tasks: [
        { ...edit, when: 'vars[item] is defined and lookup("vars", item) == "x"', loop: ['a', 'b', 'c'] },
      ],
    },
  )
  return { setup: [': >old', ...draw.pick([], [writeFile('f', 'a\n')], [writeFile('f', 'b\n')])], ...play }
}

/** The modules with an action plugin, and the keywords around tasks. These cases run as plays. */
export const PLAYBOOK_CASES: Subjects = {
  copy: {
    draw: draw =>
      drawWrite(
        draw,
        'copy',
        draw.pick<Arguments[]>(
          { src: 'plain' },
          { content: draw.pick('a', 'a\n', '{{ 1 + 1 }}\n', 'é') },
          { src: '/etc/debian_version', remote_src: true },
        ),
      ),
  },
  template: {
    draw: draw =>
      drawWrite(draw, 'template', {
        src: 'page.j2',
        ...draw.someKeys(30, { lstrip_blocks: [true], trim_blocks: [false] }),
      }),
  },
  shell: {
    draw: draw =>
      callModule(
        'shell',
        {
          ...draw.pick<Arguments[]>(
            { cmd: draw.pick('echo "$((1 + 1))" >>made', 'touch made # x\nmkdir -p "b c"') },
            { cmd: 'cat >made; touch a*', stdin: 'text' },
          ),
          chdir: FOLDER,
          ...draw.someKeys(30, { creates: ['made'], executable: ['/bin/bash'] }),
        },
        ...draw.pick([], [': >made']),
      ),
  },
  raw: {
    draw: draw => ({ setup: [], tasks: [{ raw: `echo ${draw.pick('a', '"b  c" | tr b d')} >>${path}` }] }),
  },
  script: {
    draw: draw => ({
      setup: draw.pick([], [': >made']),
      tasks: [
        {
          script: `run.sh ${draw.pick('', 'a "b c"', '{{ 1 + 1 }}')}`,
          args: draw.someKeys(50, { creates: [`${FOLDER}/made`] }),
        },
      ],
    }),
  },
  keywords: { draw: drawKeywords },
  become_user: {
    isSlow: true,
    machine: WITH_DOWNLOADS,
    draw(draw) {
      const task = draw.pick<Arguments[]>(
        { copy: { src: '/etc/debian_version', dest: path, remote_src: true } },
        { unarchive: { src: '/tmp/www/app.tgz', dest: FOLDER, remote_src: true, creates: `${FOLDER}/app` } },
        { file: { path, state: draw.pick('touch', 'directory') } },
        { file: { path, state: 'link', src: '/etc' } },
        { lineinfile: { path, line: 'a', create: true } },
        { command: `touch ${path}` },
      )
      return { setup: ['chown daemon .'], tasks: [{ ...task, become: true, become_user: 'daemon' }] }
    },
  },
  get_url: {
    machine: WITH_DOWNLOADS,
    draw: draw =>
      callModule(
        'get_url',
        {
          url: `${URL}/app/a`,
          dest: draw.pick(path, path, `${FOLDER}/`),
          ...draw.someKeys(40, {
            force: [true],
            checksum: ['sha256:a3a5e715f0cc574a73c3f9bebb6bc24f32ffd5b67b387244c2c909da779a1478'],
          }),
          ...drawAttributes(draw, 40),
        },
        ...drawFile(draw, ['old']),
      ),
  },
  unarchive: {
    machine: WITH_DOWNLOADS,
    draw(draw) {
      const src = draw.pick('/tmp/www/app.tgz', '/tmp/www/app.zip', `${URL}/app.tgz`)
      const options = draw.chance(50)
        ? { creates: `${FOLDER}/app` }
        : draw.someKeys(60, { ...(src.endsWith('tgz') && { extra_opts: [['--strip-components=1']] }) })
      return callModule(
        'unarchive',
        { src, dest: FOLDER, remote_src: true, ...options, ...drawAttributes(draw, 30) },
        ...draw.pick([], ['mkdir app; echo old >app/a']),
      )
    },
  },
  git: {
    machine: WITH_DOWNLOADS,
    ignored: /\/\.git$/,
    inspect: { commit: `git -C ${path} rev-parse HEAD` },
    draw: draw =>
      callModule(
        'git',
        { repo: '/tmp/www/app', dest: path, ...draw.someKeys(60, { version: ['main', 'old', 'v1.0'] }) },
        ...draw.pick([], ['git clone -q /tmp/www/app f'], ['git clone -qb old /tmp/www/app f']),
      ),
  },
  wait_for: {
    machine: WITH_DOWNLOADS,
    failsAlike: true,
    isSlow: true,
    draw: draw =>
      callModule(
        'wait_for',
        {
          timeout: 1,
          ...draw.pick<Arguments[]>(
            { port: draw.pick(8000, 8001) },
            { path, state: draw.pick('present', 'absent') },
          ),
        },
        ...draw.pick([], [': >f']),
      ),
  },
}
