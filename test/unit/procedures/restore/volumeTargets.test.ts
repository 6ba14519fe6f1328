import { expect, it } from 'vitest'
import { factKey } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'
import { chooseVolumeTargets } from '../../../../src/procedures/restore/volumeTargets.ts'
import { swarmQuery } from '../../../../src/products/docker/swarmFacts.ts'
import { nodesQuery } from '../../../../src/products/stacks/nodes.ts'
import { type Copy, usesQuery, volumeCopiesQuery } from '../../../../src/products/volumes/facts.ts'
import { example } from '../../products/dtr/onSimulator.ts'

/** How a restore differs from a whole one, in a working swarm whose volume is gone from w2. */
interface Given {
  readonly copy?: Partial<Copy>
  readonly uses?: Json
  readonly drained?: string
  readonly silent?: string
  readonly part?: object
  readonly only?: object
}

const pinned = example('volumes')
const topology = JSON.parse(
  JSON.stringify(pinned).replaceAll('hostname == w1', 'role == worker'),
) as typeof pinned
const name = 'shop_orders'
const only = { volumes: [name] }
const recorded = {
  services: {},
  held: [],
  volumes: { [name]: { home: { host: 'w2', since: 100, born: 100 } } },
}

function observe({ copy, uses = recorded, drained, silent }: Given) {
  const facts = new Map<string, Json>()
  const nodes = topology.docker.hosts.map(hostname => {
    const manager = hostname === 'm1'
    const copies = copy && hostname === 'w2' ? [{ name, born: 100, isFilled: true, ...copy }] : []
    if (hostname !== silent) {
      facts.set(factKey(swarmQuery(hostname)), { state: 'active', manager, quorum: manager, managers: [] })
      facts.set(factKey(volumeCopiesQuery(topology, hostname)), copies)
    }
    return {
      hostname,
      role: manager ? 'manager' : 'worker',
      availability: hostname === drained ? 'drain' : 'active',
    }
  })
  return facts.set(factKey(nodesQuery('m1')), nodes).set(factKey(usesQuery(topology, 'm1')), uses)
}

it.each<[string, string[], Given]>([
  ['has moved since the backup', ['w2'], { part: { host: 'w1' } }],
  ['lay on a drained node', ['w1'], { part: { host: 'w1' }, drained: 'w2' }],
  ['lies on a silent node', [], { silent: 'w2' }],
  ['has outlived its swarm', [], { uses: null, copy: {} }],
  ['has outlived its swarm, but is empty', ['w2'], { uses: null, copy: { isFilled: false } }],
  ['was made anew after its swarm', ['w2'], { uses: null, copy: { born: 101 } }],
  ['is sent to a drained node', ['w1 is not an active'], { only: { ...only, to: 'w1' }, drained: 'w1' }],
  ['is sent to a silent node', ['w1 is not an active'], { only: { ...only, to: 'w1' }, silent: 'w1' }],
  ["has another command's dump", ['cannot load'], { part: { how: 'dump' } }],
  ['has no service to load it', ['is not deployed'], { only, part: { how: 'dump', database: 'postgresql' } }],
])('for a volume that %s, the target or refusal is %j', (_, expected, given) => {
  const data = [{ name: `volume ${name}`, how: 'copy', host: 'w2', born: 100, ...given.part }]
  const source = { set: { set: 'a' }, data, only: given.only }
  const { targets, findings } = chooseVolumeTargets(topology, observe(given), source as never)
  expect([...targets.map(({ host }) => host), ...findings.map(({ message }) => message)]).toEqual(
    expected.map((words): unknown => (words.includes(' ') ? expect.stringContaining(words) : words)),
  )
})
