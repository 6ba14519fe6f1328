import type { Draw } from './draw.ts'
import { URL, WITH_DOWNLOADS } from './playbookCases.ts'
import { type Arguments, callModule, type Case, FOLDER, printTask, type Subjects } from './subject.ts'

const TREE =
  'mkdir -p d/sub d/.hidden; echo one >d/a.conf; echo two >d/sub/b.conf; touch d/.c.conf d/.hidden/d.conf d/e.txt; ln -s a.conf d/l.conf'

function drawReading(draw: Draw, task: Arguments, ...expressions: readonly string[]): Case {
  return {
    setup: [TREE],
    tasks: [{ ...task, register: 'r' }, printTask(`{{ ${draw.pick(...expressions)} }}`)],
  }
}

/** The modules that read or set values. A second task prints the value to a file. */
export const VALUE_CASES: Subjects = {
  stat: {
    draw(draw) {
      const options = draw.someKeys(50, { follow: [true] })
      const paths = ['d', 'd/a.conf', 'd/l.conf', 'none'].map(name => `${FOLDER}/${name}`)
      const key = draw.pick('exists', 'isdir', 'islnk', 'isreg', 'mode', 'pw_name', 'executable')
      return draw.chance(30)
        ? drawReading(
            draw,
            { stat: { path: '{{ item }}', ...options }, loop: paths },
            `r.results | map(attribute='stat.${key}', default=0) | list`,
            'r.results[1].item',
          )
        : drawReading(
            draw,
            { stat: { path: draw.pick(...paths), ...options } },
            `r.stat.${key} | default('undefined')`,
          )
    },
  },
  slurp: {
    draw: draw =>
      drawReading(
        draw,
        { slurp: { src: `${FOLDER}/d/${draw.pick('l.conf', 'e.txt')}` } },
        'r.content',
        'r.content | b64decode',
      ),
  },
  find: {
    draw(draw) {
      const args = draw.someKeys(30, {
        patterns: ['*.conf', 'a*,e*', ['?.txt']],
        excludes: ['a*'],
        file_type: ['any', 'directory', 'link'],
        recurse: [true],
        hidden: [true],
        depth: [1, 2],
        contains: ['t.o', 'ne'],
      })
      const paths = draw.pick(`${FOLDER}/d`, `${FOLDER}/d/`, [`${FOLDER}/d/sub`, '/none'])
      return drawReading(
        draw,
        { find: { paths, ...args } },
        'r.matched',
        "r.files | map(attribute='path') | sort",
      )
    },
  },
  getent: {
    draw(draw) {
      const database = draw.pick('passwd', 'group')
      const args = { database, ...draw.someKeys(60, { key: ['daemon', 'none'], fail_key: [false] }) }
      return drawReading(
        draw,
        { getent: args },
        `getent_${database}.daemon | default(0)`,
        `ansible_facts.getent_${database}`,
      )
    },
  },
  set_fact: {
    draw(draw) {
      const value = draw.pick(
        '{{ x | default([]) + [item ~ "!"] }}',
        '{{ item }}',
        'yes',
        '{{ x | default({}) | combine({item: 1}) }}',
      )
      const loop = {
        loop: draw.several(3, () => draw.pick('a', 'b', 'c')),
        ...draw.someKeys(50, { when: ['item != "a"'] }),
      }
      const task = draw.chance(80)
        ? { set_fact: { x: value }, ...loop }
        : { set_fact: { x: draw.pick('no', '{{ 1 + 1 }}', [1]) } }
      return { setup: [], tasks: [task, printTask("{{ x | default('undefined') }}")] }
    },
  },
  include_vars: {
    draw: draw => ({
      setup: [],
      vars: { ...draw.someKeys(50, { by_system: ['none'] }), family: draw.pick('Debian', 'RedHat') },
      tasks: [
        ...draw.several(2, () => ({
          set_fact: { by_system: draw.pick('a', 'b') },
          when: `family == '${draw.pick('Debian', 'RedHat')}'`,
        })),
        { include_vars: '{{ family }}.yml', ...draw.someKeys(50, { when: ['family == "Debian"'] }) },
        printTask('{{ by_system }}'),
      ],
    }),
  },
  setup: {
    isSlow: true,
    draw: () => ({
      setup: [],
      tasks: [
        { setup: { gather_subset: ['min', 'hardware', 'network'] } },
        { template: { src: 'facts.j2', dest: `${FOLDER}/f`, mode: '0644' } },
      ],
    }),
  },
  assert: {
    failsAlike: true,
    draw: draw => ({
      setup: [],
      vars: { n: draw.below(3) },
      tasks: [{ assert: { that: draw.pick('n > 1', ['n', 'n != 2'], 'm is defined') } }],
    }),
  },
  fail: {
    failsAlike: true,
    draw: draw => ({
      setup: [],
      vars: { n: draw.below(3) },
      tasks: [{ fail: { msg: 'no' }, when: draw.pick('n > 1', 'not n') }],
    }),
  },
  uri: {
    machine: WITH_DOWNLOADS,
    draw: draw =>
      draw.chance(50)
        ? drawReading(
            draw,
            { uri: { url: `${URL}/latest`, return_content: true }, delegate_to: 'localhost' },
            'r.content | trim',
          )
        : callModule(
            'uri',
            draw.pick<Arguments[]>({ url: `${URL}/latest` }, { url: `${URL}/none`, status_code: 404 }),
          ),
  },
}
