import { expect, it } from 'vitest'
import { checkSwarmRestore } from '../../../../src/procedures/restore/findings.ts'
import { stoppedEngineQuery } from '../../../../src/products/docker/stoppedEngine.ts'
import { swarmQuery } from '../../../../src/products/docker/swarmFacts.ts'
import { machineQuery } from '../../../../src/os/facts.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import type { FactRef, Json } from '../../../../src/plan/step.ts'
import { engineQuery } from '../../../../src/products/docker/engineState.ts'
import { plainSwarm } from '../../products/swarm/topology.ts'

type Answer = readonly [FactRef, Json]

const topology = plainSwarm()
const backupSet = {
  format: 'runbook.backup/1',
  set: 'monday',
  cluster: topology.name,
  parts: ['papers', 'swarm'],
  versions: { engine: '', ucp: '', dtr: '' },
  swarm: { host: 'm1', address: topology.hosts['m1']?.address ?? '', clusterId: 'old' },
  ucp: { encrypted: false },
} as const

const reachable: Answer = [machineQuery('m2'), {}]
const stopped = (dataFolder: Json): Answer[] => [
  reachable,
  [engineQuery(topology, 'm2'), { running: false }],
  [stoppedEngineQuery('m2'), dataFolder],
]
const stoppedMember = stopped({ readable: true, member: true })

it.each<[string, Answer[], string[]]>([
  ['is stopped and still in a swarm', stoppedMember, ['RB0534 m2']],
  ['is stopped with an unreadable data folder', stopped({ readable: false, member: false }), ['RB0534 m2']],
  ['does not report its swarm', [reachable], ['RB0534 m2']],
  ['is stopped and in no swarm', stopped({ readable: true, member: false }), []],
  ['was left out', [], []],
  [
    'is stopped while the swarm of the backup runs',
    [...stoppedMember, [swarmQuery('m1'), { state: 'active', clusterId: 'old' }]],
    [],
  ],
])("checks a restore while another manager's engine %s", (_, answers, expected) => {
  const facts = new Map(answers.map(([query, answer]) => [factKey(query), answer]))
  expect(checkSwarmRestore(topology, backupSet, facts).map(({ code, host }) => `${code} ${host}`)).toEqual(
    expected,
  )
})

it('refuses the backup set of another cluster, although its hosts and addresses fit', () => {
  expect(checkSwarmRestore(topology, { ...backupSet, cluster: 'staging' }, new Map())).toMatchObject([
    { code: 'RB0531', severity: 'error', message: expect.stringContaining('the cluster staging') as string },
  ])
})
