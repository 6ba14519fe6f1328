import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { dockerFacts } from '../../../../src/products/docker/facts.ts'
import type { Json } from '../../../../src/plan/step.ts'
import { allRecorded, answer } from '../os/recorded.ts'

const of = (name: string) => answer(dockerFacts, 'docker', name)

describe('facts of the engine, on recordings', () => {
  it('tells running, stopped, missing and refused apart', () => {
    expect(of('engine-running')).toEqual({ version: '20.10.24+dfsg1', running: true, asWanted: true })
    expect(of('engine-stopped')).toEqual({ version: '28.2.2', running: false, asWanted: true })
    expect(of('engine-missing')).toBeNull()
    expect(of('engine-missing-sudo')).toBeNull()
    expect(of('permission-denied')).toBeUndefined()
  })

  it('compares versions by whole components', () => {
    const engine = dockerFacts.find(({ name }) => name === 'docker.engine')
    const { exit } = allRecorded('docker').find(([name]) => name === 'engine-running')?.[1] ?? {
      exit: { code: 1, stdout: '', stderr: '' },
    }
    for (const [wanted, asWanted] of [
      ['20', true],
      ['20.10', true],
      ['20.10.24', true],
      ['20.1', false],
      ['20.10.2', false],
      ['19.03', false],
    ] as const) {
      expect(engine?.parse(exit, { wanted }), wanted).toMatchObject({ asWanted })
    }
  })

  it('knows managers, workers, outsiders and lost majorities', () => {
    expect(of('swarm-manager')).toMatchObject({
      state: 'active',
      manager: true,
      worker: false,
      quorum: true,
      nodeAddr: '10.77.1.1',
    })
    expect(of('swarm-worker')).toMatchObject({
      state: 'active',
      manager: false,
      worker: true,
      quorum: false,
      clusterId: null,
    })
    expect(of('swarm-inactive')).toMatchObject({
      state: 'inactive',
      manager: false,
      worker: false,
      nodeId: null,
    })
    expect(of('swarm-no-leader')).toMatchObject({
      state: 'active',
      manager: true,
      quorum: false,
      clusterId: null,
    })
    expect(of('swarm-engine-stopped')).toBeUndefined()
  })

  it("tells a member that is locked or in error from an outsider, with the engine's words and no clock in them", () => {
    const swarm = dockerFacts.find(({ name }) => name === 'docker.swarm')
    const parseSwarm = (LocalNodeState: string, Error: string): unknown => {
      const observed = { NodeID: '', NodeAddr: '10.0.0.12', LocalNodeState, ControlAvailable: false, Error }
      return swarm?.parse(
        { code: 0, stdout: JSON.stringify({ ...observed, RemoteManagers: null }), stderr: '' },
        {},
      )
    }
    expect(parseSwarm('locked', '')).toMatchObject({
      state: 'locked',
      nodeId: null,
      quorum: false,
      error: null,
    })
    // As engines of different ages word it: the time of asking would make each plan another one.
    const old = 'not valid after Fri, 25 Jun 2021 01:41:00 UTC, and it is currently'
    for (const [text, kept] of [
      [
        `certificate (1 - k8rx) ${old} Wed, 21 Jul 2021 00:39:25 EDT: x509: certificate has expired or is not yet valid`,
        'certificate (1 - k8rx) not valid after Fri, 25 Jun 2021 01:41:00 UTC: x509: certificate has expired or is not yet valid',
      ],
      [
        'x509: certificate has expired or is not yet valid: current time 2021-07-21T00:39:25Z is after 2021-06-25T01:41:00Z',
        'x509: certificate has expired or is not yet valid: now is after 2021-06-25T01:41:00Z',
      ],
      ['failed to load\n raft log', 'failed to load raft log'],
    ] as const)
      expect(parseSwarm('error', text)).toMatchObject({ state: 'error', error: kept })
    expect(parseSwarm('inactive', '')).not.toHaveProperty('error')
  })

  it('lists nodes only where there is a list', () => {
    expect(of('nodes')).toHaveLength(8)
    expect(of('nodes')).toContainEqual({
      id: 'exyf9l6whzfadnig2s14eb4uo',
      hostname: 'm1',
      role: 'manager',
      state: 'ready',
      availability: 'active',
      reachability: 'reachable',
      leader: true,
    })
    expect(of('nodes-on-worker')).toBeNull()
    expect(of('nodes-no-swarm')).toBeNull()
    expect(of('nodes-no-leader')).toBeUndefined()
    expect(of('nodes-engine-stopped')).toBeUndefined()
  })

  it('keeps a node that has told no hostname, by its id [moby/moby#39411]', () => {
    const row = (ID: string, Hostname: string, Status: string): string =>
      JSON.stringify({ ID, Hostname, Status, Availability: 'Active', ManagerStatus: '' })
    const exit = { code: 0, stdout: `${row('a1', 'w1', 'Ready')}\n${row('b2', '', 'Unknown')}\n`, stderr: '' }
    const ask = (fact: string, args?: Json) =>
      dockerFacts.find(({ name }) => name === fact)?.parse(exit, args)
    expect(ask('docker.nodes')).toMatchObject([
      { id: 'b2', hostname: 'b2', state: 'unknown' },
      { id: 'a1', hostname: 'w1' },
    ])
    expect(ask('docker.node', { name: 'w1' })).toMatchObject({ id: 'a1', doubles: 0 })
    expect(ask('docker.duty', { id: 'b2' })).toEqual({ manager: false, drained: false })
    const members = { code: 0, stdout: 'a1|w1|worker|192.0.2.1||linux\nb2||worker|||\nend\n', stderr: '' }
    const observed = dockerFacts.find(({ name }) => name === 'docker.members')?.parse(members, undefined)
    expect(observed).toMatchObject([{ id: 'b2', hostname: 'b2', address: null }, { hostname: 'w1' }])
  })

  it('prefers the node that is ready over an old one of the same name', () => {
    expect(of('node-twice')).toMatchObject({ state: 'ready', doubles: 1 })
  })

  it('tells containers by name and state', () => {
    expect(of('containers-ucp')).toMatchObject({
      'ucp-reconcile': { up: false },
      'ucp-kv': { up: true, image: 'docker/ucp-etcd:3.2.6' },
    })
    expect(of('containers-none')).toEqual({})
    expect(of('container')).toMatchObject({ state: 'running' })
    expect(of('container-exited')).toMatchObject({ state: 'exited' })
    expect(of('container-none')).toBeNull()
    expect(of('volume')).toMatchObject({ driver: 'local', options: {} })
    expect(of('volume-none')).toBeNull()
  })

  it('knows a config by its name whatever its version, as UCP keeps its licence', () => {
    const config = dockerFacts.find(({ name }) => name === 'docker.config')
    const observe = (stdout: string) =>
      config?.parse({ code: 0, stdout, stderr: '' }, { name: 'com.docker.license' })
    expect(observe('com.docker.license-0\ncom.docker.ucp.config-1\n')).toEqual({ name: 'com.docker.license' })
    expect(observe('com.docker.license-badversion\ncom.docker.licenses\n')).toBeNull()
    expect(observe('')).toBeNull()
  })

  it('tells configs and tokens only on managers', () => {
    expect(of('config')).toEqual({ name: 'com.docker.license' })
    expect(of('config-on-worker')).toBeNull()
    expect(of('jointoken')).toEqual({ token: `SWMTKN-1-${'0'.repeat(50)}-${'1'.repeat(25)}` })
    expect(of('jointoken-on-worker')).toBeNull()
  })
})

describe('facts of the engine, on what cannot be told', () => {
  const args = { name: 'x', prefix: 'x', role: 'worker' }

  it('never takes a lost link or noise for an answer', async () => {
    for (const fact of dockerFacts) {
      expect(fact.parse({ code: undefined, stdout: '', stderr: '' }, args), fact.name).toBeUndefined()
      expect(
        fact.parse({ code: 1, stdout: '', stderr: 'Error response from daemon: something new' }, args),
        fact.name,
      ).toBeUndefined()
      await fc.assert(
        fc.property(
          fc.string({ minLength: 1 }),
          text => fact.parse({ code: 1, stdout: text, stderr: text }, args) === undefined,
        ),
        { numRuns: 100 },
      )
    }
  })

  it('never gives half an answer to half an output', () => {
    for (const [name, recording] of allRecorded('docker')) {
      const { args: asked, exit, fact } = recording
      const found = dockerFacts.find(one => one.name === fact)
      // Lists of lines cannot tell where they were cut at the end of a line; a cut link has no exit code.
      if (
        !found ||
        exit.code !== 0 ||
        ['docker.nodes', 'docker.node', 'docker.containers', 'docker.config'].includes(fact)
      )
        continue
      const whole = found.parse(exit, asked)
      for (let length = 0; length < exit.stdout.length - 1; length += 7) {
        const observed = found.parse({ ...exit, stdout: exit.stdout.slice(0, length) }, asked)
        if (observed !== undefined) expect(observed, `${name} cut at ${length}`).toEqual(whole)
      }
    }
  })
})
