import { expect, it } from 'vitest'
import type { Diagnosis } from '../../../src/diagnosis/diagnosis.ts'
import { listRemedies } from '../../../src/diagnosis/remedies.ts'

const healthy = {
  ...{ silent: [], unlisted: [], givenUp: [], fullDisks: [], enginesToStart: [], ucpStarts: [] },
  ...{ isUcpUnrepaired: false, replaced: { managers: [], replicas: [] } },
  ...{ servicesWithoutQuorum: [], unlistedMembers: {}, nodes: { inError: [] }, data: { is: 'intact' } },
  ...{ section: 'ucp', swarm: 'healthy', dtr: 'healthy', registry: 'unused', backup: 'fresh' },
}
const nodes = (more: object) => ({ nodes: { inError: [], ...more } })
const lost = (part: string, more = {}) => ({ data: { is: 'lost', part, wayBack: { set: 'a' }, ...more } })
const unseenVolume = lost('volume', { isUnseen: true })

function listRepairs(state: object): readonly string[] {
  const diagnosis = { ...healthy, ...state } as unknown as Diagnosis
  const repairs = listRemedies(diagnosis).flatMap(remedy => remedy.repair?.(diagnosis) ?? [])
  return repairs.map(repair => (repair.verb === 'recover' ? repair.recipe : repair.verb))
}

it.each<[string, object]>([
  ['dc-loss', nodes({ isSiteLost: true })],
  ['ucp-quorum-loss', { swarm: 'noQuorum' }],
  ['dtr-majority-loss', { mayDtrLackQuorum: true }],
  ['dtr-replica-loss', { dtr: 'degraded' }],
  ['dtr-node-loss', nodes({ isReplicaHostLost: true })],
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
    { ...lost('images'), ...nodes({ isWorkerDown: true }) },
  ],
  ['images are lost and a member has left', ['restore'], { ...lost('images'), hasDeadFormerMember: true }],
  ['a split service has drift', ['explain'], { splitAdvice: 'choose', hasDrift: true }],
  ['a stopped cluster has lost a volume', ['power-cut'], { isAsleep: true, isVolumeLost: true }],
  ['a stopped cluster may have lost a volume', ['power-cut'], { isAsleep: true, mayVolumeBeLost: true }],
])('if %s, the only repairs are %j', (_, repairs, state) => {
  expect(listRepairs(state)).toEqual(repairs)
})
