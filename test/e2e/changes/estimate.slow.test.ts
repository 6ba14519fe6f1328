import { readdirSync } from 'node:fs'
import { expect, it } from 'vitest'
import { simulateRun } from '../../../src/simulator/simulateRun.ts'
import type { Simulation } from '../../../src/simulator/simulation.ts'
import { estimatePlanDuration } from '../../../src/views/overview.ts'
import { buildSavedPlan, getPlanReport } from '../../../src/workflow/plans/planFile.ts'
import {
  addCustomCommandSimulator,
  createSimulatedHosts,
  createSimulationSetup,
  planAgainstSimulatedHosts,
} from '../../../src/workflow/plans/rehearsal.ts'
import { loadValidPlaybook, type ValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { all, changes, ioIn, set, staged } from './changes.ts'

/**
 * Plans whose first line is more than 20 % away from the simulator's time. The simulator has times of its own for single commands:
 * none for most, 4 minutes for an upgrade of any size. For these plans only the path is compared.
 */
const OTHER_STEP_TIMES =
  `registry-ha.yml swarm-ha.yml stack.yml volumes.yml shrink-5-to-3 remove-a-worker upgrade-ucp upgrade-ucp-in-waves upgrade-dtr
  upgrade-engines upgrade-in-turns renew-ucp-certificate replace-a-manager move-storage move-to-object-store share-an-address
  another-balancer back-to-haproxy own-steps upgrade-both`.split(/\s+/)

const countSeconds = (from = '', to = ''): number => (Date.parse(to) - Date.parse(from)) / 1000 || 0

async function compare(name: string, playbook: ValidPlaybook, simulation: Simulation): Promise<void> {
  const observation = await planAgainstSimulatedHosts(playbook, simulation)
  const report = getPlanReport(buildSavedPlan(playbook, observation, 'offline'))
  const { setup } = addCustomCommandSimulator(observation.plan, createSimulationSetup(playbook, simulation))
  const { events, run } = await simulateRun(observation.plan, setup, {})
  expect(run.outcome).toBe('done')
  const took = countSeconds(events[0]?.at, events.at(-1)?.at)
  const steps = report.plan.steps.map(step => {
    const { startedAt, endedAt } = run.steps.get(step.id) ?? {}
    return { ...step, takes: { ...step.takes, p50Seconds: countSeconds(startedAt, endedAt) } }
  })
  const path = estimatePlanDuration({ ...report, plan: { ...report.plan, steps } }).p50Seconds
  expect(Math.abs(path - took), "the path, with the simulator's time for each step").toBeLessThanOrEqual(
    took / 50,
  )
  const estimate = estimatePlanDuration(report).p50Seconds
  expect(Math.abs(estimate - took) > took / 5, `${estimate} s estimated, ${took} s simulated`).toBe(
    OTHER_STEP_TIMES.includes(name),
  )
}

it.each(readdirSync('playbooks').filter(name => name.endsWith('.yml')))(
  'estimates the time of %s',
  async name => {
    const playbook = await loadValidPlaybook(
      name,
      ioIn('playbooks', () => undefined),
    )
    await compare(name, playbook, (await createSimulatedHosts(playbook)).simulation)
  },
)

const accepted = ['RB0830', 'RB0882'].map(code => ({ code, reason: 'backed up by hand today' }))
const upgradeBoth = {
  name: 'upgrade-both',
  after: all(
    set('ucp.version', '3.3.16'),
    set('ucp.upgrade', { forceRecentBackup: true }),
    set('dtr.version', '2.8.13'),
    set('accept', accepted),
  ),
}

// All changes take too long for CI; `npm run suite sim/changes` runs them.
it.each([...(process.env['ALL_CHANGES'] ? changes : []), upgradeBoth])(
  'estimates the time of $name',
  change => staged(change, false, (after, _, simulation) => compare(change.name, after, simulation)),
)
