import { expect, it } from 'vitest'
import { factKey } from '../../../src/plan/fact.ts'
import type { SwarmSpec } from '../../../src/playbook/topology.ts'
import { buildNetworkSteps, checkNetworkSettings } from '../../../src/procedures/apply/swarm/networks.ts'
import { networksQuery } from '../../../src/products/stacks/allServices.ts'
import { readNetworkSettings } from '../../../src/products/stacks/compose/network.ts'

const declare = (back: object) => ({ networks: { back } }) as unknown as SwarmSpec

it.each([
  [{}, []],
  [{ internal: true }, ['--internal']],
  [{ subnet: '10.20.1.0/24' }, ['--subnet=10.20.1.0/24']],
  [{ options: { encrypted: '', mtu: '1400' } }, ['--opt=encrypted=', '--opt=mtu=1400']],
])('a network with %j is created with %j', (network, flags) => {
  const argv = ['docker', 'network', 'create', '--driver=overlay', ...flags, 'back']
  expect(buildNetworkSteps(declare(network), 'm1', [])).toMatchObject([{ run: [{ exec: { argv } }] }])
})

it('warns of an open network that the playbook calls internal', () => {
  const facts = new Map([
    [factKey(networksQuery('m1')), { back: readNetworkSettings({ Driver: 'overlay' }) }],
  ])
  expect(checkNetworkSettings(declare({}), 'm1', facts)).toEqual([])
  expect(checkNetworkSettings(declare({ internal: true }), 'm1', facts)).toMatchObject([
    { code: 'RB1324', message: expect.stringContaining('in internal,') as string },
  ])
})
