import { expect, it } from 'vitest'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { pickRepeatedOptions } from '../../../../src/workflow/migrate/options.ts'
import { mergeMigrationPlaybooks } from '../../../../src/workflow/migrate/playbooks.ts'
import { switchClients } from '../../../../src/workflow/migrate/switchClients.ts'
import type { ValidPlaybook } from '../../../../src/workflow/observe/load.ts'
import { example } from '../../products/dtr/onSimulator.ts'

const folder = new URL('../../../../playbooks', import.meta.url).pathname
const [dtr, open] = [example('dtr-ha'), example('registry-ha')]
const toPlaybook = (topology: object) => ({ folder, topology: topology as Topology }) as ValidPlaybook
const merge = (more: object) =>
  mergeMigrationPlaybooks(toPlaybook(dtr), toPlaybook({ ...open, hosts: {}, ...more }))

it.each([
  ['gives a host name to another machine', { hosts: open.hosts }, "host 'lb1' has the address"],
  ["configures DTR's balancer", { hosts: { lb2: dtr.hosts['lb1'] } }, 'both playbooks configure'],
  ['is a mirror', { registry: { ...open.registry, mirrorOf: {} } }, 'cannot be pushed to a mirror'],
])('refuses a new registry whose playbook %s', (_, more, message) => {
  expect(() => merge(more)).toThrow(message)
})

it.each([
  ['no certificate', undefined, 'has no certificate'],
  ["a certificate without DTR's name", open.registry?.certificates, 'would not trust'],
])('plans no cutover to a registry with %s', async (_, certificates, message) => {
  const { dtrPlaybook, ...openRegistry } = merge({ registry: { ...open.registry, certificates } })
  const destination = { dtrPlaybook, openRegistry, servers: {}, products: () => expect.unreachable() }
  const args = [destination, { way: 'cutover' }] as unknown as Parameters<typeof switchClients>
  await expect(switchClients(...args)).rejects.toThrow(message)
})

it('advises no command that repeats the decision of a conflict', () => {
  expect(pickRepeatedOptions({ only: 'a/*', preferOld: '*', preferNew: 'a/b' })).toEqual({ only: 'a/*' })
})
