import { expect, it } from 'vitest'
import { factKey } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'
import { checkStateOfGivenUpManagers } from '../../../../src/procedures/recover/secondSwarm.ts'
import { swarmQuery } from '../../../../src/products/docker/swarmFacts.ts'
import { swarmObjectsQuery } from '../../../../src/products/docker/forceNewCluster.ts'
import { plainSwarm } from '../../products/swarm/topology.ts'

it.each<[string, string, string[], string[] | undefined]>([
  ['has nothing of its own', 'RB0542', ['m2', 'm3'], ['web']],
  ['has a replaced record of a volume', 'RB0542', ['m2', 'm3'], ['config runbook_volume_1798000000']],
  ['has helpers', 'RB0542', ['m2', 'm3'], ['network runbook-temporary', 'service runbook-loader-12']],
  ['has an older release', 'RB0542', ['m2', 'm3'], ['config shop_release_2', 'config shop_release_2_done']],
  ['has a newer release', 'RB0540', ['m2', 'm3'], ['config shop_release_13']],
  ["has a user's config", 'RB0540', ['m2', 'm3'], ['config runbook_volume_notes']],
  ['does not list its content', 'RB0540', ['m2', 'm3'], undefined],
  ['has a single manager', 'RB0540', ['m2'], ['web']],
])('a second swarm that %s is reported with %s', (_, code, hosts, objects) => {
  const topology = plainSwarm()
  const managers = hosts.map(host => `${topology.hosts[host]?.address}:2377`)
  const facts = new Map<string, Json>([[factKey(swarmObjectsQuery('m1')), ['web', 'config shop_release_12']]])
  for (const host of hosts)
    facts.set(factKey(swarmQuery(host)), { state: 'active', manager: true, quorum: true, managers })
  if (objects) facts.set(factKey(swarmObjectsQuery('m2')), objects)
  expect(checkStateOfGivenUpManagers(topology, facts, 'm1', ['m2'])).toMatchObject([{ code }])
})
