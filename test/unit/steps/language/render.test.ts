import { beforeAll, describe, expect, it } from 'vitest'
import { DeferredValue } from '../../../../src/steps/language/data.ts'
import { UndecidedError } from '../../../../src/steps/errors.ts'
import { renderTemplate } from '../../../../src/steps/language/render.ts'
import { HostScopes } from '../../../../src/steps/language/hostScopes.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { seen, topologyOf } from '../toy.ts'

describe('render', () => {
  beforeAll(loadStepTools)
  const scope = (facts = seen) =>
    new HostScopes(topologyOf([], { vars: { ntp: ['a', 'b'] } }), facts).of('m1')
  const fill = (template: string, variables: Parameters<typeof renderTemplate>[2] = {}, facts = seen) =>
    renderTemplate(template, 'x.liquid', variables, scope(facts), ['template', 'source'])

  it('fills in host, machine, vars and variables', () => {
    expect(
      fill(
        '{{ host.name }} {{ machine.cpus }}{% for n in vars.ntp %} server {{ n }}{% endfor %} {{ port | plus: 1 }} {{ hosts[0].address }}',
        {
          port: 1,
        },
      ),
    ).toBe('m1 4 server a server b 2 198.51.100.11')
  })

  // An update of liquidjs that changes this changes users' files, and needs an upgrade step.
  it('reads the whole number at the start of a text, and counts code points', () => {
    const template = '{{ ".5" | times: 2 }} {{ "1e3" | plus: 0 }} {{ "512m" | plus: 0 }} {{ "😀" | size }}'
    expect(fill(template)).toBe('0 1 512 1')
  })

  it.each([
    ['{{ nope }}', 'undefined variable: nope'],
    ['{{ host.nope }}', 'undefined variable'],
    ['{{ host.name | nope }}', 'undefined filter: nope'],
    ['{% if %}', 'template'],
    ['{{ host.constructor }}', 'undefined variable'],
    ['{{ "now" | date: "%s" }}', 'depends on the time'],
    ['{{ vars.ntp | sample }}', 'is random'],
    ["{% include '/etc/passwd' %}", 'ENOENT'],
    ["{% render 'other' %}", 'ENOENT'],
    ['{% for i in (1..100000000) %}x{% endfor %}', 'limit'],
    ['a\0b', 'NUL'],
  ])('%j is refused', (template, why) => {
    expect(() => fill(template)).toThrow(why)
  })

  const limits = { limits: { cpu: 2, names: ['a'] }, all: [{ a: 1 }] }

  it.each([
    ['${{ limits }}', '{{ limits }}'],
    ['{{ limits | default: 1 }}', '{{ limits | default: 1 }}'],
    ['{{- host -}}', '{{- host -}}'],
    ['{{ all }}', '{{ all }}'],
    ['{% echo limits %}', '{% echo limits %}'],
    ['{% for one in all %}{{ one }}{% endfor %}', '{{ one }}'],
  ])('%j is refused: a map is no text', (template, name) => {
    expect(() => fill(template, limits)).toThrow(
      expect.objectContaining({
        code: 'RB0908',
        message: expect.stringContaining(
          `template 'x.liquid': '${name}' is a map, which cannot be printed as text, line:1`,
        ) as string,
        help: expect.stringContaining('| json') as string,
      }),
    )
  })

  it('prints a map as JSON, its members and lists of texts', () => {
    expect(fill('{{ limits | json }} {{ limits.cpu }} {{ limits.names }} {{ vars.ntp }}', limits)).toBe(
      '{"cpu":2,"names":["a"]} 2 a ab',
    )
  })

  const servers = [{ name: 'a', weight: 5 }, { name: 'b' }]

  it.each([
    ['{% for s in servers %}{{ s.weight | default: 1 }} {% endfor %}', '5 1 '],
    ['{% for s in servers %}{{ s.weight | default: 1 | plus: 1 }} {% endfor %}', '6 2 '],
    ['{% assign w = servers[1].weight | default: 1 %}{{ w }}', '1'],
    ['{% if nope | default: true %}yes{% endif %}', 'yes'],
    ['{{ host.nope.more | default: host.name }}', 'm1'],
    [
      '{% unless false %}{% capture a %}{% liquid\n echo nope | default: 2 %}{% endcapture %}{{ a }}{% endunless %}',
      '2',
    ],
  ])('%s: with a default a value may be missing', (template, text) => {
    expect(fill(template, { servers })).toBe(text)
  })

  it.each([
    '{% for s in servers %}{{ s.weight }}{% endfor %}',
    '{{ nope | plus: 1 | default: 1 }}',
    '{{ nope | default: nope }}',
    '{% if nope %}x{% endif %}',
    '{% unless nope %}x{% endunless %}',
    '{% if true %}{% elsif nope %}{% endif %}{% if false %}{% elsif nope %}x{% endif %}',
    '{% assign a = nope %}',
    '{% case nope %}{% when 1 %}x{% endcase %}',
    '{% case 1 %}{% when nope %}x{% endcase %}',
    '{% for one in nope %}x{% endfor %}',
  ])('%s: without one it may not', template => {
    expect(() => fill(template, { servers })).toThrow('undefined variable')
  })

  it('keeps secrets as references, wherever they are printed', () => {
    const password = new DeferredValue('env:PASSWORD')
    expect(
      fill('user={{ host.user }}\npass={{ password }}\n{% if password %}again={{ password }}{% endif %}', {
        password,
      }),
    ).toEqual({
      join: ['user=root\npass=', { secret: 'env:PASSWORD' }, '\nagain=', { secret: 'env:PASSWORD' }],
    })
  })

  it('leaves the encoding of a secret to the run, and captures other text beside one', () => {
    const template = '{% capture c %}app:{% endcapture %}{{ c | append: password | base64_encode }}'
    expect(fill(template, { password: new DeferredValue('env:PASSWORD') })).toEqual({
      join: [{ encoded: { join: ['app:', { secret: 'env:PASSWORD' }] }, as: 'base64' }],
    })
  })

  it.each([
    '{{ password | upcase }}',
    '{{ password | append: "x" | upcase }}',
    '{{ "x" | replace: "x", password }}',
    '{{ password | json | size }}',
    '{{ password | size }}',
    '{{ password | raw }}',
    '{{ password | base64_decode }}',
    '{% if password == "a" %}x{% endif %}',
    '{% capture c %}{{ password }}{% endcapture %}{{ c | upcase }}',
  ])('%s is no wrong text but an error', template => {
    expect(() => fill(template, { password: new DeferredValue('env:PASSWORD') })).toThrow()
  })

  it('is undecided while the machine is not known, and only where it is asked', () => {
    expect(() => fill('{{ machine.cpus }}', {}, new Map())).toThrow(UndecidedError)
    expect(fill('{{ host.name }}', {}, new Map())).toBe('m1')
  })
})
