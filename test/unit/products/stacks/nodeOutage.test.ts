import { expect, it } from 'vitest'
import { exitWithLines } from '../../../../src/os/exit.ts'
import {
  outageFact,
  outageRequestsFact,
  workloadsFact,
} from '../../../../src/products/maintenance/nodeOutage.ts'

const UNPLACED = { State: 'pending', Err: 'no suitable node' }

/** Lists what a reboot of w1 waits for, while `db` fits no node and `web` is starting. */
function listAwaited(Availability: string, State: string) {
  const statuses = Object.entries({ db: UNPLACED, web: { State: 'starting' } })
  const TaskTemplate = { ContainerSpec: { Image: 'image' } }
  const answers = [
    statuses.map(([ID]) => ({ ID, Spec: { Name: ID, Mode: { Replicated: { Replicas: 1 } }, TaskTemplate } })),
    statuses.map(([ID, Status]) => ({ ID, ServiceID: ID, DesiredState: 'running', Status })),
    [{ ID: 'n1', Spec: { Availability }, Status: { State }, Description: { Hostname: 'w1' } }],
  ]
  const exit = exitWithLines(answers.map(answer => JSON.stringify(answer)))
  return outageFact.parse(exit, { node: 'w1', stacks: [], broken: [] })?.short
}

it.each(['drain', 'pause'])(
  'a reboot waits neither for a node that an earlier step has set to %s, nor for the tasks that need it',
  availability => expect(listAwaited(availability, 'ready')).toEqual(['web']),
)

it('a reboot waits for a node that is down, and for the tasks that need an active one', () => {
  expect(listAwaited('drain', 'down')).toEqual(['node w1', 'db', 'web'])
  expect(listAwaited('active', 'ready')).toEqual(['db', 'web'])
})

const VOLUME = { Mounts: [{ Type: 'volume', Source: 'data', Target: '/data' }] }
const OUTAGE = { node: 'w1', stacks: ['shop'], broken: [] }

/** Returns what a manager of w1, w2 and w3 says of the service `app`, and what w1 says of its own containers. */
function describeSwarm({
  hosts = ['w1'],
  stack = 'shop',
  mounts = {},
  rules = [''],
  update = '',
  onNode = 'w1 app',
  status = { State: 'running' },
  spec = {},
  others = 'active',
}) {
  const Spec = {
    Name: 'app',
    Labels: { 'com.docker.stack.namespace': stack },
    Mode: { Replicated: { Replicas: hosts.length } },
    TaskTemplate: {
      ContainerSpec: { Image: 'image', ...mounts },
      Placement: { Constraints: rules.filter(Boolean) },
    },
    ...spec,
  }
  const task = { ServiceID: 'app', DesiredState: 'running', Status: status }
  const ready = (ID: string) => ({ Spec: { Availability: ID === 'w1' ? 'active' : others } })
  const answers = [
    [{ ID: 'app', Version: { Index: 1 }, Spec, UpdateStatus: { State: update } }],
    hosts.map(ID => ({ ID, NodeID: ID, ...task })),
    ['w1', 'w2', 'w3'].map(ID => ({ ID, Description: { Hostname: ID }, ...ready(ID) })),
  ]
  return exitWithLines([...answers.map(answer => JSON.stringify(answer)), onNode])
}

const MOVING = { rules: ['NODE.hostname!=w1'] }
const MOVED = { ...MOVING, hosts: ['w2'], onNode: '', status: { State: 'starting' } }
const PAUSED = { update: 'paused' }

it.each([
  [
    'vacate',
    'holds replicas on the nodes with their volumes',
    { hosts: ['w1', 'w2'], mounts: VOLUME },
    '["NODE.hostname!=w3"]',
  ],
  ['vacate', 'leaves a service of another stack alone', { stack: 'other' }, undefined],
  ['vacate', 'sets no paused update going', PAUSED, undefined],
  ['vacate', 'sets no paused rollback going', { update: 'rollback_paused' }, undefined],
  ['vacate', 'moves no service that fits no other node', { rules: ['node.hostname==w1'] }, undefined],
  ['vacate', 'moves no service that has broken since the plan', { onNode: 'broken:app' }, undefined],
  ['vacate', 'moves no service if the other nodes are paused', { others: 'pause' }, undefined],
  ['unstick', 'gives up a move that finds no node', { ...MOVING, status: UNPLACED }, '[]'],
  ['unstick', 'gives up a move that has paused', { ...MOVING, ...PAUSED }, '[]'],
  [
    'unstick',
    'frees no service with a volume',
    { rules: ['NODE.hostname==w1'], mounts: VOLUME, ...PAUSED },
    undefined,
  ],
  [
    'free',
    "keeps the user's constraints",
    { rules: ['node.hostname!=w3', ...MOVING.rules] },
    '["node.hostname!=w3"]',
  ],
  [
    'free',
    'leaves the pin of a service that waits for the node with its volume',
    { rules: ['NODE.hostname==w1'], mounts: VOLUME, status: UNPLACED },
    undefined,
  ],
])('%s %s', (change, _, service, constraints) => {
  const requests = outageRequestsFact.parse(describeSwarm(service), { ...OUTAGE, change })
  expect(requests).toEqual({
    lines: constraints ? (expect.stringContaining(`"Constraints":${constraints}`) as string) : '',
  })
})

it.each([
  ['a task that only the managers still list', { onNode: '' }, { short: ['app'] }],
  ['one of two replicas', { hosts: ['w1', 'w2'], onNode: '' }, { short: ['app'] }],
  ['a service of another stack', { stack: 'other', onNode: '' }, { short: ['app'] }],
  ['a global service on every node', { spec: { Mode: { Global: {} } } }, { short: ['app'] }],
  ['a moved task that is still starting', MOVED, { leaving: ['app'] }],
  ['the old container of a moved task', { ...MOVING, hosts: ['w2'] }, { short: [], leaving: ['app'] }],
])('a reboot waits for %s', (_, service, awaited) => {
  expect(outageFact.parse(describeSwarm(service), OUTAGE)).toMatchObject(awaited)
})

it('a reboot does not wait for a service that an abandoned run has only moved off another node', () => {
  const swarm = describeSwarm({ stack: 'former', rules: ['NODE.hostname!=w2'] })
  expect(outageFact.parse(swarm, OUTAGE)).toMatchObject({ leaving: [] })
})

it.each([
  [{ Parallelism: 0 }, true],
  [{ Parallelism: 2 }, true],
  [{ Parallelism: 2, Order: 'start-first' }, false],
])('two replicas that are updated with %j all stop while they move: %s', (UpdateConfig, stopsAllToMove) => {
  const swarm = describeSwarm({ hosts: ['w2', 'w3'], spec: { UpdateConfig } })
  expect(workloadsFact.parse(swarm, {})).toMatchObject([{ stopsAllToMove }])
})

it('a plan knows that a service with a paused update will not be moved', () => {
  expect(workloadsFact.parse(describeSwarm(PAUSED), {})).toMatchObject([{ problem: 'has a paused update' }])
})
