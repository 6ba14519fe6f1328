import { expect, it } from 'vitest'
import { checkJoinKeepsQuorum } from '../../../../src/procedures/apply/swarm/joinQuorum.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { engineQuery } from '../../../../src/products/docker/engineState.ts'
import { platform } from './topology.ts'

/** What is said where these are to be the managers, of those that m1 sees; in capitals: down, with '!' only just, with '?' nobody can tell. */
function listFindings(
  managers: string,
  observed: string,
  more: Partial<Topology> = {},
  answering = '',
): readonly string[] {
  const { ucp: own } = platform()
  if (!own) throw new Error('the platform has UCP')
  const ucp = { ...own, managers: managers.split(' ') }
  const topology = platform({ ...more, ucp })
  const nodes = observed.split(' ').map((word): Json => {
    const isUp = word === word.toLowerCase()
    const name = word.toLowerCase().replace(/\W/, '')
    return {
      id: name,
      hostname: name,
      role: 'manager',
      state: word.endsWith('?') ? 'unknown' : isUp || word.endsWith('!') ? 'ready' : 'down',
      reachability: isUp ? 'reachable' : 'unreachable',
    }
  })
  const facts = new Map<string, Json>([
    [
      factKey({ fact: 'docker.swarm', host: 'm1' }),
      { state: 'active', manager: true, quorum: true, managers: [] },
    ],
    [factKey({ fact: 'docker.nodes', host: 'm1' }), nodes],
    ...answering
      .split(' ')
      .filter(Boolean)
      .map((host): [string, Json] => [factKey(engineQuery(topology, host)), { running: false }]),
  ])
  return checkJoinKeepsQuorum(topology, ucp, facts).map(({ message }) => message)
}

it('lets no manager join where a dead one leaves no majority until the newcomer is up', () => {
  expect(listFindings('m1 m2 m4', 'm1 m2 M3')).toEqual([
    'm4 cannot safely join as a manager while m3 is down: during the join only 2 of 4 managers would be up, and a quorum needs 3',
  ])
  // Left out with --without, or of no help: the dead one is still wanted.
  expect(listFindings('m1 m2 m3 m4 m5', 'm1 m2 M3')).toHaveLength(1)
  expect(listFindings('m1 m2 m3 m4 m5', 'm1 M2 m3')).toHaveLength(1)
})

it('says nothing where the majority can spare the newcomer, or the dead one goes or comes back before', () => {
  expect(listFindings('m1 m2 m4', 'm1 m2 m3')).toEqual([])
  expect(listFindings('m1 m2', 'm1')).toEqual([])
  expect(listFindings('m1 m2 m3 m4 m5 m6', 'm1 m2 m3 m4 M5')).toEqual([])
  expect(listFindings('m1 m2 m3', 'm1 m2 M3')).toEqual([])
  expect(listFindings('m1 m2 m4', 'm1 m2 M3', { absent: { nodes: ['m3'], replicas: [] } })).toEqual([])
  expect(listFindings('m1 m2 m3 m4', 'm1 m2 M3', {}, 'm3')).toEqual([])
})

it('does not count on a stopped manager that is started only after the join', () => {
  expect(listFindings('m1 m2 m4 m3', 'm1 m2 M3', {}, 'm3')).toEqual([
    expect.stringContaining('m4 cannot safely join as a manager while m3 is down'),
  ])
})

it('judges a manager that has just lost its power as it is judged a minute later', () => {
  // The others call it unreachable at once, and ready for a while more.
  const absent = { nodes: ['m3'], replicas: [] }
  expect(listFindings('m1 m2 m4', 'm1 m2 M3!')).toEqual(listFindings('m1 m2 m4', 'm1 m2 M3'))
  expect(listFindings('m1 m2 m4', 'm1 m2 M3!', { absent })).toEqual([])
})

it('does not call a manager down of which nobody can tell', () => {
  expect(listFindings('m1 m2 m4', 'm1 m2 m3?')).toEqual([
    'm4 cannot safely join as a manager while it is unknown whether m3 is up: during the join only 2 of 4 managers would be up, and a quorum needs 3',
  ])
})
