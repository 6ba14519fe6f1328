import { describe, expect, it } from 'vitest'
import { ensureEngineState } from '../../../../src/simulated/state/docker.ts'
import { simulateReplicaCrash } from '../../../../src/simulated/state/dtr.ts'
import { createBareSimulation, getOsState } from '../../../../src/os/bareHost.ts'
import { findRecipeByName } from '../../../../src/procedures/recover/recipes.ts'
import type { RecipeName } from '../../../../src/diagnosis/recipeName.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { setEngineInactive, wipeReplica, findReplicaId } from '../../products/rawDamage.ts'
import { built, errors } from './onSimulator.ts'

/** Somebody has written newer versions into the playbook, or an upgrade broke off, and then something is lost. */
const cluster = await built('dtr-ha')

const rebuild = (simulation: Simulation, ...hosts: readonly string[]): void => {
  const bare = createBareSimulation(cluster.topology)
  for (const host of hosts) Object.assign(simulation.hosts, { [host]: structuredClone(bare.hosts[host]) })
}
const oldEngines = (simulation: Simulation): void => {
  for (const host of cluster.topology.docker.hosts)
    getOsState(simulation, host).packages['docker-ee'] = '5:18.09.9~3-0~ubuntu-bionic'
}
const registryAt = (simulation: Simulation, version: string, ...hosts: readonly string[]): void => {
  for (const host of hosts)
    for (const { labels } of Object.values(ensureEngineState(simulation, host).containers))
      if (labels['com.docker.dtr.version'] !== undefined) labels['com.docker.dtr.version'] = version
}

async function recover(
  name: RecipeName,
  change: (simulation: Simulation) => void,
  more: Partial<Topology> = {},
): Promise<{ readonly refused: readonly string[]; readonly outcome?: string | undefined }> {
  const simulation = structuredClone(cluster.setup.simulation)
  change(simulation)
  const recipe = findRecipeByName(name)
  if (!recipe) throw new Error(`no recipe ${name}`)
  const observation = await cluster.observe(simulation, recipe.products([]), [], {
    ...cluster.topology,
    ...more,
  })
  const refused = errors(observation)
  if (refused.length > 0) return { refused }
  const { run } = await simulateRun(observation.plan, { ...cluster.setup, simulation }, { guardProbes: true })
  return { refused, outcome: run.outcome }
}
const done = { refused: [], outcome: 'done' }

describe('a recovery while the playbook is ahead of what runs', () => {
  it.each<[RecipeName, (simulation: Simulation) => void]>([
    [
      'ucp-manager-loss',
      simulation => {
        rebuild(simulation, 'm3')
      },
    ],
    [
      'dtr-node-loss',
      simulation => {
        rebuild(simulation, 'd3')
      },
    ],
  ])('%s brings hosts into the UCP that runs', async (name, change) => {
    const { ucp } = cluster.topology
    const ahead = ucp && { ucp: { ...ucp, version: '3.2.7', image: 'docker/ucp:3.2.7' } }
    expect(await recover(name, change, ahead)).toEqual(done)
  })

  it.each<[RecipeName, (simulation: Simulation) => void]>([
    [
      'ucp-manager-loss',
      simulation => {
        setEngineInactive(simulation, 'm3')
      },
    ],
    [
      'dtr-node-loss',
      simulation => {
        setEngineInactive(simulation, 'd3')
      },
    ],
    [
      'dtr-replica-loss',
      simulation => {
        setEngineInactive(simulation, 'd3')
      },
    ],
    [
      'ucp-quorum-loss',
      simulation => {
        rebuild(simulation, 'm2', 'm3')
      },
    ],
  ])('%s takes engines as they are', async (name, change) => {
    const behind = (simulation: Simulation): void => {
      oldEngines(simulation)
      change(simulation)
    }
    expect(await recover(name, behind)).toEqual(done)
  })

  it('dtr-replica-loss leaves the upgrade of the registry alone', async () => {
    const behind = (simulation: Simulation): void => {
      registryAt(simulation, '2.7.3', 'd1', 'd2', 'd3')
      wipeReplica(simulation, 'd3')
    }
    expect(await recover('dtr-replica-loss', behind)).toEqual(done)
  })
})

describe('a recovery of a registry of two versions', () => {
  it('repairs from the survivor with a bootstrapper of its own version', async () => {
    const half = (simulation: Simulation): void => {
      registryAt(simulation, '2.7.3', 'd2', 'd3')
      for (const host of ['d2', 'd3']) {
        simulateReplicaCrash(simulation, findReplicaId(simulation, host))
        Reflect.deleteProperty(
          ensureEngineState(simulation, host).volumes,
          `dtr-rethink-${findReplicaId(simulation, host)}`,
        )
      }
    }
    const accepts = [{ code: 'RB0863', reason: 'their databases are gone' }]
    expect(await recover('dtr-majority-loss', half, { accepts })).toEqual(done)
    const newer = (simulation: Simulation): void => {
      registryAt(simulation, '2.7.9', 'd1')
      wipeReplica(simulation, 'd2')
      wipeReplica(simulation, 'd3')
    }
    expect(await recover('dtr-majority-loss', newer)).toEqual(done)
  })

  it('joins nobody before the upgrade has ended, which is for apply to do', async () => {
    const half = (simulation: Simulation): void => {
      registryAt(simulation, '2.7.3', 'd2')
      wipeReplica(simulation, 'd3')
    }
    const { refused } = await recover('dtr-replica-loss', half)
    expect(refused).toEqual([expect.stringMatching(/^RB0894 .* d3 would join/)])
  })
})

it('founds no swarm anew that has a leader, also where its list of nodes could not be told', async () => {
  const recipe = findRecipeByName('ucp-quorum-loss')
  const observation = await cluster.observe(cluster.setup.simulation, recipe?.products([]) ?? [])
  const facts = new Map([...observation.facts].filter(([key]) => !key.startsWith('docker.nodes@')))
  const codes = recipe?.applies({ topology: cluster.topology, facts, lost: [] }).map(({ code }) => code)
  expect(codes).toEqual(['RB0862'])
})
