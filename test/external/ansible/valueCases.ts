import type { Draw } from './draw.ts'
import { TREE, URL, WITH_FIXTURES } from './fixtures.ts'
import {
  type Arguments,
  AWKWARD_TEXTS,
  callModule,
  type Case,
  FILE,
  printTask,
  type Subjects,
  writeFile,
} from './subject.ts'

const NAMES = [
  '',
  'sub/',
  'a.conf',
  'l.conf',
  'e.txt',
  '.c.conf',
  "-é 'q'.conf",
  'b"[1].txt',
  'pipe',
  'folder',
  'broken',
  'none',
]
const STAT_KEYS = 'exists isdir islnk isreg mode size uid gid pw_name gr_name executable path'

const onValues = { onlyReads: true, machine: WITH_FIXTURES } as const

function printResult(task: Arguments, expression: string, ...setup: readonly string[]): Case {
  return { setup, tasks: [{ ...task, register: 'r' }, printTask(`{{ ${expression} }}`)] }
}

function drawCondition(draw: Draw): string {
  const drawTest = (): string =>
    draw.pick(
      'n > 1',
      'n',
      'not n',
      'n != 2',
      'm is defined',
      'text',
      'text | bool',
      "'a' in text",
      'text | length',
      'n in [0, 2]',
    )
  return draw.pick(drawTest(), `${drawTest()} ${draw.pick('and', 'or')} ${drawTest()}`)
}

function drawVariables(draw: Draw): Arguments {
  return { n: draw.below(3), text: draw.pick('', 'yes', 'no', 'a b', 'é') }
}

function drawSetFact(draw: Draw): Case {
  const collected = draw.pick(
    '{{ x | default([]) + [item ~ "!"] }}',
    '{{ item }}',
    'yes',
    '{{ x | default({}) | combine({item: 1}) }}',
  )
  const loop = {
    loop: draw.several(3, () => draw.pick('a', 'b', 'c', "é 'd'")),
    ...draw.someKeys(50, { when: ['item != "a"'] }),
  }
  const drawPlain = (): Arguments => ({
    set_fact: {
      x: draw.pick(
        'no',
        'True',
        '',
        '010',
        1.5,
        '{{ n + 1 }}',
        '{{ text }}',
        [1],
        { a: 'b' },
        draw.pick(...AWKWARD_TEXTS),
      ),
      ...draw.someKeys(10, { cacheable: [true], y: ['{{ n }}'] }),
    },
    ...draw.someKeys(30, { when: ['n > 1', 'text'] }),
  })
  const tasks = draw.chance(30)
    ? [{ set_fact: { x: collected }, ...loop }]
    : [drawPlain(), ...draw.several(1, drawPlain)]
  return {
    setup: [],
    vars: drawVariables(draw),
    tasks: [...tasks, printTask("{{ x | default('undefined') }}")],
  }
}

/** The modules that read, test or set values. A last task prints the value to a file. */
export const VALUE_CASES: Subjects = {
  stat: {
    ...onValues,
    draw(draw) {
      const options = {
        get_mime: false,
        get_attributes: false,
        ...draw.someKeys(60, { follow: [true, 'no'] }),
      }
      const drawPath = (): string => `${TREE}/${draw.pick(...NAMES)}`
      const key = draw.pick(...STAT_KEYS.split(' '))
      return draw.chance(15)
        ? printResult(
            { stat: { path: '{{ item }}', ...options }, loop: [drawPath(), drawPath()] },
            draw.pick(`r.results | map(attribute='stat.${key}', default=0) | list`, 'r.results[1].item'),
          )
        : printResult({ stat: { path: drawPath(), ...options } }, `r.stat.${key} | default('undefined')`)
    },
  },
  slurp: {
    ...onValues,
    renamesFile: true,
    draw(draw) {
      const text = draw
        .several(2, () => draw.pick('\n', '\r\n', ' ', 'long '.repeat(20), ...AWKWARD_TEXTS))
        .join('')
      return printResult(
        { slurp: { [draw.pick('src', 'path')]: FILE } },
        draw.pick('r.content', 'r.content | b64decode', "r['content'] | b64decode | trim"),
        draw.chance(90) ? writeFile('f', text) : `${writeFile('real', text)}; ln -s real f`,
      )
    },
  },
  find: {
    ...onValues,
    draw(draw) {
      const args = draw.someKeys(30, {
        patterns: ['*.conf', 'a*,e*', ['?.txt'], '[!a-c]*', '*[[]1*', '-? *'],
        excludes: ['a*', ['sub', '*.txt']],
        file_type: ['any', 'directory', 'link', 'file'],
        recurse: [true],
        hidden: [true],
        depth: [1, 2],
        contains: ['t.o', 'ne', 'x$', '.*e'],
      })
      const paths = draw.pick(
        TREE,
        TREE,
        `${TREE}/`,
        `${TREE}/folder`,
        [`${TREE}/sub`, '/none'],
        `${TREE}/sub,${TREE}/.hidden`,
      )
      return printResult({ find: { paths, ...args } }, "[r.matched, r.files | map(attribute='path') | sort]")
    },
  },
  getent: {
    ...onValues,
    draw(draw) {
      const database = draw.pick('passwd', 'group')
      const keys = ['root', 'daemon', 'www-data', 'adm', 'none', 1, 'é b']
      const args = { database, ...draw.someKeys(70, { key: keys, fail_key: [false, false, true] }) }
      const map = `${draw.pick('', 'ansible_facts.')}getent_${database}`
      return printResult(
        { getent: args },
        draw.pick(map, `${map}.daemon | default(0)`, `'root' in ${map}`, `${map}['www-data'][1]`),
      )
    },
  },
  set_fact: { ...onValues, draw: drawSetFact },
  include_vars: {
    ...onValues,
    draw(draw) {
      const drawFamily = (): string => draw.pick('Debian', 'RedHat', 'Suse', 'Empty')
      const drawInclude = (): Arguments => ({
        include_vars: draw.pick('{{ family }}.yml', { file: `vars/${drawFamily()}.yml` }),
        ...draw.someKeys(30, { when: ['family == "Debian"'] }),
      })
      const setFact = { set_fact: { by_system: 'a' }, when: `family == '${drawFamily()}'` }
      return {
        setup: [],
        vars: { ...draw.someKeys(50, { by_system: ['none'] }), family: drawFamily() },
        tasks: [
          ...draw.several(1, () => draw.pick(setFact, drawInclude())),
          drawInclude(),
          printTask('{{ by_system | default(0) }} {{ other | default(0) }} {{ ports | default(0) }}'),
        ],
      }
    },
  },
  setup: {
    ...onValues,
    isSlow: true,
    draw: () => ({
      setup: [],
      tasks: [
        { setup: { gather_subset: ['min', 'hardware', 'network'] } },
        { template: { src: 'facts.j2', dest: FILE, mode: '0644' } },
      ],
    }),
  },
  assert: {
    ...onValues,
    failsAlike: true,
    draw: draw => ({
      ...callModule('assert', {
        that: draw.pick(drawCondition(draw), [drawCondition(draw), drawCondition(draw)]),
        ...draw.someKeys(15, { fail_msg: AWKWARD_TEXTS, success_msg: ['fine'], quiet: [true] }),
      }),
      vars: drawVariables(draw),
    }),
  },
  fail: {
    ...onValues,
    failsAlike: true,
    draw: draw => ({
      setup: [],
      vars: drawVariables(draw),
      tasks: [
        { fail: draw.someKeys(80, { msg: ['n is {{ n }}', ...AWKWARD_TEXTS] }), when: drawCondition(draw) },
      ],
    }),
  },
  uri: {
    onlyReads: true,
    failsAlike: true,
    machine: WITH_FIXTURES,
    draw(draw) {
      const url = `${URL}/${draw.pick('latest', 'latest?a=[1]&b={c}', 'a%20b', 'none', 'app/bin')}`
      const options = draw.fewKeys(2, {
        method: ['GET'],
        timeout: [5],
        validate_certs: [false],
        status_code: [200, '404'],
      })
      if (draw.chance(70)) return callModule('uri', { url, ...options })
      return printResult({ uri: { url, return_content: true }, delegate_to: 'localhost' }, 'r.content | trim')
    },
  },
}
