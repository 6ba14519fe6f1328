import { beforeAll, describe, expect, it } from 'vitest'
import { fromCel, DeferredValue } from '../../../../src/steps/language/data.ts'
import { createLanguage } from '../../../../src/steps/language/expression.ts'
import { StepError, UndecidedError } from '../../../../src/steps/errors.ts'
import { HostScopes } from '../../../../src/steps/language/hostScopes.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { seen, topologyOf } from '../toy.ts'

const vars = { ntp: 'ntp.example.com', limit: 3, share: 0.5, debug: false, names: ['a', 'b'] }

describe('expressions', () => {
  beforeAll(loadStepTools)
  const topology = topologyOf([], { vars })
  const evaluate = (source: string): unknown =>
    fromCel(createLanguage(vars).evaluate(source, new HostScopes(topology, seen).of('m1')), source, [])

  it.each([
    ['host.name', 'm1'],
    ['host.port + 1', 23],
    ['machine.cpus * 2', 8],
    ['machine.cpus >= 4 && machine.distribution == "ubuntu"', true],
    ['vars.limit + 1', 4],
    ['vars.share * 2.0', 1],
    ['"manager" in host.roles', true],
    ['has(host.site)', false],
    ['roles["manager"].join(",")', 'm1'],
    ['hosts.map(h, h.address)', ['198.51.100.11']],
    ['vars.names', ['a', 'b']],
    ['vars.debug ? 1 : 2', 2],
    ['machine.release.matches("^1[68]\\\\.")', true],
  ])('%s gives %j', (source, result) => {
    expect(evaluate(source)).toEqual(result)
  })

  it.each([
    ['host.nam', 'No such key: nam'],
    ['host.name + 1', 'no such overload: string + int'],
    ['machine.cpu > 1', 'No such key: cpu'],
    ['vars.unknown', 'No such key: unknown'],
    ['fact.x', 'Unknown variable: fact'],
    ['1 +', 'not a valid expression'],
    ['', 'empty'],
    ['now()', 'no matching overload'],
    ['"a" + secret("env:X")', 'no such overload: string + Secret'],
    ['string(secret("env:X"))', 'no matching overload'],
    ['secret("env:X") == secret("env:X")', 'no such overload'],
    ['secret("env:X").reference', 'No such key'],
    ['host.constructor', 'No such key'],
    [`"${'x'.repeat(3_000)}"`, 'the limit is'],
  ])('%s is refused before it runs', (source, why) => {
    expect(() => createLanguage(vars).typeOf(source)).toThrow(why)
    expect(() => createLanguage(vars).typeOf(source)).toThrow(StepError)
  })

  it.each([
    ['host.site == "x"', 'No such key'],
    ['vars.names[7]', 'cannot be evaluated on m1'],
    ['secret("hunter2")', 'not the secret itself'],
    ['host', 'does not evaluate to a string'],
    ['"a\\x00b"', 'NUL character'],
    ['timestamp("2026-01-01T00:00:00Z")', 'does not evaluate to a string'],
  ])('%s fails on the host, and says so', (source, why) => {
    expect(() => evaluate(source)).toThrow(why)
  })

  it.each([
    ['vars.debug and host.port == 22', "write && for 'and'"],
    ['not vars.debug or host.port == 22', "write !(…) for 'not', || for 'or'"],
    ['not(vars.debug)', "write !(…) for 'not'"],
    ['"a" not in host.roles', "write !(… in …) for 'not in'"],
  ])('%s is told which signs to write', (source, help) => {
    expect(() => createLanguage(vars).typeOf(source)).toThrow(expect.objectContaining({ help }) as Error)
  })

  it('takes words in texts for no operators', () => {
    const help = expect.stringContaining('host: name') as string
    expect(() => createLanguage(vars).typeOf('"this and that" &')).toThrow(
      expect.objectContaining({ help }) as Error,
    )
  })

  it('never says the secret that was written by mistake', () => {
    expect(() => evaluate('secret("hunter2")')).toThrow(expect.not.stringContaining('hunter2') as string)
  })

  it('gives a secret as a reference', () => {
    expect(evaluate('vars.debug ? secret("env:A") : secret("file:b.txt")')).toEqual(
      new DeferredValue('file:b.txt'),
    )
  })

  it('is undecided while the machine is not known, and only where it matters', () => {
    const unseen = new HostScopes(topology, new Map()).of('m1')
    expect(() => createLanguage(vars).evaluate('machine.cpus > 2', unseen)).toThrow(UndecidedError)
    expect(createLanguage(vars).evaluate('host.name == "m1"', unseen)).toBe(true)
  })

  it.each(['env:X', 'file:x.key', 'age:x.age', 'cmd:pass show x', 'prompt:Key'])(
    'secret("%s") is a secret, as everywhere else',
    reference => {
      expect(evaluate(`secret("${reference}")`)).toMatchObject({ reference })
    },
  )

  const isFound = (pattern: string, text: string): unknown =>
    evaluate(`${JSON.stringify(text)}.matches(${JSON.stringify(pattern)})`)

  it.each([
    ['^ubuntu$', 'ubuntu', 'ubuntu 18'],
    ['1[0-9]\\.0[46]', 'version 18.04', '18x04'],
    ['^(db|web)-\\d{1,3}$', 'web-12', 'web-1234'],
    ['a{2,}b', 'xaaab', 'ab'],
    ['\\bmgr\\b', 'old mgr 1', 'mgrs'],
    ['[^a-c]x', 'dx', 'ax'],
    ['(?:ab)+c?$', 'ababab', 'abd'],
    ['a|^$', '', 'b'],
    ['[\\w.-]+@', 'me.too@x', ' @'],
    ['a.+?b', 'aab', 'a\nb'],
    ['a{,3}', 'a{,3}', 'aaa'],
    ['[]x]', ']', '['],
    ['^ü.$', 'ü😀', 'ü'],
    ['^(?<n>a){300}$', 'a'.repeat(300), 'a'],
  ])('/%s/ is found in %j and not in %j', (pattern, text, other) => {
    expect(isFound(pattern, text)).toBe(true)
    expect(isFound(pattern, other)).toBe(false)
  })

  it.each([
    ['(a', "'(a' is not a valid pattern: missing closing )"],
    ['a)', "'a)' is not a valid pattern: unexpected )"],
    ['x*a**', "'x*a**' is not a valid pattern: invalid nested repetition operator at '**'"],
    ['db-[z-a]', "'db-[z-a]' is not a valid pattern: invalid character class range at 'z-a'"],
    ['a\\', "'a\\' is not a valid pattern: trailing backslash"],
    ['x(?=a)', "'x(?=a)' is not a valid pattern: invalid or unsupported Perl syntax at '(?='"],
    ['(a)\\1', "'(a)\\1' is not a valid pattern: invalid escape sequence at '\\1'"],
    ['((a{99}){99}){99}', 'invalid repeat count'],
  ])('/%s/ is refused: %s', (pattern, why) => {
    expect(() => isFound(pattern, 'aaa')).toThrow(why)
    expect(() => isFound(pattern, 'aaa')).toThrow(StepError)
  })

  it('is not held up by a pattern that hangs a backtracking engine', () => {
    const started = performance.now()
    expect(isFound('^(a+)+$', `${'a'.repeat(1_500)}b`)).toBe(false)
    expect(isFound('(.*)*x', 'a'.repeat(1_500))).toBe(false)
    expect(evaluate(`["${'a'.repeat(40)}!"].exists(x, x.matches("(a|aa)+$"))`)).toBe(false)
    expect(performance.now() - started).toBeLessThan(2_000)
  })
})
