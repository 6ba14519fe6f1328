import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { beforeAll, describe, expect, it } from 'vitest'
import { findPackageRoot } from '../../../../src/adapters/terminal/package.ts'
import type { Connect } from '../../../../src/hosts/session.ts'
import { ensureEngineState, findSwarmOfHost } from '../../../../src/simulated/state/docker.ts'
import { getOsState } from '../../../../src/os/bareHost.ts'
import { cacheByText } from '../../../../src/plan/cached.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { createRedact } from '../../../../src/run/redact.ts'
import { openSessions } from '../../../../src/run/runtime.ts'
import { createVirtualClock } from '../../../../src/simulator/clock.ts'
import { connectSimulator } from '../../../../src/simulator/connect.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { renderStatusJson, type StatusReport, type OverdueDrill } from '../../../../src/views/status.ts'
import { listExpectedStatusQueries, observeCluster } from '../../../../src/workflow/status/observeCluster.ts'
import { statusExitCode, reportStatus } from '../../../../src/workflow/status/statusReport.ts'
import { observeHosts } from '../../../../src/workflow/observe/observation.ts'
import { captureIo } from '../../../e2e/cli/captureIo.ts'
import { built, playbook, createSetup } from '../../../simulation/matrix/pairs.ts'
import { starts } from '../../../simulation/matrix/starts.ts'
import { showStatus } from '../../../support/statusReport.ts'
import { LOCKED } from '../../products/ucp/onSimulator.ts'

const topology = playbook(['d1', 'd2', 'd3'])
let whole: Simulation

beforeAll(async () => {
  whole = await built('three')
})

function connectTo(simulation: Simulation, of: Topology, askedHosts: string[]) {
  const setup = createSetup(simulation)
  const clock = createVirtualClock(simulation.clockMs)
  const connect: Connect = async host => {
    const session = await connectSimulator(simulation, setup.simulators, clock, { guardProbes: true })(host)
    return {
      ...session,
      probe(...args) {
        askedHosts.push(host.name)
        return session.probe(...args)
      },
    }
  }
  const ask = (): Promise<never> => Promise.reject(new Error('status asks nobody'))
  const runtime = { ...setup, hosts: of.hosts, connect, clock, ask, redact: createRedact() }
  return { runtime, sessions: openSessions(of.hosts, connect) }
}

async function reported(
  simulation: Simulation,
  of: Topology = topology,
  prefetch = listExpectedStatusQueries(of),
  askedHosts: string[] = [],
  overdue: readonly OverdueDrill[] = [],
): Promise<StatusReport> {
  const { runtime, sessions } = connectTo(simulation, of, askedHosts)
  const observation = await observeHosts(of, 'x', products, runtime, sessions, { prefetch })
  const loaded = { file: 'site.yml', path: '/site.yml', folder: '/', digest: 'x', set: [], without: [] }
  const { io } = captureIo('/')
  const look = await observeCluster(
    { ...loaded, topology: of, place: () => [] },
    observation,
    { runtime, sessions },
    io,
  )
  return await reportStatus(look, { overdue })
}

/** The whole cluster after one of the matrix's changes, some time later: self-reports have grown old by then. */
const after = cacheByText(name => reportAfter(name, 300))

async function reportAfter(name: string, seconds: number): Promise<StatusReport> {
  const start = starts.find(one => one.name === name)
  if (!start || start.from !== 'three') throw new Error(`no start is called ${name}`)
  const simulation = structuredClone(whole)
  start.change?.(simulation)
  simulation.clockMs += seconds * 1000
  return await reported(simulation)
}

const validate = new Ajv2020({ strict: true, strictRequired: false }).compile(
  JSON.parse(readFileSync(join(findPackageRoot(), 'schemas/status.schema.json'), 'utf8')) as object,
)

describe('status queries that are sent with the first round', () => {
  it('leave a healthy cluster one message per host', async () => {
    const askedHosts: string[] = []
    await reported(structuredClone(whole), topology, undefined, askedHosts)
    expect(askedHosts.toSorted()).toEqual(Object.keys(topology.hosts).sort())
  })

  it("include those for the findings of a playbook's backup", async () => {
    const backup = { store: { directory: 'backups' }, maxAgeSeconds: 86_400, spool: '/var/tmp/runbook' }
    const askedHosts: string[] = []
    const { runtime, sessions } = connectTo(structuredClone(whole), topology, askedHosts)
    const { findingFacts } = await observeHosts({ ...topology, backup }, 'x', products, runtime, sessions)
    expect([...(findingFacts?.keys() ?? [])]).toEqual(['stack.allServices@m1'])
    expect(askedHosts.toSorted()).toEqual(Object.keys(topology.hosts).sort())
  })

  it.each(starts.filter(({ from }) => from === 'three'))('do not change the report: $name', async start => {
    const simulation = structuredClone(whole)
    start.change?.(simulation)
    const inTwoRounds = await reported(structuredClone(simulation), topology, [])
    expect(await reported(simulation)).toEqual(inTwoRounds)
  })
})

describe('reportOf', () => {
  it('calls a cluster healthy that is as declared, with versions, ages, ends and margins', async () => {
    const report = await reportAfter('three replicas', 40)
    expect(statusExitCode(report)).toBe(0)
    expect(report.health.map(({ product, verdict, versions }) => [product, verdict, versions])).toEqual([
      ['Docker Engine', ['healthy'], [expect.stringMatching(/^19\.03/)]],
      ['UCP', ['healthy'], ['3.2.6']],
      ['DTR', ['healthy'], ['2.7.6']],
    ])
    expect(report.health[2]?.allows).toContain('upgrade')
    expect(report.drift).toEqual([])
    expect(report.next).toEqual([])
    const overdue = [{ drill: 'storage-loss', file: 'drills/storage-loss.yml', everyDays: 90 }]
    // Typed out of habit it breaks nothing: the plan names the command that does.
    const later = { ...structuredClone(whole), clockMs: whole.clockMs + 40_000 }
    expect((await reported(later, topology, undefined, [], overdue)).next).toEqual([
      'runbook drill plan drills/storage-loss.yml --mode live',
    ])
    const replicas = report.rows.filter(row => row.item.startsWith('DTR replica'))
    expect(replicas).toHaveLength(3)
    for (const row of replicas) expect(row.detail).toMatch(/^2\.7\.6, last health report \d+ s ago$/)
    expect(report.rows.filter(row => row.endsAt !== undefined).map(row => row.item)).toEqual(
      expect.arrayContaining(['UCP certificate', 'DTR certificate']),
    )
    expect(report.quorums['DTR database']).toEqual({ up: 3, members: 3, spare: 1 })
    // Support of all three ended years ago, and nothing fails for it.
    const ended = report.rows.filter(row => row.item.endsWith('support'))
    expect(ended.map(row => row.state)).toEqual(['ok', 'ok', 'ok'])
    expect(report.findings.map(one => [one.code, one.severity])).toEqual(
      ended.map(() => ['RB0818', 'warning']),
    )
    expect(report.findings[1]?.help).toContain('`runbook plan site.yml`')
    expect(validate(JSON.parse(renderStatusJson(report))), JSON.stringify(validate.errors)).toBe(true)
  })

  it('calls DTR degraded while its replicas are healthy and clients get nothing through the balancer', async () => {
    const report = await after('three, the balancer is off')
    expect(report.health[2]?.state).toBe('degraded')
    expect(showStatus(report)).toMatch(
      /^\S+: DOWN\. Nobody can pull or push at dtr[^]*\): HAProxy is not running/,
    )
    expect(report.rows.filter(row => row.item.startsWith('client')).map(row => row.detail)).toEqual([
      'dtr.example.com: fails, the connection is refused',
      'dtr.example.com: fails, the connection is refused',
    ])
  })

  it.each([
    ['three, one stopped', 18, 'DTR', ['degraded'], 'remove-failed', ['dtr-replica-loss']],
    [
      'three, two stopped (majority lost, can be started)',
      20,
      'DTR',
      ['lost majority'],
      'emergency-repair',
      ['power-cut'],
    ],
    ['three, a ghost', 18, 'DTR', ['ghost'], 'remove-failed', ['dtr-replica-loss']],
    ['three, a stray', 18, 'DTR', ['healthy', 'stray', 'even'], 'destroy', ['site-rejoin']],
    [
      'three, the engine of a replica is off',
      18,
      'Docker Engine',
      ['degraded'],
      undefined,
      ['dtr-node-loss'],
    ],
    ['three, a manager off', 18, 'UCP', ['degraded'], undefined, ['ucp-manager-loss']],
    [
      'three, two managers off (swarm majority lost)',
      20,
      'Docker Engine',
      ['lost majority'],
      undefined,
      ['power-cut'],
    ],
    [
      'three, a manager cannot be reached',
      11,
      'Docker Engine',
      ['degraded'],
      undefined,
      ['ucp-manager-loss'],
    ],
  ])('%s: exit %d, %s is %j', async (start, code, product, verdict, allowed, recipes) => {
    const report = await after(start)
    const found = report.health.find(one => one.product === product)
    expect(found?.verdict).toEqual(verdict)
    expect(found?.recipe).toBeTruthy()
    if (allowed !== undefined) expect(found?.allows).toContain(allowed)
    expect(report.recipes ?? []).toEqual(recipes)
    expect(statusExitCode(report)).toBe(code)
    expect(validate(JSON.parse(renderStatusJson(report))), JSON.stringify(validate.errors)).toBe(true)
  })

  it('names apply before a recipe whose work apply does too', async () => {
    const report = await after('three, one stopped')
    expect(report.next).toEqual([
      'runbook plan site.yml',
      'runbook apply site.yml',
      'runbook recover dtr-replica-loss site.yml --dry-run',
    ])
  })

  it('is never well beside an error', async () => {
    const simulation = structuredClone(whole)
    const [host = ''] = topology.ucp?.managers ?? []
    getOsState(simulation, host).freeDiskMb = 0
    simulation.clockMs += 40_000
    const report = await reported(simulation)
    expect(report.findings.filter(one => one.code !== 'RB0818')).toMatchObject([{ severity: 'error', host }])
    expect(showStatus(report)).toMatch(/^\S+: AT RISK\.[^]*Free disk space on m1/)
    expect(statusExitCode(report)).toBe(18)
  })

  describe('where managers are locked after a restart, or in error', () => {
    const EXPIRED = 'x509: certificate has expired or is not yet valid'
    const halted = async (state: 'locked' | 'error', hosts: readonly string[]): Promise<StatusReport> => {
      const simulation = structuredClone(whole)
      const output = state === 'locked' ? LOCKED : EXPIRED
      for (const host of hosts) ensureEngineState(simulation, host).halted = { state, said: output }
      simulation.clockMs += 60_000
      return await reported(simulation)
    }

    it.each([
      ['locked', ['m2'], 18, 'degraded', 2],
      ['locked', ['m2', 'm3'], 20, 'lost', 0],
      ['locked', ['m1', 'm2', 'm3'], 20, 'lost', 0],
      ['error', ['m2'], 18, 'degraded', 2],
      ['error', ['m1', 'm2'], 20, 'lost', 0],
      ['error', ['m1', 'm2', 'm3'], 20, 'lost', 0],
    ] as const)(
      '%s on %j: exit %d, %s, and nothing removes or replaces them',
      async (state, hosts, code, is, up) => {
        const report = await halted(state, hosts)
        expect(statusExitCode(report)).toBe(code)
        expect(report.health[0]).toMatchObject({ product: 'Docker Engine', state: is })
        expect(report.quorums['swarm raft']).toMatchObject({ up, members: 3 })
        expect(report.recipes).toEqual(state === 'locked' ? ['ucp-locked'] : undefined)
        const [rule, text] = state === 'locked' ? ['RB0810', LOCKED] : ['RB0811', EXPIRED]
        const errors = report.findings.filter(({ severity }) => severity === 'error')
        expect(errors.map(one => [one.code, one.host])).toEqual(hosts.map(host => [rule, host]))
        for (const one of errors) expect(one.message).toContain(text)
        const recovery = 'runbook recover ucp-locked site.yml --dry-run'
        expect(new Set(report.next)).toEqual(
          new Set([`runbook explain ${rule}`, ...(state === 'locked' ? [recovery] : [])]),
        )
        const shown = showStatus(report, { verbose: true })
        expect(shown).not.toMatch(
          /not installed|not in the swarm|none is stored|recover ucp-[mqt]|absent\.nodes|replaced|leave/,
        )
        expect(shown).toContain(state === 'locked' ? 'docker swarm unlock' : 'journalctl -u docker')
        // The balancer's view of them is what is left to do.
        expect(report.drift.filter(({ step }) => /^(ucp|docker)\./.test(step))).toEqual([])
        expect(validate(JSON.parse(renderStatusJson(report))), JSON.stringify(validate.errors)).toBe(true)
      },
    )

    it('founds no second swarm on a manager that was built anew beside them', async () => {
      const simulation = structuredClone(whole)
      const bare = await built('bare')
      Object.assign(simulation.hosts, { m1: structuredClone(bare.hosts['m1']) })
      for (const host of ['m2', 'm3'])
        ensureEngineState(simulation, host).halted = { state: 'locked', said: LOCKED }
      const report = await reported(simulation)
      expect(report.drift.filter(({ step }) => step.startsWith('ucp.'))).toEqual([])
      expect(report.recipes).toEqual(['ucp-locked'])
      expect(report.findings.map(({ help }) => help).join()).not.toContain('leave --force')
    })
  })

  it('names each change between the playbook and what is there, and the command that makes it', async () => {
    const report = await after('three, a member drained in the balancer')
    expect(report.drift.map(one => one.step)).toEqual([expect.stringMatching(/^loadBalancer\./)])
    expect(report.next).toEqual(['runbook plan site.yml', 'runbook apply site.yml'])
  })

  it('names the recipe first where a majority is lost for good, and the hosts to give up', async () => {
    const report = await after('three, two ghosts (majority lost for good)')
    expect(report.recipes).toEqual(['dtr-majority-loss'])
    expect(report.next[0]).toBe('runbook recover dtr-majority-loss site.yml --dry-run')
    expect(showStatus(report)).toMatch(/\nRebuild DTR .*\nnext: runbook repair site.yml\n$/)
    const one = await after('three, a manager cannot be reached')
    expect(one.next.at(-1)).toMatch(/^runbook recover ucp-manager-loss site\.yml --without m\d --dry-run$/)
    // An apply without that host would do nothing, and be advised again.
    expect(one.next).toHaveLength(1)
  })

  it('advises to bring a silent manager back, and gives it up only on the condition that it is gone', async () => {
    const report = await after('three, a manager cannot be reached')
    expect(report.verdict).toBe('at risk')
    expect(showStatus(report, { mayWatch: true })).toMatch(
      /\nBring (m\d) back.*\nOnly if \1 is gone for good, .*\n {2}.* replacement host in the playbook\.\nnext: runbook repair site.yml\n/,
    )
    expect(showStatus(report, { verbose: true })).toMatch(/\nnext: runbook recover ucp-manager-loss/)
  })

  it('of bare hosts says that nothing is installed, and of a finding first its page', async () => {
    const bare = await reported(await built('bare'))
    expect(bare.health.map(one => one.state)).toEqual(['absent', 'absent', 'absent'])
    expect(statusExitCode(bare)).toBe(18)
    const report = await after('three, another client name')
    expect(report.next[0]).toMatch(/^runbook (explain RB\d{4}|plan)/)
  })

  it('tells when a licence ends, in both forms, and not what it cannot read', async () => {
    const inBase64 = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64')
    const ends = '2026-01-11T00:00:00Z'
    const signed = inBase64({ payload: inBase64({ expiration: ends, token: 'x' }), signatures: [] })
    const token = ['{"alg":"RS256"}', JSON.stringify({ exp: Date.parse(ends) / 1000 }), 'x']
      .map(part => Buffer.from(part).toString('base64url'))
      .join('.')
    const row = async (license: string): Promise<StatusReport['rows'][number] | undefined> => {
      const simulation = structuredClone(whole)
      const swarm = findSwarmOfHost(simulation, 'm1')?.swarm
      if (swarm) swarm.configs['com.docker.license-0'] = license
      return (await reported(simulation)).rows.find(one => one.item === 'UCP licence')
    }
    const file = JSON.stringify({ key_id: 'k', private_key: 'p', authorization: signed })
    for (const license of [file, token])
      expect(await row(license)).toMatchObject({ state: 'degraded', endsAt: new Date(ends).toISOString() })
    expect(await row('{"authorization":"EXAMPLE"}')).toMatchObject({
      state: 'ok',
      detail: 'stored in the swarm; its expiry date could not be read',
    })
  })
})
