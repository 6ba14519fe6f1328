import { expect, it } from 'vitest'
import type { DtrMembership, ObservedMember } from '../../../../src/diagnosis/dtrMembers.ts'
import {
  ALLOWED_OPERATIONS,
  diagnoseDtrHealth,
  classifyHealthByCounts,
} from '../../../../src/diagnosis/dtrVerdict.ts'

const member = (id: string, state: ObservedMember['state']): ObservedMember => ({
  id,
  state,
  host: id,
  version: '2.7.6',
  httpPort: 80,
  httpsPort: 443,
})
const census = (
  states: readonly ObservedMember['state'][],
  more: Partial<DtrMembership> = {},
): DtrMembership => ({
  database: 'listed',
  failingManagers: [],
  reportingReplica: undefined,
  members: states.map((state, i) => member(`r${i}`, state)),
  leftovers: [],
  installed: [],
  withVolumesOnly: [],
  unreadableHosts: [],
  acceptsWrites: false,
  version: '2.7.6',
  newest: '2.7.6',
  hasMixedVersions: false,
  ...more,
})

it('has one word for every registry', () => {
  const word = (...states: readonly ObservedMember['state'][]) => diagnoseDtrHealth(census(states)).verdict
  expect(word('healthy', 'healthy', 'healthy')).toBe('healthy')
  expect(word('healthy', 'healthy', 'stopped')).toBe('degraded')
  expect(word('healthy', 'healthy', 'failed')).toBe('degraded')
  expect(word('healthy', 'healthy', 'ghost')).toBe('ghost')
  expect(word('healthy', 'failed', 'ghost')).toBe('lost')
  expect(word('healthy', 'failed')).toBe('lost')
  expect(diagnoseDtrHealth(census(['healthy', 'healthy'])).hasEvenReplicaCount).toBe(true)
  expect(diagnoseDtrHealth(census([], { database: 'silent' })).verdict).toBe('none')
  expect(diagnoseDtrHealth(census([], { database: 'broken' })).verdict).toBe('lost')
  expect(diagnoseDtrHealth(census([], { database: 'refused' })).verdict).toBe('unknown')
  // It takes writes, so its majority is there: something else makes them ill.
  expect(diagnoseDtrHealth(census(['healthy', 'failed', 'failed'], { acceptsWrites: true })).verdict).toBe(
    'unwell',
  )
  const part = { running: false, containers: 9, up: 0, volumes: 5, version: '2.7.6' }
  const carried = [{ ...part, id: 'a', host: 'a' }]
  expect(diagnoseDtrHealth(census([], { database: 'silent', installed: carried })).verdict).toBe('unknown')
})

it('needs floor(n/2)+1, for every number of members', () => {
  for (let members = 1; members <= 7; members++)
    for (let healthy = 0; healthy <= members; healthy++)
      expect(classifyHealthByCounts(members, healthy, 0, false) === 'lost').toBe(
        healthy < Math.floor(members / 2) + 1,
      )
})

it('allows only what the state of its members permits', () => {
  const may = (operation: (typeof ALLOWED_OPERATIONS)['healthy'][number]) =>
    Object.entries(ALLOWED_OPERATIONS).flatMap(([verdict, list]) =>
      list.includes(operation) ? [verdict] : [],
    )
  expect(may('join')).toEqual(['healthy'])
  expect(may('remove-healthy')).toEqual(['healthy'])
  expect(may('remove-failed')).toEqual(['degraded', 'ghost'])
  expect(may('upgrade')).toEqual(['healthy'])
  expect(may('reconfigure')).toEqual(['healthy'])
  expect(may('emergency-repair')).toEqual(['lost'])
  expect(may('backup')).toEqual(['healthy', 'degraded', 'ghost'])
  expect(may('install')).toEqual(['none'])
})
