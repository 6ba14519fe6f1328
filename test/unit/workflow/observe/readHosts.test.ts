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

function refusal(findings: readonly Finding[]): string {
  try {
    requireNoErrorFindings({ findings })
  } catch (error) {
    return (error as CommandError).message
  }
  return 'allowed'
}

it('lists the errors that refuse a plan, each with its help', () => {
  expect(refusal([found('RB0803', 'error', 'm1'), found('RB0804', 'warning'), found('RB0827', 'error')]))
    .toBe(`2 safety rules refused the plan: RB0803, RB0827
error[RB0803] RB0803 is broken (m1)
  = help: mend RB0803
error[RB0827] RB0827 is broken
  = help: mend RB0827`)
  expect(refusal([found('RB0804', 'warning')])).toBe('allowed')
})

it('lists an error once if it differs only by host', () => {
  const many = Array.from({ length: 30 }, (_, i) => found('RB0803', 'error', `h${i}`))
  expect(refusal(many)).toBe(`a safety rule refused the plan: RB0803
error[RB0803] RB0803 is broken (h0; the same for h1 to h29)
  = help: mend RB0803`)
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
