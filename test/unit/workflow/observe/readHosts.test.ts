import { expect, it } from 'vitest'
import type { CommandError } from '../../../../src/adapters/terminal/exit.ts'
import type { Finding } from '../../../../src/findings/finding.ts'
import type { Code } from '../../../../src/findings/registry.ts'
import { loginRefusedError } from '../../../../src/hosts/login/refusal.ts'
import { requireNoErrorFindings, requireReachable } from '../../../../src/workflow/observe/readHosts.ts'

const found = (code: Code, severity: Finding['severity'], host?: string): Finding => ({
  code,
  severity,
  path: [],
  message: `${code} is broken`,
  help: `mend ${code}`,
  ...(host !== undefined && { host }),
})

/** How a refusal ends that was shown under hundreds of lines of plan. */
function refusal(findings: readonly Finding[]): string {
  try {
    requireNoErrorFindings({ findings })
  } catch (error) {
    return (error as CommandError).message
  }
  return 'allowed'
}

it('repeats what refuses a plan, with what helps', () => {
  expect(refusal([found('RB0803', 'error', 'm1'), found('RB0804', 'warning'), found('RB0827', 'error')]))
    .toBe(`2 safety rules refused it: RB0803, RB0827
  RB0803 is broken (m1)
    = help: mend RB0803
  RB0827 is broken
    = help: mend RB0827`)
  expect(refusal([found('RB0804', 'warning')])).toBe('allowed')
})

it('does not repeat a whole plan', () => {
  const many = Array.from({ length: 30 }, (_, i) => found('RB0803', 'error', `h${i}`))
  expect(refusal(many).split('\n')).toHaveLength(1 + 2 * 10 + 1)
  expect(refusal(many)).toMatch(
    /^30 safety rules refused it: RB0803\n[^]* {2}and 20 more, among the findings of the plan$/,
  )
})

it('says once what keeps us from all hosts behind a bastion that wants a code besides the key', () => {
  const tried = {
    tried: ['~/.ssh/id_ed25519'],
    offered: ['keyboard-interactive'],
    wantsMore: true,
    unusable: [],
  }
  const behind = (): [string, ReturnType<typeof loginRefusedError>][] =>
    ['m1', 'm2', 'd1'].map(name => [
      name,
      loginRefusedError({ host: 'bastion', where: 'bastion (ops@192.0.2.1:22)', ...tried }, ''),
    ])
  let output = ''
  try {
    requireReachable({ unreachable: new Map(behind()) })
  } catch (error) {
    output = (error as CommandError).message
  }
  expect(output.match(/requires a second one \(keyboard-interactive\)/g)).toHaveLength(1)
  expect(output).toContain('the same applies to m1, m2, d1\n')
  expect(output).toContain('password: prompt:')
})
