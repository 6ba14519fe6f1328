import { describe, expect, it } from 'vitest'
import type { ServiceSpec } from '../../../../src/products/stacks/compose/spec.ts'
import { judgeService, type Service, type Task } from '../../../../src/products/stacks/judge.ts'

const NOW_MS = 1_000_000
const NODES = [{ id: 'a' }, { id: 'b' }]
const PORT = { Ports: [{ Protocol: 'tcp', PublishMode: 'host' }] }

function createSpec(Condition = 'any', more: Partial<ServiceSpec> = {}, container = {}): ServiceSpec {
  const TaskTemplate = { ContainerSpec: { Image: 'new', ...container }, RestartPolicy: { Condition } }
  return { Name: 'web', Mode: { Replicated: { Replicas: 1 } }, TaskTemplate, ...more }
}

/** A task as `DESIRED/STATE`, the seconds since it was created and since it last changed, and other members. */
type Sketch = readonly [states: string, created: number, changed: number, more?: Partial<Task>]

function judge(Spec: ServiceSpec, sketches: readonly Sketch[], more: Partial<Service> = {}, deployedMs = 0) {
  const ago = (seconds: number): string => new Date(NOW_MS - seconds * 1000).toISOString()
  const tasks = sketches.map(([states, created, changed, members], index): Task => {
    const [DesiredState = '', State = ''] = states.split('/')
    const place = { ID: String(index), ServiceID: 's', Slot: 1, NodeID: 'a', Spec: Spec.TaskTemplate }
    const times = { CreatedAt: ago(created), UpdatedAt: ago(changed) }
    return { ...place, ...times, DesiredState, Status: { State }, ...members }
  })
  return judgeService({ ID: 's', Spec, ...more }, tasks, { nowMs: NOW_MS, deployedMs, nodes: NODES })
}

const PAUSED = { UpdateStatus: { State: 'paused' } }
const ENDED: Sketch = ['shutdown/complete', 20, 10]

it.each([
  ['none', {}, {}, 'finished'],
  ['on-failure', {}, {}, 'finished'],
  ['on-failure', {}, { Healthcheck: { Test: ['NONE'] } }, 'finished'],
  ['on-failure', { EndpointSpec: PORT }, {}, 'failing'],
  ['none', {}, { Healthcheck: { Test: ['CMD', 'true'] } }, 'failing'],
  ['any', {}, {}, 'starting'],
])('a task that ended with 0 under %s, %j, %j: %s', (condition, more, container, state) => {
  expect(judge(createSpec(condition, more, container), [ENDED]).state).toBe(state)
})

it('a pause that a finished task has caused is no failure', () => {
  expect(judge(createSpec('none'), [ENDED], PAUSED)).toMatchObject({
    state: 'finished',
    mayNotRecoverAlone: false,
  })
})

it("only the tasks of a job's last iteration count, on whichever node they ran", () => {
  const job = createSpec('none', { Mode: { ReplicatedJob: { TotalCompletions: 1 } } })
  const first: Sketch = ['complete/complete', 90, 80, { Slot: 0, JobIteration: {} }]
  const second: Sketch = ['shutdown/failed', 20, 10, { Slot: 0, NodeID: 'b', JobIteration: { Index: 1 } }]
  const again = { JobStatus: { JobIteration: { Index: 1 } } }
  expect(judge(job, [first]).state).toBe('finished')
  expect(judge(job, [first], again).state).toBe('starting')
  expect(judge(job, [first, second], again)).toMatchObject({
    state: 'failing',
    failure: { task: { ID: '1' } },
  })
})

it('a task between two crashes is not healthy, and one that has outlived them is', () => {
  const crashes = [100, 90, 80].map((at): Sketch => ['shutdown/failed', at, at - 10])
  expect(judge(createSpec(), [...crashes, ['running/running', 70, 6]]).state).toBe('crash-looping')
  expect(judge(createSpec(), [...crashes, ['running/running', 70, 11]]).state).toBe('running')
})

const NO_CONTAINER = {
  Status: { State: 'failed', Err: 'No such container: web.1.n37n3qxjx2bj3eormwz4vh2ks' },
}
const NO_SWARM = {
  Status: { State: 'rejected', Err: 'cannot create a swarm scoped network when swarm is not active' },
}

it.each<[string, Sketch[]]>([
  [
    'has rejected its successor',
    [
      ['shutdown/complete', 50, 20],
      ['shutdown/rejected', 20, 15, NO_SWARM],
    ],
  ],
  [
    'has restarted twice',
    [
      ['shutdown/failed', 70, 40, NO_CONTAINER],
      ['shutdown/failed', 40, 15, NO_CONTAINER],
    ],
  ],
])('a task is in no crash loop if the engine %s', (_, ends) => {
  const error = ends[1]?.[3]?.Status?.Err
  expect(judge(createSpec(), [...ends, ['ready/ready', 15, 15]])).toMatchObject({ state: 'starting', error })
  expect(judge(createSpec(), [...ends, ['running/running', 15, 2]]).state).toBe('running')
})

it('the ends of earlier days, which a restarted manager has dated anew, are no crash loop', () => {
  const ends = [3, 2, 1].map((days): Sketch => ['shutdown/complete', days * 86_400, 2])
  expect(judge(createSpec(), [...ends, ['ready/ready', 2, 2]], {}, -Infinity).state).toBe('starting')
})

it('a server that exits with 0 again and again is crash-looping, and its health check is named', () => {
  const spec = createSpec('any', {}, { Healthcheck: { Test: ['CMD', 'false'] } })
  const ends = [40, 30, 20].map((at): Sketch => ['shutdown/complete', at, at - 5])
  expect(judge(spec, [...ends, ['ready/ready', 1, 1]]).failure?.reason).toMatch(/keeps failing.*health check/)
})

it('a paused update has failed only once the tasks that it was replacing have stopped', () => {
  const spec = createSpec('any', { Mode: { Replicated: { Replicas: 2 } } })
  const judgeAfter = (seconds: number) =>
    judge(
      spec,
      [
        ['shutdown/failed', 90, 80],
        ['shutdown/running', 900, seconds, { Slot: 2 }],
      ],
      PAUSED,
    ).state
  expect([judgeAfter(5), judgeAfter(60)]).toEqual(['starting', 'failing'])
})

it('a paused update whose task has recovered names the error at which it has paused', () => {
  const spec = createSpec('any', { Mode: { Replicated: { Replicas: 2 } } })
  const { failure } = judge(
    spec,
    [
      ['shutdown/failed', 90, 85, { Status: { State: 'failed', Err: 'task: non-zero exit (3)' } }],
      ['running/running', 80, 75],
      ['running/running', 900, 890, { Slot: 2, Spec: { ContainerSpec: { Image: 'old' } } }],
    ],
    {
      UpdateStatus: {
        State: 'paused',
        Message: 'update paused due to failure or early termination of task 0',
      },
    },
  )
  expect(failure).toMatchObject({
    reason: expect.stringContaining('non-zero exit (3)') as string,
    task: { ID: '0' },
  })
})

it('a task that has used up its attempts is failing', () => {
  const { TaskTemplate } = createSpec()
  const spec = createSpec('any', { TaskTemplate: { ...TaskTemplate, RestartPolicy: { MaxAttempts: 1 } } })
  expect(judge(spec, [['shutdown/failed', 20, 10]]).state).toBe('failing')
})

it('a global service lacks an ended task only on a node that it can still use', () => {
  const spec = createSpec('on-failure', { Mode: { Global: {} }, EndpointSpec: PORT })
  const judgeEndOn = (NodeID: string) =>
    judge(spec, [
      ['running/running', 90, 80],
      ['shutdown/complete', 90, 10, { NodeID }],
    ])
  expect(judgeEndOn('b')).toMatchObject({ state: 'failing', wanted: 2 })
  expect(judgeEndOn('drained')).toMatchObject({ state: 'running', wanted: 1 })
})

it.each([
  ['a crashed task', ['shutdown/failed', 20, 18], PAUSED, true],
  ['a task without a node', ['running/pending', 20, 20], { UpdateStatus: { State: 'updating' } }, true],
  ['a task that has recovered', ['running/running', 20, 15], PAUSED, false],
] as const)('an update that has left an older task beside %s', (_, task, update, isStalled) => {
  const spec = createSpec('any', { Mode: { Replicated: { Replicas: 2 } } })
  const older: Sketch = ['running/running', 90, 80, { Slot: 2, Spec: { ContainerSpec: { Image: 'old' } } }]
  expect(judge(spec, [task, older], update)).toMatchObject({ isStalled, older: [{ ID: '1' }] })
})

it('a server that crashes after 12 s is not healthy in between, and fails at its second crash', () => {
  const first: Sketch = ['shutdown/failed', 40, 27]
  expect(judge(createSpec(), [first, ['running/running', 27, 10]]).state).toBe('starting')
  expect(judge(createSpec(), [first, ['running/running', 27, 14]])).toMatchObject({
    state: 'running',
    isSteady: false,
  })
  expect(judge(createSpec(), [first, ['shutdown/failed', 27, 9], ['ready/ready', 9, 9]]).state).toBe(
    'crash-looping',
  )
})

it.each([
  ['an updated service', {}, {}, 5],
  ['a new service', {}, { CreatedAt: new Date(1000).toISOString() }, 15],
  ['a service with `monitor`', { UpdateConfig: { Monitor: 40e9 } }, {}, 40],
])('%s is watched before it counts as steady', (_, spec, service, seconds) => {
  const isSteadyAfter = (uptime: number) =>
    judge(createSpec('any', spec), [['running/running', 90, uptime]], service).isSteady
  expect([isSteadyAfter(seconds - 1), isSteadyAfter(seconds)]).toEqual([false, true])
})

it('deploying the same spec again does not make a server healthy that crashes after 12 s', () => {
  const judgeRetry = (...sketches: Sketch[]) =>
    judge(createSpec(), [['shutdown/failed', 60, 43], ...sketches], {}, NOW_MS - 30_000).state
  expect(judgeRetry(['running/running', 43, 10])).toBe('starting')
  expect(judgeRetry(['shutdown/failed', 43, 26], ['running/running', 26, 10])).toBe('crash-looping')
})

it('a release is not failed by a task of the release before that has no place', () => {
  const Status = { State: 'pending', Err: 'no suitable node' }
  const judgePending = (more: Partial<Task>) =>
    judge(createSpec(), [['running/pending', 90, 90, { Status, ...more }]], {
      UpdateStatus: { State: 'updating' },
    }).state
  expect(judgePending({})).toBe('unplaceable')
  expect(
    judgePending({ Spec: { ...createSpec().TaskTemplate, Placement: { Constraints: ['node.id == x'] } } }),
  ).toBe('starting')
})

it('a retry of a server that crashes after 3 s fails at its next crash', () => {
  const row: Sketch[] = [
    ['shutdown/failed', 30, 26],
    ['shutdown/failed', 26, 17],
  ]
  const judgeRetry = (...sketches: Sketch[]) =>
    judge(createSpec(), [...row, ...sketches], {}, NOW_MS - 12_000).state
  expect(judgeRetry(['running/running', 17, 2])).toBe('starting')
  expect(judgeRetry(['shutdown/failed', 17, 8], ['running/running', 8, 2])).toBe('crash-looping')
})

it('a task whose constraints no node meets does not wait for other tasks to stop', () => {
  const judgePending = (why: string) =>
    judge(createSpec(), [
      ['running/pending', 20, 20, { Status: { State: 'pending', Err: `no suitable node (${why})` } }],
      ['shutdown/running', 90, 1],
    ]).state
  expect(judgePending('scheduling constraints not satisfied on 3 nodes')).toBe('unplaceable')
  expect(judgePending('host-mode port already in use on 3 nodes')).toBe('starting')
})

describe('two replicas with start-first and a host port', () => {
  const spec = createSpec('any', {
    Mode: { Replicated: { Replicas: 2 } },
    UpdateConfig: { Order: 'start-first' },
    EndpointSpec: { Ports: [{ Protocol: 'tcp', PublishMode: 'host', PublishedPort: 80 }] },
  })
  const Spec = { ContainerSpec: { Image: 'old' } }
  const Status = { State: 'pending', Err: 'no suitable node (host-mode port already in use on 3 nodes)' }
  const TASKS: { readonly [word: string]: Sketch } = {
    old: ['running/running', 90, 80, { Spec }],
    new: ['running/running', 30, 20],
    starting: ['running/starting', 10, 10],
    pending: ['running/pending', 10, 10, { Status }],
    crashed: ['shutdown/failed', 12, 10],
  }
  /** @param slots the tasks of each slot, such as `old new | old` */
  function judgeSlots(slots: string, State: string, more: Partial<ServiceSpec> = {}) {
    const sketches = slots.split(' | ').flatMap((words, index) =>
      words.split(' ').map((word): Sketch => {
        const [states = '', created = 0, changed = 0, members] = TASKS[word] ?? []
        return [states, created, changed, { ...members, Slot: index + 1 }]
      }),
    )
    return judge({ ...spec, ...more }, sketches, { UpdateStatus: { State } })
  }

  it.each([
    ['old pending | old new', 'updating', 'unplaceable', true],
    ['new new | new pending', 'updating', 'unplaceable', true],
    ['new new | new', 'completed', 'failing', true],
    ['old pending | old', 'updating', 'unplaceable', false],
    ['old pending | old old', 'updating', 'unplaceable', false],
    ['new | old new', 'updating', 'starting', false],
  ])('%s, %s: %s, jammed: %s', (slots, update, state, isJammed) => {
    expect(judgeSlots(slots, update)).toMatchObject({ state, isJammed })
  })

  it.each([
    ['new | old starting', true],
    ['crashed starting | new', true],
    ['new | starting', false],
  ])('%s: an undo could jam: %s', (slots, mayJam) => {
    expect(judgeSlots(slots, 'updating').mayJam).toBe(mayJam)
  })

  it.each([
    ['old starting | old', 'updating', 'revert', 'revert'],
    ['new | old starting', 'updating', 'wait', undefined],
    ['new | old crashed starting', 'paused', 'revert', undefined],
    ['starting | old', 'rollback_started', 'wait', 'wait'],
    ['new | new', 'updating', undefined, undefined],
  ])('%s, %s: before the next update %s, and without the port %s', (slots, update, withPort, without) => {
    expect(judgeSlots(slots, update).beforeUpdate).toBe(withPort)
    expect(judgeSlots(slots, update, { EndpointSpec: {} }).beforeUpdate).toBe(without)
  })
})

it('a task whose host port was not free yet gets a second try, and the update that it has paused goes on', () => {
  const spec = createSpec('any', { Mode: { Replicated: { Replicas: 2 } } })
  const Status = { State: 'failed', Err: 'Bind for 0.0.0.0:80 failed: port is already allocated' }
  const older: Sketch = ['running/running', 90, 80, { Slot: 2, Spec: { ContainerSpec: { Image: 'old' } } }]
  const judgeAfterClash = (...sketches: Sketch[]) =>
    judge(spec, [['shutdown/failed', 20, 19, { Status }], older, ...sketches], PAUSED)
  expect(judgeAfterClash(['ready/ready', 19, 19]).state).toBe('starting')
  expect(judgeAfterClash(['running/running', 19, 10]).isJammed).toBe(true)
  expect(judgeAfterClash(['shutdown/failed', 19, 13, { Status }]).state).toBe('failing')
})

it('a long grace period does not hold back the failure of a paused update', () => {
  const spec = createSpec('any', { Mode: { Replicated: { Replicas: 2 } } }, { StopGracePeriod: 120e9 })
  const stopping: Sketch = ['shutdown/running', 900, 25, { Slot: 2 }]
  expect(judge(spec, [['shutdown/failed', 30, 25], stopping], PAUSED).state).toBe('failing')
})
