import { beforeAll, describe, expect, it } from 'vitest'
import { getOsState } from '../../../../src/os/bareHost.ts'
import {
  getMutableSimulatedHostState,
  readSimulatedHostState,
} from '../../../../src/steps/kinds/simulatedState.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import type { DrainSpec, StepSpec } from '../../../../src/playbook/steps.ts'
import { listUserDrainCommands } from '../../../../src/procedures/customSteps/drain.ts'
import { createSetup, step, topologyOf } from '../toy.ts'
import { writtenPlaybooks } from '../written.ts'

const hosts = ['w1', 'w2', 'lb']
const release = (content: string, drain: DrainSpec): StepSpec => {
  const inner = { hosts: ['w1', 'w2'] }
  return {
    name: 'New release',
    ...inner,
    atOnce: 1,
    drain,
    actions: [],
    steps: [
      step({ kind: 'file', state: 'file', path: '/srv/release', content }, { name: 'Release', ...inner }),
      step(
        { kind: 'service', name: 'chrony', state: 'restarted', enabled: true },
        { name: 'Application', onChange: ['Release'], ...inner },
      ),
      step({ kind: 'waitFor', command: { argv: ['true'] }, withinSeconds: 5 }, { name: 'Answers', ...inner }),
    ],
  }
}

describe('a group with drain', () => {
  beforeAll(loadStepTools)
  const { told } = writtenPlaybooks(`runbook: 1
name: toy
hosts:
  w1: { address: 198.51.100.1 }
  lb: { address: 198.51.100.4 }
`)

  it('takes out one host after another, and only those to which something is done', async () => {
    const drain = { on: ['lb'], haproxy: 'app' }
    const setup = createSetup(topologyOf([release('r1', drain)], {}, hosts))
    for (const host of hosts)
      getOsState(setup.simulation, host).services['chrony'] = { active: true, enabled: true }
    const files = setup.simulation.hosts['w2']?.files ?? {}
    files['/srv/release'] = { content: 'r1', mode: '0644' }
    const { plan, facts } = await setup.plan()
    expect(plan.steps.map(({ title }, i) => [title, forecastPlan(plan, facts)[i]?.will])).toEqual([
      ['Take w1 out of app on lb', 'run'],
      ['Release on w1', 'run'],
      ['Application on w1', 'run'],
      ['Answers on w1', 'hold'],
      ['Put w1 back into app on lb', 'run'],
      ['Take w2 out of app on lb', 'hold'],
      ['Release on w2', 'hold'],
      ['Application on w2', 'hold'],
      ['Answers on w2', 'hold'],
      ['Put w2 back into app on lb', 'hold'],
    ])
    const { run, how } = await setup.apply()
    expect(run.outcome).toBe('done')
    expect(
      Object.entries(how)
        .filter(([, one]) => one === 'changed')
        .map(([id]) => id),
    ).toEqual([
      'steps.drain@w1:new-release-out',
      'step.file@w1:release',
      'step.service@w1:application',
      'steps.drain@w1:new-release-back',
    ])
    expect(readSimulatedHostState(setup.simulation, 'lb').drained).toEqual([])
    expect(JSON.stringify(setup.simulation.hosts)).not.toContain('/owed/')
    expect(new Set(Object.values((await setup.apply()).how))).toEqual(new Set(['already']))
  })

  it('finds a server by name only, if another host has the same address', async () => {
    const topology = topologyOf([release('r1', { on: ['lb'], haproxy: 'app' })], {}, hosts)
    const moved = Object.values(topology.hosts).map((host, i) =>
      host.name === 'w2' ? host : { ...host, address: '198.51.100.9', port: 2200 + i },
    )
    const shared = { ...topology, hosts: Object.fromEntries(moved.map(host => [host.name, host])) }
    const { plan } = await createSetup(shared).plan()
    const drains = plan.steps.filter(({ id }) => id.endsWith('-out'))
    expect(drains.map(({ run }) => JSON.stringify(run).match(/198\.51\.100\.\d+/)?.[0])).toEqual([
      undefined,
      '198.51.100.12',
    ])
  })

  it('leaves a host out that failed, and brings it back when the rest was done', async () => {
    const setup = createSetup(topologyOf([release('r1', { on: ['lb'], haproxy: 'app' })], {}, hosts))
    getOsState(setup.simulation, 'w2').services['chrony'] = { active: true, enabled: true }
    getOsState(setup.simulation, 'w1').services['chrony'] = { active: true, enabled: true, fixed: 'static' }
    expect((await setup.apply()).run.outcome).toBe('failed')
    expect(readSimulatedHostState(setup.simulation, 'lb').drained).toEqual(['app/w1'])
    expect(setup.simulation.hosts['w2']?.files).toEqual({})
    getOsState(setup.simulation, 'w1').services['chrony'] = { active: true, enabled: true }
    expect((await setup.apply()).run.outcome).toBe('done')
    expect(readSimulatedHostState(setup.simulation, 'lb').drained).toEqual([])
  })

  it('leaves a host out that somebody had taken out before', async () => {
    const setup = createSetup(topologyOf([release('r1', { on: ['lb'], haproxy: 'app' })], {}, hosts))
    for (const host of hosts)
      getOsState(setup.simulation, host).services['chrony'] = { active: true, enabled: true }
    getMutableSimulatedHostState(setup.simulation, 'lb').drained = ['app/w1']
    expect((await setup.apply()).run.outcome).toBe('done')
    expect(readSimulatedHostState(setup.simulation, 'lb').drained).toEqual(['app/w1'])
  })

  it('brings a host back that a run had left out, though nothing else is to be done', async () => {
    const setup = createSetup(topologyOf([release('r1', { on: ['lb'], haproxy: 'app' })], {}, hosts))
    for (const host of hosts)
      getOsState(setup.simulation, host).services['chrony'] = { active: true, enabled: true }
    await setup.apply()
    const note = '/var/lib/runbook/owed/toy/new-release-back@w1/out'
    Object.assign(setup.simulation.hosts['w1']?.files ?? {}, { [note]: { content: 'R1\n', mode: '0600' } })
    getMutableSimulatedHostState(setup.simulation, 'lb').drained = ['app/w1']
    const { how } = await setup.apply()
    expect(Object.entries(how).filter(([, one]) => one !== 'already')).toEqual([
      ['steps.drain@w1:new-release-back', 'changed'],
    ])
    expect(readSimulatedHostState(setup.simulation, 'lb').drained).toEqual([])
  })

  it('runs commands of the playbook on the balancer', async () => {
    const line = (word: string) => ({ shell: `echo ${word} \${{ host.name }} >> /srv/log` })
    const setup = createSetup(
      topologyOf([release('r1', { on: ['lb'], out: line('out'), back: line('back') })], {}, hosts),
    )
    for (const host of hosts)
      getOsState(setup.simulation, host).services['chrony'] = { active: true, enabled: true }
    expect((await setup.apply()).run.outcome).toBe('done')
    expect(new Set(Object.values((await setup.apply()).how))).toEqual(new Set(['already']))
    expect(setup.simulation.hosts['lb']?.files['/srv/log']?.content).toBe(
      'out w1\nback w1\nout w2\nback w2\n',
    )
    expect(JSON.stringify(setup.simulation.hosts)).not.toContain('/owed/')
  })

  it('has a name of its own among those that drain', async () => {
    const group = (file: string): string =>
      `{ name: All, drain: { on: [lb], haproxy: a }, steps: [{ name: ${file}, hosts: [w1], file: { path: /${file}, content: x } }] }`
    expect(await told(`steps: [${group('one')}, ${group('two')}]\n`)).toEqual([
      expect.stringContaining("RB0902 an earlier step is already called 'All out'"),
      expect.stringContaining("RB0902 an earlier step is already called 'All back'"),
    ])
  })

  it.each([
    ['{ on: [lb] }', "RB0903 'drain' needs either 'haproxy', or both 'out' and 'back'"],
    [
      '{ on: [lb], haproxy: a, out: { shell: x } }',
      "RB0903 'drain' needs either 'haproxy', or both 'out' and 'back'",
    ],
    ['{ on: [lbb], haproxy: a }', "RB0201 there is no host or role named 'lbb'"],
    ['{ on: [lb], haproxy: a }, forEach: [x]', "RB0903 'drain' cannot be combined with 'forEach'"],
  ])('is refused: %s', async (drain, message) => {
    const inner = '{ name: one, hosts: [w1], file: { path: /one, content: x } }'
    expect(await told(`steps: [{ name: All, drain: ${drain}, steps: [${inner}] }]\n`)).toEqual([
      expect.stringContaining(message),
    ])
  })
})

describe('a group whose hosts stand behind the balancer of the playbook', () => {
  const { check, planned } = writtenPlaybooks(`runbook: 1
name: toy
hosts:
  m1: { address: 198.51.100.1 }
  w1: { address: 198.51.100.3 }
  lb: { address: 198.51.100.4 }
docker: { version: '19.03' }
ucp: { version: 3.2.6, managers: [m1], workers: [w1], adminUsername: admin, adminPassword: env:PW }
loadBalancer: { kind: haproxy, hosts: [lb], ucp: { name: ucp.example.com, port: 8443 } }
`)
  const patch = (keys: string, hosts = '[m1, w1]'): string =>
    `steps: [{ name: Patch, hosts: ${hosts}, ${keys} steps: [{ name: Words, file: { path: /x, content: x } }] }]\n`
  const own = async (rest: string) =>
    (await planned(rest)).filter(({ kind }) => /^steps?\./.test(kind)).map(({ title }) => title)
  const codes = async (rest: string) =>
    (await check(rest)).diagnostics
      .filter(({ code }) => /^RB09/.test(code))
      .map(({ code, message }) => `${code} ${message}`)

  it('leaves it with `drain: true`', async () => {
    const steps = await planned(patch('atOnce: 1, drain: true,'))
    expect(await own(patch('atOnce: 1, drain: true,'))).toEqual([
      'Take m1 out of the load balancer on lb',
      'Words on m1',
      'Put m1 back into the load balancer on lb',
      'Words on w1',
    ])
    const out = steps.find(({ id }) => id === 'steps.drain@m1:patch-out')
    expect(JSON.stringify(out?.run)).toContain('"drain","ucp_https/m1","ucp_kube/m1"')
    expect(out?.goal).toEqual([expect.objectContaining({ fact: 'loadBalancer.haproxy', host: 'lb' })])
  })

  it('stays in as before unless asked, and that is said', async () => {
    expect(await own(patch('atOnce: 1,'))).toEqual(['Words on m1', 'Words on w1'])
    expect(await codes(patch('atOnce: 1,'))).toEqual([
      "RB0922 m1 stays in the load balancer while 'Patch' changes something there",
    ])
    for (const keys of ['atOnce: 1, drain: true,', 'atOnce: 1, drain: false,', ''])
      expect(await codes(patch(keys))).toEqual([])
    expect(await codes(patch('atOnce: 1,', '[w1]'))).toEqual([])
    expect(await planned(patch('atOnce: 1, drain: false,'))).toEqual(await planned(patch('atOnce: 1,')))
  })

  it('is refused where none of its hosts does', async () => {
    expect(await codes(patch('drain: true,', '[w1]'))).toEqual([
      "RB0903 none of the hosts of 'Patch' is behind a 'loadBalancer' of this playbook",
    ])
  })
})

describe('the commands that a plan shows for a drain', () => {
  const { planned } = writtenPlaybooks(`runbook: 1
name: toy
hosts:
  m1: { address: 198.51.100.1 }
  lb: { address: 198.51.100.4 }
docker: { version: '19.03' }
ucp: { version: 3.2.6, managers: [m1], adminUsername: admin, adminPassword: env:PW }
`)
  const lookalike = ['sh', '-c', 'back', 'runbook-owed-forget']

  it.each([
    ['haproxy', 'true', []],
    ['nginx', 'true', []],
    ['haproxy', '{ on: [lb], haproxy: app }', []],
    [
      'haproxy',
      `{ on: [lb], out: { argv: [out] }, back: { argv: ${JSON.stringify(lookalike)} } }`,
      [['out'], lookalike],
    ],
  ])('are the user’s own, whatever their timeout: %s, drain: %s', async (kind, drain, shown) => {
    const steps =
      await planned(`loadBalancer: { kind: ${kind}, hosts: [lb], ucp: { name: ucp.example.com, port: 8443 } }
steps: [{ name: Patch, hosts: [m1], drain: ${drain}, steps: [{ name: Words, file: { path: /x, content: x } }] }]
`)
    const drains = steps.filter(one => one.kind === 'steps.drain')
    expect(drains).toHaveLength(2)
    for (const timeoutSeconds of [120, 7]) {
      const commands = drains.flatMap(one =>
        listUserDrainCommands({ ...one, run: one.run.map(op => ({ ...op, timeoutSeconds })) }),
      )
      expect(commands.map(({ argv }) => argv)).toEqual(shown)
    }
  })
})
