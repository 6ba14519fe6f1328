import { spawnSync } from 'node:child_process'
import { tmpdir } from 'node:os'
import { beforeAll, describe, expect, it } from 'vitest'
import { showCommand } from '../../../../src/plan/show.ts'
import { unwrapCommand } from '../../../../src/plan/wrapped.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { stopAtFirstError } from '../../../../src/steps/language/stopAtFirstError.ts'
import { whyMissing } from '../../../support/programs.ts'

beforeAll(loadStepTools)

type Keys = Parameters<typeof stopAtFirstError>[1]

const build = (script: string, keys: Keys = {}) =>
  stopAtFirstError(script, keys, problem => expect.unreachable(problem))

const REGISTER: Keys = { register: { name: 'code' } }

/** Each script with its exit code and output. */
const SCRIPTS: readonly (readonly [string, number, string, Keys?])[] = [
  ['false\necho on', 1, ''],
  ['(exit 3) | cat; echo on', 3, ''],
  ['echo a | (exit 4) | cat\necho on', 4, ''],
  ['echo a | (exit 5)\necho on', 5, ''],
  ['echo a | tr a b | cat; echo on', 0, 'b\non\n'],
  ['yes | head -n 1; echo on', 0, 'y\non\n'],
  ['while :; do echo y; done | cat | head -n 1; echo on', 0, 'y\non\n'],
  ['(exit 3) | yes | head -n 1; echo on', 3, 'y\n'],
  ['echo a | (exit 141); echo on', 141, ''],
  ['(exit 141); echo on', 141, ''],
  ["sh -c 'kill -9 $$' | cat; echo on", 137, ''],
  ['{ false; echo inner; } | cat; echo on', 1, ''],
  ['echo a | while read -r x; do false; echo $x; done; echo on', 1, ''],
  ['x=$( (exit 3) | cat); echo on', 3, ''],
  ['x=`false | cat`; echo on', 1, ''],
  ['echo "$(echo a | tr a b)" | cat', 0, 'b\n'],
  ['x=$(false; echo a); echo on', 1, ''],
  ['true; set +e; x=$(false; false | cat); echo $?; set -e', 0, '0\n'],
  ['f() { false | cat; }; f; echo on', 1, ''],
  ['false | cat && echo yes || echo no', 0, 'no\n'],
  ['if yes | grep -q y; then echo yes; fi; ! echo a | grep b; echo on', 0, 'yes\non\n'],
  ['cat <<END | tr a b\na | a\nEND\necho on', 0, 'b | b\non\n'],
  ['cat <<END\n$(echo a | tr a b)\nEND', 0, 'b\n'],
  ['echo a | # comment\n  cat \\\n  | cat', 0, 'a\n'],
  ["case a in a | b) echo 'x | y' ;; esac; echo ü | cat", 0, 'x | y\nü\n'],
  ['(exit 3) || echo $? | cat', 0, '3\n'],
  ['exec 8>&1; echo a | cat >&8', 0, 'a\n'],
  ['IFS=; set -u; echo a | cat; false | cat; echo on', 1, 'a\n'],
  ['cat | tr i o', 0, 'on\n'],
  ['echo a | (sleep 5 >/dev/null 2>&1 &); echo on', 0, 'on\n'],
  ['false | cat & wait $!; echo on', 1, ''],
  ['set +e\nfalse\nfalse | cat', 0, ''],
  [
    'echo a; set +e; false; false | cat; echo $?; true | false; echo $?; set -e; false | cat; echo on',
    1,
    'a\n0\n1\n',
  ],
  ['(exit 3) | cat || echo $?', 0, '3\n'],
  ['true\nsh -c "exit 3" >&2; echo $?', 0, '3\n', REGISTER],
  ['false\ntrue; echo $?', 1, '', REGISTER],
  ['false; echo $?', 1, ''],
  ['false | cat; echo on', 125, '', { exits: [1] }],
  ['echo a | cat; false', 1, 'a\n', { exits: [1] }],
]

describe.for([['dash'], ['bash', '--posix'], ['busybox', 'sh']])(
  'a script in %s',
  ([shell = '', ...options]) => {
    it.skipIf(whyMissing(shell)).for(SCRIPTS)('%j ends with %i', ([script, code, output, keys]) => {
      const [, ...args] = build(script, keys)
      const settings = { encoding: 'utf8', input: 'in\n', cwd: tmpdir(), timeout: 4000 } as const
      const { status, stdout, stderr, error } = spawnSync(shell, [...options, ...args], settings)
      expect({ status, stdout, timedOut: error?.message.includes('ETIMEDOUT') ?? false }, stderr).toEqual({
        status: code,
        stdout: output,
        timedOut: false,
      })
    })
  },
)

it.for(SCRIPTS.filter(([, , , keys]) => !keys?.register))(
  'shows %j as it was written',
  ([script, , , keys]) => {
    const argv = build(script, keys)
    expect(unwrapCommand(argv)).toEqual(['sh', '-c', script])
    expect(showCommand({ argv })).not.toContain('runbook_')
  },
)

it.each(['touch /a', 'cd /srv && make || true\n'])('leaves %j as it is', script => {
  expect(build(script)).toEqual(['sh', '-c', script])
})

it.each(['if a | b', 'echo `echo \\$a | cat`'])('reports that it cannot check the pipes of %j', script => {
  const problems: string[] = []
  expect(stopAtFirstError(script, {}, problem => problems.push(problem))).toEqual(['sh', '-ec', script])
  expect(problems).toHaveLength(1)
})
