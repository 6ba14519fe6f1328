import { listVolumesLostWithNode } from '../../diagnosis/volumes.ts'
import { chainSteps } from '../../plan/dependencies.ts'
import type { Facts } from '../../plan/fact.ts'
import type { HostName, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { nodesQuery } from '../../products/stacks/nodes.ts'
import { tasksQuery } from '../../products/stacks/tasks.ts'
import { stackStepDefaults } from '../../products/stacks/wait.ts'
import { getHostRecordOwner, type Volume } from '../../products/volumes/declared.ts'
import { volumeUsageQuery } from '../../products/volumes/facts.ts'
import { buildRecordOp } from '../../products/volumes/ops.ts'
import { pickStackManager } from '../apply/stacks/observation.ts'
import { listVolumeQueries } from '../apply/volumes/converge.ts'
import { listWorkingNodes } from '../apply/volumes/otherNode.ts'
import { buildPinOp } from '../apply/volumes/pins.ts'
import { fitsNode } from '../apply/volumes/placement.ts'
import { reuseApplySteps } from './applySteps.ts'
import { defineRecoveryRecipe } from './defineRecipe.ts'
import type { Recipe } from './recipe.ts'
import { refuseRecovery } from './refusals.ts'

/** Volumes that share a service, and so must move to the same node. */
interface Move {
  readonly volumes: readonly Volume[]
  readonly from: HostName
  readonly to: HostName
}

const listUsers = (volumes: readonly Volume[]) => [
  ...new Map(volumes.flatMap(({ users }) => users).map(user => [user.spec.Name, user])).values(),
]

function listMoves(topology: Topology, facts: Facts, lostHosts: readonly HostName[]): readonly Move[] {
  let groups: Omit<Move, 'to'>[] = []
  for (const { volume, host } of listVolumesLostWithNode(topology, facts, lostHosts)) {
    const services = volume.users.map(({ spec }) => spec.Name)
    const related = groups.filter(({ volumes }) =>
      listUsers(volumes).some(({ spec }) => services.includes(spec.Name)),
    )
    const volumes = [...related.flatMap(group => group.volumes), volume]
    groups = [...groups.filter(group => !related.includes(group)), { volumes, from: host }]
  }
  const nodes = listWorkingNodes(topology, facts).filter(({ name }) => !lostHosts.includes(name))
  return groups.flatMap(group => {
    const node = nodes.find(one => listUsers(group.volumes).every(user => fitsNode(user, one)))
    return node ? { ...group, to: node.name } : []
  })
}

function buildStartEmptyStep(topology: Topology, manager: HostName, { volumes, from, to }: Move): Step {
  const users = listUsers(volumes)
  const names = volumes.map(({ name }) => name)
  const pins = users.map(({ stack, spec }) => ({ stack: stack.name, service: spec.Name, host: to }))
  const waits = users.map(({ stack, key }) => ({
    await: [{ ...tasksQuery(stack.name, manager, [key]), is: { ready: true } }],
    withinSeconds: stack.timeoutSeconds,
  }))
  const records = volumes.map(volume => `${volume.name} ${getHostRecordOwner(volume)} ${to}\n`)
  const homes = Object.fromEntries(names.map(name => [name, { home: { host: to } }]))
  return {
    ...stackStepDefaults,
    id: `volume.startEmpty@${manager}:${names[0] ?? ''}`,
    kind: 'volume.startEmpty',
    title: `Start ${pins.map(({ service }) => service).join(', ')} on ${to}, without the data of ${names.join(', ')} on ${from}`,
    host: manager,
    // Record the volume's new host only after the service has created the volume.
    // If the volume were newer than the record, runbook would think that its data had been lost.
    run: [buildPinOp(manager, pins), ...waits, buildRecordOp(manager, records.join(''))],
    goal: [{ ...volumeUsageQuery(topology, manager), is: { volumes: homes } }],
    takes: { p50Seconds: 15, p90Seconds: 180 },
  }
}

export const volumeNodeLoss: Recipe = defineRecoveryRecipe({
  name: 'volume-node-loss',
  title: 'A node is permanently lost, and its volume has no backup',
  when: 'The swarm works, but a service is waiting for the node that has its data.',
  outline: [
    'bring the node or its disk back: it has the only copy',
    'pin the service to another node, where it starts with an empty volume',
  ],
  source: 'docs.docker.com/engine/storage/volumes',
  applies: ({ topology, facts, lost }) =>
    listMoves(topology, facts, lost).length > 0
      ? []
      : refuseRecovery(
          'volume-node-loss',
          'no service without a backup is pinned to a lost node and could run on another node',
          ['stacks'],
        ),
  recoveryPerProduct: lostHosts => [
    ...reuseApplySteps({ docker: [], swarm: [], ucp: [] }, lostHosts).map(({ productName, listQueries }) => ({
      productName,
      ...(listQueries && { listQueries }),
    })),
    {
      productName: 'volumes',
      listQueries: (topology, facts = new Map()) => [
        ...listVolumeQueries(topology, facts),
        nodesQuery(pickStackManager(topology, facts)),
      ],
      planner: ({ topology, facts, after }) =>
        chainSteps(
          after,
          listMoves(topology, facts, lostHosts).map(move =>
            buildStartEmptyStep(topology, pickStackManager(topology, facts), move),
          ),
        ),
    },
  ],
})
