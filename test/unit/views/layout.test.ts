import { describe, expect, it } from 'vitest'
import {
  pluralize,
  truncate,
  formatDuration,
  formatMinutes,
  alignColumns,
  wrapMessage,
  wrapText,
  wrapCommand,
} from '../../../src/views/layout.ts'

describe('layout', () => {
  it.each([
    [0, '0s'],
    [2.14, '2.1s'],
    [9.96, '10s'],
    [59.6, '1m 00s'],
    [125, '2m 05s'],
    [3720, '1h 02m'],
  ])('duration(%d)', (seconds, want) => expect(formatDuration(seconds)).toBe(want))

  it.each([
    [20, 'under 1 min'],
    [61, '1 min'],
    [7500, '2 h 05 min'],
  ])('roughly(%d)', (seconds, want) => expect(formatMinutes(seconds)).toBe(want))

  it('counts in words', () =>
    expect([pluralize(1, 'step'), pluralize(2, 'step'), pluralize(2, 'quorum', 'quora')]).toEqual([
      '1 step',
      '2 steps',
      '2 quora',
    ]))

  it('wraps at spaces and loses no word', () => {
    const lines = wrapText('one two three four five', 9, '  ')
    expect(lines).toEqual(['one two', '  three', '  four', '  five'])
  })

  it('wraps a command so that a shell still reads the same words', () => {
    const lines = wrapCommand("run --name 'two words here' --env A=1 --verbose", 24)
    expect(lines).toEqual(['run --name \\', "  'two words here' \\", '  --env A=1 --verbose'])
  })

  it('leaves what stands in quotes alone, line for line', () => {
    const script =
      "sh -c 'set -e\n  a very long line of a script that is wider than the width\n' name second-word"
    expect(wrapCommand(script, 24).join('\n').replaceAll(' \\\n  ', ' ')).toBe(script)
    const nested = `sh -c 'printf '\\''%s and some more words'\\'' "$1"' name`
    expect(wrapCommand(nested, 24)).toEqual([
      'sh -c \\',
      `  'printf '\\''%s and some more words'\\'' "$1"' \\`,
      '  name',
    ])
    expect(wrapCommand(script, 24)).toContain('  a very long line of a script that is wider than the width')
  })

  it('cuts with a mark', () =>
    expect([truncate('abcdef', 6), truncate('abcdefg', 6), truncate('abc', 2)]).toEqual([
      'abcdef',
      'abc...',
      'ab',
    ]))

  it('lines columns up', () =>
    expect(
      alignColumns([
        ['a', 'b'],
        ['long', 'x'],
      ]),
    ).toEqual(['a     b', 'long  x']))
})

it('keeps a duration on one line', () => {
  expect(wrapText('up to 1 h 06 min, or 5m 00s, or 3 hosts', 7)).toEqual([
    'up to',
    '1 h 06 min,',
    'or',
    '5m 00s,',
    'or 3',
    'hosts',
  ])
})

it.each([
  '`runbook apply dtr-ha.yml --prune`',
  "'absent: {nodes: [d4, d5]}'",
  '"Move the registry"',
  'encrypt: { identity: file:backup.agekey }',
  'runbook lock break site.yml --reason WHY',
  "runbook resume 20260101-shop --assume 'a b=done'",
])('keeps %s on one line', piece => {
  expect(wrapText(`so type ${piece} and the hosts' locks end`, 8)).toEqual([
    'so type',
    piece,
    'and the',
    "hosts'",
    'locks',
    'end',
  ])
})

it('wraps a message below its help, and leaves commands and output whole', () => {
  const whole = 'next: runbook recover lb-loss site.yml\nm1 | what a host has printed\n'
  expect(wrapMessage(`runbook: the plan was refused\n  = help: start it again later\n`, 22)).toBe(
    'runbook: the plan was\n  refused\n  = help: start it\n          again later\n',
  )
  expect(wrapMessage(whole, 22)).toBe(whole)
})
