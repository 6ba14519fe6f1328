import { describe, expect, it } from 'vitest'
import {
  escapeForDisplay,
  escapeStringsDeep,
  escapeInvisibleInJson,
  escapeToOneLine,
} from '../../../src/plan/visible.ts'

describe('visible', () => {
  it.each([
    ['a colour', '\u001B[8mx', '\\x1b[8mx'],
    ['a line that is written over', 'curl | sh #\r\u001B[K echo', 'curl | sh #\\r\\x1b[K echo'],
    ['a control of eight bits', 'a\u009B8m', 'a\\x9b8m'],
    ['a turned reading direction', 'a\u202Egpj.exe', 'a<U+202E>gpj.exe'],
    ['an isolate, a mark, a blank of no width', '\u2066a\u200Fb\u200Bc', '<U+2066>a<U+200F>b<U+200B>c'],
    ['joiners where no script needs them', 'r\u200Dm\u200C', 'r<U+200D>m<U+200C>'],
    ['a soft hyphen, a tag, half a character', '\u00AD\u{E0041}\uD800', '<U+00AD><U+E0041><U+D800>'],
    ['a line end of Unicode', 'a\u2028b', 'a<U+2028>b'],
    ['a command of GitHub', 'a\n  ::error file=x,line=1::y', 'a\n  \\x3a:error file=x,line=1::y'],
    [
      'one that a line may begin with once it is wrapped',
      'say ::set-output name=a::b',
      'say \\x3a:set-output name=a::b',
    ],
    ['a command of Azure', 'echo "##vso[task.setvariable]x"', 'echo "#\\x23vso[task.setvariable]x"'],
    ['an old one of GitHub', 'x ##[add-mask]y', 'x #\\x23[add-mask]y'],
  ])('spells out %s', (_what, text, want) => {
    expect(escapeForDisplay(text)).toBe(want)
    expect(escapeForDisplay(want)).toBe(want)
  })

  it.each([
    'Установить сертификат',
    '设置证书 証明書を置く 인증서 설치',
    'تثبيت الشهادة',
    'می\u200Cخواهم',
    'क्\u200Dष',
    'naïve – ✔ ❤\uFE0F 👩\u200D💻 👍🏽',
    'two\n\tlines',
    '::1 localhost ip6-localhost\n## [x] std::string a::b::c',
  ])('leaves %j as it is', text => {
    expect(escapeForDisplay(text)).toBe(text)
    expect(escapeStringsDeep({ text: [text.replaceAll(/\s/g, ' ')] })).toEqual({
      text: [text.replaceAll(/\s/g, ' ')],
    })
  })

  it('keeps a name on its line', () => expect(escapeToOneLine('a\n::error::b\tc')).toBe('a\\n::error::b\\tc'))

  it('spells JSON out without another meaning', () => {
    const value = { 'a\u202E': ['\\\u009B\u{E0041}##vso[x]', 'é'] }
    const json = escapeInvisibleInJson(JSON.stringify(value))
    expect(json).toMatch(/^[\x20-\x7Eé]*$/)
    expect(json).not.toContain('##vso')
    expect(JSON.parse(json)).toEqual(value)
  })
})
