import { beforeAll, expect, it } from 'vitest'
import { compilePlan } from '../../../../src/compile/compile.ts'
import { checkStepsAgainstFacts } from '../../../../src/procedures/customSteps/rules.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { excludeHosts, parseWithoutFlag } from '../../../../src/workflow/observe/excludeHosts.ts'
import { products, seen as facts, step, topologyOf } from '../../steps/toy.ts'

beforeAll(loadStepTools)

it('asks nothing of a host that is left out, but what others need of it', () => {
  const hosts = ['m1', 'm2']
  const file = { kind: 'file', state: 'file', path: '/x', content: 'x' } as const
  const own = step(file, { name: 'Own', hosts, when: 'machine.cpus > 2' })
  const needing = step(file, { name: 'Needing', hosts: ['m1'], when: 'facts.some == "x"' })
  const asked = { some: { argv: ['cat', '/x'], host: 'm2', format: 'text' } } as const
  const codes = (steps: Parameters<typeof topologyOf>[0]): readonly (string | undefined)[] => {
    const topology = topologyOf(steps, { facts: asked }, hosts)
    const plan = compilePlan(topology, 'x', products, facts)
    const observation = { plan, facts, findings: checkStepsAgainstFacts(topology, facts), refs: [] }
    return excludeHosts(observation, ['m2'])
      .findings.filter(({ severity }) => severity === 'error')
      .map(({ code, host }) => `${code} ${host ?? ''}`)
  }
  expect(codes([own])).toEqual([])
  expect(codes([own, needing])).toEqual(['RB0909 m1'])
})

it('refuses a name that only JavaScript objects have', () => {
  expect(() => parseWithoutFlag('constructor', topologyOf([]))).toThrow("no host or site named 'constructor'")
})
