import { expect, it } from 'vitest'
import {
  describeSurvivors,
  diagnoseColdStart,
  diagnoseCustomService,
  explainRunningMemberOfOtherCluster,
  explainMissingServiceData,
  findExpectedClusterId,
} from '../../../src/diagnosis/customServices.ts'
import {
  compareClusters,
  explainDisagreement,
  listHostsOfOtherClusters,
} from '../../../src/diagnosis/serviceIdentity.ts'
import { diagnoseMembership } from '../../../src/diagnosis/serviceRoster.ts'
import { machineQuery } from '../../../src/os/facts.ts'
import { factKey } from '../../../src/plan/fact.ts'
import type { Json } from '../../../src/plan/step.ts'
import type { Topology } from '../../../src/playbook/topology.ts'
import { planColdStart } from '../../../src/procedures/customServices/coldStart.ts'
import { planRecordingClusterId } from '../../../src/procedures/customServices/identity.ts'
import { planMemberChanges } from '../../../src/procedures/customServices/membership.ts'
import { serviceDataQuery } from '../../../src/products/customServices/data.ts'
import type { CustomService } from '../../../src/products/customServices/declared.ts'
import { healthQuery } from '../../../src/products/customServices/facts.ts'
import {
  identityQuery,
  ID_OF_EMPTY_MEMBER,
  UNKNOWN_ID,
} from '../../../src/products/customServices/identity.ts'
import { rosterQuery } from '../../../src/products/customServices/roster.ts'

const note = { id: 'ours', seconds: 1 }
const up = { health: { unit: 'running', healthy: true }, id: { id: 'ours', note }, data: { isFilled: true } }
const sick = { ...up, health: { unit: 'running', healthy: false } }
const stopped = { ...up, health: { unit: 'stopped', healthy: false } }
const noData = { id: { id: ID_OF_EMPTY_MEMBER, note }, data: { isFilled: false } }
const STATES: Record<string, { health?: Json; id?: Json; data?: Json }> = {
  up,
  sick,
  stopped,
  silent: {},
  unsure: { ...up, health: { unit: 'running', healthy: null } },
  unread: { health: stopped.health, id: { id: UNKNOWN_ID, note } },
  empty: { ...stopped, ...noData },
  runsEmpty: { ...sick, ...noData },
  uninstalled: { ...noData, health: null, id: { id: UNKNOWN_ID } },
  upWithoutId: { ...up, id: { id: ID_OF_EMPTY_MEMBER } },
  restartedEmpty: { ...up, id: noData.id },
  foreign: { ...up, id: { id: 'theirs', note } },
  foreignStopped: { ...stopped, id: { id: 'theirs', note } },
  restored: { ...up, id: { id: 'later', note: { id: 'later', seconds: 2 } } },
  halfRestored: { ...up, data: { isFilled: true, restore: { done: false } } },
}

/** Returns a service with the members n1, n2, … in these states, and its facts. @param roster one list for all, or one each between commas */
function observe(states: string, moreCommands = {}, roster = '') {
  const commands = { healthy: 'health', identity: 'id', 'data.folder': '/db', ...moreCommands }
  const answers = states.split(' ').map(state => STATES[state] ?? expect.unreachable(state))
  const members = answers.map((_, i) => ({ host: `n${i + 1}`, address: `a${i + 1}`, env: {}, commands }))
  const settings = { name: 'db', path: [], units: ['db'], packages: [], withinSeconds: 1, otherHosts: [] }
  const needed = Math.floor(members.length / 2) + 1
  const service: CustomService = { ...settings, needs: 'majority', needed, members }
  const lists = roster.split(', ')
  const facts = new Map<string, Json>()
  for (const [i, member] of members.entries()) {
    const { health, id = null, data } = answers[i] ?? {}
    if (health === undefined) continue
    facts.set(factKey(machineQuery(member.host)), {})
    facts.set(factKey(healthQuery(service, member)), health)
    facts.set(factKey(identityQuery(service, member)), id)
    if (data) facts.set(factKey(serviceDataQuery(service, member)), data)
    const words = (lists[i] ?? roster).split(' ')
    const searches = [
      [],
      ...words.map(word => [word]),
      ...members.map(({ host, address }) => [host, address]),
    ]
    for (const sought of searches) {
      const isListed = sought.some(word => words.includes(word))
      facts.set(factKey(rosterQuery(service, member, sought)), { words, isListed })
    }
  }
  return [service, facts] as const
}

it.each([
  ['up up uninstalled', 'degraded', 'no'],
  ['up uninstalled uninstalled', 'lost', 'no'],
  ['up sick silent', 'unknown', 'no'],
  ['unsure unsure stopped', 'unknown', 'no'],
  ['unsure stopped stopped', 'lost', 'no'],
  ['silent silent silent', 'unknown', 'no'],
  ['sick sick stopped', 'lost', 'no'],
  ['sick runsEmpty stopped', 'lost', 'due'],
  ['sick silent silent', 'lost', 'awaitsAnswers'],
  ['stopped silent silent', 'unknown', 'awaitsAnswers'],
  ['uninstalled uninstalled silent', 'absent', 'awaitsAnswers'],
])('with the members %s, the service is %s; cold start: %s', (states, state, coldStart) => {
  const observed = observe(states, { bootstrap: 'found' })
  expect([diagnoseCustomService(...observed).is, diagnoseColdStart(...observed)]).toEqual([state, coldStart])
})

it.each([
  ['up empty unread', 'agreed', '', false],
  ['empty empty unread', 'agreed', '', false],
  ['upWithoutId upWithoutId upWithoutId', 'agreed', '', false],
  ['restartedEmpty restartedEmpty restartedEmpty', 'gone', '', false],
  ['empty empty uninstalled', 'gone', '', false],
  ['foreign foreignStopped silent', 'other', 'n1,n2', true],
  ['up up foreignStopped', 'split', 'n3', false],
  ['up restored up', 'split', 'n1,n3', true],
])('the members %s are %s, with "%s" in another cluster', (states, verdict, hosts, reachesClients) => {
  const agreement = compareClusters(...observe(states))
  expect([agreement.is, listHostsOfOtherClusters(agreement).join()]).toEqual([verdict, hosts])
  expect(explainRunningMemberOfOtherCluster(...observe(states)) !== undefined).toBe(reachesClients)
})

it.each([
  ['a member bootstrapped by hand', 'up up up', 'n1, n2 n3, n2 n3', 'n1 | n2, n3', 'n1'],
  ['the same while a host is silent', 'up up silent', 'n1, n2 n3', 'n1 | n2', 'n1,n2'],
  [
    'a member forced out, which the others still list',
    'up up up',
    'a1 a2 a3, a2, a1 a2 a3',
    'n1, n3 | n2',
    'n2',
  ],
  ['two halves', 'up up up up', 'n1 n2, n1 n2, n3 n4, n3 n4', 'n1, n2 | n3, n4', 'n1,n2,n3,n4'],
  ['each member alone, one with another id', 'foreign up up', 'n1, n2, n3', 'n1 | n2 | n3', 'n1,n2,n3'],
  ['a noted member beside a new majority', 'up foreign foreign', 'n1, n2 n3, n2 n3', 'n1 | n2, n3', 'n2,n3'],
])('sees a split in the lists of %s', (_, states, lists, sides, otherHosts) => {
  const agreement = compareClusters(...observe(states, { 'members.list': 'ls' }, lists))
  expect(explainDisagreement(agreement)?.split('clusters: ')[1]).toBe(sides)
  expect(listHostsOfOtherClusters(agreement).join()).toBe(otherHosts)
})

it.each([
  ['a member is down', 'up up stopped', 'n1 n2, n1 n2, n3'],
  ['a member is cut off, and knows it', 'sick up up', 'n1, n2 n3, n2 n3'],
  ['a member leaves or joins between the answers', 'up up up', 'n1 n2 n3, n2 n3, n2 n3'],
  ['the second member joins between the answers', 'up up stopped', 'n1, n1 n2, n3'],
  ['one member returns and the next leaves between the answers', 'up up up', 'n1 n3, n2 n3, n1 n2 n3'],
  ['the lists have other words than the playbook', 'up up up', 'x, y, z'],
])('sees no split while %s', (_, states, lists) => {
  expect(compareClusters(...observe(states, { 'members.list': 'ls' }, lists)).is).toBe('agreed')
})

it.each([
  ['stopped stopped empty', {}, undefined],
  ['silent unread empty', {}, undefined],
  ['foreign foreign silent', {}, undefined],
  ['up empty uninstalled', {}, 'has no data on n2, n3'],
  ['up empty empty', { bootstrap: 'found' }, undefined],
  ['stopped empty empty', { bootstrap: 'found' }, 'has no data on n2, n3'],
  ['upWithoutId upWithoutId upWithoutId', {}, undefined],
  ['up restartedEmpty restartedEmpty', {}, undefined],
  [
    'restartedEmpty restartedEmpty restartedEmpty',
    {},
    "has no data on n1, n2, n3, where its 'identity' command prints nothing",
  ],
  [
    'restartedEmpty restartedEmpty stopped',
    {},
    "has no data on n1, n2, where its 'identity' command prints nothing",
  ],
  [
    'restartedEmpty restartedEmpty unread',
    {},
    "has no data on n1, n2, where its 'identity' command prints nothing",
  ],
  ['up up halfRestored', {}, 'is only partly restored'],
])('tells whether the members %s with %j lack their data', (states, commands, why) => {
  expect(explainMissingServiceData(...observe(states, commands))).toBe(why)
})

it('offers only data that is seen, and not half restored, as newer than the backup', () => {
  expect(describeSurvivors(...observe('empty stopped unread'))).toMatch(/^the data on n2 may be newer/)
  expect(describeSurvivors(...observe('empty stopped halfRestored'))).toBeUndefined()
})

it.each([
  ['up up stopped', 'a1 a2 a3', ''],
  ['up up unread', 'n1 n2 n3', ''],
  ['up up silent', 'n1 n2', ''],
  ['up up up', 'id1 id2 id3', ''],
  ['sick sick sick', 'n1 n2 n3 gone', ''],
  ['up empty empty', 'n1 n2 n3', ''],
  ['up up empty', 'n1 n2 n3', 'remove add'],
  ['up uninstalled', 'n1', 'add'],
  ['up up stopped uninstalled', 'n1 n2 n3', 'add RB1430'],
  ['up up empty uninstalled', 'n1 n2 n3', 'remove add add'],
  ['up up stopped', 'n1 n2 n3 gone', 'remove'],
  ['up stopped stopped', 'n1 n2 n3 gone', 'remove last'],
])('for the members %s, listed as %s, --prune plans "%s"', (states, roster, changes) => {
  const observed = observe(
    states,
    { 'members.list': 'ls', 'members.add': 'add', 'members.remove': 'rm' },
    roster,
  )
  const { first, last, findings } = planMemberChanges({ prune: true } as Topology, ...observed)
  const kinds = [...first.map(({ kind }) => kind), ...last.map(({ kind }) => `${kind} last`)]
  expect([...kinds, ...findings.map(({ code }) => code)].join(' ').replaceAll('service.', '')).toBe(changes)
})

it('removes a wiped member only if it has not become healthy since the plan', () => {
  const observed = observe(
    'up up empty',
    { 'members.list': 'a', 'members.add': 'b', 'members.remove': 'c' },
    'n1 n2 n3',
  )
  const [removal] = planMemberChanges({} as Topology, ...observed).first
  expect(removal?.onlyFor).toMatchObject([{ host: 'n3', is: { healthy: true } }])
})

it('ends a cold start only when every member is healthy', () => {
  const [step] = planColdStart({} as Topology, ...observe('stopped stopped stopped', { bootstrap: 'found' }))
  const healthChecks = step?.goal.filter(({ fact }) => fact === 'service.health')
  expect(healthChecks?.map(({ host }) => host)).toEqual(['n1', 'n2', 'n3'])
})

it('does not have an emptied member removed if no command can add it again', () => {
  const observed = observe('up up empty', { 'members.list': 'ls', 'members.remove': 'rm' }, 'n1 n2 n3')
  expect(diagnoseMembership(...observed)?.emptied).toEqual([])
})

it.each(['up up foreign', 'up up halfRestored'])('expects no cluster id of the members %s', states => {
  expect(findExpectedClusterId(...observe(states))).toBeUndefined()
})

it('compares the id of a new member with that of the first only once both have one', () => {
  const [service, facts] = observe('uninstalled uninstalled uninstalled')
  const notes = service.members.flatMap(member => planRecordingClusterId(service, member, facts))
  const waitFor = (...hosts: string[]) => [
    { await: hosts.map(host => ({ fact: 'service.identity', host, is: { hasId: true } })) },
  ]
  expect(notes.map(({ run }) => run.slice(0, -1))).toMatchObject([
    waitFor('n1'),
    waitFor('n1', 'n2'),
    waitFor('n1', 'n3'),
  ])
})
