import { expect, it } from 'vitest'
import { factKey } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'
import { customServices } from '../../../../src/procedures/catalog/customServices.ts'
import { withServiceRestore } from '../../../../src/procedures/restore/customServices.ts'
import { buildServiceTrial } from '../../../../src/procedures/restore/serviceTrial.ts'
import { listBackedUpServices } from '../../../../src/products/customServices/data.ts'
import { healthQuery, listCommandResultQueries } from '../../../../src/products/customServices/facts.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { example } from '../../products/dtr/onSimulator.ts'

await loadStepTools()
const topology = example('library/examples/etcd')
const service = listBackedUpServices(topology)[0] ?? expect.unreachable()
const part = { name: 'service etcd', how: 'dump', unit: 'rows', count: 1, bytes: 1 }
const source = { set: { set: 'a', cluster: topology.name }, data: [part], only: { service: 'etcd' } }

/** @param members the state of each: up, leader, bare or silent */
function observe(members: string) {
  const states = members.split(' ')
  const facts = new Map<string, Json>()
  for (const [i, member] of service.members.entries()) {
    const health = states[i] === 'bare' ? null : { unit: 'running', healthy: true }
    if (states[i] !== 'silent') facts.set(factKey(healthQuery(service, member)), health)
  }
  for (const [i, query] of listCommandResultQueries(service, 'leader').entries())
    facts.set(factKey(query), { passes: states[i] === 'leader' })
  return facts
}

it.each([
  ['backup a does not have it', 'up up up', { data: [{ ...part, name: 'service other' }] }],
  ['backup a belongs to the cluster staging', 'up up up', { set: { set: 'a', cluster: 'staging' } }],
  ['the backup has a copy of it', 'up up up', { data: [{ ...part, how: 'copy' }] }],
  ['a member is not installed', 'up up bare', {}],
])('refuses to restore a service if %s', (why, members, change) => {
  const [, late] = withServiceRestore([customServices], { ...source, ...change } as never)
  const refusal = { code: 'RB1426', severity: 'error', message: `etcd cannot be restored: ${why}` }
  expect(late?.findings(topology, observe(members))).toMatchObject([refusal])
})

it.each([
  ['up up leader', 1],
  ['leader up silent', 1],
  ['bare bare leader', 2],
])('of the members `%s`, a trial runs on the one at index %i', (members, index) => {
  const { planners } = buildServiceTrial(source as never, ['etcd'])
  const steps = planners.converge({ topology, facts: observe(members), after: [] })
  const host = service.members[index]?.host
  expect(steps).toMatchObject([
    { kind: 'service.trial', host },
    { kind: 'service.discard', host },
  ])
})
