import { expect, it } from 'vitest'
import { isBackupOf } from '../../../src/diagnosis/backupOwner.ts'
import type { Topology } from '../../../src/playbook/topology.ts'
import type { BackupSet } from '../../../src/products/backupSets/backupSet.ts'

const set = (more = {}) => ({ cluster: 'site', swarm: { host: '', clusterId: '' }, ...more }) as BackupSet
const inSwarm = (clusterId: string, host = 'h1') => set({ swarm: { host, address: 'one', clusterId } })
const registry = (externalUrl: string, storage = '/srv') => set({ registry: { externalUrl, storage } })
const hosts = { h1: { address: 'one' }, h2: { address: 'two' } }
const WITH_REGISTRY = { registry: { externalUrl: 'https://a' }, storage: { kind: 'nfs', url: 'nfs://n/x' } }

it.each<[string, boolean, BackupSet | undefined, object]>([
  ['no manifest', false, undefined, {}],
  ['one of its members', true, set({ addresses: ['two', 'three'] }), {}],
  ['other members', false, set({ addresses: ['three'] }), {}],
  ['its manager', true, inSwarm('any'), {}],
  ['a manager that it lacks', false, inSwarm('any', 'h3'), {}],
  ['nothing to tell it by', true, set(), {}],
  ['a registry that it lacks', false, registry('https://a'), {}],
  ['its registry', true, registry('https://a'), WITH_REGISTRY],
  ['its export', true, registry('https://b', 'nfs://n/x'), WITH_REGISTRY],
  ['another registry', false, registry('https://b', 'nfs://n/y'), WITH_REGISTRY],
  ['no registry', false, set(), WITH_REGISTRY],
])("a backup set with %s is from a playbook's hosts: %s", (_, is, backupSet, more) => {
  expect(isBackupOf({ name: 'site', hosts, ...more } as unknown as Topology, backupSet, 'hosts')).toBe(is)
})

it.each<[string, string, BackupSet, BackupSet]>([
  ['one swarm', 'name swarm registry exactly', inSwarm('a'), inSwarm('a')],
  ['two swarms', 'name', inSwarm('a'), inSwarm('b')],
  ['nothing known', 'name swarm registry', set(), set()],
  ['two ports of a registry', 'name swarm registry', registry('https://a:5000/'), registry('http://a')],
  ['two registries with one path', 'name swarm', registry('https://a'), registry('https://b')],
])('backup sets of %s match by: %s', (_, matching, one, other) => {
  const ways = ['name', 'swarm', 'registry', 'exactly'] as const
  expect(ways.filter(by => isBackupOf(one, other, by)).join(' ')).toBe(matching)
})
