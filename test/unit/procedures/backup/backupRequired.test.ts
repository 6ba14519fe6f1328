import { beforeAll, describe, expect, it } from 'vitest'
import { addSafetyFindings } from '../../../../src/workflow/observe/quorumGuard.ts'
import type { Finding } from '../../../../src/findings/finding.ts'
import { simulateReplicaWipe } from '../../../../src/simulated/dtr/repair.ts'
import { getSimulatedDtr } from '../../../../src/simulated/state/dtr.ts'
import { factKey, type Facts } from '../../../../src/plan/fact.ts'
import type { Json, Plan, Step } from '../../../../src/plan/step.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import {
  listBackupQueries,
  checkBackupRequired,
  findBackupThatPlanReliesOn,
  adjustFindingToBackupState,
} from '../../../../src/procedures/backup/backupRequired.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { swarmNodesQuery } from '../../../../src/products/docker/swarmFacts.ts'
import { openSessions } from '../../../../src/run/runtime.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { observeHosts } from '../../../../src/workflow/observe/observation.ts'
import { changes, playbooksOf } from '../../../e2e/changes/changes.ts'
import { type Example, example } from '../../../simulation/sweep/examples.ts'
import { createRuntime } from '../../products/simulatedRuntime.ts'

const backup = { store: { directory: '/vault' }, maxAgeSeconds: 3600, spool: '/var/lib/runbook/spool' }
const finding: Finding = {
  code: 'RB0830',
  severity: 'error',
  path: [],
  message: 'up it goes',
  help: 'accept it',
}

/** Two replicas leave for good: what an apply with --prune of dtr-ha does. */
let topology: Topology
let plan: Plan
let observed: Facts
let shrinking: Example['setup']

beforeAll(async () => {
  const change = changes.find(one => one.name === 'shrink-5-to-3')
  if (!change) throw new Error('the change is gone')
  topology = { ...(await playbooksOf(change)).after.topology, backup }
  ;({ setup: shrinking } = await example(change.name))
  ;({ plan, facts: observed } = await observation(shrinking.simulation))
})

function observation(simulation: Simulation) {
  const runtime = createRuntime(topology, shrinking, simulation)
  return observeHosts(topology, 'playbook', products, runtime, openSessions(topology.hosts, runtime.connect))
}

const set = (ageSeconds: number, more: { readonly [key: string]: Json } = {}): Json => ({
  set: `s${String(ageSeconds)}`,
  complete: true,
  verified: true,
  parts: ['swarm', 'ucp', 'dtr', 'images'],
  ageSeconds,
  ...more,
})
const knowing = (backupSets: Json | undefined): Facts =>
  new Map([
    ...observed,
    ...(backupSets === undefined
      ? []
      : listBackupQueries(topology).map(ref => [factKey(ref), backupSets] as const)),
  ])

describe('what cannot be undone', () => {
  it.each([
    ['no set at all', [], 'the managers have no record of a backup'],
    ['an old one', [set(7200)], 'the newest verified backup is s7200, 2.0 h old'],
    ['one that nobody verified', [set(60, { verified: false })], 'backup s60 is not complete and verified'],
    ['one without the registry', [set(60, { parts: ['swarm', 'ucp'] })], 'is not complete and verified'],
    [
      'one of before an upgrade',
      [set(60, { versions: { engine: '', ucp: '3.1.9', dtr: '2.7.6' } })],
      'backup s60 was made with UCP 3.1.9, which no longer runs',
    ],
    [
      'one of before an upgrade of the registry',
      [set(60, { versions: { engine: '', ucp: '3.2.6', dtr: '2.6.15' } })],
      'backup s60 was made with DTR 2.6.15, which no longer runs',
    ],
  ] as const)('is refused with %s', (_, backupSets, words) => {
    const [found, ...others] = checkBackupRequired(topology, plan, knowing(backupSets))
    expect(others).toEqual([])
    expect(found).toMatchObject({ code: 'RB0869', severity: 'error' })
    expect(found?.message).toContain(words)
    expect(found?.help).toContain('runbook backup create')
  })

  it('is refused for a living replica, although a dead one may be removed without a backup', async () => {
    const simulation = structuredClone(shrinking.simulation)
    const members = Object.entries(getSimulatedDtr(simulation)?.members ?? {})
    const [dead = '', living = ''] = ['d3', 'd5'].map(
      name => members.find(([, { host }]) => host === name)?.[0],
    )
    simulateReplicaWipe(simulation, 'd3', dead)
    const found = await observation(simulation)
    const listSeverities = (id: string): readonly string[] => {
      const steps = found.plan.steps.filter(step => step.kind === 'dtr.remove' && step.id.endsWith(id))
      expect(steps).toHaveLength(1)
      const alone = { ...found.plan, steps: steps.map(step => ({ ...step, needs: [] })) }
      return checkBackupRequired(topology, alone, found.facts).map(({ severity }) => severity)
    }
    expect([listSeverities(dead), listSeverities(living)]).toEqual([[], ['error']])
  })

  it('is only warned of beside a dead manager if the plan does nothing but remove nodes', () => {
    const nodes = Object.entries({ m1: 'ready', m2: 'ready', m9: 'down' }).map(([id, state]) => ({
      id,
      hostname: id,
      role: 'manager',
      state,
    }))
    const facts = new Map(knowing([]))
    for (const host of topology.ucp?.managers ?? []) facts.set(factKey(swarmNodesQuery(host)), nodes)
    const givenUp = { ...topology, absent: { nodes: ['m9'], replicas: [] } }
    const removals = plan.steps.filter(({ kind }) => kind === 'dtr.remove')
    const listSeverities = (second: Step['kind']): readonly string[] => {
      const steps = removals.map((step, i): Step => ({
        ...step,
        kind: i === 0 ? 'ucp.leave' : second,
        needs: [],
      }))
      return checkBackupRequired(givenUp, { ...plan, steps }, facts).map(({ severity }) => severity)
    }
    expect([listSeverities('ucp.leave'), listSeverities('dtr.remove')]).toEqual([['warning'], ['error']])
  })

  it('is not taken for backed up where no manager could say', () => {
    const untold = new Map([...observed].filter(([key]) => !key.startsWith('backup.sets@')))
    expect(checkBackupRequired(topology, plan, untold)[0]?.message).toContain(
      'could not be read on any manager',
    )
  })

  it('is noted with a fresh one, and with an acceptance', () => {
    const versions = { engine: '19.03.5', ucp: '3.2.6', dtr: '2.7.6' }
    const facts = knowing([set(7200), set(60, { versions })])
    expect(checkBackupRequired(topology, plan, facts).map(one => one.severity)).toEqual(['note'])
    const noted = adjustFindingToBackupState(finding, topology, facts)
    expect([noted.severity, noted.help]).toEqual(['note', undefined])
    const accepted = { ...topology, accepts: [{ code: 'RB0869', reason: 'a lab' }] }
    expect(
      addSafetyFindings({ plan, facts: knowing([]), findings: [], refs: [] }, [], accepted).findings,
    ).toMatchObject([{ severity: 'note', message: expect.stringContaining('(accepted: a lab)') as string }])
  })

  it('asks nobody and says nothing where the playbook has no backups made', () => {
    const { backup: _, ...without } = topology
    expect(listBackupQueries(without)).toEqual([])
    expect(checkBackupRequired(without, plan, observed)).toEqual([])
    expect(adjustFindingToBackupState(finding, without, observed)).toBe(finding)
  })
})

it("a switch of DTR's storage needs a backup, whether or not the playbook has backups made", () => {
  const { backup: _, ...without } = topology
  const switching: Plan = { ...plan, steps: plan.steps.map(step => ({ ...step, kind: 'dtr.migrate' })) }
  for (const playbook of [topology, without])
    expect(checkBackupRequired(playbook, switching, knowing([]))).toMatchObject([
      { code: 'RB0869', severity: 'error' },
    ])
})

it('knows which backup a plan relies on, however its finding is worded', () => {
  const reworded = checkBackupRequired(topology, plan, knowing([set(60)])).map(note => ({
    ...note,
    message: 'in other words',
  }))
  expect(findBackupThatPlanReliesOn(topology, reworded)).toBe('s60')
  expect(
    findBackupThatPlanReliesOn(topology, checkBackupRequired(topology, plan, knowing([]))),
  ).toBeUndefined()
})
