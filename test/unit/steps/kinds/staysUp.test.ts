import { beforeAll, expect, it } from 'vitest'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { runWithStubs } from '../stubs.ts'
import { made } from '../toy.ts'

beforeAll(loadStepTools)

/** Starts a unit that is in these states, as `STATE PID RESTARTS`, one for each second. The last one lasts. */
function start(states: readonly string[], exitCode = 0): string {
  const { run } = made({ kind: 'service', name: 'app', state: 'running', enabled: true })
  const { code, stderr } = runWithStubs(run, {
    date: '',
    sleep: 'echo >>"${0%/*}/seconds"',
    journalctl: "echo 'line 7: no such key'; echo 'line 7: no such key'",
    systemctl: `case $* in start*) exit ${exitCode} ;; *MainPID*) ;; *) exit 0 ;; esac
set -- $(echo '${states.join('\n')}' | sed "$(($(cat "\${0%/*}/seconds" 2>/dev/null | grep -c '') + 1))q" | tail -n 1)
printf 'MainPID=%s\\nNRestarts=%s\\nActiveState=%s\\n' "$2" "$3" "$1"`,
  })
  return code === 0 ? 'done' : stderr
}

it.each([
  ['keeps running', ['active 7 0']],
  ['has no process, as a timer', ['active 0 0', 'failed 0 0']],
  ['settles after a restart', ['active 7 0', 'activating 0 0', 'active 8 1']],
])('a unit that %s is done', (_, states) => {
  expect(start(states)).toBe('done')
})

it('a unit that ends after two seconds fails, with its journal', () => {
  expect(start(['active 7 0', 'active 7 0', 'failed 0 0'])).toBe(
    'app was started, but has ended\nline 7: no such key\n',
  )
})

it('a unit fails that is active at every look, but never for long', () => {
  const states = Array.from({ length: 40 }, (_, i) => `active ${i + 1} ${i >> 1}`)
  expect(start(states)).toContain('systemd keeps restarting it')
})

it('a start that fails shows the journal', () => {
  expect(start([], 1)).toBe('line 7: no such key\n')
})

it("a unit starts although it has used up systemd's limit of starts without failing", () => {
  const { run } = made({ kind: 'service', name: 'app', state: 'running', enabled: true })
  const systemctl = 'case $1 in reset-failed) : >"$0.reset" ;; start) [ -e "$0.reset" ] ;; esac'
  expect(runWithStubs(run, { date: '', journalctl: '', systemctl }).code).toBe(0)
})
