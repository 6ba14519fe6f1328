import { expect, it } from 'vitest'
import type { FirewallSpec } from '../../../../src/playbook/steps.ts'
import { firewallFact } from '../../../../src/steps/kinds/firewall.ts'
import { checkStepsAgainstFacts } from '../../../../src/procedures/customSteps/rules.ts'
import { made, createSetup, step, topologyOf, wrong } from '../toy.ts'

// The real ufw, firewalld and nftables are in test/lab/library.lab.test.ts.
const firewall = (keys: Partial<FirewallSpec>): FirewallSpec => ({
  ...{ kind: 'firewall', ports: [80], state: 'open', enable: false },
  ...keys,
})

it('writes ports and networks as firewalls print them', () => {
  const { goal } = made(firewall({ ports: [80, '80/tcp', '10-20/udp'], from: '2001:DB8:0::1/128' }))
  expect(goal.map(({ args }) => args)).toEqual([
    { port: '80/tcp', from: '2001:db8::1' },
    { port: '10-20/udp', from: '2001:db8::1' },
  ])
})

it.each<[string, Partial<FirewallSpec>]>([
  ['RB0924 steps.0.firewall.enable', { enable: true, ports: [80, '22/udp'] }],
  ['steps.0.firewall.enable', { enable: true, ports: [22], zone: 'internal' }],
  ['RB0907 steps.0.firewall.ports', { ports: ['http'] }],
  ['RB0907 steps.0.firewall.ports', { ports: [65_536] }],
  ['RB0907 steps.0.firewall.from', { from: '192.0.2.1/24' }],
  ['RB0907 steps.0.firewall.from', { from: '192.0.2' }],
])('is refused with %s', (finding, keys) => {
  expect(wrong(firewall(keys))).toEqual([expect.stringContaining(finding)])
})

it('counts a port as open without a firewall, unless the step names one', () => {
  const none = { code: 0, stdout: 'none no no\n', stderr: '' }
  expect(firewallFact.parse(none, { port: '80/tcp' })).toMatchObject({ open: true })
  expect(firewallFact.parse(none, { port: '80/tcp', backend: 'ufw' })).toMatchObject({ open: false })
  expect(firewallFact.parse({ ...none, code: 3 }, {})).toBeUndefined()
})

it.each([
  [false, ['RB0923']],
  [true, []],
])('says that the firewall is off unless a step enables it (%s)', async (enable, codes) => {
  const topology = topologyOf([step(firewall({ ports: [22], enable }))])
  const setup = createSetup(topology)
  expect(checkStepsAgainstFacts(topology, (await setup.plan()).facts).map(({ code }) => code)).toEqual(codes)
  expect(Object.values((await setup.apply()).how)).toEqual(['changed'])
  expect(Object.values((await setup.apply()).how)).toEqual(['already'])
})
