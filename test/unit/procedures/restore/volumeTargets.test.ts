import { expect, it } from 'vitest'
import { factKey } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'
import { planVolumeBackup } from '../../../../src/procedures/backup/volumes.ts'
import { buildVolumeRestoreSteps } from '../../../../src/procedures/restore/volumeSteps.ts'
import { chooseVolumeTargets } from '../../../../src/procedures/restore/volumeTargets.ts'
import { swarmQuery } from '../../../../src/products/docker/swarmFacts.ts'
import { nodesQuery } from '../../../../src/products/stacks/nodes.ts'
import { type Copy, volumeUsageQuery, volumeCopiesQuery } from '../../../../src/products/volumes/facts.ts'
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
const set = {
  set: 'a',
  cluster: 'volumes',
  parts: ['swarm'],
  swarm: { host: 'm1', address: '198.51.100.11' },
}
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
  return facts.set(factKey(nodesQuery('m1')), nodes).set(factKey(volumeUsageQuery(topology, 'm1')), uses)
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
  const source = { set, data, only: given.only }
  const { targets, findings } = chooseVolumeTargets(topology, observe(given), source as never)
  expect([...targets.map(({ host }) => host), ...findings.map(({ message }) => message)]).toEqual(
    expected.map((words): unknown => (words.includes(' ') ? expect.stringContaining(words) : words)),
  )
})

it("masks the stack's secrets while a restored database is counted", () => {
  const data = [
    { name: `volume ${name}`, how: 'dump', database: 'postgresql', unit: 'rows', count: 1, sha256: '' },
  ]
  const steps = buildVolumeRestoreSteps(topology, observe({}), { set, data } as never)
  expect(steps.find(({ kind }) => kind === 'volume.count')?.mayPrint).toContain('env:SHOP_DB_PASSWORD')
})

it.each<[string, Given]>([
  ['its service does not run', { copy: {} }],
  ['w2 does not answer', { silent: 'w2' }],
  [
    'several nodes each have their own copy',
    { uses: { ...recorded, volumes: { shop_uploads: { runsOn: ['w1', 'w2'] } } } },
  ],
])('a backup refuses a volume if %s', (why, given) => {
  const target = { spec: {}, set: { set: 'a' }, manager: 'm1' }
  expect(planVolumeBackup(topology, observe(given), target as never).findings).toMatchObject([
    { code: 'RB1445', message: expect.stringContaining(why) as string },
  ])
})
