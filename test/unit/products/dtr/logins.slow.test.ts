import { beforeAll, describe, expect, it } from 'vitest'
import { loginAddressFact } from '../../../../src/products/dtr/loginAddress.ts'
import { dtrCanReachUcp, dtrTrustsUcpCertificate } from '../../../../src/simulated/dtr/trust.ts'
import { getSimulatedDtr } from '../../../../src/simulated/state/dtr.ts'
import { stepDescriber } from '../../../../src/procedures/catalog/describeStep.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { createBareSimulation, getOsState } from '../../../../src/os/bareHost.ts'
import { balancerLoss } from '../../../../src/procedures/recover/balancerLoss.ts'
import { loginLoss } from '../../../../src/procedures/recover/loginLoss.ts'
import { majorityLoss } from '../../../../src/procedures/recover/majorityLoss.ts'
import { quorumLoss } from '../../../../src/procedures/recover/quorumLoss.ts'
import { findManagedBalancer } from '../../../../src/products/balancer/pools.ts'
import { withDtrVersion } from '../../../../src/products/dtr/upgradePath.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import type { Frontend, Topology } from '../../../../src/playbook/topology.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import type { Simulator, Simulation } from '../../../../src/simulator/simulation.ts'
import { findRecipes } from '../../../support/remedies.ts'
import { example } from '../../../simulation/sweep/examples.ts'
import { type Built, built, errors, recovered } from '../../procedures/recover/onSimulator.ts'
import { wipeReplica } from '../rawDamage.ts'

const BALANCED = 'https://ucp.example.com:8443'
const M1 = 'https://198.51.100.11'
const LAST_STEP = 'dtr.balanceLogins@d1'

let cluster: Built
beforeAll(async () => {
  cluster = await built('dtr-ha')
})

const getLoginUrl = (simulation: Simulation) => getSimulatedDtr(simulation)?.asks?.url

/** The running cluster, with its logins at `url` and without the power of `off`. */
function copyCluster(url = BALANCED, off: readonly string[] = []): Simulation {
  const simulation = structuredClone(cluster.setup.simulation)
  Object.assign(getSimulatedDtr(simulation)?.asks ?? {}, { url })
  for (const host of off) Object.assign(simulation.hosts[host] ?? {}, { up: false })
  simulation.clockMs += 300_000
  return simulation
}

function block(simulation: Simulation, obstacle: string, hosts: readonly string[]): Simulation {
  for (const host of hosts) Object.assign(simulation.hosts[host]?.state ?? {}, { ucpNameObstacle: obstacle })
  return simulation
}

function stopBalancer(simulation: Simulation): Simulation {
  Object.assign(getOsState(simulation, 'lb1').services['haproxy'] ?? {}, { active: false })
  return simulation
}

/** The playbook with another frontend for UCP, or with none. */
function withFrontend(change?: Partial<Frontend>): Topology {
  const { topology } = cluster
  const { ucp: frontend, ...balancer } = topology.loadBalancer ?? expect.fail()
  const ucp = topology.ucp ?? expect.fail()
  if (!change || !frontend) return { ...topology, loadBalancer: balancer }
  const sans = [...ucp.sans, ...(change.name === undefined ? [] : [change.name])]
  return {
    ...topology,
    ucp: { ...ucp, sans },
    loadBalancer: { ...balancer, ucp: { ...frontend, ...change } },
  }
}

async function plan(simulation: Simulation, topology = cluster.topology, lost: readonly string[] = []) {
  const observation = await cluster.observe(simulation, products, lost, topology)
  expect(errors(observation)).toEqual([])
  const forecasts = forecastPlan(observation.plan, observation.facts)
  return {
    observation,
    announced: forecasts.filter(({ will }) => will !== 'hold').map(({ step }) => step),
    warnings: observation.findings
      .filter(({ code }) => ['RB1125', 'RB1126'].includes(code))
      .map(({ severity, code, message }) => `${severity} ${code} ${message}`),
  }
}

/** Applies a playbook, and expects that each step that acts was announced, and that a second plan is empty. */
async function apply(before: Simulation, topology = cluster.topology) {
  const { observation, announced, warnings } = await plan(before, topology)
  let failedLogins = 0
  const watch: Simulator = (_line, _host, simulation) => {
    if (!dtrCanReachUcp(simulation) || !dtrTrustsUcpCertificate(simulation)) failedLogins++
    return undefined
  }
  const simulators = [watch, ...cluster.setup.simulators]
  const { run, simulation } = await simulateRun(
    observation.plan,
    { ...cluster.setup, simulators, simulation: before },
    {},
  )
  expect([...run.steps].flatMap(([id, { failure }]) => (failure ? [{ id, failure }] : []))).toEqual([])
  for (const host of Object.values(simulation.hosts)) host.jobs = {}
  const changed = [...run.steps].flatMap(([id, { how }]) => (how === 'changed' ? id : []))
  expect(announced).toEqual(expect.arrayContaining(changed))
  const second = await plan(simulation, topology)
  expect(second.announced).toEqual([])
  return { observation, simulation, changed, failedLogins, warnings, laterWarnings: second.warnings }
}

describe("DTR checks logins at UCP's balanced name", () => {
  it('in a new cluster, whose plan interrupts nobody', async () => {
    const { observation, simulation, warnings, laterWarnings } = await apply(
      createBareSimulation(cluster.topology),
    )
    expect(getLoginUrl(simulation)).toBe(BALANCED)
    expect([...warnings, ...laterWarnings]).toEqual([])
    expect(observation.plan.steps.flatMap(step => stepDescriber.interruption(step) ?? [])).toEqual([])
  })

  it.each(['m1', 'm2', 'm3'])('so that %s may fail', host => {
    const simulation = structuredClone(cluster.setup.simulation)
    Object.assign(simulation.hosts[host] ?? {}, { up: false })
    expect(dtrCanReachUcp(simulation)).toBe(true)
  })

  it('in a running cluster, whose plan says what that interrupts', async () => {
    const { observation, simulation, changed, failedLogins } = await apply(copyCluster(M1))
    expect([changed, getLoginUrl(simulation), failedLogins]).toEqual([[LAST_STEP], BALANCED, 0])
    const step = observation.plan.steps.find(({ id }) => id === LAST_STEP) ?? expect.fail()
    expect(stepDescriber.interruption(step)).toBe('requests that reach a replica while it restarts')
  })

  it.each([
    'change-url',
    'change-certificates',
    'change-ucp-authority',
    'move-ports',
    'move-storage',
    'mount-options',
    'upgrade-dtr',
    'replace-a-manager',
    'replace-a-replica',
    'another-balancer',
    'restore dtr-ha',
  ])('after %s', async name => {
    const { plan: planned, setup } = await example(name)
    const { run, simulation } = await simulateRun(planned, setup, {})
    expect([run.outcome, getLoginUrl(simulation)]).toEqual(['done', BALANCED])
  })

  it('after another change of its settings, which the plan forecasts', async () => {
    const dtr = cluster.topology.dtr ?? expect.fail()
    const replicas = dtr.replicas.map(replica =>
      replica.host === 'd2' ? { ...replica, httpsPort: 4443 } : replica,
    )
    const { simulation, changed } = await apply(copyCluster(), {
      ...cluster.topology,
      dtr: { ...dtr, replicas },
    })
    expect([changed.at(-1), getLoginUrl(simulation)]).toEqual([LAST_STEP, BALANCED])
  })

  it('after an upgrade, with the installer of the new version', async () => {
    const dtr = withDtrVersion(cluster.topology.dtr ?? expect.fail(), '2.7.7')
    const accepts = [{ code: 'RB0882', reason: 'a test' }]
    const { simulation } = await apply(copyCluster(M1), { ...cluster.topology, dtr, accepts })
    expect(getLoginUrl(simulation)).toBe(BALANCED)
  })
})

describe('no login fails when the balancer', () => {
  it.each([
    ['gets another name', { name: 'mke.example.com' }, 'https://mke.example.com:8443'],
    ['gets another port', { port: 9443 }, 'https://ucp.example.com:9443'],
    ['stops serving UCP', undefined, M1],
  ])('%s', async (_, change, url) => {
    const { simulation, failedLogins } = await apply(copyCluster(), withFrontend(change))
    expect([getLoginUrl(simulation), failedLogins]).toEqual([url, 0])
  })

  it.each(['haproxy', 'nginx'] as const)(
    '(%s) stops serving UCP while a replica is lost, which joins before the others restart',
    async kind => {
      const withKind = (topology: Topology): Topology => ({
        ...topology,
        loadBalancer: { ...(findManagedBalancer(topology) ?? expect.fail()), kind },
      })
      const { simulation: before } = await apply(copyCluster(), withKind(cluster.topology))
      wipeReplica(before, 'd2')
      const { changed, failedLogins } = await apply(before, withKind(withFrontend()))
      const restartsAndJoins = changed.filter(id => /^dtr\.(join|reconfigure)/.test(id))
      expect(restartsAndJoins).toEqual(['dtr.join@d2', 'dtr.reconfigure@d1:no-balancer'])
      expect(failedLogins).toBe(0)
    },
  )

  it('begins to serve UCP', async () => {
    const before = await apply(copyCluster(), withFrontend())
    const { simulation, failedLogins, warnings } = await apply(before.simulation)
    expect([getLoginUrl(simulation), failedLogins, warnings]).toEqual([BALANCED, 0, []])
  })

  it('leaves the playbook and runs on, which a warning says', async () => {
    const { loadBalancer: _, ...topology } = cluster.topology
    const { changed, laterWarnings } = await apply(copyCluster(), topology)
    expect(changed).toEqual([])
    expect(laterWarnings.join()).toMatch(/^warning RB1126 .* at ucp.example.com:8443/)
    expect(getLoginUrl((await apply(stopBalancer(copyCluster()), topology)).simulation)).toBe(M1)
  })
})

describe('where DTR cannot use a balanced name, a warning names the weak point', () => {
  it('without a balancer for UCP', async () => {
    const { warnings, laterWarnings } = await apply(createBareSimulation(cluster.topology), withFrontend())
    expect(warnings.join()).toMatch(/^warning RB1125 .* one manager.*no load balancer for UCP/)
    expect(laterWarnings.join()).toMatch(/^warning RB1125 .* m1 alone/)
  })

  describe.each([
    ['unresolved', 'does not resolve'],
    ['hosts-file', 'is in /etc/hosts'],
    ['unreachable', 'accepts no connection'],
    ['untrusted', 'serves a certificate that is not for this name'],
  ])('the name is %s', (obstacle, words) => {
    it.each([['d2'], ['d1, d2, d3']])('on %s of a running cluster', async hosts => {
      const { changed, warnings } = await apply(block(copyCluster(M1), obstacle, hosts.split(', ')))
      expect(changed).toEqual([])
      expect(warnings).toEqual([expect.stringContaining(`on ${hosts}, ucp.example.com:8443 ${words}`)])
    })

    it('in a new cluster', async () => {
      const bare = block(createBareSimulation(cluster.topology), obstacle, ['d1', 'd2', 'd3'])
      const { simulation, laterWarnings } = await apply(bare)
      expect(getLoginUrl(simulation)).toBe(M1)
      expect(laterWarnings.join()).toMatch(/^warning RB1125 .* m1 alone/)
    })
  })

  it('a replica that loses the name takes the logins back to a manager', async () => {
    const { simulation, warnings } = await apply(block(copyCluster(), 'unresolved', ['d3']))
    expect(getLoginUrl(simulation)).toBe(M1)
    expect(warnings.join()).toContain('on d3, ucp.example.com:8443 does not resolve')
  })

  it('the name leads to another UCP', async () => {
    const { topology } = cluster
    const facts = new Map((await plan(copyCluster(M1))).observation.facts)
    const query = { fact: 'dtr.routeca', host: 'd1', args: { address: 'ucp.example.com:8443' } }
    facts.set(factKey(query), { pem: 'another CA' })
    const product = products.find(({ name }) => name === 'dtrLogins') ?? expect.fail()
    expect(product.planners.converge({ topology, facts, after: [] })).toEqual([])
    expect(product.findings(topology, facts)[0]?.message).toContain('leads to another UCP')
  })

  it('DTR that does not say which address it uses is left as it is', () => {
    const parse = (stdout: string) =>
      loginAddressFact.parse({ code: 0, stdout, stderr: '' }, { wanted: 'ucp' })
    expect(parse('{"db_version":10}\n200\n')).toEqual({ at: null, works: true, elsewhere: false })
    expect(parse('{"ucpHost":"UCP:443"}\n200\n')).toEqual({ at: 'ucp', works: true, elsewhere: false })
    expect(parse('{"errors":[]}\n401\n')).toBeUndefined()
  })
})

describe('while the balancer is down', () => {
  it('apply starts it, and restarts no replica', async () => {
    const { simulation, changed } = await apply(stopBalancer(copyCluster()))
    expect(changed.filter(id => id.startsWith('dtr.'))).toEqual([])
    expect(getLoginUrl(simulation)).toBe(BALANCED)
  })

  it('only lb-loss is advised, and brings the logins back', async () => {
    const { topology } = cluster
    const stopped = stopBalancer(copyCluster())
    const { facts } = (await plan(stopped)).observation
    expect(findRecipes({ topology, facts, lost: [] })).toEqual([balancerLoss])
    expect(dtrCanReachUcp((await recovered(cluster, stopped, balancerLoss)).simulation)).toBe(true)
  })

  it.each([
    [loginLoss, ['lb1']],
    [quorumLoss, ['lb1', 'm2', 'm3']],
    [majorityLoss, ['d2', 'd3', 'lb1']],
  ])('a recovery points DTR at a manager: %#', async (recipe, lost) => {
    const { run, simulation, observation } = await recovered(
      cluster,
      copyCluster(BALANCED, lost),
      recipe,
      lost,
    )
    expect([errors(observation), run.outcome, getLoginUrl(simulation)]).toEqual([[], 'done', M1])
  })
})

it("a recovery asks for all of UCP's settings in its first round, since each round costs a login", async () => {
  const lost = ['m2', 'm3']
  const { refs, firstRound } = await cluster.observe(copyCluster(M1, lost), quorumLoss.products(lost), lost)
  const logins = refs.filter(({ fact }) => ['ucp.config', 'dtr.registration'].includes(fact))
  expect(logins.map(ref => firstRound?.completed.has(factKey(ref)))).toEqual([true, true])
})

describe('a recovery leaves DTR at the balanced name', () => {
  it.each([
    [loginLoss, M1, ['m1']],
    [quorumLoss, M1, ['m1', 'm2']],
    [quorumLoss, BALANCED, ['m1', 'm2']],
    [majorityLoss, M1, ['d2', 'd3', 'm1']],
    [majorityLoss, BALANCED, ['d2', 'd3']],
  ])('%#', async (recipe, url, lost) => {
    const { run, simulation, observation } = await recovered(cluster, copyCluster(url, lost), recipe, lost)
    expect([errors(observation), run.outcome, getLoginUrl(simulation)]).toEqual([[], 'done', BALANCED])
    expect(dtrCanReachUcp(simulation)).toBe(true)
  })
})
