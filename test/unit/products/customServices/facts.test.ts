import { spawnSync } from 'node:child_process'
import { afterAll, expect, it } from 'vitest'
import { exit } from '../../../../src/os/exit.ts'
import { dataFact } from '../../../../src/products/customServices/data.ts'
import { healthFact } from '../../../../src/products/customServices/facts.ts'
import { identityFact } from '../../../../src/products/customServices/identity.ts'
import { rosterFact } from '../../../../src/products/customServices/roster.ts'
import { bench } from '../../procedures/sh.ts'

// The name of a unit gives its state.
const systemctl = `case $3 in none) printf 'LoadState=not-found\\nActiveState=inactive\\n' ;; *) printf 'LoadState=loaded\\nActiveState=%s\\n' "$3" ;; esac`
const host = bench({ systemctl })
afterAll(() => host.done())

/** Runs the fact's script in a real shell, with a time limit of one second. */
function ask(command: string, units = 'active') {
  const args = { command, units, key: 'healthy', service: 'kv', group: '{}' }
  const [program = '', ...words] = (healthFact.probe(args).argv as string[]).map(word =>
    word.replace('-k 1 10', '-k 1 1'),
  )
  const env = { PATH: `${host.dir}/bin:${process.env['PATH'] ?? ''}`, PASSWORD: 'Pa55-word' }
  const { status, stdout, stderr } = spawnSync(program, words, { env, encoding: 'utf8' })
  return healthFact.parse({ code: status ?? undefined, stdout, stderr }, args, text =>
    text.replaceAll('Pa55-word', '*'),
  )
}

it.each([
  ['none', null],
  ['active failed', { unit: 'stopped', healthy: false }],
  ['inactive', { unit: 'stopped', healthy: false }],
  ['activating', { unit: 'starting', healthy: false }],
  ['active reloading', { unit: 'running', healthy: true }],
])('reads units that are %s', (units, health) => {
  expect(ask('true', units)).toEqual(health)
})

it('keeps the exit code, and nothing of the output', () => {
  expect(ask('echo unknown-token; echo running 0; exit 3')).toEqual({
    unit: 'running',
    healthy: false,
    why: 'ends with 3',
  })
  expect(ask('seq 100000; printf stopped')).toEqual({ unit: 'running', healthy: true })
})

it.each([
  ['sleep 60', 'did not end within'],
  ['sleep 60 | cat', 'did not end within'],
  ["trap '' TERM; sleep 60", 'did not end within'],
  ['echo "$PASSWORD"', 'printed a secret'],
  ['"$PASSWORD"', 'printed a secret'],
  ['etcdctll endpoint health', 'calls etcdctll, which was not found'],
  ['redis-clii ping | grep -q PONG', 'calls redis-clii, which was not found'],
  ['etcdctll >/dev/null 2>&1', 'could not be run (exit code 127)'],
  ['echo "open', 'has a syntax error'],
  ['grep --quite x /dev/null', 'printed a usage message'],
])('cannot tell with `%s`', (command, why) => {
  expect(ask(command)).toEqual({
    unit: 'running',
    healthy: null,
    why: expect.stringContaining(why) as string,
  })
})

it.each([
  ['n10 n2\nrunning 0', '-'],
  ['n2\nrunning 1', undefined],
  ['\nrunning 0', undefined],
  ['name=n1 name=n2\nrunning 0', undefined],
])('the list of members %j has n1 as %s', (printed, word) => {
  expect(rosterFact.parse(exit(0, printed), { sought: ['n1'] })?.listedAs).toBe(word)
})

it.each([
  ['bb\naa 1', { hasId: true, isNoted: false }],
  ['untold', { hasId: false }],
])('the identity and note %j are read as %j', (printed, identity) => {
  expect(identityFact.parse(exit(0, printed), {})).toMatchObject(identity)
})

it.each([
  ['begun', { cleared: false, loaded: false, done: false }],
  ['cleared', { cleared: true, loaded: false, done: false }],
])('a restore that is only %s has not reached the next stage', (stage, restore) => {
  expect(dataFact.parse(exit(0, `filled\nid ${stage}`), {})).toMatchObject({ restore })
})
