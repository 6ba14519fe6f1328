import { describe, expect, it } from 'vitest'
import { inferMachines, withRemovalOf } from '../../../src/diagnosis/successors.ts'
import { assignReplicaIds } from '../../../src/playbook/replicaIds.ts'
import type { Machine } from '../../../src/plan/machine.ts'
import { asDtrTopology, dtrClusterQuery } from '../../../src/products/dtr/queries.ts'
import { swarmNodesQuery } from '../../../src/products/docker/swarmFacts.ts'
import { type Answer, loadExample, toFacts } from '../../support/answers.ts'

/** The playbook has the managers m1 to m3, the workers w1 and w2, and replicas on d1 to d3. */
const topology = loadExample('dtr-ha')
const dtrTopology = asDtrTopology(topology) ?? expect.fail()
const [d1 = expect.fail()] = dtrTopology.dtr.replicas

const worker = (name: string): Machine => ({ name, address: '192.0.2.9', port: 22, roles: ['worker'] })
const replica = (replicaId: string): Machine => ({ ...worker('d9'), roles: ['dtr'], replicaId })

const swarmLists = (stateByHost: { readonly [host: string]: string }): Answer => [
  swarmNodesQuery('m1'),
  Object.entries(stateByHost).map(([hostname, state]) => ({ hostname, state, reachability: null })),
]
const dtrLists = (id: string, isHealthy: boolean): Answer => [
  dtrClusterQuery(dtrTopology, d1),
  { members: { [id]: { ok: isHealthy, fresh: isHealthy, present: isHealthy } } },
]

const markForRemoval = (machine: Machine, ...answers: Answer[]) =>
  withRemovalOf([machine], topology, toFacts(answers)).absent

describe('the node of a machine that was given up', () => {
  it('is removed if it is down, and other dead nodes stay', () => {
    expect(markForRemoval(worker('w9'), swarmLists({ w8: 'down', w9: 'down' }))?.nodes).toEqual(['w9'])
  })

  it.each(['ready', 'unknown'])('stays while the swarm lists it as %s', state => {
    expect(markForRemoval(worker('w9'), swarmLists({ w9: state }))).toBeUndefined()
  })

  it('is not marked if its successor has the same name', () => {
    expect(markForRemoval(worker('w1'), swarmLists({ w1: 'down' }))).toBeUndefined()
  })
})

describe('the replica of a machine that was given up', () => {
  it('is removed only if DTR lists it as unhealthy', () => {
    expect(markForRemoval(replica('old'), dtrLists('old', false))?.replicas).toEqual(['old'])
    expect(markForRemoval(replica('old'), dtrLists('old', true))).toBeUndefined()
    expect(markForRemoval(replica('old'), dtrLists('other', false))).toBeUndefined()
  })

  it('is marked while DTR cannot list its members', () => {
    expect(markForRemoval(replica('old'))?.replicas).toEqual(['old'])
  })

  it('is not marked if the playbook still has its id', () => {
    expect(markForRemoval(replica(d1.id), dtrLists(d1.id, false))).toBeUndefined()
  })
})

it('a machine that was given up is removed beside those that the playbook calls absent', () => {
  const written = { ...topology, absent: { nodes: ['w8'], replicas: ['older'] } }
  const facts = toFacts([swarmLists({ d9: 'down' }), dtrLists('old', false)])
  expect(withRemovalOf([replica('old')], written, facts).absent).toEqual({
    nodes: ['w8', 'd9'],
    replicas: ['older', 'old'],
  })
})

it('a record without machines gives each replica its recorded id, or else its default id', () => {
  const sections = {
    ucp: { workers: ['w8'] },
    dtr: { replicas: [{ host: 'd8', id: 'own' }, { host: 'd9' }] },
  }
  const defaultId = assignReplicaIds(topology.name, [{ host: 'd9' }]).get('d9')
  const machines = inferMachines(topology, new Map(), sections)
  expect(machines.map(({ name, replicaId }) => [name, replicaId])).toEqual([
    ['d8', 'own'],
    ['d9', defaultId],
    ['w8', undefined],
  ])
})
