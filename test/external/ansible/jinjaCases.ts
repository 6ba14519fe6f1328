import type { Json } from '../../../src/plan/step.ts'
import type { Draw } from './draw.ts'

export type JinjaKind = 'template' | 'string' | 'when'

const TEXTS = [
  '',
  'a',
  'no',
  'Yes',
  'web 1',
  '/srv/app/x.conf',
  ' pad ',
  '1.10.2',
  '1.9',
  '42',
  "it's",
  'a,b',
  'one\ntwo\n',
  'é',
]

/** Variables of fixed kinds. Optional members and the variable `extra` come and go. */
export function drawVariables(draw: Draw): { readonly [name: string]: Json } {
  const site = (): Json => ({
    name: draw.pick('shop', 'blog', 'Wiki'),
    ...draw.someKeys(50, {
      port: [80, 0, 8443],
      tls: [true, false],
      note: ['', 'x y', null],
      aliases: [[], ['a', 'b']],
    }),
  })
  return {
    word: draw.pick(...TEXTS),
    other: draw.pick(...TEXTS),
    count: draw.pick(0, 1, 7, 12, -3),
    flag: draw.chance(50),
    names: [draw.pick('b', 'A'), ...draw.several(3, () => draw.pick('b', 'A', 'c d', 'e'))],
    ports: [443, ...draw.several(2, () => draw.pick(22, 80, 443))],
    site: site(),
    sites: draw.several(3, site),
    options: draw.someKeys(60, { b: [1, 'x'], a: [true, 'y z'], c: [[1, 2], ''] }),
    ...draw.someKeys(50, { extra: ['set', ''] }),
  }
}

type Sort = 'text' | 'number' | 'truth' | 'list' | 'any'

/** Ways to write a value of each sort. T, N, B, L and A in angle brackets stand for an expression of a sort. */
const FORMS: { readonly [sort in Sort]: readonly [leaves: string, compound: string] } = {
  text: [
    "word; other; site.name; site['name']; 'a'; '-'; '1.9'; 'x\\ny'; extra | default('none'); site.note | d('n', true)",
    `<T> ~ <A>; <T> + <T>; <T> | upper; <T> | lower; <T> | trim; <T> | capitalize; <T> | basename; <T> | dirname; <T> | quote;
    <T> | replace('a', <T>); <T> | regex_replace('^(.)', '[x]'); <T> | regex_replace('[0-9]+', 'N'); <T> | indent(2); <T> | indent(3, true);
    <T> | b64encode; <T> | regex_escape; <T> | comment; <T>.strip(); <T>.lstrip('/'); <T>.rstrip('\\n2'); <T>[1:]; <T>[:-1]; <T>.split('.')[0]; <L> | join(', '); ','.join(names);
    <T> if <B> else <T>; <B> | ternary(<T>, <T>); <A> | string; <A> | to_json; options | to_nice_json; <T> or <T>; names | first; names[-1]`,
  ],
  number: [
    'count; 2; 0; ports[0]; site.port | default(80); -count',
    '<N> + <N>; <N> - <N>; <N> * <N>; <N> // 2; <N> % 5; <A> | int; <L> | length; <T> | length; (<N> * 0.5) | int; ports | max; <T>.find("a")',
  ],
  truth: [
    "flag; extra is defined; site.tls is defined; site.aliases is not defined; site.tls | default(false); 'a' in options; true",
    `not <A>; <A> and <A>; <B> or <B>; <A> == <A>; <T> != <T>; <N> > <N>; <N> <= <N>; <T> in <L>; <T> not in <T>; <N> in ports; <A> | bool;
    <A> is string; <A> is mapping; <A> is number; <A> is none; <A> is iterable; <T>.startswith('a'); <T> is match('[a-z]'); <T> is search('1');
    <T> is version('1.10', '<'); <N> is even; <N> is divisibleby 3; <A> is sameas true`,
  ],
  list: [
    "names; ports; site.aliases | default([]); ['a', word]; options.keys() | list; sites | map(attribute='name') | list; range(3) | list",
    `<L> + <L>; names | sort; names | unique; <L> | list; <L>[1:]; <T>.split(); <T>.split(','); <T>.splitlines(); <T> | regex_findall('[0-9]+'); <T> | regex_findall('(.)[.,]'); names | map('upper') | list;
    <L> | select | list; <L> | reject('equalto', 'b') | list; sites | selectattr('tls', 'defined') | map(attribute='name') | list;
    names | difference(<L>); names | union(<L>); names | intersect(<L>); [<L>, <L>] | flatten; options | dictsort; options | dict2items`,
  ],
  any: [
    "options; site; site.note | default(none); options.get('a'); options.b | default(count); count / 2",
    '<T>; <T>; <N>; <B>; <L>; site | combine(options); options | dict2items | items2dict',
  ],
}

const SORTS: { readonly [letter: string]: Sort } = { T: 'text', N: 'number', B: 'truth', L: 'list', A: 'any' }

function drawExpression(draw: Draw, sort: Sort, depth: number): string {
  const forms = FORMS[sort][depth === 0 || draw.chance(20) ? 0 : 1].split(/;\s+/)
  return draw.pick(...forms).replaceAll(/<([TNBLA])>/g, (_, letter: string) => {
    const inner = drawExpression(draw, SORTS[letter] ?? 'any', sort === 'any' ? depth : depth - 1)
    return /^[\w.]+$/.test(inner) ? inner : `(${inner})`
  })
}

function drawTemplate(draw: Draw, depth: number, isFile: boolean): string {
  const tag = (text: string): string =>
    `${draw.pick('', '', '  ')}{%${draw.pick('', '', '', '-')} ${text} ${draw.pick('', '', '', '-')}%}${draw.pick('\n', '\n', '')}`
  const body = (): string => drawTemplate(draw, depth - 1, isFile)
  const expression = (sort: Sort): string => drawExpression(draw, sort, draw.below(3))
  const simple = [
    () => draw.pick('line\n', 'a = ', '\n', '  b\n', '} ', '{# note #}\n', '$HOME '),
    () => `{{ ${expression('any')} }}${draw.pick('', '\n')}`,
    () => `{{ ${expression('text')} }}${draw.pick('', '\n')}`,
  ]
  const nested = [
    () =>
      `${tag(`if ${expression('any')}`)}${body()}${draw.chance(30) ? tag(`elif ${expression('truth')}`) + body() : ''}${draw.chance(40) ? tag('else') + body() : ''}${tag('endif')}`,
    () =>
      `${tag(`for word in ${draw.pick('names', 'options', "names if word != 'b'")}`)}${body()}${isFile ? draw.pick('', "{{ ',' if not loop.last }}", '{{ loop.index }}') : ''}${tag('endfor')}`,
    () =>
      `${tag('for site in sites')}${body()}${isFile && draw.chance(20) ? `${tag('else')}none\n` : ''}${tag('endfor')}`,
    () =>
      `${tag(`for key, value in ${draw.pick('options.items()', 'options | dictsort')}`)}{{ key }}={{ value }}\n${tag('endfor')}`,
    () => tag(`set other = ${expression('text')}`),
  ]
  return Array.from({ length: 1 + draw.below(3) }, () =>
    draw.pick(...simple, ...(depth > 0 ? nested : []))(),
  ).join('')
}

export function drawJinja(draw: Draw, kind: JinjaKind): string {
  if (kind === 'when') return drawExpression(draw, draw.pick('truth', 'truth', 'any'), 1 + draw.below(2))
  // A string begins with a word, since Ansible reads one that begins with a bracket as a list.
  return (
    (kind === 'string' ? 'x ' : '') +
    drawTemplate(draw, kind === 'string' ? 1 : 2, kind === 'template') +
    draw.pick('', '\n', '\n')
  )
}
