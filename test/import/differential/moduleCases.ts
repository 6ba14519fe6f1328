import { quote } from '../../../src/plan/quote.ts'
import type { Json } from '../../../src/plan/step.ts'
import type { Draw } from './draw.ts'

export type Arguments = { readonly [key: string]: Json }

/** The arguments of one module call, and the state of the host before it. */
export interface ModuleCase {
  /** Shell lines that run in the folder of the case. */
  readonly setup: readonly string[]
  readonly args: Arguments
}

/** Each case has a folder of its own, and a name for its account, group or unit. */
export interface Place {
  readonly folder: string
  readonly name: string
  readonly id: number
}

const LINES = [
  'Port 22',
  'Port 2222',
  '#Port 22',
  'Port',
  'pool a',
  'pool b',
  '',
  '  key = 1',
  'key=2',
  '[main]',
  '# end',
  'é ü',
  'a\\b',
  'Port 22\r',
]
const PATTERNS = [
  '^Port',
  '^#?Port ',
  '^pool',
  'key\\s*=',
  '22$',
  '^\\[main\\]',
  'nothing',
  '(?i)^port\\b',
  '^Port\\s',
  '^$',
]
const ATTRIBUTES = {
  mode: ['0600', '644', '0755', '2750', 'u=rw,g=r,o='],
  owner: ['daemon', 'root'],
  group: ['adm', 'root'],
}

export function writeFile(path: string, text: string): string {
  return `printf %s ${quote(text)} >${path}`
}

/** Makes `f` a file, a link to one, or nothing. */
export function drawFile(draw: Draw, lines: readonly string[] = LINES): readonly string[] {
  if (draw.chance(10)) return []
  const text = draw.several(6, () => draw.pick(...lines)).join('\n') + draw.pick('\n', '\n', '\n', '')
  const path = draw.chance(10) ? 'real' : 'f'
  return [
    writeFile(path, text.replace(/\r$/, '\r\n')),
    ...(draw.chance(30) ? [`chmod 640 ${path}; chown daemon:adm ${path}`] : []),
    ...(path === 'real' ? ['ln -s real f'] : []),
  ]
}

export function drawAttributes(draw: Draw, percent: number): Arguments {
  return draw.someKeys(percent, ATTRIBUTES)
}

function drawPosition(draw: Draw): Arguments {
  return draw.pick<Arguments>(
    {},
    {},
    { insertafter: draw.pick('EOF', ...PATTERNS) },
    { insertbefore: draw.pick('BOF', ...PATTERNS) },
  )
}

/** Most lines match their pattern, as in real tasks. With any other, Ansible may change the file in every run. */
function drawLine(draw: Draw): Arguments {
  const line = draw.pick('Port 22', 'Port 80', 'pool c', '  key = 1', 'a\\b', 'é ü')
  const fitting = PATTERNS.filter(pattern => new RegExp(pattern.replace('(?i)', ''), 'i').test(line))
  const regexp =
    fitting.length === 0 || draw.chance(3)
      ? draw.pick('nothing', 'nothing', '^\\[main\\]')
      : draw.pick(...fitting)
  return { line, ...draw.pick<Arguments>({}, { regexp }, { regexp }, { search_string: line.slice(0, 5) }) }
}

const KEYS = [
  'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIA1 ann',
  'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIA1 other',
  'ssh-rsa AAAAB3NzaC1yc2EAAAADAQAB2 ben',
  'no-pty ssh-rsa AAAAB3NzaC1yc2EAAAADAQAB3',
]

/** Draws cases for the modules that Ansible runs on the host alone, without an action plugin. */
export const MODULE_CASES: { readonly [module: string]: (draw: Draw, place: Place) => ModuleCase } = {
  lineinfile: (draw, { folder }) => ({
    setup: drawFile(draw),
    args: {
      path: `${folder}/f`,
      ...drawLine(draw),
      ...draw.someKeys(25, { state: ['absent', 'present'], create: [true], firstmatch: [true] }),
      ...draw.someKeys(5, { backrefs: [true], validate: ['grep -q . %s'] }),
      ...drawPosition(draw),
      ...drawAttributes(draw, 15),
    },
  }),
  blockinfile: (draw, { folder }) => ({
    setup: drawFile(draw, [
      ...LINES,
      ...Array<string>(4).fill('# BEGIN ANSIBLE MANAGED BLOCK\nold\n# END ANSIBLE MANAGED BLOCK'),
      '; BEGIN x\na\n; END x',
    ]),
    args: {
      path: `${folder}/f`,
      block: draw.pick('a', 'a\nb\n', 'old\n', '  a\n\n  b\n\n', '', 'a\\1 $x'),
      ...draw.someKeys(25, { state: ['absent', 'present'], create: [true], marker: ['; {mark} x'] }),
      ...draw.someKeys(8, { marker_begin: ['FROM'], marker_end: ['TO'] }),
      ...drawPosition(draw),
      ...drawAttributes(draw, 15),
    },
  }),
  replace: (draw, { folder }) => ({
    setup: drawFile(draw),
    args: {
      path: `${folder}/f`,
      ...draw.pick<Arguments>(
        {
          regexp: draw.pick(...PATTERNS),
          ...draw.someKeys(80, { replace: ['x', '# $1 @y', 'l\\nm', 'c\\\\d', 'ö'] }),
        },
        {
          regexp: draw.pick('^(pool) .*$', '^#(Port.*)', '^\\s+(key)', '^(\\w) '),
          replace: draw.pick('\\1', '<\\g<1>>'),
        },
      ),
      ...draw.someKeys(20, { after: ['\\[main\\]', 'pool a'], before: ['# end', 'key'] }),
      ...drawAttributes(draw, 15),
    },
  }),
  file: (draw, { folder }) => {
    const state = draw.pick('directory', 'directory', 'link', 'absent', 'touch', 'file')
    const before = draw.pick(
      drawFile(draw),
      [],
      ['mkdir -m 700 f', writeFile('f/inner', 'x')],
      ['mkdir real; ln -s real f'],
      ['ln -s nowhere f'],
    )
    return {
      setup: [writeFile('target', 'x'), ...before],
      args: {
        path: `${folder}/${state === 'directory' ? draw.pick('f', 'f', 'f/', 'a/b/f') : 'f'}`,
        state,
        ...(state === 'link' && {
          src: draw.pick('target', `${folder}/target`),
          ...draw.someKeys(50, { force: [true] }),
        }),
        ...(state === 'directory' && draw.someKeys(25, { recurse: [true] })),
        ...drawAttributes(draw, state === 'link' ? 10 : 45),
      },
    }
  },
  command: (draw, { folder }) => ({
    setup: draw.pick([], [writeFile('made', '')]),
    args: {
      _raw_params: draw.pick(
        'touch made',
        "touch made 'a b' \"c'd\" e\\ f",
        'touch made #x a=b *',
        'tee made',
        'mkdir -p made ";" "|"',
      ),
      chdir: folder,
      ...draw.someKeys(40, { creates: ['made', `${folder}/made`], stdin: ['text', 'a\nb\n'] }),
      ...draw.someKeys(15, { stdin_add_newline: [false] }),
    },
  }),
  group: (draw, { name, id }) => ({
    setup: draw.pick([], [`groupadd ${name}`], [`groupadd -g ${id} ${name}`]),
    args: {
      name,
      ...draw.someKeys(40, { gid: [id, id + 1], system: [true, false], state: ['present', 'absent'] }),
    },
  }),
  user: (draw, { folder, name, id }) => ({
    setup: draw.pick(
      [],
      [],
      [`groupadd ${name}`],
      [`useradd -m -d $PWD/home -G adm,mail -c Old ${name}`],
      [`useradd -u ${id} -d $PWD/home ${name}`],
    ),
    args: {
      name,
      home: `${folder}/${draw.pick('home', 'home', 'home', 'other')}`,
      ...draw.someKeys(30, {
        uid: [id, id + 1],
        shell: ['/bin/bash'],
        comment: ['Ann A'],
        group: ['users'],
        groups: ['adm', 'news,adm', ['news'], ''],
      }),
      ...draw.someKeys(25, {
        system: [true],
        create_home: [false],
        state: ['absent', 'present'],
        remove: [true],
        append: [true],
      }),
    },
  }),
  'ansible.posix.authorized_key': (draw, { name }) => ({
    setup: [
      `mkdir home; useradd -d $PWD/home ${name}`,
      ...(draw.chance(65)
        ? [
            'mkdir -m 700 home/.ssh',
            writeFile(
              'home/.ssh/authorized_keys',
              [...new Set(draw.several(3, () => draw.pick(KEYS[0], KEYS[2], KEYS[3], '# note')))]
                .map(line => `${line}\n`)
                .join(''),
            ),
            'chmod 600 home/.ssh/*',
          ]
        : []),
      `chown -R ${name}: home`,
    ],
    args: {
      user: name,
      key: draw.pick(...KEYS, `${KEYS[0]}\n${KEYS[2]}\n`),
      ...draw.someKeys(25, { state: ['absent'], exclusive: [true] }),
    },
  }),
  systemd: (draw, { folder, name }) => ({
    setup: [
      writeFile(
        `/etc/systemd/system/${name}.service`,
        `[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=sh -c "echo start >>${folder}/log"\nExecReload=sh -c "echo reload >>${folder}/log"\n[Install]\nWantedBy=multi-user.target\n`,
      ),
      ...(draw.chance(50) ? [`systemctl --no-reload -q enable ${name}`] : []),
      ...(draw.chance(50) ? [`systemctl start ${name}`] : []),
    ],
    args: {
      name,
      ...draw.someKeys(70, {
        state: ['started', 'stopped', 'restarted', 'reloaded'],
        enabled: [true, false],
      }),
    },
  }),
}
