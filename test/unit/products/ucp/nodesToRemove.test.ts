import { describe, expect, it } from 'vitest'
import { findNodesToRemove } from '../../../../src/diagnosis/nodesToRemove.ts'
import { pickPrimaryManager } from '../../../../src/diagnosis/primaryManager.ts'
import { getSwarmQuorums } from '../../../../src/diagnosis/quorums.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import { computeQuorumMargins } from '../../../../src/plan/quorum.ts'
import type { Json } from '../../../../src/plan/step.ts'
import { checkJoinKeepsQuorum } from '../../../../src/procedures/apply/swarm/joinQuorum.ts'
import { engineQuery } from '../../../../src/products/docker/engineState.ts'
import { swarmStateFact } from '../../../../src/products/docker/swarmFacts.ts'
import { platform } from './topology.ts'

const topology = platform()
const { ucp } = topology
if (!ucp) throw new Error('the platform has UCP')

/** What m1 and m3 see, who are well, where a node is down for them and the engine of m2 says this of its swarm. */
function observe(LocalNodeState: string, NodeID = '', down = 'm2'): Map<string, Json> {
  const says = (info: object): Json => {
    const stdout = JSON.stringify({ NodeAddr: '', ControlAvailable: false, Error: '', ...info })
    return swarmStateFact.parse({ code: 0, stdout, stderr: '' }, {}) ?? null
  }
  const node = (id: string, hostname: string, isUp = true): Json => ({
    id,
    hostname,
    role: 'manager',
    state: isUp ? 'ready' : 'down',
    availability: 'active',
    reachability: isUp ? 'reachable' : 'unreachable',
  })
  const well = { LocalNodeState: 'active', ControlAvailable: true }
  return new Map<string, Json>([
    [factKey({ fact: 'docker.swarm', host: 'm1' }), says({ ...well, NodeID: 'a1' })],
    [factKey({ fact: 'docker.swarm', host: 'm2' }), says({ LocalNodeState, NodeID })],
    [factKey({ fact: 'docker.swarm', host: 'm3' }), says({ ...well, NodeID: 'a3' })],
    [
      factKey({ fact: 'docker.nodes', host: 'm1' }),
      [node('a1', 'm1'), node('a2', down, false), node('a3', 'm3')],
    ],
  ])
}

it('does not take an unwanted node for dead while its state is unknown, as after an election', () => {
  const facts = observe('active', 'a2')
  const key = factKey({ fact: 'docker.nodes', host: 'm1' })
  const w9 = { id: 'a9', hostname: 'w9', role: 'worker', state: 'unknown', availability: 'active' }
  facts.set(key, [...(facts.get(key) as Json[]), w9])
  const absent = { nodes: ['w9'], replicas: [] }
  expect(findNodesToRemove({ ...topology, absent }, facts)).toMatchObject([{ id: 'a9', alive: true }])
})

describe('a manager that is down for the others, on a host that answers', () => {
  it.each([
    ['inactive', ''],
    ['active', 'b2'],
    ['pending', 'b2'],
  ])('was built anew where its engine says %s %s', (state, id) => {
    expect(findNodesToRemove(topology, observe(state, id))).toMatchObject([{ id: 'a2', why: 'rebuilt' }])
  })

  it.each([
    ['locked', ''],
    ['error', ''],
    ['pending', ''],
    ['pending', 'a2'],
    ['active', 'a2'],
  ])('stays where its engine says %s %s', (state, id) => {
    expect(findNodesToRemove(topology, observe(state, id))).toEqual([])
  })

  it.each(['locked', 'error'])('is a member without a vote while it is %s, and no newcomer', state => {
    const facts = observe(state)
    expect(pickPrimaryManager(ucp, facts)).toBe('m1')
    expect(computeQuorumMargins(getSwarmQuorums(topology, facts), facts)['swarm raft']).toEqual({
      up: 2,
      members: 3,
      spare: 0,
    })
  })

  it('is a newcomer where the others do not list it and it is in no swarm, never while it is locked or in error', () => {
    // m4 is down, so that nobody may join.
    const listCodes = (state: string): readonly string[] =>
      checkJoinKeepsQuorum(topology, ucp, observe(state, '', 'm4')).map(({ code }) => code)
    expect(listCodes('inactive')).toEqual(['RB0827'])
    expect(listCodes('locked')).toEqual([])
    expect(listCodes('error')).toEqual([])
  })

  it('comes back by no step of its own, so nobody joins before it, and nobody is told to give it up', () => {
    const seenLocked = observe('locked')
    seenLocked.set(factKey(engineQuery(topology, 'm2')), { running: true })
    const four = { ...ucp, managers: ['m1', 'm2', 'm3', 'm4'] }
    const [found] = checkJoinKeepsQuorum({ ...topology, ucp: four }, four, seenLocked)
    expect(found).toMatchObject({ code: 'RB0827', host: 'm4' })
    expect(found?.help).toMatch(/docker swarm unlock/)
    expect(found?.help).not.toContain('absent')
  })
})
