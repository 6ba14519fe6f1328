import { beforeAll, describe, expect, it } from 'vitest'
import { ensureEngineState } from '../../../src/catalog/docker/estate.ts'
import { stopReplica, twinDtr } from '../../../src/catalog/dtr/state.ts'
import { createBareEstate, getOsState } from '../../../src/catalog/os/bareHost.ts'
import { findRecipeByName } from '../../../src/catalog/recover/index.ts'
import type { RecipeName } from '../../../src/catalog/recover/recipe.ts'
import type { Topology } from '../../../src/playbook/topology.ts'
import type { Estate } from '../../../src/twin/estate.ts'
import { simulateRun } from '../../../src/twin/play.ts'
import { type Built, built, errors } from './onTwin.ts'

/** Somebody has written newer versions into the playbook, or an upgrade broke off, and then something is lost. */
let cluster: Built
beforeAll(async () => {
  cluster = await built('dtr-ha')
})

const rebuild = (estate: Estate, ...hosts: readonly string[]): void => {
  const bare = createBareEstate(cluster.topology)
  for (const host of hosts) Object.assign(estate.hosts, { [host]: structuredClone(bare.hosts[host]) })
}
const engineOff = (estate: Estate, host: string): void => {
  const unit = getOsState(estate, host).services['docker']
  if (unit) unit.active = false
}
const oldEngines = (estate: Estate): void => {
  for (const host of cluster.topology.docker.hosts)
    getOsState(estate, host).packages['docker-ee'] = '5:18.09.9~3-0~ubuntu-bionic'
}
const registryAt = (estate: Estate, version: string, ...hosts: readonly string[]): void => {
  for (const host of hosts)
    for (const { labels } of Object.values(ensureEngineState(estate, host).containers))
      if (labels['com.docker.dtr.version'] !== undefined) labels['com.docker.dtr.version'] = version
}
const idOn = (estate: Estate, host: string): string =>
  Object.entries(twinDtr(estate)?.members ?? {}).find(([, one]) => one.host === host)?.[0] ?? ''
const destroy = (estate: Estate, host: string): void => {
  const { containers, volumes } = ensureEngineState(estate, host)
  for (const parts of [containers, volumes])
    for (const name of Object.keys(parts)) if (name.startsWith('dtr-')) Reflect.deleteProperty(parts, name)
}

async function recover(
  name: RecipeName,
  change: (estate: Estate) => void,
  more: Partial<Topology> = {},
): Promise<{ readonly refused: readonly string[]; readonly outcome?: string | undefined }> {
  const estate = structuredClone(cluster.stage.estate)
  change(estate)
  const recipe = findRecipeByName(name)
  if (!recipe) throw new Error(`no recipe ${name}`)
  const seen = await cluster.look(estate, recipe.products([]), [], { ...cluster.topology, ...more })
  const refused = errors(seen)
  if (refused.length > 0) return { refused }
  const { run } = await simulateRun(seen.plan, { ...cluster.stage, estate }, { guardProbes: true })
  return { refused, outcome: run.outcome }
}
const done = { refused: [], outcome: 'done' }

describe('a recovery while the playbook is ahead of what runs', () => {
  it.each<[RecipeName, (estate: Estate) => void]>([
    [
      'ucp-manager-loss',
      estate => {
        rebuild(estate, 'm3')
      },
    ],
    [
      'dtr-node-loss',
      estate => {
        rebuild(estate, 'd3')
      },
    ],
  ])('%s brings hosts into the UCP that runs', async (name, change) => {
    const { ucp } = cluster.topology
    const ahead = ucp && { ucp: { ...ucp, version: '3.2.7', image: 'docker/ucp:3.2.7' } }
    expect(await recover(name, change, ahead)).toEqual(done)
  })

  it.each<[RecipeName, (estate: Estate) => void]>([
    [
      'ucp-manager-loss',
      estate => {
        engineOff(estate, 'm3')
      },
    ],
    [
      'dtr-node-loss',
      estate => {
        engineOff(estate, 'd3')
      },
    ],
    [
      'dtr-replica-loss',
      estate => {
        engineOff(estate, 'd3')
      },
    ],
    [
      'ucp-quorum-loss',
      estate => {
        rebuild(estate, 'm2', 'm3')
      },
    ],
  ])('%s takes engines as they are', async (name, change) => {
    const behind = (estate: Estate): void => {
      oldEngines(estate)
      change(estate)
    }
    expect(await recover(name, behind)).toEqual(done)
  })

  it('dtr-replica-loss leaves the upgrade of the registry alone', async () => {
    const behind = (estate: Estate): void => {
      registryAt(estate, '2.7.3', 'd1', 'd2', 'd3')
      destroy(estate, 'd3')
    }
    expect(await recover('dtr-replica-loss', behind)).toEqual(done)
  })
})

describe('a recovery of a registry of two versions', () => {
  it('repairs from the survivor with a bootstrapper of its own version', async () => {
    const half = (estate: Estate): void => {
      registryAt(estate, '2.7.3', 'd2', 'd3')
      for (const host of ['d2', 'd3']) {
        stopReplica(estate, idOn(estate, host))
        Reflect.deleteProperty(ensureEngineState(estate, host).volumes, `dtr-rethink-${idOn(estate, host)}`)
      }
    }
    const accepts = [{ code: 'RB0863', reason: 'their databases are gone' }]
    expect(await recover('dtr-majority-loss', half, { accepts })).toEqual(done)
    const newer = (estate: Estate): void => {
      registryAt(estate, '2.7.9', 'd1')
      destroy(estate, 'd2')
      destroy(estate, 'd3')
    }
    expect(await recover('dtr-majority-loss', newer)).toEqual(done)
  })

  it('joins nobody before the upgrade has ended, which is for apply to do', async () => {
    const half = (estate: Estate): void => {
      registryAt(estate, '2.7.3', 'd2')
      destroy(estate, 'd3')
    }
    const { refused } = await recover('dtr-replica-loss', half)
    expect(refused).toEqual([expect.stringMatching(/^RB0894 .* d3 would join/)])
  })
})

it('founds no swarm anew that has a leader, also where its list of nodes could not be told', async () => {
  const recipe = findRecipeByName('ucp-quorum-loss')
  const seen = await cluster.look(cluster.stage.estate, recipe?.products([]) ?? [])
  const facts = new Map([...seen.facts].filter(([key]) => !key.startsWith('docker.nodes@')))
  const codes = recipe?.applies({ topology: cluster.topology, facts, lost: [] }).map(({ code }) => code)
  expect(codes).toEqual(['RB0862'])
})
