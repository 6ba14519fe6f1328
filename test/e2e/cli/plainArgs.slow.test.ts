import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { flags } from '../../../src/cli/flags.ts'
import { parseSimpleArgs } from '../../../src/cli/plainArgs.ts'
import { getCommandName, commandTable } from '../../../src/cli/commandTable.ts'
import { type Args, readLine } from './readLine.ts'

/** Under the names that verbs read them by, and without what is not there. */
function named(args: Args): Args {
  return Object.fromEntries(
    Object.entries(args).filter(
      ([name, value]) => value !== undefined && !/^(_|\$0|--|.)$/.test(name) && !name.includes('-'),
    ),
  )
}

const same = async (argv: readonly string[]): Promise<boolean> => {
  const plain = parseSimpleArgs(argv)
  if (plain === undefined) return false
  const other = await readLine(argv).catch(() => undefined)
  expect({ verb: other?.entry.usage, ...named(other?.args ?? {}) }, argv.join(' ')).toEqual({
    verb: plain.entry.usage,
    ...named(plain.args),
  })
  return true
}

describe('plainArgs', () => {
  it('leaves a repeated list flag to the full parser', () => {
    expect(parseSimpleArgs(['plan', 'a.yml', '--without', 'd3', '--without', 'w1'])).toBeUndefined()
  })

  it.each([
    'validate a.yml',
    'apply a.yml --yes',
    'apply a.yml -y --parallel 5 --runs-dir=x --on-failure rollback',
    'apply --one-by-one a.yml',
    'plan a.yml -o b.json --offline --format md',
    'resume',
    'resume 2026 step --yes',
    'backup create a.yml',
    'drill',
    'status a.yml --watch --every 5s',
  ])('reads `%s` as yargs does', async line => {
    expect(await same(line.split(' '))).toBe(true)
  })

  it.each([
    '',
    'frobnicate',
    'apply',
    'apply a.yml b.yml',
    'validate a.yml b.yml',
    'apply a.yml --yess',
    'apply a.yml --help',
    'apply a.yml --no-input',
    'apply a.yml --parallel many',
    'apply a.yml --on-failure weep',
    'apply a.yml --plan',
    'backup burn a.yml',
    'plan diff a.json b.json',
    'exec all -- uptime',
  ])('leaves `%s` to yargs', line => {
    expect(parseSimpleArgs(line.split(' '))).toBeUndefined()
  })

  it('reads every line that it takes as yargs does', async () => {
    const word = fc.constantFrom(
      'a.yml',
      'create',
      'list',
      'status',
      '5',
      '007',
      '1e3',
      'x=y',
      'true',
      'a b',
      "'a'",
      '"b"',
      'a,b',
      '--=',
      '__proto__',
      'constructor',
      '-',
      '.',
      'md',
    )
    const flag = fc
      .constantFrom(...Object.keys(flags))
      .chain(name =>
        fc.constantFrom(
          [`--${name}`],
          [`--${name}`, '5'],
          [`--${name}=md`],
          [`--${name}`, 'x'],
          [`--no-${name}`],
          ['-y'],
          ['-o', 'x'],
          ['-o=x'],
          ['-ox'],
          ['-yo', 'x'],
          ['-5'],
          [`--${name}=true`],
          [`--${name}=`],
          [`--${name}`, '-1'],
        ),
      )
    const command = fc.constantFrom(...commandTable.map(getCommandName))
    let taken = 0
    await fc.assert(
      fc.property(
        command,
        fc.array(
          fc.oneof(
            word.map(one => [one]),
            flag,
          ),
          { maxLength: 5 },
        ),
        async (first, rest) => {
          if (await same([first, ...rest.flat()])) taken += 1
        },
      ),
      { numRuns: 1500 },
    )
    expect(taken).toBeGreaterThan(100)
  })
})
