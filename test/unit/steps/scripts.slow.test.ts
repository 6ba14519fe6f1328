import { spawnSync } from 'node:child_process'
import { beforeAll, expect, it } from 'vitest'
import { loadStepTools } from '../../../src/steps/language/interpreters.ts'
import { factKey } from '../../../src/plan/fact.ts'
import type { Command } from '../../../src/plan/step.ts'
import type { ActionSpec } from '../../../src/playbook/steps.ts'
import { whyMissing } from '../../support/programs.ts'
import { facts, made, seen } from './toy.ts'

const missing = ['shellcheck', 'dash', 'busybox', 'bash'].filter(name => whyMissing(name) !== undefined)

const validate = { argv: ['test', '-s', '${{ file }}'] }
const specs: readonly ActionSpec[] = [
  { kind: 'group', name: 'ops', state: 'present', system: false, gid: 1600 },
  {
    kind: 'user',
    name: 'ann',
    state: 'present',
    system: false,
    comment: 'Ann',
    authorizedKeys: ['ssh-ed25519 AAAAB ann'],
    password: 'env:HASH',
  },
  { kind: 'download', url: 'https://x.example/a', path: '/srv/a', sha256: 'ab'.repeat(32), extract: 'a' },
  { kind: 'file', path: '/srv/a', state: 'link', target: 'b' },
  { kind: 'system', timezone: 'UTC' },
  { kind: 'package', names: ['a'], state: 'latest', replaces: ['b'] },
  { kind: 'git', url: 'https://x.example/a', path: '/srv/a', version: 'v1' },
  {
    kind: 'packageSource',
    name: 'a',
    url: 'https://x.example',
    suites: ['./'],
    keyUrl: 'https://x.example/k',
    state: 'present',
  },
  { kind: 'line', path: '/etc/a', line: 'a', state: 'present', create: false, validate },
  { kind: 'replace', path: '/etc/a', match: 'a', with: 'b' },
  { kind: 'permissions', path: '/srv/a', mode: '0600', recursive: true, create: false },
  { kind: 'firewall', ports: [22], state: 'open', enable: true },
  { kind: 'file', path: '/etc/a', state: 'file', content: 'a', validate },
]

beforeAll(loadStepTools)

/** Each `sh -c SCRIPT` of a step, of what it does and of what it asks. */
function scriptsOf(spec: ActionSpec): readonly string[] {
  const newer = { packages: [{ name: 'a', from: '1', to: '2', security: false }] }
  const known = new Map([...seen, [factKey({ fact: 'step.upgrades', host: 'm1' }), newer]])
  const { run, goal, undo } = made(spec, {}, known)
  const commands: readonly Command[] = [
    ...[...run, ...(undo?.run ?? [])].flatMap(op => ('exec' in op ? [op.exec] : [])),
    ...goal.flatMap(({ fact, args }) => facts.get(fact)?.probe(args) ?? []),
  ]
  return commands.flatMap(({ argv: [program, flag, script] }) =>
    program === 'sh' && flag === '-c' && typeof script === 'string' ? [script] : [],
  )
}

it.each(specs.map(spec => [spec.kind, spec] as const))('the scripts of %s are for every sh', (_, spec) => {
  const scripts = scriptsOf(spec)
  expect(scripts.length).toBeGreaterThan(0)
  for (const script of new Set(scripts)) {
    const input = { input: script, encoding: 'utf8' } as const
    for (const shell of [['dash'], ['busybox', 'sh'], ['bash', '--posix']]) {
      const [program = '', ...words] = shell
      if (missing.includes(program)) continue
      expect([program, spawnSync(program, [...words, '-n'], input).stderr]).toEqual([program, ''])
    }
    // A long script lies in a file, which is checked with the comments that excuse these findings.
    const excused = script.split('\n').length > 10 ? 'SC2016,SC2034,SC2046,SC2086' : 'SC2016'
    const args = ['--shell=sh', `--exclude=${excused}`, '--format=gcc', '-']
    if (!missing.includes('shellcheck')) expect(spawnSync('shellcheck', args, input).stdout).toBe('')
  }
})
