import type { Draw } from './draw.ts'
import { type Arguments, callModule, FOLDER, type Subjects, writeFile } from './subject.ts'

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
const MODES = ['0600', '644', '0755', '2750', 'u=rw,g=r,o=']
const RELATIVE_MODES = ['u+x', 'go-w,o-r', 'u=rwX,g=rX,o=']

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

export function drawAttributes(
  draw: Draw,
  percent: number,
  modes = [...MODES, ...RELATIVE_MODES],
): Arguments {
  return draw.someKeys(percent, { mode: modes, owner: ['daemon', 'root'], group: ['adm', 'root'] })
}

function drawPosition(draw: Draw): Arguments {
  return draw.pick<Arguments[]>(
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
  return { line, ...draw.pick<Arguments[]>({}, { regexp }, { regexp }, { search_string: line.slice(0, 5) }) }
}

const path = `${FOLDER}/f`

const BLOCK = '# BEGIN ANSIBLE MANAGED BLOCK\nold\n# END ANSIBLE MANAGED BLOCK'

/** The modules that Ansible runs on a file of the host, without an action plugin. */
export const FILE_CASES: Subjects = {
  lineinfile: {
    draw: draw =>
      callModule(
        'lineinfile',
        {
          path,
          ...drawLine(draw),
          ...draw.someKeys(25, { state: ['absent', 'present'], create: [true], firstmatch: [true] }),
          ...draw.someKeys(5, { backrefs: [true], validate: ['grep -q . %s'] }),
          ...drawPosition(draw),
          ...drawAttributes(draw, 15, MODES),
        },
        ...drawFile(draw),
      ),
  },
  blockinfile: {
    draw: draw =>
      callModule(
        'blockinfile',
        {
          path,
          block: draw.pick('a', 'a\nb\n', 'old\n', '  a\n\n  b\n\n', '', 'a\\1 $x'),
          ...draw.someKeys(25, { state: ['absent', 'present'], create: [true], marker: ['; {mark} x'] }),
          ...draw.someKeys(8, { marker_begin: ['FROM'], marker_end: ['TO'] }),
          ...drawPosition(draw),
          ...drawAttributes(draw, 15, MODES),
        },
        ...drawFile(draw, [...LINES, ...Array<string>(4).fill(BLOCK), '; BEGIN x\na\n; END x']),
      ),
  },
  replace: {
    draw: draw =>
      callModule(
        'replace',
        {
          path,
          ...draw.pick<Arguments[]>(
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
          ...drawAttributes(draw, 15, MODES),
        },
        ...drawFile(draw),
      ),
  },
  ini_file: {
    inspect: {
      options: String.raw`[ ! -e ${path} ] || awk '/^\[/ { section = $0; next } !/^[#;]|^$/ { gsub(/ /, ""); print section, $0 | "sort" }' ${path}`,
    },
    draw: draw =>
      callModule(
        'community.general.ini_file',
        {
          path,
          section: draw.pick('main', 'main', 'other'),
          option: draw.pick('key', 'a.b'),
          value: draw.pick('1', 2, 'x y', ''),
          ...draw.someKeys(20, { state: ['absent'], no_extra_spaces: [true], create: [false] }),
          ...drawAttributes(draw, 10, MODES),
        },
        ...drawFile(draw, [
          '[main]',
          '[main]',
          '[other]',
          'key = 1',
          'key=2',
          ';key = 3',
          '  key = 1',
          'key',
          'keys = 1',
          'a.b = 1',
          'axb = 1',
          '',
        ]),
      ),
  },
  pam_limits: {
    inspect: { limits: `awk '{ sub(/#.*/, "") } NF { $1 = $1; print | "sort -u" }' ${path}` },
    draw: draw =>
      callModule(
        'community.general.pam_limits',
        {
          dest: path,
          domain: draw.pick('*', '@ops', 'ann'),
          limit_type: draw.pick('soft', '-'),
          limit_item: 'nofile',
          value: draw.pick(1024, 'unlimited'),
          ...draw.someKeys(20, { comment: ['ours'] }),
        },
        ...drawFile(draw, [
          '* soft nofile 1024',
          '*\tsoft\tnofile\t2 # old',
          ' ann - nofile 9',
          '#@ops soft nofile 1',
          '@ops hard nofile 1',
          '',
        ]),
      ),
  },
  file: {
    draw(draw) {
      const state = draw.pick('directory', 'directory', 'link', 'absent', 'touch', 'file')
      const folder = [
        'mkdir -m 2700 f',
        writeFile('f/inner', 'x'),
        draw.pick(':', 'chmod 766 f/inner', 'ln -s ../target f/link'),
      ]
      const args = {
        path: `${FOLDER}/${state === 'directory' ? draw.pick('f', 'f', 'f/', 'a/b/f') : 'f'}`,
        state,
        ...(state === 'link' && {
          src: draw.pick('target', `${FOLDER}/target`),
          ...draw.someKeys(50, { force: [true] }),
        }),
        ...(state === 'directory' && draw.someKeys(25, { recurse: [true] })),
        ...drawAttributes(draw, state === 'link' ? 10 : 45),
      }
      const before = draw.pick(drawFile(draw), [], folder, ['mkdir real; ln -s real f'], ['ln -s nowhere f'])
      return callModule('file', args, writeFile('target', 'x'), ...before)
    },
  },
  command: {
    draw: draw =>
      callModule(
        'command',
        {
          ...draw.pick<Arguments[]>(
            { _raw_params: draw.pick('touch made', "touch made 'a b' \"c'd\" e\\ f") },
            { _raw_params: draw.pick('touch made #x a=b *', 'mkdir -p made ";" "|"') },
            {
              _raw_params: 'tee made',
              stdin: draw.pick('text', 'a\nb\n'),
              stdin_add_newline: draw.chance(70),
            },
          ),
          chdir: FOLDER,
          ...draw.someKeys(40, { creates: ['made', `${FOLDER}/made`] }),
        },
        ...draw.pick([], [writeFile('made', '')]),
      ),
  },
}
