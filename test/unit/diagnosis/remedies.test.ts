import { expect, it } from 'vitest'
import type { Diagnosis } from '../../../src/diagnosis/diagnosis.ts'
import { listRemedies } from '../../../src/diagnosis/remedies.ts'
import type { MemberState, GroupMember, Group } from '../../../src/diagnosis/nextMove.ts'
import type { Groups } from '../../../src/diagnosis/groups.ts'

const member = (state: MemberState): GroupMember => ({ host: state, isWanted: true, isListed: true, state })
const group = (quorum: Group['quorum'], ...states: MemberState[]): Group => ({
  quorum,
  members: states.map(member),
})
const groups = (changed: Partial<Groups> = {}) => ({
  groups: {
    ...{ managers: group('held', 'up'), replicas: group('held', 'up') },
    ...{ workers: group('none'), registry: group('none'), balancers: group('none') },
    ...{ engines: group('none'), ucp: group('none') },
    ...changed,
  },
})
const healthy = {
  ...groups(),
  ...{ silent: [], unlisted: [], fullDisks: [], enginesToStart: [], ucpStarts: [] },
  ...{ isUcpUnrepaired: false, replaced: { managers: [], replicas: [] } },
  ...{
    servicesWithoutQuorum: [],
    unlistedMembers: {},
    nodesInError: [],
    closedNodes: [],
    data: { is: 'intact' },
  },
  ...{ section: 'ucp', swarm: 'healthy', dtr: 'healthy', backup: 'fresh' },
}
const lost = (part: string, more = {}) => ({ data: { is: 'lost', part, wayBack: { set: 'a' }, ...more } })
const unseenVolume = lost('volume', { isUnseen: true })

function listRepairs(state: object): readonly string[] {
  const diagnosis = { ...healthy, ...state } as unknown as Diagnosis
  const repairs = listRemedies(diagnosis).flatMap(remedy => remedy.repair?.(diagnosis) ?? [])
  return repairs.map(repair => (repair.verb === 'recover' ? repair.recipe : repair.verb))
}

it.each<[string, object]>([
  ['ucp-quorum-loss', groups({ managers: group('lost', 'up', 'silent') })],
  ['dtr-majority-loss', groups({ replicas: group('lost', 'up', 'silent') })],
  ['dtr-replica-loss', groups({ replicas: group('held', 'up', 'up', 'faulty') })],
  ['dtr-node-loss', groups({ replicas: group('held', 'up', 'up', 'silent') })],
  ['restore', unseenVolume],
  ['restore', { ...unseenVolume, areSilentHomesUnlisted: true }],
])('advises %s for a silent host, but not if it only refuses the login: %j', (repair, state) => {
  expect(listRepairs({ ...state, silent: ['m1'] })).toContain(repair)
  expect(listRepairs({ ...state, silent: ['m1'], loginHelp: 'renew the key' })).toEqual([])
})

it.each<[string, string[], object]>([
  ['images seem lost while their storage is away', [], { ...lost('images'), isStorageAway: true }],
  [
    'images are lost and a worker is down',
    ['restore'],
    { ...lost('images'), ...groups({ workers: group('none', 'empty') }) },
  ],
  ['images are lost and a member has left', ['restore'], { ...lost('images'), hasDeadFormerMember: true }],
  ['a split service has drift', ['explain'], { splitAdvice: 'choose', hasDrift: true }],
  ['a stopped cluster has lost a volume', ['power-cut'], { isAsleep: true, isVolumeLost: true }],
  ['a stopped cluster may have lost a volume', ['power-cut'], { isAsleep: true, mayVolumeBeLost: true }],
])('if %s, the only repairs are %j', (_, repairs, state) => {
  expect(listRepairs(state)).toEqual(repairs)
})
