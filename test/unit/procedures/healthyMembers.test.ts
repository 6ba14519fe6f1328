import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import type { Context, Product } from '../../../src/compile/product.ts'
import { lookUpAnswer } from '../../../src/plan/fact.ts'
import type { KindName } from '../../../src/plan/names.gen.ts'
import type { Plan, Step } from '../../../src/plan/step.ts'
import type { Topology } from '../../../src/playbook/topology.ts'
import {
  asItRuns,
  checkHealthyMembersStay,
  listBrokenHosts,
  spareDataNodes,
  spareHealthyMembers,
} from '../../../src/procedures/catalog/healthyMembers.ts'
import { engineQuery } from '../../../src/products/docker/engineState.ts'
import { haproxyQuery } from '../../../src/products/balancer/facts.ts'
import { swarmNodesQuery, swarmQuery } from '../../../src/products/docker/swarmFacts.ts'
import { listManagerCaQueries, loginAddressQuery } from '../../../src/products/dtr/loginAddress.ts'
import { asDtrTopology } from '../../../src/products/dtr/queries.ts'
import { ucpNodeQuery, ucpWebCertificateQuery } from '../../../src/products/ucp/facts.ts'
import { registryMemberQuery } from '../../../src/products/registry/facts.ts'
import { volumeCopiesQuery, volumeUsageQuery } from '../../../src/products/volumes/facts.ts'
import {
  type Answer,
  buildStep,
  isInNoSwarm,
  isLeading,
  isWorking,
  loadExample,
  toFacts,
} from '../../support/answers.ts'

const volumes = loadExample('volumes')
const dtrHa = loadExample('dtr-ha')
const registryHa = loadExample('registry-ha')

function check(...kinds: readonly KindName[]): readonly string[] {
  const plan = {
    steps: kinds.map(kind => buildStep(`${kind}@d1`, { title: kind })),
    quorums: [],
  } as unknown as Plan
  return checkHealthyMembersStay(plan, new Map(), {} as Topology).map(({ message }) => message)
}

it.each([
  ['dtr.upgrade', 'version'],
  ['dtr.migrate', 'storage'],
  ['dtr.reconfigure', 'port or name'],
  ['stack.remove', 'release'],
  ['ucp.drain', 'place'],
] as const)('refuses a stage with %s', (kind, property) => {
  expect(check('dtr.join', kind)).toEqual([
    `this repair would change the ${property} of a healthy member: ${kind}`,
  ])
})

it('lets a new machine get its engine, and a restored DTR its name', () => {
  expect(check('docker.upgrade', 'restore.dtr', 'dtr.reconfigure')).toEqual([])
})

it('lets a restore of the swarm change the nodes that have outlived it, but not upgrade DTR', () => {
  expect(check('restore.swarm', 'ucp.upgradeWorker', 'dtr.reconfigure')).toEqual([])
  expect(check('restore.swarm', 'dtr.upgrade')).toHaveLength(1)
})

it('lets no restore of the swarm move or remove the open registry', () => {
  expect(check('restore.swarm', 'registry.move', 'registry.remove')).toHaveLength(2)
})

it("refuses a new engine for a working node, and a restored DTR's upgrade", () => {
  const plan = { steps: [buildStep('docker.upgrade@w1')], quorums: [] } as unknown as Plan
  expect(checkHealthyMembersStay(plan, toFacts([isWorking('w1')]), volumes)).toHaveLength(1)
  expect(check('restore.dtr', 'dtr.upgrade')).toHaveLength(1)
  expect(check('dtr.remove')).toEqual([])
})

/** Wraps a product that plans these steps. Returns the ids of those that are left, and what the product was told. */
function planWrapped(
  wrap: (product: Product) => Product,
  topology: Topology,
  answers: readonly Answer[],
  steps: readonly Step[] = [],
) {
  const context = { topology, facts: toFacts(answers) } as Context
  const told: Pick<Context, 'topology' | 'facts'>[] = []
  const listen = (given: Topology, facts: Context['facts']) => told.push({ topology: given, facts }) && []
  const converge = (given: Context) => told.push(given) && steps
  const product = wrap({
    planners: { converge },
    place: () => steps,
    findings: listen,
    quorums: listen,
  } as unknown as Product)
  const planned = product.planners.converge(context).map(({ id }) => id)
  product.findings(topology, context.facts)
  product.quorums(topology, context.facts)
  return { planned, placed: product.place?.(context, []).map(({ id }) => id), told }
}

const W2_IS_EMPTY = [isLeading('m1'), isWorking('w1'), isInNoSwarm('w2')]

it.each<[string, boolean, Topology]>([
  ['docker.start@w1', true, volumes],
  ['step.run@w1', false, volumes],
  ['step.run@w2', true, volumes],
  ['stack.deploy@m1:shop', true, volumes],
  ['service.start@w1:db', true, volumes],
  ['loadBalancer.configure@m1', true, volumes],
  ['ucp.sans@m1', false, dtrHa],
  ['ucp.sans@w2', true, dtrHa],
  ['ucp.config@w2', false, dtrHa],
  ['ucp.joinManager@m2', true, dtrHa],
  ['dtr.balanceLogins@d1', true, dtrHa],
  ['loadBalancer.configure@m1', true, dtrHa],
  ['registry.member@r1', false, registryHa],
])('the repair of w2 keeps %s: %s', (id, isKept, topology) => {
  const { planned, placed } = planWrapped(spareHealthyMembers, topology, W2_IS_EMPTY, [buildStep(id)])
  expect([planned, placed]).toEqual(isKept ? [[id], [id]] : [[], []])
})

it("a healthy member's step stays if the broken one needs its value, if it cannot wait, or before hosts are asked", () => {
  const source = buildStep('step.run@w1')
  const user = buildStep('step.run@w2', { knownAfter: [source.id] })
  const inRestore = (product: Product) =>
    spareHealthyMembers(product, { canWait: () => false, keepsEngines: () => true })
  expect(planWrapped(spareHealthyMembers, volumes, W2_IS_EMPTY, [source, user]).planned).toHaveLength(2)
  expect(planWrapped(inRestore, volumes, W2_IS_EMPTY, [source]).planned).toHaveLength(1)
  expect(planWrapped(spareHealthyMembers, volumes, [], [source]).planned).toHaveLength(1)
})

it.each([
  [true, undefined],
  [false, { canWait: () => true, keepsEngines: () => false }],
])('an older engine passes for the wanted one: %s', (asWanted, limits) => {
  const query = engineQuery(volumes, 'w1')
  const { told } = planWrapped(product => spareHealthyMembers(product, limits), volumes, [
    [query, { asWanted: false }],
  ])
  expect(told.slice(0, 2).map(({ facts }) => lookUpAnswer(query, facts)?.asWanted)).toEqual([
    asWanted,
    asWanted,
  ])
})

it('a member of the registry is broken if it is gone or closed to pushes, not if it was not asked', () => {
  const member = (host: string) => registryMemberQuery(registryHa.registry ?? expect.unreachable(), host)
  const facts = toFacts([
    [member('r1'), null],
    [member('r2'), { serves: true, readOnly: true }],
  ])
  expect(new Set(listBrokenHosts(registryHa, facts))).toEqual(new Set(['r1', 'r2']))
  expect(listBrokenHosts(volumes, toFacts([isLeading('m1')]))).toEqual([])
})

it('a recovery is not told to move the images', () => {
  const moving = { ...dtrHa, dtr: { ...dtrHa.dtr, moveImages: true } } as Topology
  expect(planWrapped(asItRuns, moving, []).told.map(({ topology }) => topology.dtr)).toEqual(
    Array(3).fill(dtrHa.dtr),
  )
})

const usedOn = (host: string): Answer => [
  volumeUsageQuery(volumes, 'm1'),
  { volumes: { shop_orders: { home: { host: 'w1', since: 100 }, runsOn: [host] } }, held: [] },
]

it.each<[string, string[], Answer[]]>([
  ['is in use there', ['w2'], [isWorking('w1'), usedOn('w1')]],
  ['was left by its service', ['w2'], [isWorking('w1'), usedOn('w2')]],
  ['is known to no swarm', ['w2'], [isWorking('w1'), isInNoSwarm('m1')]],
  ['lies outside the swarm', ['w1', 'w2'], [isInNoSwarm('w1'), usedOn('w1')]],
])("if w1's volume %s, a repair may drain and upgrade %j", (_, hosts, answers) => {
  const nodes = { w1: { availability: 'drain' }, w2: { availability: 'drain' } }
  const topology = { ...volumes, swarm: { ...volumes.swarm, nodes } } as Topology
  const copy: Answer = [
    volumeCopiesQuery(volumes, 'w1'),
    [{ name: 'shop_orders', born: 100, isFilled: true }],
  ]
  const steps = ['docker.start@w1', 'docker.upgrade@w1', 'docker.upgrade@w2'].map(id => buildStep(id))
  const { planned, told } = planWrapped(spareDataNodes, topology, [copy, isWorking('w2'), ...answers], steps)
  expect(planned).toEqual(['docker.start@w1', ...hosts.map(host => `docker.upgrade@${host}`)])
  expect(Object.keys(told[0]?.topology.swarm?.nodes ?? {})).toEqual(hosts)
})

const dtr = asDtrTopology(dtrHa) ?? expect.fail()
const CUSTOM_CA = readFileSync('playbooks/files/ca.pem', 'utf8')
const balancedLogins = (authorities: string[], managers: Record<string, string>): Answer[] => [
  ...dtr.dtr.replicas.map((one): Answer => [
    loginAddressQuery(dtr, one),
    { works: true, at: 'ucp.example.com' },
  ]),
  ...listManagerCaQueries(dtr).map((query, i): Answer => [query, { pem: authorities[i] ?? CUSTOM_CA }]),
  [haproxyQuery('lb1'), { servers: { ucp_https: managers } }],
]

it.each<[string, Answer[], string[]]>([
  [
    'm3 would join with a CA that DTR does not trust',
    [...balancedLogins([], { m1: 'up', m3: 'down' }), [ucpNodeQuery('m3'), null]],
    ['loadBalancer.configure@lb2', 'ucp.joinManager@m3', 'ucp.sans@m3'],
  ],
  ['m2 has such a CA', balancedLogins([CUSTOM_CA, 'other'], { m1: 'up' }), ['loadBalancer.configure@lb2']],
  [
    "m1's certificate is to change",
    [[ucpWebCertificateQuery(dtr.ucp, 'm1'), { missing: ['ucp.example.com'] }]],
    ['dtr.balanceLogins@d1'],
  ],
  [
    'm2 is a worker',
    [
      isWorking('m2'),
      [ucpNodeQuery('m1'), { version: '3.2.6' }],
      [swarmNodesQuery('m1'), [{ id: '2', hostname: 'm2', role: 'worker' }]],
    ],
    ['ucp.joinManager@m2'],
  ],
])('if %s, the repair of m3 leaves out what would harm the others', (_, answers, leftOut) => {
  const ids = [
    'loadBalancer.configure@lb2',
    'docker.start@m3',
    'ucp.joinManager@m2',
    'ucp.joinManager@m3',
    'ucp.sans@m3',
    'dtr.balanceLogins@d1',
  ]
  const steps = ids.map(id => buildStep(id))
  const { planned } = planWrapped(
    spareHealthyMembers,
    dtrHa,
    [isLeading('m1'), isInNoSwarm('m3'), ...answers],
    steps,
  )
  expect(ids.filter(id => !planned.includes(id))).toEqual(leftOut)
})

it('does not refuse a step that has nothing to do', () => {
  const done = buildStep('docker.upgrade@w1', { goal: [{ ...swarmQuery('w1'), is: { state: 'active' } }] })
  const plan = { steps: [done], quorums: [] } as unknown as Plan
  expect(checkHealthyMembersStay(plan, toFacts([isWorking('w1')]), volumes)).toEqual([])
})
