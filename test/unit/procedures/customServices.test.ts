import { expect, it } from 'vitest'
import { machineQuery } from '../../../src/os/facts.ts'
import { factKey } from '../../../src/plan/fact.ts'
import type { Json } from '../../../src/plan/step.ts'
import { readPlaybook } from '../../../src/playbook/read.ts'
import { describeMembers } from '../../../src/procedures/customServices/members.ts'
import { buildServiceStatusRows } from '../../../src/procedures/customServices/status.ts'
import { listCustomServices } from '../../../src/products/customServices/declared.ts'
import {
  commandResultQuery,
  healthQuery,
  listCommandResultQueries,
} from '../../../src/products/customServices/facts.ts'
import { identityQuery } from '../../../src/products/customServices/identity.ts'
import { checkCustomServices } from '../../../src/products/customServices/rules.ts'

function declare(keys: string) {
  const hosts = 'hosts: { n1: 192.0.2.1, n2: 192.0.2.2, n3: 192.0.2.3 }'
  const playbook = `runbook: 1\nname: a\n${hosts}\nservices: { db: { healthy: a, ${keys} } }`
  return readPlaybook(playbook, 'a.yml', () => 'missing').topology ?? expect.unreachable()
}

it.each([
  ['data: { copy: /var/lib }', 'a restore would empty'],
  ['data: { copy: /etc/ }', 'a restore would empty'],
  ['data: { copy: /var/lib/db/.. }', 'a restore would empty'],
  ['data: { dump: a, load: b, folder: /home }', 'a restore would empty'],
  ['data: { dump: a }', 'no command to restore its dump'],
  ['data: { copy: /db, disposable: true }', "cannot be combined with 'disposable'"],
  ['data: { dump: a, load: b, reset: c }', "'reset' without 'live'"],
  ['bootstrap: a', "without 'position'"],
])('a service with `%s` is refused', (keys, message) => {
  expect(checkCustomServices(declare(keys))[0]?.message).toContain(message)
})

/** Returns three healthy members of one cluster, of which n1 has these answers instead. */
function observe(first: { id?: Json; leader?: Json; client?: Json }) {
  const topology = declare('identity: a, leader: b, client: c')
  const service = listCustomServices(topology)[0] ?? expect.unreachable()
  const facts = new Map<string, Json>()
  for (const [i, member] of service.members.entries()) {
    const { id, leader, client } = i === 0 ? first : {}
    facts.set(factKey(machineQuery(member.host)), {})
    facts.set(factKey(healthQuery(service, member)), { unit: 'running', healthy: true })
    facts.set(factKey(identityQuery(service, member)), id ?? { id: 'ours', hasId: true })
    facts.set(
      factKey(listCommandResultQueries(service, 'leader')[i] ?? expect.unreachable()),
      leader ?? { passes: false },
    )
    facts.set(factKey(commandResultQuery(service, member, 'client.read')), client ?? { passes: true })
  }
  return { member: describeMembers(service, facts)[0], row: buildServiceStatusRows(topology, facts)[0] }
}

it.each([
  ['could not report its cluster id', { id: { id: 'untold', hasId: false } }, 'unknown'],
  ['could not report whether it is the leader', { leader: { passes: null } }, 'unknown'],
  ['does not answer clients', { client: { passes: false } }, 'degraded'],
])('a healthy member that %s is not ok, and holds a restart back', (text, answers, state) => {
  const { member, row } = observe(answers)
  expect([row?.state, member?.unexplainedFault?.text]).toEqual([state, expect.stringContaining(text)])
})

it('a restarted member is back only in the cluster that it was in', () => {
  expect(observe({}).member?.up?.map(({ is }) => is)).toContainEqual({ id: 'ours' })
})
