import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import type { Exit } from '../../../../src/plan/exit.ts'
import type { Command } from '../../../../src/plan/step.ts'
import type { ActionSpec } from '../../../../src/playbook/steps.ts'
import { findRemarkQuery } from '../../../../src/steps/kinds/planRemarks.ts'
import { runReal } from '../real.ts'
import { runWithStubs } from '../stubs.ts'
import { facts, made } from '../toy.ts'

function readNote(spec: ActionSpec, run: (command: Command) => Exit): string | undefined {
  const query = findRemarkQuery(made(spec))
  const fact = facts.get(query?.ref.fact ?? '')
  const answer = fact?.parse(run(fact.probe(query?.ref.args)), query?.ref.args)
  return answer === undefined ? undefined : query?.describe(answer)
}

it.each([
  [
    'echo "Inst libssl3 [3.0.1] (3.0.2 Debian:12 [amd64])\nInst nginx-common (1.22 Debian:12 [all])\nInst nginx (1.22 Debian:12 [amd64])"',
    'also installs nginx-common; also upgrades libssl3 3.0.1 to 3.0.2',
  ],
  ['echo "Inst nginx (1.22 Debian:12 [amd64])"', ''],
  [
    `echo "Note, selecting 'nginx-core' instead of 'nginx'"`,
    'will fail: nginx is a virtual package; write its provider nginx-core instead',
  ],
  ['exit 100', 'additional packages are known only when the step runs'],
])('names the packages that come along: %s', (apt, note) => {
  const run = (exec: Command): Exit => runWithStubs([{ exec, timeoutSeconds: 5 }], { 'apt-get': apt })
  expect(readNote({ kind: 'package', names: ['nginx'], state: 'present' }, run)).toBe(note)
})

it('names the old and the new commit of a checkout', () => {
  const path = mkdtempSync(join(tmpdir(), 'notes-'))
  const spec = { kind: 'git', url: '/srv/origin', path, version: 'ab'.repeat(20) } as const
  expect(readNote({ ...spec, version: 'v2' }, runReal)).toBe('new checkout of v2')
  const script =
    'git init -q && git -c user.name=a -c user.email=a commit -qm a --allow-empty && git rev-parse HEAD'
  const commit = execFileSync('sh', ['-c', script], { cwd: path, encoding: 'utf8' })
  expect(readNote(spec, runReal)).toBe(`from commit ${commit.slice(0, 12)} to abababababab`)
  rmSync(path, { recursive: true })
})
