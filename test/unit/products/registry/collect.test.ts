import { expect, it } from 'vitest'
import {
  listStorageMarkerFileQueries,
  reportHostsBlockingGarbageCollection,
} from '../../../../src/products/registry/formerMembers.ts'
import { registryPaths } from '../../../../src/products/registry/paths.ts'
import { exit } from '../../../../src/os/exit.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'
import { planRollback } from '../../../../src/run/undo.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import type { Simulator } from '../../../../src/simulator/simulation.ts'
import { example } from '../../../simulation/sweep/examples.ts'
import { example as playbook } from '../dtr/onSimulator.ts'
import { withSimulator } from '../simulatedRuntime.ts'

const members = ['r1', 'r2', 'r3']

it('closes every member, collects once, and opens every member again', async () => {
  const { plan, setup } = await example('collect registry-ha')
  expect(plan.steps.filter(({ kind }) => kind.startsWith('registry')).map(({ id }) => id)).toEqual([
    ...members.map(host => `registry.close@${host}`),
    'registry.collect@r1',
    ...members.map(host => `registry.member@${host}`),
  ])
  const open: string[][] = []
  // Who would take a push while the collector runs.
  const watching: Simulator = (line, _, simulation) => {
    if (line.argv[3] === 'runbook-registry-collect')
      open.push(
        members.filter(one => {
          const read = simulation.hosts[one]?.state['registry'] as { [path: string]: string } | undefined
          return read?.[registryPaths.config]?.includes('readonly: { enabled: true }') !== true
        }),
      )
    return undefined
  }
  const { run, simulation } = await simulateRun(plan, withSimulator(setup, watching), {})
  expect([...run.steps].filter(([, { failure }]) => failure)).toEqual([])
  expect(open).toEqual([[]])
  for (const host of members)
    expect(simulation.hosts[host]?.files[registryPaths.config]?.content).toContain(
      'readonly: { enabled: false }',
    )
})

it('does not collect if another member takes pushes again', async () => {
  const { plan, setup } = await example('collect registry-ha')
  const at = plan.steps.findIndex(({ kind }) => kind === 'registry.collect')
  const open = structuredClone(setup.simulation.hosts['r2'])
  const { simulation } = await simulateRun({ ...plan, steps: plan.steps.slice(0, at) }, setup, {})
  Object.assign(simulation.hosts, { r2: open })
  const steps = plan.steps.slice(at, at + 1).map(step => ({ ...step, needs: [] }))
  const { run } = await simulateRun({ ...plan, steps }, { ...setup, simulation }, {})
  expect(run.steps.get('registry.collect@r1')?.failure).toMatchObject({ why: 'diverged' })
})

it('refuses while a former member may take pushes', () => {
  const topology = playbook('registry-ha')
  const [ask] = listStorageMarkerFileQueries(topology)
  if (!ask) throw new Error('NFS can be looked into')
  const observe = (marks: object) =>
    reportHostsBlockingGarbageCollection(topology, new Map([[factKey(ask), { marks } as Json]]))
  expect(observe({ r1: 'x', r2: 'x' })).toEqual([])
  expect(observe({ r1: 'x', r4: 'x' })).toMatchObject([
    { code: 'RB1052', severity: 'error', message: expect.stringMatching(/'r4'/) as string },
  ])
})

it('refuses while the markers of former members cannot be read', () => {
  const topology = playbook('registry-ha')
  const check = (answer?: Json) => {
    const keys = listStorageMarkerFileQueries(topology).map(query => factKey(query))
    const facts = new Map(answer === undefined ? [] : keys.map(key => [key, answer]))
    return reportHostsBlockingGarbageCollection(topology, facts).map(
      ({ code, severity }) => `${severity} ${code}`,
    )
  }
  expect(check({ unreadable: 'mount.nfs: Connection refused' })).toEqual(['error RB1052'])
  expect(check()).toEqual(['error RB1052'])
  expect(check(null)).toEqual([])
})

it('has a way back to members that take pushes, wherever it fails', async () => {
  const { plan, setup } = await example('collect registry-ha')
  const failing: Simulator = line =>
    line.argv[3] === 'runbook-registry-collect' ? exit(1, '', 'no space left on device\n') : undefined
  const { run, events, simulation } = await simulateRun(plan, withSimulator(setup, failing), {})
  expect(run.steps.get('registry.collect@r1')?.failure).toMatchObject({ why: 'exit' })
  const back = planRollback(plan, run, events)
  expect(back.noReturn).toBeUndefined()
  const undone = await simulateRun(back.plan, { ...setup, simulation }, {})
  for (const host of members)
    expect(undone.simulation.hosts[host]?.files[registryPaths.config]?.content).toContain(
      'readonly: { enabled: false }',
    )
})
