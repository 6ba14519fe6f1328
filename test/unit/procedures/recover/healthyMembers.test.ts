import { expect, it } from 'vitest'
import { stepDefaults } from '../../../../src/os/steps.ts'
import type { KindName } from '../../../../src/plan/names.gen.ts'
import type { Plan } from '../../../../src/plan/step.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { checkHealthyMembersStay } from '../../../../src/procedures/catalog/healthyMembers.ts'

function check(...kinds: readonly KindName[]): readonly string[] {
  const steps = kinds.map(kind => ({
    ...stepDefaults,
    id: kind,
    kind,
    title: kind,
    host: 'd1',
    needs: [],
    goal: [],
    run: [],
  }))
  const plan = { steps, quorums: [] } as unknown as Plan
  return checkHealthyMembersStay(plan, new Map(), {} as Topology).map(({ message }) => message)
}

it.each([
  ['dtr.upgrade', 'version'],
  ['dtr.migrate', 'storage'],
  ['dtr.reconfigure', 'port or name'],
  ['stack.remove', 'release'],
  ['ucp.drain', 'place'],
] as const)('refuses a stage with %s', (kind, property) => {
  expect(check('dtr.join', kind)).toEqual([
    `this stage would change the ${property} of a healthy member: ${kind}`,
  ])
})

it('lets a new machine get its engine, and a restored DTR its name', () => {
  expect(check('docker.upgrade', 'restore.dtr', 'dtr.reconfigure')).toEqual([])
})

it('lets a restore of the swarm change the nodes that have outlived it, but not upgrade DTR', () => {
  expect(check('restore.swarm', 'ucp.upgradeWorker', 'dtr.reconfigure')).toEqual([])
  expect(check('restore.swarm', 'dtr.upgrade')).toHaveLength(1)
})

it('lets no restore of the swarm move or remove the open registry', () => {
  expect(check('restore.swarm', 'registry.move', 'registry.remove')).toHaveLength(2)
})
