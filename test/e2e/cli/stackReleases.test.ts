import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it } from 'vitest'
import { listTasks } from '../../../src/simulated/stackTasks.ts'
import { findSwarmOfHost } from '../../../src/simulated/state/docker.ts'
import { endTasksOnNode } from '../../../src/simulated/state/stacks.ts'
import { getMutableSimulatedHostState } from '../../../src/steps/kinds/simulatedState.ts'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import { type Operated, operateInstalled, operateOnce } from './operated.ts'

const PLAYBOOK = `runbook: 1
name: days
hosts:
  m1: { address: 198.51.100.11 }
  w1: { address: 198.51.100.31 }
docker: { version: '20.10', install: { manager: apt, packages: [docker.io] } }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }
vars: { tag: good }
stacks:
  shop: { files: [compose.yml], variables: { TAG: '\${{ vars.tag }}' } }
swarm:
  managers: [m1]
  workers: [w1]
`
const IMAGES = { 'web:crash': 'crashing', 'web:sick': 'unhealthy', 'web:once': 'ending' }

let site: Operated
const write = (name: string, text: string): void => writeFileSync(join(site.folder, name), text)
/** Sets the tag in the playbook, and answers the command line. */
function withTag(command: string, tag: string): string {
  write('days.yml', readFileSync(join(site.folder, 'days.yml'), 'utf8').replace(/tag: \S+/, `tag: '${tag}'`))
  return `runbook ${command} days.yml`
}
const apply = (tag: string) => site.type(`${withTag('apply', tag)} --yes`)
const getSwarm = () => findSwarmOfHost(site.simulation, 'm1')?.swarm

async function release(tag: string): Promise<string> {
  const { code, text } = await apply(tag)
  expect(code, text).toBe(0)
  return /run (\S+) begins/.exec(text)?.[1] ?? ''
}

async function deploy(
  keys = 'deploy: { replicas: 3 }',
  spoil?: Parameters<typeof operateInstalled>[2],
): Promise<void> {
  const prepare = async () => {
    site = await operateInstalled('days', PLAYBOOK.replace(/^stacks:\n.*\n/m, ''))
    site.simulation.shared['images'] = { ...IMAGES }
    write('days.yml', PLAYBOOK)
    write('compose.yml', `version: '3.8'\nservices:\n  web: { image: 'web:\${TAG}', ${keys} }\n`)
    await release('good')
    return site
  }
  site = await operateOnce(`first release with ${keys}`, prepare, spoil)
}

/** Answers the tag of each running task. */
function listRunning(): string {
  const swarm = getSwarm()
  const web = swarm?.stacks?.['shop']?.services['shop_web']
  const tasks = swarm && web ? listTasks(web, swarm, site.simulation) : []
  const running = tasks.filter(({ Status }) => Status.State === 'running')
  return running.map(({ Spec }) => Spec.ContainerSpec.Image.replace('web:', '')).join(' ')
}

afterEach(() => site.close())

it.each(['crash', 'sick'])(
  'retries of a broken release stop no task, and rollback is advised: %s',
  async tag => {
    await deploy()
    for (const retry of [() => apply(tag), () => site.type('runbook resume'), () => apply(tag)]) {
      const { code, next } = await retry()
      expect([code, listRunning()]).toEqual([exits.failed, 'good good'])
      expect(next).toEqual([expect.stringMatching(/^runbook rollback \S+$/)])
    }
    const [advice = ''] = (await site.type('runbook status days.yml')).next
    expect(advice).toMatch(/^runbook rollback /)
    expect((await site.type(`${advice} --yes`)).code).toBe(0)
    expect(listRunning()).toBe('good good good')
  },
)

it('a second broken release stops no more tasks, and a rollback names the image that returns', async () => {
  await deploy()
  await release('2')
  expect((await site.type('runbook rollback --yes')).text).toContain('web: image: web:2 → web:good')
  await apply('crash')
  expect((await site.type(withTag('plan', 'sick'))).text).toContain(
    'web: first returns to the release that last ran',
  )
  await apply('sick')
  expect(listRunning()).toBe('good good')
  const { code, text } = await site.type('runbook rollback --yes')
  expect(text).toContain('web: returns to web:good of release 1')
  expect([code, listRunning()]).toEqual([0, 'good good good'])
})

it('the rollback that was advised first still works after a retry', async () => {
  await deploy()
  const [advice = ''] = (await apply('crash')).next
  await apply('crash')
  expect((await site.type(`${advice} --yes`)).code).toBe(0)
  expect(listRunning()).toBe('good good good')
})

it('a broken release without an undo record, as by hand, is rolled back to its healthy tasks', async () => {
  await deploy()
  await apply('crash')
  getMutableSimulatedHostState(site.simulation, 'm1').undo = {}
  await apply('crash')
  expect((await site.type('runbook rollback --yes')).code).toBe(0)
  expect(listRunning()).toBe('good good good')
})

it('a paused release goes on once its new task has recovered', async () => {
  await deploy()
  await apply('crash')
  site.simulation.shared['images'] = {}
  expect((await site.type('runbook resume')).code).toBe(0)
  expect(listRunning()).toBe('crash crash crash')
})

it('status advises the rollback of a release that was done and crashes soon after', async () => {
  await deploy()
  await release('2')
  site.simulation.shared['images'] = { 'web:2': 'crashing' }
  // As on another machine than the one that has deployed.
  rmSync(join(site.folder, '.runbook'), { recursive: true })
  const [advice = ''] = (await site.type('runbook status days.yml')).next
  expect(advice).toBe('runbook rollback --stack shop -f days.yml')
  expect((await site.type(`${advice} --yes`)).code).toBe(0)
  expect(listRunning()).toBe('good good good')
})

/** Lets the running task of each service have one predecessor that has just crashed. */
function withOneCrash(stdout: string): string {
  const [services = '', tasks = '', times = '', ...rest] = stdout.split('\n')
  if (!tasks.includes('"DesiredState"') || !/^\d/.test(times)) return stdout
  const ago = (seconds: number): string => new Date((Number.parseFloat(times) - seconds) * 1000).toISOString()
  const crash = { DesiredState: 'shutdown', Status: { State: 'failed', Err: 'task: non-zero exit (1)' } }
  const crashed = (JSON.parse(tasks) as readonly object[]).flatMap(task => [
    { ...task, CreatedAt: ago(1), UpdatedAt: ago(1) },
    { ...task, ...crash, CreatedAt: ago(11), UpdatedAt: ago(1) },
  ])
  return [services, JSON.stringify(crashed), times, ...rest].join('\n')
}

it('status names logs and rollback after the first crash of a release, and its counts agree', async () => {
  let hasCrashed = false
  await deploy('deploy: { replicas: 1 }', connect => async host => {
    const session = await connect(host)
    return {
      ...session,
      probe: async (lines, options) =>
        (await session.probe(lines, options)).map(exit =>
          hasCrashed ? { ...exit, stdout: withOneCrash(exit.stdout) } : exit,
        ),
    }
  })
  await release('2')
  hasCrashed = true
  const { text, next } = await site.type('runbook status days.yml')
  expect(text).toMatch(
    /The swarm reports that the tasks are running.* 1 of 1 tasks are running, 1 of them restarted.*`runbook logs shop_web days.yml`/,
  )
  expect(next).toEqual(['runbook rollback --stack shop -f days.yml'])
})

it('a rollback whose record a later release has replaced is refused', async () => {
  await deploy()
  const second = await release('2')
  await release('3')
  const { code, text } = await site.type(`runbook rollback ${second} --yes`)
  expect(code, text).toBe(exits.refused)
  expect(text).toContain('its undo record is gone from m1')
  expect(listRunning()).toBe('3 3 3')
})

it("a rollback of a playbook's custom step stops where a record is gone, and does not end with 0", async () => {
  await deploy()
  const steps = `steps:
  - { name: first, hosts: [m1], line: { path: /etc/a, line: one, create: true } }
  - { name: second, hosts: [m1], line: { path: /etc/b, line: two, create: true } }\n`
  write('days.yml', PLAYBOOK + steps)
  await release('good')
  const state = getMutableSimulatedHostState(site.simulation, 'm1')
  state.undo = Object.fromEntries(
    Object.entries(state.undo ?? {}).filter(([, { files = {} }]) => !('/etc/a' in files)),
  )
  const { code, text } = await site.type('runbook rollback --yes')
  expect(code, text).toBe(exits.refused)
  expect(text).toContain('is only partly rolled back')
  const files = site.simulation.hosts['m1']?.files ?? {}
  expect([files['/etc/a']?.content, files['/etc/b']]).toEqual(['one\n', undefined])
})

it('a drain that leaves a task waiting deploys nothing, so the release can still be rolled back', async () => {
  await deploy('deploy: { replicas: 2, placement: { max_replicas_per_node: 1 } }')
  const second = await release('2')
  write('days.yml', `${PLAYBOOK}  nodes: { w1: { availability: drain } }\n`)
  const { text } = await apply('2')
  expect(text).toContain('service web cannot be placed')
  expect(text).not.toContain('Deploy stack')
  write('days.yml', `${PLAYBOOK}  nodes: { w1: { availability: active } }\n`)
  await release('2')
  expect((await site.type(`runbook rollback ${second} --yes`)).code).toBe(0)
  expect(listRunning()).toBe('good good')
})

const SERVER = "ports: ['80:80'], deploy: { replicas: 2, restart_policy: { condition: on-failure } }"

it('a server that has ended is not healthy, and apply starts it', async () => {
  await deploy(SERVER)
  endTasksOnNode(getSwarm()?.stacks ?? {}, Object.keys(getSwarm()?.nodes ?? {})[0] ?? '')
  const { text } = await site.type('runbook status days.yml --verbose')
  expect(text).toContain(
    'degraded service shop_web 1 of 2 tasks are running (its task ended with exit code 0)',
  )
  await release('good')
  expect(listRunning()).toBe('good good')
})

it('a backup forecasts a server that the swarm does not restart, and starts it', async () => {
  await deploy(SERVER)
  const { code, text } = await site.type('runbook backup create days.yml --yes')
  expect(code, text).toBe(0)
  expect(text).toContain('the swarm might not restart service web of stack shop after the engine on m1 stops')
  expect(listRunning()).toBe('good good')
})

it('a backup is not done before the services that it has stopped run again', async () => {
  await deploy()
  const { text } = await site.type('runbook backup create days.yml --yes --verbose')
  expect(text).toContain('Wait for the tasks of stack shop')
  expect(text).not.toContain('a rollback cannot undo')
})

it('a migration that ends with 0 is done, although the swarm pauses its update', async () => {
  await deploy('deploy: { restart_policy: { condition: none } }')
  await release('once')
  expect((await site.type('runbook status days.yml --verbose')).text).toContain(
    'ok service shop_web 1 of 1 tasks have finished',
  )
})

it('a rollback passes over a release that failed in a service which has left since', async () => {
  await deploy()
  const compose = readFileSync(join(site.folder, 'compose.yml'), 'utf8')
  write('compose.yml', `${compose}  migrate: { image: 'web:crash' }\n`)
  expect((await apply('2')).code).toBe(exits.failed)
  write('compose.yml', compose)
  expect((await site.type(`${withTag('apply', '3')} --yes --prune`)).code).toBe(0)
  expect((await site.type('runbook rollback --yes')).code).toBe(0)
  expect(listRunning()).toBe('good good good')
})
