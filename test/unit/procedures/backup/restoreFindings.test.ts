import { expect, it } from 'vitest'
import { checkPlaybookFitsBackup, checkSwarmRestore } from '../../../../src/procedures/restore/findings.ts'
import { stoppedEngineQuery } from '../../../../src/products/docker/stoppedEngine.ts'
import { swarmQuery } from '../../../../src/products/docker/swarmFacts.ts'
import { machineQuery } from '../../../../src/os/facts.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import type { FactRef, Json } from '../../../../src/plan/step.ts'
import { engineQuery } from '../../../../src/products/docker/engineState.ts'
import { plainSwarm } from '../../products/swarm/topology.ts'
import { platform } from '../../products/ucp/topology.ts'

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

const onNfs = (version: string) => ({ storage: { kind: 'nfs' }, dtr: { ...platform().dtr, version } })
it.each<[string, string, object, object]>([
  ['RB0531', 'has another UCP', { versions: { ...backupSet.versions, ucp: '3.2.5' } }, {}],
  ['RB0531', 'has a newer engine', { versions: { ...backupSet.versions, engine: '20.10.7' } }, {}],
  ['RB0531', 'has no UCP', { parts: ['swarm'] }, {}],
  ['RB0532', 'is of a host that is now a worker', { swarm: { host: 'w1', address: '10.0.0.14' } }, {}],
  ['RB0532', 'is of another replica', { dtr: { host: 'w1', replicaId: 'ba9876543210' } }, {}],
  ['RB0533', 'would lose its tags on NFS', {}, onNfs('2.6.3')],
])('%s refuses a backup set that %s', (code, _, ofSet, ofPlaybook) => {
  const withUcp = { ...backupSet, parts: ['swarm', 'ucp'], ...ofSet }
  const findings = checkPlaybookFitsBackup(platform(ofPlaybook), withUcp as never, new Map())
  expect(findings).toMatchObject([{ code, severity: 'error' }])
})
