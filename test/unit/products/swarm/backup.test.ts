import { expect, it } from 'vitest'
import { findNodeOfHost, findSwarmOfHost } from '../../../../src/simulated/state/docker.ts'
import { checkSwarmRestore } from '../../../../src/procedures/restore/findings.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import { simulateRun, type SimulationSetup } from '../../../../src/simulator/simulateRun.ts'
import { checkPlaybook } from '../../../../src/workflow/observe/load.ts'
import { example } from '../../../simulation/sweep/examples.ts'
import { backedUp, creating, planned, restoring, SET, wiped } from '../../procedures/backup/onSimulator.ts'
import { plainSwarm } from './topology.ts'

it('keeps a swarm without UCP in a backup set of two parts, and brings it back on bare hosts', async () => {
  const { topology: whole } = await checkPlaybook('playbooks/swarm-ha.yml')
  if (!whole) throw new Error('swarm-ha is no good playbook')
  const topology = backedUp(whole)
  const { plan, setup } = await example('swarm-ha')
  const built = await simulateRun(plan, setup, {})
  const standing: SimulationSetup = { ...setup, simulation: built.simulation }
  const create = await planned(topology, standing, creating('swarm-ha'))
  expect(create.findings.filter(({ severity }) => severity === 'error')).toEqual([])
  expect(create.plan.steps.map(({ id }) => id)).toEqual([
    'backup.papers@m1',
    // Never the leader.
    'backup.swarm@m3',
    'backup.verify@m1',
  ])
  const made = await simulateRun(create.plan, standing, {})
  expect(made.run.outcome).toBe('done')

  const gone: SimulationSetup = { ...setup, simulation: wiped(topology, made.simulation) }
  const restore = await planned(topology, gone, restoring(made.simulation))
  expect(restore.findings.filter(({ severity }) => severity === 'error')).toEqual([])
  expect(
    restore.plan.steps.map(({ id }) => id).filter(id => /^(restore|swarm\.(init|join))/.test(id)),
  ).toEqual(['restore.swarm@m3', 'swarm.join@m1', 'swarm.join@m2', 'swarm.join@w1', 'swarm.join@w2'])
  const back = await simulateRun(restore.plan, gone, {})
  expect(back.events.filter(({ kind }) => kind === 'step-failed')).toEqual([])
  expect(findSwarmOfHost(back.simulation, 'm1')?.id).toBe(findSwarmOfHost(made.simulation, 'm1')?.id)
  const apply = await planned(topology, { ...setup, simulation: back.simulation }, products)
  expect(forecastPlan(apply.plan, apply.facts).filter(({ will }) => will !== 'hold')).toEqual([])

  // A restore that failed after the election has left a marker. It is finished, and the swarm keeps its managers.
  const steps = restore.plan.steps.filter(({ kind }) => kind === 'restore.swarm')
  const onlySwarm = { ...restore.plan, steps: steps.map(step => ({ ...step, needs: [] })) }
  for (const marker of ['.restoring', '.finishing']) {
    const simulation = structuredClone(back.simulation)
    // Every simulated run has the same id, and would take the first run's jobs for its own.
    for (const host of Object.values(simulation.hosts)) host.jobs = {}
    Object.assign(simulation.hosts['m3']?.files ?? {}, {
      [`/var/lib/runbook/backup/restore-${SET}/${marker}`]: { content: '', mode: '0600' },
    })
    const again = await simulateRun(onlySwarm, { ...setup, simulation }, {})
    expect(again.events).toContainEqual(expect.objectContaining({ kind: 'step-started' }))
    expect(again.run.outcome).toBe('done')
    const nodes = Object.values(findSwarmOfHost(again.simulation, 'm3')?.swarm.nodes ?? {})
    expect(nodes.filter(({ role }) => role === 'manager')).toHaveLength(3)
  }
})

it.each(['reconnects', 'is lost'])('a backup on the only manager is done once a worker %s', async fate => {
  const { topology: whole } = await checkPlaybook('playbooks/swarm-ha.yml')
  if (!whole?.swarm) throw new Error('swarm-ha is no good playbook')
  const topology = backedUp({ ...whole, swarm: { ...whole.swarm, managers: ['m1'] } })
  const { setup } = await example('swarm-ha')
  const { simulation } = await simulateRun((await planned(topology, setup, products)).plan, setup, {})
  const { plan } = await planned(topology, { ...setup, simulation }, creating('swarm-ha'))
  const readyMs = simulation.clockMs + 90_000
  Object.assign(findNodeOfHost(simulation, 'w1')?.node ?? {}, { readyMs })
  Object.assign(simulation.hosts['w1']?.state ?? {}, { cutOff: fate === 'is lost' })
  const made = await simulateRun(plan, { ...setup, simulation }, {})
  expect(made.run.outcome).toBe('done')
  expect(made.simulation.clockMs >= readyMs).toBe(fate === 'reconnects')
})

it('restores no backup set of a swarm with UCP into one without', () => {
  const backupSet = {
    format: 'runbook.backup/1',
    set: SET,
    cluster: 'platform',
    parts: ['papers', 'swarm', 'ucp'],
    versions: { engine: '', ucp: '3.2.6', dtr: '' },
    swarm: { host: 'm1', address: '10.0.0.11', clusterId: '' },
    ucp: { encrypted: false },
  } as const
  expect(checkSwarmRestore(plainSwarm(), backupSet, new Map()).map(({ message }) => message)).toEqual([
    `backup ${SET} is of a swarm with UCP, and the playbook declares one without it`,
  ])
})
