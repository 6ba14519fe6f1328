import { beforeAll, describe, expect, it } from 'vitest'
import { collectFindings } from '../../../../src/compile/compile.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { listUpServers } from '../../../../src/simulated/balancer/simulator.ts'
import { setSimulatedBalancer, getSimulatedBalancer } from '../../../../src/simulated/state/balancer.ts'
import { createBareSimulation, getOsState } from '../../../../src/os/bareHost.ts'
import { occupyPort } from '../../../../src/os/listener.ts'
import { registryPaths, REGISTRY_UNIT } from '../../../../src/products/registry/paths.ts'
import {
  FILLER,
  getFilesLoadedByRegistry,
  resolveFolderStore,
} from '../../../../src/simulated/state/registry.ts'
import {
  getMutableSimulatedHostState,
  readSimulatedHostState,
} from '../../../../src/steps/kinds/simulatedState.ts'
import { setSimulatedStore, getSimulatedStore } from '../../../../src/simulated/state/storage.ts'
import type { Step } from '../../../../src/plan/step.ts'
import { planWithoutHosts } from '../../../../src/plan/without.ts'
import type { RegistrySpec, Topology } from '../../../../src/playbook/topology.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { findRecipes, sayRemedies } from '../../../support/remedies.ts'
import { example, observe, planOf, createSetup } from '../dtr/onSimulator.ts'
import { apply, statusOf } from './applied.ts'

const topology = example('registry-ha')
const registry = topology.registry as RegistrySpec
const changed = (change: Partial<RegistrySpec>): Topology => ({
  ...topology,
  registry: { ...registry, ...change },
})
const { certificates: _certificates, ...withoutTls } = registry
const newSecret = changed({ secret: { secret: 'env:NEW' } })
const members = ['registry.member@r1', 'registry.member@r2', 'registry.member@r3']

let whole: Simulation
beforeAll(async () => {
  whole = (await apply(topology, createBareSimulation(topology))).simulation
})

/** The members to which lb1 sends clients, once its checks have run. */
function inService(simulation: Simulation): readonly string[] {
  const later = { ...simulation, clockMs: simulation.clockMs + 5_000 }
  return listUpServers(later, 'lb1', 'registry') ?? []
}

/** Applies a playbook, with the steps that `edit` makes of the planned ones. */
async function applyEdited(
  wanted: Topology,
  before: Simulation,
  edit: (steps: readonly Step[]) => readonly Step[],
) {
  const setup = createSetup(wanted, structuredClone(before))
  for (const host of Object.values(setup.simulation.hosts)) host.jobs = {}
  const plan = planOf(wanted, await observe(wanted, setup))
  return (await simulateRun({ ...plan, steps: edit(plan.steps) }, setup, {})).simulation
}

function withFullStorage(): Simulation {
  const simulation = structuredClone(whole)
  const store = resolveFolderStore(simulation, 'r1', registryPaths.shared)
  setSimulatedStore(simulation, store, {
    files: { ...getSimulatedStore(simulation, store).files, [FILLER]: '' },
  })
  return simulation
}

const until = (id: string) => (steps: readonly Step[]) =>
  steps.slice(0, steps.findIndex(step => step.id === id) + 1)

async function findingsOf(wanted: Topology, simulation: Simulation, code: string) {
  const facts = await observe(wanted, createSetup(wanted, structuredClone(simulation)))
  return collectFindings(wanted, products, facts).filter(finding => finding.code === code)
}

describe('a rolling change of the registry', () => {
  it('keeps all members in service while the port changes, and leaves the balancers nothing to do', async () => {
    const moved = changed({ port: 5001 })
    expect(inService(await applyEdited(moved, whole, until('registry.member@r1')))).toEqual([
      'r1',
      'r2',
      'r3',
    ])
    const { did, failures, simulation } = await apply(moved, whole)
    expect({ did, failures }).toEqual({ did: members, failures: [] })
    expect((await apply(moved, simulation)).did).toEqual([])
    expect(await findingsOf(moved, whole, 'RB1058')).toEqual([])
  })

  it.each([
    ['secret', newSecret, /the registry's secret changes: all clients are switched when r1 is back/],
    [
      'scheme',
      { ...topology, registry: withoutTls },
      /clients must change from https to http when r1 is back/,
    ],
  ])('never lets members with two %ss serve side by side, and says so before', async (_, wanted, message) => {
    expect((await findingsOf(wanted, whole, 'RB1058')).map(finding => finding.message).join()).toMatch(
      message,
    )
    const begun = await applyEdited(wanted, whole, until('registry.member@r1'))
    expect(inService(begun)).toEqual(['r1'])
    expect(inService((await apply(wanted, begun)).simulation)).toEqual(['r1', 'r2', 'r3'])
    // Going back begins with the drained members, not with the only one that serves.
    const back = await apply(topology, begun)
    expect(back.did.slice(0, 3)).toEqual(['registry.member@r2', 'registry.member@r3', 'registry.member@r1'])
    expect([back.failures, inService(back.simulation)]).toEqual([[], ['r1', 'r2', 'r3']])
  })

  it('does not count a member as done that has its new files and never proved itself', async () => {
    const wanted = changed({ users: { bob: { secret: 'env:BOB' } } })
    const brokenOff = await applyEdited(wanted, whole, steps =>
      until('registry.member@r1')(steps).map(step => {
        const push = step.run.findIndex(op => 'exec' in op && op.exec.argv[3] === 'runbook-registry-push')
        return push < 0 ? step : { ...step, run: step.run.slice(0, push) }
      }),
    )
    expect(inService(brokenOff)).toEqual(['r2', 'r3'])
    expect((await apply(wanted, brokenOff)).did).toEqual(members)
  })

  it('takes no member out while the storage is full, however often it is tried', async () => {
    let simulation = withFullStorage()
    for (let tries = 0; tries < 3; tries += 1) {
      const result = await apply(changed({ port: 5001 }), simulation)
      expect(result.failures).toEqual([['registry.member@r1', 'exit']])
      simulation = result.simulation
    }
    expect(inService(simulation)).toEqual(['r1', 'r2', 'r3'])
  })

  it('repairs a stopped member before it stops a working one', async () => {
    const simulation = structuredClone(whole)
    getOsState(simulation, 'r3').services[REGISTRY_UNIT] = { active: false, enabled: true }
    const { did, failures } = await apply(changed({ port: 5001 }), simulation)
    expect([did[0], failures]).toEqual(['registry.member@r3', []])
  })

  it('stops no member when the other member that was to serve has died since the plan', async () => {
    const wanted = changed({ port: 5001 })
    const setup = createSetup(wanted, structuredClone(whole))
    for (const host of Object.values(setup.simulation.hosts)) host.jobs = {}
    const plan = planOf(wanted, await observe(wanted, setup))
    for (const host of ['r2', 'r3'])
      getOsState(setup.simulation, host).services[REGISTRY_UNIT] = { active: false, enabled: true }
    const { run, simulation } = await simulateRun(plan, setup, {})
    expect(run.steps.get('registry.member@r1')?.failure?.why).toBe('diverged')
    expect(getFilesLoadedByRegistry(simulation, 'r1')).toEqual(getFilesLoadedByRegistry(whole, 'r1'))
  })

  it('sends no clients to a member that was switched off during a change', async () => {
    const setup = createSetup(newSecret, structuredClone(whole))
    const { r3 } = setup.simulation.hosts
    for (const host of Object.values(setup.simulation.hosts)) host.jobs = {}
    if (r3) r3.up = false
    const facts = await observe(newSecret, setup)
    const { simulation } = await simulateRun(
      planWithoutHosts(planOf(newSecret, facts), ['r3'], facts).plan,
      setup,
      {},
    )
    if (simulation.hosts['r3']) simulation.hosts['r3'].up = true
    expect(inService(simulation)).toEqual(['r1', 'r2'])
    expect(inService((await apply(newSecret, simulation)).simulation)).toEqual(['r1', 'r2', 'r3'])
  })

  it('mounts the export anew for other options, one member at a time', async () => {
    const options = 'nfsvers=4.2,hard'
    const wanted = { ...topology, storage: { ...topology.storage, options } }
    const { did, failures, simulation } = await apply(wanted, whole)
    expect({ did: did.filter(id => id.startsWith('registry.')), failures }).toEqual({
      did: members,
      failures: [],
    })
    expect(readSimulatedHostState(simulation, 'r3').mounts[registryPaths.shared]?.options).toBe(options)
  })

  it('says that a new mount can interrupt clients', async () => {
    const wanted = { ...topology, storage: { ...topology.storage, options: 'nfsvers=4.2,hard' } }
    const { steps } = planOf(wanted, await observe(wanted, createSetup(wanted, structuredClone(whole))))
    expect(steps.filter(({ risk }) => risk === 'interrupts').map(({ id }) => id)).toEqual(members)
    const [warning] = await findingsOf(wanted, whole, 'RB1058')
    expect(warning?.message).toContain('unmounted and mounted again on r1, r2, r3')
  })

  it('stops a former member with --prune, and refuses to leave one running that it cannot reach', async () => {
    const fewer = changed({ hosts: ['r1', 'r2'] })
    const { r3: _, ...hosts } = fewer.hosts
    expect(await findingsOf({ ...fewer, hosts }, whole, 'RB1054')).toMatchObject([{ severity: 'error' }])
    const { simulation, failures } = await apply({ ...fewer, prune: true }, whole)
    expect([failures, getFilesLoadedByRegistry(simulation, 'r3'), inService(simulation)]).toEqual([
      [],
      undefined,
      ['r1', 'r2'],
    ])
    expect(await findingsOf(fewer, simulation, 'RB1054')).toEqual([])
    // Added again, it is a new member, and no lost one.
    expect(
      findRecipes({
        topology,
        facts: await observe(topology, createSetup(topology, simulation)),
        lost: [],
      }),
    ).toEqual([])
  })
})

describe('hosts that had a life before', () => {
  it('refuses a port that another program has', async () => {
    const simulation = createBareSimulation(topology)
    occupyPort(simulation, 'r2', 5000, { program: 'docker-proxy', unit: 'docker' })
    expect(await findingsOf(topology, simulation, 'RB1055')).toMatchObject([
      { severity: 'error', message: 'port 5000 on r2 is taken by docker-proxy (docker.service)' },
    ])
  })

  it("warns where the registry's uid is a person's", async () => {
    const simulation = createBareSimulation(topology)
    getMutableSimulatedHostState(simulation, 'r1').users['ann'] = {
      uid: 5000,
      group: 'ann',
      groups: [],
      shell: '/bin/bash',
      home: '/home/ann',
    }
    expect(await findingsOf(topology, simulation, 'RB1056')).toMatchObject([
      { host: 'r1', severity: 'error' },
    ])
    expect(await findingsOf(topology, whole, 'RB1056')).toEqual([])
  })

  it.each([
    { kind: 'path', path: '/mnt/empty' },
    { kind: 'nfs', url: 'nfs://198.51.100.41/export/empty' },
  ] as const)('refuses to serve from an empty $kind in place of the images', async storage => {
    expect(await findingsOf({ ...topology, storage }, whole, 'RB1057')).toMatchObject([{ severity: 'error' }])
  })
})

describe('the status of the registry', () => {
  it('is not healthy while the storage is full, and says what to do', async () => {
    const { rows, health, facts } = await statusOf(topology, withFullStorage())
    expect(rows.at(-1)?.detail).toContain('pull works; push fails: the storage is full (HTTP 500)')
    expect(health.state).toBe('degraded')
    expect(sayRemedies({ topology, facts, lost: [] })).toContain('runbook collect FILE')
  })

  it('is not healthy while the balancers have no member', async () => {
    const simulation = structuredClone(whole)
    for (const host of ['lb1', 'lb2']) {
      const admin = { 'registry/r1': 'drain', 'registry/r2': 'drain', 'registry/r3': 'drain' }
      const balancer = getSimulatedBalancer(simulation, host)
      if (balancer) setSimulatedBalancer(simulation, host, { ...balancer, admin })
    }
    const { rows, health } = await statusOf(topology, simulation)
    expect(rows.at(-1)?.detail).toContain('pull fails')
    expect(health.state).toBe('degraded')
  })

  it('tries no push where it may write nothing', async () => {
    const { rows } = await statusOf({ ...topology, withoutPush: true }, withFullStorage())
    expect(rows.at(-1)?.detail).toContain('push not tested')
  })

  it('advises no recipe that would put outdated members back into the balancers', async () => {
    const begun = await applyEdited(newSecret, whole, until('registry.member@r1'))
    const facts = await observe(newSecret, createSetup(newSecret, begun))
    expect(findRecipes({ topology: newSecret, facts, lost: [] })).toEqual([])
  })

  it('names the members that run with another secret', async () => {
    const begun = await applyEdited(newSecret, whole, until('registry.member@r1'))
    const { rows } = await statusOf(newSecret, begun)
    expect(rows.filter(row => row.detail.includes('secret differs')).map(row => row.host)).toEqual([
      'r2',
      'r3',
    ])
  })
})
