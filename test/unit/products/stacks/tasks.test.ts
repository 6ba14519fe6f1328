import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { countServingTasks, describeProgress, tasksFact } from '../../../../src/products/stacks/tasks.ts'

interface Recorded {
  services: {
    ID: string
    Spec: { Name: string; TaskTemplate: { ContainerSpec: object } }
    UpdateStatus?: object
  }[]
  tasks: {
    ServiceID: string
    DesiredState: string
    Status: object
    Spec: { ContainerSpec: object } | undefined
  }[]
  times: string
}

/** In the recording, `crash` is new and has failed three times. `dns` failed in an earlier deployment, and was rolled back. */
const RECORDING = readFileSync(
  new URL('../../../support/fixtures/stacks/tasks.json', import.meta.url),
  'utf8',
)

function judge(
  services: readonly string[],
  change: (recorded: Recorded) => unknown = () => undefined,
  more = {},
) {
  const recorded = JSON.parse(RECORDING) as Recorded
  change(recorded)
  const stdout = `${JSON.stringify(recorded.services)}\n${JSON.stringify(recorded.tasks)}\n${recorded.times}\n`
  return tasksFact.parse({ code: 0, stdout, stderr: '' }, { stack: 'odd', services, ...more })
}

const findDns = ({ services }: Recorded) => services.find(({ Spec }) => Spec.Name === 'odd_dns')
const changeDnsTask = (recorded: Recorded, Status: object): unknown =>
  Object.assign(
    recorded.tasks.find(
      task => task.ServiceID === findDns(recorded)?.ID && task.DesiredState === 'running',
    ) ?? {},
    { Status },
  )

it('a replicated service, a global one and a job that has ended are ready, whatever failed before', () => {
  expect(judge(['dns', 'agent', 'job'])).toMatchObject({ ready: true, settled: true, failure: '' })
})

it('a service that a restore has created is watched for 5 s, and not for 15 s like a new one', () => {
  const createTenSecondsAgo = (recorded: Recorded): void => {
    const [nowSeconds = 0] = recorded.times.split(' ').map(Number)
    const time = new Date((nowSeconds - 10) * 1000).toISOString()
    recorded.times = `${nowSeconds} ${nowSeconds - 11}`
    for (const object of [...recorded.services, ...recorded.tasks])
      Object.assign(object, { CreatedAt: time, UpdatedAt: time })
  }
  const isSettled = (more: object) => judge(['agent'], createTenSecondsAgo, more)?.settled
  expect([isSettled({}), isSettled({ hasRunBefore: true })]).toEqual([false, true])
})

it.each([{ hasRunBefore: true }, { isRestart: true }])(
  'with %j, the time until a task has passed its health check counts as watched',
  history => {
    const Healthcheck = { Test: ['CMD', 'true'] }
    const isSettled = (more: object, ageSeconds: number, container: object, UpdateConfig?: object) => {
      const startJustNow = (recorded: Recorded): void => {
        const [nowSeconds = 0] = recorded.times.split(' ').map(Number)
        const ago = (seconds: number) => new Date((nowSeconds - seconds) * 1000).toISOString()
        for (const { Spec } of recorded.services) {
          Object.assign(Spec, { UpdateConfig })
          Object.assign(Spec.TaskTemplate.ContainerSpec, container)
        }
        for (const task of recorded.tasks) {
          Object.assign(task, { CreatedAt: ago(ageSeconds), UpdatedAt: ago(1) })
          Object.assign(task.Spec?.ContainerSpec ?? {}, container)
        }
      }
      return judge(['agent'], startJustNow, more)?.settled
    }
    expect({
      healthy: isSettled(history, 6, { Healthcheck }),
      young: isSettled(history, 2, { Healthcheck }),
      withoutCheck: isSettled(history, 6, {}),
      withMonitor: isSettled(history, 6, { Healthcheck }, { Monitor: 5e9 }),
      ofRelease: isSettled({}, 6, { Healthcheck }),
    }).toEqual({ healthy: true, young: false, withoutCheck: false, withMonitor: false, ofRelease: false })
  },
)

it('the tasks of the spec before do not count, though they still run', () => {
  const answer = judge(['dns'], recorded =>
    Object.assign(findDns(recorded)?.Spec.TaskTemplate.ContainerSpec ?? {}, { User: 'other' }),
  )
  expect(answer).toMatchObject({ ready: false, settled: false, services: { dns: { running: 0, wanted: 1 } } })
})

it('a service that keeps crashing fails, but not while another is starting', () => {
  expect(judge(['crash', 'dns'])?.failure).toMatch(
    /^\w+ service crash keeps failing: task: non-zero exit \(1\)$/,
  )
  expect(judge(['crash', 'dns'], recorded => changeDnsTask(recorded, { State: 'starting' }))).toMatchObject({
    settled: false,
    failure: '',
  })
})

it('crashes from before a restart by runbook are no crash loop', () => {
  const restart = ({ services, times }: Recorded) => {
    for (const service of services)
      Object.assign(service, { UpdatedAt: new Date(Number.parseFloat(times) * 1000) })
  }
  expect(judge(['crash'], restart)?.failure).toContain('keeps failing')
  expect(judge(['crash'], restart, { isRestart: true })).toMatchObject({ settled: false, failure: '' })
})

it('a service that has crashed while another came up gets one more try', () => {
  const answer = judge(['crash', 'dns'], recorded => {
    for (const task of recorded.tasks)
      if (task.ServiceID === findDns(recorded)?.ID) Object.assign(task, { UpdatedAt: '2026-12-27T01:23:07Z' })
  })
  expect(answer).toMatchObject({ settled: false, failure: '', services: { dns: { ready: true } } })
})

it('a failed service is tried again while the swarm still updates another', () => {
  const answer = judge(['crash', 'dns'], recorded => {
    const dns = findDns(recorded)
    Object.assign(dns?.Spec.TaskTemplate.ContainerSpec ?? {}, { User: 'other' })
    Object.assign(dns ?? {}, { UpdateStatus: { State: 'updating' } })
    const successor = { ServiceID: dns?.ID ?? '', Slot: 1, Spec: dns?.Spec.TaskTemplate }
    const times = { CreatedAt: '2026-12-27T01:23:07Z', UpdatedAt: '2026-12-27T01:23:07Z' }
    recorded.tasks.push({ ...successor, ...times, DesiredState: 'running', Status: { State: 'starting' } })
  })
  expect(answer).toMatchObject({ mayRetry: true, services: { dns: { isMoving: true, older: 1 } } })
})

it('a task without a node fails, and its logs are not asked for', () => {
  const answer = judge(['dns'], recorded =>
    changeDnsTask(recorded, { State: 'pending', Err: 'no suitable node' }),
  )
  expect(answer?.failure).toBe('- service dns cannot be placed: no suitable node')
})

it("the swarm's rollback is a failure, although the old tasks run", () => {
  const answer = judge(['dns'], recorded =>
    Object.assign(findDns(recorded) ?? {}, {
      UpdateStatus: { State: 'rollback_completed', Message: 'done' },
    }),
  )
  expect(answer).toMatchObject({ settled: true, failure: '- service dns is rolled back by the swarm: done' })
})

it('a manager without a leader tells nothing, and a worker has no stacks', () => {
  const parse = (message: string) =>
    tasksFact.parse(
      { code: 0, stdout: `${JSON.stringify({ message })}\n`.repeat(2), stderr: '' },
      { stack: 'odd' },
    )
  expect(parse('rpc error: The swarm does not have a leader.')).toBeUndefined()
  expect(parse('This node is not a swarm manager. Worker nodes can not be used')).toBeNull()
})

it.each([
  [1, 2, 1, '1 of 1 tasks are running, 1 of them restarted and are not yet stable'],
  [3, 2, 0, '0 of 1 tasks are running (in a crash loop: task: non-zero exit (143))'],
  [3, 8, 1, '1 of them restarted and are not yet stable (in a crash loop: task: non-zero exit (143))'],
])('of a task that is up again after %i crashes, for %i s, %i serves', (crashes, uptime, serving, text) => {
  const answer = judge(['dns'], recorded => {
    const nowSeconds = Number.parseFloat(recorded.times)
    const ago = (seconds: number): string => new Date((nowSeconds - seconds) * 1000).toISOString()
    const up = changeDnsTask(recorded, { State: 'running' }) as Recorded['tasks'][number]
    const ended = { DesiredState: 'shutdown', Status: { State: 'failed', Err: 'task: non-zero exit (143)' } }
    const crash = { ...up, ...ended, CreatedAt: ago(40), UpdatedAt: ago(10) }
    recorded.times = String(nowSeconds)
    recorded.tasks = [Object.assign(up, { CreatedAt: ago(10), UpdatedAt: ago(uptime) })]
    recorded.tasks.push(...Array<typeof crash>(crashes).fill(crash))
  })
  const { dns } = answer?.services ?? {}
  expect(answer?.ready).toBe(false)
  expect(dns && countServingTasks(dns)).toBe(serving)
  expect(dns && describeProgress(dns)).toContain(text)
})
