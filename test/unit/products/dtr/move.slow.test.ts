import { beforeAll, describe, expect, it } from 'vitest'
import { compilePlan } from '../../../../src/compile/compile.ts'
import { ensureEngineState } from '../../../../src/simulated/state/docker.ts'
import { getBlobStoreId, getSimulatedDtr, type SimulatedDtr } from '../../../../src/simulated/state/dtr.ts'
import { exit } from '../../../../src/os/exit.ts'
import type { StorageSpec, Topology } from '../../../../src/playbook/topology.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { rehearse } from '../../../../src/simulator/rehearse.ts'
import type { Simulator, Simulation } from '../../../../src/simulator/simulation.ts'
import { createFaultSampler } from '../../../../src/workflow/plans/rehearsal.ts'
import { built, observe, playbook, createSetup } from '../../../simulation/matrix/pairs.ts'
import { withoutWaitingChanges } from '../../../../src/diagnosis/runningValues.ts'

const keys = { accessKey: { secret: 'env:KEY' }, secretKey: { secret: 'env:SECRET' } }
const bucket: StorageSpec = {
  ...{ kind: 's3', bucket: 'images', region: 'us-east-1', rootDirectory: '/dtr/', ...keys },
  ...{ secure: true, skipVerify: false, v4auth: true },
}
const otherExport: StorageSpec = { kind: 'nfs', url: 'nfs://198.51.100.41/export/new' }
const usual = playbook(['d1', 'd2', 'd3'])
const moveTo = (storage: StorageSpec): Topology =>
  ({ ...usual, storage, dtr: { ...usual.dtr, moveImages: true } }) as Topology

let three: Simulation
beforeAll(async () => {
  three = await built('three')
})

const getDtr = (simulation: Simulation) => getSimulatedDtr(simulation) as SimulatedDtr
const getStore = (simulation: Simulation): string =>
  getBlobStoreId(simulation, getDtr(simulation), Object.keys(getDtr(simulation).members)[0] ?? '')
const listWholeTags = (simulation: Simulation): readonly string[] =>
  Object.entries(getDtr(simulation).tags).flatMap(([tag, { stores }]) =>
    stores.includes(getStore(simulation)) ? [tag] : [],
  )

function copySimulation(simulation: Simulation): Simulation {
  const copy = structuredClone(simulation)
  for (const host of Object.values(copy.hosts)) host.jobs = {}
  return copy
}

async function listRefusals(topology: Topology, simulation: Simulation) {
  const { findings } = await observe(topology, copySimulation(simulation))
  return findings.filter(({ severity }) => severity === 'error').map(one => `${one.code} ${one.help}`)
}

/** Plans the move. Before every command, a client pushes if DTR takes pushes. Its newest tag comes first in DTR's list. */
async function planWhilePushing(
  topology: Topology,
  from: Simulation,
  breakCommand: Simulator = () => undefined,
) {
  expect(await listRefusals(topology, from)).toEqual([])
  const { plan } = await observe(topology, copySimulation(from))
  const quiet = createSetup(copySimulation(from))
  const pushed = Object.keys(getDtr(from).tags)
  const push: Simulator = (_line, _host, simulation) => {
    const dtr = getDtr(simulation)
    if (dtr.readOnly) return undefined
    const tag = `${dtr.repositories[0]}:n${pushed.length}`
    dtr.tags = { [tag]: { digest: 'sha256:9', stores: [getStore(simulation)] }, ...dtr.tags }
    pushed.push(tag)
    return undefined
  }
  return { plan, pushed, quiet, setup: { ...quiet, simulators: [push, breakCommand, ...quiet.simulators] } }
}

async function move(topology: Topology, from: Simulation): Promise<Simulation> {
  const { plan, setup, pushed } = await planWhilePushing(topology, from)
  const { simulation, run, leaks } = await simulateRun(plan, setup, {})
  expect([run.outcome, leaks, getDtr(simulation).readOnly]).toEqual(['done', [], false])
  expect(getDtr(simulation).storage.kind).toBe(topology.storage.kind)
  expect(listWholeTags(simulation).toSorted()).toEqual(pushed.toSorted())
  return simulation
}

describe("a move of DTR's images", () => {
  it('is named by the refusal, which stays for a playbook that does not ask for it', async () => {
    expect(await listRefusals(withoutWaitingChanges(moveTo(bucket), new Map()), three)).toEqual([
      expect.stringMatching(/^RB0858 to move the images, write `moveImages: true` under `dtr`/),
    ])
  })

  it('takes every push to a bucket, and from there to an export', async () => {
    const onBucket = await move(moveTo(bucket), three)
    expect(await listRefusals(moveTo({ ...bucket, bucket: 'other' }), onBucket)).toEqual([
      expect.stringMatching(/^RB0858 .*both storages are buckets/),
    ])
    await move(moveTo(otherExport), onBucket)
  })

  it('has the same plan if a busy DTR does not say whether its images are whole', async () => {
    const { plan, facts } = await observe(moveTo(bucket), copySimulation(three))
    const others = new Map([...facts].filter(([key]) => !key.includes('dtr.images')))
    expect(others.size).toBe(facts.size - 1)
    expect(compilePlan(moveTo(bucket), 'matrix', products, others).steps).toEqual(plan.steps)
  })

  it('leaves the disk of the one replica before others join', async () => {
    const one = copySimulation(await built('one'))
    getDtr(one).storage = { kind: 'local' }
    for (const tag of Object.values(getDtr(one).tags)) tag.stores = [getStore(one)]
    expect(Object.keys(getDtr(await move(moveTo(otherExport), one)).members)).toHaveLength(3)
  })

  it('is refused while several replicas have images on their own disks', async () => {
    const local = copySimulation(three)
    getDtr(local).storage = { kind: 'local' }
    expect((await listRefusals(moveTo(otherExport), local)).join()).toContain('images on its own disk')
  })

  it.each([
    ['2.6.3', otherExport, '2.6.4'],
    ['2.6.5', bucket, '2.6.6'],
  ])('is refused in DTR %s, whose switch would erase the tags', async (version, storage, first) => {
    const old = copySimulation(three)
    for (const host of ['d1', 'd2', 'd3'])
      for (const { labels } of Object.values(ensureEngineState(old, host).containers))
        if (labels['com.docker.dtr.version']) labels['com.docker.dtr.version'] = version
    expect(await listRefusals(moveTo(storage), old)).toContainEqual(
      expect.stringMatching(`^RB0858 .*erases every tag.*upgrade to ${first}`),
    )
    const copiedByHand = { ...usual, storage, accepts: [{ code: 'RB0858', reason: 'copied' }] }
    expect(await listRefusals(copiedByHand, old)).toContain(`RB0887 upgrade to ${first} or later first`)
  })

  it.each([
    ['the last copy fails', 'runbook-dtr-copy', exit(1, '', 'curl: (7) Failed to connect\n')],
    ['the last copy leaves files out', 'runbook-dtr-copy', exit(0)],
    ['a replica goes on taking pushes', 'runbook-dtr-refusing', exit(1)],
  ])('takes pushes into the old storage again if %s, and loses none on resume', async (_, script, result) => {
    let failuresLeft = Infinity
    const { plan, setup, pushed } = await planWhilePushing(moveTo(bucket), three, ({ argv }, host) =>
      argv[3] === script && (argv.at(-1) === 'all' || host === 'd3') && failuresLeft-- > 0
        ? result
        : undefined,
    )
    const before = pushed.length
    const failed = await simulateRun(plan, setup, {})
    const { readOnly, storage } = getDtr(failed.simulation)
    expect([failed.run.outcome, readOnly, storage.kind]).toEqual(['failed', false, 'nfs'])
    pushed.length = before
    failuresLeft = script === 'runbook-dtr-copy' ? 2 : 1
    const { run, events, simulation } = await simulateRun(plan, setup, {}, { kind: 'exit-1', at: Infinity })
    expect([run.outcome, events.some(({ kind }) => kind === 'steps-reopened')]).toEqual(['done', true])
    expect(listWholeTags(simulation).toSorted()).toEqual(pushed.toSorted())
  })

  it.each([bucket, otherExport])('to $kind survives kills and lost answers', async storage => {
    const { plan, quiet } = await planWhilePushing(moveTo(storage), three)
    const sampler = createFaultSampler(Number(process.env['RUNS'] ?? 8), 1)
    const { cases, stuck, diverged } = await rehearse(plan, quiet, sampler)
    expect(cases).toBeGreaterThan(5)
    expect([stuck, diverged]).toEqual([[], []])
  })
})
