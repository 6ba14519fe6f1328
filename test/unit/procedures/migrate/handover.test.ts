import { beforeAll, expect, it } from 'vitest'
import { factKey, factQuery } from '../../../../src/plan/fact.ts'
import { checkActiveBackend } from '../../../../src/procedures/migrate/activeBackend.ts'
import { CUTOVER_MARKER_PATH, cutoverMarkerQuery } from '../../../../src/procedures/migrate/facts.ts'
import {
  buildHandoverSteps,
  checkCutoverMarkers,
  type Handover,
} from '../../../../src/procedures/migrate/handover.ts'
import { haproxyFact } from '../../../../src/products/balancer/haproxy.ts'
import { asDtrTopology, type DtrTopology } from '../../../../src/products/dtr/queries.ts'
import { queryImagesUsedBySwarmServices } from '../../../../src/products/dtr/serviceImages.ts'
import { productsForHandover } from '../../../../src/procedures/catalog/forMigration.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { planRollback } from '../../../../src/run/undo.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { simulateRun, type SimulationSetup } from '../../../../src/simulator/simulateRun.ts'
import { rehearse } from '../../../../src/simulator/rehearse.ts'
import { checkPlaybook } from '../../../../src/workflow/observe/load.ts'
import { createFaultSampler } from '../../../../src/workflow/plans/rehearsal.ts'
import { example, planned } from '../../../simulation/sweep/examples.ts'

const servers = { registry: 'harbor.example.com:443' }
const target = { url: 'https://harbor.example.com', members: [] }
const cutover: Handover = { way: 'cutover', target, selection: { except: [] }, quietSeconds: 60 }
let managed: Topology
let unmanaged: Topology
let installed: SimulationSetup

beforeAll(async () => {
  const { plan, setup } = await example('dtr-ha')
  installed = { ...setup, simulation: (await simulateRun(plan, setup, {})).simulation }
  managed = (await checkPlaybook(new URL('../../../../playbooks/dtr-ha.yml', import.meta.url).pathname))
    .topology as Topology
  const { loadBalancer: _, ...rest } = managed
  unmanaged = rest
})

function planHandover(
  topology: Topology,
  simulation: Simulation,
  way: Handover['way'],
  more: Partial<Handover> = {},
) {
  const products = productsForHandover({ ...cutover, way, ...more })
  const fresh = structuredClone(simulation)
  for (const host of Object.values(fresh.hosts)) host.jobs = {}
  return planned(way, topology, '0'.repeat(64), { ...installed, simulation: fresh }, products)
}

async function runHandover(...args: Parameters<typeof planHandover>) {
  const { plan, setup } = await planHandover(...args)
  return {
    plan,
    kinds: [...new Set(plan.steps.map(({ kind }) => kind))],
    ...(await simulateRun(plan, setup, {})),
  }
}

const isReadOnly = (simulation: Simulation): boolean =>
  (simulation.shared['dtr'] as { readonly readOnly?: boolean }).readOnly === true

it('leaves DTR read-only under a new name, copies nothing over newer images, and goes back', async () => {
  const there = await runHandover(managed, installed.simulation, 'cutover')
  expect(there.kinds).toEqual(['registry.copy', 'dtr.close', 'migrate.note'])
  expect([there.run.outcome, isReadOnly(there.simulation)]).toEqual(['done', true])
  await expect(planHandover(managed, there.simulation, 'copy')).rejects.toThrow('RB1250')
  await expect(
    planHandover(managed, there.simulation, 'back', { selection: { except: [], map: ['*=a/*'] } }),
  ).rejects.toThrow('RB1250')
  expect((await runHandover(managed, there.simulation, 'cutover')).kinds).not.toContain('registry.copy')

  const back = await runHandover(managed, there.simulation, 'back')
  expect([back.run.outcome, isReadOnly(back.simulation)]).toEqual(['done', false])
  expect(back.plan.steps.flatMap(({ run }) => run.filter(op => 'copy' in op))).toMatchObject([
    { reverse: true, keepNewer: true },
    { reverse: true, keepNewer: true, quietSeconds: 60 },
  ])
  expect(back.simulation.hosts['d1']?.files[CUTOVER_MARKER_PATH]).toBeUndefined()
  await planHandover(managed, back.simulation, 'copy')
})

it('says what to change where no balancer is managed, and is done only when the engines arrive', async () => {
  const waiting = await runHandover(unmanaged, installed.simulation, 'cutover', { servers })
  expect(waiting.plan.steps.at(-1)?.title).toBe(
    'Wait for you to point dtr.example.com at harbor.example.com:443, in DNS or your load balancer',
  )
  expect(waiting.run.steps.get('migrate.arrive@d1')?.failure).toMatchObject({
    why: 'goal-not-met',
    seen: { by: 'DTR' },
  })
  // The operator may have changed DNS for some clients, so no rollback opens DTR again.
  expect(planRollback(waiting.plan, waiting.run, waiting.events).plan.steps).toEqual([])
  waiting.simulation.shared['dtrNameMoved'] = true
  expect((await runHandover(unmanaged, waiting.simulation, 'cutover', { servers })).run.outcome).toBe('done')
})

it('switches a managed balancer to a URL and back, also when calls fail', async () => {
  const there = await runHandover(managed, installed.simulation, 'cutover', { servers })
  expect(there.run.outcome).toBe('done')
  expect(there.simulation.hosts['lb1']?.files['/etc/haproxy/haproxy.cfg']?.content).toContain(
    'server registry harbor.example.com:443',
  )
  for (const [simulation, way] of [
    [installed.simulation, 'cutover'],
    [there.simulation, 'back'],
  ] as const) {
    const { plan, setup } = await planHandover(managed, simulation, way, { servers })
    const { cases, stuck, diverged } = await rehearse(plan, setup, createFaultSampler(10, 1))
    expect(cases).toBeGreaterThan(5)
    expect([stuck, diverged]).toEqual([[], []])
  }
})

it("copies last, with the services' images, between closing DTR and noting the cutover", () => {
  const [dtr, also] = [asDtrTopology(managed) as DtrTopology, ['a/web@sha256:1']]
  const facts = new Map([[factKey(queryImagesUsedBySwarmServices(dtr)), also]])
  const [, , last, note] = buildHandoverSteps({ topology: managed, facts, after: [] }, dtr, cutover)
  expect(last).toMatchObject({ needs: ['dtr.close@d1'], run: [{ last: true, changesName: true, also }] })
  expect(note).toMatchObject({ id: 'migrate.note@d1', needs: ['registry.copy@d1:last'] })
})

it.each([
  ['no note can be read', undefined, 'cannot tell'],
  ['clients are on their way back', { way: 'back', target: target.url }, 'have not finished returning'],
])('refuses a cutover while %s', (_, note, message) => {
  const facts = new Map(note && [[factKey(cutoverMarkerQuery('d2')), note]])
  const [finding] = checkCutoverMarkers(asDtrTopology(managed) as DtrTopology, cutover, facts)
  expect(finding?.message).toContain(message)
})

it.each([
  ['copy', ['moved_https', 'moved_https'], 'sent to the open-source registry'],
  ['back', ['dtr_https', 'dtr_https'], 'sent to DTR'],
  ['back', ['moved_https', 'dtr_https'], 'one load balancer'],
  ['cutover', ['dtr_https'], 'cannot tell'],
] as const)('refuses a %s while two balancers tell of the pools %j', (way, pools, message) => {
  const hosts = ['lb1', 'lb2']
  const topology = { ...managed, loadBalancer: { ...managed.loadBalancer, hosts } } as Topology
  const keys = hosts.map(host => factKey(factQuery(haproxyFact, host)))
  const facts = new Map(pools.map((pool, i) => [keys[i] ?? '', { servers: { [pool]: {} } }]))
  const [finding] = checkActiveBackend(way, topology, topology, { hosts } as never, facts)
  expect(finding?.message).toContain(message)
})
