import { expect, it } from 'vitest'
import {
  type ClusterSections,
  pickClusterSections,
  withRecordedValues,
} from '../../../src/diagnosis/clusterSections.ts'
import type { Playbook } from '../../../src/playbook/generated/schema.gen.ts'
import { RECORD_RULES, type RecordRule } from '../../../src/diagnosis/recordRules.ts'
import { playbookSchema, resolveSchemaRef, type SchemaNode } from '../../../src/playbook/schemaAt.ts'

/** Lists the keys of a map in the schema, of all its variants, and of the maps that a list or a map of names holds. */
function listKeys(schema: SchemaNode): readonly (readonly [string, SchemaNode])[] {
  const { properties = {}, oneOf = [], items, additionalProperties } = resolveSchemaRef(schema) ?? {}
  const nested = [...oneOf, items, additionalProperties].filter(one => typeof one === 'object')
  return [...Object.entries(properties), ...nested.flatMap(listKeys)]
}

function listUndecidedKeys(
  schema: SchemaNode,
  rule: RecordRule | undefined,
  path: string,
): readonly string[] {
  if (rule === undefined) return [path]
  if (rule === 'omit') return []
  const rules = typeof rule === 'object' && !(rule instanceof RegExp) ? rule : {}
  return listKeys(schema).flatMap(([key, node]) => listUndecidedKeys(node, rules[key], `${path}.${key}`))
}

it('has a rule for every key of the playbook; decide on a new one in recordRules.ts', () => {
  const certificates = ['ucp', 'dtr', 'registry'].flatMap(name =>
    ['ca', 'cert', 'key'].map(key => `.${name}.certificates.${key}`),
  )
  // These go by the rule of the map that they are in.
  const inherited = [
    ...certificates,
    ...['.docker.upgrade.through', '.ucp.upgrade.workersAtOnce', '.ucp.upgrade.forceRecentBackup'],
    ...['.swarm.nodes.labels', '.swarm.nodes.availability'],
    ...['attachable', 'internal', 'options', 'subnet'].map(key => `.swarm.networks.${key}`),
    ...['host', 'id', 'httpPort', 'httpsPort'].map(key => `.dtr.replicas.${key}`),
    ...['ip', 'interface', 'routerId'].map(key => `.loadBalancer.address.${key}`),
    ...['url', 'username', 'password', 'testImage'].map(key => `.registry.mirrorOf.${key}`),
  ]
  expect(listUndecidedKeys(playbookSchema, RECORD_RULES, '').toSorted()).toEqual(inherited.toSorted())
})

it('records no login, and no text in which a password may stand', () => {
  const playbook = {
    docker: { install: { source: 'deb https://ann:secret@example.com stable' } },
    ucp: { version: '3', adminUsername: 'a', adminPassword: 'b', config: { ldap: { password: 'secret' } } },
    swarm: { unlockKey: 'c' },
    dtr: { extraFlags: ['--http-proxy=http://ann:secret@proxy'] },
    loadBalancer: { kind: 'external', list: ['pool', '--token=secret'] },
  }
  expect(pickClusterSections(playbook as unknown as Playbook)).toEqual({
    docker: { install: {} },
    ucp: { version: '3' },
    swarm: {},
    dtr: {},
    loadBalancer: { kind: 'external' },
  })
})

it.each([
  ['image', 'example.com:5000/registry:3.0', 'example.com:5000/registry:2.8', 'example.com:5000/other:2.8'],
  ['externalUrl', 'https://example.com', 'https://example.com:5443', 'https://other.example:5443'],
  ['version', '3.0', '2.8', '2.8-other'],
])('follows registry.%s only in its number', (key, written, followed, refused) => {
  const choose = (recorded: string): unknown =>
    withRecordedValues({ registry: { [key]: written } } as unknown as Playbook, {
      registry: { [key]: recorded },
    }).registry
  expect([followed, refused].map(choose)).toEqual([{ [key]: followed }, { [key]: written }])
})

it.each([
  [['docker-ee=5:20.10.1~3-0~ubuntu-focal'], ['docker-ee=5:19.03.5~3-0~ubuntu-bionic'], ['other=5:19.03.5']],
  [['docker-ee-20.10.1-3.el7'], ['docker-ee-19.03.5-3.el7'], ['docker-ee-19.03.5-3.el7', 'other']],
])('follows the versions of the packages %j, and not their names', (written, followed, refused) => {
  const declare = (packages: string[]): ClusterSections => ({ docker: { install: { packages } } })
  const choose = (recorded: string[]) =>
    withRecordedValues(declare(written) as unknown as Playbook, declare(recorded))
  expect([followed, refused].map(choose)).toEqual([declare(followed), declare(written)])
})

it("takes a mirror's upstream, which gets its login, only from the playbook", () => {
  const declare = (url: string): ClusterSections => ({ registry: { mirrorOf: { url } } })
  const written = declare('https://example.com')
  expect(withRecordedValues(written as unknown as Playbook, declare('https://other.example'))).toEqual(
    written,
  )
})
