import type { Draw } from './draw.ts'
import { type Arguments, drawAttributes, drawFile, type Place, writeFile } from './moduleCases.ts'

/** A case for `ansible-playbook` itself. The harness names each task after the case. */
export interface PlaybookCase {
  readonly setup: readonly string[]
  readonly tasks: readonly Arguments[]
  readonly handlers?: readonly Arguments[]
}

/** Files beside the playbook. */
export const PLAYBOOK_FILES: { readonly [path: string]: string } = {
  'files/plain': 'plain {{ text }}\n',
  'templates/page.j2':
    '{{ ansible_managed | comment }}\n{% for port in [22, 80] %}\n  {% if port > 22 %}\nport {{ port }}\n  {% endif %}\n{% endfor %}\n',
  'templates/facts.j2': `${'os_family distribution distribution_release distribution_version distribution_major_version architecture pkg_mgr service_mgr system kernel processor_vcpus memtotal_mb default_ipv4.gateway default_ipv4.interface'
    .split(' ')
    .map(name => `{{ ansible_${name} }}`)
    .join('\n')}\n`,
  'vars/Debian.yml': 'by_system: "debian {{ 1 + 1 }}"\n',
  'vars/RedHat.yml': 'by_system: redhat\n',
}

function drawWrite(draw: Draw, { folder }: Place, module: string, source: Arguments): PlaybookCase {
  const dest = `${folder}/${'content' in source ? 'f' : draw.pick('f', 'f', 'f', '')}`
  const args = {
    dest,
    ...source,
    ...drawAttributes(draw, 45),
    ...draw.someKeys(15, { force: [false], validate: ['test -s %s'] }),
  }
  return { setup: drawFile(draw), tasks: [{ [module]: args }] }
}

/** Draws cases for the modules with an action plugin, and for the keywords around tasks. */
export const PLAYBOOK_CASES: { readonly [subject: string]: (draw: Draw, place: Place) => PlaybookCase } = {
  copy: (draw, place) =>
    drawWrite(
      draw,
      place,
      'copy',
      draw.pick<Arguments>({ src: 'plain' }, { content: draw.pick('a', 'a\n', '{{ 1 + 1 }}\n', 'é') }),
    ),
  template: (draw, place) =>
    drawWrite(draw, place, 'template', {
      src: draw.pick('page.j2', 'page.j2', 'facts.j2'),
      ...draw.someKeys(30, { lstrip_blocks: [true], trim_blocks: [false] }),
    }),
  keywords(draw, { folder, name, id }) {
    const write = (file: string, content: string): Arguments => ({
      copy: { dest: `${folder}/${file}`, content, mode: '0644' },
    })
    const edit = { lineinfile: { path: `${folder}/f`, line: 'a', create: true } }
    const log = { shell: `echo ran >>${folder}/log` }
    const entries = [{ n: 'a', mode: '0600' }, { n: 'b', state: 'absent' }, { n: 'c' }]
    const cases: readonly Omit<PlaybookCase, 'setup'>[] = [
      { tasks: [{ ...edit, notify: name }], handlers: [{ ...log, listen: name }] },
      {
        tasks: [
          { ...edit, register: name },
          { ...log, when: `${name} is changed` },
        ],
      },
      {
        tasks: [
          edit,
          { stat: { path: `${folder}/f` }, register: name },
          { ...write('g', 'x'), when: `${name}.stat.exists and ${name}.stat.size < 3` },
        ],
      },
      {
        tasks: [
          edit,
          {
            command: `grep -q ${draw.pick('a', 'b')} ${folder}/f`,
            register: name,
            failed_when: false,
            changed_when: false,
          },
          { ...write('g', 'x'), when: `${name}.rc == 0` },
        ],
      },
      {
        tasks: [
          { include_vars: '{{ ansible_os_family }}.yml' },
          { set_fact: { [name]: '{{ by_system }}!' }, when: `${name} is not defined` },
          write('g', `{{ ${name} }}`),
        ],
      },
      {
        tasks: [
          {
            lineinfile: {
              path: `${folder}/f`,
              line: '{{ item.n }}',
              create: true,
              state: "{{ item.state | default('present') }}",
              group: '{{ item.group | default(omit) }}',
            },
            loop: entries,
          },
        ],
      },
      {
        tasks: [
          {
            shell: `touch ${folder}/g; exit 2`,
            args: { creates: `${folder}/g` },
            register: name,
            failed_when: `${name}.rc not in [0, 2]`,
          },
        ],
      },
      {
        tasks: [
          { ...write('{{ item.0.n }}{{ item.1 }}', 'x'), with_subelements: [[{ n: 'a', s: [1, 2] }], 's'] },
        ],
      },
    ]
    // Cases take turns, so that a small sample has each of them.
    return {
      setup: draw.pick([], [writeFile('f', 'a\n')], [writeFile('f', 'b\n')]),
      tasks: [],
      ...cases[(id / 2) % cases.length],
    }
  },
}
