import { describe, expect, it } from 'vitest'
import { collectFindings } from '../../../../src/compile/compile.ts'
import { getSwarmQuorums } from '../../../../src/diagnosis/quorums.ts'
import { ensureEngineState, findNodeOfHost } from '../../../../src/simulated/state/docker.ts'
import { createBareSimulation } from '../../../../src/os/bareHost.ts'
import { checkHolds } from '../../../../src/plan/check.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import { computeQuorumMargins } from '../../../../src/plan/quorum.ts'
import { CANCEL_JOIN_SCRIPT } from '../../../../src/procedures/apply/swarm/join.ts'
import { swarmStateFact } from '../../../../src/products/docker/swarmFacts.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { findRecipes } from '../../../support/remedies.ts'
import { testBench } from '../../procedures/testBench.ts'
import { listDueSteps } from '../dueSteps.ts'
import { products, standing, planOn } from './onSimulator.ts'
import { platform } from './topology.ts'

const topology = platform()

async function readActual(simulation: Simulation) {
  const { setup, facts, plan } = await planOn(topology, simulation)
  const running = listDueSteps(plan, facts)
  const refused = collectFindings(topology, products, facts).filter(({ severity }) => severity === 'error')
  const recipes = findRecipes({ topology, facts, lost: [] }).map(({ name }) => name)
  return { setup, facts, plan, running, recipes, refused: refused.map(({ code, host }) => [code, host]) }
}

it('asks in vain by turns pending and in error, which is one answer', () => {
  const says = (info: object) =>
    swarmStateFact.parse(
      { code: 0, stdout: JSON.stringify({ NodeID: '', NodeAddr: '192.0.2.5', ...info }), stderr: '' },
      {},
    )
  const asks = {
    LocalNodeState: 'pending',
    Error: '',
    RemoteManagers: [{ NodeID: '', Addr: '192.0.2.1:2377' }],
  }
  const rests = {
    LocalNodeState: 'error',
    Error: 'rpc error: code = DeadlineExceeded desc = context deadline exceeded',
    RemoteManagers: null,
  }
  expect(says(asks)).toEqual(says(rests))
  expect(says(rests)).toMatchObject({ state: 'pending', nodeId: null, managers: [] })
})

it('is made to leave only where it has no certificate of a swarm', async () => {
  const one = testBench({
    docker: `case "$*" in *DockerRootDir*) echo $BENCH ;; info*) echo 'error|' ;; *) echo "$*" >>$BENCH/calls ;; esac`,
  })
  expect((await one.run(CANCEL_JOIN_SCRIPT, [])).code).toBe(0)
  await one.run('mkdir -p $1/swarm/certificates && echo x >$1/swarm/certificates/swarm-node.crt', [one.dir])
  expect((await one.run(CANCEL_JOIN_SCRIPT, [])).code).toBe(3)
  expect((await one.run('cat $1/calls', [one.dir])).stdout).toBe('swarm leave --force\n')
})

describe('a host whose engine is pending', () => {
  it.each([
    ['w1', 'worker'],
    ['m3', 'manager'],
  ])('joins on the next apply where its join never came through: %s', async (host, role) => {
    const simulation = await standing(topology)
    const own = findNodeOfHost(simulation, host)
    for (const one of Object.values(
      simulation.shared['swarms'] as unknown as Record<string, { nodes: object }>,
    ))
      Reflect.deleteProperty(one.nodes, own?.id ?? '')
    const bare = createBareSimulation(topology).hosts[host]
    if (bare) simulation.hosts[host] = bare
    const first = await readActual(simulation)
    expect(first.running).toContain(`ucp.join@${host}`)
    const built = (await simulateRun(first.plan, first.setup, {})).simulation
    // The same once more, with an engine that is there and still asks.
    const again = structuredClone(built)
    for (const one of Object.values(again.shared['swarms'] as unknown as Record<string, { nodes: object }>))
      Reflect.deleteProperty(one.nodes, findNodeOfHost(again, host)?.id ?? '')
    const engine = ensureEngineState(again, host)
    Object.assign(engine, {
      swarm: null,
      containers: {},
      volumes: {},
      asks: `${topology.hosts['m1']?.address ?? ''}:2377`,
    })
    delete engine.node
    const rebuilt = again.hosts[host]
    if (rebuilt) rebuilt.jobs = {}
    const { plan, setup, refused, running, recipes } = await readActual(again)
    expect([refused, recipes]).toEqual([[], []])
    expect(running).toEqual([`ucp.join@${host}`])
    const join = plan.steps.find(({ id }) => id === `ucp.join@${host}`)
    expect(join?.title).toContain('after cancelling its failed join')
    const done = await simulateRun(plan, setup, {})
    expect(done.run.outcome).toBe('done')
    expect(findNodeOfHost(done.simulation, host)?.node.role).toBe(role)
  })

  it.each(['locked', 'error', 'pending'] as const)(
    'is given no step that its state forbids: %s',
    async state => {
      for (const host of ['m2', 'w1']) {
        const simulation = await standing(topology)
        ensureEngineState(simulation, host).halted = { state, said: state }
        simulation.clockMs += 60_000
        const { plan, facts, running } = await readActual(simulation)
        const begins = plan.steps.filter(
          ({ id, needs }) => running.includes(id) && !needs.some(need => running.includes(need)),
        )
        const refused = begins.flatMap(({ requires }) =>
          requires.filter(check => facts.has(factKey(check)) && !checkHolds(check, facts)),
        )
        expect(refused).toEqual([])
      }
    },
  )

  it('is a member on its way back where the managers list it, and nothing is planned for it', async () => {
    const simulation = await standing(topology)
    ensureEngineState(simulation, 'm2').halted = { state: 'pending', said: '' }
    simulation.clockMs += 60_000
    const { facts, refused, running, recipes } = await readActual(simulation)
    expect(refused).toEqual([['RB0812', 'm2']])
    expect(running).toEqual([])
    expect(recipes).toEqual([])
    expect(computeQuorumMargins(getSwarmQuorums(topology, facts), facts)['swarm raft']).toEqual({
      up: 2,
      members: 3,
      spare: 0,
    })
  })
})
