import type { Draw } from './draw.ts'
import { type Arguments, AWKWARD_TEXTS, callModule, FILE, type Subjects, writeFile } from './subject.ts'

const LINES = [
  ...['Port 22', 'Port 2222', '#Port 22', 'Port', 'pool a', 'pool b', '', '  key = 1', 'key=2', '[main]'],
  ...['# end', 'é ü', 'a\\b', 'Port 22\r', '-n', '1.0', '01'],
]
const PATTERNS = [
  ...['^Port', '^#?Port ', '^pool', 'key\\s*=', '22$', '^\\[main\\]', 'nothing', '(?i)^port\\b', '^Port\\s'],
  ...['^$', '-n', '^é', '^\\w \\w$', '^(pool|Port) [a2]+'],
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
    ...(draw.chance(20) ? [`chmod 640 ${path}; chown daemon:adm ${path}`] : []),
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

function drawTarget(draw: Draw): Arguments {
  return {
    [draw.pick('path', 'path', 'dest')]: FILE,
    ...drawAttributes(draw, 10, MODES),
    ...draw.someKeys(3, { backup: [true] }),
  }
}

function drawPosition(draw: Draw): Arguments {
  return draw.pick<Arguments[]>(
    {},
    {},
    { insertafter: draw.pick('EOF', 'BOF', ...PATTERNS) },
    { insertbefore: draw.pick('BOF', ...PATTERNS) },
  )
}

/** Most lines match their pattern, as in real tasks. With any other, Ansible may change the file in every run. */
function drawLine(draw: Draw): Arguments {
  const line = draw.pick(
    'Port 22',
    'Port 80',
    'pool c',
    '  key = 1',
    'a\\b',
    '1',
    draw.pick(...AWKWARD_TEXTS),
  )
  const fitting = PATTERNS.filter(pattern => new RegExp(pattern.replace('(?i)', ''), 'i').test(line))
  const regexp =
    fitting.length === 0 || draw.chance(3)
      ? draw.pick('nothing', 'nothing', '^\\[main\\]')
      : draw.pick(...fitting)
  if (draw.chance(4)) return { regexp: '^(pool) (a)', line: draw.pick('\\1 c', '\\g<1> \\2'), backrefs: true }
  return { line, ...draw.pick<Arguments[]>({}, { regexp }, { regexp }, { search_string: line.slice(0, 5) }) }
}

const BLOCK = '# BEGIN ANSIBLE MANAGED BLOCK\nold\n# END ANSIBLE MANAGED BLOCK'

const INI_LINES = [
  ...[
    '[main]',
    '[main]',
    '[other]',
    '[a b.c]',
    'key = 1',
    'key=2',
    ';key = 3',
    '  key = 1',
    'key',
    'keys = 1',
  ],
  ...['a.b = 1', 'axb = 1', 'é k = 1', '', '# note'],
]

const LIMITS = [
  ...['* soft nofile 1024', '*\tsoft\tnofile\t2 # old', ' ann - nofile 9', '#@ops soft nofile 1'],
  ...['@ops hard nofile 1', '1000: hard nproc unlimited', '* soft core 0', ''],
]

const onFile = { renamesFile: true, ignored: /~$/ } as const

/** The modules that edit a file of the host. */
export const EDIT_CASES: Subjects = {
  lineinfile: {
    ...onFile,
    draw: draw =>
      callModule(
        'lineinfile',
        {
          ...drawTarget(draw),
          ...drawLine(draw),
          ...draw.someKeys(25, { state: ['absent', 'present'], create: [true, 'no'], firstmatch: [true] }),
          ...draw.someKeys(3, { backrefs: [true], validate: ['grep -q . %s'] }),
          ...drawPosition(draw),
        },
        ...drawFile(draw),
      ),
  },
  blockinfile: {
    ...onFile,
    draw: draw =>
      callModule(
        'blockinfile',
        {
          ...drawTarget(draw),
          block: draw.pick(
            'a',
            'a\nb\n',
            'old\n',
            '  a\n\n  b\n\n',
            '',
            'a\\1 $x',
            draw.pick(...AWKWARD_TEXTS),
          ),
          ...draw.someKeys(25, {
            state: ['absent', 'present'],
            create: [true],
            marker: ['; {mark} x', '; {mark} x', '<!-- {mark} é* -->'],
          }),
          ...draw.someKeys(5, { marker_begin: ['FROM'], marker_end: ['TO'], validate: ['test -f %s'] }),
          ...drawPosition(draw),
        },
        ...drawFile(draw, [...LINES, ...Array<string>(4).fill(BLOCK), '; BEGIN x\na\n; END x']),
      ),
  },
  replace: {
    ...onFile,
    draw: draw =>
      callModule(
        'replace',
        {
          ...drawTarget(draw),
          ...draw.pick<Arguments[]>(
            {
              regexp: draw.pick(...PATTERNS),
              ...draw.someKeys(80, { replace: ['x', '# $1 @y', 'l\\nm', 'c\\\\d', 'ö', '`id` "&"', '', 0] }),
            },
            {
              regexp: draw.pick('^(pool) .*$', '^#(Port.*)', '^\\s+(key)', '^(\\w) ', '(?P<n>2)2+\\n'),
              replace: draw.pick('\\1', '<\\g<1>>'),
            },
          ),
          ...draw.someKeys(20, { after: ['\\[main\\]', 'pool a', 'é'], before: ['# end', 'key'] }),
          ...draw.someKeys(3, { validate: ['test -f %s'] }),
        },
        ...drawFile(draw),
      ),
  },
  ini_file: {
    ...onFile,
    inspect: {
      options: String.raw`[ ! -e "$file" ] || awk '/^\[/ { section = $0; next } !/^[#;]|^$/ { gsub(/ /, ""); print section, $0 | "sort" }' "$file"`,
    },
    draw: draw =>
      callModule(
        'community.general.ini_file',
        {
          ...drawTarget(draw),
          section: draw.pick('main', 'main', 'other', 'a b.c'),
          option: draw.pick('key', 'key', 'a.b', 'é k'),
          value: draw.pick('1', 2, true, '', 'a=b', draw.pick(...AWKWARD_TEXTS)),
          ...draw.someKeys(20, { state: ['absent'], no_extra_spaces: [true], create: [false] }),
        },
        ...drawFile(draw, INI_LINES),
      ),
  },
  pam_limits: {
    ...onFile,
    inspect: { limits: `awk '{ sub(/#.*/, "") } NF { $1 = $1; print | "sort -u" }' "$file"` },
    draw: draw =>
      callModule(
        'community.general.pam_limits',
        {
          dest: FILE,
          domain: draw.pick('*', '*', '@ops', 'ann', '1000:'),
          limit_type: draw.pick('soft', 'soft', 'hard', '-'),
          limit_item: draw.pick('nofile', 'nofile', 'nproc', 'core'),
          value: draw.pick(1024, 0, 'unlimited', '-1'),
          ...draw.someKeys(10, { comment: ['ours', "é 'a'"], backup: [true] }),
        },
        ...drawFile(draw, LIMITS),
      ),
  },
}
