import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { stepDescriber } from '../../../../src/procedures/catalog/describeStep.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { findSwarmOfHost, hasQuorum } from '../../../../src/simulated/state/docker.ts'
import { getOsState } from '../../../../src/os/bareHost.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import type { Plan } from '../../../../src/plan/step.ts'
import { hasErrors } from '../../../../src/playbook/diagnostic.ts'
import { createRedact } from '../../../../src/run/redact.ts'
import { planRollback } from '../../../../src/run/undo.ts'
import { openSessions } from '../../../../src/run/runtime.ts'
import { getMutableSimulatedHostState } from '../../../../src/steps/kinds/simulatedState.ts'
import { createVirtualClock } from '../../../../src/simulator/clock.ts'
import { connectSimulator } from '../../../../src/simulator/connect.ts'
import { simulateRun, type SimulatedRun } from '../../../../src/simulator/simulateRun.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { listPlanImpacts } from '../../../../src/views/impact.ts'
import { checkPlaybook } from '../../../../src/workflow/observe/load.ts'
import { parseOnlyFlag } from '../../../../src/workflow/observe/onlyFlag.ts'
import { addSafetyFindings } from '../../../../src/workflow/observe/quorumGuard.ts'
import { observeHosts } from '../../../../src/workflow/observe/observation.ts'
import { simulateCustomCommands } from '../../../../src/workflow/plans/customCommands.ts'
import { example, installExample } from '../../../simulation/sweep/examples.ts'

const playbooks = join(import.meta.dirname, '../../../../playbooks')
const folder = mkdtempSync(join(tmpdir(), 'runbook-members-'))
cpSync(join(playbooks, 'files'), join(folder, 'files'), { recursive: true })
afterAll(() => rmSync(folder, { recursive: true }))

interface Options {
  readonly isBare?: true
  readonly meanwhile?: (simulation: Simulation) => void
  readonly without?: readonly string[]
  readonly more?: string
  readonly edit?: (example: string) => string
}

/** Plans a shipped example with custom steps added, on the cluster that the example installs. */
async function planSteps(name: string, steps: readonly object[], options: Options = {}) {
  const { isBare, meanwhile, without = [], more = '', edit = String } = options
  const file = join(folder, 'site.yml')
  const text = readFileSync(join(playbooks, `${name}.yml`), 'utf8')
  writeFileSync(file, `${edit(text)}\n${more}\nsteps: ${JSON.stringify(steps)}\n`)
  const { topology, diagnostics } = await checkPlaybook(file)
  if (!topology || hasErrors(diagnostics)) throw new Error(JSON.stringify(diagnostics))
  const { setup: base } = await example(name)
  const simulation = isBare ? base.simulation : await installExample(name)
  meanwhile?.(simulation)
  const clock = createVirtualClock(simulation.clockMs)
  const connect = connectSimulator(structuredClone(simulation), base.simulators, clock, {})
  const ask = (): Promise<never> => Promise.reject(new Error('planning asks nobody'))
  const runtime = { ...base, hosts: topology.hosts, connect, clock, ask, redact: createRedact() }
  const observation = await observeHosts(
    topology,
    '',
    products,
    runtime,
    openSessions(topology.hosts, connect),
    {
      without,
    },
  )
  const { plan, facts, findings } = addSafetyFindings(observation, without, topology, false)
  const { simulator } = simulateCustomCommands(plan, base.simulators, simulation)
  const setup = { ...base, simulation, simulators: [simulator, ...base.simulators] }
  const forecasts = forecastPlan(plan, facts)
  const report = {
    plan,
    digest: '',
    facts,
    level: 'live',
    forecasts,
    findings: [],
    describer: stepDescriber,
  } as const
  return {
    topology,
    plan,
    setup,
    codes: findings
      .map(({ code, severity }) => `${severity} ${code}`)
      .filter(code => /RB0868|RB1251|^error/.test(code)),
    output: findings.map(({ code, host, message }) => `${code} ${host ?? ''} ${message}`).join('\n'),
    impacts: listPlanImpacts(report)
      .map(({ label, text: rest }) => `${label}: ${rest}`)
      .join('\n'),
  }
}

/** Lists when the steps with these names began and ended, as in 'm1( m1)'. */
function traceSteps({ events }: SimulatedRun, slugs = /:it$/): string {
  return events
    .flatMap(event => {
      const isEnd = event.kind === 'step-done' && event.how === 'changed'
      if ((event.kind !== 'step-started' && !isEnd) || !slugs.test(event.step)) return []
      return `${/@(\w+)/.exec(event.step)?.[1] ?? ''}${isEnd ? ')' : '('}`
    })
    .join(' ')
}

const inTurn = (hosts: readonly string[]): string => hosts.map(host => `${host}( ${host})`).join(' ')

/** Lists the facts that a step waits for after its command. */
function listAwaitedFacts({ steps }: Plan, host: string): readonly string[] {
  const run = steps.find(({ id }) => id.endsWith(`@${host}:it`))?.run ?? []
  return run.slice(1).flatMap(op => ('await' in op ? op.await.map(({ fact }) => fact) : []))
}

const MANAGERS = ['m1', 'm2', 'm3']
const REPLICAS = ['d1', 'd2', 'd3']
const MEMBERS = ['r1', 'r2', 'r3']
const BALANCERS = ['lb1', 'lb2']
const handler = (hosts: readonly string[], action: object): readonly object[] => [
  { name: 'Settings', hosts, file: { path: '/etc/settings', content: 'new' } },
  { name: 'It', hosts, onChange: ['Settings'], ...action },
]
const restart = (name: string, state = 'restarted') => ({ service: { name, state } })
const stop = (hosts: readonly string[], name = 'docker') => ({
  name: 'Stop',
  hosts,
  service: { name, state: 'stopped' },
})
const start = (hosts: readonly string[], name = 'docker') => ({ name: 'Start', hosts, service: { name } })

describe('custom steps that restart what a group lives on', () => {
  it.each<[string, readonly string[], object, string]>([
    ['swarm-ha', MANAGERS, restart('docker'), 'docker.swarm'],
    ['swarm-ha', MANAGERS, { command: { argv: ['systemctl', 'restart', 'docker'] } }, 'docker.swarm'],
    ['dtr-ha', MANAGERS, restart('docker'), 'ucp.ping'],
    ['dtr-ha', REPLICAS, restart('docker'), 'loadBalancer.haproxy'],
    ['registry-ha', MEMBERS, restart('docker-registry'), 'loadBalancer.haproxy'],
    ['registry-ha', MEMBERS, restart('docker-registry', 'reloaded'), 'registry.member'],
    ['registry-ha', BALANCERS, restart('haproxy'), 'loadBalancer.haproxy'],
    ['registry-ha', BALANCERS, restart('keepalived'), 'os.service'],
    ['registry-ha', BALANCERS, { reboot: {} }, 'loadBalancer.haproxy'],
  ])('go one member at a time in %s on %j: %j', async (name, hosts, action, backFact) => {
    const { plan, setup, codes, impacts } = await planSteps(name, handler(hosts, action))
    expect(codes).toEqual([])
    expect(impacts).toMatch(/^interrupts: It.*: the [\w' ]+, one at a time$/m)
    expect(listAwaitedFacts(plan, hosts[0] ?? '')).toContain(backFact)
    const played = await simulateRun(plan, setup, {})
    expect([played.run.outcome, traceSteps(played)]).toEqual(['done', inTurn(hosts)])
  })

  it.each([
    restart('docker.service'),
    restart('docker.socket'),
    restart('containerd.service'),
    { command: { shell: 'systemctl stop docker && sync; sudo systemctl start docker' } },
  ])('show the dip of the quorum: %j', async action => {
    const { impacts, codes } = await planSteps('swarm-ha', handler(MANAGERS, action))
    expect(codes).toEqual([])
    expect(impacts).toContain('swarm managers: during the run only 2 of 3 members up, tolerates no failure')
  })

  it.each<[string, readonly string[], object]>([
    ['swarm-ha', MANAGERS, { names: ['docker.io=20.10.99'] }],
    ['registry-ha', BALANCERS, { upgrade: 'all' }],
  ])('include the packages of %s', async (name, hosts, keys) => {
    const { plan, setup, impacts } = await planSteps(name, [{ name: 'It', hosts, package: keys }], {
      meanwhile(simulation) {
        for (const host of hosts) getOsState(simulation, host).archive['haproxy'] = { version: '99' }
      },
    })
    expect(impacts).toMatch(/^interrupts: It/m)
    expect(traceSteps(await simulateRun(plan, setup, {}))).toBe(inTurn(hosts))
  })

  it('wait for members that the same run installs', async () => {
    const hosts = [...MANAGERS, ...REPLICAS]
    const { plan, setup } = await planSteps('dtr-ha', handler(hosts, restart('docker')), { isBare: true })
    expect(listAwaitedFacts(plan, 'm1')).toContain('docker.swarm')
    expect(listAwaitedFacts(plan, 'd1')).toContain('dtr.ping')
    const played = await simulateRun(plan, setup, {})
    expect([played.run.outcome, traceSteps(played)]).toEqual(['done', inTurn(hosts)])
  })

  it('do not wait for clients while the playbook has drained the member', async () => {
    const steps = [
      {
        name: 'Roll',
        hosts: MEMBERS,
        atOnce: 1,
        drain: true,
        steps: handler(MEMBERS, restart('docker-registry')),
      },
    ]
    const { plan, setup } = await planSteps('registry-ha', steps)
    expect((await simulateRun(plan, setup, {})).run.outcome).toBe('done')
  })

  it('are refused while another member is down', async () => {
    const { codes } = await planSteps('swarm-ha', handler(MANAGERS, restart('docker')), {
      without: ['m3'],
      meanwhile: ({ hosts }) => Object.assign(hosts['m3'] ?? {}, { up: false }),
    })
    expect(codes).toContain('error RB0868')
  })

  it('have the other managers asked, if --only names one', async () => {
    const { topology } = await planSteps('swarm-ha', handler(MANAGERS, restart('docker')))
    expect((await parseOnlyFlag('m1', topology)).out).toEqual(['w1', 'w2'])
  })

  it('wait for each member in a rollback, too', async () => {
    const command = { argv: ['touch', '/etc/settings'], undo: { argv: ['true'] } }
    const steps = [
      { name: 'Settings', hosts: MANAGERS, command },
      ...handler(MANAGERS, restart('docker')).slice(1),
    ]
    const { plan, setup } = await planSteps('swarm-ha', steps)
    const { run, events, simulation } = await simulateRun(plan, setup, {})
    const back = planRollback(plan, run, events).plan
    expect(listAwaitedFacts(back, 'm1')).toContain('docker.swarm')
    for (const host of Object.values(simulation.hosts)) host.jobs = {}
    expect((await simulateRun(back, { ...setup, simulation }, {})).run.outcome).toBe('done')
  })
})

describe('custom steps that stop what a group lives on', () => {
  it.each([
    stop(MANAGERS),
    stop(MANAGERS, 'containerd'),
    { name: 'Stop', hosts: MANAGERS, package: { names: ['docker.io'], state: 'absent' } },
    { name: 'Stop', hosts: MANAGERS, command: { shell: 'systemctl disable --now docker.socket' } },
  ])('cost the majority, and are refused: %j', async step => {
    const { codes, impacts } = await planSteps('swarm-ha', [step], {
      meanwhile(simulation) {
        for (const host of MANAGERS)
          getOsState(simulation, host).services['containerd'] = { active: true, enabled: true }
      },
    })
    expect(codes).toContain('error RB0868')
    expect(impacts).toContain('tolerates 1 failure -> 0 of 3 members up, majority is lost')
  })

  it('may stop a minority', async () => {
    const { codes, impacts } = await planSteps('swarm-ha', [stop(['m1'])])
    expect([codes, impacts]).toEqual([
      [],
      expect.stringContaining('-> 2 of 3 members up, tolerates no failure'),
    ])
  })

  it('start each member again before the next one stops', async () => {
    const { plan, setup, codes, impacts } = await planSteps('swarm-ha', [stop(MANAGERS), start(MANAGERS)])
    expect([codes, impacts]).toEqual([[], expect.stringContaining('swarm managers: during the run only')])
    const played = await simulateRun(plan, setup, {})
    expect(traceSteps(played, /:(stop|start)$/)).toBe(inTurn(MANAGERS.flatMap(host => [host, host])))
  })

  it('stop all members where a step between needs that, once the loss is accepted', async () => {
    const steps = [
      stop(MANAGERS),
      { name: 'Copy', hosts: ['w1'], command: { argv: ['true'] } },
      start(MANAGERS),
    ]
    expect((await planSteps('swarm-ha', steps)).codes).toContain('error RB0868')
    const more = 'accept: [{ code: RB0868, reason: a cold copy of all managers }]'
    const { plan, setup, codes } = await planSteps('swarm-ha', steps, { more })
    expect(new Set(codes)).toEqual(new Set(['note RB0868']))
    expect((await simulateRun(plan, setup, {})).run.outcome).toBe('done')
  })

  it('warn if no balancer is left', async () => {
    expect((await planSteps('registry-ha', [stop(BALANCERS, 'haproxy')])).codes).toEqual(['warning RB1251'])
    const more = 'accept: [{ code: RB1251, reason: a window for maintenance }]'
    const accepted = await planSteps('registry-ha', [stop(BALANCERS, 'haproxy')], { more })
    expect(accepted.codes).toEqual(['note RB1251'])
  })
})

it.each<[string, readonly object[]]>([
  ['a reload', handler(MANAGERS, restart('docker', 'reloaded'))],
  ['a package that is there', [{ name: 'It', package: { names: ['docker.io', 'jq'] } }]],
])('leaves the quorum alone for %s', async (_, steps) => {
  const { codes, impacts } = await planSteps('swarm-ha', steps)
  expect(codes).toEqual([])
  expect(impacts).not.toMatch(/^interrupts:|during the run/m)
  expect(impacts).not.toContain('swarm managers')
})

it('has no impact for the removal of a package that is not there', async () => {
  const steps = [{ name: 'It', package: { names: ['docker-engine', 'curl'], state: 'absent' } }]
  expect(await planSteps('swarm-ha', steps)).toMatchObject({ codes: [], impacts: '' })
})

describe('the firewall after the plan', () => {
  const enable = { name: 'On', firewall: { ports: [22], enable: true } }
  const SWARM_PORTS = [2377, 7946, '7946/udp', '4789/udp']
  const open = (from: string) => ({ name: 'Open', firewall: { ports: SWARM_PORTS, from } })

  it.each([
    [[enable]],
    [[enable, open('192.0.2.0/24')]],
    [[{ name: 'On', command: { shell: 'ufw --force enable' } }]],
    [[{ name: 'On', service: { name: 'firewalld' } }]],
  ])('cuts off the swarm: %j', async steps => {
    const { output } = await planSteps('swarm-ha', steps)
    expect(output).toContain('RB1230 m2 after this step the firewall blocks 2377/tcp, 7946/tcp, 4789/udp')
    expect(output).toContain('RB1277 m2 the firewall does not block ports that Docker publishes')
  })

  it("cuts off the swarm's own data path port", async () => {
    const edit = (text: string) => text.replace('\nswarm:\n', '\nswarm:\n  dataPathPort: 7789\n')
    const { output } = await planSteps('swarm-ha', [enable, open('198.51.100.0/24')], { edit, isBare: true })
    expect(output).toContain('the firewall blocks 7789/udp')
  })

  it('lets the swarm through if a step opens its ports', async () => {
    expect((await planSteps('swarm-ha', [enable, open('198.51.100.0/24')])).output).not.toContain('RB1230')
  })

  it('lacks a rule that a step deletes', async () => {
    const firewall = { active: true, '2377/tcp ': true }
    const steps = [{ name: 'Close', firewall: { ports: [2377], state: 'absent' } }]
    const { output } = await planSteps('swarm-ha', steps, {
      meanwhile: simulation => Object.assign(getMutableSimulatedHostState(simulation, 'm1'), { firewall }),
    })
    expect(output.match(/RB1230 .*?,/g)).toEqual(['RB1230 m1 after this step the firewall blocks 2377/tcp,'])
  })

  it("lacks the rule for a balancer's port that a step deletes", async () => {
    const firewall = { active: true, '443/tcp ': true }
    const steps = [{ name: 'Close', firewall: { ports: [443], state: 'absent' } }]
    const { output } = await planSteps('registry-ha', steps, {
      meanwhile: simulation => Object.assign(getMutableSimulatedHostState(simulation, 'lb1'), { firewall }),
    })
    expect(output).toMatch(/RB1230 lb1 .* 443\/tcp, which cuts off the clients/)
  })

  it('cuts off clients and the shared address on balancers', async () => {
    const { output } = await planSteps('registry-ha', [enable])
    expect(output).toMatch(/lb1 .* 443\/tcp, which cuts off the clients/)
    expect(output).toMatch(/lb1 .* vrrp, which cuts off the load balancers' shared address/)
  })
})

describe('custom steps on a swarm with autolock that has no leader without the host', () => {
  const playbook = (swarm: string) => (text: string) =>
    text
      .replace('managers: [m1, m2, m3]', `managers: [m1]\n  autolock: true${swarm}`)
      .replaceAll(/ +m[23]: \{ availability: drain \}\n/g, '')
  const plan = (steps: readonly object[], swarm = '') =>
    planSteps('swarm-ha', steps, { isBare: true, edit: playbook(swarm) })

  it('read the key before a restart, and unlock the manager with it', async () => {
    const planned = await plan(handler(['m1'], restart('docker')))
    expect(planned.codes).toEqual([])
    const { run, simulation } = await simulateRun(planned.plan, planned.setup, {})
    expect(run.outcome).toBe('done')
    const { swarm } = findSwarmOfHost(simulation, 'm1') ?? {}
    expect(swarm && hasQuorum(simulation, swarm)).toBe(true)
  })

  it.each([
    ['a reboot', handler(['m1'], { reboot: {} })],
    ['a stop and a start', [stop(['m1']), start(['m1'])]],
  ])('are refused for %s, after which nobody would know the new key', async (_, steps) => {
    expect((await plan(steps)).codes).toEqual(['error RB1252'])
    expect((await plan(steps, '\n  unlockKey: env:KEY')).codes).toEqual(['error RB1252'])
  })
})
