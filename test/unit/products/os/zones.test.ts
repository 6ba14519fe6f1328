import { expect, it } from 'vitest'
import { factKey } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'
import type { FirewallSpec } from '../../../../src/playbook/steps.ts'
import { checkPortsAreOpen, listFirewallQueries } from '../../../../src/procedures/apply/os/closedPorts.ts'
import { reportCaveats } from '../../../../src/procedures/customSteps/caveats.ts'
import { findZone, zonesFact, zonesQuery } from '../../../../src/products/firewall/zones.ts'
import { step } from '../../steps/toy.ts'
import { example } from '../dtr/onSimulator.ts'

// The real firewalld is in test/lab/today.lab.test.ts.
const OUTPUT = `public
internal
  interfaces: eth1 eth2
public (default)
  interfaces: eth0
work
  sources: 192.0.2.0/24
1: lo    inet 127.0.0.1/8 scope host lo\\       valid_lft forever preferred_lft forever
2: eth0    inet 203.0.113.11/24 scope global eth0\\       valid_lft forever preferred_lft forever
3: eth1    inet 198.51.100.11/24 scope global eth1\\       valid_lft forever preferred_lft forever
default via 203.0.113.1 dev eth0
`
const zones = zonesFact.parse({ code: 0, stdout: OUTPUT, stderr: '' }, undefined) ?? null

it.each([
  ['198.51.100.11', undefined, 'internal'],
  ['198.51.100.11', '192.0.2.7', 'work'],
  ['203.0.113.11', '198.51.100.12', 'public'],
  ['behind.nat.example', undefined, 'public'],
])('a connection to %s from %s is in zone %s', (address, source, zone) => {
  expect(zones && findZone(zones, address, source)).toBe(zone)
})

/** Plans for a manager whose firewalld closes 2377/tcp, with a step that opens it. */
function listWarnings(keys?: Partial<FirewallSpec>): readonly string[] {
  const opening = step({ kind: 'firewall', ports: [2377], state: 'open', enable: false, ...keys })
  const topology = { ...example('swarm-ha'), steps: keys ? [opening] : [] }
  const closed = [{ port: '2377/tcp', from: '198.51.100.12', by: 'firewalld' }]
  const facts = new Map<string, Json>([
    ...listFirewallQueries(topology)
      .slice(0, 1)
      .map(query => [factKey(query), { closed }] as const),
    [factKey(zonesQuery('m1')), zones],
  ])
  const findings = [...checkPortsAreOpen(topology, facts), ...reportCaveats(topology, facts, [])]
  return findings.map(({ code, help }) => `${code} ${/zone: \w+/.exec(help ?? '')?.[0] ?? ''}`)
}

it("offers a step for the zone of the host's address, and only that step ends the warning", () => {
  expect(listWarnings()).toEqual(['RB1230 zone: internal'])
  expect(listWarnings({})).toEqual(['RB1230 zone: internal', 'RB1400 zone: internal'])
  expect(listWarnings({ zone: 'public' })).toEqual(['RB1230 zone: internal'])
  expect(listWarnings({ zone: 'internal' })).toEqual([])
})
