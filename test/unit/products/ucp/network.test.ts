import { expect, it } from 'vitest'
import { buildJoinSwarmOp } from '../../../../src/procedures/apply/swarm/join.ts'
import { checkUcpSpec } from '../../../../src/products/ucp/rules.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { platform } from './topology.ts'

/** The platform with other flags, pods and addresses. */
function changed(
  extraFlags: readonly string[],
  podCidr = '192.168.0.0/16',
  addresses: { readonly [host: string]: string } = {},
): Topology {
  const { ucp, hosts } = platform()
  if (ucp === undefined) throw new Error('the platform has UCP')
  const moved = Object.entries(hosts).map(([name, host]) => [
    name,
    { ...host, address: addresses[name] ?? host.address },
  ])
  return platform({
    ucp: { ...ucp, extraFlags, podCidr },
    hosts: Object.fromEntries(moved) as Topology['hosts'],
  })
}
const codes = (topology: Topology): readonly string[] =>
  checkUcpSpec(topology)
    .map(({ code }) => code)
    .filter(code => code.startsWith('RB07'))

it('wants pods in the subnet of the hosts on Azure, and nowhere else', () => {
  const hosts = { m1: '172.20.1.4', m2: '172.20.1.5', m3: '172.20.1.6', w1: '172.20.1.7', w2: '172.20.1.8' }
  const azure = ['--cloud-provider=Azure']
  expect(codes(changed(azure, '172.20.1.0/24', hosts))).toEqual([])
  expect(codes(changed([], '172.20.1.0/24', hosts))).toEqual(['RB0701'])
  expect(codes(changed(azure, '192.168.0.0/16', hosts))).toEqual(['RB0711'])
})

it('gives every node its interface for data, and the address of a manager as URLs have it', () => {
  const body = (topology: Topology): string =>
    JSON.stringify(buildJoinSwarmOp(topology, 'w1', 'm1', 'worker'))
  expect(body(changed(['--data-path-addr=eth1']))).toContain('{"json":"eth1"}')
  // An address is that of one host.
  expect(body(changed(['--data-path-addr=10.9.0.1']))).not.toContain('DataPathAddr')
  expect(body(changed([]))).toContain(',":2377"]')
  expect(body(changed([], undefined, { m1: '2001:db8::11' }))).toContain(',"]:2377"]')
})
