import { quote } from '../../../src/plan/quote.ts'
import type { Draw } from './draw.ts'
import { MADE, WITH_FIXTURES } from './fixtures.ts'
import {
  type Arguments,
  AWKWARD_TEXTS,
  callModule,
  type Case,
  FILE as path,
  FOLDER,
  printTask,
  type Subjects,
  writeFile,
} from './subject.ts'

/** Both tools record how long they would sleep, in a file that is compared. The polls and time limits of jobs really sleep. */
const WITH_SLEEP_RECORDER = {
  standIns: {
    '/usr/bin/sleep': `#!/bin/sh\ncase $1 in 0.* | 1) exec busybox sleep "$1" ;; esac\ngrep -qzx runbook-limit /proc/$PPID/cmdline && exec busybox sleep "$1"\necho "$1" >>${FOLDER}/slept\n`,
  },
  python: `import signal, time
def record(seconds):
    if seconds > 1:
        with open('${FOLDER}/slept', 'a') as file: print(seconds, file=file)
signal.alarm, time.sleep = record, lambda seconds: None`,
}

/** A reboot is only recorded, with the files that the host has then. It clears runbook's notes under /run, as a real one does. */
const RECORD_REBOOT = `cd ${FOLDER}; echo reboot $(cat a b) >>log; rm -rf /run/runbook/owed`
const WITH_REBOOT_RECORDER = {
  standIns: {
    '/usr/local/sbin/shutdown': `#!/bin/sh\n${RECORD_REBOOT}\n`,
    '/usr/bin/systemctl': `#!/bin/sh\ncase $1 in is-system-running) echo running ;; reboot) ${RECORD_REBOOT} ;; *) exit 1 ;; esac\n`,
  },
  python: `from ansible.plugins import loader
loader.connection_loader.get('local', class_only=True).transport = 'stand-in'
action = loader.action_loader.get('reboot', class_only=True)
action.DEFAULT_BOOT_TIME_COMMAND = 'wc -l ${FOLDER}/log'
action.get_distribution = lambda self, variables: {'name': 'debian', 'version': '12', 'family': 'debian'}
action.get_shutdown_command = lambda self, variables, distribution: '/usr/local/sbin/shutdown'`,
}

/** Words of a command line, quoted in the ways that people use. */
function drawWords(draw: Draw, ...others: readonly string[]): string {
  const drawWord = (): string => {
    const text = draw.pick(...AWKWARD_TEXTS)
    const bare = draw.pick(
      'a',
      'a=b',
      '--k=v',
      'e\\ f',
      '""',
      'a"b c"d',
      '{{ 1 + 1 }}',
      '"{{ text }}"',
      '{{ text }}',
    )
    return draw.pick(quote(text), JSON.stringify(text), bare, bare, draw.pick('x', ...others))
  }
  return draw.several(4, drawWord).join(draw.pick(' ', ' ', '  '))
}

function drawCommand(draw: Draw, module: string, line: string, options: Arguments): Case {
  const guard = draw.fewKeys(1, { creates: [MADE, 'made'], removes: [`${FOLDER}/old`] })
  const folder = guard['creates'] === 'made' || draw.chance(30) ? { chdir: FOLDER } : {}
  const inline = Object.entries({ ...guard, ...folder }).map(([key, value]) => ` ${key}=${value}`)
  const task = draw.pick<Arguments[]>(
    { [module]: line + inline.join(''), args: options },
    { [module]: line, args: { ...guard, ...folder, ...options } },
    { [module]: { cmd: line, ...guard, ...folder, ...options } },
  )
  return {
    setup: draw.pick([], [': >old'], [': >old'], [': >made']),
    vars: { text: draw.pick('a', 'b  c', '', '-é', 7) },
    tasks: [task],
  }
}

function drawInput(draw: Draw): Arguments {
  return draw.someKeys(25, { stdin: ['text', 'a\nb\n', '', '-', 'é \\n\r\n'], stdin_add_newline: [false] })
}

function drawShellLine(draw: Draw): string {
  const words = drawWords(draw, '$((1 + 1))', '"$(echo a  b)"', '${none:-d}', '/etc/deb*n', '`echo a`')
  return `record ${words}${draw.pick('', '', ' # note', '; record b', '\nrecord c\n', ' </dev/null || :', ' \\\n  d')}`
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

/** The modules that run commands or wait, and the keywords around tasks. */
export const COMMAND_CASES: Subjects = {
  command: {
    machine: WITH_FIXTURES,
    draw: draw =>
      draw.chance(20)
        ? callModule('command', {
            argv: ['record', ...draw.several(4, () => draw.pick('', 1, ...AWKWARD_TEXTS))],
            ...drawInput(draw),
          })
        : drawCommand(
            draw,
            'command',
            `record ${drawWords(draw, '#x', '*', ';', '|', '>a')}`,
            drawInput(draw),
          ),
  },
  shell: {
    machine: WITH_FIXTURES,
    draw: draw =>
      drawCommand(draw, 'shell', drawShellLine(draw), {
        ...drawInput(draw),
        ...draw.someKeys(15, { executable: ['/bin/bash'] }),
      }),
  },
  raw: {
    machine: WITH_FIXTURES,
    draw: draw => ({
      setup: [],
      vars: { text: draw.pick('a', 'b  c', '') },
      tasks: [{ raw: drawShellLine(draw), args: draw.someKeys(15, { executable: ['/bin/bash'] }) }],
    }),
  },
  script: {
    draw(draw) {
      const line = `${draw.pick('run.sh', 'files/run.sh', 'input.sh')} ${drawWords(draw, '#x', '/etc/deb*n', '>/dev/null')}`
      return {
        setup: draw.pick([], [], [': >made']),
        vars: { text: draw.pick('a', 'b  c', '') },
        tasks: [
          draw.pick<Arguments[]>(
            { script: line, args: draw.someKeys(50, { creates: [MADE] }) },
            { script: `${line} creates=${MADE}` },
            { script: { cmd: line } },
          ),
        ],
      }
    },
  },
  keywords: { draw: drawKeywords },
  become_user: {
    isSlow: true,
    machine: WITH_FIXTURES,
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
  pause: {
    machine: WITH_SLEEP_RECORDER,
    onlyReads: true,
    draw(draw) {
      const length = draw.below(300) + 2
      return callModule('pause', {
        [draw.pick('seconds', 'minutes')]: draw.pick(length, String(length), length + 0.5),
        ...draw.someKeys(30, { prompt: AWKWARD_TEXTS }),
      })
    },
  },
  reboot: {
    machine: WITH_REBOOT_RECORDER,
    isSlow: true,
    draw(draw) {
      const edit = (name: string, notify: readonly string[]): Arguments => ({
        lineinfile: { path: `${FOLDER}/${name}`, line: 'new' },
        notify,
      })
      const args = draw.pick<Arguments[]>({}, { reboot_timeout: 60, msg: 'é' }, { test_command: 'true' })
      const handlers = [
        { name: 'boot', reboot: args },
        { name: 'note', shell: `echo note >>${FOLDER}/log` },
      ]
      return {
        setup: [': >log', ...['a', 'b'].map(name => `echo ${draw.pick('old', 'new')} >${name}`)],
        tasks: [edit('a', ['boot']), edit('b', draw.pick(['note'], ['boot', 'note'], ['note', 'boot']))],
        handlers: draw.pick(handlers, handlers.toReversed()),
      }
    },
  },
  wait_for: {
    machine: WITH_FIXTURES,
    failsAlike: true,
    renamesFile: true,
    isSlow: true,
    draw: draw =>
      callModule(
        'wait_for',
        {
          timeout: 1,
          ...draw.pick<Arguments[]>(
            {
              port: draw.pick(8000, '8000', 8001),
              ...draw.fewKeys(1, { host: ['localhost', '127.0.0.2'], state: ['present'] }),
            },
            { path, ...draw.fewKeys(1, { state: ['present', 'absent', 'stopped'] }) },
          ),
        },
        ...draw.pick([], [': >f'], ['ln -s nowhere f']),
      ),
  },
}
