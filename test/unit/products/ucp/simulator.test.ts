import { describe, expect, it } from 'vitest'
import type { CommandLine } from '../../../../src/hosts/commandLine.ts'
import { simulators } from '../../../../src/procedures/catalog/simulators.ts'
import type { Exit } from '../../../../src/plan/exit.ts'
import {
  buildWriteCertificateCommand,
  buildGetConfigCommand,
  buildInstallCommand,
} from '../../../../src/products/ucp/commands.ts'
import { ucpFacts } from '../../../../src/products/ucp/facts.ts'
import { dockerFacts } from '../../../../src/products/docker/facts.ts'
import { addReleaseImages } from '../../../../src/simulated/images.ts'
import { ensureEngineState } from '../../../../src/simulated/state/docker.ts'
import { getOsState } from '../../../../src/os/bareHost.ts'
import type { Json } from '../../../../src/plan/step.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { createBareSimulation } from '../../../../src/os/bareHost.ts'
import { setHostDown } from '../rawDamage.ts'
import { LOCKED, PASSWORD } from './onSimulator.ts'
import { withEngines } from './topology.ts'

const topology = withEngines()
const spec = topology.ucp
if (!spec) throw new Error('the platform has UCP')
const ucp = spec

/** Gives a line to the simulator and lets as much time pass as it takes. */
function run(
  simulation: Simulation,
  host: string,
  line: Partial<CommandLine> & { argv: readonly string[] },
): Exit {
  for (const simulator of simulators) {
    const answer = simulator({ env: {}, ...line }, host, simulation)
    if (answer === undefined) continue
    if (!('finish' in answer)) return answer
    simulation.clockMs += answer.tookMs
    return answer.finish(simulation)
  }
  throw new Error(`not modelled: ${line.argv.join(' ')}`)
}

function ask(simulation: Simulation, host: string, name: string, args?: Json): Json | undefined {
  const fact = [...dockerFacts, ...ucpFacts].find(one => one.name === name)
  const { argv, stdin } = fact?.probe(args) ?? { argv: [] }
  const text = typeof stdin === 'object' ? `{"username":"admin","password":"${PASSWORD}"}` : stdin
  return fact?.parse(
    run(simulation, host, {
      argv: argv as readonly string[],
      ...(text === undefined ? {} : { stdin: text }),
    }),
    args,
  )
}

const install: CommandLine = {
  argv: buildInstallCommand(topology, ucp, 'm1').argv as readonly string[],
  env: { UCP_ADMIN_USER: 'admin', UCP_ADMIN_PASSWORD: PASSWORD },
}

/** Hosts that have UCP's images: the install is told to pull nothing. */
function withImages(): Simulation {
  const simulation = createBareSimulation(topology)
  addReleaseImages(simulation, 'm1', ucp.image)
  return simulation
}

function installed(): Simulation {
  const simulation = withImages()
  expect(run(simulation, 'm1', install)).toMatchObject({ code: 0 })
  return simulation
}

function join(simulation: Simulation, host: string, role: 'manager' | 'worker', change: object = {}): Exit {
  const { token } = ask(simulation, 'm1', 'docker.jointoken', { role }) as { token: string }
  const body = { ListenAddr: '0.0.0.0:2377', RemoteAddrs: ['10.0.0.11:2377'], JoinToken: token, ...change }
  return run(simulation, host, {
    argv: [
      'curl',
      '--unix-socket',
      '/var/run/docker.sock',
      '--data-binary',
      '@-',
      'http://localhost/swarm/join',
    ],
    stdin: JSON.stringify(body),
  })
}

const ping = (simulation: Simulation, host: string): Json | undefined =>
  ask(simulation, host, 'ucp.ping', { port: 443 })

describe("the simulator's UCP", () => {
  it('holds the name ucp while it installs, and a second run meets it', () => {
    const simulation = withImages()
    const began = simulators
      .map(simulator => simulator(install, 'm1', simulation))
      .find(answer => answer !== undefined)
    expect(began && 'finish' in began).toBe(true)
    expect(ask(simulation, 'm1', 'docker.container', { name: 'ucp' })).toMatchObject({ state: 'running' })
    expect(run(simulation, 'm1', install)).toMatchObject({
      code: 125,
      stderr: expect.stringContaining('The container name "/ucp" is already in use') as string,
    })
    simulation.clockMs += 60_000
    if (began && 'finish' in began)
      expect(began.finish(simulation).stderr).toContain('Installation completed on m1')
    expect(ask(simulation, 'm1', 'docker.container', { name: 'ucp' })).toBeNull()
  })

  it('answers GET with 200 and HEAD with 404, and nobody on a bare host', () => {
    const simulation = createBareSimulation(topology)
    expect(ping(simulation, 'm1')).toBeNull()
    const built = installed()
    expect(ping(built, 'm1')).toEqual({ status: 200, healthy: true })
    expect(
      run(built, 'm1', {
        argv: ['curl', '--head', '--user-agent', 'runbook-ucp', 'https://127.0.0.1:443/_ping'],
      }).stdout,
    ).toBe('404')
  })

  it('refuses a short password and a wrong one', () => {
    const simulation = createBareSimulation(topology)
    expect(run(simulation, 'm1', { ...install, env: { UCP_ADMIN_PASSWORD: 'short' } })).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('level=fatal') as string,
    })
    const built = installed()
    const get = buildGetConfigCommand(443, 'scheduling_configuration', { username: 'admin', password: '' })
    expect(
      run(built, 'm1', { argv: get.argv as string[], stdin: '{"username":"admin","password":"wrong"}' }).code,
    ).toBe(22)
  })

  it('comes up on a new manager only a while after the join', () => {
    const simulation = installed()
    expect(join(simulation, 'm2', 'manager')).toMatchObject({ code: 0, stdout: '' })
    expect(ask(simulation, 'm1', 'docker.node', { name: 'm2' })).toMatchObject({ state: 'unknown' })
    expect(ping(simulation, 'm2')).toBeNull()
    simulation.clockMs += 5_000
    expect(ask(simulation, 'm1', 'docker.node', { name: 'm2' })).toMatchObject({
      state: 'ready',
      reachability: 'reachable',
    })
    simulation.clockMs += 40_000
    expect(ping(simulation, 'm2')).toEqual({ status: 500, healthy: false })
    simulation.clockMs += 40_000
    expect(ping(simulation, 'm2')).toEqual({ status: 200, healthy: true })
  })

  it('takes a key of the certificate only into its volume', () => {
    const simulation = createBareSimulation(topology)
    expect(ask(simulation, 'm1', 'ucp.certificates')).toBeNull()
    const put = buildWriteCertificateCommand('key.pem', 'KEY')
    expect(run(simulation, 'm1', { argv: put.argv as string[], stdin: 'KEY' }).code).toBe(0)
    expect(ask(simulation, 'm1', 'ucp.certificates')).toEqual({ ca: null, cert: null, key: true })
  })
})

describe("the simulator's swarm", () => {
  it('lets nobody in with another token, twice, or without a majority of managers', () => {
    const simulation = installed()
    expect(join(simulation, 'w1', 'worker', { JoinToken: 'SWMTKN-1-x-y' }).stdout).toContain(
      'A valid join token is necessary',
    )
    expect(join(simulation, 'w1', 'worker', { RemoteAddrs: ['10.9.9.9:2377'] }).stdout).toContain(
      'connection refused',
    )
    join(simulation, 'm2', 'manager')
    expect(join(simulation, 'm2', 'manager').stdout).toContain('already part of a swarm')
    const { token } = ask(simulation, 'm1', 'docker.jointoken', { role: 'worker' }) as { token: string }
    simulation.clockMs += 100_000
    getOsState(simulation, 'm2').services['docker'] = { active: false, enabled: true }
    expect(ask(simulation, 'm1', 'docker.swarm')).toMatchObject({ manager: true, quorum: false })
    expect(ask(simulation, 'm1', 'docker.nodes')).toBeUndefined()
    expect(ping(simulation, 'm1')).toEqual({ status: 500, healthy: false })
    const body = JSON.stringify({ RemoteAddrs: ['10.0.0.11:2377'], JoinToken: token })
    const refused = run(simulation, 'w1', {
      argv: ['curl', '--unix-socket', '/var/run/docker.sock', 'http://localhost/swarm/join'],
      stdin: body,
    })
    expect(refused.stdout).toContain('does not have a leader')
  })

  it('sees a stopped host as down', () => {
    const simulation = installed()
    join(simulation, 'w1', 'worker')
    simulation.clockMs += 10_000
    setHostDown(simulation, 'w1')
    expect(ask(simulation, 'm1', 'docker.node', { name: 'w1' })).toMatchObject({ state: 'down' })
  })

  it('knows members that are locked or in error: no id, no role, no vote, and a force to leave', () => {
    const simulation = installed()
    for (const host of ['m2', 'm3']) join(simulation, host, 'manager')
    simulation.clockMs += 100_000
    ensureEngineState(simulation, 'm2').halted = { state: 'locked', said: LOCKED }
    expect(ask(simulation, 'm2', 'docker.swarm')).toMatchObject({
      state: 'locked',
      nodeId: null,
      error: LOCKED,
    })
    expect(run(simulation, 'm2', { argv: ['docker', 'node', 'ls'] }).stderr).toContain('docker swarm unlock')
    expect(run(simulation, 'm2', { argv: ['docker', 'swarm', 'leave'] })).toMatchObject({ code: 1 })
    expect(ping(simulation, 'm2')).toEqual({ status: 500, healthy: false })
    expect(ask(simulation, 'm1', 'docker.node', { name: 'm2' })).toMatchObject({
      reachability: 'unreachable',
    })
    ensureEngineState(simulation, 'm3').halted = { state: 'error', said: 'raft: no such file' }
    expect(ask(simulation, 'm3', 'docker.swarm')).toMatchObject({
      state: 'error',
      error: 'raft: no such file',
    })
    expect(ask(simulation, 'm1', 'docker.swarm')).toMatchObject({ manager: true, quorum: false })
    expect(run(simulation, 'm2', { argv: ['docker', 'swarm', 'leave', '--force'] })).toMatchObject({
      code: 0,
    })
    expect(ask(simulation, 'm2', 'docker.swarm')).toMatchObject({ state: 'inactive' })
  })
})
