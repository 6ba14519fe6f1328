import { describe, expect, it } from 'vitest'
import { defineCommand } from '../../../src/cli/commandEntry.ts'
import { readLine } from './readLine.ts'

/** Each line is wrong in one way; none gets as far as a command. */
const wrong: readonly (readonly [string, string, RegExp | undefined])[] = [
  ['', 'which command?', /runbook --help/],
  ['aply x.yml', "unknown command 'aply'", /did you mean `runbook apply`\?/],
  ['zzz', "unknown command 'zzz'", /commands: validate, plan/],
  ['apply', 'apply needs a playbook', /runbook apply --help/],
  ['explain', 'explain needs a code', undefined],
  ['apply x.yml --ye', 'unknown flag --ye', /did you mean --yes\?/],
  ['plan x.yml --offlin', 'unknown flag --offlin', /did you mean --offline\?/],
  ['apply --paralel 3 x.yml', 'unknown flag --paralel', /did you mean --parallel\?/],
  ['apply --paralel=3 x.yml', 'unknown flag --paralel', /did you mean --parallel\?/],
  ['plan x.yml --qqqqqqqq', 'unknown flag --qqqqqqqq', /flags: --out --save-plan --format/],
  ['status x.yml --yes', 'status has no flag --yes', /that flag belongs to: apply/],
  ['restore x.yml --yes', 'restore has no flag --yes', /--yes-name NAME/],
  ['reset x.yml -y', 'reset has no flag -y', /--yes-name NAME/],
  ['plan x.yml --format svg', 'format cannot be "svg"', /"text", "md", "json"/],
  ['plan x.yml y.yml', "plan takes no 'y.yml'", /runbook plan --help/],
  ['schema cluster', 'what cannot be "cluster"', /"playbook"/],
  ['toString', "unknown command 'toString'", /commands: validate, plan/],
  ['lock', 'lock needs a subcommand', /status, freeze, release, break/],
  ['lock status x.yml --ttl 4h', 'lock status has no flag --ttl', /that flag belongs to: lock freeze$/],
  ['migrate x.yml --to y.yml --cutover', 'the subcommand of migrate cannot be "x.yml"', /copy, cutover/],
  ['restore x.yml --set nightly', "--set cannot be 'nightly'", /--backup NAME/],
  ['resume run-1 a@m1 --assume done', "resume takes no 'a@m1'", undefined],
  ['apply x.yml --no-only', 'unknown flag --no-only', undefined],
  ['apply x.yml --runsDir a', 'unknown flag --runsDir', /did you mean --runs-dir\?/],
  ['plan x.yml -l a --limit=b', '--limit was given twice', undefined],
  ['plan diff', 'plan diff needs two saved plans', /runbook plan diff --help/],
  ['plan diff a b --offline', 'plan diff has no flag --offline', /that flag belongs to: plan$/],
  ['drill plan x.yml --mod live', 'unknown flag --mod', /did you mean --mode\?/],
  ['drill stop', 'drill stop needs a drill or a playbook', undefined],
  ['apply x.yml --dry-run=yes --yes', "--dry-run does not accept the value 'yes'", /write just --dry-run/],
  ['apply x.yml --dryRun=1', 'unknown flag --dryRun', /--dry-run/],
  ['apply x.yml -y=no', "-y does not accept the value 'no'", undefined],
  [
    'apply x.yml --yes -- --dry-run',
    "apply takes no arguments after --, but got '--dry-run'",
    /remove the --/,
  ],
  ['apply --yes -- x.yml', "apply takes no arguments after --, but got 'x.yml'", undefined],
  ['apply x.yml --no-i', 'unknown flag --no-i', undefined],
  ['exec m1 hostname', "exec takes no 'hostname'", /put the command after --/],
  ['plan x.yml --without d3 --without=w1', '--without was given twice', /--without ONE,OTHER/],
  ['apply x.yml --check', 'unknown flag --check', /^that is Ansible's flag; `runbook plan`.*--dry-run/],
  ['apply -CD x.yml', 'unknown flag -C', /--dry-run/],
  ['plan x.yml --diff', 'unknown flag --diff', /`runbook plan`/],
  ['apply x.yml --inventory-file=hosts.ini', 'unknown flag --inventory-file', /write -i/],
  ['apply x.yml -e a=1', 'unknown flag -e', /--set NAME=VALUE/],
  ['apply x.yml --extra-vars a=1', 'unknown flag --extra-vars', /--set NAME=VALUE/],
  ['apply x.yml -b', 'unknown flag -b', /sudo: nopasswd/],
  ['apply x.yml --become', 'unknown flag --become', /sudo: nopasswd/],
  ['apply x.yml -K', 'unknown flag -K', /sudoPassword/],
  ['apply x.yml --syntax-check', 'unknown flag --syntax-check', /`runbook validate`/],
  ['apply x.yml --list-tasks', 'unknown flag --list-tasks', /`plan --offline`/],
  ['apply x.yml --start-at-task a', 'unknown flag --start-at-task', /`runbook resume`/],
  ['apply x.yml -l web -t a -vvv', 'unknown flag -v', /--verbose/],
  ['status x.yml -l web', 'status has no flag -l', /that flag belongs to: plan, apply, logs$/],
  ['status x.yml -t web', 'status has no flag -t', /that flag belongs to: plan, apply$/],
  ['status x.yml -Z', 'unknown flag -Z', /^flags: /],
  ['plan x.yml -o', 'Not enough arguments following: o', undefined],
]

describe('the parser', () => {
  it('leaves the words of a command as they are', async () => {
    const words = ['sleep', '20', '1.10', '007', '1e3', '-n', '5']
    expect((await readLine(['exec', 'all', '--', ...words])).args['--']).toEqual(words)
  })

  it.each(wrong)('%s: %s', async (line, message, help) => {
    const argv = line === '' ? [] : line.split(' ')
    await expect(readLine(argv)).rejects.toMatchObject({
      exit: 'usage',
      message: expect.stringContaining(message) as string,
      ...(help === undefined ? {} : { help: expect.stringMatching(help) as string }),
    })
  })
})

it('compiles a command only if its flags give the handler what it needs', () => {
  const load = () => Promise.resolve((args: { readonly dryRun: boolean }) => Number(args.dryRun))
  const entry = { usage: 'try', description: '', load }
  // @ts-expect-error The handler's dryRun has no flag.
  defineCommand({ ...entry, flags: ['yes'] })
  expect(defineCommand({ ...entry, flags: ['dry-run'] }).flags).toEqual(['dry-run'])
})
