import { expect, test } from 'vitest'
import type { Unreachable } from '../../../src/hosts/session.ts'
import type { Host } from '../../../src/plan/step.ts'
import { simulateSwarmCommand, simulateSwarmInfo } from '../../../src/simulated/docker/swarm.ts'
import { findMachine } from './awkward.ts'
import { hostDamage } from './damage.ts'
import { findKind } from './kinds.ts'
import { createSite, type Site } from './site.ts'

const m1: Host = {
  name: 'm1',
  address: 'm1.example.com',
  port: 22,
  jump: 'ja',
  user: 'ops-m1',
  roles: [],
  sudo: 'no',
}

/** Returns the machine at which a login arrives, or why it fails. */
function logIn(site: Site, changes: Partial<Host> = {}): string {
  try {
    return findMachine(site, { ...m1, ...changes })
  } catch (error) {
    return (error as Unreachable).reason
  }
}

test('a machine is reached only by its own address, jump host and user', () => {
  const site = createSite(findKind('swarm-ha+awkward'))
  const routes = [{}, { name: 'other' }, { address: 'gone.example.com' }, { jump: 'jb' }, { user: 'ops-m2' }]
  expect(routes.map(route => logIn(site, route))).toEqual(['m1', 'm1', 'timeout', 'timeout', 'auth'])
  hostDamage['power-off']?.(site, 'ja', '')
  expect(logIn(site)).toBe('timeout')
})

test('a moved name leads to the other machine, also after that has got a new disk', () => {
  const site = createSite(findKind('swarm-ha+awkward'))
  hostDamage['move-address']?.(site, 'm1', 'm2')
  hostDamage['replace-disk']?.(site, 'm2', '')
  expect([logIn(site), logIn(site, { jump: 'jb', user: 'ops-m2' })]).toEqual(['timeout', 'm2'])
})

test.each([
  ['swarm-ha', {}, /^198\.51\.100\.11$/],
  ['swarm-ha', { AdvertiseAddr: 'eth1' }, /^10\.0\.0\.11$/],
  ['swarm-ha+names', {}, /^100\.64\.\d+\.\d+$/],
])('Docker reports the IP address of an interface: %s with %o', (kind, request, address) => {
  const { simulation } = createSite(findKind(kind))
  simulateSwarmCommand(['api', '/swarm/init'], JSON.stringify(request), 'm1', simulation)
  expect((simulateSwarmInfo(simulation, 'm1') as { NodeAddr: string }).NodeAddr).toMatch(address)
})
