import { join } from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import { addNode, findSwarmOfHost } from '../../../../src/simulated/state/docker.ts'
import { simulateReplicaCrash, getSimulatedDtr } from '../../../../src/simulated/state/dtr.ts'
import { getSimulatedBalancer } from '../../../../src/simulated/state/balancer.ts'
import { createBareHost, getOsState } from '../../../../src/os/bareHost.ts'
import { getSimulatedUcp } from '../../../../src/simulated/state/ucp.ts'
import type { Io } from '../../../../src/adapters/terminal/io.ts'
import { loadValidPlaybook, type ValidPlaybook } from '../../../../src/workflow/observe/load.ts'
import { findPackageRoot } from '../../../../src/adapters/terminal/package.ts'
import { createSimulatedHosts, planAgainstSimulatedHosts } from '../../../../src/workflow/plans/rehearsal.ts'
import { buildSavedPlan } from '../../../../src/workflow/plans/planFile.ts'
import { requireSamePlan } from '../../../../src/workflow/runs/stale.ts'
import type { SavedPlan } from '../../../../src/plan/saved.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'

/** A plan is saved, something moves, and the plan is refused with what moved. That nothing is done then: allCommands.test.ts. */

const file = join(findPackageRoot(), 'playbooks/dtr-ha.yml')
let good: ValidPlaybook
let simulation: Simulation
let saved: SavedPlan
const seenOf = async (now: Simulation): Promise<SavedPlan> =>
  buildSavedPlan(good, await planAgainstSimulatedHosts(good, now), 'live', { at: '2026-01-01T00:00:00.000Z' })

beforeAll(async () => {
  good = await loadValidPlaybook(file, { cwd: process.cwd(), env: {}, err: () => undefined } as unknown as Io)
  simulation = (await createSimulatedHosts(good, good)).simulation
  saved = await seenOf(simulation)
})

const replica = (now: Simulation, host: string): string =>
  Object.entries(getSimulatedDtr(now)?.members ?? {}).find(([, one]) => one.host === host)?.[0] ?? ''

const drifts: readonly (readonly [what: string, change: (now: Simulation) => void, says: RegExp])[] = [
  [
    'a host: its service was switched off at boot',
    e => {
      const docker = getOsState(e, 'w1').services['docker']
      if (docker) docker.enabled = false
    },
    /hosts that changed: w1\n {2}\S+@w1.* was true, is false/,
  ],
  [
    'membership: somebody joined a node',
    e => {
      const id = findSwarmOfHost(e, 'm1')?.id ?? ''
      e.hosts['x9'] = createBareHost('x9', '198.51.100.99', { engine: '19.03.5' })
      addNode(e, 'x9', id, 'worker', '198.51.100.99')
    },
    /hosts that changed: .*m1/,
  ],
  [
    'membership: a replica was taken out',
    e => {
      Reflect.deleteProperty(getSimulatedDtr(e)?.members ?? {}, replica(e, 'd3'))
    },
    /hosts that changed: .*d1/,
  ],
  [
    'a version: an engine was upgraded by hand',
    e => {
      getOsState(e, 'm2').packages['docker-ee'] = '5:19.03.15~3-0~ubuntu-bionic'
    },
    /hosts that changed: m2\n[^]*19\.03\.15/,
  ],
  [
    'health: a replica is down',
    e => {
      simulateReplicaCrash(e, replica(e, 'd2'))
    },
    /hosts that changed: .*d2/,
  ],
  [
    'a file: the balancer was edited',
    e => {
      const cfg = e.hosts['lb1']?.files['/etc/haproxy/haproxy.cfg']
      if (cfg) cfg.content += '# by hand\n'
    },
    /hosts that changed: lb1\n {2}os\.file@lb1 .*sha256 was/,
  ],
  [
    'a setting: the name of the registry',
    e => {
      const dtr = getSimulatedDtr(e)
      if (dtr) dtr.externalHost = 'other.example.com'
    },
    /was "dtr\.example\.com", is "other\.example\.com"/,
  ],
  [
    "a certificate: somebody gave the registry's web another one",
    e => {
      Object.assign(getSimulatedDtr(e) ?? {}, {
        webCertificate: '-----BEGIN CERTIFICATE-----\nother\n-----END CERTIFICATE-----\n',
      })
    },
    /hosts that changed: [^]*dtr\.settings@d1 .*certificate was/,
  ],
  [
    "a certificate: UCP's lacks a name that it had",
    e => {
      const ucp = getSimulatedUcp(e)
      if (ucp) ucp.sans = ucp.sans.filter(name => name !== 'ucp.example.com')
    },
    /hosts that changed: [^]*ucp\.webcertificate@m1 .*missing was \[\], is \["ucp\.example\.com"\]/,
  ],
  [
    "a manager's engine: it was stopped",
    e => {
      const docker = getOsState(e, 'm3').services['docker']
      if (docker) docker.active = false
    },
    /hosts that changed: [^\n]*m3/,
  ],
]

describe('a saved plan is stale when something moved', () => {
  it('and is not, when nothing did', async () => {
    const now = await seenOf(structuredClone(simulation))
    expect(() => {
      requireSamePlan(saved, now)
    }).not.toThrow()
    expect([getSimulatedUcp(simulation), getSimulatedBalancer(simulation, 'lb1')]).not.toContain(undefined)
  })

  it.each(drifts)('%s', async (_, change, says) => {
    const drifted = structuredClone(simulation)
    change(drifted)
    const now = await seenOf(drifted)
    expect(() => {
      requireSamePlan(saved, now)
    }).toThrow(
      expect.objectContaining({ exit: 'stale', message: expect.stringMatching(says) as string }) as Error,
    )
  })

  it('the build of runbook, which is named also under the same version number', () => {
    const { build: _build, ...early } = saved
    const now = { ...saved, digest: 'f'.repeat(64), build: '0.1.0 (bbb)' }
    expect(() => requireSamePlan({ ...saved, build: '0.1.0 (aaa)' }, now)).toThrow(
      'made by runbook 0.1.0 (aaa), but this is runbook 0.1.0 (bbb)',
    )
    expect(() => requireSamePlan(early, { ...saved, digest: now.digest })).toThrow(
      /made by runbook .*an earlier build/,
    )
    expect(() => requireSamePlan(saved, { ...saved, digest: now.digest })).not.toThrow('made by')
  })

  it('the playbook', async () => {
    const other = { ...good, digest: 'f'.repeat(64) }
    const now = buildSavedPlan(other, await planAgainstSimulatedHosts(other, simulation), 'live')
    expect(() => {
      requireSamePlan(saved, now)
    }).toThrow(/the playbook was changed since/)
  })
})
